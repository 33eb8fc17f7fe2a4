//! A history with its version order, as used by explanations and the exact levels.

use super::relation::Relation;
use super::transactions::{DataType, TransactionId, Transactions};
use super::weak::Step;
use crate::interner::ElementId;
use crate::{Text, Value};

/// The version order that is observed or inferred for a data type, and its consequences.
pub(crate) trait InferredOrder: Sized {
    type Data: DataType;

    /// Explains a data dependency between two transactions, calling them `names`. `None` only if
    /// there is no such dependency.
    fn detail(
        history: &Judged<'_, Self>,
        source: TransactionId,
        target: TransactionId,
        relation: Relation,
        names: (&Text, &Text),
    ) -> Option<Detail>;

    /// A transaction's reads of other transactions' writes, and its own writes.
    fn steps(history: &Judged<'_, Self>, transaction: TransactionId) -> impl Iterator<Item = Step>;

    /// Pairs of transactions of which the first is known to have written a key before the second.
    /// Where there are none, the exact levels decide by reads alone.
    fn write_order(&self, _: &Transactions<Self::Data>) -> Vec<(TransactionId, TransactionId)> {
        Vec::new()
    }
}

/// A history with its order of versions.
pub(crate) struct Judged<'a, V: InferredOrder> {
    pub(crate) transactions: &'a Transactions<V::Data>,
    pub(crate) versions: &'a V,
    /// Pairs of versions whose order is assumed, the older first.
    pub(crate) assumed: &'a [(ElementId, ElementId)],
}

impl<'a, V: InferredOrder> Judged<'a, V> {
    /// A history with no assumed version order.
    pub(crate) fn new(transactions: &'a Transactions<V::Data>, versions: &'a V) -> Self {
        Self { transactions, versions, assumed: &[] }
    }
}

/// The key and the versions that make one transaction precede another.
pub(crate) struct Detail {
    pub(crate) key: Value,
    /// The version that the first wrote or read.
    pub(crate) value: Value,
    /// The version that the second wrote, unless it read the first's.
    pub(crate) next: Option<Value>,
    /// The positions of both micro-operations in their transactions.
    pub(crate) positions: (usize, usize),
    /// The explanation in words.
    pub(crate) reason: Text,
}
