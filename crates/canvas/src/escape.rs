//! Escapes untrusted text for pages and drawings.

use std::fmt::{self, Display};

use glomers_protocol::text;

/// Displays a string as HTML or XML text, for both element content and quoted attributes.
///
/// It escapes the five characters that have a meaning in markup. It also replaces control
/// characters, which XML forbids, and bidirectional overrides, which could disguise a node's
/// output.
///
/// ```
/// use glomers_canvas::escape::Escaped;
/// assert_eq!(Escaped("<b a='1'>").to_string(), "&lt;b a=&#39;1&#39;&gt;");
/// assert_eq!(Escaped("\u{202e}\0").to_string(), "\u{fffd}\u{fffd}");
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Escaped<'a>(pub &'a str);

impl Display for Escaped<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut written = 0;
        for (position, character) in self.0.char_indices() {
            let replacement = match character {
                '&' => "&amp;",
                '<' => "&lt;",
                '>' => "&gt;",
                '"' => "&quot;",
                '\'' => "&#39;",
                ' '..='~' => continue,
                _ if is_unsafe(character) => "\u{fffd}",
                _ => continue,
            };
            formatter.write_str(&self.0[written..position])?;
            formatter.write_str(replacement)?;
            written = position + character.len_utf8();
        }
        formatter.write_str(&self.0[written..])
    }
}

/// Truncates a text to `limit` characters, including a final ellipsis.
///
/// ```
/// use glomers_canvas::escape::shortened;
/// assert_eq!(shortened("read", 4), "read");
/// assert_eq!(shortened("reading", 4), "rea…");
/// ```
pub fn shortened(text: &str, limit: usize) -> String {
    match text.char_indices().nth(limit) {
        None => text.to_owned(),
        Some(_) => text.chars().take(limit.saturating_sub(1)).chain(['…']).collect(),
    }
}

/// Whether a character could corrupt a page or reverse its text.
fn is_unsafe(character: char) -> bool {
    let is_layout = matches!(character, '\n' | '\t');
    let is_not_xml = matches!(character, '\u{fffe}' | '\u{ffff}');
    (text::is_unprintable(character) && !is_layout) || is_not_xml
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_becomes_text() {
        let hostile = "</text><script>alert(\"1\")</script>&amp;";
        let escaped = Escaped(hostile).to_string();
        assert!(!escaped.contains(['<', '>', '"']));
        assert_eq!(
            escaped,
            "&lt;/text&gt;&lt;script&gt;alert(&quot;1&quot;)&lt;/script&gt;&amp;amp;"
        );
    }

    #[test]
    fn terminal_escapes_and_reversals_are_replaced_and_line_breaks_kept() {
        assert_eq!(
            Escaped("\u{1b}[31mred\u{2066}\r\n\t").to_string(),
            "\u{fffd}[31mred\u{fffd}\u{fffd}\n\t"
        );
    }

    #[test]
    fn shortening_counts_characters_not_bytes() {
        assert_eq!(shortened("äöüß", 4), "äöüß");
        assert_eq!(shortened("äöüß€", 4), "äöü…");
    }
}
