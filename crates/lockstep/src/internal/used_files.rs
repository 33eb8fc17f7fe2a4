//! The real machine's files on which the programs of this process have depended.
//!
//! The record is for the whole process, because a result also depends on the programs that prepared
//! its files. Only programs on a private machine contribute to it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

static RECORD: OnceLock<Mutex<Record>> = OnceLock::new();

#[derive(Default)]
struct Record {
    /// For each path, whether a program has changed it.
    is_changed: BTreeMap<PathBuf, bool>,
    new: Vec<PathBuf>,
}

/// Records the files of all programs that start from now on.
pub fn start_recording() {
    RECORD.get_or_init(Mutex::default);
}

/// Whether files are recorded.
pub fn is_recording() -> bool {
    RECORD.get().is_some()
}

/// Records that a program has looked up a path, or is about to change it.
pub fn add(path: &Path, is_change: bool) {
    let Some(mut record) = lock() else { return };
    if let Some(is_changed) = record.is_changed.get_mut(path) {
        *is_changed |= is_change;
    } else {
        record.is_changed.insert(path.to_owned(), is_change);
        record.new.push(path.to_owned());
    }
}

/// The paths that were first used since the last call, whether or not they exist. A file that a
/// program has changed is its output, and is omitted.
pub fn take() -> Vec<PathBuf> {
    let Some(mut record) = lock() else { return Vec::new() };
    let Record { is_changed, new } = &mut *record;
    new.drain(..).filter(|path| !is_changed[path]).collect()
}

fn lock() -> Option<MutexGuard<'static, Record>> {
    Some(RECORD.get()?.lock().unwrap_or_else(PoisonError::into_inner))
}
