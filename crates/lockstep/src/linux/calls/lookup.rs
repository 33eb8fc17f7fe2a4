//! Finds the real file that a call names on a private machine, and gives it to the kernel.

use std::fs;

use nix::errno::Errno;
use nix::libc;

use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::{Result, optional, procfs};
use crate::linux::models::handle::key_of;
use crate::linux::models::machine::inodes::Volume;
use crate::linux::models::machine::paths::{
    Confinement, Copy, Intent, Lookup, PROCESSES, Resolved, as_path, below, shown,
};
use crate::linux::state::request::Request;
use crate::linux::state::tasks::Tasks;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The arguments that name a file: the descriptor where its path starts, and the path.
#[derive(Debug, Clone, Copy)]
pub(super) struct PathArgument {
    pub(super) directory: Option<usize>,
    pub(super) path: Option<usize>,
}

impl PathArgument {
    pub(super) fn descriptor(self, request: &Request) -> i32 {
        self.directory.map_or(libc::AT_FDCWD, |index| request.int(index))
    }

    /// The path. It is empty if its address is bad, which the kernel then reports.
    pub(super) fn read(self, request: &Request) -> Result<Vec<u8>> {
        let path = self.path.map(|index| optional(request.memory.path(request.argument(index))));
        Ok(path.transpose()?.flatten().unwrap_or_default())
    }
}

/// The flags of a call that accepts `AT_SYMLINK_NOFOLLOW` and `AT_EMPTY_PATH`.
fn path_flags(request: &Request) -> i32 {
    match request.name() {
        "statx" | "getxattrat" | "listxattrat" | "removexattrat" | "setxattrat" => request.int(2),
        "newfstatat" | "fstatat" | "faccessat2" | "fchmodat2" | "utimensat" => request.int(3),
        "execveat" | "fchownat" => request.int(4),
        "linkat" if request.has_flag(4, libc::AT_SYMLINK_FOLLOW) => request.int(4),
        "linkat" => request.int(4) | libc::AT_SYMLINK_NOFOLLOW,
        "inotify_add_watch" if request.has_flag(2, libc::IN_DONT_FOLLOW as i32) => {
            libc::AT_SYMLINK_NOFOLLOW
        }
        "lchown" | "lgetxattr" | "link" | "llistxattr" | "lremovexattr" | "lsetxattr" | "lstat"
        | "readlink" | "readlinkat" => libc::AT_SYMLINK_NOFOLLOW,
        _ => 0,
    }
}

/// Gives the kernel the real path of a file that a call names. `None` without a private machine,
/// or if the call names the file by a descriptor.
pub(super) fn locate(
    tree: &mut Tree,
    request: &mut Request,
    argument: PathArgument,
    intent: Intent,
) -> Result<Option<Resolved>> {
    if tree.machine.is_none() {
        return Ok(None);
    }
    let (flags, descriptor) = (path_flags(request), argument.descriptor(request));
    let mut path = argument.read(request)?;
    if path.is_empty() && intent != Intent::Read {
        if descriptor >= 0 {
            own_descriptor(tree, request, descriptor)?;
        } else if flags & libc::AT_EMPTY_PATH != 0 {
            path = b".".into();
        }
    }
    let lookup = Lookup { follows: flags & libc::AT_SYMLINK_NOFOLLOW == 0, ..intent.into() };
    let found = resolve(tree, request, descriptor, &path, lookup)?;
    redirect(request, argument, found.as_ref()).map(|()| found)
}

/// Replaces the path in a call with the real one, if the kernel needs that.
pub(super) fn redirect(
    request: &mut Request,
    argument: PathArgument,
    found: Option<&Resolved>,
) -> Result<()> {
    match (argument.path, found.filter(|it| it.is_moved)) {
        (Some(index), Some(found)) => {
            request.replace_data(index, &[&found.real[..], &[0]].concat())
        }
        _ => Ok(()),
    }
}

/// Resolves a path on the private machine. `None` without one, or if the path is empty.
pub(super) fn resolve(
    tree: &mut Tree,
    request: &Request,
    directory: i32,
    path: &[u8],
    lookup: Lookup,
) -> Result<Option<Resolved>> {
    if tree.machine.is_none() || path.is_empty() {
        return Ok(None);
    }
    let start = match (path[0], lookup.confinement) {
        (b'/', Confinement::None) => b"/".to_vec(),
        _ => procfs::file_path(request.tid(), directory)?,
    };
    if !start.starts_with(b"/") {
        return Err(Errno::ENOTDIR.into());
    }
    let mut found = resolve_from(tree, request, &start, path, lookup)?;
    if let Some(rest) = below(&found.real, PROCESSES) {
        let real = with_real_ids(&tree.tasks, rest);
        found.is_moved |= real != found.real;
        found.real = real;
    }
    Ok(Some(found))
}

/// Makes a descriptor refer to the program's own copy of its file, if it refers to an original.
pub(super) fn own_descriptor(tree: &mut Tree, request: &Request, descriptor: i32) -> Result<()> {
    let Some(machine) = &tree.machine else { return Ok(()) };
    // The kernel reports a bad descriptor.
    let real = optional(procfs::file_path(request.tid(), descriptor))?.unwrap_or_default();
    if !is_named(&real) || machine.paths.is_own(&real) {
        return Ok(());
    }
    let found = resolve_from(tree, request, &real, b"", Intent::Own.into())?;
    if !found.is_moved {
        return Ok(());
    }
    let path = [&found.real[..], &[0]].concat();
    request.inject(|injector| {
        injector.with_data(path.len(), |_| path.clone(), |it, path| reopen(it, descriptor, path))
    })
}

/// Replaces a descriptor with one for the path at an address, with the same flags and position.
fn reopen(injector: &mut Injector, descriptor: i32, path: u64) -> Result<()> {
    let old = descriptor as u64;
    let flags = injector.call(Sysno::fcntl, &[old, libc::F_GETFL as u64])?;
    let closes = injector.call(Sysno::fcntl, &[old, libc::F_GETFD as u64])? != 0;
    let position = optional(injector.call(Sysno::lseek, &[old, 0, libc::SEEK_CUR as u64]))?;
    let new = injector.call(Sysno::openat, &[libc::AT_FDCWD as u64, path, flags])?;
    if let Some(position) = position {
        injector.call(Sysno::lseek, &[new, position, libc::SEEK_SET as u64])?;
    }
    injector.call(Sysno::dup3, &[new, old, if closes { libc::O_CLOEXEC as u64 } else { 0 }])?;
    injector.call(Sysno::close, &[new]).map(drop)
}

fn resolve_from(
    tree: &mut Tree,
    request: &Request,
    start: &[u8],
    path: &[u8],
    lookup: Lookup,
) -> Result<Resolved> {
    let (machine, tasks) = (tree.machine.as_mut().expect("it is private"), &tree.tasks);
    let process_link = |visible: &[u8]| process_link(tasks, request, visible);
    let found = machine.paths.resolve(start, path, lookup, &process_link);
    let (copies, notices) = machine.paths.take_copies();
    notices.into_iter().for_each(|notice| tree.notice(notice));
    copies.iter().for_each(|copy| record_copy(tree, copy, lookup.intent));
    let (found, machine) = (found?, tree.private_machine());
    let is_own = machine.paths.is_own(&found.real);
    if lookup.intent.is_change() {
        machine.modifications += 1;
        machine.may_have_own_descriptors = true;
        if !is_own || copies.iter().any(|copy| copy.is_temporary) {
            machine.outside.change(&found.visible, is_own);
        }
        if lookup.intent == Intent::Remove {
            machine.outside.discard(&found.visible);
        }
    } else if !is_own {
        machine.outside.look(&found.visible);
    }
    if machine.is_in_project(&found.real) {
        machine.may_have_own_descriptors = true;
        if path.starts_with(b"/") && !machine.is_in_project(path) {
            machine.paths.note_shared_link();
        }
    }
    Ok(found)
}

fn record_copy(tree: &mut Tree, copy: &Copy, intent: Intent) {
    let now_ns = tree.clock.unix_time_ns();
    let machine = tree.private_machine();
    machine.may_have_own_descriptors = true;
    if copy.is_temporary {
        machine.inodes.create(copy.key, Some(Volume::Disk), now_ns);
    } else {
        let time = machine.project_time(&copy.visible, &copy.original);
        machine.inodes.adopt(copy.key, &copy.original, time);
    }
    if copy.original.is_file() && intent.changes_in_place() && is_in_use(&tree.tasks, copy) {
        let how = format!(
            "it changed {} while it had that file open for reading, and the reader still sees the \
             real machine's version",
            shown(&copy.visible)
        );
        tree.notice(Notice::WrongResult { how });
    }
}

/// Whether a process has a descriptor or a mapping of a copy's original.
fn is_in_use(tasks: &Tasks, copy: &Copy) -> bool {
    let is_original = |file: fs::Metadata| key_of(&file) == key_of(&copy.original);
    tasks.processes.values().any(|process| {
        let descriptors = fs::read_dir(format!("/proc/{}/fd", process.tid));
        let mappings = procfs::mappings(process.tid).unwrap_or_default();
        descriptors
            .into_iter()
            .flatten()
            .flatten()
            .any(|it| it.path().metadata().is_ok_and(is_original))
            || mappings.iter().any(|mapping| mapping.name.as_bytes() == copy.visible)
    })
}

/// The real path of a process's root, working directory or descriptor, if a path in `/proc` is the
/// link to one.
fn process_link(tasks: &Tasks, request: &Request, visible: &[u8]) -> Option<Vec<u8>> {
    let (rest, parent) = (below(visible, PROCESSES)?, as_path(visible).parent()?);
    if !rest.ends_with(b"/cwd") && !rest.ends_with(b"/root") && !parent.ends_with("fd") {
        return None;
    }
    let own = [&b"/self"[..], b"/thread-self"].iter().find_map(|name| below(rest, name));
    let link = match own {
        Some(rest) => with_real_ids(tasks, &[format!("/{}", request.id).as_bytes(), rest].concat()),
        None => with_real_ids(tasks, rest),
    };
    let target = fs::read_link(as_path(&link)).ok()?.into_os_string().into_encoded_bytes();
    is_named(&target).then_some(target)
}

/// Whether the target of a link in `/proc` is a path that leads to its file.
fn is_named(target: &[u8]) -> bool {
    target.starts_with(b"/") && !target.ends_with(b" (deleted)")
}

/// The real path of one that is relative to `/proc`.
fn with_real_ids(tasks: &Tasks, path: &[u8]) -> Vec<u8> {
    let translate = |part: &[u8]| {
        let id = str::from_utf8(part).ok()?.parse().ok().filter(|&id| id > 1 << 22)?;
        Some(tasks.tid_of(id).to_string().into_bytes())
    };
    let parts = path.split(|&byte| byte == b'/').map(|it| translate(it).unwrap_or(it.to_vec()));
    [PROCESSES, &parts.collect::<Vec<_>>().join(&b'/')].concat()
}
