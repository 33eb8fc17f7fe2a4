//! Chooses the runs to delete: those that are too old, too many, or too large in total.

use std::time::Duration;
use std::{fmt, io};

use jiff::Timestamp;

use crate::run_directory::is_under_way;
use crate::{DeleteError, RunPath, Store};

/// The limits of a store. A run is deleted if it exceeds any of them; the newest runs are kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// The maximum time since a run began.
    pub max_age: Option<Duration>,
    /// The maximum number of runs.
    pub max_runs: Option<u64>,
    /// The maximum size of all runs on disk, in bytes.
    pub max_size_bytes: Option<u64>,
}

/// Why a run is deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// It began too long ago.
    Age,
    /// Enough newer ones are kept.
    Count,
    /// The newer ones use up the size limit.
    Size,
}

impl fmt::Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Age => "too old",
            Self::Count => "too many",
            Self::Size => "over the size limit",
        })
    }
}

/// A run that exceeds the limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expired {
    /// The run.
    pub run: RunPath,
    /// The limit that it exceeds.
    pub reason: Reason,
    /// Its size on disk, in bytes.
    pub size_bytes: u64,
}

impl Retention {
    /// Whether no limit is set.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The runs of a store to delete, the newest first. Runs in progress and runs that began at
    /// `kept_from` or later are kept, but count toward the limits. A directory that is not named
    /// like a run, such as a renamed one, is left alone.
    ///
    /// With a limit on the size, this visits every file of the store.
    pub fn expired(
        &self,
        store: &Store,
        now: Timestamp,
        kept_from: Option<Timestamp>,
    ) -> Vec<Expired> {
        let (mut count, mut total_bytes, mut is_full) = (0, 0, false);
        let is_kept = |started| kept_from.is_some_and(|from| started >= from);
        let mut expired = Vec::new();
        for run in store.runs() {
            let Some(started) = run.started() else { continue };
            let is_old = self.max_age.is_some_and(|age| {
                Duration::try_from(now.duration_since(started)).is_ok_and(|since| since > age)
            });
            let measured = self.max_size_bytes.map(|_| run.size_bytes());
            let size_bytes = measured.unwrap_or_default();
            // Once a run does not fit, all older runs are deleted too, even small ones.
            is_full |= self.max_size_bytes.is_some_and(|max| total_bytes + size_bytes > max);
            let reason = if is_old {
                Some(Reason::Age)
            } else if self.max_runs.is_some_and(|max| count >= max) {
                Some(Reason::Count)
            } else if is_full {
                Some(Reason::Size)
            } else {
                None
            };
            match reason {
                Some(reason) if !is_kept(started) && !is_under_way(&run.directory) => {
                    let size_bytes = measured.unwrap_or_else(|| run.size_bytes());
                    expired.push(Expired { run, reason, size_bytes });
                }
                _ => {
                    count += 1;
                    total_bytes += size_bytes;
                }
            }
        }
        expired
    }
}

/// The outcome of deleting runs.
#[derive(Debug, Default)]
pub struct Pruned {
    /// The runs that were deleted.
    pub deleted: Vec<Expired>,
    /// Those that could not be deleted, and why.
    pub failed: Vec<(Expired, DeleteError)>,
}

/// Deletes runs. A failure for one run does not stop the deletion of the others.
pub fn prune(store: &Store, expired: Vec<Expired>) -> Pruned {
    store.delete_remains();
    let mut pruned = Pruned::default();
    for expired in expired {
        match store.delete(&expired.run) {
            Ok(()) => pruned.deleted.push(expired),
            // Another process has pruned it in the meantime.
            Err(DeleteError::Io(error)) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => pruned.failed.push((expired, error)),
        }
    }
    pruned
}
