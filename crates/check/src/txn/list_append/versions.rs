//! The version order of every key, and the dependencies that follow from it.

use super::lists::{Lists, distinct};
use crate::Mode;
use crate::interner::{ElementId, KeyId, NO_ELEMENT};
use crate::txn::component::Edge;
use crate::txn::graph::{Digraph, NO_VERTEX};
use crate::txn::relation::Relation;
use crate::txn::transactions::{Action, TransactionId, Transactions, Unusable};
use crate::txn::version_search::Write;

/// The order in which the elements of each key were appended, as far as reads show it.
pub(super) struct Versions {
    /// For each key, its elements in order.
    chains: Vec<Vec<ElementId>>,
    /// The position of each element in its key's chain.
    position_of: Vec<u32>,
    /// The transaction that appended each element, whether it committed or not.
    writers: Vec<TransactionId>,
    /// For each element the one before it whose append counts.
    before: Vec<ElementId>,
    commitment: Commitment,
}

/// Which appends are part of the final lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Commitment {
    /// Those known to have committed. If uncommitted appends may be read, a read does not prove a
    /// commit.
    Known,
    /// Those that may have committed, since anything that is read must have committed.
    Possible,
}

impl Commitment {
    fn counts(self, transactions: &Transactions<Lists>, transaction: TransactionId) -> bool {
        match self {
            Self::Known => transactions.is_ok(transaction),
            Self::Possible => transactions.is_possible(transaction),
        }
    }
}

impl Versions {
    pub(super) fn new(transactions: &Transactions<Lists>, commitment: Commitment) -> Self {
        let element_count = transactions.interner.element_count();
        let mut writers = vec![NO_VERTEX; element_count];
        let mut counted_appends = vec![(0_u32, NO_ELEMENT); transactions.interner.key_count()];
        for transaction in transactions.ids() {
            for step in transactions.micro_operations(transaction) {
                let Action::Write(element) = step.action else { continue };
                writers[element as usize] = transaction;
                if commitment.counts(transactions, transaction) {
                    let (count, last) = &mut counted_appends[step.key as usize];
                    (*count, *last) = (*count + 1, element);
                }
            }
        }
        let mut versions = Self {
            chains: Vec::new(),
            position_of: Vec::new(),
            writers,
            before: Vec::new(),
            commitment,
        };
        let mut position_of = vec![NO_ELEMENT; element_count];
        let counts = |&element: &ElementId| versions.counts(transactions, element);
        let chain = |(key, &(count, only)): (usize, &(u32, ElementId))| {
            // A key with only one append has no other version, even if no read shows it.
            let list = match transactions.data.longest(key as KeyId, counts) {
                [] if count == 1 => std::slice::from_ref(&only),
                longest => longest,
            };
            distinct(list, &mut position_of)
        };
        let chains: Vec<Vec<ElementId>> = counted_appends.iter().enumerate().map(chain).collect();
        let mut before = vec![NO_ELEMENT; element_count];
        for chain in &chains {
            let mut last = NO_ELEMENT;
            for &element in chain {
                before[element as usize] = last;
                // Upstream skips nothing: after a failed append, it knows no earlier one.
                if transactions.mode == Mode::Compat || counts(&element) {
                    last = element;
                }
            }
        }
        (versions.chains, versions.position_of, versions.before) = (chains, position_of, before);
        versions
    }

    /// Whether an element was appended by a transaction that counts as committed.
    fn counts(&self, transactions: &Transactions<Lists>, element: ElementId) -> bool {
        self.writer(element).is_some_and(|writer| self.commitment.counts(transactions, writer))
    }

    /// For each key, two branches that no order of the committed appends explains, if there are
    /// any.
    pub(super) fn contradictions(
        &self,
        transactions: &Transactions<Lists>,
    ) -> Vec<(KeyId, u32, u32)> {
        let committed = |&element: &ElementId| self.counts(transactions, element);
        transactions.data.contradictions(committed)
    }

    /// Each transaction's last append to a key, for the keys with several such appends that no read
    /// shows.
    pub(super) fn open_writes(&self, transactions: &Transactions<Lists>) -> Vec<Write> {
        let mut writes: Vec<Write> = Vec::new();
        for transaction in transactions.ids().filter(|&id| self.commitment.counts(transactions, id))
        {
            let first = writes.len();
            for step in transactions.micro_operations(transaction) {
                let Action::Write(element) = step.action else { continue };
                let key = step.key;
                if self.position(element).is_some() {
                    continue;
                }
                match writes[first..].iter_mut().find(|write| write.key == key) {
                    Some(earlier) => earlier.element = element,
                    None => writes.push(Write { key, element, transaction }),
                }
            }
        }
        let mut counts = vec![0_u32; self.chains.len()];
        writes.iter().for_each(|write| counts[write.key as usize] += 1);
        writes.retain(|write| counts[write.key as usize] > 1);
        writes
    }

    /// The elements of each key in order.
    pub(super) fn chains(&self) -> &[Vec<ElementId>] {
        &self.chains
    }

    /// The position of an element in its key's order, if a read shows it.
    pub(super) fn position(&self, element: ElementId) -> Option<u32> {
        Some(self.position_of[element as usize]).filter(|&position| position != NO_ELEMENT)
    }

    /// Pairs of transactions of which the first appended to a key before the second. Those whose
    /// appends no read shows come after the others.
    pub(super) fn appended_in_order(
        &self,
        transactions: &Transactions<Lists>,
    ) -> Vec<(TransactionId, TransactionId)> {
        let mut order = Vec::new();
        let mut last = Vec::with_capacity(self.chains.len());
        for chain in &self.chains {
            let mut previous = None;
            for writer in
                chain.iter().filter_map(|&element| self.possible_writer(transactions, element))
            {
                order.extend(previous.replace(writer).map(|previous| (previous, writer)));
            }
            last.push(previous);
        }
        for transaction in
            transactions.ids().filter(|&transaction| transactions.is_possible(transaction))
        {
            for step in transactions.micro_operations(transaction) {
                let Action::Write(element) = step.action else { continue };
                if self.position(element).is_none() {
                    order.extend(last[step.key as usize].map(|last| (last, transaction)));
                }
            }
        }
        order.retain(|(one, other)| one != other);
        order
    }

    /// The transaction that appended this element.
    pub(super) fn writer(&self, element: ElementId) -> Option<TransactionId> {
        Some(self.writers[element as usize]).filter(|&writer| writer != NO_VERTEX)
    }

    /// The element directly before an append. `None` if the list was empty.
    pub(super) fn previous(&self, key: KeyId, element: ElementId) -> Option<ElementId> {
        let chain = &self.chains[key as usize];
        self.state_before(key, element).checked_sub(1).map(|position| chain[position])
    }

    /// How many elements the list had, as far as is known, when this one was appended.
    fn state_before(&self, key: KeyId, element: ElementId) -> usize {
        match self.position_of[element as usize] {
            NO_ELEMENT => self.chains[key as usize].len(),
            position => position as usize,
        }
    }

    /// All data dependencies.
    pub(super) fn edges(
        &self,
        transactions: &Transactions<Lists>,
        limit: u64,
    ) -> Result<Vec<Edge>, Unusable> {
        let bases = self.bases();
        let readers = self.readers(transactions, &bases);
        let mut edges = Vec::new();
        let mut link = |source: TransactionId, target: TransactionId, relation: Relation| {
            if source != target {
                edges.push(Edge { source, target, relation });
            }
            edges.len() as u64
        };
        for transaction in transactions.ids().filter(|&id| self.commitment.counts(transactions, id))
        {
            let mut count = 0;
            for step in transactions.micro_operations(transaction) {
                match step.action {
                    Action::Read(prefix) => {
                        let last = transactions.data.elements(step.key, prefix).last();
                        let writer =
                            last.and_then(|&last| self.possible_writer(transactions, last));
                        count = writer
                            .map_or(count, |writer| link(writer, transaction, Relation::WriteRead));
                    }
                    Action::Write(element) => {
                        let before = self.state_before(step.key, element);
                        let previous = self.committed_before(transactions, step.key, element);
                        let writer = previous.and_then(|previous| self.writer(previous));
                        count = writer.map_or(count, |writer| {
                            link(writer, transaction, Relation::WriteWrite)
                        });
                        for &reader in readers.successors(bases[step.key as usize] + before as u32)
                        {
                            count = link(reader, transaction, Relation::ReadWrite);
                        }
                    }
                    Action::ReadUnknown => {}
                }
            }
            if count > limit {
                return Err(Unusable::TooManyEdges { edges: count, limit });
            }
        }
        Ok(edges)
    }

    /// The committed element directly before an append.
    pub(super) fn committed_before(
        &self,
        transactions: &Transactions<Lists>,
        key: KeyId,
        element: ElementId,
    ) -> Option<ElementId> {
        let before = match self.position(element) {
            Some(_) => Some(self.before[element as usize]).filter(|&before| before != NO_ELEMENT),
            None if transactions.mode == Mode::Compat => self.chains[key as usize].last().copied(),
            None => {
                let chain = self.chains[key as usize].iter().rev();
                chain.copied().find(|&element| self.counts(transactions, element))
            }
        };
        before.filter(|&before| self.counts(transactions, before))
    }

    fn possible_writer(
        &self,
        transactions: &Transactions<Lists>,
        element: ElementId,
    ) -> Option<TransactionId> {
        self.writer(element).filter(|&writer| self.commitment.counts(transactions, writer))
    }

    /// The state number of each key's empty list. The key's later states are numbered consecutively
    /// from there.
    fn bases(&self) -> Vec<u32> {
        let mut next = 0;
        let end = |chain: &Vec<ElementId>| {
            next += chain.len() as u32 + 1;
            next
        };
        std::iter::once(0).chain(self.chains.iter().map(end)).collect()
    }

    /// The transactions that read each state. Reads of states off the chain are left out.
    fn readers(&self, transactions: &Transactions<Lists>, bases: &[u32]) -> Digraph {
        let mut reads = Vec::new();
        for transaction in
            transactions.ids().filter(|&transaction| transactions.is_possible(transaction))
        {
            for step in transactions.micro_operations(transaction) {
                let Action::Read(prefix) = step.action else { continue };
                let length = match transactions.data.elements(step.key, prefix).last() {
                    None => 0,
                    Some(&last) if self.position_of[last as usize] == NO_ELEMENT => continue,
                    Some(&last) => self.position_of[last as usize] + 1,
                };
                reads.push((bases[step.key as usize] + length, transaction));
            }
        }
        let states = bases.last().copied().unwrap_or(0) as usize;
        Digraph::new(states, || reads.iter().copied())
    }
}
