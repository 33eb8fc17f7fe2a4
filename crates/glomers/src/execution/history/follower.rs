//! Writes `history.edn` and `history.txt`, and collects the timeline and the diagram of messages.
//!
//! Both files have a limit on entries and bytes, since a run at full speed writes a gigabyte a
//! minute; the journal has all of them.

use std::fs::File;
use std::io::{self, BufWriter, Read, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use glomers_check::Operation;
use glomers_report::pictures::messages::Messages;
use glomers_report::pictures::timeline::Timeline;
use glomers_run::operation_record::RecordError;
use glomers_trace::EventKind;
use glomers_world::journal::JournalReader;

/// The default of `--history-limit`.
pub const DEFAULT_LIMIT: u64 = 1_000_000;

/// The mean size of an entry that the limit allows for. A read of a large set takes many times as
/// much, so the files may stop before they reach the limit on entries.
const BYTES_PER_ENTRY: u64 = 100;

/// How much is written to a file at once, in bytes.
const WRITE_BYTES: usize = 256 << 10;

/// Why a journal can't be followed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FollowError {
    /// One of the two files can't be written.
    #[error(transparent)]
    Write(#[from] io::Error),
    /// The journal can't be read.
    #[error(transparent)]
    Record(#[from] RecordError),
}

/// What was collected from the journal of a run.
#[derive(Debug, Default)]
pub(crate) struct Collected {
    /// The first operations.
    pub(crate) timeline: Timeline,
    /// The first messages.
    pub(crate) messages: Messages,
}

/// The position in the journal, and the results so far.
pub(crate) struct Follower {
    records: JournalReader<Box<dyn Read + Send>>,
    history: HistoryFiles,
    collected: Collected,
}

impl Follower {
    /// Prepares to write up to `limit` entries to `history.edn` and `history.txt`, in that order.
    pub(crate) fn new(journal: Box<dyn Read + Send>, files: [File; 2], limit: u64) -> Self {
        Self {
            records: JournalReader::new(journal),
            history: HistoryFiles::new(files, limit),
            collected: Collected::default(),
        }
    }

    /// Reads until the journal ends, the files are full, or `is_enough` is set.
    pub(crate) fn read_until(&mut self, is_enough: &AtomicBool) -> Result<(), FollowError> {
        while !self.history.is_full
            && !is_enough.load(Ordering::Relaxed)
            && let Some(record) = self.records.next()
        {
            match self.collected.messages.read(record.map_err(RecordError::from)?) {
                Some(EventKind::Operation(operation)) => {
                    self.collected.timeline.observe(&operation);
                    self.history.write(&operation)?;
                }
                Some(EventKind::Undecodable(error)) => return Err(error.into()),
                _ => {}
            }
        }
        Ok(())
    }

    /// Reads the rest of the journal, and flushes the files.
    pub(crate) fn finish(mut self) -> Result<Collected, FollowError> {
        self.read_until(&AtomicBool::new(false))?;
        self.history.finish()?;
        Ok(self.collected)
    }
}

/// `history.edn` and `history.txt`, written together.
struct HistoryFiles {
    edn: BufWriter<File>,
    text: BufWriter<File>,
    /// Buffers for the next line of each file.
    lines: [String; 2],
    count: u64,
    limit: u64,
    /// How many more bytes of entries `history.edn` may hold. Those of `history.txt` are shorter.
    bytes_left: u64,
    /// Whether the files are truncated, and end with a comment that says so.
    is_full: bool,
}

impl HistoryFiles {
    fn new(files: [File; 2], limit: u64) -> Self {
        let [edn, text] = files.map(|file| BufWriter::with_capacity(WRITE_BYTES, file));
        let bytes_left = limit.max(DEFAULT_LIMIT).saturating_mul(BYTES_PER_ENTRY);
        Self { edn, text, lines: Default::default(), count: 0, limit, bytes_left, is_full: false }
    }

    fn write(&mut self, operation: &Operation) -> io::Result<()> {
        let [edn, text] = &mut self.lines;
        operation.history_lines(edn, text);
        let bytes = edn.len() as u64 + 1;
        self.is_full = self.count == self.limit || bytes > self.bytes_left;
        if self.is_full {
            *edn = format!(
                "; Truncated after {} entries. The journal has the complete history: `glomers \
                 check` on the run's directory reads it, and --history-limit raises the limit.",
                self.count
            );
            text.clone_from(edn);
        } else {
            self.count += 1;
            self.bytes_left -= bytes;
        }
        edn.push('\n');
        text.push('\n');
        self.edn.write_all(edn.as_bytes())?;
        self.text.write_all(text.as_bytes())
    }

    fn finish(mut self) -> io::Result<()> {
        self.edn.flush()?;
        self.text.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_entries_reach_the_byte_limit_first() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let paths = ["edn", "text"].map(|name| scratch.path().join(name));
        let mut files = HistoryFiles::new(
            paths.each_ref().map(|path| File::create(path).expect("writable")),
            100,
        );
        files.bytes_left = 3500;
        while !files.is_full {
            files.write(&Operation::invoke(0, "add", "x".repeat(1000).as_str())).expect("writable");
        }
        files.finish().expect("writable");
        for path in paths {
            let text = std::fs::read_to_string(path).expect("readable");
            let comments: Vec<bool> = text.lines().map(|line| line.starts_with(';')).collect();
            assert_eq!(comments, [false, false, false, true]);
        }
    }
}
