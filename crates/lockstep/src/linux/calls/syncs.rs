//! Calls that make files durable. The thread waits in virtual time.

use std::fs;
use std::ops::Range;
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use nix::sys::stat::{FileStat, fstat};

use super::edits::{Use, descriptor_path, report_outside};
use super::lookup::own_descriptor;
use crate::linux::kernel::{Result, procfs};
use crate::linux::models::disk::{Scope, WHOLE_FILE};
use crate::linux::models::handle::{FileKey, key_of};
use crate::linux::models::storage::Waiter;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::syncs::{begin, track};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait};
use crate::machine::SyncMode;

/// `fsync` and `fdatasync`.
pub(super) fn sync_file(tree: &mut Tree, request: &mut Request) -> Outcome {
    let descriptor = request.int(0);
    if !is_syncable(&tree.tasks.copy(request, descriptor)?)? {
        return Ok(Action::Execute);
    }
    // The new entries of a directory may be in a copy that was made after it had been opened.
    own_descriptor(tree, request, descriptor)?;
    let scope = scope_of(tree, request, descriptor, WHOLE_FILE)?;
    Ok(wait_for(tree, request, scope, 0))
}

pub(super) fn sync_all(tree: &mut Tree, request: &mut Request) -> Outcome {
    Ok(wait_for(tree, request, Scope::All, 0))
}

/// `syncfs`. All files count as being on one file system.
pub(super) fn sync_file_system(tree: &mut Tree, request: &mut Request) -> Outcome {
    if is_only_path(&tree.tasks.copy(request, request.int(0))?)? {
        return Err(Errno::EBADF.into());
    }
    sync_all(tree, request)
}

/// `sync_file_range` only starts the write-back of a range. As on Linux, it makes nothing durable.
pub(super) fn sync_range(tree: &mut Tree, request: &mut Request) -> Outcome {
    const FLAGS: u32 = libc::SYNC_FILE_RANGE_WAIT_BEFORE
        | libc::SYNC_FILE_RANGE_WRITE
        | libc::SYNC_FILE_RANGE_WAIT_AFTER;
    let [offset, length] = [1, 2].map(|index| request.argument(index) as i64);
    let is_valid = is_syncable(&tree.tasks.copy(request, request.int(0))?)?
        && !request.has_flag(3, !FLAGS as i32)
        && offset.min(length) >= 0
        && offset.checked_add(length).is_some();
    Ok(if is_valid { Action::Return(0) } else { Action::Execute })
}

/// Whether it is an open file or directory. For anything else, the kernel reports the error.
pub(super) fn is_syncable(file: &OwnedFd) -> Result<bool> {
    let kind = fstat(file)?.st_mode & libc::S_IFMT;
    Ok(matches!(kind, libc::S_IFREG | libc::S_IFDIR) && !is_only_path(file)?)
}

fn is_only_path(file: &OwnedFd) -> Result<bool> {
    Ok(fcntl(file, FcntlArg::F_GETFL)? & libc::O_PATH != 0)
}

/// Prepares a sync of a range through a descriptor.
pub(super) fn scope_of(
    tree: &mut Tree,
    request: &Request,
    descriptor: i32,
    range: Range<u64>,
) -> Result<Scope> {
    let status = procfs::file_status(request.tid(), descriptor)?;
    let key = (status.st_dev, status.st_ino);
    // Loggers sync the standard error stream, which may be a file.
    if descriptor > libc::STDERR_FILENO {
        tree.storage.has_synced = true;
        if let Some(machine) = &mut tree.machine {
            machine.inodes.sync(key);
        }
        check_location(tree, request, descriptor, &status);
    }
    // Linux reports a lost write once to each open file. Only the caller gets the error here, so
    // the data is lost only if no other descriptor would have got it.
    let is_failing = tree.storage.mode == SyncMode::Failing && tree.storage.is_tracked();
    if is_failing && descriptor_count(tree, key) == 1 {
        track(tree, |disk| disk.fail_sync(key, &range));
    }
    Ok(Scope::Ranges(vec![(key, range, descriptor_path(request, descriptor))]))
}

/// Makes the thread wait for a sync. Its call then returns `result`, unless the sync fails.
pub(super) fn wait_for(
    tree: &mut Tree,
    request: &mut Request,
    scope: Scope,
    result: i64,
) -> Action {
    // No signal interrupts a sync, not even one that is already pending.
    request.is_signaled = false;
    let result = begin(tree, Waiter::Thread(request.id), scope, result);
    result.map_or_else(|| Wait::for_event(Event::Sync).into(), Action::Return)
}

fn check_location(tree: &mut Tree, request: &Request, descriptor: i32, status: &FileStat) {
    if status.st_mode & libc::S_IFMT == libc::S_IFREG
        && status.st_nlink > 0
        && let Some(Some(real)) = track(tree, |disk| {
            let real = fs::read_link(descriptor_path(request, descriptor))?;
            Ok((!disk.contains(&real)).then_some(real))
        })
    {
        report_outside(tree, &real, Use::Sync);
    }
}

/// How many descriptors of the program refer to a file.
fn descriptor_count(tree: &Tree, key: FileKey) -> usize {
    let tables =
        tree.tasks.processes.values().map(|it| fs::read_dir(format!("/proc/{}/fd", it.tid)));
    let descriptors = tables.flatten().flatten().flatten();
    descriptors.filter(|it| it.path().metadata().is_ok_and(|file| key_of(&file) == key)).count()
}
