//! The real machine's files on which the programs of this process have depended.
//!
//! The record is for the whole process, because a result also depends on the programs that prepared
//! its files. Only programs on a private machine contribute to it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::mem;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

static RECORD: Mutex<Record> =
    Mutex::new(Record { uses: BTreeMap::new(), new: BTreeSet::new(), has_all_lookups: false });

struct Record {
    /// The greatest use of each path. Strings compare faster than paths.
    uses: BTreeMap<OsString, Use>,
    /// The paths whose use has grown since the last [`take`].
    new: BTreeSet<OsString>,
    has_all_lookups: bool,
}

/// What a program has done with a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Use {
    /// It has only looked for the file, or queried its status.
    Lookup,
    /// It has opened the file or the directory for reading.
    Read,
    /// It has executed the file.
    Execution,
    /// The file is its output.
    Change,
}

/// Also records each path whose status a program only queries, which slows programs down. It
/// applies to those that start from now on.
pub fn record_all_lookups() {
    lock().has_all_lookups = true;
}

/// Whether [`record_all_lookups`] has been called.
pub fn has_all_lookups() -> bool {
    lock().has_all_lookups
}

/// Records a use of a path.
pub fn add(path: &Path, usage: Use) {
    let mut record = lock();
    let path = key(path);
    if record.uses.get(path).is_none_or(|known| *known < usage) {
        record.uses.insert(path.into(), usage);
        record.new.insert(path.into());
    }
}

/// Records that a program reads a path, if that is a real one which a program has looked up.
pub fn add_read(path: &Path) {
    if use_of(path) == Some(Use::Lookup) {
        add(path, Use::Read);
    }
}

/// The greatest use of a path so far.
pub fn use_of(path: &Path) -> Option<Use> {
    lock().uses.get(key(path)).copied()
}

/// The paths whose use has grown since the last call, whether or not they exist, except outputs.
pub fn take() -> Vec<PathBuf> {
    let mut record = lock();
    let new = mem::take(&mut record.new).into_iter();
    new.filter(|path| record.uses[path] != Use::Change).map(PathBuf::from).collect()
}

/// All paths whose greatest use is this one, whether or not they exist.
pub fn with_use(usage: Use) -> Vec<PathBuf> {
    lock().uses.iter().filter(|(_, known)| **known == usage).map(|(path, _)| path.into()).collect()
}

/// A path without a trailing `/` or `/.`.
fn key(path: &Path) -> &OsStr {
    path.components().as_path().as_os_str()
}

fn lock() -> MutexGuard<'static, Record> {
    RECORD.lock().unwrap_or_else(PoisonError::into_inner)
}
