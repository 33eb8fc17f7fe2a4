//! A literal search for a value in message bodies.

use glomers_trace::payload;
use serde_json::{Map, Value as Json};

use crate::values::{plain, to_json};

/// A value to search for in messages.
#[derive(Default)]
pub struct CarriedValue {
    value: Json,
    /// The value as text, the form that it has as the key of an object.
    text: String,
}

impl CarriedValue {
    /// A search for this value, which also matches the value's text.
    pub fn new(value: &glomers_check::Value) -> Self {
        let value = to_json(value);
        Self { text: plain(&value), value }
    }

    /// Whether a body, apart from the protocol's own keys, contains an equal JSON value or a key
    /// with the value's text. `false` for an error, and if the body is not an object.
    pub fn is_in(&self, body: &str) -> bool {
        let contains = |body: Map<String, Json>| {
            body.get("type").is_none_or(|kind| kind != "error")
                && payload(&body).any(|(_, part)| self.is_part_of(part))
        };
        self.may_be_in(body) && serde_json::from_str(body).is_ok_and(contains)
    }

    /// A cheap test that rules out most bodies without parsing them.
    pub(crate) fn may_be_in(&self, body: &str) -> bool {
        // Escapes and spaces can change the spelling.
        body.contains('\\')
            || self.value.is_array()
            || self.value.is_object()
            || body.contains(&self.text)
    }

    fn is_part_of(&self, whole: &Json) -> bool {
        *whole == self.value
            || match whole {
                Json::Array(items) => items.iter().any(|item| self.is_part_of(item)),
                Json::Object(entries) => {
                    entries.iter().any(|(key, part)| *key == self.text || self.is_part_of(part))
                }
                Json::String(_) | Json::Number(_) => plain(whole) == self.text,
                Json::Null | Json::Bool(_) => false,
            }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_in(value: &str, body: &str) -> bool {
        CarriedValue::new(&glomers_check::Value::from_json(value).expect("JSON")).is_in(body)
    }

    #[test]
    fn a_whole_value_is_found_in_any_part_of_the_payload() {
        let body = r#"{"type":"gossip","msg_id":7,"in_reply_to":8,"messages":[1,17,[3, 4]],
            "offsets":{"9":{"k":"a"}}}"#;
        for value in ["17", "3", "[3,4]", "\"9\"", "9", "\"a\""] {
            assert!(is_in(value, body), "{value}");
        }
        for value in ["7", "8", "\"gossip\"", "[1]"] {
            assert!(!is_in(value, body), "{value}");
        }
        for body in ["{", "[1]", "1", r#"{"type":"error","code":1,"text":"1"}"#] {
            assert!(!is_in("1", body), "{body}");
        }
    }

    #[test]
    fn a_value_is_found_in_any_spelling() {
        for seen in [r#"["caf\u00e9"]"#, r#"{"caf\u00e9":1}"#] {
            assert!(is_in("\"caf\u{e9}\"", &format!(r#"{{"seen":{seen}}}"#)), "{seen}");
        }
        assert!(!is_in("\"caf\u{e9}\"", r#"{"seen":"caf\u00ea"}"#));
        for seen in ["[7]", r#"{"7":true}"#, r#""7""#, "7.0"] {
            assert!(is_in("7", &format!(r#"{{"seen":{seen}}}"#)), "{seen}");
        }
        assert!(!is_in("7", r#"{"type":"7","msg_id":7,"seen":[77]}"#));
    }
}
