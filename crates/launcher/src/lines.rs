//! The lines that a launcher adds to the output of its programs.

use std::fmt;
use std::time::Duration;

/// The start of the launcher's own lines. No server may have the name in it.
pub const LAUNCHER_PREFIX: &str = "[glomers] ";

/// A line of the launcher about the server or task with this name. It displays as that line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Announcement<'a> {
    /// A connection to its [probe](crate::ServerCommand::probe) has succeeded.
    Listening(&'a str),
    /// Its process has ended.
    Ended(&'a str),
    /// The task has exited with status 0.
    Succeeded(&'a str),
    /// The task has exited with another status, or has timed out.
    Failed(&'a str),
}

impl<'a> Announcement<'a> {
    pub fn parse(line: &'a str) -> Option<Self> {
        let (server, _) = line.strip_prefix(LAUNCHER_PREFIX)?.split_once(' ')?;
        let candidates =
            [Self::Listening, Self::Ended, Self::Succeeded, Self::Failed].map(|kind| kind(server));
        candidates.into_iter().find(|candidate| candidate.to_string() == line)
    }
}

impl fmt::Display for Announcement<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Listening(server) => write!(formatter, "{LAUNCHER_PREFIX}{server} is listening"),
            Self::Ended(server) => write!(formatter, "{LAUNCHER_PREFIX}{server} has ended"),
            Self::Succeeded(task) => write!(formatter, "{LAUNCHER_PREFIX}{task} has succeeded"),
            Self::Failed(task) => write!(formatter, "{LAUNCHER_PREFIX}{task} has failed"),
        }
    }
}

/// What the launcher logs when `state` has ended. It displays as that line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StateLine<'a> {
    /// The host's time since 1970.
    Clock(Duration),
    /// A part of a long line.
    Part(&'a str),
    /// A line, or its last part.
    End(&'a str),
    /// The output exceeds the limits.
    TooLarge,
}

impl<'a> StateLine<'a> {
    /// No line of a server or a task begins like this.
    const PREFIX: &'static str = "data:";

    pub fn parse(line: &'a str) -> Option<Self> {
        Some(match line.strip_prefix(Self::PREFIX)?.split_at_checked(1)? {
            ("@", micros) => Self::Clock(Duration::from_micros(micros.parse().ok()?)),
            ("+", text) => Self::Part(text),
            (" ", text) => Self::End(text),
            _ => Self::TooLarge,
        })
    }
}

impl fmt::Display for StateLine<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(Self::PREFIX)?;
        match self {
            Self::Clock(unix_time) => write!(formatter, "@{}", unix_time.as_micros()),
            Self::Part(text) => write!(formatter, "+{text}"),
            Self::End(text) => write!(formatter, " {text}"),
            Self::TooLarge => formatter.write_str("!"),
        }
    }
}

/// The name in a line with which pytest, unittest, Go or TAP reports a failed test.
pub fn failed_test(line: &str) -> Option<&str> {
    if let Some(numbered) = line.strip_prefix("not ok ") {
        return Some(numbered);
    }
    let prefixes = ["FAILED ", "FAIL: ", "--- FAIL: ", "ERROR: "];
    prefixes.iter().find_map(|prefix| line.strip_prefix(prefix))?.split([' ', '[', '(']).next()
}
