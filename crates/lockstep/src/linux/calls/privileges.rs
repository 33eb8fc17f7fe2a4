//! Calls by which a process gives up privileges, or confines itself.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::errno::Errno;
use nix::libc;

use super::lookup;
use super::machine::unsupported;
use super::paths::{self, PATH};
use crate::linux::kernel::call::failure;
use crate::linux::kernel::{Result, errno_of};
use crate::linux::models::machine::paths::{Intent, as_path};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The namespaces in which ids, clocks, paths or sockets would mean something else to the
/// supervisor than to the program.
const NAMESPACES: i32 = libc::CLONE_NEWNS
    | libc::CLONE_NEWCGROUP
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET
    | CLONE_NEWTIME;
const CLONE_NEWTIME: i32 = 0x80;

/// A process can't become root, but it may pretend to become another user.
pub(super) fn changed_user(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    let ids = match request.name() {
        "setuid" | "setgid" => 1,
        "setreuid" | "setregid" => 2,
        "setresuid" | "setresgid" => 3,
        _ => 0,
    };
    if (0..ids).any(|index| request.int(index) == 0) {
        return request.as_executed();
    }
    as_the_only_user(tree, request)
}

/// `chown` and its relatives.
pub(super) fn changed_owner(tree: &mut Tree, request: &mut Request, paths: &Finish) -> Outcome {
    paths::changed(tree, request, paths)?;
    as_the_only_user(tree, request)
}

/// Lets a call succeed that only root may make, if the machine has no root. Packages start their
/// servers as root, and prepare their files for another user.
fn as_the_only_user(tree: &mut Tree, request: &Request) -> Outcome {
    if request.result() != failure(Errno::EPERM) || !tree.private_machine().has_one_user {
        return request.as_executed();
    }
    tree.notice(Notice::OneUser);
    Ok(Action::Return(0))
}

/// `capget` and `capset`, whose header has a version and the id of a thread.
pub(super) fn capabilities(tree: &mut Tree, request: &mut Request) -> Outcome {
    let (memory, header) = (request.memory, request.argument(0));
    let (version, id) = (memory.i32(header)?, memory.i32(header + 4)?);
    if id <= 0 {
        return Ok(Action::Execute);
    }
    let copy = [version, tree.tasks.tid_of(id)].map(i32::to_ne_bytes);
    let copy = request.borrow(copy.as_flattened())?;
    request.replace_argument(0, copy);
    Ok(Action::finish_with(copy))
}

/// The kernel replaces a version that it does not know with its own.
pub(super) fn used_capabilities(_: &mut Tree, request: &mut Request, copy: &Finish) -> Outcome {
    let (memory, header) = (request.memory, request.argument(0));
    let version = memory.i32(copy.number)?;
    if version != memory.i32(header)? {
        memory.write_i32(header, version)?;
    }
    request.as_executed()
}

/// The kernel gets `/`, so it only checks the privilege. Entrypoints use `chroot --userspec=USER /`
/// to change their user.
pub(super) fn chroot(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.memory.path(request.argument(0))?.is_empty() {
        return Err(Errno::ENOENT.into());
    }
    let found = lookup::locate(tree, request, PATH, Intent::Read)?;
    let real = paths::real_path(request, PATH, found.as_ref())?;
    let status = |path: &Path| path.metadata().map_err(|error| errno_of(&error));
    let (target, root) = (status(as_path(&real))?, status(Path::new("/"))?);
    if !target.is_dir() {
        return Err(Errno::ENOTDIR.into());
    }
    request.replace_data(0, b"/\0")?;
    let is_root = (target.dev(), target.ino()) == (root.dev(), root.ino());
    Ok(Action::finish_with(is_root.into()))
}

pub(super) fn changed_root(tree: &mut Tree, request: &mut Request, is_root: &Finish) -> Outcome {
    if request.result() == 0 && is_root.number == 0 {
        return Err(unsupported(tree, "`chroot` (to a directory other than /)", Errno::EPERM));
    }
    request.as_executed()
}

/// Fails if these flags of `clone` or `unshare` ask for a namespace that can't be supported.
pub(super) fn refuse_namespaces(tree: &mut Tree, request: &Request, flags: u64) -> Result<()> {
    if flags & NAMESPACES as u64 == 0 {
        return Ok(());
    }
    Err(unsupported(tree, &format!("`{}` (to create a namespace)", request.name()), Errno::EPERM))
}
