//! The history as text, written during the run.
//!
//! A thread follows the journal as it grows, writes `history.edn` and `history.txt`, and collects
//! what the timeline and the diagram of messages show. So a run ends without a pause for them,
//! however long it was.

mod follower;

use std::fs::File;
use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use glomers_platform::threads::Worker;
use glomers_run::operation_record::RecordError;
use glomers_store::run_directory::{RunDirectory, StoreError, files};

pub(crate) use self::follower::Collected;
pub use self::follower::DEFAULT_LIMIT;
use self::follower::{FollowError, Follower};

/// How often new records of the journal are read.
const POLL: Duration = Duration::from_millis(100);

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
            let mut follower = open(&followed, limit, Arc::clone(&end))?;
            follower.read_until(&end).map_err(|error| with_path(error, &followed))?;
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
                let result = worker.finish()?.finish();
                collected = Some(result.map_err(|error| with_path(error, &directory))?);
                Ok::<(), HistoryError>(())
            })
        })?;
        Ok(collected.expect("without an error the journal has been read"))
    }
}

fn open(
    directory: &RunDirectory,
    limit: u64,
    is_complete: Arc<AtomicBool>,
) -> Result<Follower, StoreError> {
    let path = directory.file(files::JOURNAL);
    let file = File::open(&path).map_err(|error| StoreError::new("open", &path, error))?;
    let create = |name| {
        let path = directory.unfinished(name);
        File::create_new(&path).map_err(|error| StoreError::new("create", &path, error))
    };
    let files = [create(files::HISTORY_EDN)?, create(files::HISTORY_TEXT)?];
    Ok(Follower::new(Box::new(GrowingFile { file, is_complete }), files, limit))
}

fn with_path(error: FollowError, directory: &RunDirectory) -> HistoryError {
    match error {
        FollowError::Write(error) => {
            StoreError::new("write", directory.unfinished(files::HISTORY_EDN), error).into()
        }
        FollowError::Record(error) => error.into(),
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
