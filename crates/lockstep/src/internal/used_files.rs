//! The real machine's files on which the programs of this process have depended.
//!
//! The record is for the whole process, because a result also depends on the programs that prepared
//! its files. Only programs on a private machine contribute to it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::mem;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

static RECORD: Mutex<Record> =
    Mutex::new(Record { uses: BTreeMap::new(), new: Vec::new(), has_all_lookups: false });

struct Record {
    /// The greatest use of each path. Strings compare faster than paths.
    uses: BTreeMap<OsString, Use>,
    new: Vec<PathBuf>,
    has_all_lookups: bool,
}

/// What a program has done with a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Use {
    /// It has read the file, or only looked for it.
    Lookup,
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
    if let Some(known) = record.uses.get_mut(path.as_os_str()) {
        *known = usage.max(*known);
    } else {
        record.uses.insert(path.into(), usage);
        record.new.push(path.to_owned());
    }
}

/// The paths that were first used since the last call, whether or not they exist, except outputs.
pub fn take() -> Vec<PathBuf> {
    let mut record = lock();
    let new = mem::take(&mut record.new).into_iter();
    new.filter(|path| record.uses[path.as_os_str()] != Use::Change).collect()
}

/// All paths whose greatest use is this one, whether or not they exist.
pub fn with_use(usage: Use) -> Vec<PathBuf> {
    lock().uses.iter().filter(|(_, known)| **known == usage).map(|(path, _)| path.into()).collect()
}

fn lock() -> MutexGuard<'static, Record> {
    RECORD.lock().unwrap_or_else(PoisonError::into_inner)
}
