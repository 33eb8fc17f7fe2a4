//! Parsing shared by EDN and JSON: strings with escapes, and duplicates in collections.

use compact_str::CompactString;

/// Why a string literal is invalid, and at which byte.
#[derive(Debug)]
pub(crate) struct StringError {
    pub(crate) offset: usize,
    pub(crate) reason: &'static str,
}

/// Reads a string up to its closing quote; `text` starts after the opening quote. Returns the
/// string and the number of bytes consumed.
///
/// JSON refuses control characters that are not escaped; EDN, where `allows_controls` is set, does
/// not.
pub(crate) fn string(
    text: &str,
    allows_controls: bool,
) -> Result<(CompactString, usize), StringError> {
    let mut string = CompactString::default();
    let mut position = 0;
    loop {
        let rest = &text[position..];
        let is_special =
            |byte: &u8| matches!(byte, b'"' | b'\\') || (*byte < b' ' && !allows_controls);
        let Some(plain) = rest.as_bytes().iter().position(is_special) else {
            return Err(StringError {
                offset: text.len(),
                reason: "the text ends inside a string",
            });
        };
        position += plain;
        if position == plain && rest.as_bytes()[plain] == b'"' {
            // Most strings have no escape.
            return Ok((CompactString::new(&rest[..plain]), position + 1));
        }
        string.push_str(&rest[..plain]);
        match rest.as_bytes()[plain] {
            b'"' => return Ok((string, position + 1)),
            b'\\' => {
                let (character, length) = escape(&rest[plain..]).map_err(|(offset, reason)| {
                    StringError { offset: position + offset, reason }
                })?;
                string.push(character);
                position += length;
            }
            _ => {
                let reason = "a control character in a string must be escaped";
                return Err(StringError { offset: position, reason });
            }
        }
    }
}

/// Decodes an escape sequence into its character and its length. The error is a position and a
/// reason.
fn escape(text: &str) -> Result<(char, usize), (usize, &'static str)> {
    const HALF: &str = "unpaired surrogate";
    let character = match text.as_bytes().get(1) {
        Some(b'"') => '"',
        Some(b'\\') => '\\',
        Some(b'/') => '/',
        Some(b'n') => '\n',
        Some(b't') => '\t',
        Some(b'r') => '\r',
        Some(b'b') => '\u{8}',
        Some(b'f') => '\u{c}',
        Some(b'u') => {
            let first = code_unit(text).ok_or((0, "`\\u` needs four hexadecimal digits"))?;
            if !(0xD800..0xDC00).contains(&first) {
                return char::from_u32(first).map(|character| (character, 6)).ok_or((6, HALF));
            }
            // Characters beyond the Basic Multilingual Plane are written as surrogate pairs.
            return match text.get(6..).filter(|rest| rest.starts_with("\\u")).and_then(code_unit) {
                Some(second @ 0xDC00..0xE000) => {
                    let code = 0x10000 + ((first - 0xD800) << 10) + (second - 0xDC00);
                    char::from_u32(code).map(|character| (character, 12)).ok_or((6, HALF))
                }
                _ => Err((6, HALF)),
            };
        }
        _ => {
            return Err((
                0,
                "a backslash in a string must be followed by one of \" \\ / n t r b f u",
            ));
        }
    };
    Ok((character, 2))
}

/// Parses the code unit of the `\uXXXX` at the start of `text`.
fn code_unit(text: &str) -> Option<u32> {
    let digits =
        text.get(2..6).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()))?;
    u32::from_str_radix(digits, 16).ok()
}

/// A table that is true at the index of each of these bytes.
pub(crate) const fn byte_set(mut bytes: &[u8]) -> [bool; 256] {
    let mut table = [false; 256];
    while let [byte, rest @ ..] = bytes {
        table[*byte as usize] = true;
        bytes = rest;
    }
    table
}

/// Finds an item that occurs twice. Small collections, which are nearly all, are compared pairwise.
pub(crate) fn repeated<'a, T: Ord>(items: impl Iterator<Item = &'a T> + Clone) -> Option<&'a T> {
    if items.clone().nth(16).is_none() {
        let appears_earlier =
            |(index, item): &(usize, &T)| items.clone().take(*index).any(|other| other == *item);
        return items.clone().enumerate().find(appears_earlier).map(|(_, item)| item);
    }
    let mut sorted: Vec<&T> = items.collect();
    sorted.sort_unstable();
    sorted.windows(2).find(|pair| pair[0] == pair[1]).map(|pair| pair[0])
}
