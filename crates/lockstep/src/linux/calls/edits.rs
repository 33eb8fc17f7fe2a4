//! Tells the models of the machine and of the disk that a call is about to change a regular file.

use std::ops::Range;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::sys::stat::{FileStat, fstat};
use nix::unistd::{Whence, lseek};

use crate::linux::kernel::Result;
use crate::linux::models::disk::Edit;
use crate::linux::models::machine::outside::is_cache;
use crate::linux::models::machine::paths::{PROCESSES, below};
use crate::linux::state::request::Request;
use crate::linux::state::syncs::track;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// A write to a regular file.
pub(super) struct Write {
    pub(super) descriptor: i32,
    /// `None` for the descriptor's own position.
    pub(super) offset: Option<u64>,
    /// The most that it writes.
    pub(super) length: u64,
    /// As for `pwritev2`.
    pub(super) flags: i32,
}

/// What a program does with a file that is not on its disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Use {
    Change,
    Sync,
}

impl Write {
    /// Whether [`announce`](Self::announce) is needed.
    pub(super) fn matters(&self, tree: &Tree) -> bool {
        tree.storage.is_tracked() || tree.storage.has_synchronous_files || self.has_sync_flag()
    }

    /// Returns the offset of the write, and whether it is also a sync of what it writes. `file` is
    /// a copy of the descriptor.
    pub(super) fn announce(
        &self,
        tree: &mut Tree,
        request: &Request,
        file: &OwnedFd,
    ) -> Result<(u64, bool)> {
        let (offset, mode) = self.position(file)?;
        let edit = Edit::Write(range_at(offset, self.length));
        announce(tree, &descriptor_path(request, self.descriptor), edit);
        // `O_SYNC` includes the bit of `O_DSYNC`.
        Ok((offset, mode.contains(OFlag::O_DSYNC) || self.has_sync_flag()))
    }

    /// Its offset, and the flags of the open file.
    pub(super) fn position(&self, file: &OwnedFd) -> Result<(u64, OFlag)> {
        let mode = OFlag::from_bits_retain(fcntl(file, FcntlArg::F_GETFL)?);
        let appends = mode.contains(OFlag::O_APPEND) && self.flags & libc::RWF_NOAPPEND == 0
            || self.flags & libc::RWF_APPEND != 0;
        let offset = match self.offset {
            _ if appends => fstat(file)?.st_size as u64,
            Some(offset) => offset,
            // Some files in `/proc` have no position.
            None => lseek(file, 0, Whence::SeekCur).unwrap_or(0) as u64,
        };
        Ok((offset, mode))
    }

    fn has_sync_flag(&self) -> bool {
        self.flags & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0
    }
}

pub(super) fn range_at(offset: u64, length: u64) -> Range<u64> {
    offset..offset.saturating_add(length)
}

/// A path by which the supervisor reaches the file of a thread's descriptor.
pub(super) fn descriptor_path(request: &Request, descriptor: i32) -> PathBuf {
    format!("/proc/{}/fd/{descriptor}", request.tid()).into()
}

/// Sets the virtual time of a file, which may need this many more bytes of the real disk.
pub(super) fn modify(tree: &mut Tree, file: &FileStat, bytes: u64) {
    if let Some(machine) = &mut tree.machine
        && machine.inodes.modify((file.st_dev, file.st_ino), tree.clock.unix_time_ns())
        && !machine.has_room_for(bytes)
    {
        tree.notice(Notice::HostDiskFull);
    }
}

/// Lets the model of the disk save what an edit overwrites.
pub(super) fn announce(tree: &mut Tree, path: &Path, edit: Edit) {
    if let Some(Some(outside)) = track(tree, |disk| disk.before_edit(path, edit)) {
        report_outside(tree, &outside, Use::Change);
    }
}

/// Reports a regular file that is not on the program's disk, if it may hold data that a power
/// failure should affect. A cache does only if the program syncs it.
pub(super) fn report_outside(tree: &mut Tree, real: &Path, usage: Use) {
    let Some(machine) = &tree.machine else { return };
    let real = real.as_os_str().as_bytes();
    let private = machine.paths.visible(real);
    let path = private.as_deref().unwrap_or(real);
    let is_in = |directories: &[&[u8]]| directories.iter().any(|it| below(path, it).is_some());
    let name = String::from_utf8_lossy(path);
    let is_harmless = is_in(&[PROCESSES, b"/sys", b"/dev"])
        || machine.is_in_volume(real)
        || usage == Use::Change && is_cache(path);
    if !is_harmless {
        tree.notice(Notice::DataOutside { path: name.escape_debug().to_string() });
    }
}
