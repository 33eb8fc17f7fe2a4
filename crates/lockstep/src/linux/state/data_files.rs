//! The files in which a program keeps its data: which of them it reads, and writes that fail.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::libc;
use nix::sys::stat::FileStat;

use super::request::Request;
use super::tree::Tree;
use crate::linux::kernel::procfs;
use crate::linux::models::machine::inodes::Volume;
use crate::linux::models::storage::DataFiles;

/// Records a read from the file with this status, whose descriptor is the call's first argument.
pub(crate) fn observe_read(tree: &mut Tree, request: &Request, status: &FileStat) {
    let key = (status.st_dev, status.st_ino);
    if status.st_size > 0
        && is_on_disk(tree, status)
        && !tree.storage.data_files.read.contains_key(&key)
        && let Ok(path) = procfs::file_path(request.tid(), request.int(0))
    {
        tree.storage.data_files.read.insert(key, OsStr::from_bytes(&path).into());
    }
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

fn is_on_disk(tree: &Tree, status: &FileStat) -> bool {
    let inode = tree.machine.as_ref().and_then(|it| it.inodes.get((status.st_dev, status.st_ino)));
    status.st_mode & libc::S_IFMT == libc::S_IFREG
        && inode.is_some_and(|inode| inode.volume == Volume::Disk)
}

impl Tree {
    pub(crate) fn files_read(&self) -> BTreeSet<PathBuf> {
        let directory = self.program.directory.as_ref().and_then(|it| it.canonicalize().ok());
        let Some(directory) = directory else { return BTreeSet::new() };
        let mappings = self.tasks.processes.values().filter_map(|it| procfs::mappings(it.tid).ok());
        let mapped = mappings.flatten().filter(|it| it.is_shared).map(|it| PathBuf::from(it.name));
        let paths = self.storage.data_files.read.values().cloned().chain(mapped);
        paths.filter_map(|path| path.strip_prefix(&directory).ok().map(Path::to_owned)).collect()
    }
}
