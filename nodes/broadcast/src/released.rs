//! Items that keep programs written for earlier versions compiling.

use std::cmp::Ordering;

use crate::Value;

/// Orders values by their JSON text, which is what `Debug` prints.
impl Ord for Value {
    fn cmp(&self, other: &Self) -> Ordering {
        format!("{self:?}").cmp(&format!("{other:?}"))
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
