//! Finds the report of a sanitizer, or of Go's race detector, in a node's log. Most of them let the
//! program continue, so nothing else would reveal the error.

use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::Path;

use glomers_protocol::text::excerpt;
use memchr::memmem::Finder;

use super::open_node_log;

/// Enough for both stacks of a race.
const MAX_LINES: usize = 80;
const LINE_CHARS: usize = 200;
/// A whole log may be one line, so only this much of a line is read.
const MAX_LINE_BYTES: u64 = 1 << 16;

/// One report. Its text is escaped and shortened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SanitizerReport {
    /// What reported it, such as `ThreadSanitizer`.
    pub tool: &'static str,
    /// The kind of error, such as `data race`.
    pub error: String,
    /// Its lines, without the prefix that the log gives each.
    pub lines: Vec<String>,
}

impl SanitizerReport {
    /// The first report in a log, from a byte offset on.
    ///
    /// # Errors
    /// If the log can't be read.
    pub fn first_in_file(path: &Path, offset: u64) -> io::Result<Option<Self>> {
        let mut file = open_node_log(path)?;
        file.seek(SeekFrom::Start(offset))?;
        Self::first_in(BufReader::with_capacity(1 << 16, file))
    }

    fn first_in(mut log: impl BufRead) -> io::Result<Option<Self>> {
        let signs = ["Sanitizer: ", "DATA RACE", "runtime error: "].map(Finder::new);
        let mut bytes = Vec::new();
        while read_line(&mut log, &mut bytes)? {
            if signs.iter().any(|sign| sign.find(&bytes).is_some())
                && let first = unprefixed(&bytes)
                && let Some((tool, error)) = parse_header(&first)
            {
                let mut report =
                    Self { tool, error: shortened(error), lines: vec![shortened(&first)] };
                let mut stacks = 0;
                while report.lines.len() <= MAX_LINES && read_line(&mut log, &mut bytes)? {
                    let line = unprefixed(&bytes);
                    let is_unrelated = tool == UNDEFINED && !line.trim_start().starts_with('#');
                    // Further stacks only show where threads and memory were created.
                    stacks += u8::from(line.is_empty());
                    if stacks == 2
                        || is_unrelated
                        || line.starts_with("=====")
                        || line.starts_with("SUMMARY: ")
                    {
                        break;
                    }
                    report.lines.extend((!line.is_empty()).then(|| shortened(&line)));
                }
                return Ok(Some(report));
            }
        }
        Ok(None)
    }
}

/// Replaces `line` with the start of the next one. Returns false at the end of the log.
fn read_line(log: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<bool> {
    line.clear();
    log.take(MAX_LINE_BYTES).read_until(b'\n', line)?;
    if !line.ends_with(b"\n") {
        log.skip_until(b'\n')?;
    }
    Ok(!line.is_empty())
}

const UNDEFINED: &str = "UndefinedBehaviorSanitizer";

/// The tool and the error, if a line begins a report. A sanitizer's own troubles don't count.
fn parse_header(line: &str) -> Option<(&'static str, &str)> {
    let after_process = line.strip_prefix("==").and_then(|rest| rest.split_once("=="));
    let line = after_process.map_or(line, |(_, rest)| rest);
    if line == "WARNING: DATA RACE" {
        Some(("Go's race detector", "data race"))
    } else if let Some(rest) = line.strip_prefix("WARNING: ThreadSanitizer: ") {
        Some(("ThreadSanitizer", rest.split_once(" (pid=")?.0))
    } else if let Some(rest) = line.strip_prefix("ERROR: AddressSanitizer: ") {
        Some(("AddressSanitizer", rest.split(" on ").next()?.split(':').next()?))
    } else if line == "ERROR: LeakSanitizer: detected memory leaks" {
        Some(("LeakSanitizer", "memory leak"))
    } else if line == "WARNING: MemorySanitizer: use-of-uninitialized-value" {
        Some(("MemorySanitizer", "use of an uninitialized value"))
    } else {
        // Go's panics have the same words, but no line and column before them.
        let (location, _) = line.split_once(": runtime error: ")?;
        let [column, line, file] = location.rsplitn(3, ':').collect::<Vec<_>>()[..] else {
            return None;
        };
        let is_source = Path::new(file).extension().is_some() && !file.contains(['"', ':']);
        let is_location = is_source && [line, column].iter().all(|it| it.parse::<u32>().is_ok());
        is_location.then_some((UNDEFINED, "undefined behavior"))
    }
}

/// A line without its colors, the virtual time and the server's name.
fn unprefixed(line: &[u8]) -> String {
    let colored = String::from_utf8_lossy(line);
    let mut parts = colored.split("\u{1b}[");
    let mut line = parts.next().unwrap_or_default().to_owned();
    line.extend(parts.map(|part| part.split_once('m').map_or(part, |(_, text)| text)));
    let mut rest = line.trim_end();
    while let Some((_, after)) = rest.strip_prefix('[').and_then(|it| it.split_once(']')) {
        rest = after.strip_prefix(' ').unwrap_or(after);
    }
    rest.to_owned()
}

fn shortened(line: &str) -> String {
    excerpt(line.as_bytes(), LINE_CHARS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rest_of_a_long_line_is_skipped() {
        let long = "x".repeat(MAX_LINE_BYTES as usize);
        let first_in = |log: String| SanitizerReport::first_in(log.as_bytes()).unwrap();
        assert_eq!(first_in(format!("{long}WARNING: DATA RACE\n")), None);

        let report = first_in(format!("{long}\nWARNING: DATA RACE\n{long}{long}\nWrite at"));
        assert_eq!(report.unwrap().lines[2..], ["Write at"]);
    }

    #[test]
    fn only_reports_about_the_program_count() {
        for (log, expected) in [
            ("WARNING: DATA RACE\nWrite at\n\nPrevious read\n\nGoroutine", Some(("data race", 3))),
            (
                "[0.5] [db] WARNING: ThreadSanitizer: data race (pid=7)\n[0.5] [db]",
                Some(("data race", 1)),
            ),
            (
                "==7==ERROR: AddressSanitizer: heap-use-after-free on address",
                Some(("heap-use-after-free", 1)),
            ),
            (
                "a.c:3:9: runtime error: signed integer overflow\nmore",
                Some(("undefined behavior", 1)),
            ),
            (
                "\x1b[1ma.c:3:9:\x1b[1m\x1b[31m runtime error: \x1b[1m\x1b[0moverflow",
                Some(("undefined behavior", 1)),
            ),
            ("WARNING: ThreadSanitizer: memory layout is incompatible", None),
            ("==7==ERROR: AddressSanitizer failed to allocate", None),
            ("panic: runtime error: index out of range", None),
            ("12:30:59: runtime error: index out of range", None),
            ("http: panic serving 127.0.0.1:80: runtime error: nil map", None),
            (r#"received {"echo":"WARNING: DATA RACE"}"#, None),
        ] {
            let report = SanitizerReport::first_in(log.as_bytes()).unwrap();
            assert_eq!(report.as_ref().map(|it| (&*it.error, it.lines.len())), expected, "{log}");
        }
    }
}
