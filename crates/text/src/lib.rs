//! Text that the other crates of Glomers write or compare. The crate's root formats numbers and the
//! untrusted output of nodes.
//!
//! - [`span`]: durations with their units;
//! - [`similarity`]: when two messages count as the same;
//! - [`Template`]: a message without the values that vary from run to run.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

pub mod similarity;
pub mod span;
mod template;

use glomers_protocol::NodeId;
pub use glomers_protocol::text::{count, grouped};

pub use self::template::Template;

/// How much of a message a sentence quotes, in characters.
pub const QUOTE_CHARS: usize = 400;

/// Untrusted text, escaped and truncated.
pub fn excerpt(text: &str, limit_chars: usize) -> String {
    glomers_protocol::text::excerpt(text.as_bytes(), limit_chars)
}

/// The items as text, with `separator` between them.
pub fn joined(items: impl IntoIterator<Item = impl ToString>, separator: &str) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}

/// `n0`, `n0 and n1`, `n0, n1, n2 and 22 more`.
pub fn listed<'a>(nodes: impl IntoIterator<Item = &'a NodeId>) -> String {
    let names = nodes.into_iter().map(|node| excerpt(node.as_str(), 40));
    let list = glomers_protocol::text::list(names, 3);
    if list.is_empty() { "no node".to_owned() } else { list }
}

/// Limits a text to about `limit_bytes`. A longer text keeps its beginning and end, with a count of
/// the omitted bytes between them.
pub fn bounded(text: String, limit_bytes: usize) -> String {
    if text.len() <= limit_bytes {
        return text;
    }
    let boundary_from =
        |from: usize| (from..=text.len()).find(|index| text.is_char_boundary(*index));
    let begin = boundary_from(limit_bytes * 3 / 4).unwrap_or(text.len());
    let end = boundary_from(text.len() - limit_bytes / 4).unwrap_or(text.len());
    format!(
        "{} … {} omitted … {}",
        &text[..begin],
        count((end - begin) as u64, "byte"),
        &text[end..]
    )
}

/// FNV-1a. Plans store these hashes, so the function must never change.
pub fn stable_hash(text: &str) -> u32 {
    text.bytes().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}

/// A number of bytes with a decimal unit, as `--max-size` takes it.
pub fn size(bytes: u64) -> String {
    match bytes {
        0..1_000 => format!("{bytes} B"),
        1_000..1_000_000 => format!("{:.1} kB", bytes as f64 / 1e3),
        1_000_000..1_000_000_000 => format!("{:.1} MB", bytes as f64 / 1e6),
        _ => format!("{:.1} GB", bytes as f64 / 1e9),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_text_keeps_its_ends() {
        let text = bounded(format!("begin {} end", "ä".repeat(10_000_000)), 1_000);
        assert!(
            text.len() < 1_100 && text.starts_with("begin ä") && text.ends_with("ä end"),
            "{text}"
        );
        assert!(text.contains(" … 19,999,0"), "{text}");
        assert_eq!(bounded("short".to_owned(), 5), "short");
    }
}
