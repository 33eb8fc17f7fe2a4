//! Whether a history tested anything. A recorder that never reached its system must not pass.

use crate::per_key::keyed_transaction;
use crate::{Operation, Value};

/// The functions, and the steps of transactions, whose success reveals nothing about the state.
const BLIND: [&str; 16] = [
    "write",
    "w",
    "put",
    "delete",
    "add",
    "append",
    "enqueue",
    "broadcast",
    "transfer",
    "send",
    "assign",
    "subscribe",
    "crash",
    "list_committed_offsets",
    "debug-topic-partitions",
    "txn",
];

/// What must succeed in a history for it to be valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Required {
    Nothing,
    Success,
    /// Some operation, and some read if the history has any.
    Read,
}

/// What a history has tested so far. A read is any operation whose result depends on the state.
#[derive(Debug, Default)]
pub(crate) struct Coverage {
    has_success: bool,
    has_read: bool,
    has_successful_read: bool,
}

impl Coverage {
    pub(crate) fn observe(&mut self, entry: &Operation) {
        if entry.is_client() && !self.has_successful_read {
            let is_read = is_read(entry);
            self.has_success |= entry.is_ok();
            self.has_read |= is_read;
            self.has_successful_read = is_read && entry.is_ok();
        }
    }

    /// Why the history cannot be called valid, if it lacks what is required.
    pub(crate) fn shortfall(&self, required: Required) -> Option<&'static str> {
        match required {
            Required::Success | Required::Read if !self.has_success => {
                Some("No operation succeeded, so nothing was checked.")
            }
            Required::Read if self.has_read && !self.has_successful_read => {
                Some("No read succeeded, so nothing was checked.")
            }
            Required::Nothing | Required::Success | Required::Read => None,
        }
    }
}

fn is_read(entry: &Operation) -> bool {
    let value = keyed_transaction(&entry.value).unwrap_or(&entry.value);
    let steps = value.as_sequence().unwrap_or_default();
    let functions: Option<Vec<&str>> = steps.iter().map(function_of_step).collect();
    match functions.filter(|functions| !functions.is_empty()) {
        Some(functions) => functions.iter().any(|function| !BLIND.contains(function)),
        None => !BLIND.contains(&entry.f.as_str()),
    }
}

/// The function of a transaction's step, such as `[:r key value]`.
fn function_of_step(step: &Value) -> Option<&str> {
    let function = step.as_sequence()?.first()?;
    let function = function.as_keyword().or_else(|| function.as_str())?;
    matches!(function, "r" | "w" | "append" | "send" | "poll").then_some(function)
}
