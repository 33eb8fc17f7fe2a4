//! The source of randomness for scenarios.

use std::fmt::Debug;

use sha2::{Digest, Sha256};

/// Random choices that depend only on the seed and a label, so a new one changes no other.
#[derive(Clone, Copy)]
pub(super) struct Choices(pub(super) u64);

impl Choices {
    pub(super) fn number(self, label: impl Debug) -> u16 {
        let hash = Sha256::digest(format!("{} {label:?}", self.0));
        u16::from_le_bytes([hash[0], hash[1]])
    }

    pub(super) fn one_in(self, count: u16, label: impl Debug) -> bool {
        self.number(label).is_multiple_of(count)
    }

    pub(super) fn pick<T: Copy>(self, label: &str, values: &[T]) -> T {
        values[usize::from(self.number(label)) % values.len()]
    }
}
