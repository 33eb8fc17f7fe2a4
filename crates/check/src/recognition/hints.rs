//! Options that a verdict suggests the user has forgotten.

use rustc_hash::FxHashSet;

use crate::formats::{Layout, Role};
use crate::{Finding, FindingKind, Operation, Value};

/// Collects the evidence for hints.
#[derive(Debug, Default)]
pub struct Hints {
    /// The indices of the reads that returned 0, until an operation writes 0.
    zero_reads: FxHashSet<u64>,
    has_written_zero: bool,
    /// Whether an operation's error is the word `OK`.
    has_ok_error: bool,
}

impl Hints {
    /// Adds an entry of the history.
    pub fn observe(&mut self, operation: &Operation) {
        // The value may follow a key, or the expected value of a compare-and-set.
        let values =
            std::iter::successors(Some(&operation.value), |value| value.as_sequence()?.last());
        if !self.has_written_zero && values.last() == Some(&Value::Int(0)) {
            self.has_written_zero = operation.f != "read";
            self.zero_reads.extend((!self.has_written_zero).then_some(operation.index));
        }
        let error =
            operation.error.as_ref().and_then(|error| error.as_str().or(error.as_keyword()));
        self.has_ok_error |= error.is_some_and(|error| error.eq_ignore_ascii_case("ok"));
    }

    /// A hint if the violation is a read of 0 before any operation wrote 0.
    pub fn initial_value(&self, first: &Finding) -> Option<Finding> {
        let is_zero = self.zero_reads.contains(first.operations.last()?);
        (is_zero && first.is(FindingKind::NotLinearizable))
            .then(|| Finding::new("hint: if the register starts at 0, add --initial 0.", []))
    }

    /// A hint for a history without keys, if it has a field whose meaning is unknown.
    pub fn key_field(layout: &Layout) -> Option<Finding> {
        let fields = layout.undecided();
        let (subject, name) = match fields.as_slice() {
            [] => return None,
            [field] => (format!("the ignored field {field}"), field.as_str()),
            _ => ("an ignored field".to_owned(), "NAME"),
        };
        let hint = format!(
            "hint: all operations were checked as one object. If {subject} distinguishes objects, \
             add --fields key={name}."
        );
        Some(Finding::new(hint, []))
    }

    /// A hint if the field that was taken for errors also reports successes.
    pub fn outcome_field(&self, layout: &Layout) -> Option<Finding> {
        let field = layout.field(Role::Error).filter(|_| self.has_ok_error)?;
        let hint =
            format!("hint: if \"OK\" in {field} means success, add --fields outcome={field}.");
        Some(Finding::new(hint, []))
    }
}
