//! Reading JSON (RFC 8259).
//!
//! `serde_json` keeps integers of 64 bits whole and rounds the others, unless a feature is switched
//! on that changes it for every crate of a program. It is the oracle in this module's tests.

use compact_str::CompactString;

use super::JsonError;
use crate::{MAX_DEPTH, Name, Value, notation};

/// Options for parsing JSON.
#[derive(Clone, Copy)]
pub(super) struct Options {
    /// The keys of the outermost object become keywords.
    pub(super) keyword_keys: bool,
    /// A key may be repeated, and then its last entry counts.
    pub(super) repeated_keys: bool,
}

pub(super) fn parse(text: &str, options: Options) -> Result<Value, JsonError> {
    let mut parser = Parser { text, position: 0, depth: 0, options };
    parser.skip_blanks();
    let value = parser.value()?;
    parser.skip_blanks();
    match parser.peek() {
        None => Ok(value),
        Some(_) => Err(parser.error("unexpected text after the value")),
    }
}

struct Parser<'a> {
    text: &'a str,
    position: usize,
    depth: usize,
    options: Options,
}

impl<'a> Parser<'a> {
    fn value(&mut self) -> Result<Value, JsonError> {
        match self.peek() {
            Some(b'"') => self.string().map(Value::String),
            Some(b'-' | b'0'..=b'9') => self.number(),
            Some(b'{') => self.object(),
            Some(b'[') => self.array(),
            Some(b't') => self.word("true", Value::Bool(true)),
            Some(b'f') => self.word("false", Value::Bool(false)),
            Some(b'n') => self.word("null", Value::Nil),
            Some(_) => Err(self.error("expected a value")),
            None => Err(self.error("expected a value, found the end of the text")),
        }
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.position).copied()
    }

    fn skip_blanks(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.position += 1;
        }
    }

    fn word(&mut self, word: &str, value: Value) -> Result<Value, JsonError> {
        if !self.text.as_bytes()[self.position..].starts_with(word.as_bytes()) {
            return Err(self.error("expected a value"));
        }
        self.position += word.len();
        Ok(value)
    }

    fn enter(&mut self) -> Result<(), JsonError> {
        self.depth += 1;
        if self.depth >= MAX_DEPTH {
            return Err(self.error(format!("nested more than {MAX_DEPTH} levels deep")));
        }
        self.position += 1;
        self.skip_blanks();
        Ok(())
    }

    /// After an element: whether another follows. The closing bracket has been consumed if not.
    fn has_next_element(&mut self, close: u8) -> Result<bool, JsonError> {
        self.skip_blanks();
        match self.peek() {
            Some(b',') => {
                self.position += 1;
                self.skip_blanks();
                Ok(true)
            }
            Some(byte) if byte == close => {
                self.position += 1;
                self.depth -= 1;
                Ok(false)
            }
            Some(_) => Err(self.error(format!("expected `,` or `{}`", char::from(close)))),
            None => {
                Err(self.error(format!("the text ends before the closing `{}`", char::from(close))))
            }
        }
    }

    /// Whether a collection that has just been entered is empty. The closing bracket has been
    /// consumed if so.
    fn is_empty(&mut self, close: u8) -> bool {
        let is_empty = self.peek() == Some(close);
        if is_empty {
            self.position += 1;
            self.depth -= 1;
        }
        is_empty
    }

    fn array(&mut self) -> Result<Value, JsonError> {
        self.enter()?;
        if self.is_empty(b']') {
            return Ok(Value::Vector(Vec::new()));
        }
        // Count commas only up to the next bracket or string, so that nested arrays do not count
        // them again.
        let rest = &self.text.as_bytes()[self.position..];
        let flat = &rest[..memchr::memchr3(b'[', b']', b'"', rest).unwrap_or(rest.len())];
        let mut items = Vec::with_capacity(memchr::memchr_iter(b',', flat).count() + 1);
        loop {
            self.position += short_integers(&self.text.as_bytes()[self.position..], &mut items);
            self.skip_blanks();
            items.push(self.value()?);
            if !self.has_next_element(b']')? {
                return Ok(Value::Vector(items));
            }
        }
    }

    fn object(&mut self) -> Result<Value, JsonError> {
        let keyword_keys = self.options.keyword_keys && self.depth == 0;
        self.enter()?;
        let mut entries: Vec<(Value, Value)> = Vec::new();
        if self.is_empty(b'}') {
            return Ok(Value::Map(entries));
        }
        loop {
            if self.peek() != Some(b'"') {
                return Err(self.error("expected a key in quotes"));
            }
            let text = self.string()?;
            let key = match keyword_keys && Name::is_plain(&text) {
                true => Value::Keyword(Name::new(&text)),
                false => Value::String(text),
            };
            self.skip_blanks();
            if self.peek() != Some(b':') {
                return Err(self.error("expected `:` after a key"));
            }
            self.position += 1;
            self.skip_blanks();
            entries.push((key, self.value()?));
            if !self.has_next_element(b'}')? {
                break;
            }
        }
        if let Some(key) = notation::repeated(entries.iter().map(|(key, _)| key)) {
            if !self.options.repeated_keys {
                self.position -= 1;
                return Err(self.error(format!("the key {key} appears twice in one object")));
            }
            keep_last_of_each(&mut entries);
        }
        Ok(Value::Map(entries))
    }

    fn number(&mut self) -> Result<Value, JsonError> {
        let rest = &self.text[self.position..];
        let is_part = |byte: &u8| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E');
        let text = &rest[..rest.bytes().take_while(is_part).count()];
        let quoted = text.get(..40).unwrap_or(text);
        match number(text) {
            Some(Value::Float(float)) if float.is_infinite() => {
                Err(self.error(format!("{quoted} is beyond the range of a double")))
            }
            Some(value) => {
                self.position += text.len();
                Ok(value)
            }
            None => Err(self.error(format!("`{quoted}` is not a number"))),
        }
    }

    /// The string that begins here with its quote.
    fn string(&mut self) -> Result<CompactString, JsonError> {
        self.position += 1;
        match notation::string(&self.text[self.position..], false) {
            Ok((string, length)) => {
                self.position += length;
                Ok(string)
            }
            Err(error) => {
                self.position += error.offset;
                Err(self.error(error.reason))
            }
        }
    }

    #[cold]
    fn error(&self, reason: impl Into<String>) -> JsonError {
        let before = &self.text.as_bytes()[..self.position.min(self.text.len())];
        let line_start =
            before.iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1);
        JsonError {
            line: before.iter().filter(|byte| **byte == b'\n').count() + 1,
            column: before.len() - line_start + 1,
            reason: reason.into(),
        }
    }
}

/// Reads a run of short integers, each followed by a comma, and returns the number of bytes
/// consumed. A read of a whole set has thousands of them.
#[inline(never)]
fn short_integers(text: &[u8], items: &mut Vec<Value>) -> usize {
    let mut rest = text;
    while let Some(bytes) = rest.first_chunk() {
        rest = match short_integer(bytes) {
            Some((integer, length)) => {
                // Unlike `push`, this constructs the value in place.
                items.extend(std::iter::once_with(|| Value::Int(integer.into())));
                &rest[length..]
            }
            None if bytes[0] == b' ' => &rest[1..],
            None => break,
        };
    }
    text.len() - rest.len()
}

/// The integer at the beginning of these bytes, if a comma follows it there, and its length with
/// the comma.
fn short_integer(bytes: &[u8; 8]) -> Option<(u32, usize)> {
    let digit =
        |byte: u8| Some(u32::from(byte).wrapping_sub(b'0'.into())).filter(|digit| *digit < 10);
    let mut integer = digit(bytes[0])?;
    if integer == 0 {
        return (bytes[1] == b',').then_some((0, 2));
    }
    for (index, &byte) in bytes.iter().enumerate().skip(1) {
        let Some(digit) = digit(byte) else {
            return (byte == b',').then_some((integer, index + 1));
        };
        integer = integer * 10 + digit;
    }
    None
}

/// Parses a JSON number; `None` if the syntax is invalid. A number beyond the range of a double
/// becomes infinite.
fn number(text: &str) -> Option<Value> {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_whole = |text: &str| is_digits(text) && (text.len() == 1 || !text.starts_with('0'));
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    if is_whole(unsigned) {
        return Value::integer(text);
    }
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, "0"));
    let exponent = exponent.strip_prefix(['+', '-']).unwrap_or(exponent);
    // The standard library rounds correctly, to the nearest double.
    let float = || text.parse().ok().map(Value::Float);
    (is_whole(whole) && is_digits(fraction) && is_digits(exponent)).then(float)?
}

/// Drops all but the last entry of each key.
fn keep_last_of_each(entries: &mut Vec<(Value, Value)>) {
    let mut last = std::collections::BTreeMap::new();
    for (index, (key, _)) in entries.iter().enumerate() {
        last.insert(key.clone(), index);
    }
    let mut index = 0;
    entries.retain(|(key, _)| {
        let kept = last[key] == index;
        index += 1;
        kept
    });
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const OPTIONS: Options = Options { keyword_keys: false, repeated_keys: true };

    /// Parses a text with `serde_json`. Not an oracle for large integers, which it rounds.
    fn oracle(text: &str) -> Option<Value> {
        fn of(json: serde_json::Value) -> Value {
            match json {
                serde_json::Value::Null => Value::Nil,
                serde_json::Value::Bool(value) => Value::Bool(value),
                serde_json::Value::Number(number) => {
                    match (number.as_i64(), number.as_u64(), number.as_f64()) {
                        (Some(integer), ..) => Value::from(integer),
                        (_, Some(integer), _) => Value::from(integer),
                        (.., Some(float)) => Value::Float(float),
                        _ => unreachable!("a number has one of these forms"),
                    }
                }
                serde_json::Value::String(text) => Value::from(text),
                serde_json::Value::Array(items) => {
                    Value::Vector(items.into_iter().map(of).collect())
                }
                serde_json::Value::Object(entries) => Value::Map(
                    entries.into_iter().map(|(key, value)| (Value::from(key), of(value))).collect(),
                ),
            }
        }
        serde_json::from_str(text).ok().map(of)
    }

    proptest! {
        #[test]
        fn serde_json_reads_the_same_from_texts_that_are_nearly_json(
            text in r#"([\[\]{},: ]|"[a-c\\nu"]{0,3}"|-?[0-9]{1,3}|[0-9]\.[0-9]|[0-9]e[0-9]|true|null){1,12}"#,
        ) {
            // Only one of the parsers keeps the sign of zero, which makes no difference here.
            prop_assert_eq!(
                parse(&text, OPTIONS).ok(),
                oracle(&text.replace("-0", "0")).filter(|_| oracle(&text).is_some()),
                "{}",
                text
            );
        }

        #[test]
        fn serde_json_reads_the_same_from_long_lists_of_integers(
            text in r"\[((0|[1-9][0-9]{0,11}), {0,2}){0,9}([0-9]{0,3}[ ./:]?[0-9]?,)?([1-9][0-9]{0,3},){0,5}7\]",
        ) {
            prop_assert_eq!(parse(&text, OPTIONS).ok(), oracle(&text), "{}", text);
        }

        #[test]
        fn any_string_survives_a_round_trip(text in any::<String>()) {
            let written = serde_json::to_string(&text).unwrap();
            prop_assert_eq!(parse(&written, OPTIONS).unwrap(), Value::from(text));
        }

        #[test]
        fn a_float_is_rounded_as_the_standard_library_rounds(
            float in any::<f64>().prop_filter("finite", |float| float.is_finite()),
        ) {
            prop_assert_eq!(parse(&format!("{float:e}"), OPTIONS).unwrap(), Value::Float(float));
        }
    }

    #[test]
    fn errors_have_a_reason_and_a_location() {
        for (text, expected) in [
            ("[1,\n 2 3]", "2:4 expected `,` or `]`"),
            ("{\"a\" 1}", "1:6 expected `:` after a key"),
            ("{a: 1}", "1:2 expected a key in quotes"),
            ("[1", "1:3 the text ends before the closing `]`"),
            ("\"\\ud800x\"", "1:8 unpaired surrogate"),
            ("01", "1:1 `01` is not a number"),
            ("1e400", "1:1 1e400 is beyond the range of a double"),
            ("1 2", "1:3 unexpected text after the value"),
        ] {
            let error = parse(text, OPTIONS).unwrap_err();
            assert_eq!(
                format!("{}:{} {}", error.line, error.column, error.reason),
                expected,
                "{text}"
            );
        }
    }
}
