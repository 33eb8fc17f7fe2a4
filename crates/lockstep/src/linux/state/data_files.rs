//! The files in which a program keeps its data: which of them it reads, and writes that fail.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::libc;
use nix::sys::stat::{FileStat, stat};

use super::request::Request;
use super::tree::Tree;
use crate::internal::data_files::RecoveredFile;
use crate::linux::kernel::procfs;
use crate::linux::models::machine::inodes::Volume;
use crate::linux::models::machine::paths::as_path;
use crate::linux::models::storage::DataFiles;

/// How many reads take no shortcut after a file was opened. An open file is no proof of a read:
/// many programs open their logs for reading and writing.
const WATCHED_READS: u32 = 64;

/// Makes sure that the first read from the file at this real path is observed.
pub(crate) fn expect_read(tree: &mut Tree, path: &Path) {
    if stat(path).is_ok_and(|status| is_unread(tree, &status)) {
        tree.storage.data_files.watched_reads = WATCHED_READS;
    }
}

/// Records a read from the file with this status, whose descriptor is the call's first argument.
pub(crate) fn observe_read(tree: &mut Tree, request: &Request, status: &FileStat) {
    if let Some(machine) = tree.machine.as_mut().filter(|_| status.st_size > 0) {
        machine.outside.read_open_file((status.st_dev, status.st_ino));
    }
    let watched_reads = &mut tree.storage.data_files.watched_reads;
    *watched_reads = watched_reads.saturating_sub(1);
    if is_unread(tree, status)
        && let Ok(path) = procfs::file_path(request.tid(), request.int(0))
    {
        let read = (OsStr::from_bytes(&path).into(), age_at_start(tree, status));
        tree.storage.data_files.read.insert((status.st_dev, status.st_ino), read);
    }
}

fn is_unread(tree: &Tree, status: &FileStat) -> bool {
    status.st_size > 0
        && is_on_disk(tree, status)
        && !tree.storage.data_files.read.contains_key(&(status.st_dev, status.st_ino))
}

fn age_at_start(tree: &Tree, status: &FileStat) -> Option<Duration> {
    let started_ns = tree.storage.data_files.started_ns?;
    tree.machine.as_ref()?.inodes.age_at_start((status.st_dev, status.st_ino), started_ns)
}

/// Counts such a write, and returns whether it fails. The program's log and its file of assertions
/// don't count.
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

/// Whether it is a regular file of the program's own, in any of its folders.
fn is_on_disk(tree: &Tree, status: &FileStat) -> bool {
    let inode = tree.machine.as_ref().and_then(|it| it.inodes.get((status.st_dev, status.st_ino)));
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
        files.map(|(path, age)| RecoveredFile { path: self.visible(path), age }).collect()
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
