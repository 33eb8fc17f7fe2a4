//! The files in which a program keeps its data: which it reads or discards, and changes that fail.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::{FileStat, stat};

use super::request::Request;
use super::tree::Tree;
use crate::data_files::{DiscardedFile, RecoveredFile};
use crate::linux::kernel::procfs;
use crate::linux::models::handle::FileKey;
use crate::linux::models::machine::inodes::Volume;
use crate::linux::models::machine::paths::as_path;
use crate::linux::models::storage::DataFiles;

/// Makes sure that the first read from the file at this real path is observed, however late it
/// comes. An open file is no proof of a read: many programs open their logs for reading and
/// writing.
pub(crate) fn expect_read(tree: &mut Tree, path: &Path, is_read_only: bool) {
    if let Ok(status) = stat(path)
        && is_unread(tree, &status)
    {
        tree.storage.data_files.awaiting_read.insert(key(&status));
    }
    if is_read_only && tree.machine.as_ref().is_some_and(|machine| machine.inodes.had_data_at(path))
    {
        tree.storage.data_files.read_attempts.insert(path.to_owned());
    }
}

/// Stops waiting for a read from a file that the program has created, and now writes. It has
/// nothing to recover from that file, and the wait slows all its reads.
pub(crate) fn observe_write(tree: &mut Tree, status: &FileStat) {
    if age_at_start(tree, status).is_none() {
        tree.storage.data_files.awaiting_read.remove(&key(status));
    }
}

/// Records a read from the file with this status, whose descriptor is the call's first argument.
pub(crate) fn observe_read(tree: &mut Tree, request: &Request, status: &FileStat) {
    if let Some(machine) = tree.machine.as_mut().filter(|_| status.st_size > 0) {
        machine.outside.read_open_file(key(status));
    }
    tree.storage.data_files.awaiting_read.remove(&key(status));
    if is_unread(tree, status)
        && let Ok(path) = procfs::file_path(request.tid(), request.int(0))
    {
        let read = (OsStr::from_bytes(&path).into(), age_at_start(tree, status));
        tree.storage.data_files.read.insert(key(status), read);
    }
}

fn key(status: &FileStat) -> FileKey {
    (status.st_dev, status.st_ino)
}

/// Whether a read from this file would be the first attempt to get its data.
fn is_unread(tree: &Tree, status: &FileStat) -> bool {
    let is_emptied =
        tree.machine.as_ref().is_some_and(|machine| machine.inodes.is_emptied(key(status)));
    (status.st_size > 0 || is_emptied)
        && is_on_disk(tree, status)
        && !tree.storage.data_files.read.contains_key(&key(status))
}

fn age_at_start(tree: &Tree, status: &FileStat) -> Option<Duration> {
    let started_ns = tree.storage.data_files.started_ns?;
    tree.machine.as_ref()?.inodes.age_at_start(key(status), started_ns)
}

/// Counts a write, and returns whether it fails. The program's log and its file of assertions don't
/// count.
pub(crate) fn fails_write(tree: &mut Tree, request: &Request, status: &FileStat) -> bool {
    let is_reported = || {
        let path = procfs::file_path(request.tid(), request.int(0)).unwrap_or_default();
        request.int(0) <= libc::STDERR_FILENO
            || tree.machine.as_ref().is_some_and(|machine| machine.is_append_only(&path))
    };
    if tree.storage.data_files.failing_write == 0 || !is_on_disk(tree, status) || is_reported() {
        return false;
    }
    let DataFiles { failing_write, failed_writes, .. } = &mut tree.storage.data_files;
    *failing_write -= 1;
    *failed_writes += u64::from(*failing_write == 0);
    *failing_write == 0
}

/// Fails a call that creates, renames, removes, resizes or copies into one of the program's files,
/// if a fault waits for such a call.
pub(crate) fn check_change(tree: &mut Tree, real: &[u8]) -> Result<(), Errno> {
    let DataFiles { fails_change, failed_writes, .. } = &mut tree.storage.data_files;
    let Some(machine) = tree.machine.as_ref().filter(|_| *fails_change) else { return Ok(()) };
    let parent = as_path(real).parent().and_then(|parent| stat(parent).ok());
    let parent = parent.and_then(|status| machine.inodes.get(key(&status)));
    if parent.is_none_or(|it| it.volume == Volume::SharedMemory) || machine.is_append_only(real) {
        return Ok(());
    }
    (*fails_change, *failed_writes) = (false, *failed_writes + 1);
    Err(Errno::EIO)
}

/// Whether it is a regular file of the program's own, in any of its folders.
fn is_on_disk(tree: &Tree, status: &FileStat) -> bool {
    let inode = tree.machine.as_ref().and_then(|it| it.inodes.get(key(status)));
    status.st_mode & libc::S_IFMT == libc::S_IFREG
        && inode.is_some_and(|inode| inode.volume != Volume::SharedMemory)
}

impl Tree {
    /// Reports the foreign state that the program has seen. Call it once that can have an effect:
    /// until the program's first output, it may only be a toolchain's.
    pub(crate) fn report_outside_state(&mut self) {
        let findings = self.machine.as_mut().map(|machine| machine.outside.take_findings());
        findings.into_iter().flatten().for_each(|notice| self.notice(notice));
    }

    pub(crate) fn backdate_files(&mut self) {
        if let (Some(machine), Some(started_ns)) =
            (&mut self.machine, self.storage.data_files.started_ns)
        {
            machine.inodes.backdate(started_ns..=self.clock.unix_time_ns());
        }
    }

    pub(crate) fn files_read(&self) -> BTreeSet<PathBuf> {
        let read = self.storage.data_files.read.values().map(|(path, _)| path.clone());
        read.chain(self.mapped_files()).filter_map(|path| self.in_directory(&path)).collect()
    }

    pub(crate) fn recovered_files(&self) -> Vec<RecoveredFile> {
        let read = self.storage.data_files.read.values();
        let read = read.filter_map(|(path, age)| Some((path.clone(), Some((*age)?))));
        let mapped = self.mapped_files().filter(|path| {
            stat(path).is_ok_and(|it| is_on_disk(self, &it) && age_at_start(self, &it).is_some())
        });
        let files = read.chain(mapped.map(|path| (path, None)));
        let describe = |(path, age): (PathBuf, _)| {
            let has_unsynced_writes = self.has_written(&path) && !self.has_synced_file(&path);
            RecoveredFile { path: self.visible(path), age, has_unsynced_writes }
        };
        let mut files = Vec::from_iter(files.map(describe));
        files.sort_by(|one, other| one.path.cmp(&other.path));
        files
    }

    pub(crate) fn discarded_files(&self) -> Vec<DiscardedFile> {
        let DataFiles { started_ns, read_attempts, .. } = &self.storage.data_files;
        let (Some(machine), Some(started_ns)) = (&self.machine, *started_ns) else {
            return Vec::new();
        };
        let describe = |(path, age): (&Path, _)| DiscardedFile {
            path: self.visible(path.to_owned()),
            age,
            has_read_attempt: read_attempts.contains(path),
            is_synced: self.has_synced_file(path),
        };
        let mut files =
            Vec::from_iter(machine.inodes.discarded(started_ns).into_iter().map(describe));
        files.sort_by(|one, other| one.path.cmp(&other.path));
        files
    }

    fn has_written(&self, real: &Path) -> bool {
        let (Some(machine), Ok(status)) = (&self.machine, stat(real)) else { return false };
        let times = machine.inodes.get(key(&status)).zip(self.storage.data_files.started_ns);
        times.is_some_and(|(inode, started_ns)| inode.modified >= i128::from(started_ns))
    }

    fn has_synced_file(&self, real: &Path) -> bool {
        let (Some(machine), Ok(status)) = (&self.machine, stat(real)) else { return false };
        machine.inodes.is_synced(key(&status))
    }

    fn mapped_files(&self) -> impl Iterator<Item = PathBuf> {
        let mappings = self.tasks.processes.values().filter_map(|it| procfs::mappings(it.tid).ok());
        mappings.flatten().filter(|it| it.is_shared).map(|it| PathBuf::from(it.name))
    }

    fn in_directory(&self, real: &Path) -> Option<PathBuf> {
        let directory = self.program.directory.as_ref()?.canonicalize().ok()?;
        real.strip_prefix(directory).ok().map(Path::to_owned)
    }

    fn visible(&self, real: PathBuf) -> PathBuf {
        let mounted = || self.machine.as_ref()?.paths.visible(real.as_os_str().as_bytes());
        self.in_directory(&real).or_else(|| Some(as_path(&mounted()?).to_owned())).unwrap_or(real)
    }
}
