//! The directory of one run, and the links to the latest ones.
//!
//! ```text
//! store/latest                      -> the last run that ended
//! store/current                     -> the last run that began
//! store/<workload>/latest           -> the last run of that workload that ended
//! store/<workload>/<start time>/    a run
//! ```
//!
//! A run is a directory. Every report is read back from it, and the directory of an interrupted run
//! still opens.
//!
//! `run.json` is written before the first process starts, with the status `running`, and again at
//! the end. The workbench holds a lock on `jepsen.log` while it lives, so a run that is `running`
//! without a lock was killed; its journal is readable up to the last complete frame. The results
//! are written first, then the history and the pictures.

pub mod archive;
pub(crate) mod evidence;
pub mod facts;
pub mod journal;
pub mod log;
pub mod manifest;
pub mod reading;
#[cfg(any(test, feature = "samples"))]
pub mod samples;
pub mod stacks;
pub(crate) mod stored;
pub mod timeline;

use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{fs, io};

use glomers_platform::{atomic_file, system};
use jiff::Timestamp;
use jiff::fmt::strtime;
use jiff::tz::TimeZone;

/// The files of a run directory, by name.
pub mod files {
    /// What was run: the plan, the program, the command line, the version, and how it ended.
    pub const RUN: &str = "run.json";
    /// The fate of every message and every operation, in a single order.
    pub const JOURNAL: &str = "run.journal";
    /// The bytes that the hosts sent through sockets. They may hold passwords.
    pub const PAYLOADS: &str = "run.payloads";
    /// The stacks of the threads that sent requests or stalled: paths, lines and function names.
    pub const STACKS: &str = "stacks.json";
    /// The journal, payloads and logs of the same run without faults, if a test program failed.
    pub const WITHOUT_FAULTS: &str = "without-faults";
    /// For each host, the world's time in microseconds from which the times in its log count.
    /// Without an entry, that is zero.
    pub(crate) const LOG_CLOCK: &str = "log-clock.json";
    /// What the verdict was decided from.
    pub(crate) const FACTS: &str = "facts.json";
    /// Where the run's project was, and the files that its programs used.
    pub const PROJECT: &str = "project.json";
    /// The results map, as Maelstrom writes it.
    pub const RESULTS_EDN: &str = "results.edn";
    /// The same map as JSON.
    pub const RESULTS_JSON: &str = "results.json";
    /// The operations, one per line, as EDN.
    pub const HISTORY_EDN: &str = "history.edn";
    /// The operations, one per line, as columns.
    pub const HISTORY_TEXT: &str = "history.txt";
    /// The faults that were injected, as a script that replays them.
    pub const FAULTS: &str = "faults.txt";
    /// The file that describes the workload, if there is one.
    pub const WORKLOAD: &str = "workload.toml";
    /// When the failure of a shrunk run became inevitable. Only earlier versions wrote it.
    pub const INEVITABLE: &str = "inevitable.json";
    /// The output of `glomers replay --node`: the node's log, or its input lines.
    pub const REPLAY: &str = "replay";
    /// The log of the workbench, as on the terminal.
    pub const LOG: &str = "jepsen.log";
    /// What each node printed to stderr: `<id>.log`.
    pub const NODE_LOGS: &str = "node-logs";
    /// The messages as a diagram.
    pub const MESSAGES: &str = "messages.svg";
    /// The operations as bars.
    pub const TIMELINE: &str = "timeline.html";
    /// The page of the run as one file, which needs no server.
    pub const REPORT: &str = "report.html";
}

/// Why the store can't hold a run.
#[derive(Debug, thiserror::Error)]
#[error("can't {action} {}: {source}. Check that the directory is writable and the disk is not \
    full, or choose another directory with --store DIR.", path.display())]
pub struct StoreError {
    action: &'static str,
    path: PathBuf,
    source: io::Error,
}

impl StoreError {
    /// An error while doing `action` to `path`.
    pub fn new(action: &'static str, path: impl Into<PathBuf>, source: io::Error) -> Self {
        Self { action, path: path.into(), source }
    }
}

/// The directory of a run in progress.
#[derive(Debug, Clone)]
pub struct RunDirectory {
    store: PathBuf,
    workload: String,
    path: PathBuf,
    started: Timestamp,
}

impl RunDirectory {
    /// Creates a new directory below `store` and points `store/current` at it.
    ///
    /// # Errors
    /// When the store can't be written.
    pub fn create(store: &Path, workload: &str, started: Timestamp) -> Result<Self, StoreError> {
        let of_workload = store.join(workload);
        fs::create_dir_all(&of_workload)
            .map_err(|error| StoreError::new("create", &of_workload, error))?;
        let store =
            system::canonical(store).map_err(|error| StoreError::new("open", store, error))?;
        let mut started = started;
        let path = loop {
            let path = store.join(workload).join(directory_name(started));
            match fs::create_dir(&path) {
                Ok(()) => break path,
                // Two runs began in the same millisecond: this one takes the next.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                    started += jiff::SignedDuration::from_millis(1);
                }
                Err(error) => return Err(StoreError::new("create", &path, error)),
            }
        };
        let logs = path.join(files::NODE_LOGS);
        fs::create_dir(&logs).map_err(|error| StoreError::new("create", &logs, error))?;
        let directory = Self { store, workload: workload.to_owned(), path, started };
        directory.link("current")?;
        Ok(directory)
    }

    /// The absolute path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// When the run began.
    pub fn started(&self) -> Timestamp {
        self.started
    }

    /// The path of one of its files.
    pub fn file(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// The log of a node's stderr.
    pub fn node_log(&self, node: &str) -> PathBuf {
        self.path.join(files::NODE_LOGS).join(format!("{node}.log"))
    }

    /// Writes one of its files atomically: if the disk is full, the file stays as it was.
    ///
    /// # Errors
    /// When it can't be written, such as on a full disk.
    pub fn write(&self, name: &str, contents: impl AsRef<[u8]>) -> Result<(), StoreError> {
        let path = self.file(name);
        atomic_file::store(&path, contents).map_err(|error| StoreError::new("write", path, error))
    }

    /// The temporary path at which a file is written until it is complete.
    pub fn unfinished(&self, name: &str) -> PathBuf {
        self.file(&format!("{name}.new"))
    }

    /// Lets `write` write a temporary file, and renames it: a reader finds the complete file or
    /// none.
    ///
    /// # Errors
    /// If `write` fails, or the file can't be renamed.
    pub fn replace<E: From<StoreError>>(
        &self,
        name: &str,
        write: impl FnOnce(&Path) -> Result<(), E>,
    ) -> Result<(), E> {
        let (path, beside) = (self.file(name), self.unfinished(name));
        let written = write(&beside).and_then(|()| {
            fs::rename(&beside, &path)
                .map_err(|error| StoreError::new("write", &path, error).into())
        });
        if written.is_err() {
            let _ = fs::remove_file(&beside);
        }
        written
    }

    /// Points `store/latest` and `store/<workload>/latest` at this run, which has ended.
    ///
    /// # Errors
    /// When the links can't be written.
    pub fn mark_latest(&self) -> Result<(), StoreError> {
        self.link("latest")?;
        self.link(&format!("{}/latest", self.workload))
    }

    /// Points all links to a finished run again, after later runs have taken them.
    pub fn relink(&self) -> Result<(), StoreError> {
        self.link("current")?;
        self.mark_latest()
    }

    /// The directory that [`create`](Self::create) has made at this path.
    pub fn at(path: &Path) -> Option<Self> {
        let of_workload = path.parent()?;
        Some(Self {
            store: of_workload.parent()?.to_owned(),
            workload: of_workload.file_name()?.to_str()?.to_owned(),
            path: path.to_owned(),
            started: start_of(path.file_name()?.to_str()?)?,
        })
    }

    /// Replaces a link atomically, so that a reader never finds it missing.
    fn link(&self, name: &str) -> Result<(), StoreError> {
        let link = self.store.join(name);
        let run = self.path.file_name().expect("a run directory has a name");
        let target = if name.contains('/') {
            PathBuf::from(run)
        } else {
            Path::new(&self.workload).join(run)
        };
        replace_link(&link, &target).map_err(|error| StoreError::new("link", link, error))
    }
}

/// Creates or replaces a link atomically.
pub(crate) fn replace_link(link: &Path, target: &Path) -> io::Result<()> {
    // The threads of a process share the temporary name.
    static NAME_IN_USE: Mutex<()> = Mutex::new(());
    let _guard = NAME_IN_USE.lock().unwrap_or_else(PoisonError::into_inner);

    let mut beside = link.as_os_str().to_owned();
    beside.push(format!(".{}", system::process_id()));
    let beside = PathBuf::from(beside);
    let _ = fs::remove_file(&beside);
    system::link(target, &beside).and_then(|()| fs::rename(&beside, link))
}

/// Whether the run in this directory is still in progress. Its workbench holds a lock on the log
/// until it ends or is killed.
pub fn is_under_way(directory: &Path) -> bool {
    let Ok(log) = reading::open_regular(&directory.join(files::LOG)) else { return false };
    system::lock_shared(log).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
}

/// The name of a run's directory, from its start time in UTC: `20261122T082841.127Z`.
const NAME_FORMAT: &str = "%Y%m%dT%H%M%S.%3fZ";

fn directory_name(started: Timestamp) -> String {
    strtime::format(NAME_FORMAT, &started.to_zoned(TimeZone::UTC))
        .expect("a fixed format of a valid time")
}

/// Parses a run's start time from its directory name. `None` if it is not the name of a run.
pub(crate) fn start_of(name: &str) -> Option<Timestamp> {
    let time = strtime::parse(NAME_FORMAT, name).ok()?.to_datetime().ok()?;
    time.to_zoned(TimeZone::UTC).ok().map(|zoned| zoned.timestamp())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timestamp() -> Timestamp {
        "2026-11-22T08:28:41.127Z".parse().expect("a valid time")
    }

    #[test]
    fn a_run_has_its_directory_and_its_links() {
        let store = tempfile::tempdir().expect("a scratch directory");
        let run = RunDirectory::create(store.path(), "echo", timestamp()).expect("writable");
        assert!(run.path().ends_with("echo/20261122T082841.127Z"));
        assert_eq!(start_of("20261122T082841.127Z"), Some(timestamp()));
        assert_eq!(start_of("notes"), None);
        let link = |name: &str| fs::read_link(store.path().join(name));
        assert_eq!(link("current").expect("linked"), Path::new("echo/20261122T082841.127Z"));
        assert!(link("latest").is_err(), "the run has not ended");
        run.mark_latest().expect("writable");
        run.mark_latest().expect("links are replaced");
        assert_eq!(link("latest").expect("linked"), Path::new("echo/20261122T082841.127Z"));
        assert_eq!(link("echo/latest").expect("linked"), Path::new("20261122T082841.127Z"));
        assert!(store.path().join("echo/latest/node-logs").is_dir());
    }

    #[test]
    fn two_runs_of_one_millisecond_do_not_share_a_directory() {
        let store = tempfile::tempdir().expect("a scratch directory");
        let first = RunDirectory::create(store.path(), "echo", timestamp()).expect("writable");
        let second = RunDirectory::create(store.path(), "echo", timestamp()).expect("writable");
        assert_ne!(first.path(), second.path());
    }

    #[test]
    fn a_store_that_is_a_file_is_an_error_with_its_path() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let file = scratch.path().join("store");
        fs::write(&file, "").expect("writable");
        let error =
            RunDirectory::create(&file, "echo", timestamp()).expect_err("a file can't hold runs");
        let text = error.to_string();
        assert!(text.contains("store/echo") && text.contains("--store DIR"), "{text}");
    }
}
