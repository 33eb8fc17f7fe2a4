//! The envelope of a message: its sender, receiver and body, on one line.

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::value::RawValue;
use thiserror::Error;

use crate::json_text;

/// A message that borrows from its line.
///
/// Parsing checks that the line is JSON, that `src` and `dest` are strings and that `body` is an
/// object, but does not interpret the body. Other keys of the envelope, such as the `id` that
/// Maelstrom adds, remain in [`line`](Self::line). Costs one pass over the line, and allocates only
/// if a name contains an escape.
#[derive(Debug, Clone)]
pub struct Envelope<'a> {
    /// The sender.
    pub src: Cow<'a, str>,
    /// The receiver.
    pub dest: Cow<'a, str>,
    /// The body's text, always an object.
    pub body: &'a RawValue,
    /// The whole line, unchanged.
    pub line: &'a str,
}

impl<'a> Envelope<'a> {
    /// Parses a line, with or without its newline.
    ///
    /// # Errors
    /// If the line is not an envelope. The error says what was expected and what was found.
    pub fn parse(line: &'a str) -> Result<Self, EnvelopeError> {
        match Parts::split(line).map_or_else(|| serde_json::from_str(line), Ok) {
            Ok(parts) if json_text::is_object(parts.body) => {
                Ok(Self { src: parts.src, dest: parts.dest, body: parts.body, line })
            }
            Ok(parts) => Err(EnvelopeError::WrongType {
                key: "body",
                expected: "an object",
                found: json_text::describe(parts.body),
            }),
            Err(error) => Err(EnvelopeError::diagnose(line, &error)),
        }
    }
}

/// Why a line is not an envelope.
#[derive(Debug, Error)]
pub enum EnvelopeError {
    /// The line is not one JSON value. `column` counts bytes from 1.
    #[error("not JSON at column {column}: {reason}; expected one JSON object per line")]
    NotJson {
        /// The position of the syntax error, in bytes, starting at 1.
        column: usize,
        /// The JSON parser's message.
        reason: String,
    },
    /// The line is JSON, but not an object.
    #[error("expected an object with the keys `src`, `dest` and `body`, found {found}")]
    NotAnObject {
        /// The kind of value that was found.
        found: &'static str,
    },
    /// One of the three keys is missing or null.
    #[error(
        "`{key}` is missing: an envelope needs the strings `src` and `dest` and the object `body`"
    )]
    MissingKey {
        /// The missing key.
        key: &'static str,
    },
    /// One of the three keys has a value of the wrong type.
    #[error("expected `{key}` to be {expected}, found {found}")]
    WrongType {
        /// The key.
        key: &'static str,
        /// The expected kind of value.
        expected: &'static str,
        /// The kind of value that was found.
        found: &'static str,
    },
    /// The object is malformed in another way, such as having a duplicate key.
    #[error("expected the keys `src`, `dest` and `body` once each: {reason}")]
    Malformed {
        /// The JSON parser's message.
        reason: String,
    },
}

impl EnvelopeError {
    /// Parses a rejected line again, on a slow path, to find out what is wrong with it.
    fn diagnose(line: &str, error: &serde_json::Error) -> Self {
        let value = match serde_json::from_str::<&RawValue>(line) {
            Ok(value) => value,
            Err(error) => {
                return Self::NotJson { column: error.column(), reason: json_text::reason(&error) };
            }
        };
        if !json_text::is_object(value) {
            return Self::NotAnObject { found: json_text::describe(value) };
        }
        let Ok(parts) = serde_json::from_str::<LooseParts<'_>>(line) else {
            return Self::Malformed { reason: error.to_string() };
        };
        let keys = [
            ("src", "a string", parts.src),
            ("dest", "a string", parts.dest),
            ("body", "an object", parts.body),
        ];
        for (key, expected, value) in keys {
            match value {
                None => return Self::MissingKey { key },
                Some(value) if json_text::describe(value) != expected => {
                    return Self::WrongType { key, expected, found: json_text::describe(value) };
                }
                Some(_) => {}
            }
        }
        Self::Malformed { reason: error.to_string() }
    }
}

/// Appends an envelope around `body`, as one line with its newline. `body` must be a JSON object
/// without line breaks, as [`write_body`](crate::write_body) produces. `id` is the message's number
/// in the journal; nodes don't write one.
pub fn write_envelope(out: &mut Vec<u8>, id: Option<u64>, src: &str, dest: &str, body: &[u8]) {
    out.reserve(body.len() + src.len() + dest.len() + 40);
    out.push(b'{');
    if let Some(id) = id {
        out.extend_from_slice(b"\"id\":");
        json_text::write_u64(out, id);
        out.push(b',');
    }
    out.extend_from_slice(b"\"src\":");
    json_text::write_string(out, src);
    out.extend_from_slice(b",\"dest\":");
    json_text::write_string(out, dest);
    out.extend_from_slice(b",\"body\":");
    out.extend_from_slice(body);
    out.extend_from_slice(b"}\n");
}

#[derive(Deserialize)]
struct Parts<'a> {
    #[serde(borrow)]
    src: Cow<'a, str>,
    #[serde(borrow)]
    dest: Cow<'a, str>,
    #[serde(borrow)]
    body: &'a RawValue,
}

impl<'a> Parts<'a> {
    /// The fast path, for a line in the form that [`write_envelope`] produces.
    fn split(line: &'a str) -> Option<Self> {
        let mut rest = line.strip_suffix('\n').unwrap_or(line).strip_prefix('{')?;
        if let Some(id) = rest.strip_prefix("\"id\":") {
            let digits = id.bytes().take_while(u8::is_ascii_digit).count();
            rest = id[digits..].strip_prefix(',').filter(|_| digits > 0 && !id.starts_with('0'))?;
        }
        let name = |text: &'a str| {
            text.split_at(
                text.bytes().take_while(|it| !matches!(it, ..b' ' | b'"' | b'\\')).count(),
            )
        };
        let (src, rest) = name(rest.strip_prefix("\"src\":\"")?);
        let (dest, rest) = name(rest.strip_prefix("\",\"dest\":\"")?);
        let body = rest.strip_prefix("\",\"body\":")?.strip_suffix('}')?;
        Some(Self { src: src.into(), dest: dest.into(), body: serde_json::from_str(body).ok()? })
    }
}

#[derive(Deserialize)]
struct LooseParts<'a> {
    #[serde(borrow)]
    src: Option<&'a RawValue>,
    #[serde(borrow)]
    dest: Option<&'a RawValue>,
    #[serde(borrow)]
    body: Option<&'a RawValue>,
}

#[cfg(test)]
mod tests {
    use super::{Envelope, Parts, write_envelope};

    #[track_caller]
    fn refuses(line: &str, expected: &str) {
        let error = Envelope::parse(line).expect_err("the line is not an envelope").to_string();
        assert!(error.contains(expected), "{error:?} does not say {expected:?}");
    }

    #[test]
    fn the_fast_path_agrees_with_the_parser_after_any_edit_of_a_character() {
        let mut line = Vec::new();
        write_envelope(&mut line, Some(10), "n1", "lin-kv", br#"{"a":[1,"}"]}"#);
        let line = String::from_utf8(line).expect("JSON is UTF-8");
        assert!(Parts::split(&line).is_some());
        let edits = (0..line.len()).flat_map(|at| [at..at, at..at + 1]);
        for range in edits {
            for new in ('\0'..='\u{80}').map(String::from).chain([String::new()]) {
                let mut line = line.clone();
                line.replace_range(range.clone(), &new);
                let Some(fast) = Parts::split(&line) else { continue };
                let slow: Parts<'_> = serde_json::from_str(&line).expect(&line);
                let fields = [fast, slow].map(|it| (it.src, it.dest, it.body.get()));
                assert_eq!(fields[0], fields[1], "{line}");
            }
        }
    }

    #[test]
    fn errors_say_what_was_expected() {
        refuses("hello", "not JSON at column 1: expected value; expected one JSON object per line");
        refuses("", "expected one JSON object per line");
        refuses(r#"{"src":"n1","#, "not JSON at column 12");
        refuses("[1]", "found an array");
        refuses(r#"{"src":"n1","body":{}}"#, "`dest` is missing");
        refuses(r#"{"src":null,"dest":"n2","body":{}}"#, "`src` is missing");
        refuses(
            r#"{"src":1,"dest":"n2","body":{}}"#,
            "expected `src` to be a string, found a number",
        );
        refuses(
            r#"{"src":"n1","dest":"n2","body":[]}"#,
            "expected `body` to be an object, found an array",
        );
        refuses(r#"{"src":"n1","src":"n1","dest":"n2","body":{}}"#, "duplicate field `src`");
        refuses(r#"{"src":"n1","dest":"n2","body":{}} {}"#, "not JSON at column");
    }

    #[test]
    fn escapes_in_names_are_understood() {
        let envelope = Envelope::parse(r#"{"src":"n\u0031","dest":"a\"b","body":{}}"#).unwrap();
        assert_eq!((envelope.src.as_ref(), envelope.dest.as_ref()), ("n1", "a\"b"));
    }

    #[test]
    fn a_body_of_any_depth_is_routed() {
        let depth = 100_000;
        let line = format!(
            r#"{{"src":"n1","dest":"n2","body":{{"type":"x","v":{}{}}}}}"#,
            "[".repeat(depth),
            "]".repeat(depth)
        );
        assert_eq!(Envelope::parse(&line).unwrap().dest, "n2");
    }

    #[test]
    fn a_written_envelope_is_parsed_back() {
        let mut out = Vec::new();
        write_envelope(&mut out, Some(u64::MAX), "n\n1", "c1", br#"{"type":"x"}"#);
        let line = String::from_utf8(out).unwrap();
        assert_eq!(
            line,
            "{\"id\":18446744073709551615,\"src\":\"n\\n1\",\"dest\":\"c1\",\
             \"body\":{\"type\":\"x\"}}\n"
        );
        assert_eq!(Envelope::parse(&line).unwrap().src, "n\n1");
    }
}
