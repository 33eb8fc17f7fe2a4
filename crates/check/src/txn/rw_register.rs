//! Transactions over registers, whose reads show one version and nothing of its history.
//!
//! Operations are `[:w key value]` and `[:r key value]`. No value is written to a key twice, and a
//! register starts as nil. A read of a value depends on its one writer (`wr`). The other two
//! dependencies need the order of versions, which must be inferred; see [`VersionOrders`].
//!
//! For each key, a transaction's external operations are its first read, unless it had touched the
//! key before, and its last write. In strict mode, a later read of another transaction's write also
//! creates a dependency.
//!
//! In strict mode, operations with an unknown outcome count as writers too, and the models'
//! guarantees are used in full:
//!
//! - from read committed up, a transaction that has read from another overwrites that transaction's
//!   writes;
//! - `strong-session-snapshot-isolation` and what implies it make each key sequentially consistent,
//!   `strong-snapshot-isolation` and what implies it make each key linearizable. Cycles that need
//!   the version order which follows from that are named `-process` or `-realtime`;
//! - monotonic atomic view, read atomic and causal consistency, which all stronger models imply,
//!   are decided exactly, by [`weak`](super::weak);
//! - the remaining orders are searched: a model is violated if every order of the writes has a
//!   cycle that it forbids.

mod judged;
mod shown;
mod sightings;
mod version_orders;
mod versions;

use std::fmt;

pub use self::version_orders::{UnknownVersionOrder, VersionOrders};
use self::versions::Versions;
use super::cycle::Scope;
use super::exact;
use super::judged::Judged;
use super::model::Model;
use super::options::Options;
use super::reads::Read;
use super::relation::Relation;
use super::search::{self, Cycles};
use super::transaction_checker::TransactionChecker;
use super::transactions::{Action, DataType, MicroOperation, TransactionId, Unusable};
use super::version_search::{self, Decision, Question};
use super::weak::Level;
use crate::anomaly::Anomaly;
use crate::anomaly::set::Set;
use crate::interner::{ElementId, Interner, KeyId};
use crate::wording::Json;
use crate::{Checker, Mode, Operation, Requirement, Validity, Value, Verdict};

/// Upstream's order of explanations: where an edge has several relations, the first one names it.
const PREFERENCE: [Relation; 5] = [
    Relation::WriteRead,
    Relation::WriteWrite,
    Relation::ReadWrite,
    Relation::Process,
    Relation::RealTime,
];

/// The checker of transactions over registers.
///
/// Every reported anomaly is a real violation. Deciding snapshot isolation, serializability and the
/// models between them is NP-complete (Biswas and Enea, OOPSLA 2019). The verdict is valid only if
/// an order of the writes was found and verified, and unknown if the search for one reaches its
/// limit.
pub struct RwRegister {
    checker: TransactionChecker<Registers>,
    /// The sources from which the order of versions is inferred, besides the models' guarantees.
    orders: VersionOrders,
    is_maelstrom: bool,
}

/// Registers: every version is an element of its key.
pub(crate) struct Registers {
    /// The value of a register that was never written.
    initial: Value,
}

impl DataType for Registers {
    type Observed = ElementId;
    const WRITE: &'static str = "w";
    const IS_LIST: bool = false;

    fn is_observable(_: &Value) -> bool {
        true
    }

    fn observe(
        &mut self,
        interner: &mut Interner,
        key: KeyId,
        value: &Value,
        _: &[ElementId],
    ) -> ElementId {
        interner.element(key, value)
    }

    fn seen<'a>(&'a self, _: KeyId, observed: &'a ElementId) -> &'a [ElementId] {
        std::slice::from_ref(observed)
    }

    fn value(&self, interner: &Interner, _: KeyId, observed: ElementId, _: &[ElementId]) -> Value {
        interner.element_value(observed)
    }
}

impl fmt::Debug for RwRegister {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("RwRegister").field("orders", &self.orders).finish_non_exhaustive()
    }
}

impl RwRegister {
    /// A checker with these options, which infers the order of versions from these sources.
    pub fn new(options: Options, orders: VersionOrders) -> Self {
        let checker = TransactionChecker::new(Registers { initial: Value::Nil }, options);
        Self { checker, orders, is_maelstrom: false }
    }

    /// Sets the value that every register holds before its first write; nil by default.
    #[must_use]
    pub fn with_initial(mut self, initial: Value) -> Self {
        self.checker.transactions.data.initial = initial;
        self
    }

    /// Gives the results the form that Maelstrom's workload gives them: `:anomaly-types` and
    /// `:anomalies` are always there, and a history whose transactions do not depend on each other
    /// is not unknown but invalid.
    #[must_use]
    pub fn as_maelstrom_reports(mut self) -> Self {
        self.is_maelstrom = true;
        self
    }
}

impl Checker for RwRegister {
    fn observe(&mut self, operation: &Operation) {
        if let Some(committed) = self.checker.observe(operation) {
            self.checker.check_internally(committed);
        }
    }

    fn requirement(&self) -> Requirement {
        self.checker.requirement()
    }

    fn finish(mut self: Box<Self>) -> Verdict {
        match self.checker.judge(&self.orders, &[], false) {
            Ok(decision) => self.verdict(&decision, false),
            Err(unusable) => Verdict::unknown(unusable.to_string()),
        }
    }
}

fn maelstrom_form(mut verdict: Verdict) -> Verdict {
    if verdict.validity == Validity::Valid {
        verdict.results.insert("anomaly-types", Value::List(Vec::new()));
        verdict.results.insert("anomalies", Value::Nil);
    } else if verdict.results.get("anomaly-types").is_some() {
        verdict.validity = Validity::Invalid;
        verdict.results.insert("valid?", Validity::Invalid);
    }
    verdict
}

impl RwRegister {
    /// The verdict, and the strongest of the weak levels that holds.
    pub(crate) fn finish_with_levels(mut self) -> (Verdict, Option<Level>) {
        let decision = match self.checker.judge(&self.orders, &Level::ALL.map(Model::from), true) {
            Ok(decision) => decision,
            Err(unusable) => return (Verdict::unknown(unusable.to_string()), None),
        };
        let TransactionChecker { options, report, undecided, .. } = &self.checker;
        let holds = |level: &Level| {
            let prohibited =
                Options { models: vec![(*level).into()], ..options.clone() }.prohibited();
            let is_skipped =
                *level == Level::Causal && undecided.as_deref() == Some(exact::TOO_LONG);
            !report.has_any_of(prohibited) && !is_skipped
        };
        let strongest = Level::ALL.into_iter().take_while(holds).last();
        (self.verdict(&decision, true), strongest)
    }

    fn verdict(self, decision: &Decision, is_exact: bool) -> Verdict {
        let initial = self.checker.transactions.data.initial.clone();
        let verdict = self.checker.verdict(decision, &|options, excerpt| {
            let mut part = Self::new(options, self.orders.clone()).with_initial(initial.clone());
            excerpt.iter().for_each(|operation| part.observe(operation));
            part.checker
                .judge(&part.orders, &[], is_exact)
                .map(|_| part.checker.report)
                .unwrap_or_default()
        });
        if self.is_maelstrom { maelstrom_form(verdict) } else { verdict }
    }
}

impl TransactionChecker<Registers> {
    /// Finds the anomalies that the options ask for or that `models` forbid. Checks the exact
    /// levels only if nothing prohibited was found, or if `exactly` is set.
    fn judge(
        &mut self,
        orders: &VersionOrders,
        models: &[Model],
        exactly: bool,
    ) -> Result<Decision, Unusable> {
        self.end();
        let wanted = self.options.wanted().union(Model::prohibited(models.iter().copied()));
        let order = search::needed_order(wanted);
        self.transactions.check_usable(order)?;
        let mut versions = Versions::new(&mut self.transactions, self.options.mode)?;
        let mut orders = orders.clone();
        orders.writes_follow_reads |=
            self.options.mode == Mode::Strict && wanted.contains(Anomaly::known("G1c"));
        let cyclic = versions.add_orders(&self.transactions, &orders);
        if self.options.mode == Mode::Strict && wanted.contains(Anomaly::known("G1c")) {
            let sightings = versions.sightings(&self.transactions, false);
            versions.add_pairs(&self.transactions, sightings);
        }
        self.transactions.report_mismatches(&mut self.report);
        self.report_reads(&versions);
        for case in cyclic {
            self.report.add(Anomaly::CYCLIC_VERSIONS, || case);
        }
        self.updates.retain(|version| versions.has_unique_writer(version));
        std::mem::take(&mut self.updates).report(&self.transactions, &mut self.report);
        let promised = promised_orders(wanted).filter(|_| self.options.mode == Mode::Strict);
        match &promised {
            Some(promised) => self.judge_cycles_with(&mut versions, order, promised)?,
            None => self.judge_cycles(&versions, order).map(drop)?,
        }
        if self.options.mode == Mode::Compat {
            return Ok(Decision::Unneeded);
        }
        let least_scope = promised.map_or(Scope::Data, |promised| promised.scope);
        let decision = self.decide_orders(&mut versions, least_scope)?;
        if let Some((reader, key)) = versions.ambiguous_read() {
            self.undecided = Some(self.ambiguity(reader, key));
        }
        let history = Judged::new(&self.transactions, &versions);
        // If another anomaly was found, it is more informative.
        let is_needed = exactly
            || !self.is_explained(&decision) && !self.report.has_any_of(self.options.prohibited());
        if is_needed && !exact::report(&history, wanted, &mut self.report) {
            self.undecided = Some(exact::TOO_LONG.to_owned());
        }
        Ok(decision)
    }

    fn cycles(&self, versions: &Versions, order: Scope) -> Result<Cycles, Unusable> {
        let edges = versions.edges(&self.transactions, self.options.edge_limit)?;
        Ok(search::cycles(&self.transactions.spans, &edges, order, self.options.mode, &PREFERENCE))
    }

    /// Finds and reports the cycles that the order of versions makes.
    fn judge_cycles(&mut self, versions: &Versions, order: Scope) -> Result<Cycles, Unusable> {
        let found = self.cycles(versions, order)?;
        found.report(&Judged::new(&self.transactions, versions), &mut self.report);
        Ok(found)
    }

    /// Like `judge_cycles`, but also infers the order of versions from the models' guarantees for
    /// each key. A cycle that appears only then depends on process order or real time.
    fn judge_cycles_with(
        &mut self,
        versions: &mut Versions,
        order: Scope,
        promised: &Promised,
    ) -> Result<(), Unusable> {
        let mut without = versions.order().clone();
        let cyclic = versions.add_orders(&self.transactions, &promised.orders);
        let is_cyclic = !cyclic.is_empty();
        for case in cyclic {
            self.report.add(promised.anomaly, || case);
        }
        if is_cyclic {
            return self.judge_cycles(versions, order).map(drop);
        }
        // Every cycle that exists without these orders also exists with them.
        let mut with = self.cycles(versions, order)?;
        if with.cycles.is_empty() {
            with.report(&Judged::new(&self.transactions, versions), &mut self.report);
            return Ok(());
        }
        std::mem::swap(&mut without, versions.order());
        let found = self.judge_cycles(versions, order)?;
        std::mem::swap(&mut without, versions.order());
        with.narrow(promised.scope, &found);
        with.report(&Judged::new(&self.transactions, versions), &mut self.report);
        Ok(())
    }

    /// Searches for an order of the writes that explains the history, if the models forbid a cycle
    /// with one anti-dependency.
    fn decide_orders(
        &mut self,
        versions: &mut Versions,
        least_scope: Scope,
    ) -> Result<Decision, Unusable> {
        let prohibited = self.prohibited_orders();
        if prohibited.is_empty() {
            return Ok(Decision::Unneeded);
        }
        let sightings = versions.sightings(&self.transactions, true);
        versions.add_pairs(&self.transactions, sightings);
        let mut known = versions.edges(&self.transactions, self.options.edge_limit)?;
        known.sort_unstable();
        let writes = versions.writes(&self.transactions);
        let Self { options, transactions, report, .. } = self;
        let question = Question {
            spans: &transactions.spans,
            known: &known,
            writes: &writes,
            readers: versions.readers(),
            edge_limit: options.edge_limit,
        };
        let judged = Judged::new(transactions, versions);
        Ok(version_search::decide(&judged, &question, &prohibited, least_scope, report))
    }

    fn ambiguity(&self, reader: TransactionId, key: KeyId) -> String {
        let initial = &self.transactions.data.initial;
        let (index, key) =
            (self.transactions.span(reader).index, self.transactions.interner.key_value(key));
        format!(
            "Transaction {index} read {initial} from key {key}, which is both its initial value \
             and a value written later, so the read is ambiguous. No anomaly was found otherwise. \
             Write only values that differ from the initial one.",
            initial = Json(initial),
            key = Json(&key)
        )
    }

    /// Looks for reads that contradict the transaction's own earlier steps.
    fn check_internally(&mut self, transaction: TransactionId) {
        let steps = self.transactions.micro_operations(transaction);
        let version = |step: &MicroOperation<ElementId>| match step.action {
            Action::Read(version) | Action::Write(version) => Some(version),
            Action::ReadUnknown => None,
        };
        let contradiction = |position: usize| {
            let Action::Read(read) = steps[position].action else { return None };
            let earlier =
                steps[..position].iter().rev().find(|step| step.key == steps[position].key)?;
            let expected = version(earlier).filter(|&expected| expected != read)?;
            // The upstream release that Maelstrom uses does not check a read that follows a read of
            // nil.
            let is_excused = self.options.mode == Mode::Compat
                && self.transactions.interner.element_value(expected).is_nil();
            (!is_excused).then_some((position, expected))
        };
        let Some((position, expected)) = (1..steps.len()).find_map(contradiction) else { return };
        let expected = self.transactions.interner.element_value(expected);
        self.transactions.report_internal(&mut self.report, transaction, position, expected);
    }

    /// Looks for reads of failed, intermediate, future or unwritten values.
    fn report_reads(&mut self, versions: &Versions) {
        let transactions = &self.transactions;
        let intermediate = transactions.intermediate_writes();
        for Read { transaction, position, observed: version, .. } in transactions.committed_reads()
        {
            if versions.is_initial(version) {
                continue;
            }
            let last_writer = versions.last_writer(version);
            let overwritten = last_writer
                .filter(|&writer| writer != transaction && intermediate.contains(&version))
                .map(|writer| (Anomaly::G1B, writer));
            let failed = versions.failed_writer(version).map(|writer| (Anomaly::G1A, writer));
            for (anomaly, writer) in failed.into_iter().chain(overwritten) {
                let report = &mut self.report;
                transactions.report_dirty_read(
                    report,
                    anomaly,
                    transaction,
                    position,
                    version,
                    writer,
                );
            }
            if self.options.mode == Mode::Compat {
                continue;
            }
            if last_writer.is_none() {
                let doubt =
                    transactions.report_unwritten(&mut self.report, transaction, position, version);
                self.undecided = self.undecided.take().or(doubt);
            }
            let is_write = |later: &MicroOperation<ElementId>| {
                matches!(
                    later.action,
                    Action::Write(written) if written == version
                )
            };
            if last_writer == Some(transaction)
                && transactions.micro_operations(transaction)[position..].iter().any(is_write)
            {
                self.report.add(Anomaly::FUTURE_READ, || {
                    transactions.wrong_read(
                        transaction,
                        position,
                        "before it wrote that value itself",
                        [],
                    )
                });
            }
        }
    }
}

/// The models' guarantees about the order of each key's versions.
struct Promised {
    orders: VersionOrders,
    /// The anomaly to report if there is no such order.
    anomaly: Anomaly,
    /// The scope of a cycle that depends on this order.
    scope: Scope,
}

fn promised_orders(prohibited: Set<Anomaly>) -> Option<Promised> {
    if prohibited.contains(Anomaly::NO_LINEARIZABLE_KEY_ORDER) {
        let orders = VersionOrders { linearizable_keys: true, ..VersionOrders::NONE };
        return Some(Promised {
            orders,
            anomaly: Anomaly::NO_LINEARIZABLE_KEY_ORDER,
            scope: Scope::RealTime,
        });
    }
    let orders = VersionOrders { sequential_keys: true, ..VersionOrders::NONE };
    let sequential =
        Promised { orders, anomaly: Anomaly::NO_SEQUENTIAL_KEY_ORDER, scope: Scope::Process };
    prohibited.contains(Anomaly::NO_SEQUENTIAL_KEY_ORDER).then_some(sequential)
}
