//! A machine of the program's own, and the faults of its disk.

use std::path::PathBuf;

use crate::folders::Folders;

/// A private machine for a program: the same in every run, and shared with no other program.
///
/// - Statistics are constants: memory and process statistics in `/proc`, `sysinfo`, `statfs` and
///   `getrusage`. Control groups are hidden, and `/proc` accepts the program's own process ids.
/// - System V objects and the files in `/dev/shm` are visible only to this program, and are removed
///   when it ends.
/// - What the program creates in `/tmp` and `/var/tmp` is its own. The real directories there stay
///   visible, and so do the real files, which are copied when the program changes them.
/// - These files, and those in the program's [directory](crate::Program::directory), have virtual
///   times and inode numbers. The seed determines the order of every directory's entries.
/// - With an [alias](Machine::alias), those files have the same paths in every run.
///
/// This needs no privileges and no namespaces, and it is not a sandbox. It costs a trap for each
/// system call that takes a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Machine {
    pub(crate) scratch: PathBuf,
    pub(crate) alias: Option<(PathBuf, PathBuf)>,
    pub(crate) temporary_files: Option<PathBuf>,
    pub(crate) append_only: Option<PathBuf>,
    pub(crate) folders: Folders,
}

impl Machine {
    /// A machine that keeps its temporary files in the directory `scratch`, which is used for
    /// nothing else. It is emptied when the program starts, and removed when the program ends.
    pub fn new(scratch: impl Into<PathBuf>) -> Machine {
        let (alias, temporary_files, append_only, folders) = Default::default();
        Machine { scratch: scratch.into(), alias, temporary_files, append_only, folders }
    }

    /// Keeps what the program creates in `/tmp` and `/var/tmp` in this directory, where a later
    /// start finds it again. A power failure affects it like the program's own directory, and the
    /// caller removes it. By default those files end with the program.
    #[must_use]
    pub fn temporary_files(mut self, directory: impl Into<PathBuf>) -> Machine {
        self.temporary_files = Some(directory.into());
        self
    }

    /// Makes every write to this file of the program's directory append, and ignores its
    /// truncation. The caller then finds all that was written during a step.
    #[must_use]
    pub fn append_only(mut self, name: impl Into<PathBuf>) -> Machine {
        self.append_only = Some(name.into());
        self
    }

    /// Makes the directory `real` appear at the path `visible`, as a bind mount would. `visible`
    /// should be an unused name in the root directory.
    #[must_use]
    pub fn alias(mut self, real: impl Into<PathBuf>, visible: impl Into<PathBuf>) -> Machine {
        self.alias = Some((real.into(), visible.into()));
        self
    }

    /// Sets what only the hosts of a cluster have.
    #[must_use]
    pub fn folders(mut self, folders: Folders) -> Machine {
        self.folders = folders;
        self
    }
}

/// How a program's disk handles syncs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum SyncMode {
    /// A sync returns after its [latency](crate::Program::sync_latency).
    #[default]
    Working,
    /// No sync returns until the mode changes, including those in progress.
    Stalled,
    /// A sync that begins makes nothing durable, and fails with `EIO` after its latency. Later
    /// syncs may skip its data, until the program writes it again.
    Failing,
}
