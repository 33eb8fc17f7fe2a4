//! What an engineer calls a request: `POST /users/*/deposits`, `SELECT … FROM users` or
//! `HGET job:*`. A name consists of *parts* and punctuation, and `*` stands for any one part.

use glomers_text::similarity::is_variable;
use glomers_world::Secrets;

use crate::{is_encrypted, without_lengths};

/// A list of columns may take this long to end.
const HEAD_BYTES: usize = 2_048;
const MAX_WORDS: usize = 3;
const MAX_WORD_BYTES: usize = 96;
/// A longer qualifier is generated, as where each case has a schema of its own.
const MAX_SCHEMA_BYTES: usize = 30;
/// A segment of a key with so many random characters is one identifier, as a UUID is.
const MIN_IDENTIFIER_BYTES: usize = 16;
/// It runs a prepared statement.
pub const EXECUTE: &str = "EXECUTE";
const ANY: &str = "*";

/// The name of a write by itself, without its numbers, its quoted values and its credentials.
/// Scripts and plans store these names and their hashes, so the result must never change.
pub fn of(data: &[u8], secrets: &Secrets) -> String {
    let known = match data {
        _ if is_encrypted(data) => return format!("encrypted {}B", data.len()),
        // These messages of MySQL and PostgreSQL have no text.
        [_, _, 0, 0, 0x17, statement, 0, 0, 0, ..] => return format!("EXECUTE stmt{statement}"),
        [b'B', 0, 0, _, _, 0, 0, ..] => EXECUTE,
        [1, 0, 0, 0, 1] | [b'X', 0, 0, 0, 4] => "quit",
        [0, 0, 0, 8, 4, 210, 22, _] => "negotiate encryption",
        [0, 0, _, _, 0, 3, 0, _, b'a'..=b'z', ..] => "start session",
        [b'p', 0, 0, ..] => "authenticate",
        _ => "",
    };
    if !known.is_empty() {
        return known.to_owned();
    }
    // The parameters of a prepared statement follow its name.
    let data = match data {
        [b'B', 0, 0, _, _, 0, rest @ ..] => rest.split(|byte| *byte == 0).next().unwrap_or(rest),
        _ => data,
    };
    let head = without_lengths(secrets.public_part(&data[..data.len().min(HEAD_BYTES)]));
    let start = &head[..head.len().min(MAX_WORD_BYTES)];
    let is_binary = 4 * start.iter().filter(|byte| !byte.is_ascii()).count() > start.len();
    let text = String::from_utf8_lossy(&head);
    match route(&text).or_else(|| first_words(&text)).filter(|_| !is_binary) {
        Some(name) => {
            // A number tells prepared statements apart, but not keys.
            keep_parts(&name, |part| {
                let is_schema =
                    part.len() > MAX_SCHEMA_BYTES && name.contains(&format!(" {part}."));
                !is_number(part) && name.starts_with(part)
                    || !is_schema && !part.split('_').any(is_number)
            })
        }
        // The size of a number says nothing.
        None if head.iter().all(|it| it.is_ascii_graphic() || it.is_ascii_whitespace()) => {
            "data".to_owned()
        }
        None => format!("data {}B", data.len()),
    }
}

/// The name of a statement in SQL: its first words, after any comments.
pub(crate) fn of_statement(text: &[u8], secrets: &Secrets) -> String {
    let text = after_comments(&String::from_utf8_lossy(text)).replace(['"', '`'], "");
    let name = of(without_columns(&text).unwrap_or(text).as_bytes(), secrets);
    match name.rsplit_once(' ') {
        Some((target, last)) if last.eq_ignore_ascii_case("set") => target.to_owned(),
        _ => name,
    }
}

/// A query up to its first table, without its columns: one such as `password` would end its name.
fn without_columns(text: &str) -> Option<String> {
    let mut words = text.split('\'').step_by(2).flat_map(str::split_whitespace);
    let select = words.next().filter(|word| word.eq_ignore_ascii_case("select"))?;
    let from = words.find(|word| word.eq_ignore_ascii_case("from"))?;
    Some(format!("{select} {from} {}", words.next()?))
}

fn after_comments(mut text: &str) -> &str {
    loop {
        text = text.trim_start_matches(|it: char| it.is_whitespace() || it.is_control());
        let mut comments = [("--", "\n"), ("/*", "*/")].into_iter();
        match comments.find_map(|(start, end)| text.strip_prefix(start)?.split_once(end)) {
            Some((_, rest)) if !rest.trim().is_empty() => text = rest,
            _ => return text,
        }
    }
}

/// The name of a key, such as `queue:{mail}:*`. Empty if all of it is generated.
pub(crate) fn of_key(key: &[u8]) -> String {
    let text = key.iter().take(MAX_WORD_BYTES).map(|byte| char::from(*byte));
    let text: String = text.take_while(|it| is_in_word(*it) || "{}".contains(*it)).collect();
    let is_identifier = |segment: &str| {
        let words = segment.split(|it: char| !it.is_ascii_alphanumeric());
        words.filter(|it| is_variable(it)).map(str::len).sum::<usize>() >= MIN_IDENTIFIER_BYTES
    };
    let segments =
        Vec::from_iter(text.split(':').map(|it| if is_identifier(it) { ANY } else { it }));
    let name = keep_parts(&segments.join(":"), |part| !part.split('_').any(is_number));
    if name.contains(char::is_alphanumeric) { name } else { String::new() }
}

/// The name that a request has until the texts of its scripts are known, such as `EVAL #98d2`.
/// `None` if it has no script.
pub fn provisional(name: &str) -> Option<String> {
    let parts = name.split("EVAL ").map(|part| &part[part.find('#').unwrap_or(0)..]);
    name.contains('#').then(|| Vec::from_iter(parts).join("EVAL "))
}

/// The first word of each command that a name lists.
pub fn commands(name: &str) -> impl Iterator<Item = &str> {
    name.split(", ").filter_map(|command| command.split(' ').next())
}

/// Whether it is the name of an HTTP request.
pub fn is_route(name: &str) -> bool {
    route(name).is_some()
}

fn is_number(text: &str) -> bool {
    text.parse::<u128>().is_ok()
}

/// The method and the path of a request line.
fn route(text: &str) -> Option<String> {
    let (method, rest) = text.split_once(" /")?;
    let path: String = rest.chars().take_while(|it| is_in_word(*it)).take(MAX_WORD_BYTES).collect();
    let is_method = !method.is_empty() && method.bytes().all(|byte| byte.is_ascii_uppercase());
    is_method.then(|| format!("{method} /{path}"))
}

fn first_words(text: &str) -> Option<String> {
    let words = text.split('\'').step_by(2).flat_map(|code| code.split(|it| !is_in_word(it)));
    let words: Vec<&str> = words
        .filter(|word| (2..=MAX_WORD_BYTES).contains(&word.len()))
        .filter(|word| word.contains(|it: char| it.is_ascii_alphabetic()))
        .collect();
    let first = &words[..words.len().min(MAX_WORDS)];
    let select = first.iter().position(|word| word.eq_ignore_ascii_case("select"));
    match select.zip(words.windows(2).find(|pair| pair[0].eq_ignore_ascii_case("from"))) {
        Some((select, source)) => Some([&first[..=select], &["…"], source].concat().join(" ")),
        None => (!first.is_empty()).then(|| first.join(" ")),
    }
}

fn is_in_part(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '_' | '*')
}

fn is_in_word(character: char) -> bool {
    character.is_ascii_alphanumeric() || "_./:-@%".contains(character)
}

/// Whether a name has no more than the size of its request.
pub fn is_opaque(name: &str) -> bool {
    begins_with(name, "data") || begins_with(name, "encrypted")
}

/// The parts of a name, and each character between them.
pub fn pieces(mut name: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let end = name.find(|it| !is_in_part(it)).unwrap_or(name.len());
        let piece;
        (piece, name) = name.split_at(end.max(name.chars().next()?.len_utf8()));
        Some(piece)
    })
}

/// Replaces the other parts with `*`. The name ends before a later word that has no part left,
/// unless another command follows.
pub fn keep_parts(name: &str, is_kept: impl Fn(&str) -> bool) -> String {
    let masked =
        pieces(name).map(|it| if it.starts_with(is_in_part) && !is_kept(it) { ANY } else { it });
    let masked: String = masked.collect();
    let says_something = |&(index, word): &(usize, &str)| {
        index == 0
            || word.starts_with(['/', '…'])
            || word.ends_with(',')
            || word.contains(char::is_alphanumeric)
    };
    let words = masked.split(' ').enumerate().take_while(says_something);
    Vec::from_iter(words.map(|(_, word)| word)).join(" ")
}

/// Whether the first words of a name match a pattern.
pub fn begins_with(name: &str, pattern: &str) -> bool {
    let mut actual = pieces(name);
    pieces(pattern).all(|expected| {
        actual
            .next()
            .is_some_and(|it| it == expected || expected == ANY && it.starts_with(is_in_part))
    }) && actual.next().is_none_or(|next| next == " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_has_the_name_that_its_author_would_use() {
        for (data, expected) in [
            (&b"PUT /v1/users/17?a=b HTTP/1.1\r\nHost: api\r\n"[..], "PUT /v1/users/*"),
            (b"GET / HTTP/1.1\r\nHost: api\r\n", "GET /"),
            (b"*2\r\n$7\r\nHGETALL\r\n$9\r\nrq:job:41\r\n", "HGETALL rq:job:*"),
            (b"*2\r\n$4\r\nAUTH\r\n$5\r\nplum1\r\n", "AUTH"),
            (b"Q\0\0\0xinsert into wallets values ('a')", "insert into wallets"),
            (b"Q\0\0\0xSELECT u.id, u.name, 'from me' FROM users u", "SELECT … FROM users"),
            (b"B\0\0\0x\0stmtcache_3f9a\0\0\x01plum", "stmtcache_3f9a"),
            (b"B\0\0\0x\0\0\0\x01plum", EXECUTE),
            (b"\0\0\0\x08\x04\xd2\x16\x2f", "negotiate encryption"),
            (b"\x17\x03\x03\0\x0cby pure luck", "encrypted 17B"),
            (b"1234\n", "data"),
            (b"\0\x01", "data 2B"),
        ] {
            assert_eq!(of(data, &Secrets::default()), expected);
        }
    }

    #[test]
    fn a_pattern_matches_whole_words() {
        assert_eq!(keep_parts("SET job:4f x9-4f on", |it| !it.contains(['4', '9'])), "SET job:*");
        for (pattern, matches) in [
            ("GET /a/*", true),
            ("GET", true),
            ("GET /a", false),
            ("GE", false),
            ("GET /a/*/*", false),
        ] {
            assert_eq!(begins_with("GET /a/4f", pattern), matches, "{pattern}");
        }
    }
}
