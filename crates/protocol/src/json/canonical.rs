//! The canonical text of a JSON value: no whitespace, sorted keys, and one spelling for each string
//! and number.

use std::borrow::Cow;
use std::ops::Range;

use serde_json::value::RawValue;

/// A value nested more deeply than this is compared as text. Rewriting is recursive, and a node's
/// output must not be able to overflow the stack.
const MAX_DEPTH: usize = 128;

/// The canonical text. Borrows if the value is already canonical, as most values are.
pub(super) fn canonical(value: &RawValue) -> Cow<'_, str> {
    let text = value.get();
    if !text.starts_with(['{', '[']) {
        return scalar(text);
    }
    let mut rewriter = Rewriter { rest: text, out: String::with_capacity(text.len()) };
    match rewriter.value(0) {
        Some(()) if rewriter.out != text => Cow::Owned(rewriter.out),
        _ => Cow::Borrowed(text),
    }
}

/// Rewrites valid JSON in one pass. Its methods return `None` for a value that must be compared as
/// text.
struct Rewriter<'a> {
    rest: &'a str,
    out: String,
}

impl<'a> Rewriter<'a> {
    fn value(&mut self, depth: usize) -> Option<()> {
        match self.next_byte()? {
            b'[' | b'{' if depth == MAX_DEPTH => return None,
            b'[' => {
                while self.has_item(b']')? {
                    self.value(depth + 1)?;
                }
            }
            b'{' => self.object(depth)?,
            _ => {
                let token = self.token()?;
                self.out.push_str(&scalar(token));
            }
        }
        Some(())
    }

    fn object(&mut self, depth: usize) -> Option<()> {
        let mut members: Vec<(Cow<'a, str>, Range<usize>)> = Vec::new();
        while self.has_item(b'}')? {
            let start = self.out.len();
            self.next_byte()?;
            let key = self.token()?;
            self.out.push_str(&scalar(key));
            self.copy_punctuation()?;
            self.value(depth + 1)?;
            // A key may contain an unpaired surrogate, which JSON allows but Rust's strings do not.
            let key = if has_escape(key) {
                Cow::Owned(serde_json::from_str(key).ok()?)
            } else {
                Cow::Borrowed(&key[1..key.len() - 1])
            };
            members.push((key, start..self.out.len()));
        }
        if members.is_sorted_by(|left, right| left.0 < right.0) {
            return Some(());
        }
        let start = members[0].1.start;
        let unsorted = self.out.split_off(start);
        // Of the members with one key, the last is sorted first, and kept.
        members.sort_unstable_by(|left, right| (&left.0, right.1.end).cmp(&(&right.0, left.1.end)));
        members.dedup_by(|later, earlier| later.0 == earlier.0);
        for (_, member) in members {
            self.out.push_str(&unsorted[member.start - start..member.end - start]);
            self.out.push(',');
        }
        self.out.pop();
        self.out.push('}');
        Some(())
    }

    /// Copies the punctuation up to the next item of an array or object, or up to its end.
    fn has_item(&mut self, closing: u8) -> Option<bool> {
        if self.copy_punctuation()? == closing {
            return Some(false);
        }
        let is_empty = self.next_byte()? == closing;
        if is_empty {
            self.copy_punctuation()?;
        }
        Some(!is_empty)
    }

    fn copy_punctuation(&mut self) -> Option<u8> {
        let byte = self.next_byte()?;
        self.out.push(char::from(byte));
        self.rest = &self.rest[1..];
        Some(byte)
    }

    /// Skips whitespace, and returns the byte after it.
    fn next_byte(&mut self) -> Option<u8> {
        self.rest = self.rest.trim_ascii_start();
        self.rest.bytes().next()
    }

    /// Takes a string, a number, `true`, `false` or `null`.
    fn token(&mut self) -> Option<&'a str> {
        let bytes = self.rest.as_bytes();
        let length = if bytes[0] == b'"' {
            let mut end = 1;
            while *bytes.get(end)? != b'"' {
                end += 1 + usize::from(bytes[end] == b'\\');
            }
            end + 1
        } else {
            bytes.iter().position(|byte| matches!(byte, 0..=b' ' | b',' | b']' | b'}'))?
        };
        let (token, rest) = self.rest.split_at(length);
        self.rest = rest;
        Some(token)
    }
}

fn scalar(text: &str) -> Cow<'_, str> {
    match text.as_bytes() {
        [b'"', ..] if has_escape(text) => string(text),
        b"-0" => Cow::Owned("0".into()),
        [b'-' | b'0'..=b'9', rest @ ..] if !rest.iter().all(u8::is_ascii_digit) => float(text),
        _ => Cow::Borrowed(text),
    }
}

fn has_escape(string: &str) -> bool {
    string.as_bytes().contains(&b'\\')
}

fn string(text: &str) -> Cow<'_, str> {
    let decoded =
        serde_json::from_str::<String>(text).and_then(|decoded| serde_json::to_string(&decoded));
    decoded.map_or(Cow::Borrowed(text), Cow::Owned)
}

fn float(text: &str) -> Cow<'_, str> {
    match text.parse::<f64>() {
        // Rust would print `inf`, which is not JSON. Every parser reads `1e999` as infinity.
        Ok(number) if number.is_infinite() => {
            Cow::Owned(if number > 0.0 { "1e999" } else { "-1e999" }.into())
        }
        // Minus zero is zero. `{:?}` always prints a point or an exponent, so no float looks like
        // an integer.
        Ok(number) => Cow::Owned(format!("{:?}", number + 0.0)),
        Err(_) => Cow::Borrowed(text),
    }
}
