//! The files in which a program keeps its data. Without a supervisor they are not observed.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::Process;
use crate::data_files::{DiscardedFile, RecoveredFile};

impl Process {
    /// The files that it has recovered so far, in no particular order.
    pub fn recovered_files(&self) -> Vec<RecoveredFile> {
        #[cfg(supervisor)]
        return self.tree.recovered_files();
        #[cfg(not(supervisor))]
        Vec::new()
    }

    /// The files that it has discarded so far. This looks at each of its files.
    pub fn discarded_files(&self) -> Vec<DiscardedFile> {
        #[cfg(supervisor)]
        return self.tree.discarded_files();
        #[cfg(not(supervisor))]
        Vec::new()
    }

    /// How often it has created or changed a file.
    pub fn file_changes(&self) -> u64 {
        #[cfg(supervisor)]
        return self.tree.machine.as_ref().map_or(0, |machine| machine.inodes.changes);
        #[cfg(not(supervisor))]
        0
    }

    /// Sets whether its next creation, rename, removal or resize of a file fails with `EIO`. That
    /// counts as a failed write.
    #[cfg(supervisor)]
    pub fn fail_change(&mut self, fails: bool) {
        self.tree.storage.data_files.fails_change = fails;
    }

    /// Does nothing without a supervisor.
    #[cfg(not(supervisor))]
    pub fn fail_change(&mut self, _fails: bool) {}
}

#[cfg(supervisor)]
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
#[expect(missing_docs, reason = "stubs of the methods above")]
impl Process {
    pub fn files_read(&self) -> BTreeSet<PathBuf> {
        BTreeSet::new()
    }

    pub fn fail_write(&mut self, _position: u32) {}

    pub fn failed_writes(&self) -> u64 {
        0
    }
}
