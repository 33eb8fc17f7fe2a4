//! Translates the paths that calls take and return on a private machine, and records their changes.

use std::os::unix::fs::MetadataExt;

use nix::errno::Errno;
use nix::libc;

use super::edits::announce;
use super::lookup::{PathArgument, locate};
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::{Result, optional, procfs};
use crate::linux::models::disk::{Edit, WHOLE_FILE};
use crate::linux::models::handle::{FileKey, key_of};
use crate::linux::models::machine::inodes::{Volume, nanoseconds};
use crate::linux::models::machine::paths::{Intent, PROCESSES, Resolved, as_path, below};
use crate::linux::state::data_files::check_change;
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::spinning::count_query;
use crate::linux::state::syncs::track;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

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

pub(super) fn look_up(tree: &mut Tree, request: &mut Request, argument: PathArgument) -> Outcome {
    let concerns_changes = match (request.name(), argument.path) {
        ("access" | "faccessat" | "faccessat2", Some(path)) => {
            request.has_flag(path + 1, libc::W_OK)
        }
        (name, _) => name == "inotify_add_watch",
    };
    let intent = if concerns_changes { Intent::Own } else { Intent::Read };
    let found = locate(tree, request, argument, intent)?;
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
    let (mut bytes, mut has_directory) = (Vec::new(), false);
    for (index, &argument) in arguments.iter().enumerate() {
        let intent = match (part, request.name()) {
            (Part::Name, "renameat2") if request.has_flag(4, libc::RENAME_EXCHANGE as i32) => {
                Intent::Move
            }
            (Part::Name, _) if arguments.len() > 1 => [Intent::Move, Intent::Remove][index],
            (Part::Name, "rmdir" | "unlink" | "unlinkat") => Intent::Remove,
            (Part::Name, _) => Intent::Create,
            (Part::Length, _) => Intent::Write,
            (Part::Attribute | Part::Status, _) => Intent::Change,
        };
        let found = locate(tree, request, argument, intent)?;
        has_directory |= matches!(intent, Intent::Move | Intent::Remove)
            && found.as_ref().is_some_and(|it| it.is_directory);
        bytes.push(real_path(request, argument, found.as_ref())?);
    }
    if matches!(part, Part::Name | Part::Length) {
        check_change(tree, &bytes[0])?;
    }
    if has_directory {
        tree.private_machine().paths.forget_directories();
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
    // The file may be read under its new name.
    locate(tree, request, old, Intent::Own)?.inspect(Resolved::record_read);
    change(tree, request, &[new], Part::Name)
}

pub(super) fn symlink(tree: &mut Tree, request: &mut Request, link: PathArgument) -> Outcome {
    let action = change(tree, request, &[link], Part::Name)?;
    if let (Action::ExecuteAndFinish(Finish { bytes, .. }), Some(machine)) =
        (&action, &mut tree.machine)
        && !machine.paths.is_own(&bytes[0])
    {
        machine.paths.note_shared_link();
    }
    Ok(action)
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
        let is_shared = volume == Some(Volume::OfRun);
        if let Some(key) = key_at(path)
            && inodes.change(key, now_ns).is_none_or(|it| (it.volume == Volume::OfRun) != is_shared)
        {
            inodes.create(key, volume, now_ns);
        }
    })
}

pub(super) fn truncated(tree: &mut Tree, request: &mut Request, paths: &Finish) -> Outcome {
    record_each(tree, request, &paths.bytes, |tree, path, now_ns| {
        if let Ok(file) = as_path(path).metadata() {
            let inodes = &mut tree.private_machine().inodes;
            inodes.modify(key_of(&file), now_ns);
            inodes.truncate(key_of(&file), file.len());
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
    // `realpath` tries every directory of a path, and there is no target to translate. But in
    // `/proc`, links count as directories too.
    if found.is_some_and(|it| it.is_directory && below(&it.real, PROCESSES).is_none()) {
        return Ok(Action::Execute);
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
