//! The log of a node under virtual time.

use std::io::{self, Write};
use std::path::PathBuf;

use glomers_lockstep::losses::Loss;
use glomers_node::Time;
use memchr::memchr;

use super::node_log::{LOSS_PREFIX, LogTarget, last_error_of_log, last_lines_of_log, prepare_log};
use crate::options::Limits;
use crate::violation::ViolationKind;

/// How many effects of one power failure are listed.
const MAX_LOSSES: usize = 50;

/// A node's log under virtual time: each line begins with the time of the run.
#[derive(Debug)]
pub struct VirtualLog {
    orders: Option<LogTarget>,
    path: PathBuf,
    is_line_begun: bool,
}

impl VirtualLog {
    /// Opens a log for appending, and creates it if needed.
    ///
    /// # Errors
    /// If the file can't be opened, or is not a regular file.
    pub fn open(path: PathBuf, limits: Limits) -> io::Result<Self> {
        Ok(Self::of(prepare_log(&path, limits.log_bytes)?, path))
    }

    pub(crate) fn of(orders: LogTarget, path: PathBuf) -> Self {
        Self { orders: Some(orders), path, is_line_begun: false }
    }

    /// The last lines.
    pub fn last_lines(&self) -> Vec<String> {
        last_lines_of_log(&self.path)
    }

    /// The last error, such as a traceback.
    pub fn last_error(&self) -> Vec<String> {
        last_error_of_log(&self.path)
    }

    /// Appends `bytes`. If this write ends the log, because it is full or unwritable, returns the
    /// reason.
    pub fn write(&mut self, now: Time, bytes: &[u8]) -> Option<ViolationKind> {
        let orders = self.orders.as_mut().filter(|_| !bytes.is_empty())?;
        let prefix = format!("[{:.6}] ", now.as_ns() as f64 / 1e9);
        let mut text = Vec::with_capacity(bytes.len() + prefix.len());
        let mut rest = bytes;
        while !rest.is_empty() {
            let line;
            (line, rest) = rest.split_at(memchr(b'\n', rest).map_or(rest.len(), |end| end + 1));
            if !self.is_line_begun {
                text.extend_from_slice(prefix.as_bytes());
            }
            text.extend_from_slice(line);
            self.is_line_begun = !line.ends_with(b"\n");
        }
        let room = usize::try_from(orders.budget_bytes).unwrap_or(usize::MAX);
        let is_full = text.len() > room;
        text.truncate(room);
        orders.budget_bytes -= text.len() as u64;
        if is_full {
            text.extend_from_slice(orders.notice.as_bytes());
        }
        let end = match orders.file.write_all(&text) {
            Err(error) => ViolationKind::LogUnwritable { reason: error.to_string() },
            Ok(()) if is_full => ViolationKind::LogFull { limit_bytes: orders.limit_bytes },
            Ok(()) => return None,
        };
        self.orders = None;
        Some(end)
    }

    /// Appends what a power failure has done.
    pub(crate) fn write_losses(&mut self, now: Time, losses: &[Loss]) {
        let (listed, others) = losses.split_at(losses.len().min(MAX_LOSSES));
        let count = (!others.is_empty()).then(|| format!("had {} more effects", others.len()));
        for line in listed.iter().map(ToString::to_string).chain(count) {
            let start = if self.is_line_begun { "\n" } else { "" };
            // The next start reports a log that is full.
            let _end = self.write(now, format!("{start}{LOSS_PREFIX}{line}\n").as_bytes());
        }
    }
}
