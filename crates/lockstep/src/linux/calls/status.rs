//! The status of files and file systems on a private machine. What depends on the real file system
//! or the real clock is replaced.

use std::mem::offset_of;

use nix::libc;
use nix::sys::stat::makedev;

use super::lookup::{PathArgument, locate};
use crate::linux::kernel::procfs;
use crate::linux::models::machine::PrivateMachine;
use crate::linux::models::machine::inodes::{Volume, nanoseconds, timespec};
use crate::linux::models::machine::paths::{Intent, PROCESSES, below};
use crate::linux::models::machine::statistics::{DISK_BYTES, FREE_DISK_BYTES};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::spinning::count_query;
use crate::linux::state::tree::Tree;

const BLOCK_BYTES: u64 = 4096;

pub(super) fn stat(
    tree: &mut Tree,
    request: &mut Request,
    argument: PathArgument,
    buffer: usize,
) -> Outcome {
    let found = locate(tree, request, argument, Intent::Read)?;
    let (machine, descriptor) = (tree.private_machine(), argument.descriptor(request));
    let in_project = match &found {
        Some(found) => machine.is_in_project(&found.real).then(|| found.real.clone()),
        None => path_in_project(machine, request, descriptor),
    };
    let is_in_project = in_project.is_some();
    let (number, bytes) = (request.argument(buffer), Vec::from_iter(in_project));
    let finish = Action::ExecuteAndFinish(Finish { number, bytes });
    Ok(match found {
        Some(found) if machine.paths.is_own(&found.real) => {
            count_query(tree, request, &found.visible).unwrap_or(finish)
        }
        _ if is_in_project => finish,
        Some(found) if below(&found.real, PROCESSES).is_some() => finish,
        None if may_be_own(machine, request, descriptor) => finish,
        _ => Action::Execute,
    })
}

/// The path of an open file, if it has the virtual times of a project.
fn path_in_project(
    machine: &PrivateMachine,
    request: &Request,
    descriptor: i32,
) -> Option<Vec<u8>> {
    machine.file_times.as_ref()?;
    procfs::file_path(request.tid(), descriptor).ok().filter(|path| machine.is_in_project(path))
}

/// The virtual time for a real modification time, if [`stat`] has found the file in the project.
fn project_time(tree: &mut Tree, finish: &Finish, modified: i128) -> Option<[u64; 2]> {
    let times = tree.private_machine().file_times.as_ref().filter(|_| !finish.bytes.is_empty())?;
    Some(timespec(times.virtual_time(modified)))
}

/// Whether the status of an open file may be virtual. Finding out is cheaper than a second stop.
fn may_be_own(machine: &PrivateMachine, request: &Request, descriptor: i32) -> bool {
    let is_real = || {
        procfs::file_status(request.tid(), descriptor)
            .is_ok_and(|file| machine.inodes.get((file.st_dev, file.st_ino)).is_none())
    };
    descriptor < 0 || machine.may_have_own_descriptors && !is_real()
}

/// The size of a file, and the number of its sectors.
fn sizes(mode: u32, size: u64) -> [u64; 2] {
    let size = if mode & libc::S_IFMT == libc::S_IFDIR { BLOCK_BYTES } else { size };
    [size, size.div_ceil(BLOCK_BYTES) * (BLOCK_BYTES / 512)]
}

/// Whether a file may be a directory whose real number of links omits some subdirectories. It then
/// reports one link, which means that the number is unknown, as on overlayfs and Btrfs.
fn is_merged(volume: Volume, mode: u32) -> bool {
    matches!(volume, Volume::Real(_)) && mode & libc::S_IFMT == libc::S_IFDIR
}

pub(super) fn fix_stat(tree: &mut Tree, request: &mut Request, buffer: &Finish) -> Outcome {
    if request.result() != 0 {
        return request.as_executed();
    }
    let mut status = Words(request.memory.vec(buffer.number, size_of::<libc::stat>())?);
    let key =
        (status.get(offset_of!(libc::stat, st_dev)), status.get(offset_of!(libc::stat, st_ino)));
    let modified = status.time(offset_of!(libc::stat, st_mtime));
    if let Some(inode) = tree.private_machine().inodes.get(key) {
        let mode = status.get(offset_of!(libc::stat, st_mode)) as u32;
        let [size, sectors] = sizes(mode, status.get(offset_of!(libc::stat, st_size)));
        if is_merged(inode.volume, mode) {
            let start = offset_of!(libc::stat, st_nlink);
            let count = libc::nlink_t::from(1_u8).to_ne_bytes();
            status.0[start..start + count.len()].copy_from_slice(&count);
        }
        let (major, minor) = inode.volume.device();
        status.set(offset_of!(libc::stat, st_dev), &[makedev(major, minor), inode.number]);
        status.set(offset_of!(libc::stat, st_size), &[size, BLOCK_BYTES, sectors]);
        let times = [inode.accessed, inode.modified, inode.changed].map(timespec);
        status.set(offset_of!(libc::stat, st_atime), times.as_flattened());
        request.memory.write(buffer.number, &status.0)?;
    } else if let Some(time) = project_time(tree, buffer, modified) {
        status.set(offset_of!(libc::stat, st_atime), [time; 3].as_flattened());
        request.memory.write(buffer.number, &status.0)?;
    }
    request.as_executed()
}

pub(super) fn fix_statx(tree: &mut Tree, request: &mut Request, buffer: &Finish) -> Outcome {
    // Offsets in `struct statx`, which is the same on every processor.
    let [links, mode, inode, size, times, modified, device] = [16, 28, 32, 40, 64, 112, 136];
    if request.result() != 0 {
        return request.as_executed();
    }
    let mut status = Words(request.memory.vec(buffer.number, device + 8)?);
    let real_device = makedev(status.get(device) & 0xffff_ffff, status.get(device) >> 32);
    if let Some(own) = tree.private_machine().inodes.get((real_device, status.get(inode))) {
        status.set(size, &sizes(status.get(mode) as u32, status.get(size)));
        if is_merged(own.volume, status.get(mode) as u32) {
            status.0[links..links + 4].copy_from_slice(&1_u32.to_ne_bytes());
        }
        status.set(inode, &[own.number]);
        let all = [own.accessed, own.created, own.changed, own.modified].map(timespec);
        status.set(times, all.as_flattened());
        let (major, minor) = own.volume.device();
        status.set(device, &[major | minor << 32]);
        request.memory.write(buffer.number, &status.0)?;
    } else if let Some(time) = project_time(tree, buffer, status.time(modified)) {
        status.set(times, [time; 4].as_flattened());
        request.memory.write(buffer.number, &status.0)?;
    }
    request.as_executed()
}

pub(super) fn statfs(tree: &mut Tree, request: &mut Request, argument: PathArgument) -> Outcome {
    locate(tree, request, argument, Intent::Read).map(|_| Action::finish())
}

/// Overwrites the sizes of a file system, unless it has none.
pub(super) fn fix_statfs(_: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    let (memory, status) = (request.memory, request.argument(1));
    if request.result() == 0
        && let [block_bytes @ (1..), (1..)] =
            memory.words(status + offset_of!(libc::statfs, f_bsize) as u64)?
    {
        let [total, free] = [DISK_BYTES, FREE_DISK_BYTES].map(|bytes| bytes / block_bytes);
        // All, free and available blocks, then all and free inodes.
        let blocks = status + offset_of!(libc::statfs, f_blocks) as u64;
        memory.write_words(blocks, [total, free, free, total, free])?;
    }
    request.as_executed()
}

/// A structure whose fields are accessed as 64-bit words, by offset.
struct Words(Vec<u8>);

impl Words {
    fn get(&self, offset: usize) -> u64 {
        self.0[offset..].first_chunk().copied().map_or(0, u64::from_ne_bytes)
    }

    /// A timestamp, in nanoseconds.
    fn time(&self, offset: usize) -> i128 {
        nanoseconds(self.get(offset) as i64, self.get(offset + 8) as i64)
    }

    fn set(&mut self, offset: usize, words: &[u64]) {
        for (field, word) in self.0[offset..].chunks_exact_mut(8).zip(words) {
            field.copy_from_slice(&word.to_ne_bytes());
        }
    }
}
