//! The times of a project's unchanged files. The real ones depend on when it was checked out.
//!
//! One time for all files would keep `make` from rebuilding anything. So the files keep their
//! order, but are only nanoseconds apart. Files that were written in one *burst*, as by a checkout,
//! have the same time, because their order is an accident.
//!
//! A program that uses the nanoseconds, as some ETags do, still depends on the order of the user's
//! edits. Files keep their real times outside the project, in a very large project, and for the
//! nodes of `--bin`, whose changes to the project outlast the run.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use super::inodes::nanoseconds;
use super::lock;
use super::paths::{below, bytes};
use crate::folders::{Checkout, REPOSITORY, is_result};

/// A longer pause ends a burst. Editing a source after its build takes longer than this.
const MAX_PAUSE_NS: i128 = 50_000_000;
/// Reading the times of this many files takes a few seconds.
const MAX_FILES: usize = 500_000;

/// The first and the last real time of each burst, in order.
type Bursts = Arc<[[i128; 2]]>;

/// Times are in nanoseconds since 1970.
#[derive(Debug, Clone)]
pub(crate) struct FileTimes {
    pub(super) root: Vec<u8>,
    /// The virtual time of a file that is older than all bursts.
    earliest: i128,
    bursts: Bursts,
}

impl FileTimes {
    /// Reads the real times, once for this process. `None` if there are too many files.
    pub(super) fn of(Checkout { root, unix_time_ns }: &Checkout) -> Option<FileTimes> {
        static KNOWN: Mutex<BTreeMap<PathBuf, Option<Bursts>>> = Mutex::new(BTreeMap::new());
        let read = || modification_times(root).map(bursts);
        let bursts = lock(&KNOWN).entry(root.clone()).or_insert_with(read).clone()?;
        Some(FileTimes { root: bytes(root), earliest: (*unix_time_ns).into(), bursts })
    }

    pub(crate) fn covers(&self, path: &[u8]) -> bool {
        below(path, &self.root).is_some()
    }

    /// The time of a file with this real modification time. Each pause has a time of its own too,
    /// for files that were not read.
    pub(crate) fn virtual_time(&self, modified: i128) -> i128 {
        let begun = self.bursts.partition_point(|&[first, _]| first <= modified);
        let ended = self.bursts.partition_point(|&[_, last]| last < modified);
        self.earliest + (begun + ended) as i128
    }
}

/// Omits directories, whose times change with each temporary file, and the files of Git and of
/// earlier runs.
fn modification_times(root: &Path) -> Option<Vec<i128>> {
    let (mut times, mut directories) = (Vec::new(), vec![root.to_owned()]);
    while let Some(directory) = directories.pop() {
        for entry in directory.read_dir().into_iter().flatten().flatten() {
            let path = entry.path();
            match entry.metadata() {
                _ if path.ends_with(REPOSITORY) || is_result(&path) => {}
                Ok(file) if file.is_dir() => directories.push(path),
                Ok(file) => times.push(nanoseconds(file.mtime(), file.mtime_nsec())),
                Err(_) => {}
            }
        }
        if times.len() > MAX_FILES {
            return None;
        }
    }
    Some(times)
}

fn bursts(mut times: Vec<i128>) -> Bursts {
    times.sort_unstable();
    let bursts = times.chunk_by(|earlier, later| later - earlier <= MAX_PAUSE_NS);
    bursts.map(|burst| [burst[0], burst[burst.len() - 1]]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_order_of_bursts_remains() {
        let ns = |ms: i128| ms * 1_000_000;
        let bursts = bursts([9000, 1000, 1080, 1040].map(ns).into());
        let times = FileTimes { root: Vec::new(), earliest: 100, bursts };
        let seen = [0, 1000, 1080, 5000, 9000, 9001].map(|ms| times.virtual_time(ns(ms)));
        assert_eq!(seen, [100, 101, 101, 102, 103, 104]);
    }
}
