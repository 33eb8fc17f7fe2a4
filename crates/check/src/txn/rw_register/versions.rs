//! The order of each register's versions, and the dependencies that follow from it.

use rustc_hash::FxHashMap;

use super::Registers;
use super::shown::{External, all_reads, reads, writes};
use super::version_orders::VersionOrders;
use crate::interner::{ElementId, KeyId};
use crate::txn::component::Edge;
use crate::txn::graph::{Digraph, NO_VERTEX};
use crate::txn::relation::Relation;
use crate::txn::report::Case;
use crate::txn::time_order::real_time_edges;
use crate::txn::transactions::{Span, TransactionId, Transactions, Unusable};
use crate::txn::version_search::Write;
use crate::{Mode, OperationKind, Process, Subject, Value, text};

/// Every version, with its writers, its readers and its successors.
pub(super) struct Versions {
    /// Each key's initial version.
    initial: Vec<ElementId>,
    /// Whether each version is its key's initial one.
    is_initial: Vec<bool>,
    /// Whether a transaction that may have committed shows the version.
    is_shown: Vec<bool>,
    /// The transaction that wrote each version last, whatever its outcome.
    last_writers: Vec<TransactionId>,
    failed_writers: Vec<TransactionId>,
    /// The transactions whose last write to the key was this version, and that committed or, in
    /// strict mode, may have.
    writers: Digraph,
    /// The committed transactions that read the version: in their first step on the key or, in the
    /// strict mode, in any.
    readers: Digraph,
    /// The initial versions that some transaction wrote again, so that a read of one is ambiguous.
    /// Such reads are ignored.
    is_ambiguous: Vec<bool>,
    /// The transactions that wrote these versions again. They overwrite other versions like any
    /// write.
    rewriters: Digraph,
    /// The first committed read of such a version.
    ambiguous_read: Option<(TransactionId, KeyId)>,
    /// Which version came before which, apart from the initial one, which came before all others;
    /// sorted.
    order: Vec<(ElementId, ElementId)>,
    /// The names of the sources of the order.
    sources: Vec<&'static str>,
}

/// Marks the initial versions that a possibly committed transaction wrote again.
fn rewritten(transactions: &Transactions<Registers>, is_initial: &[bool]) -> Vec<bool> {
    let mut rewritten = vec![false; is_initial.len()];
    for transaction in
        transactions.ids().filter(|&transaction| transactions.is_possible(transaction))
    {
        for step in transactions.micro_operations(transaction) {
            if let super::Action::Write(version) = step.action {
                rewritten[version as usize] = is_initial[version as usize];
            }
        }
    }
    rewritten
}

impl Versions {
    pub(super) fn new(
        transactions: &mut Transactions<Registers>,
        mode: Mode,
    ) -> Result<Self, Unusable> {
        let keys = 0..transactions.interner.key_count() as KeyId;
        let value = transactions.data.initial.clone();
        let initial: Vec<ElementId> =
            keys.map(|key| transactions.interner.element(key, &value)).collect();
        let count = transactions.interner.element_count();
        let mut is_initial = vec![false; count];
        for &version in &initial {
            is_initial[version as usize] = true;
        }
        let is_ambiguous = if mode == Mode::Strict {
            rewritten(transactions, &is_initial)
        } else {
            vec![false; count]
        };
        let mut ambiguous_read = None;
        let mut is_shown = vec![false; count];
        let mut last_writers = vec![NO_VERTEX; count];
        let mut failed_writers = vec![NO_VERTEX; count];
        let (mut written, mut rewritten, mut read) = (Vec::new(), Vec::new(), Vec::new());
        for transaction in transactions.ids() {
            let steps = transactions.micro_operations(transaction);
            let kind = transactions.span(transaction).kind;
            for step in steps {
                let super::Action::Write(version) = step.action else { continue };
                last_writers[version as usize] = transaction;
                if kind == OperationKind::Fail {
                    failed_writers[version as usize] = transaction;
                }
            }
            if kind == OperationKind::Fail {
                continue;
            }
            for External { version, .. } in writes(steps) {
                if is_ambiguous[version as usize] {
                    rewritten.push((version, transaction));
                    continue;
                }
                is_shown[version as usize] = true;
                if kind == OperationKind::Ok || mode == Mode::Strict {
                    written.push((version, transaction));
                }
            }
            if kind == OperationKind::Ok {
                let mut take = |key: KeyId, version: ElementId| {
                    if is_ambiguous[version as usize] {
                        ambiguous_read.get_or_insert((transaction, key));
                        return;
                    }
                    is_shown[version as usize] = true;
                    read.push((version, transaction));
                };
                if mode == Mode::Strict {
                    let mut all: Vec<_> =
                        all_reads(steps).map(|read| (read.key, read.version)).collect();
                    all.sort_unstable();
                    all.dedup();
                    all.into_iter().for_each(|(key, version)| take(key, version));
                } else {
                    reads(steps).for_each(|read| take(read.key, read.version));
                }
            }
        }
        let writers = Digraph::new(count, || written.iter().copied());
        let rewriters = Digraph::new(count, || rewritten.iter().copied());
        let readers = Digraph::new(count, || read.iter().copied());
        for version in 0..count as ElementId {
            if writers.successors(version).len() > 1 && !readers.successors(version).is_empty() {
                return Err(Unusable::DuplicateWrite {
                    index: transactions.span(writers.successors(version)[1]).index,
                    key: transactions
                        .interner
                        .key_value(transactions.interner.key_of(version))
                        .to_string(),
                    element: transactions.interner.element_value(version).to_string(),
                });
            }
        }
        Ok(Self {
            initial,
            is_initial,
            is_shown,
            last_writers,
            failed_writers,
            writers,
            readers,
            is_ambiguous,
            rewriters,
            ambiguous_read,
            order: Vec::new(),
            sources: Vec::new(),
        })
    }

    /// Adds the order of versions from each source. A source whose order has cycles is not used,
    /// and the cycles are returned.
    pub(super) fn add_orders(
        &mut self,
        transactions: &Transactions<Registers>,
        orders: &VersionOrders,
    ) -> Vec<Case> {
        type Source = fn(&Transactions<Registers>, &VersionOrders) -> Vec<(ElementId, ElementId)>;
        let sources: [(bool, &str, Source); 5] = [
            // Only needed once: an order added earlier already includes it.
            (self.sources.is_empty(), "initial-state", |_, _| Vec::new()),
            (orders.transactions.is_some(), "transaction-order-keys", transaction_order),
            (orders.writes_follow_reads, "wfr-keys", |transactions, _| {
                writes_follow_reads(transactions)
            }),
            (orders.sequential_keys, "sequential-keys", |transactions, _| {
                sequential_keys(transactions)
            }),
            (orders.linearizable_keys, "linearizable-keys", |transactions, _| {
                linearizable_keys(transactions)
            }),
        ];
        let mut cases = Vec::new();
        for (_, name, source) in sources.into_iter().filter(|(is_used, ..)| *is_used) {
            let mut order = source(transactions, orders);
            order.retain(|&(one, other)| {
                one != other && self.has_unique_writer(one) && self.has_unique_writer(other)
            });
            order.extend_from_slice(&self.order);
            order.sort_unstable();
            order.dedup();
            self.sources.push(name);
            let cycles = self.cycles(transactions, &order);
            if cycles.is_empty() {
                order.retain(|&(one, _)| !self.is_initial[one as usize]);
                self.order = order;
            } else {
                cases
                    .extend(cycles.iter().map(|versions| self.cyclic_case(transactions, versions)));
                self.sources.pop();
            }
        }
        cases
    }

    /// Adds pairs of versions to the order, the older first. Adds none if they form a cycle.
    pub(super) fn add_pairs(
        &mut self,
        transactions: &Transactions<Registers>,
        mut pairs: Vec<(ElementId, ElementId)>,
    ) {
        pairs.retain(|&(one, other)| self.has_unique_writer(one) && self.has_unique_writer(other));
        pairs.extend_from_slice(&self.order);
        pairs.sort_unstable();
        pairs.dedup();
        if self.cycles(transactions, &pairs).is_empty() {
            self.order = pairs;
        }
    }

    /// The writes of all keys.
    pub(super) fn writes(&self, transactions: &Transactions<Registers>) -> Vec<Write> {
        let mut writes = Vec::new();
        for element in 0..self.is_shown.len() as ElementId {
            let key = transactions.interner.key_of(element);
            let writers = [&self.writers, &self.rewriters].into_iter();
            let writers = writers.flat_map(|writers| writers.successors(element));
            writes.extend(writers.map(|&transaction| Write { key, element, transaction }));
        }
        writes
    }

    /// The committed transactions that read each version.
    pub(super) fn readers(&self) -> &Digraph {
        &self.readers
    }

    /// The transaction that may have committed this version.
    pub(super) fn writer(&self, version: ElementId) -> Option<TransactionId> {
        self.writers.successors(version).first().copied()
    }

    /// The case for a cycle of versions, naming the sources of the order.
    fn cyclic_case(&self, transactions: &Transactions<Registers>, versions: &[ElementId]) -> Case {
        let key = transactions.interner.key_value(transactions.interner.key_of(versions[0]));
        let mut values: Vec<Value> =
            versions.iter().map(|&version| transactions.interner.element_value(version)).collect();
        values.sort();
        let values = Value::Set(values);
        let touching = versions.iter().flat_map(|&version| {
            let readers = self.readers.successors(version).iter().take(1);
            self.writers.successors(version).iter().chain(readers)
        });
        let mut operations: Vec<u64> = touching.map(|&id| transactions.span(id).index).collect();
        operations.sort_unstable();
        operations.dedup();
        let sources = self.sources.iter().map(|source| Value::keyword(*source)).collect();
        Case {
            text: text!(
                "the values {} of key {} cannot be put in one order (inferred from {}).",
                &values,
                &key,
                self.sources.join(", ")
            ),
            violating: operations.clone(),
            operations,
            subjects: values
                .as_sequence()
                .unwrap_or_default()
                .iter()
                .take(2)
                .map(|value| Subject::entry(&key, value))
                .collect(),
            value: Value::record([
                ("key", key),
                ("scc", values),
                ("sources", Value::Vector(sources)),
            ]),
        }
    }

    /// The groups of versions that all precede each other.
    fn cycles(
        &self,
        transactions: &Transactions<Registers>,
        order: &[(ElementId, ElementId)],
    ) -> Vec<Vec<ElementId>> {
        let count = transactions.interner.element_count();
        let after_nil = || {
            let shown = (0..count as ElementId).filter(|&version| {
                self.is_shown[version as usize] && !self.is_initial[version as usize]
            });
            shown.map(|version| {
                (self.initial[transactions.interner.key_of(version) as usize], version)
            })
        };
        Digraph::new(count, || order.iter().copied().chain(after_nil())).components().cyclic(count)
    }

    /// The first committed read that may have seen the initial value or a later write of the same
    /// value.
    pub(super) fn ambiguous_read(&self) -> Option<(TransactionId, KeyId)> {
        self.ambiguous_read
    }

    /// Whether only one write can have produced this value.
    pub(super) fn has_unique_writer(&self, version: ElementId) -> bool {
        !self.is_ambiguous[version as usize]
    }

    /// Mutable access to the version order, for replacing it.
    pub(super) fn order(&mut self) -> &mut Vec<(ElementId, ElementId)> {
        &mut self.order
    }

    pub(super) fn is_initial(&self, version: ElementId) -> bool {
        self.is_initial[version as usize]
    }

    pub(super) fn last_writer(&self, version: ElementId) -> Option<TransactionId> {
        Some(self.last_writers[version as usize]).filter(|&writer| writer != NO_VERTEX)
    }

    pub(super) fn failed_writer(&self, version: ElementId) -> Option<TransactionId> {
        Some(self.failed_writers[version as usize]).filter(|&writer| writer != NO_VERTEX)
    }

    /// Whether one version of a key is known to come before another, directly.
    pub(super) fn precedes(&self, one: ElementId, other: ElementId) -> bool {
        one != other && (self.is_initial(one) || self.order.binary_search(&(one, other)).is_ok())
    }

    /// All data dependencies.
    pub(super) fn edges(
        &self,
        transactions: &Transactions<Registers>,
        limit: u64,
    ) -> Result<Vec<Edge>, Unusable> {
        let mut edges = Vec::new();
        let mut link = |sources: &[TransactionId], targets: &[TransactionId], relation| {
            for &source in sources {
                let targets = targets.iter().filter(|&&target| target != source);
                edges.extend(targets.map(|&target| Edge { source, target, relation }));
            }
            if edges.len() as u64 > limit {
                Err(Unusable::TooManyEdges { edges: edges.len() as u64, limit })
            } else {
                Ok(())
            }
        };
        let count = transactions.interner.element_count() as ElementId;
        for version in 0..count {
            link(
                self.writers.successors(version),
                self.readers.successors(version),
                Relation::WriteRead,
            )?;
        }
        // If another written version precedes this one, the initial version already reaches it
        // through that version's writer.
        let mut is_first = self.is_shown.clone();
        for &(one, other) in &self.order {
            let (sources, targets) = (self.writers.successors(one), self.writers.successors(other));
            link(sources, targets, Relation::WriteWrite)?;
            link(self.readers.successors(one), targets, Relation::ReadWrite)?;
            is_first[other as usize] &= sources.is_empty();
        }
        for version in
            (0..count).filter(|&version| is_first[version as usize] && !self.is_initial(version))
        {
            let nil = self.initial[transactions.interner.key_of(version) as usize];
            link(
                self.readers.successors(nil),
                self.writers.successors(version),
                Relation::ReadWrite,
            )?;
            link(
                self.writers.successors(nil),
                self.writers.successors(version),
                Relation::WriteWrite,
            )?;
        }
        Ok(edges)
    }
}

/// Orders the last writes to each key by the reported commit order. Transactions without a position
/// come first.
fn transaction_order(
    transactions: &Transactions<Registers>,
    orders: &VersionOrders,
) -> Vec<(ElementId, ElementId)> {
    let mut by_key: Vec<(KeyId, Option<i128>, ElementId)> = Vec::new();
    for transaction in
        transactions.ids().filter(|&transaction| transactions.is_possible(transaction))
    {
        let index = orders
            .transactions
            .as_ref()
            .and_then(|indices| indices.get(&transactions.span(transaction).index).copied());
        let writes = writes(transactions.micro_operations(transaction));
        by_key.extend(writes.map(|write| (write.key, index, write.version)));
    }
    by_key.sort_by_key(|&(key, index, _)| (key, index));
    let pairs = by_key.windows(2).filter(|pair| pair[0].0 == pair[1].0);
    pairs.map(|pair| (pair[0].2, pair[1].2)).collect()
}

/// The version that each committed transaction read first and the one that it wrote last.
fn writes_follow_reads(transactions: &Transactions<Registers>) -> Vec<(ElementId, ElementId)> {
    let mut order = Vec::new();
    for transaction in transactions.ids().filter(|&transaction| transactions.is_ok(transaction)) {
        let steps = transactions.micro_operations(transaction);
        for read in reads(steps) {
            order.extend(
                writes(steps)
                    .filter(|write| write.key == read.key)
                    .map(|write| (read.version, write.version)),
            );
        }
    }
    order
}

/// A transaction's view of a key: the version that it found, and the version that it left.
#[derive(Clone, Copy)]
struct Passage {
    key: KeyId,
    found: ElementId,
    left: ElementId,
}

/// A transaction's views of its keys. If its outcome is unknown, so are its reads.
fn passages(transactions: &Transactions<Registers>, transaction: TransactionId) -> Vec<Passage> {
    let steps = transactions.micro_operations(transaction);
    let is_ok = transactions.is_ok(transaction);
    let alone =
        |shown: External| Passage { key: shown.key, found: shown.version, left: shown.version };
    let mut passages: Vec<Passage> = writes(steps).map(alone).collect();
    for read in reads(steps).filter(|_| is_ok) {
        match passages.iter_mut().find(|passage| passage.key == read.key) {
            Some(_) if transactions.interner.is(read.version, &transactions.data.initial) => {}
            Some(passage) => passage.found = read.version,
            None => passages.push(alone(read)),
        }
    }
    passages
}

/// Orders the version that a process left before the one that it found next. A transaction of
/// unknown outcome is the last of its process; in strict mode it counts as having found what it
/// wrote, if it was executed.
fn sequential_keys(transactions: &Transactions<Registers>) -> Vec<(ElementId, ElementId)> {
    let mut last: FxHashMap<(Process, KeyId), ElementId> = FxHashMap::default();
    let mut order = Vec::new();
    let counts = |transaction: &TransactionId| match transactions.mode {
        Mode::Strict => transactions.is_possible(*transaction),
        Mode::Compat => transactions.is_ok(*transaction),
    };
    for transaction in transactions.ids().filter(counts) {
        let process = transactions.span(transaction).process;
        for passage in passages(transactions, transaction) {
            let earlier = last.insert((process, passage.key), passage.left);
            order.extend(earlier.map(|earlier| (earlier, passage.found)));
        }
    }
    order
}

/// Orders the version that a transaction left before the one found by a transaction invoked later.
///
/// Works key by key, using only enough real-time edges to imply the rest.
fn linearizable_keys(transactions: &Transactions<Registers>) -> Vec<(ElementId, ElementId)> {
    let mut by_key: Vec<(KeyId, TransactionId, Passage)> = Vec::new();
    for transaction in
        transactions.ids().filter(|&transaction| transactions.is_possible(transaction))
    {
        by_key.extend(
            passages(transactions, transaction)
                .into_iter()
                .map(|passage| (passage.key, transaction, passage)),
        );
    }
    by_key.sort_unstable_by_key(|&(key, transaction, _)| (key, transaction));
    let mut order = Vec::new();
    for group in by_key.chunk_by(|one, other| one.0 == other.0) {
        let spans: Vec<Span> =
            group.iter().map(|&(_, transaction, _)| *transactions.span(transaction)).collect();
        let members: Vec<u32> = (0..spans.len() as u32).collect();
        for (earlier, later) in real_time_edges(&spans, &members) {
            order.push((group[earlier as usize].2.left, group[later as usize].2.found));
        }
    }
    order
}
