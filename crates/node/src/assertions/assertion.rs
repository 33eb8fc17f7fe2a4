//! Assertion reports, as read by programs that run nodes.

use std::fmt;

use glomers_protocol::RawValue;
use glomers_protocol::text::excerpt;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

/// A report that declares an assertion, or records the value of its condition.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Assertion {
    /// Whether the program has reached the assertion. Each assertion is first declared once with
    /// `false`.
    pub hit: bool,
    /// Whether at least one run must reach it.
    #[serde(default)]
    pub must_hit: bool,
    /// The kind of assertion.
    pub assert_type: AssertType,
    /// The name of the macro or function, for display.
    #[serde(default)]
    pub display_type: String,
    /// A description of the property. Assertions with the same message count as one.
    pub message: String,
    /// The value of the condition. False if `hit` is false.
    #[serde(default, deserialize_with = "truth")]
    pub condition: bool,
    /// Identifies the property. The SDKs put the message here.
    #[serde(default)]
    pub id: String,
    /// The assertion's location in the source.
    #[serde(default, deserialize_with = "location")]
    pub location: Location,
    /// Values that explain the condition, as JSON.
    #[serde(default)]
    pub details: Box<RawValue>,
}

/// Python's SDK writes a condition without converting it, and judges it by Python's rules.
fn truth<'de, D: Deserializer<'de>>(input: D) -> Result<bool, D::Error> {
    Ok(match Value::deserialize(input)? {
        Value::Null => false,
        Value::Bool(value) => value,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(entries) => !entries.is_empty(),
    })
}

/// An assertion counts even if its location is unusable.
fn location<'de, D: Deserializer<'de>>(input: D) -> Result<Location, D::Error> {
    Ok(serde_json::from_value(Value::deserialize(input)?).unwrap_or_default())
}

/// The kind of an assertion, which determines when it holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AssertType {
    /// The condition must be true every time.
    Always,
    /// The condition must be true at least once.
    Sometimes,
    /// The location must be reached at least once, or never if `must_hit` is false.
    Reachability,
}

/// A source location.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Location {
    /// The module or class.
    pub class: String,
    /// The function.
    pub function: String,
    /// The file's path, as it was passed to the compiler.
    pub file: String,
    /// The line number, starting at 1.
    pub begin_line: u32,
    /// The column, starting at 1, or 0 if the language does not provide it.
    pub begin_column: u32,
}

impl Assertion {
    /// Whether this report alone makes a run invalid: a condition that must always hold was false,
    /// or unreachable code was reached.
    pub fn is_violated(&self) -> bool {
        self.hit
            && match self.assert_type {
                AssertType::Always => !self.condition,
                AssertType::Sometimes => false,
                AssertType::Reachability => !self.must_hit,
            }
    }

    /// Whether this report meets the assertion's requirement to be hit in at least one run.
    pub fn is_fulfilled(&self) -> bool {
        self.hit && self.must_hit && (self.condition || self.assert_type == AssertType::Always)
    }
}

/// The maximum displayed length of the message, the location and the details, in characters.
const SHOWN_CHARS: usize = 400;

/// `"terms only grow" was false at src/raft.rs:12, with {"term":3}`. All text is escaped and
/// shortened.
impl fmt::Display for Assertion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { hit, assert_type, message, condition, location, details, .. } = self;
        let what = match (hit, assert_type, condition) {
            (false, ..) => "has not been reached",
            (true, AssertType::Reachability, _) => "was reached",
            (true, _, true) => "was true",
            (true, _, false) => "was false",
        };
        let shown = |text: &str| excerpt(text.as_bytes(), SHOWN_CHARS);
        write!(formatter, "\"{}\" {what}", shown(message))?;
        if !location.file.is_empty() {
            write!(formatter, " at {}", shown(&location.to_string()))?;
        }
        match details.get() {
            "null" | "{}" => Ok(()),
            details => write!(formatter, ", with {}", shown(details)),
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}", self.file, self.begin_line)
    }
}
