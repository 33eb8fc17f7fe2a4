//! Finds the last error in a program's log: a panic, a traceback, an uncaught exception.
//!
//! Every runtime prints one line that names the error, and a stack of mostly indented lines around
//! it. Logs also contain the messages that a node sent and received, which are never errors,
//! whatever their payloads say.
//!
//! - `frames`: the lines of a trace that are worth quoting;
//! - `positions`: the files and lines in a trace;
//! - `stack_trace`: where each trace of a log begins and ends.

mod frames;
pub(crate) mod positions;
pub(crate) mod stack_trace;

use std::ops::Range;

use glomers_protocol::text::excerpt;

/// How much of an error is quoted.
const MAX_LINES: usize = 12;
const LINE_CHARS: usize = 240;
/// Replaces omitted lines.
pub(crate) const ELLIPSIS: &str = "…";
/// An error that is followed by more ordinary lines than this did not end the program.
const MAX_LINES_AFTER_FATAL: usize = 4;
/// How many lines are quoted before a fatal line that has no stack trace.
const MAX_CONTEXT_LINES: usize = 4;

/// An error in a node's log. All text is shortened, and escaped for a terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LoggedError {
    /// The line that names the error, such as `KeyError: 'gossip'`.
    pub summary: String,
    /// The error with its stack trace, in at most 12 lines. Frames of libraries are omitted.
    pub lines: Vec<String>,
}

impl LoggedError {
    /// The last error in a log. Recognizes the stack traces of Python, Go, Node.js, Java, .NET,
    /// Rust and Ruby, and C and C++ aborts and sanitizer reports. If the log has none of these,
    /// returns the last line that mentions an `Error` or an `Exception`.
    ///
    /// ```
    /// use glomers_world::LoggedError;
    ///
    /// let log = b"panic: no leader\n\ngoroutine 1 [running]:\nmain.main()\n\tmain.go:7\n";
    /// assert_eq!(LoggedError::last_in(log).unwrap().summary, "panic: no leader");
    /// ```
    pub fn last_in(log: &[u8]) -> Option<Self> {
        let log = String::from_utf8_lossy(log);
        let lines: Vec<&str> = log.lines().map(without_virtual_time).collect();
        let (summary, range) = last_trace(&lines).or_else(|| last_mention(&lines))?;
        Some(Self::quote(&summary, &lines[range]))
    }

    /// The stack trace with which a log ends, apart from a few more lines.
    pub(crate) fn final_trace(log: &[&str]) -> Option<Self> {
        let lines: Vec<&str> = log.iter().map(|line| without_virtual_time(line)).collect();
        let (summary, range) = last_trace(&lines)?;
        let is_ordinary =
            |index: &usize| !is_message_log(lines[*index]) && !continues_trace(&lines, *index);
        let later_count = (range.end..lines.len()).filter(is_ordinary).count();
        (later_count <= MAX_LINES_AFTER_FATAL).then(|| Self::quote(&summary, &lines[range]))
    }

    /// The last ordinary line of a log, such as that of Go's `log.Fatal`, with the ordinary lines
    /// directly before it.
    pub(crate) fn final_line(log: &[&str]) -> Option<Self> {
        let lines: Vec<&str> = log.iter().map(|line| without_virtual_time(line)).collect();
        let is_ordinary = |line: &&str| !is_message_log(line) && !is_trace_filler(line);
        let last = lines.iter().rposition(is_ordinary)?;
        // Many programs print their usage after the error, and some before it.
        let usage = lines.iter().rposition(|line| line.to_lowercase().starts_with("usage"));
        let usage = usage.filter(|_| !lines[last].to_lowercase().contains("error"));
        let last = usage.and_then(|at| lines[..at].iter().rposition(is_ordinary)).unwrap_or(last);
        let earlier = lines[..last].iter().rev().take(MAX_CONTEXT_LINES);
        let first = last - earlier.take_while(|line| !is_message_log(line)).count();
        Some(Self::quote(without_go_date(lines[last]), &lines[first..=last]))
    }

    fn quote(summary: &str, lines: &[&str]) -> Self {
        let shown =
            |line: &str| excerpt(line.trim_end().replace('\t', "    ").as_bytes(), LINE_CHARS);
        let lines = frames::own_frames(lines);
        let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
        // Python prints the innermost frame last; all other runtimes print it first.
        let (head, tail) = match lines[..] {
            _ if lines.len() <= MAX_LINES => (lines.len(), 0),
            [first, ..] if is_traceback_start(first) => (1, MAX_LINES - 2),
            _ => (MAX_LINES - 1, 0),
        };
        let gap = (head < lines.len()).then_some(&ELLIPSIS);
        let kept = lines[..head].iter().chain(gap).chain(&lines[lines.len() - tail..]);
        Self { summary: shown(summary.trim()), lines: kept.map(|line| shown(line)).collect() }
    }
}

/// The summary and the lines of the last stack trace.
fn last_trace(lines: &[&str]) -> Option<(String, Range<usize>)> {
    (0..lines.len()).rev().find_map(|index| {
        let line = lines[index];
        if is_trace_filler(line) && !line.starts_with("==") || is_message_log(line) {
            return None;
        }
        let frames = lines[..index].iter().rev().take_while(|line| is_indented(line)).count();
        if frames > 0
            && let Some(start) = index.checked_sub(frames + 1)
            && is_traceback_start(lines[start])
        {
            return Some((line.to_owned(), start..index + 1));
        }
        let (summary, line_count) = headline(line, lines.get(index + 1).copied())?;
        let mut end = index + line_count;
        while end < lines.len() && continues_trace(lines, end) {
            end += 1;
        }
        while lines[end - 1].trim().is_empty() {
            end -= 1;
        }
        Some((summary, index..end))
    })
}

/// If `line` starts a stack trace, returns its summary and the number of lines that the summary
/// takes in the log.
fn headline(line: &str, next: Option<&str>) -> Option<(String, usize)> {
    let from = |marker: &str| line.find(marker).map(|start| &line[start..]);
    let next_words = next.map(str::trim);
    // Rust and C++ print the message on the next line.
    if let Some(panic) = from("panicked at ") {
        return Some(match next_words.filter(|_| panic.ends_with(':')) {
            Some(message) => (format!("{panic} {message}"), 2),
            None => (panic.to_owned(), 1),
        });
    }
    if line.starts_with("terminate called") {
        return Some(match next_words.and_then(|next| next.strip_prefix("what():")) {
            Some(message) => (format!("{line}: {}", message.trim()), 2),
            None => (line.to_owned(), 1),
        });
    }
    let is_go = ["panic: ", "fatal error: ", "WARNING: DATA RACE"]
        .iter()
        .any(|start| line.starts_with(start));
    let is_ruby = line.contains(":in ") && line.ends_with(')') && mentions_error(line);
    let is_assertion = line.contains("Assertion ") && line.ends_with("failed.");
    // Node.js, Java and .NET.
    let has_frames = next.is_some_and(is_indented)
        && next_words.is_some_and(|next| next.starts_with("at ") && !next.contains(".go:"))
        && !line.starts_with("Caused by");
    let summary = if line.contains("Sanitizer: ") {
        from("ERROR: ").or_else(|| from("WARNING: "))?
    } else if has_frames {
        let thread = line.strip_prefix("Exception in thread \"");
        thread.and_then(|rest| rest.split_once("\" ")).map_or(line, |(_, error)| error)
    } else if is_go || is_ruby || is_assertion {
        line
    } else {
        return None;
    };
    Some((summary.to_owned(), 1))
}

/// The last line that mentions an error, with the indented lines around it.
fn last_mention(lines: &[&str]) -> Option<(String, Range<usize>)> {
    let index = lines.iter().rposition(|line| mentions_error(line) && !is_message_log(line))?;
    // A line that ends with a colon only introduces the error.
    let is_continued = lines[index].ends_with(':')
        && lines.get(index + 1).is_some_and(|next| !is_trace_filler(next) && !is_message_log(next));
    let index = index + usize::from(is_continued);
    let before = lines[..index].iter().rev().take_while(|line| is_indented(line)).count();
    let after = lines[index + 1..].iter().take_while(|line| is_indented(line)).count();
    Some((without_go_date(lines[index]).to_owned(), index - before..index + 1 + after))
}

fn mentions_error(line: &str) -> bool {
    line.contains("Error") || line.contains("Exception")
}

fn is_traceback_start(line: &str) -> bool {
    line.contains("Traceback (most recent call last)")
}

/// Whether a line belongs to the stack trace before it. Go and the sanitizers print up to two
/// unindented lines before a group of frames.
fn continues_trace(lines: &[&str], index: usize) -> bool {
    let precedes_frames = lines[index + 1..].iter().take(2).any(|line| is_indented(line));
    is_trace_filler(lines[index]) || (precedes_frames && !is_message_log(lines[index]))
}

/// Whether a line is a stack frame, or something that a runtime prints after the frames.
fn is_trace_filler(line: &str) -> bool {
    const TRAILERS: [&str; 7] =
        ["}", "note: ", "Node.js v", "exit status ", "[signal ", "SUMMARY: ", "=="];
    line.is_empty() || is_indented(line) || TRAILERS.iter().any(|start| line.starts_with(start))
}

fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t']) || line == ELLIPSIS
}

/// Whether a line logs a message, as Maelstrom's libraries do for each one, or is a notice from
/// Glomers itself.
fn is_message_log(line: &str) -> bool {
    const VERBS: [&str; 6] = ["received", "recv", "got", "sent", "sending", "send"];
    let line = without_go_date(line);
    let first_word = line.split([' ', ':']).next().unwrap_or_default();
    let has_verb = VERBS.iter().any(|verb| first_word.eq_ignore_ascii_case(verb));
    let has_envelope = line.contains("dest") && line.contains("body");
    (has_verb && line.contains('{'))
        || (line.starts_with('{') && has_envelope)
        || line.starts_with("[glomers: ")
}

/// Under virtual time, each line starts with the time in brackets.
pub(super) fn without_virtual_time(line: &str) -> &str {
    match line.strip_prefix('[').and_then(|rest| rest.split_once("] ")) {
        Some((time, rest)) if time.parse::<f64>().is_ok() => rest,
        _ => line,
    }
}

/// Go's logger starts each line with `2026/01/01 00:00:00 `.
fn without_go_date(line: &str) -> &str {
    let is_numeric = |word: &str, separator: char| {
        word.matches(separator).count() == 2
            && word.chars().all(|digit| digit.is_ascii_digit() || [separator, '.'].contains(&digit))
    };
    let mut words = line.splitn(3, ' ');
    match (words.next(), words.next(), words.next()) {
        (Some(date), Some(time), Some(rest)) if is_numeric(date, '/') && is_numeric(time, ':') => {
            rest
        }
        _ => line,
    }
}

#[cfg(test)]
mod tests;
