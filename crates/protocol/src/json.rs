//! JSON values that are compared by value, not by text.
//!
//! Equality is that of Clojure's `=`, which Maelstrom's services use.

mod canonical;

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use self::canonical::canonical;
use crate::text;

/// A JSON value that keeps its original text, but is compared by value. Cheap to clone.
///
/// Equality follows Clojure's `=`:
///
/// - the order of an object's members, whitespace and escapes do not matter;
/// - if a key is duplicated, the last value wins;
/// - `1` is not `1.0`;
/// - integers of any length are compared exactly; all other numbers are compared as 64-bit floats,
///   and overflow to infinity.
///
/// Values are ordered ([`Ord`]) by their [canonical](Self::canonical) texts, so that they can be
/// map keys. The order is not numeric: `10` comes before `9`. Hashing is consistent with equality.
///
/// ```
/// use glomers_protocol::Json;
///
/// let json = |text: &str| serde_json::from_str::<Json>(text);
/// assert_eq!(json(r#"{"a":1, "b":[2]}"#)?, json(r#"{"b":[2],"\u0061":1}"#)?);
/// assert_ne!(json("1")?, json("1.0")?);
///
/// let totals = std::collections::BTreeMap::from([(json("123456789012345678901234567890")?, 1)]);
/// assert_eq!(totals.get(&json(" 123456789012345678901234567890 ")?), Some(&1));
/// assert_eq!(totals.get(&json("123456789012345678901234567891")?), None);
/// # Ok::<(), serde_json::Error>(())
/// ```
#[derive(Clone)]
pub struct Json {
    text: Rc<RawValue>,
    /// The canonical text, or `None` if `text` is already canonical.
    canonical: Option<Rc<str>>,
}

impl Json {
    /// Creates a value from its text. Costs a pass over the text.
    pub fn new(text: Box<RawValue>) -> Self {
        let canonical = match canonical(&text) {
            Cow::Borrowed(_) => None,
            Cow::Owned(canonical) => Some(canonical.into()),
        };
        Self { text: text.into(), canonical }
    }

    /// The original text.
    pub fn to_raw(&self) -> Box<RawValue> {
        (*self.text).to_owned()
    }

    /// The canonical JSON text. Two values are equal if and only if their canonical texts are.
    pub fn canonical(&self) -> &str {
        self.canonical.as_deref().unwrap_or(self.text.get())
    }
}

impl PartialEq for Json {
    fn eq(&self, other: &Self) -> bool {
        self.canonical() == other.canonical()
    }
}

impl Eq for Json {}

impl PartialOrd for Json {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Json {
    fn cmp(&self, other: &Self) -> Ordering {
        self.canonical().cmp(other.canonical())
    }
}

impl Hash for Json {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.canonical().hash(state);
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.text.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Box::<RawValue>::deserialize(deserializer).map(Self::new)
    }
}

/// Shortened and escaped for display.
impl fmt::Display for Json {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&text::excerpt(self.text.get().as_bytes(), text::EXCERPT_CHARS))
    }
}

impl fmt::Debug for Json {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn json(text: &str) -> Json {
        Json::new(RawValue::from_string(text.to_owned()).expect("the text is JSON"))
    }

    #[track_caller]
    fn check_equal(left: &str, right: &str, is_equal: bool) {
        assert_eq!(json(left) == json(right), is_equal, "{left} and {right}");
    }

    #[test]
    fn different_texts_may_be_equal() {
        check_equal(r#"{"a":1,"b":[2, 3]}"#, r#"{ "b" : [2,3], "\u0061" : 1 }"#, true);
        check_equal(r#""\u00e9""#, r#""é""#, true);
        check_equal("1.0", "1.00", true);
        check_equal("1e2", "100.0", true);
        check_equal("-0.0", "0.0", true);
        check_equal("-0", "0", true);
        check_equal(r#"{"a":1,"a":2}"#, r#"{"a":2}"#, true);
        check_equal("1e400", "1E+400", true);
        check_equal("1e400", "2.5e1000", true);
    }

    #[test]
    fn similar_texts_may_differ() {
        check_equal("1", "1.0", false);
        check_equal("1", "\"1\"", false);
        check_equal("null", "false", false);
        check_equal("[]", "{}", false);
        check_equal("[1,2]", "[2,1]", false);
        check_equal("[1,2]", "[12]", false);
        check_equal(r#"{"a":null}"#, "{}", false);
        check_equal("18446744073709551615", "18446744073709551616", false);
        check_equal(&"9".repeat(400), &format!("{}8", "9".repeat(399)), false);
        check_equal("1e400", "-1e400", false);
        check_equal("1e400", &format!("1{}", "0".repeat(400)), false);
        check_equal("9007199254740993.0", "9007199254740993", false);
        check_equal(r#"["a,b"]"#, r#"["a","b"]"#, false);
    }

    #[test]
    fn pathological_values_are_compared_as_text() {
        let deep = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        check_equal(&deep(100_000), &deep(100_000), true);
        check_equal(&deep(100_000), &deep(99_999), false);
        check_equal(r#""\ud800""#, r#""\ud800""#, true);
        check_equal(r#"{"\ud800":1}"#, r#"{"\ud800":2}"#, false);
    }

    #[test]
    fn only_brackets_outside_of_strings_count_toward_the_depth() {
        let nested =
            |depth: usize, text| format!("{}{text}{}", "[".repeat(depth), "]".repeat(depth));
        let (tight, loose) = (r#""[[\"[[",{"]]\\":[]}"#, r#""[[\"[[", {"]]\\": [ ]}"#);
        check_equal(&nested(126, tight), &nested(126, loose), true);
        check_equal(&nested(127, tight), &nested(127, loose), false);
    }

    #[test]
    fn a_value_keeps_its_original_text() {
        for text in [r#"{"b" : 1.00, "a":[]}"#, "1e400", "-123456789012345678901234567890"] {
            assert_eq!(json(text).to_raw().get(), text);
        }
    }

    fn any_value() -> impl Strategy<Value = serde_json::Value> {
        let leaf = prop_oneof![
            Just(serde_json::Value::Null),
            any::<bool>().prop_map(serde_json::Value::from),
            any::<i64>().prop_map(serde_json::Value::from),
            (-3..3_i64).prop_map(serde_json::Value::from),
            (-3..3_i8).prop_map(|number| serde_json::Value::from(f64::from(number))),
            "[a\"\\\\é]{0,3}".prop_map(serde_json::Value::from),
        ];
        leaf.prop_recursive(3, 16, 3, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..3).prop_map(serde_json::Value::from),
                prop::collection::btree_map("[a\"é]{0,2}", inner, 0..3)
                    .prop_map(|members| serde_json::Value::Object(members.into_iter().collect())),
            ]
        })
    }

    fn any_number() -> impl Strategy<Value = String> {
        prop_oneof![
            "-?(0|[1-9][0-9]{0,40})",
            "-?(0|[1-9][0-9]{0,3})(\\.[0-9]{1,3})?([eE][+-]?[0-9]{1,3})?"
        ]
    }

    fn hash(value: &Json) -> u64 {
        let mut hasher = std::hash::DefaultHasher::new();
        value.hash(&mut hasher);
        hasher.finish()
    }

    proptest! {
        #[test]
        fn canonical_texts_are_json_and_canonical(left in any_value(), number in any_number()) {
            for text in [left.to_string(), number.clone(), format!("[{number}]")] {
                let value = json(&text);
                let again = json(value.canonical());
                prop_assert_eq!(again.canonical(), value.canonical());
            }
        }

        #[test]
        fn canonical_texts_are_compact_with_sorted_keys(
            members in prop::collection::vec(("[a!#\"\né]{0,2}", any_value()), 0..5)
        ) {
            let member = |(key, value): &(String, _)| {
                format!("{} : {value:#}", serde_json::Value::from(key.as_str()))
            };
            let members: Vec<String> = members.iter().map(member).collect();
            let text = format!("[{{ {} }}]", members.join(" , "));
            let parsed: serde_json::Value = serde_json::from_str(&text).expect("the text is JSON");
            prop_assert_eq!(json(&text).canonical().to_owned(), parsed.to_string());
        }

        #[test]
        fn order_and_hash_agree_with_equality(left in any_number(), right in any_number()) {
            let (left, right) = (json(&left), json(&right));
            prop_assert_eq!(left == right, left.cmp(&right) == Ordering::Equal);
            prop_assert!(left != right || hash(&left) == hash(&right));
            prop_assert_eq!(left.cmp(&right), right.cmp(&left).reverse());
        }

        #[test]
        fn equality_is_that_of_parsed_values(left in any_value(), right in any_value()) {
            let texts = |value: &serde_json::Value| {
                [value.to_string(), serde_json::to_string_pretty(value).expect("a value is JSON")]
            };
            for left_text in texts(&left) {
                for right_text in texts(&right) {
                    prop_assert_eq!(json(&left_text) == json(&right_text), left == right);
                }
                for same_text in texts(&left) {
                    prop_assert!(json(&left_text) == json(&same_text));
                }
            }
        }
    }
}
