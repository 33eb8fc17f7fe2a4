//! The line by which the launcher reports where a test has failed.
//!
//! It goes to the log, because the launcher's reply is in the journal. There, the paths of a
//! checkout and the numbers of its lines would be a part of the trace hash.

use std::fmt;

use glomers_protocol::text::escape_document;
use glomers_text::stable_hash;
use glomers_world::Frame;

const PREFIX: &str = "[glomers] stack of failure ";

/// The stack of one failure of a test. It displays as a line of the launcher.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FailureStack {
    pub key: u32,
    pub frames: Vec<Frame>,
}

impl FailureStack {
    /// `case` is `None` for an execution as a whole. `summary` is its message on one line.
    pub fn new(case: Option<&str>, summary: &str, frames: Vec<Frame>) -> Self {
        Self { key: Self::key(case, summary), frames }
    }

    /// Identifies a failure within its execution.
    pub fn key(case: Option<&str>, summary: &str) -> u32 {
        stable_hash(&format!("{}\n{summary}", case.unwrap_or_default()))
    }

    /// Whether a line of a log is such a report. Nothing that affects a run may depend on one.
    pub fn is_line(line: &str) -> bool {
        line.starts_with(PREFIX)
    }

    pub fn parse(line: &str) -> Option<Self> {
        let (key, frames) = line.strip_prefix(PREFIX)?.split_once(": ")?;
        let key = u32::from_str_radix(key, 16).ok()?;
        Some(Self { key, frames: serde_json::from_str(frames).ok()? })
    }
}

impl fmt::Display for FailureStack {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let frames = serde_json::to_string(&self.frames).map_err(|_| fmt::Error)?;
        let frames = escape_document(&frames);
        write!(formatter, "{PREFIX}{:08x}: {frames}", self.key)
    }
}
