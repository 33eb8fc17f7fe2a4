//! Translates the paths that calls take and return on a private machine, and records their changes.

use std::os::unix::fs::MetadataExt;

use nix::errno::Errno;
use nix::libc;

use super::edits::announce;
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::{Result, optional, procfs};
use crate::linux::models::disk::{Edit, WHOLE_FILE};
use crate::linux::models::machine::inodes::{FileKey, Volume, key_of, nanoseconds};
use crate::linux::models::machine::paths::{Intent, PROCESSES, Resolved, as_path, below};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::spinning::count_query;
use crate::linux::state::syncs::track;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The arguments that name a file: the descriptor where its path starts, and the path.
#[derive(Debug, Clone, Copy)]
pub(super) struct PathArgument {
    pub(super) directory: Option<usize>,
    pub(super) path: Option<usize>,
}

/// What a call changes about a file.
#[derive(Debug, Clone, Copy)]
pub(super) enum Part {
    Name,
    /// It is the call's second argument.
    Length,
    /// An extended attribute.
    Attribute,
    /// The owner, the permissions or the times.
    Status,
}

pub(super) const PATH: PathArgument = path(0);
pub(super) const AT: PathArgument = at(0, 1);

pub(super) const fn path(path: usize) -> PathArgument {
    PathArgument { directory: None, path: Some(path) }
}

pub(super) const fn at(directory: usize, path: usize) -> PathArgument {
    PathArgument { directory: Some(directory), path: Some(path) }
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

/// Resolves a path on the private machine. `None` without one, or if the path is empty.
pub(super) fn resolve(
    tree: &mut Tree,
    request: &Request,
    directory: i32,
    path: &[u8],
    intent: Intent,
) -> Result<Option<Resolved>> {
    let Some(machine) = tree.machine.as_mut().filter(|_| !path.is_empty()) else { return Ok(None) };
    let base =
        if path[0] == b'/' { b"/".to_vec() } else { procfs::file_path(request.tid(), directory)? };
    if !base.starts_with(b"/") {
        return Err(Errno::ENOTDIR.into());
    }
    let mut found = machine.paths.resolve(&base, path, intent);
    machine.paths.record_use(&found.real, intent);
    if intent == Intent::Change {
        machine.modifications += 1;
        machine.may_have_own_descriptors = true;
        if let Some(key) = key_at(&found.real).filter(|_| found.is_copy) {
            machine.inodes.create(key, Some(Volume::Disk), tree.clock.unix_time_ns());
        }
        let is_outside = found.is_copy || !machine.paths.is_own(&found.real);
        if is_outside
            && below(&found.visible, PROCESSES).is_none()
            && machine.outside.change(&found.visible)
        {
            let path = String::from_utf8_lossy(&found.visible).escape_debug().to_string();
            tree.notice(Notice::EarlierState { path });
        }
    }
    if let Some(rest) = below(&found.real, PROCESSES) {
        let translate = |part: &[u8]| {
            let id = str::from_utf8(part).ok()?.parse().ok().filter(|&id| id > 1 << 22)?;
            Some(tree.tasks.tid_of(id).to_string().into_bytes())
        };
        let parts = rest.split(|&byte| byte == b'/').map(|it| translate(it).unwrap_or(it.to_vec()));
        let real = [PROCESSES, &parts.collect::<Vec<_>>().join(&b'/')].concat();
        found.is_moved |= real != found.real;
        found.real = real;
    }
    Ok(Some(found))
}

/// Gives the kernel the real path of a file that a call names.
pub(super) fn locate(
    tree: &mut Tree,
    request: &mut Request,
    argument: PathArgument,
    intent: Intent,
) -> Result<Option<Resolved>> {
    if tree.machine.is_none() {
        return Ok(None);
    }
    let found =
        resolve(tree, request, argument.descriptor(request), &argument.read(request)?, intent)?;
    if let (Some(index), Some(found)) = (argument.path, found.as_ref().filter(|it| it.is_moved)) {
        request.replace_data(index, &[&found.real[..], &[0]].concat())?;
    }
    Ok(found)
}

pub(super) fn look_up(tree: &mut Tree, request: &mut Request, argument: PathArgument) -> Outcome {
    let found = locate(tree, request, argument, Intent::Read)?;
    Ok(found.and_then(|it| count_query(tree, request, &it.visible)).unwrap_or(Action::Execute))
}

/// A path by which the supervisor reaches a file that a call names. `found` is from [`locate`].
pub(super) fn real_path(
    request: &Request,
    argument: PathArgument,
    found: Option<&Resolved>,
) -> Result<Vec<u8>> {
    if let Some(found) = found {
        return Ok(found.real.clone());
    }
    let start = match argument.descriptor(request) {
        libc::AT_FDCWD => format!("/proc/{}/cwd", request.tid()),
        descriptor => format!("/proc/{}/fd/{descriptor}", request.tid()),
    };
    let path = argument.read(request)?;
    Ok(match path.first() {
        None => start.into(),
        Some(b'/') => path,
        Some(_) => [start.as_bytes(), &path].join(&b'/'),
    })
}

/// A call that changes a part of some files. Its second handler gets their real paths.
pub(super) fn change(
    tree: &mut Tree,
    request: &mut Request,
    arguments: &[PathArgument],
    part: Part,
) -> Outcome {
    let mut bytes = Vec::new();
    for &argument in arguments {
        let found = locate(tree, request, argument, Intent::Change)?;
        bytes.push(real_path(request, argument, found.as_ref())?);
    }
    let paths: Vec<_> = bytes.iter().map(|path| as_path(path)).collect();
    match part {
        Part::Name => drop(track(tree, |disk| disk.before_naming(&paths))),
        Part::Attribute => drop(track(tree, |disk| disk.before_attribute(paths[0]))),
        Part::Length if tree.machine.as_ref().is_some_and(|it| it.is_append_only(&bytes[0])) => {
            return Ok(Action::Return(0));
        }
        Part::Length => announce(tree, paths[0], Edit::Resize(request.argument(1)..WHOLE_FILE.end)),
        Part::Status => {}
    }
    let finish = tree.machine.is_some().then_some(Finish { number: 0, bytes });
    Ok(finish.map_or(Action::Execute, Action::ExecuteAndFinish))
}

/// The file is looked up beforehand, since it may remain under another name.
pub(super) fn unlink(tree: &mut Tree, request: &mut Request, argument: PathArgument) -> Outcome {
    let action = change(tree, request, &[argument], Part::Name)?;
    if let Action::ExecuteAndFinish(Finish { bytes, .. }) = &action
        && let Ok(file) = as_path(&bytes[0]).symlink_metadata()
        && !file.is_dir()
    {
        let now_ns = tree.clock.unix_time_ns();
        tree.private_machine().inodes.change(key_of(&file), now_ns);
    }
    Ok(action)
}

pub(super) fn link(
    tree: &mut Tree,
    request: &mut Request,
    old: PathArgument,
    new: PathArgument,
) -> Outcome {
    locate(tree, request, old, Intent::Read)?;
    change(tree, request, &[new], Part::Name)
}

/// The kernel follows a link, so an absolute target must be real.
pub(super) fn symlink(tree: &mut Tree, request: &mut Request, link: PathArgument) -> Outcome {
    if PATH.read(request)?.starts_with(b"/") {
        locate(tree, request, PATH, Intent::Read)?;
    }
    change(tree, request, &[link], Part::Name)
}

fn key_at(path: &[u8]) -> Option<FileKey> {
    as_path(path).symlink_metadata().ok().as_ref().map(key_of)
}

/// Records that a directory has gained or lost an entry. Returns its volume, if it is the
/// program's own.
pub(super) fn modify_parent(tree: &mut Tree, path: &[u8]) -> Option<Volume> {
    let now_ns = tree.clock.unix_time_ns();
    let (parent, inodes) = (parent_of(path)?, &mut tree.private_machine().inodes);
    inodes.modify(parent, now_ns);
    Some(inodes.get(parent)?.volume)
}

pub(super) fn parent_of(path: &[u8]) -> Option<FileKey> {
    Some(key_of(&as_path(path).parent()?.metadata().ok()?))
}

/// Applies `record` to each path of a call that has succeeded.
fn record_each(
    tree: &mut Tree,
    request: &Request,
    paths: &[Vec<u8>],
    record: impl Fn(&mut Tree, &[u8], u64),
) -> Outcome {
    if request.result() == failure(Errno::ENOSPC) && !request.name().contains("xattr") {
        tree.notice(Notice::HostDiskFull);
    }
    let now_ns = tree.clock.unix_time_ns();
    paths.iter().filter(|_| request.result() >= 0).for_each(|path| record(tree, path, now_ns));
    request.as_executed()
}

pub(super) fn created(tree: &mut Tree, request: &mut Request, paths: &Finish) -> Outcome {
    record_each(tree, request, &paths.bytes, |tree, path, now_ns| {
        let volume = modify_parent(tree, path);
        key_at(path).inspect(|&key| tree.private_machine().inodes.create(key, volume, now_ns));
    })
}

/// A name has been added, removed or replaced.
pub(super) fn renamed(tree: &mut Tree, request: &mut Request, paths: &Finish) -> Outcome {
    record_each(tree, request, &paths.bytes, |tree, path, now_ns| {
        let volume = modify_parent(tree, path);
        let inodes = &mut tree.private_machine().inodes;
        if let Some(key) = key_at(path).filter(|&key| inodes.change(key, now_ns).is_none()) {
            inodes.create(key, volume, now_ns);
        }
    })
}

pub(super) fn truncated(tree: &mut Tree, request: &mut Request, paths: &Finish) -> Outcome {
    record_each(tree, request, &paths.bytes, |tree, path, now_ns| {
        if let Ok(file) = as_path(path).metadata() {
            tree.private_machine().inodes.modify(key_of(&file), now_ns);
        }
    })
}

pub(super) fn changed(tree: &mut Tree, request: &mut Request, paths: &Finish) -> Outcome {
    record_each(tree, request, &paths.bytes, |tree, path, now_ns| {
        if let Ok(file) = as_path(path).metadata() {
            tree.private_machine().inodes.change(key_of(&file), now_ns);
        }
    })
}

/// The kernel has set the times that the program gave in the argument `times`, or the real time.
pub(super) fn set_times(
    tree: &mut Tree,
    request: &Request,
    paths: &Finish,
    times: usize,
) -> Outcome {
    let (address, is_precise) = (request.argument(times), request.is(Sysno::utimensat));
    let fractions = match optional(request.memory.words::<4>(address))? {
        _ if address == 0 => [libc::UTIME_NOW; 2],
        Some([_, accessed, _, modified]) if is_precise => [accessed as i64, modified as i64],
        _ => [0; 2],
    };
    let follows = !is_precise || !request.has_flag(3, libc::AT_SYMLINK_NOFOLLOW);
    record_each(tree, request, &paths.bytes, |tree, path, now_ns| {
        let path = as_path(path);
        let Ok(file) = (if follows { path.metadata() } else { path.symlink_metadata() }) else {
            return;
        };
        let Some(inode) = tree.private_machine().inodes.change(key_of(&file), now_ns) else {
            return;
        };
        let set = [
            nanoseconds(file.atime(), file.atime_nsec()),
            nanoseconds(file.mtime(), file.mtime_nsec()),
        ];
        for (index, time) in [&mut inode.accessed, &mut inode.modified].into_iter().enumerate() {
            match fractions[index] {
                libc::UTIME_OMIT => {}
                libc::UTIME_NOW => *time = now_ns.into(),
                _ => *time = set[index],
            }
        }
    })
}

pub(super) fn getcwd(tree: &mut Tree, request: &mut Request) -> Outcome {
    let real = procfs::file_path(request.tid(), libc::AT_FDCWD)?;
    let visible = tree.private_machine().paths.visible(&real);
    let Some(mut path) = visible.filter(|it| !it.ends_with(b" (deleted)")) else {
        return Ok(Action::Execute);
    };
    path.push(0);
    if path.len() > libc::PATH_MAX as usize {
        return Err(Errno::ENAMETOOLONG.into());
    }
    if path.len() as u64 > request.argument(1) {
        return Err(Errno::ERANGE.into());
    }
    request.memory.write(request.argument(0), &path).map(|()| Action::Return(path.len() as i64))
}

/// The buffer and its size follow the path. The real target may be longer than the visible one, so
/// the kernel gets a buffer of its own for a link that may be translated.
pub(super) fn readlink(tree: &mut Tree, request: &mut Request, argument: PathArgument) -> Outcome {
    const REAL_TARGET_BYTES: usize = 1024;
    let buffer = argument.path.map_or(0, |path| path + 1);
    let found = locate(tree, request, argument, Intent::Read)?;
    let (id, process) = (request.id, tree.tasks.thread(request.id).process);
    match found.as_ref().map(|found| &found.visible[..]) {
        _ if request.int(buffer + 1) <= 0 => return Err(Errno::EINVAL.into()),
        Some(b"/proc/self") => {
            return return_target(request, buffer, process.to_string().as_bytes());
        }
        Some(b"/proc/thread-self") => {
            return return_target(request, buffer, format!("{process}/task/{id}").as_bytes());
        }
        _ => {}
    }
    let mut address = request.argument(buffer);
    if (request.int(buffer + 1) as usize) < REAL_TARGET_BYTES {
        address = request.borrow(&[0; REAL_TARGET_BYTES])?;
        request.replace_argument(buffer, address);
        request.replace_argument(buffer + 1, REAL_TARGET_BYTES as u64);
    }
    Ok(Action::finish_with(address))
}

pub(super) fn read_link(tree: &mut Tree, request: &mut Request, target: &Finish) -> Outcome {
    let Ok(length) = usize::try_from(request.result()) else { return request.as_executed() };
    let real = request.memory.vec(target.number, length)?;
    let buffer = if request.is(Sysno::readlinkat) { 2 } else { 1 };
    let visible = tree.private_machine().paths.visible(&real);
    if visible.is_some() {
        request.memory.write(target.number, &vec![0; length])?;
    }
    return_target(request, buffer, &visible.unwrap_or(real))
}

fn return_target(request: &Request, buffer: usize, target: &[u8]) -> Outcome {
    let target = &target[..target.len().min(request.int(buffer + 1) as usize)];
    request
        .memory
        .write(request.argument(buffer), target)
        .map(|()| Action::Return(target.len() as i64))
}
