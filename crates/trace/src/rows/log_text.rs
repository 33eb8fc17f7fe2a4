//! The message of a log line, without the time and the level that its server has added.

use serde_json::{Map, Value};

/// A server's own timestamp must begin within this many bytes of a line.
const TIMESTAMP_BYTES: usize = 48;
/// The log levels that report a problem.
const WARNINGS: [&str; 7] = ["warn", "warning", "error", "fatal", "panic", "w", "e"];

/// The server's name in brackets and the message of a line, and whether its level is a warning.
pub fn message(text: &str) -> (String, bool) {
    let (server, rest) = split_name(text);
    let (message, level) =
        of_json(rest).or_else(|| of_logfmt(rest)).unwrap_or_else(|| of_text(rest));
    let is_warning = |word: &str| WARNINGS.iter().any(|level| word.eq_ignore_ascii_case(level));
    (format!("{server}{message}"), level.split(|it: char| !it.is_alphanumeric()).any(is_warning))
}

/// Whether a line has nothing but a server's name, a time and a level.
pub(crate) fn is_blank(text: &str) -> bool {
    split_name(&message(text).0).1.trim().is_empty()
}

/// Whether a line is neither blank, nor the indented continuation of an error or a stack trace.
pub fn begins_message(text: &str) -> bool {
    !is_blank(text) && !["\t", "\\t", "  "].iter().any(|it| split_name(text).1.starts_with(it))
}

/// Splits a line after the server's name in brackets, if it has one.
pub fn split_name(text: &str) -> (&str, &str) {
    let is_name = |end: &usize| text.starts_with('[') && !text[..*end].contains([' ', ':']);
    text.split_at(text.find("] ").filter(is_name).map_or(0, |end| end + 2))
}

/// The message and the level of `{"level":"warn","msg":"…"}`.
fn of_json(line: &str) -> Option<(String, String)> {
    let fields: Map<String, Value> = serde_json::from_str(line).ok()?;
    let plain = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let field = |names: &[&str]| names.iter().find_map(|name| fields.get(*name)).map(plain);
    let error = field(&["error", "err"]).map(|error| format!(": {error}")).unwrap_or_default();
    let level = field(&["level", "@level", "severity", "s"]).unwrap_or_default();
    Some((field(&["msg", "message", "@message"])? + &error, level))
}

/// The message of `level=warn msg="…"`, with the fields after it, and the text before it.
fn of_logfmt(line: &str) -> Option<(String, String)> {
    let (before, message) = line.split_once(" msg=").filter(|(it, _)| it.contains("level="))?;
    Some((message.to_owned(), before.to_owned()))
}

/// Splits plain text after its time, its level, and the thread or class in brackets.
fn of_text(line: &str) -> (String, String) {
    let mut rest = without_timestamp(line);
    loop {
        let is_level = |(word, _): &(&str, &str)| {
            let word = word.trim_end_matches(':').to_ascii_lowercase();
            ["debug", "info", "log", "utc", "-"].iter().chain(&WARNINGS).any(|it| *it == word)
        };
        // The time may have been the first part of a bracket.
        let ends_bracket =
            rest.split_once(' ').is_some_and(|(it, _)| it.ends_with(']') && !it.contains('['));
        let prefix = match rest.starts_with('[') || ends_bracket {
            true => rest.split_once("] "),
            false => rest
                .split_once(' ')
                .filter(is_level)
                .filter(|(it, _)| !it.contains(char::is_lowercase)),
        };
        let Some((_, after)) = prefix else { break };
        rest = after.trim_start();
    }
    (rest.trim_end().to_owned(), line[..line.len() - rest.len()].to_owned())
}

/// The end of a line, after the server's own time of day.
fn without_timestamp(rest: &str) -> &str {
    let is_time = |window: &[u8]| {
        let matches = |(byte, pattern): (&u8, &u8)| match pattern {
            b'0' => byte.is_ascii_digit(),
            _ => byte == pattern,
        };
        window.iter().zip(b"00:00:00").all(matches)
    };
    let start = rest.as_bytes().windows(8).take(TIMESTAMP_BYTES).position(is_time);
    let message = start.and_then(|start| rest[start..].split_once(' '));
    message.map_or(rest, |(_, message)| message).trim_start()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_reduced_to_its_message() {
        for (line, expected, is_warning) in [
            ("[etcd] raft2026/01/01 00:00:03 INFO: elected", "[etcd] elected", false),
            ("[redis] 12:M 01 Jan 2026 00:00:03.120 # Lost", "[redis] # Lost", false),
            (
                r#"[a] {"level":"warn","caller":"a.go:7","msg":"é","error":"EOF"}"#,
                "[a] é: EOF",
                true,
            ),
            (r#"[a] {"t":{"$date":"2026"},"s":"I",  "id":9,"msg":"Up"}"#, "[a] Up", false),
            (r#"[a] ts=00:00:03 level=error msg="no peer" id=2"#, r#"[a] "no peer" id=2"#, true),
            ("[a] [2026-01-01 00:00:03,120] WARN [Fetcher id=1] Late", "[a] Late", true),
            ("[a] 2026-01-01 00:00:03.120 UTC [7] FATAL:  no slot", "[a] no slot", true),
            ("[2026-01-01 00:00:03,120: WARNING/Main] Late", "Late", true),
            ("log is full: 12:30", "log is full: 12:30", false),
            ("[a] up since 00:00:03", "[a] up since 00:00:03", false),
        ] {
            assert_eq!(message(line), (expected.to_owned(), is_warning));
        }
    }
}
