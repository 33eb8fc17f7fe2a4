//! Whether successful updates report something that the models ignore, such as a refusal.

use rustc_hash::FxHashMap;

use crate::{Operation, Process, Value};

/// The updates that a system may refuse.
const UPDATES: [&str; 7] = ["write", "put", "cas", "add", "append", "enqueue", "acquire"];

#[derive(Debug, Default)]
pub(super) struct Acknowledgments {
    /// The words that the updates in progress have as arguments. A result may repeat them.
    arguments: FxHashMap<Process, Value>,
    /// The word with which each of [`UPDATES`] first succeeded, or nil if it had none.
    first: [Option<Value>; UPDATES.len()],
    /// The first operation that succeeded with a result of its own.
    odd: Option<u64>,
}

impl Acknowledgments {
    pub(super) fn observe(&mut self, operation: &Operation) {
        let Operation { process, value, .. } = operation;
        let Some(update) = UPDATES.iter().position(|&name| operation.f == name) else { return };
        let word = value.as_str().or(value.as_keyword()).map(|_| value);
        if operation.is_invoke() {
            self.arguments.extend(word.map(|word| (*process, word.clone())));
            return;
        }
        let argument = self.arguments.remove(process);
        if !operation.is_ok() {
            return;
        }
        let word = word.filter(|&word| Some(word) != argument.as_ref()).unwrap_or(&Value::Nil);
        let differs = self.first[update].get_or_insert_with(|| word.clone()) != word;
        // It may be the value that was found, or the number of changed rows.
        let is_number = operation.f == "cas" && matches!(value, Value::Int(_));
        if differs || is_number {
            self.odd.get_or_insert(operation.index);
        }
    }

    /// A clause on a result that the models have no use for.
    pub(super) fn misfit(&self) -> Option<String> {
        self.odd.map(|index| format!("operation {index} has a result that it would ignore"))
    }
}
