//! Whether the final reads of a run agree with each other.

use glomers_check::{Operation, Value};

use crate::phase::Phase;

/// The results of the successful final reads.
#[derive(Debug, Default)]
pub(crate) struct FinalReads(Vec<Value>);

impl FinalReads {
    pub(crate) fn observe(&mut self, operation: &Operation, phase: &Phase) {
        if phase.is_final && operation.is_ok() && operation.f == "read" {
            self.0.push(operation.value.clone());
        }
    }

    /// Whether there are final reads, and all returned the same values, in any order.
    pub(crate) fn agree(&self) -> bool {
        let sorted = |read: &Value| {
            let mut values = read.as_sequence().map_or_else(|| vec![read.clone()], <[_]>::to_vec);
            values.sort();
            values
        };
        let mut reads = self.0.iter().map(sorted);
        reads.next().is_some_and(|first| reads.all(|read| read == first))
    }
}
