//! What a recorder writes for an object that does not exist.

use crate::{Checker, Operation, Requirement, Value, Verdict};

/// A checker of a counter that reads as nil until the first add creates it.
pub(crate) struct NilAsZero<C>(pub(crate) C);

impl<C: Checker> Checker for NilAsZero<C> {
    fn observe(&mut self, entry: &Operation) {
        if entry.is_ok() && entry.f == "read" && entry.value.is_nil() {
            self.0.observe(&Operation { value: Value::Int(0), ..entry.clone() });
        } else {
            self.0.observe(entry);
        }
    }

    fn has_violation(&self) -> bool {
        self.0.has_violation()
    }

    fn requirement(&self) -> Requirement {
        self.0.requirement()
    }

    fn finish(self: Box<Self>) -> Verdict {
        Box::new(self.0).finish()
    }
}

/// Finds out whether a history of registers may have `""` or 0 for a missing value, as Go does.
#[derive(Debug)]
pub struct ZeroValue {
    has_pairs: bool,
    observed: Option<Value>,
    has_nil: bool,
}

impl ZeroValue {
    /// `has_pairs` says whether each value is a pair of a key and a value.
    pub fn new(has_pairs: bool) -> Self {
        Self { has_pairs, observed: None, has_nil: false }
    }

    /// Adds an entry of the history.
    pub fn observe(&mut self, entry: &Operation) {
        self.has_nil |= entry.f == "read" && entry.error_name() == Some("key-does-not-exist");
        let value = match entry.value.as_sequence() {
            Some([_, value]) if self.has_pairs => value,
            _ => &entry.value,
        };
        let observed = match (entry.f.as_str(), value.as_sequence()) {
            ("read", _) if entry.is_ok() => value,
            ("cas", Some([from, _])) if entry.is_ok() => from,
            _ => return,
        };
        self.has_nil |= observed.is_nil();
        if *observed == Value::Int(0) || observed.as_str() == Some("") {
            self.observed.get_or_insert_with(|| observed.clone());
        }
    }

    /// The zero value that clients have observed, unless they have also observed nil.
    pub fn get(&self) -> Option<&Value> {
        self.observed.as_ref().filter(|_| !self.has_nil)
    }
}
