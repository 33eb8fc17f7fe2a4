//! Calls that change the content of a regular file. The kernel executes them, and a synchronous
//! write then waits like a sync.

use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::{FileStat, fstat};

use super::buffers::{Layout, Transfer};
use super::edits::{Write, announce, descriptor_path, modify, range_at};
use super::syncs::{scope_of, wait_for};
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::{Result, procfs, sys};
use crate::linux::loader::filter::Condition;
use crate::linux::models::disk::{Edit, WHOLE_FILE};
use crate::linux::state::data_files::{check_change, fails_write, observe_write};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The ioctls that make a file share the data of another one.
const CLONE_REQUESTS: [i32; 2] = [libc::FICLONE as i32, libc::FICLONERANGE as i32];
pub(super) const CLONES: [Condition; 2] =
    [Condition::equal(1, CLONE_REQUESTS[0]), Condition::equal(1, CLONE_REQUESTS[1])];

/// Whatever the real file system is, these ioctls fail as on ext4. Programs then copy the data.
pub(super) fn refuse_clone(request: &Request) -> Result<()> {
    if CLONE_REQUESTS.contains(&request.int(1)) { Err(Errno::EOPNOTSUPP.into()) } else { Ok(()) }
}

/// `pwrite64` and `pwritev`.
pub(super) fn write_at(tree: &mut Tree, request: &Request, layout: Layout) -> Outcome {
    write(tree, request, &procfs::file_status(request.tid(), request.int(0))?, layout)
}

/// Any call that writes buffers to the file with this status.
pub(super) fn write(
    tree: &mut Tree,
    request: &Request,
    status: &FileStat,
    layout: Layout,
) -> Outcome {
    let (offset, flags) = match request.name() {
        "pwritev2" => (Some(request.argument(3)).filter(|&it| it != u64::MAX), request.int(5)),
        "pwrite64" | "pwritev" => (Some(request.argument(3)), 0),
        _ => (None, 0),
    };
    let length = Transfer::of(request, layout)?.length as u64;
    let write = Write { descriptor: request.int(0), offset, length, flags };
    if length > 0 && fails_write(tree, request, status) {
        // Space that a file already has, as after `posix_fallocate`, can't run out.
        let (start, _) = write.position(&tree.tasks.copy(request, write.descriptor)?)?;
        let has_space = start.saturating_add(length) <= status.st_size as u64;
        let error = if has_space { Errno::EIO } else { Errno::ENOSPC };
        return Err(error.into());
    }
    observe_write(tree, status);
    modify(tree, status, length);
    execute(tree, request, status, &write)
}

pub(super) fn copy_file_range(tree: &mut Tree, request: &mut Request) -> Outcome {
    copy(tree, request, &procfs::file_status(request.tid(), request.int(2))?)
}

/// `sendfile`, `splice` or `copy_file_range` into the file with this status.
pub(super) fn copy(tree: &mut Tree, request: &Request, status: &FileStat) -> Outcome {
    if status.st_mode & libc::S_IFMT != libc::S_IFREG {
        return Ok(Action::Execute);
    }
    check_change_of(tree, request, target(request))?;
    modify(tree, status, 0);
    let (source, offset, limit) = match request.argument(3) {
        limit if request.is(Sysno::sendfile) => (1, None, limit),
        0 => (0, None, request.argument(4)),
        address => (0, Some(request.memory.u64(address)?), request.argument(4)),
    };
    // Programs pass a huge limit to copy all that there is.
    let source = tree.tasks.copy(request, request.int(source))?;
    let length = limit.min(match fstat(&source)? {
        file if file.st_mode & libc::S_IFMT == libc::S_IFIFO => sys::unread_bytes(&source) as u64,
        file if file.st_size > 0 => file.st_size as u64,
        _ => limit,
    });
    execute(tree, request, status, &Write { descriptor: target(request), offset, length, flags: 0 })
}

fn execute(tree: &mut Tree, request: &Request, status: &FileStat, write: &Write) -> Outcome {
    if status.st_mode & libc::S_IFMT != libc::S_IFREG || !write.matters(tree) {
        return Ok(Action::Execute);
    }
    let file = tree.tasks.copy(request, write.descriptor)?;
    let (offset, is_synchronous) = write.announce(tree, request, &file)?;
    Ok(if is_synchronous { Action::finish_with(offset) } else { Action::Execute })
}

/// Syncs what a synchronous write has written at an offset.
pub(super) fn written(tree: &mut Tree, request: &mut Request, offset: &Finish) -> Outcome {
    let count @ 1.. = request.result() else { return request.as_executed() };
    let scope = scope_of(tree, request, target(request), range_at(offset.number, count as u64))?;
    Ok(wait_for(tree, request, scope, count))
}

/// The descriptor to which a call writes.
fn target(request: &Request) -> i32 {
    request.int(if request.is(Sysno::splice) || request.is(Sysno::copy_file_range) { 2 } else { 0 })
}

pub(super) fn ftruncate(tree: &mut Tree, request: &mut Request) -> Outcome {
    if let Some(machine) = &tree.machine
        && machine.is_append_only(&procfs::file_path(request.tid(), request.int(0))?)
    {
        return Ok(Action::Return(0));
    }
    resize(tree, request, Edit::Resize(request.argument(1)..WHOLE_FILE.end), 0)?;
    if let Some(machine) = &mut tree.machine {
        let status = procfs::file_status(request.tid(), request.int(0))?;
        machine.inodes.truncate((status.st_dev, status.st_ino), request.argument(1));
    }
    Ok(Action::Execute)
}

pub(super) fn fallocate(tree: &mut Tree, request: &mut Request) -> Outcome {
    const MOVES: i32 = libc::FALLOC_FL_COLLAPSE_RANGE | libc::FALLOC_FL_INSERT_RANGE;
    const KEEPS: i32 = libc::FALLOC_FL_KEEP_SIZE | libc::FALLOC_FL_UNSHARE_RANGE;
    if request.has_flag(1, MOVES) && tree.storage.is_tracked() {
        let name = "`fallocate` (to move the data of a file)".to_owned();
        tree.notice(Notice::UnsupportedFileCall { name });
        return Err(Errno::EOPNOTSUPP.into());
    }
    let (offset, length) = (request.argument(2), request.argument(3));
    let zeroed = if request.has_flag(1, !KEEPS) { range_at(offset, length) } else { 0..0 };
    resize(tree, request, Edit::Resize(zeroed), length)?;
    Ok(Action::Execute)
}

/// The call may need this many bytes of the real disk.
fn resize(tree: &mut Tree, request: &Request, edit: Edit, bytes: u64) -> Result<()> {
    check_change_of(tree, request, request.int(0))?;
    modify(tree, &procfs::file_status(request.tid(), request.int(0))?, bytes);
    announce(tree, &descriptor_path(request, request.int(0)), edit);
    Ok(())
}

fn check_change_of(tree: &mut Tree, request: &Request, descriptor: i32) -> Result<()> {
    if tree.storage.data_files.fails_change {
        check_change(tree, &procfs::file_path(request.tid(), descriptor)?)?;
    }
    Ok(())
}
