//! Detects values that came back with a different type than they were sent with: `"1"` or `1.0` for
//! `1`.

use compact_str::{CompactString, ToCompactString, format_compact};
use rustc_hash::FxHashMap;

use crate::registry::Keys;
use crate::{Finding, Operation, Value};

/// The maximum number of distinct values that are remembered. A recorder that changes types does so
/// from the start.
const REMEMBERED: usize = 10_000;

/// Finds the first value that differs from a sent one only in its type.
#[derive(Debug, Default)]
pub struct Types {
    /// Where operations have their keys.
    keys: Keys,
    /// The values that were sent, by whether they are keys and by their text. `None` for a value
    /// that was sent with several types.
    sent: FxHashMap<(bool, CompactString), Option<(Value, u64)>>,
    found: Option<Finding>,
}

impl Types {
    /// Starts with a history whose keys have this form.
    pub fn new(keys: Keys) -> Self {
        Self { keys, ..Self::default() }
    }

    /// Adds an entry of the history.
    pub fn observe(&mut self, operation: &Operation) {
        if self.found.is_some() || self.sent.len() >= REMEMBERED || !operation.is_client() {
            return;
        }
        let mut scalars = Vec::new();
        visit(&operation.value, self.keys == Keys::InValue, false, &mut scalars);
        if operation.is_invoke() {
            for (is_key, text, value) in scalars {
                let sent = self
                    .sent
                    .entry((is_key, text))
                    .or_insert_with(|| Some((value.clone(), operation.index)));
                if sent.as_ref().is_some_and(|(other, _)| other != value) {
                    *sent = None;
                }
            }
        } else if operation.is_ok() {
            self.found = scalars.into_iter().find_map(|(is_key, text, value)| {
                let (sent, index) = self.sent.get(&(is_key, text))?.as_ref()?;
                (sent != value).then(|| {
                    let sentence = format!(
                        "Operation {} returned {value}, and operation {index} sent {sent}. These \
                         differ in type, so they are not equal. If the recorder changed the type, \
                         record both in the same way.",
                        operation.index
                    );
                    Finding::new(sentence, [*index, operation.index])
                })
            });
        }
    }

    /// The finding to add if the history is invalid.
    pub fn into_finding(self) -> Option<Finding> {
        self.found
    }
}

/// Collects the numbers and strings in a value, each with its text and whether it is a key.
fn visit<'a>(
    value: &'a Value,
    is_pair: bool,
    is_key: bool,
    scalars: &mut Vec<(bool, CompactString, &'a Value)>,
) {
    if let Some(text) = text_of(value) {
        scalars.push((is_key, text, value));
    }
    match value.as_elements() {
        Some([key, value]) if is_pair => {
            visit(key, false, true, scalars);
            visit(value, false, is_key, scalars);
        }
        // A step of a transaction.
        Some([Value::Keyword(_), key, value]) => {
            visit(key, false, true, scalars);
            visit(value, false, is_key, scalars);
        }
        elements => {
            elements
                .unwrap_or_default()
                .iter()
                .for_each(|element| visit(element, false, is_key, scalars));
        }
    }
}

/// The text of a number or string, without its type.
fn text_of(value: &Value) -> Option<CompactString> {
    match value {
        Value::Int(number) => Some(number.to_compact_string()),
        Value::Float(number) if number.fract() == 0.0 => Some(format_compact!("{number:.0}")),
        Value::Float(number) => Some(number.to_compact_string()),
        Value::Keyword(name) | Value::Symbol(name) => Some(name.to_compact_string()),
        Value::String(text) => Some(text.trim().into()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::History;

    fn finding(keys: Keys, sent: &str, found: &str) -> Option<String> {
        let history = History::from_edn(&format!(
            "{{:type :invoke, :process 0, :f :write, :value {sent}}} {{:type :ok, :process 0, :f :write}}
             {{:type :invoke, :process 0, :f :read}} {{:type :ok, :process 0, :f :read, :value {found}}}"
        ));
        let mut types = Types::new(keys);
        history
            .expect("a history")
            .operations()
            .iter()
            .for_each(|operation| types.observe(operation));
        types.into_finding().map(|finding| finding.sentence.to_string())
    }

    #[test]
    fn a_value_that_lost_its_type_is_named() {
        let sentence = finding(Keys::None, "1", "1.0").expect("a finding");
        assert!(
            sentence.starts_with(
                "Operation 3 returned 1.0, and operation 0 sent 1. These differ in type"
            ),
            "{sentence}"
        );
        assert!(
            finding(Keys::None, "1", "\"1\"").is_some()
                && finding(Keys::None, "[[:w :x 1]]", "[[:r :x \"1\"]]").is_some()
        );
        assert_eq!(finding(Keys::None, "1", "2.0"), None);
        assert_eq!(finding(Keys::InValue, "[1 5]", "[1 \"1\"]"), None, "a key is no value");
        assert_eq!(finding(Keys::None, "[1 \"1\"]", "1.0"), None, "both types were sent");
    }
}
