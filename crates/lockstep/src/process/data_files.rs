//! The files in which a program keeps its data. Without a supervisor they are not observed.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::Process;
use crate::calls::Call;
use crate::data_files::{DiscardedFile, RecoveredFile};
#[cfg(supervisor)]
use crate::imp::Tree;

impl Process {
    /// Makes its files look as if it had done all its changes at its start. Its next start then
    /// depends only on what it has written, and not on when.
    pub fn backdate_files(&mut self) {
        #[cfg(supervisor)]
        self.leave_tape(Tree::backdate_files);
    }

    /// The files that it has recovered so far, in the order of their paths.
    pub fn recovered_files(&self) -> Vec<RecoveredFile> {
        #[cfg(supervisor)]
        return self.ask(Tree::recovered_files);
        #[cfg(not(supervisor))]
        Vec::new()
    }

    /// The files that it has discarded so far, in the same order. This looks at each of its files.
    pub fn discarded_files(&self) -> Vec<DiscardedFile> {
        #[cfg(supervisor)]
        return self.ask(Tree::discarded_files);
        #[cfg(not(supervisor))]
        Vec::new()
    }

    /// The files in its directory from which a program on a private machine has read data, or which
    /// it has mapped shared. The paths are relative.
    pub fn files_read(&self) -> BTreeSet<PathBuf> {
        #[cfg(supervisor)]
        return self.ask(Tree::files_read);
        #[cfg(not(supervisor))]
        BTreeSet::new()
    }

    /// How often it has created or changed a file.
    pub fn file_changes(&self) -> u64 {
        self.view.file_changes
    }

    /// Sets whether its next creation, rename, removal or resize of a file fails with `EIO`. That
    /// counts as a failed write.
    pub fn fail_change(&mut self, fails: bool) {
        self.call(Call::FailChange(fails));
    }

    /// Makes one write to its own files fail with `ENOSPC`: the one at this position from now on,
    /// counted from 1. 0 cancels that.
    pub fn fail_write(&mut self, position: u32) {
        self.call(Call::FailWrite(position));
    }

    /// How many writes have failed in that way.
    pub fn failed_writes(&self) -> u64 {
        self.view.failed_writes
    }
}
