//! The files in which a program keeps its data. Without a supervisor they are not observed.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::Process;
use crate::internal::data_files::{DiscardedFile, FailingDisk, RecoveredFile, Recovering};

impl Recovering for Process {
    fn recovered_files(&self) -> Vec<RecoveredFile> {
        #[cfg(supervisor)]
        return self.tree.recovered_files();
        #[cfg(not(supervisor))]
        Vec::new()
    }

    fn discarded_files(&self) -> Vec<DiscardedFile> {
        #[cfg(supervisor)]
        return self.tree.discarded_files();
        #[cfg(not(supervisor))]
        Vec::new()
    }

    fn file_changes(&self) -> u64 {
        #[cfg(supervisor)]
        return self.tree.machine.as_ref().map_or(0, |machine| machine.inodes.changes);
        #[cfg(not(supervisor))]
        0
    }
}

impl FailingDisk for Process {
    #[cfg(supervisor)]
    fn fail_change(&mut self, fails: bool) {
        self.tree.storage.data_files.fails_change = fails;
    }

    #[cfg(not(supervisor))]
    fn fail_change(&mut self, _fails: bool) {}
}

#[cfg(supervisor)]
#[doc(hidden)]
impl Process {
    /// The files in its directory from which a program on a private machine has read data, or which
    /// it has mapped shared. The paths are relative.
    pub fn files_read(&self) -> BTreeSet<PathBuf> {
        self.tree.files_read()
    }

    /// Makes one write to its own files fail with `ENOSPC`: the one at this position from now on,
    /// counted from 1. 0 cancels that.
    pub fn fail_write(&mut self, position: u32) {
        self.tree.storage.data_files.failing_write = position;
    }

    /// How many writes have failed in that way.
    pub fn failed_writes(&self) -> u64 {
        self.tree.storage.data_files.failed_writes
    }
}

#[cfg(not(supervisor))]
#[doc(hidden)]
impl Process {
    pub fn files_read(&self) -> BTreeSet<PathBuf> {
        BTreeSet::new()
    }

    pub fn fail_write(&mut self, _position: u32) {}

    pub fn failed_writes(&self) -> u64 {
        0
    }
}
