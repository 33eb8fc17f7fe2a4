//! The names of tables and fields, which are the same in every run.

use std::collections::BTreeSet;

use crate::data_name;

/// It precedes each part of a field's path that is data.
pub(crate) const DATA: char = '\0';
/// A UUID or a hash has at least this many hexadecimal digits.
const MIN_HEX_DIGITS: usize = 16;

/// The words of a key or a value.
pub fn parts(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_alphanumeric()).filter(|part| !part.is_empty())
}

/// A key with `*` in place of its identifiers and of these words, such as `user:*:orders`.
pub(crate) fn pattern(key: &str, random_words: &BTreeSet<String>) -> String {
    let mut pattern = String::new();
    for segment in key.split_inclusive(|it: char| !it.is_alphanumeric() && it != '-') {
        let (text, separator) = without_separator(segment, |it| it.is_alphanumeric() || it == '-');
        let is_hex = text.chars().all(|it| it.is_ascii_hexdigit() || it == '-');
        if is_hex && text.len() >= MIN_HEX_DIGITS {
            pattern.extend(["*", separator]);
            continue;
        }
        for piece in segment.split_inclusive(|it: char| !it.is_alphanumeric()) {
            let (part, separator) = without_separator(piece, char::is_alphanumeric);
            let is_masked = is_identifier(part) || random_words.contains(part);
            pattern.extend([if is_masked { "*" } else { part }, separator]);
        }
    }
    // An identifier may contain a varying number of separators.
    while let Some(pair) = ["*-*", "*_*"].into_iter().find(|pair| pattern.contains(pair)) {
        pattern = pattern.replace(pair, "*");
    }
    pattern
}

/// The path of a field with `*` in place of its identifiers, and digests in place of other data.
/// A position in a line is neither.
pub(crate) fn pattern_of_field(path: &str) -> String {
    if path.parse::<usize>().is_ok() {
        return path.to_owned();
    }
    let path = pattern(path, &BTreeSet::new());
    let Some((column, data)) = path.split_once(DATA) else { return path };
    let conceal = |part: &str| if part == "*" { part.to_owned() } else { data_name::digest(part) };
    let parts = Vec::from_iter(data.replace(DATA, "").split('.').map(conceal));
    format!("{column}{}", parts.join("."))
}

fn without_separator(piece: &str, is_text: fn(char) -> bool) -> (&str, &str) {
    piece.split_at(piece.find(|it| !is_text(it)).unwrap_or(piece.len()))
}

/// A name may end in one digit, as `oauth2` does.
fn is_identifier(part: &str) -> bool {
    let stem = part.strip_suffix(|it: char| it.is_ascii_digit()).unwrap_or(part);
    stem.contains(|it: char| it.is_ascii_digit()) || stem.is_empty() && !part.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_keeps_only_the_fixed_words_of_a_key() {
        let random_words = BTreeSet::from(["qwerty".to_owned()]);
        for (key, expected) in [
            ("user:17:orders", "user:*:orders"),
            ("q:{mail}:t:0f3a9c1e-beef-4abc-face-0123456789ab", "q:{mail}:t:*"),
            ("auth.oauth2_tokens", "auth.oauth2_tokens"),
            ("session-a1b2_9-qwerty", "session-*"),
            ("größe:7", "größe:*"),
        ] {
            assert_eq!(pattern(key, &random_words), expected);
        }
    }
}
