//! Makes text from a node or a file safe to display.
//!
//! A program's output is untrusted: it can move a terminal's cursor, reorder the line around it,
//! contain zero-width characters, or fill the screen. All of Glomers shows such text through this
//! module.
//!
//! ```
//! use glomers_protocol::text;
//!
//! assert_eq!(text::escape("ready\u{1b}[2J\u{feff}"), r"ready\u{1b}[2J\u{feff}");
//! assert_eq!(text::shorten("a long line", 6), "a long… (11 bytes)");
//! assert_eq!(text::excerpt(b"caf\xe9\n", 80), "caf\u{fffd}\\n");
//! ```

use std::borrow::Cow;

/// The maximum length of a text that is quoted in a message, in characters.
pub const EXCERPT_CHARS: usize = 120;

/// Escapes every unprintable character: control characters (C0, DEL and C1), marks that reorder
/// text (UAX #9), line separators, and zero-width characters, including the byte order mark.
///
/// They are written as in Rust, such as `\n` or `\u{202e}`. Backslashes are not escaped, so the
/// result is for display, not for parsing. Borrows if there is nothing to escape, and costs one
/// pass over the text.
pub fn escape(text: &str) -> Cow<'_, str> {
    rewrite(text, is_unprintable, |character, escaped| match character {
        '\n' | '\r' | '\t' => escaped.extend(character.escape_default()),
        _ => escaped.extend(character.escape_unicode()),
    })
}

/// Rewrites the characters that match `is_rewritten`. Borrows if there are none.
fn rewrite(
    text: &str,
    is_rewritten: impl Fn(char) -> bool,
    write: impl Fn(char, &mut String),
) -> Cow<'_, str> {
    let Some(start) = text.find(&is_rewritten) else { return Cow::Borrowed(text) };
    let (clean, rest) = text.split_at(start);
    let mut rewritten = String::with_capacity(text.len() + 16);
    rewritten.push_str(clean);
    for character in rest.chars() {
        if is_rewritten(character) {
            write(character, &mut rewritten);
        } else {
            rewritten.push(character);
        }
    }
    Cow::Owned(rewritten)
}

/// Like [`escape`], but keeps line breaks.
pub fn escape_lines(text: &str) -> String {
    text.split('\n').map(escape).collect::<Vec<_>>().join("\n")
}

/// Escapes unprintable non-ASCII characters in the form `\u202e`, which JSON and EDN read as the
/// same character in a string. Safe for whole documents: the syntax outside strings is left
/// unchanged.
///
/// ```
/// use glomers_protocol::text;
///
/// assert_eq!(
///     text::escape_document("{\"a\": \"\u{202e}b\u{e0041}\"}\n"),
///     "{\"a\": \"\\u202eb\\udb40\\udc41\"}\n"
/// );
/// ```
pub fn escape_document(text: &str) -> Cow<'_, str> {
    let is_hidden = |character: char| !character.is_ascii() && is_unprintable(character);
    rewrite(text, is_hidden, |character, escaped| {
        escaped.extend(
            character.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")),
        );
    })
}

/// Truncates a text of more than `limit_chars` characters, and appends its total size in bytes. The
/// cost depends only on the part that is kept.
pub fn shorten(text: &str, limit_chars: usize) -> Cow<'_, str> {
    if text.len() <= limit_chars {
        return Cow::Borrowed(text);
    }
    match text.char_indices().nth(limit_chars) {
        Some((end, _)) => Cow::Owned(format!("{}… ({} bytes)", &text[..end], text.len())),
        None => Cow::Borrowed(text),
    }
}

/// A line of bytes, shortened and escaped. Invalid UTF-8 is replaced by U+FFFD. The cost depends
/// only on the part that is kept, which takes at most ten bytes per character.
pub fn excerpt(bytes: &[u8], limit_chars: usize) -> String {
    // A character has at most four bytes, so later bytes are never shown.
    let shown = &bytes[..bytes.len().min(limit_chars.saturating_mul(4))];
    let text = String::from_utf8_lossy(shown);
    let cut = text.char_indices().nth(limit_chars).map(|(end, _)| end);
    let kept = escape(&text[..cut.unwrap_or(text.len())]);
    if cut.is_some() || shown.len() < bytes.len() {
        format!("{kept}… ({} bytes)", bytes.len())
    } else {
        kept.into_owned()
    }
}

/// Whether a character needs escaping: see [`escape`].
pub fn is_unprintable(character: char) -> bool {
    // Fast path: nearly all text is ASCII.
    if character.is_ascii() {
        return character.is_ascii_control();
    }
    matches!(character,
        // C1.
        '\u{80}'..='\u{9f}'
        // Soft hyphen, grapheme joiner, Arabic letter mark, Hangul fillers, Mongolian selectors.
        | '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}'..='\u{1160}' | '\u{180b}'..='\u{180f}'
        | '\u{3164}' | '\u{ffa0}'
        // Zero-width space, joiners, and the marks for left-to-right and right-to-left.
        | '\u{200b}'..='\u{200f}'
        // Line and paragraph separators, embeddings and overrides.
        | '\u{2028}'..='\u{202e}'
        // Word joiner, invisible operators, isolates, deprecated format characters.
        | '\u{2060}'..='\u{206f}'
        // Byte order mark, annotations, tags.
        | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}'
    )
}

/// A number with its noun, in the regular plural unless the number is 1: `1 node`, `2 entries`,
/// `9,134 keys`.
pub fn count(number: u64, noun: &str) -> String {
    let stem = noun.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'i', 'o', 'u']));
    match stem {
        _ if number == 1 => format!("1 {noun}"),
        Some(stem) => format!("{} {stem}ies", grouped(number)),
        None => format!("{} {noun}s", grouped(number)),
    }
}

/// Formats at most `limit` items as an English list, followed by a count of the rest: `a`, `a, b
/// and c`, `a, b, c and 22 more`.
pub fn list(items: impl IntoIterator<Item = impl ToString>, limit: usize) -> String {
    let mut items = items.into_iter();
    let mut shown: Vec<String> = items.by_ref().take(limit).map(|item| item.to_string()).collect();
    let rest = items.count() as u64;
    shown.extend((rest > 0).then(|| format!("{} more", grouped(rest))));
    match shown.split_last() {
        Some((last, first @ [_, ..])) => format!("{} and {last}", first.join(", ")),
        _ => shown.concat(),
    }
}

/// Formats a number with thousands separators: `9,134`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut grouped = String::with_capacity(digits.len() * 4 / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped
}

/// The word before a name at the start of a sentence. Nodes are numbered, as in `n0`, but a cluster
/// file names its hosts. Other text may follow the name.
///
/// ```
/// use glomers_protocol::text::node_or_host;
///
/// assert_eq!(["n0", "n12-client", "c3"].map(node_or_host), ["Node"; 3]);
/// assert_eq!(["api", "db1", "nats0"].map(node_or_host), ["Host"; 3]);
/// ```
pub fn node_or_host(name: &str) -> &'static str {
    match name.as_bytes() {
        [b'n' | b'c', b'0'..=b'9', ..] => "Node",
        _ => "Host",
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{count, escape, excerpt, grouped, is_unprintable, list, shorten};

    #[test]
    fn unprintable_characters_are_escaped() {
        let table = [
            ("plain text, naïve, 日本語, 🦀", "plain text, naïve, 日本語, 🦀"),
            ("\0\u{7}\u{1b}[2J\u{7f}", r"\u{0}\u{7}\u{1b}[2J\u{7f}"),
            ("a\nb\rc\td", r"a\nb\rc\td"),
            ("\u{80}\u{85}\u{9b}31m\u{9f}", r"\u{80}\u{85}\u{9b}31m\u{9f}"),
            ("\u{61c}\u{200e}\u{200f}", r"\u{61c}\u{200e}\u{200f}"),
            ("\u{202a}\u{202e}\u{2066}\u{2069}", r"\u{202a}\u{202e}\u{2066}\u{2069}"),
            ("\u{2028}\u{2029}", r"\u{2028}\u{2029}"),
            (
                "a\u{200b}b\u{200c}c\u{200d}d\u{2060}e\u{ad}f",
                r"a\u{200b}b\u{200c}c\u{200d}d\u{2060}e\u{ad}f",
            ),
            ("\u{feff}{}", r"\u{feff}{}"),
            ("\u{fff9}\u{e0041}", r"\u{fff9}\u{e0041}"),
            (r"C:\new", r"C:\new"),
            ("", ""),
        ];
        for (text, expected) in table {
            assert_eq!(escape(text), expected);
            assert_eq!(excerpt(text.as_bytes(), 100), expected);
        }
    }

    #[test]
    fn long_text_is_truncated_and_its_size_appended() {
        let table = [
            ("", 0, ""),
            ("abc", 3, "abc"),
            ("abcd", 3, "abc… (4 bytes)"),
            ("ééé", 3, "ééé"),
            ("ééé", 2, "éé… (6 bytes)"),
            ("🦀🦀", 0, "… (8 bytes)"),
        ];
        for (text, limit_chars, expected) in table {
            assert_eq!(shorten(text, limit_chars), expected);
            assert_eq!(excerpt(text.as_bytes(), limit_chars), expected);
        }
        let long = vec![b'x'; 16 << 20];
        assert_eq!(excerpt(&long, 3), "xxx… (16777216 bytes)");
    }

    #[test]
    fn invalid_utf8_is_replaced() {
        assert_eq!(excerpt(b"\xff\xfe", 10), "\u{fffd}\u{fffd}");
        assert_eq!(excerpt(b"ok\xc3", 10), "ok\u{fffd}");
    }

    proptest! {
        #[test]
        fn nothing_unprintable_and_nothing_long_is_left(
            bytes in prop::collection::vec(any::<u8>(), 0..200),
            text in any::<String>(),
            limit_chars in 0_usize..50,
        ) {
            for bytes in [&bytes[..], text.as_bytes()] {
                let shown = excerpt(bytes, limit_chars);
                prop_assert!(!shown.contains(is_unprintable), "{shown:?}");
                prop_assert!(shown.chars().count() <= 10 * limit_chars + 30);
            }
        }
    }

    #[test]
    fn a_long_list_ends_in_a_count() {
        assert_eq!(
            [0, 1, 2, 3, 4, 1_003].map(|length| list(0..length, 3)),
            ["", "0", "0 and 1", "0, 1 and 2", "0, 1, 2 and 1 more", "0, 1, 2 and 1,000 more"]
        );
    }

    #[test]
    fn numbers_agree_with_their_nouns() {
        assert_eq!(
            [count(0, "node"), count(1, "node"), count(2, "node")],
            ["0 nodes", "1 node", "2 nodes"]
        );
        assert_eq!(
            [count(1, "entry"), count(6_001, "entry"), count(2, "key")],
            ["1 entry", "6,001 entries", "2 keys"]
        );
        assert_eq!(
            grouped(999) + " " + &grouped(1_000) + " " + &grouped(12_345_678),
            "999 1,000 12,345,678"
        );
    }
}
