//! Transactions over lists, where every read reveals the order of the writes.
//!
//! Operations are `[:append key element]` and `[:r key list]`. Since every element is appended to a
//! key once, a read of `[1 2 3]` says that 2 followed 1 and 3 followed 2: the version order, which
//! other data types hide. All three of Adya's dependencies follow from it, by the method of Elle
//! (Kingsbury and Alvaro, VLDB 2020):
//!
//! * `ww` from the transaction that appended an element to the one that appended the next,
//! * `wr` from the transaction that appended the last element of a list to each that read this
//!   list,
//! * `rw` from each transaction that read a list to the one that appended the next element.
//!
//! An element that no read returned comes after all elements that were read. A transaction's view
//! of its own appends does not reveal their position among other appends. If several elements were
//! never read, the checker searches for a possible order of them.
//!
//! The version orders accumulate while the history is observed, so that only the graph remains for
//! the end: `O(elements read + edges)`, where a key contributes an edge for each read and each
//! append, and one for each pair of a read of its last shown version and an append that no read
//! saw.

mod judged;
mod lists;
mod orders;
mod versions;

use self::lists::Lists;
use self::versions::{Commitment, Versions};
use super::component::Edge;
use super::cycle::Scope;
use super::graph::Digraph;
use super::judged::Judged;
use super::options::Options;
use super::reads::Read;
use super::relation::Relation;
use super::report::Case;
use super::transaction_checker::TransactionChecker;
use super::transactions::{Action, TransactionId, Unusable};
use super::version_search::{self, Decision, Question};
use super::{exact, search};
use crate::anomaly::Anomaly;
use crate::interner::{ElementId, KeyId};
use crate::{Checker, Mode, Operation, OperationKind, Requirement, Value, Verdict, text, wording};

/// Upstream's order of explanations: where an edge has several relations, the first one names it.
const PREFERENCE: [Relation; 5] = [
    Relation::WriteWrite,
    Relation::WriteRead,
    Relation::ReadWrite,
    Relation::Process,
    Relation::RealTime,
];

/// The checker of transactions over lists.
pub struct ListAppend {
    checker: TransactionChecker<Lists>,
}

impl ListAppend {
    /// A checker with these options.
    pub fn new(options: Options) -> Self {
        Self { checker: TransactionChecker::new(Lists::new(options.mode), options) }
    }
}

impl Checker for ListAppend {
    fn observe(&mut self, operation: &Operation) {
        if let Some(committed) = self.checker.observe(operation) {
            self.checker.check_internally(committed);
        }
    }

    fn requirement(&self) -> Requirement {
        self.checker.requirement()
    }

    fn finish(mut self: Box<Self>) -> Verdict {
        match self.checker.judge() {
            Ok(decision) => self.checker.verdict(&decision, &|options, excerpt| {
                let mut part = Self::new(options);
                excerpt.iter().for_each(|operation| part.observe(operation));
                part.checker.judge().map(|_| part.checker.report).unwrap_or_default()
            }),
            Err(unusable) => Verdict::unknown(unusable.to_string()),
        }
    }
}

impl TransactionChecker<Lists> {
    fn judge(&mut self) -> Result<Decision, Unusable> {
        self.end();
        let wanted = self.options.wanted();
        let order = search::needed_order(wanted);
        self.transactions.check_usable(order)?;
        let commitment = match self.options.mode {
            Mode::Strict if !wanted.contains(Anomaly::G1A) => Commitment::Known,
            Mode::Strict | Mode::Compat => Commitment::Possible,
        };
        let versions = Versions::new(&self.transactions, commitment);
        self.transactions.report_mismatches(&mut self.report);
        self.report_unwritten(&versions)?;
        self.report_aborted_reads(&versions);
        self.report_intermediate_reads(&versions);
        self.report_dirty_updates(&versions);
        self.report_duplicates();
        self.report_incompatible_orders(&versions);
        if self.options.mode == Mode::Strict {
            self.report_append_orders(&versions);
        }
        std::mem::take(&mut self.updates).report(&self.transactions, &mut self.report);

        let edges = versions.edges(&self.transactions, self.options.edge_limit)?;
        let found =
            search::cycles(&self.transactions.spans, &edges, order, self.options.mode, &PREFERENCE);
        found.report(&Judged::new(&self.transactions, &versions), &mut self.report);
        // If no anomaly was found and the order of all versions is known, any order that respects
        // the dependencies is a valid execution order, and every weaker level holds.
        let have_order = found.have_order && self.report.is_empty() && self.has_session_order();
        if self.options.mode == Mode::Compat || have_order {
            return Ok(Decision::Unneeded);
        }
        let decision = self.decide_orders(&versions, edges);
        let judged = Judged::new(&self.transactions, &versions);
        // Skip this if another anomaly was found, since that is more informative.
        if !self.is_explained(&decision)
            && !self.report.has_any_of(self.options.prohibited())
            && !exact::report(&judged, wanted, &mut self.report)
        {
            self.undecided = Some(exact::TOO_LONG.to_owned());
        }
        Ok(decision)
    }

    /// Looks for an order of the appends that no read shows, where the models forbid a cycle of one
    /// anti-dependency.
    fn decide_orders(&mut self, versions: &Versions, mut known: Vec<Edge>) -> Decision {
        let prohibited = self.prohibited_orders();
        if prohibited.is_empty() {
            return Decision::Unneeded;
        }
        let writes = versions.open_writes(&self.transactions);
        known.sort_unstable();
        let Self { options, transactions, report, .. } = self;
        // No transaction read these appends.
        let readers = Digraph::new(transactions.interner.element_count(), std::iter::empty);
        let question = Question {
            spans: &transactions.spans,
            known: &known,
            writes: &writes,
            readers: &readers,
            edge_limit: options.edge_limit,
        };
        let judged = Judged::new(transactions, versions);
        version_search::decide(&judged, &question, &prohibited, Scope::Data, report)
    }

    /// Looks for reads that contradict the transaction's own earlier steps, and for reads of its
    /// own later appends.
    fn check_internally(&mut self, transaction: TransactionId) {
        let steps = self.transactions.micro_operations(transaction);
        let has_earlier =
            |position: usize| steps[..position].iter().any(|step| step.key == steps[position].key);
        if !(1..steps.len()).any(has_earlier) {
            return;
        }
        let lists = &self.transactions.data;
        let mut internal = None;
        let mut future = None;
        for (position, step) in steps.iter().enumerate() {
            match step.action {
                Action::Read(_) if internal.is_none() => {
                    internal = lists
                        .expectation(steps, position)
                        .filter(|expected| !lists.meets(steps, position, expected))
                        .map(|expected| (position, expected));
                }
                Action::Write(element) if future.is_none() => {
                    let saw = |earlier: &usize| match steps[*earlier].action {
                        Action::Read(prefix) if steps[*earlier].key == step.key => {
                            lists.elements(step.key, prefix).contains(&element)
                        }
                        _ => false,
                    };
                    future = (0..position).find(saw).map(|earlier| (earlier, element));
                }
                _ => {}
            }
        }
        if let Some((position, expected)) = internal {
            let expected = expected.value(&self.transactions.interner);
            self.transactions.report_internal(&mut self.report, transaction, position, expected);
        }
        if let Some((position, element)) = future {
            let element = self.transactions.interner.element_value(element);
            self.report.add(Anomaly::FUTURE_READ, || {
                let fault = text!("before it appended {} itself", &element);
                self.transactions.wrong_read(transaction, position, fault, [("element", element)])
            });
        }
    }

    /// The committed reads of elements that satisfy `which`, each with the element. `which` is
    /// called once per element of each list.
    fn committed_reads(
        &self,
        which: impl Fn(ElementId) -> bool,
    ) -> Vec<(TransactionId, usize, ElementId)> {
        let marked = self.transactions.data.marked(which);
        if marked.is_empty() {
            return Vec::new();
        }
        let reads = self.transactions.committed_reads().flat_map(
            |Read { transaction, position, key, observed }| {
                let elements = marked.get(&(key, observed.branch)).into_iter().flatten();
                let seen = elements.filter(move |(at, _)| *at < observed.length);
                seen.map(move |(_, element)| (transaction, position, *element))
            },
        );
        reads.collect()
    }

    fn report_unwritten(&mut self, versions: &Versions) -> Result<(), Unusable> {
        let is_unwritten = |element| versions.writer(element).is_none();
        if self.options.mode == Mode::Compat {
            let mut shown = versions.chains().iter().flatten().copied();
            return shown
                .find(|&element| is_unwritten(element))
                .map_or(Ok(()), |element| Err(self.transactions.unknown_writer(element)));
        }
        for (transaction, position, element) in self.committed_reads(is_unwritten) {
            let doubt = self.transactions.report_unwritten(
                &mut self.report,
                transaction,
                position,
                element,
            );
            self.undecided = self.undecided.take().or(doubt);
        }
        Ok(())
    }

    fn report_aborted_reads(&mut self, versions: &Versions) {
        let failed = |element| {
            versions
                .writer(element)
                .is_some_and(|writer| self.transactions.span(writer).kind == OperationKind::Fail)
        };
        for (transaction, position, element) in self.committed_reads(failed) {
            let Some(writer) = versions.writer(element) else { continue };
            let report = &mut self.report;
            self.transactions.report_dirty_read(
                report,
                Anomaly::G1A,
                transaction,
                position,
                element,
                writer,
            );
        }
    }

    fn report_intermediate_reads(&mut self, versions: &Versions) {
        let intermediate = self.transactions.intermediate_writes();
        if intermediate.is_empty() {
            return;
        }
        for Read { transaction, position, key, observed } in self.transactions.committed_reads() {
            let Some(&last) = self.transactions.data.elements(key, observed).last() else {
                continue;
            };
            let writer = versions.writer(last).filter(|&writer| writer != transaction);
            if let Some(writer) = writer.filter(|_| intermediate.contains(&last)) {
                let report = &mut self.report;
                self.transactions.report_dirty_read(
                    report,
                    Anomaly::G1B,
                    transaction,
                    position,
                    last,
                    writer,
                );
            }
        }
    }

    /// Looks for a failed append that a committed one follows in the version order.
    fn report_dirty_updates(&mut self, versions: &Versions) {
        for (key, chain) in versions.chains().iter().enumerate() {
            let mut aborted: Option<TransactionId> = None;
            let mut between: Vec<ElementId> = Vec::new();
            for &element in chain {
                let Some(writer) = versions.writer(element) else { continue };
                between.push(element);
                match (self.transactions.span(writer).kind, aborted) {
                    (OperationKind::Fail, None) => {
                        aborted = Some(writer);
                        between = vec![element];
                    }
                    (OperationKind::Ok, Some(failed)) => {
                        self.report_dirty_update(key as KeyId, &between, failed, writer);
                        aborted = None;
                    }
                    _ => {}
                }
            }
        }
    }

    fn report_dirty_update(
        &mut self,
        key: KeyId,
        between: &[ElementId],
        failed: TransactionId,
        committed: TransactionId,
    ) {
        let transactions = &self.transactions;
        self.report.add(Anomaly::DIRTY_UPDATE, || {
            let reader = transactions
                .first_reader(key, &|list| between.iter().all(|element| list.contains(element)));
            let reader = reader.filter(|&reader| reader != committed);
            let reader = reader.map(|reader| transactions.span(reader).index);
            let key = transactions.interner.key_value(key);
            let (one, other) =
                (transactions.span(failed).index, transactions.span(committed).index);
            let values = between
                .iter()
                .map(|&element| transactions.interner.element_value(element))
                .collect();
            let values = Value::Vector(values);
            Case {
                text: text!(
                    "{} appended to key {} on top of {}, which failed: the list contains {}.",
                    wording::transaction(other),
                    &key,
                    wording::transaction(one),
                    &values
                ),
                operations: [one, other].into_iter().chain(reader).collect(),
                violating: vec![other],
                subjects: Vec::new(),
                value: Value::record([
                    ("key", key),
                    ("values", values),
                    (
                        "txns",
                        Value::Vector(vec![
                            transactions.operation_value(failed),
                            Value::Symbol("...".into()),
                            transactions.operation_value(committed),
                        ]),
                    ),
                ]),
            }
        });
    }
}
