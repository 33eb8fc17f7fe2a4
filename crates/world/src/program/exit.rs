//! How a process ended, and its last output.

use std::fmt;

use glomers_node::{NodeId, Time};
use glomers_protocol::Envelope;
use glomers_protocol::text::{excerpt, node_or_host};

use super::logged_error::{ELLIPSIS, LoggedError};
use crate::ids::HostIndex;

/// How many lines of each stream are kept.
const TAIL_LINES: usize = 32;
/// How much of each stream is kept to find them.
const TAIL_BYTES: usize = 32 << 10;
/// How much of each line is shown, in characters.
const TAIL_LINE_CHARS: usize = 1000;
/// How many lines of a stream a report quotes if they contain no error.
const QUOTED_LINES: usize = 5;

/// How a program ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExitStatus {
    /// It exited with this status.
    Exited(i32),
    /// A signal killed it.
    Killed {
        /// The signal's number.
        signal: i32,
        /// Its name, such as `SIGSEGV`, if it has one.
        name: Option<&'static str>,
    },
}

impl ExitStatus {
    /// Whether it exited with status 0.
    pub fn success(self) -> bool {
        self == Self::Exited(0)
    }

    /// The status with which it exited. `None` if a signal killed it.
    pub fn code(self) -> Option<i32> {
        match self {
            Self::Exited(code) => Some(code),
            Self::Killed { .. } => None,
        }
    }

    /// The number of the signal that killed it.
    pub fn signal(self) -> Option<i32> {
        match self {
            Self::Exited(_) => None,
            Self::Killed { signal, .. } => Some(signal),
        }
    }
}

impl fmt::Display for ExitStatus {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exited(code) => write!(formatter, "exited with status {code}"),
            Self::Killed { name: Some(name), .. } => write!(formatter, "was killed by {name}"),
            Self::Killed { signal, name: None } => {
                write!(formatter, "was killed by signal {signal}")
            }
        }
    }
}

/// A node's program exited on its own.
///
/// The lines are free of control characters: they can be printed on a terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExitReport {
    /// The node.
    pub node: NodeId,
    /// Its host, which is dead now.
    pub host: HostIndex,
    /// When the world noticed.
    pub time: Time,
    /// How it ended.
    pub status: ExitStatus,
    /// The last lines that it printed.
    pub stdout_tail: Vec<String>,
    /// The last lines of its stderr. If the error that ended it comes before these lines, they are
    /// preceded by that error and `…`.
    pub stderr_tail: Vec<String>,
}

impl ExitReport {
    /// How it ended, in words: `exited with status 1`, `was killed by SIGSEGV`.
    pub fn status_in_words(&self) -> String {
        self.status.to_string()
    }

    /// The line of its log that names the fatal error: the summary of a final stack trace, or else
    /// the last line before a nonzero exit that doesn't just log a message.
    pub fn fatal_line(&self) -> Option<String> {
        self.fatal_error().map(|error| error.summary)
    }

    /// A likely cause, if the log points to one.
    pub fn hint(&self) -> Option<&'static str> {
        // Maelstrom's Go library exits with this error on a message that has no handler.
        let is_stray_reply =
            |line: &String| line.contains("No handler for") && line.contains("\"in_reply_to\":0");
        if self.stderr_tail.iter().any(is_stray_reply) {
            Some(
                "`in_reply_to` is 0, so another node replied to a message that had no `msg_id`. \
                 Don't reply to messages sent with `Send`, or send them with `RPC`.",
            )
        } else if self.misses_file() {
            Some(
                "each node runs in its own empty directory, so relative paths to your files don't \
                 work. In a shell script, use \"$(dirname \"$0\")/FILE\".",
            )
        } else {
            None
        }
    }

    /// Like [`Display`](fmt::Display), with `node` as the node's name, so that a web page can make
    /// it a link.
    pub fn write(
        &self,
        formatter: &mut fmt::Formatter<'_>,
        node: &dyn fmt::Display,
    ) -> fmt::Result {
        let at_s = self.time.as_ns() as f64 / 1e9;
        let noun = node_or_host(self.node.as_str());
        write!(formatter, "{noun} {node} {} at {at_s:.3} s", self.status)?;
        match self.fatal_error() {
            Some(LoggedError { summary, lines }) => {
                write!(formatter, ", after logging: {summary}")?;
                if lines.len() > 1 {
                    quote(formatter, "From its stderr", &lines)?;
                }
            }
            None if self.stderr_tail.is_empty() => {
                formatter.write_str(", before the end of the run. Its stderr is empty.")?;
            }
            None => {
                formatter.write_str(", before the end of the run.")?;
                quote(formatter, "The end of its stderr", last_few(&self.stderr_tail))?;
            }
        }
        // A shortened line can't be parsed. If it was invalid, a protocol violation quotes it.
        let is_stray =
            |line: &&String| line.len() < TAIL_LINE_CHARS && Envelope::parse(line).is_err();
        let stray: Vec<String> = self.stdout_tail.iter().filter(is_stray).cloned().collect();
        if !stray.is_empty() {
            quote(formatter, "Lines on its stdout that are not messages", last_few(&stray))?;
        }
        match self.hint().filter(|_| !formatter.alternate()) {
            Some(hint) => write!(formatter, "\nhint: {hint}"),
            None => Ok(()),
        }
    }

    fn fatal_error(&self) -> Option<LoggedError> {
        let log: Vec<&str> = self.stderr_tail.iter().map(String::as_str).collect();
        let has_failed = self.status.code().is_some_and(|code| code != 0);
        LoggedError::final_trace(&log)
            .or_else(|| LoggedError::final_line(&log).filter(|_| has_failed))
    }

    /// Whether the program ended without printing anything, because it couldn't find one of its own
    /// files.
    fn misses_file(&self) -> bool {
        // Python, Ruby and shells; Node.js; Java with a class and with an archive; Cargo; Go.
        let errors = [
            "No such file or directory",
            "Cannot find module '/",
            "Could not find or load main class",
            "Unable to access jarfile",
            "could not find `Cargo.toml`",
            "go.mod file not found",
            "no required module provides package",
        ];
        // `env` looks for a program, not for a file.
        let is_one = |line: &String| {
            !line.contains("/env:") && errors.iter().any(|error| line.contains(error))
        };
        self.stdout_tail.is_empty() && self.stderr_tail.iter().any(is_one)
    }
}

/// A sentence with the fatal line, the relevant output, and the [hint](ExitReport::hint) if there
/// is one. The alternate form, `{:#}`, omits the hint.
impl fmt::Display for ExitReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(formatter, &self.node)
    }
}

fn quote(formatter: &mut fmt::Formatter<'_>, title: &str, lines: &[String]) -> fmt::Result {
    write!(formatter, "\n{title}:")?;
    lines.iter().try_for_each(|line| write!(formatter, "\n    {line}"))
}

fn last_few(lines: &[String]) -> &[String] {
    &lines[lines.len().saturating_sub(QUOTED_LINES)..]
}

/// The end of a stream.
#[derive(Debug, Default)]
pub(crate) struct Tail {
    bytes: Vec<u8>,
    /// How many bytes the stream has had.
    total_bytes: u64,
}

impl Tail {
    pub(crate) fn push(&mut self, chunk: &[u8]) {
        self.total_bytes += chunk.len() as u64;
        let end = &chunk[chunk.len().saturating_sub(TAIL_BYTES)..];
        if end.len() < chunk.len() {
            self.bytes.clear();
        } else if self.bytes.len() + end.len() > 2 * TAIL_BYTES {
            let kept = TAIL_BYTES.saturating_sub(end.len()).min(self.bytes.len());
            self.bytes.drain(..self.bytes.len() - kept);
        }
        self.bytes.extend_from_slice(end);
    }

    pub(crate) fn lines(&self) -> Vec<String> {
        // If the stream was cut, its first line is incomplete.
        let is_cut = self.total_bytes > self.bytes.len() as u64;
        let start = memchr::memchr(b'\n', &self.bytes).filter(|_| is_cut).map_or(0, |end| end + 1);
        last_lines(&self.bytes[start..])
    }
}

/// The value of [`ExitReport::stderr_tail`] for a log.
pub(crate) fn stderr_tail(log: &[u8]) -> Vec<String> {
    let tail = last_lines(log);
    let text = String::from_utf8_lossy(log);
    let in_log = LoggedError::final_trace(&text.lines().collect::<Vec<_>>());
    let in_tail = LoggedError::final_trace(&tail.iter().map(String::as_str).collect::<Vec<_>>());
    match (in_log, in_tail) {
        (Some(error), None) => [error.lines, vec![ELLIPSIS.to_owned()], tail].concat(),
        _ => tail,
    }
}

fn last_lines(bytes: &[u8]) -> Vec<String> {
    let text = bytes.strip_suffix(b"\n").unwrap_or(bytes);
    if text.is_empty() {
        return Vec::new();
    }
    let mut lines: Vec<String> = text
        .rsplit(|byte| *byte == b'\n')
        .take(TAIL_LINES)
        .map(|line| excerpt(&expand_tabs(line), TAIL_LINE_CHARS))
        .collect();
    lines.reverse();
    lines
}

/// Stack traces are indented with tabs, which would otherwise be escaped.
fn expand_tabs(line: &[u8]) -> Vec<u8> {
    line.split(|byte| *byte == b'\t').collect::<Vec<_>>().join(&b"    "[..])
}

#[cfg(test)]
mod tests {
    use super::*;

    const MESSAGE: &str = r#"{"src":"n0","dest":"c1","body":{"type":"echo_ok"}}"#;

    fn report(status: ExitStatus, stdout: &[&str], stderr: &str) -> ExitReport {
        ExitReport {
            node: NodeId::from("n0"),
            host: HostIndex(0),
            time: Time::ZERO,
            status,
            stdout_tail: stdout.iter().map(|&line| line.to_owned()).collect(),
            stderr_tail: stderr_tail(stderr.as_bytes()),
        }
    }

    #[test]
    fn a_missing_file_gets_a_hint_about_the_working_directory() {
        let has_hint = |stdout: &[&str], stderr: &str| {
            report(ExitStatus::Exited(1), stdout, stderr).hint().is_some()
        };
        assert!(has_hint(
            &[],
            "python3: can't open file '/tmp/n0-0/node.py': [Errno 2] No such file or directory"
        ));
        assert!(has_hint(&[], "Error: Could not find or load main class Echo"));
        assert!(!has_hint(&[], "/usr/bin/env: 'python4': No such file or directory"));
        assert!(!has_hint(&["{}"], "cat: data.txt: No such file or directory"));
    }

    #[test]
    fn the_first_sentence_has_the_fatal_line_and_valid_messages_are_omitted() {
        let fatal = r#"No handler for {"body":{"in_reply_to":0,"type":"gossip_ok"}}"#;
        let log = format!("2026/01/01 00:00:00 {fatal}\n2026/01/01 00:00:00 Sent {MESSAGE}\n");
        let exit = report(ExitStatus::Exited(1), &[MESSAGE], &log);
        assert_eq!(exit.fatal_line().as_deref(), Some(fatal));
        assert_eq!(
            format!("{exit:#}"),
            format!("Node n0 exited with status 1 at 0.000 s, after logging: {fatal}")
        );
        assert!(exit.hint().is_some_and(|hint| hint.contains("`Send`")));
        let text = report(ExitStatus::Exited(1), &[MESSAGE, "usage: node"], "").to_string();
        assert!(text.contains("usage: node") && !text.contains(MESSAGE), "{text}");
    }

    #[test]
    fn an_ordinary_line_is_fatal_only_before_a_nonzero_exit() {
        for status in [ExitStatus::Exited(0), ExitStatus::Killed { signal: 11, name: None }] {
            let exit = report(status, &[], "listening\n");
            assert_eq!(exit.fatal_line(), None);
            assert!(exit.to_string().ends_with("\n    listening"), "{exit}");
        }
    }

    #[test]
    fn a_tail_keeps_the_last_lines_in_bounded_memory() {
        let mut tail = Tail::default();
        for number in 0..100_000 {
            tail.push(format!("line {number}\n").as_bytes());
        }
        let lines = tail.lines();
        assert_eq!(
            (lines.len(), lines[0].as_str(), lines[31].as_str()),
            (32, "line 99968", "line 99999")
        );
        assert!(tail.bytes.capacity() <= 4 * TAIL_BYTES);
        assert!(Tail::default().lines().is_empty());
    }
}
