//! Items that keep programs written for earlier versions compiling.

use std::cmp::Ordering;

use crate::{Gossip, News, Value};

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

/// Lets [`Replica::receive`](crate::Replica::receive) take its argument by value or by reference.
impl AsRef<Self> for Gossip {
    fn as_ref(&self) -> &Self {
        self
    }
}

/// Lets [`Store::join`](crate::Store::join) take its argument by value or by reference.
impl AsRef<Self> for News {
    fn as_ref(&self) -> &Self {
        self
    }
}
