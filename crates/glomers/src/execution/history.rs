//! The history as text, written during the run.
//!
//! A thread follows the journal as it grows, writes `history.edn` and `history.txt`, and collects
//! what the timeline and the diagram of messages show. So a run ends without a pause for them,
//! however long it was. Both files have a limit on entries and bytes, since a run at full speed
//! writes a gigabyte a minute; the journal has all of them.

use std::fmt::Write as _;
use std::fs::File;
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use glomers_check::Operation;
use glomers_workbench::run::operation_record::RecordError;
use glomers_workbench::trace::EventKind;
use glomers_world::journal::JournalReader;

use crate::platform::threads::Worker;
use crate::report::pictures::messages::Messages;
use crate::report::pictures::timeline::Timeline;
use crate::store::run_directory::{RunDirectory, StoreError, files};

/// The default of `--history-limit`.
pub const DEFAULT_LIMIT: u64 = 1_000_000;

/// The mean size of an entry that the limit allows for. A read of a large set takes many times as
/// much, so the files may stop before they reach the limit on entries.
const BYTES_PER_ENTRY: u64 = 100;

/// How often new records of the journal are read.
const POLL: Duration = Duration::from_millis(100);
/// How much is written to a file at once, in bytes.
const WRITE_BYTES: usize = 256 << 10;

/// Why the history can't be written.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// A file can't be written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The journal can't be read back.
    #[error(transparent)]
    Record(#[from] RecordError),
}

/// What was collected from the journal of a run.
#[derive(Debug)]
pub(crate) struct Collected {
    pub(crate) timeline: Timeline,
    pub(crate) messages: Messages,
}

/// Follows the journal, on its own thread if the platform has threads.
pub(crate) struct HistoryFollower {
    directory: RunDirectory,
    is_complete: Arc<AtomicBool>,
    worker: Worker<Result<Follower, HistoryError>>,
}

impl HistoryFollower {
    /// Starts to follow a run's journal, which must already exist.
    pub(crate) fn start(directory: &RunDirectory, limit: u64) -> Self {
        let (directory, is_complete) = (directory.clone(), Arc::new(AtomicBool::new(false)));
        let (followed, end) = (directory.clone(), Arc::clone(&is_complete));
        let worker = Worker::start(move || {
            let mut follower = Follower::open(&followed, limit, Arc::clone(&end))?;
            follower.read_until(|| end.load(Ordering::Relaxed))?;
            Ok(follower)
        });
        Self { directory, is_complete, worker }
    }

    /// Reads the rest of the complete journal, and moves the files to their final names. The
    /// calling thread does this, since a busy machine may starve the low-priority one.
    pub(crate) fn finish(self) -> Result<Collected, HistoryError> {
        let Self { directory, is_complete, worker } = self;
        is_complete.store(true, Ordering::Relaxed);
        worker.wake();
        let mut collected = None;
        directory.replace(files::HISTORY_EDN, |_| {
            directory.replace(files::HISTORY_TEXT, |_| {
                collected = Some(worker.finish()?.finish()?);
                Ok::<(), HistoryError>(())
            })
        })?;
        Ok(collected.expect("without an error the journal has been read"))
    }
}

/// The position in the journal, and the results so far.
struct Follower {
    records: JournalReader<GrowingFile>,
    history: HistoryFiles,
    collected: Collected,
}

impl Follower {
    fn open(
        directory: &RunDirectory,
        limit: u64,
        is_complete: Arc<AtomicBool>,
    ) -> Result<Self, StoreError> {
        let path = directory.file(files::JOURNAL);
        let file = File::open(&path).map_err(|error| StoreError::new("open", &path, error))?;
        let [edn, text] =
            [files::HISTORY_EDN, files::HISTORY_TEXT].map(|name| directory.unfinished(name));
        Ok(Self {
            records: JournalReader::new(GrowingFile { file, is_complete }),
            history: HistoryFiles::create(&edn, &text, limit)?,
            collected: Collected { timeline: Timeline::new(), messages: Messages::new() },
        })
    }

    /// Reads until the journal ends, the files are full, or `is_enough` returns true.
    fn read_until(&mut self, is_enough: impl Fn() -> bool) -> Result<(), HistoryError> {
        while !self.history.is_full
            && !is_enough()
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

    fn finish(mut self) -> Result<Collected, HistoryError> {
        self.read_until(|| false)?;
        self.history.finish()?;
        Ok(self.collected)
    }
}

/// A file that is still being written: it ends only once it is complete.
struct GrowingFile {
    file: File,
    is_complete: Arc<AtomicBool>,
}

impl Read for GrowingFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            // Load the flag first, so that the read sees everything written before it was set.
            let was_complete = self.is_complete.load(Ordering::Relaxed);
            let count = self.file.read(buffer)?;
            if count > 0 || was_complete || buffer.is_empty() {
                return Ok(count);
            }
            thread::park_timeout(POLL);
        }
    }
}

/// `history.edn` and `history.txt`, written together.
struct HistoryFiles {
    edn: BufWriter<File>,
    text: BufWriter<File>,
    /// A buffer for the next line of `history.edn`.
    line: String,
    path: PathBuf,
    count: u64,
    limit: u64,
    /// How many more bytes of entries `history.edn` may hold. Those of `history.txt` are shorter.
    bytes_left: u64,
    /// Whether the files are truncated, and end with a comment that says so.
    is_full: bool,
}

impl HistoryFiles {
    fn create(edn: &Path, text: &Path, limit: u64) -> Result<Self, StoreError> {
        let create = |path: &Path| {
            File::create(path)
                .map(|file| BufWriter::with_capacity(WRITE_BYTES, file))
                .map_err(|error| StoreError::new("create", path, error))
        };
        let (path, edn, text) = (edn.to_owned(), create(edn)?, create(text)?);
        let bytes_left = limit.max(DEFAULT_LIMIT).saturating_mul(BYTES_PER_ENTRY);
        Ok(Self {
            edn,
            text,
            line: String::new(),
            path,
            count: 0,
            limit,
            bytes_left,
            is_full: false,
        })
    }

    fn write(&mut self, operation: &Operation) -> Result<(), StoreError> {
        self.line.clear();
        // Formatting in memory is faster than writing each piece of the line to the file.
        write!(self.line, "{operation}").expect("writing to a string can't fail");
        let bytes = self.line.len() as u64 + 1;
        self.is_full = self.count == self.limit || bytes > self.bytes_left;
        let text = if self.is_full {
            self.line = format!(
                "; Truncated after {} entries. The journal has the complete history: `glomers \
                 check` on the run's directory reads it, and --history-limit raises the limit.",
                self.count
            );
            self.line.clone()
        } else {
            self.count += 1;
            self.bytes_left -= bytes;
            operation.to_text_line()
        };
        let written =
            writeln!(self.edn, "{}", self.line).and_then(|()| writeln!(self.text, "{text}"));
        written.map_err(|error| StoreError::new("write", &self.path, error))
    }

    fn finish(mut self) -> Result<(), HistoryError> {
        let flushed = self.edn.flush().and_then(|()| self.text.flush());
        Ok(flushed.map_err(|error| StoreError::new("write", &self.path, error))?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_entries_reach_the_byte_limit_first() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let paths = ["edn", "text"].map(|name| scratch.path().join(name));
        let mut files = HistoryFiles::create(&paths[0], &paths[1], 100).expect("writable");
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
