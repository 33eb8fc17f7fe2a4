//! Helpers for raw JSON text: classifying values, and writing strings and integers.

use std::borrow::Cow;

use serde_json::value::RawValue;

/// Describes the kind of a JSON value, from its first character. A `RawValue` has no leading
/// whitespace.
pub(crate) fn describe(value: &RawValue) -> &'static str {
    match value.get().as_bytes().first() {
        Some(b'{') => "an object",
        Some(b'[') => "an array",
        Some(b'"') => "a string",
        Some(b't' | b'f') => "a boolean",
        Some(b'n') => "null",
        _ if value.get().contains(['.', 'e', 'E']) => "a fraction",
        _ if value.get().starts_with('-') => "a negative number",
        _ => "a number",
    }
}

pub(crate) fn is_object(value: &RawValue) -> bool {
    value.get().as_bytes().first() == Some(&b'{')
}

pub(crate) fn is_string(value: &RawValue) -> bool {
    value.get().as_bytes().first() == Some(&b'"')
}

/// Whether the value is an integer of any length. JSON allows no leading zeros or plus sign, so
/// checking for digits and a minus sign is enough.
pub(crate) fn is_integer(value: &RawValue) -> bool {
    value.get().bytes().all(|byte| byte.is_ascii_digit() || byte == b'-')
}

/// The parser's error message, without the line and column.
pub(crate) fn reason(error: &serde_json::Error) -> String {
    let (text, place) =
        (error.to_string(), format!(" at line {} column {}", error.line(), error.column()));
    text.strip_suffix(&place).map_or_else(|| text.clone(), str::to_owned)
}

/// The JSON text without line breaks, which would split a message. Replacing them is safe: they
/// occur only between tokens, since strings escape them.
pub(crate) fn on_one_line(text: &str) -> Cow<'_, str> {
    match memchr::memchr2(b'\n', b'\r', text.as_bytes()) {
        Some(_) => text.replace(['\n', '\r'], " ").into(),
        None => text.into(),
    }
}

/// Appends `text` as a JSON string.
pub(crate) fn write_string(out: &mut Vec<u8>, text: &str) {
    // Names and types rarely need escaping, so serde_json is used only when they do.
    if text.bytes().all(|byte| byte >= b' ' && byte != b'"' && byte != b'\\') {
        out.push(b'"');
        out.extend_from_slice(text.as_bytes());
        out.push(b'"');
    } else {
        serde_json::to_writer(out, text).expect("a string is written to memory without failing");
    }
}

/// Appends `number` in decimal digits.
pub(crate) fn write_u64(out: &mut Vec<u8>, mut number: u64) {
    let mut digits = [0; 20];
    let mut start = digits.len();
    loop {
        start -= 1;
        digits[start] = b'0' + (number % 10) as u8;
        number /= 10;
        if number == 0 {
            break;
        }
    }
    out.extend_from_slice(&digits[start..]);
}
