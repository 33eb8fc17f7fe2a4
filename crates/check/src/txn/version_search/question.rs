//! The input of the search, and the conflicts that it reports.

use crate::interner::{ElementId, KeyId};
use crate::txn::component::Edge;
use crate::txn::cycle::Cycle;
use crate::txn::graph::Digraph;
use crate::txn::transactions::{Span, TransactionId};

/// The known dependencies, and the writes whose order is open.
#[derive(Clone, Copy)]
pub(crate) struct Question<'a> {
    pub(crate) spans: &'a [Span],
    /// All dependencies that are known; sorted.
    pub(crate) known: &'a [Edge],
    /// The writes of all keys whose order is open, with those of the same keys that are known.
    pub(crate) writes: &'a [Write],
    /// The transactions that read each element.
    pub(crate) readers: &'a Digraph,
    /// [`Options::edge_limit`](crate::txn::Options::edge_limit), which also limits the search.
    pub(crate) edge_limit: u64,
}

/// The last write of a transaction to a key.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Write {
    pub(crate) key: KeyId,
    pub(crate) element: ElementId,
    pub(crate) transaction: TransactionId,
}

/// The indices of two writes of one key, the earlier first. Other writes may come between them.
pub(super) type Pair = (u32, u32);

/// A forbidden cycle, and the order of writes on which it rests.
pub(super) struct Conflict {
    pub(super) cycle: Cycle,
    pub(super) pairs: Vec<Pair>,
}

impl Question<'_> {
    /// How many arcs and vertices the search may visit: by default about ten seconds' worth, and
    /// more for a long history. Unlike a time limit, it gives the same verdict on every machine.
    pub(super) fn step_limit(&self) -> u64 {
        self.edge_limit.saturating_mul(8 + self.writes.len() as u64 / 10_000)
    }

    pub(super) fn writer(&self, write: u32) -> TransactionId {
        self.writes[write as usize].transaction
    }

    /// The transactions that read a write, except its writer.
    pub(super) fn readers_of(&self, write: u32) -> impl Iterator<Item = TransactionId> {
        let Write { element, transaction, .. } = self.writes[write as usize];
        self.readers.successors(element).iter().copied().filter(move |&one| one != transaction)
    }
}

/// The edges from `source` to `target` among sorted edges.
pub(super) fn between(edges: &[Edge], source: TransactionId, target: TransactionId) -> &[Edge] {
    let ends = |edge: &Edge| (edge.source, edge.target);
    let edges = &edges[edges.partition_point(|edge| ends(edge) < (source, target))..];
    &edges[..edges.iter().take_while(|edge| ends(edge) == (source, target)).count()]
}
