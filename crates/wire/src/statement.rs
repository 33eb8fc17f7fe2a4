//! Tells apart the statements in SQL that have the same name, such as two queries of one table.

use std::fmt;

use glomers_text::similarity::is_variable;
use glomers_text::stable_hash;

/// A statement may have any number of rows, so only its beginning counts.
const MAX_TOKENS: usize = 512;
/// These words are values.
const CONSTANTS: [&str; 4] = ["default", "false", "null", "true"];

/// A hash of a statement without its values, comments and generated names. It displays as `#98d2`.
/// Scripts store it, so the result must never change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct StatementDigest(u16);

impl StatementDigest {
    pub(crate) fn of(statement: &[u8]) -> Self {
        let text = String::from_utf8_lossy(statement);
        let mut rest = &*text;
        let mut tokens = Vec::new();
        while !rest.is_empty() && tokens.len() < MAX_TOKENS {
            let token;
            (token, rest) = rest.split_at(token_length(rest));
            // A list may repeat a cast or a function for each of its values.
            let token = is_code(token).then(|| token.to_ascii_lowercase());
            if token.as_ref() != tokens.last() {
                tokens.extend(token);
            }
        }
        Self::of_text(&tokens.join(" "))
    }

    /// The digest of statements that are sent together, in which each counts once.
    pub(crate) fn of_all(statements: impl Iterator<Item = Self>) -> Option<Self> {
        let mut distinct = Vec::from_iter(statements);
        distinct.sort_unstable();
        distinct.dedup();
        distinct.into_iter().reduce(|all, next| Self::of_text(&format!("{all}{next}")))
    }

    fn of_text(text: &str) -> Self {
        let hash = stable_hash(text);
        Self((hash ^ (hash >> 16)) as u16)
    }
}

impl fmt::Display for StatementDigest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "#{:04x}", self.0)
    }
}

/// The length of the comment, string, word or other character with which some code begins.
fn token_length(code: &str) -> usize {
    let through = |end: &str| code.find(end).map_or(code.len(), |index| index + end.len());
    match code.as_bytes() {
        [b'-', b'-', ..] => through("\n"),
        [b'/', b'*', ..] => through("*/"),
        [b'\'', ..] => string_length(code),
        // The sign of a number is a part of its value.
        [b'-', b'0'..=b'9', ..] => 1 + token_length(&code[1..]),
        _ => match code.find(|it| !is_in_word(it)) {
            Some(0) => code.chars().next().map_or(0, char::len_utf8),
            end => end.unwrap_or(code.len()),
        },
    }
}

/// A doubled quote needs no rule, since it looks like the start of another string.
fn string_length(code: &str) -> usize {
    let mut is_escaped = true;
    for (index, byte) in code.bytes().enumerate() {
        if byte == b'\'' && !is_escaped {
            return index + 1;
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    code.len()
}

/// Whether a token is a keyword, a fixed name or an operator. Commas, parentheses and placeholders
/// are not, so the length of a list does not matter.
fn is_code(token: &str) -> bool {
    // Some words only introduce a string, as in `E'a'`.
    let is_name = token.starts_with(is_in_word)
        && !matches!(token, "E" | "x" | "X" | "_binary")
        && !token.split('_').any(is_variable)
        && !CONSTANTS.iter().any(|constant| token.eq_ignore_ascii_case(constant));
    is_name || matches!(token, "+" | "-" | "*" | "/" | "<" | "=" | ">" | "!" | "|" | "&")
}

fn is_in_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    fn digest(statement: &str) -> String {
        StatementDigest::of(statement.as_bytes()).to_string()
    }

    #[test]
    fn values_comments_and_generated_names_do_not_matter() {
        for [one, other] in [
            ["SELECT a FROM t WHERE b = $1", "select \"a\"\nfrom `t` where b = -1.5"],
            ["SELECT a FROM t WHERE b IN (?)", "SELECT a FROM t WHERE b IN ('x', 'it''s', NULL)"],
            [
                "INSERT INTO t VALUES ('a'::uuid)",
                "INSERT INTO t VALUES ('b'::uuid), (E'\\'c'::uuid)",
            ],
            ["DELETE FROM run_4f.t /* trace=ab */", "-- name: Wipe\nDELETE FROM run_77.t"],
        ] {
            assert_eq!(digest(one), digest(other), "{other}");
        }
    }

    #[test]
    fn columns_conditions_and_operators_matter() {
        for [one, other] in [
            ["SELECT price FROM t", "SELECT stock FROM t"],
            ["SELECT a, b FROM t WHERE a = 1", "SELECT a, b FROM t WHERE b = 1"],
            ["SELECT a FROM t", "SELECT a FROM t FOR UPDATE"],
            ["UPDATE t SET n = n + 1", "UPDATE t SET n = n - 1"],
            ["UPDATE t SET n = n+1", "UPDATE t SET n = n-1"],
        ] {
            assert_ne!(digest(one), digest(other), "{other}");
        }
    }

    #[test]
    fn a_digest_never_changes() {
        assert_eq!(digest("SELECT price FROM products WHERE id = $1"), "#907b");
    }
}
