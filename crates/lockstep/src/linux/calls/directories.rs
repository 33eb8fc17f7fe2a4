//! Lists directories in an order that the seed determines.

use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::fstat;
use nix::unistd::{Whence, lseek};
use rustix::fs::{Dir, FileType};

use super::bytecode::interpreter;
use crate::folders::is_result;
use crate::linux::kernel::procfs;
use crate::linux::models::machine::bytecode;
use crate::linux::models::machine::listing::{DirectoryEntry, END};
use crate::linux::models::machine::outside::CACHE_TAG;
use crate::linux::models::machine::paths::{PROCESSES, as_path, below};
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::tree::Tree;

pub(super) fn list(tree: &mut Tree, request: &mut Request) -> Outcome {
    let real = procfs::file_path(request.tid(), request.int(0))?;
    let in_proc = below(&real, PROCESSES);
    let lists_ids = in_proc.is_some_and(|rest| rest.is_empty() || rest.ends_with(b"/task"));
    if in_proc.is_some() && !lists_ids || below(&real, b"/sys").is_some() {
        return Ok(Action::Execute);
    }
    // The position is kept in the open file, where `dup`, `fork` and `lseek` expect it.
    let file = tree.tasks.copy(request, request.int(0))?;
    let status = fstat(&file)?;
    if status.st_mode & libc::S_IFMT != libc::S_IFDIR || status.st_nlink == 0 {
        return Ok(Action::Execute);
    }
    let position = lseek(&file, 0, Whence::SeekCur)? as u64;
    if position >= END {
        return Ok(Action::Return(0));
    }
    let Ok(directory) = Dir::read_from(&file) else { return Ok(Action::Execute) };
    let has_bytecode = interpreter(request).is_some();
    let machine = tree.machine.as_mut().expect("the call is trapped only on a private machine");
    let (seen, is_complete) = machine.paths.list(&real);
    if in_proc.is_none() && !machine.paths.is_own(&real) {
        machine.outside.list(&real);
    }
    let visible = machine.paths.visible(&real).unwrap_or(real);
    // Python keeps the names beside its modules in memory, so they affect its course.
    let is_leftover = |name: &[u8]| {
        let path = as_path(&visible).join(as_path(name));
        let is_cache = || match name {
            b"." | b".." => false,
            [b'.', ..] => path.join(CACHE_TAG).exists(),
            _ => name == bytecode::FOLDER.as_bytes(),
        };
        is_result(&path) || has_bytecode && is_cache()
    };
    let entry = |name: Vec<u8>, key: (u64, u64), mode: u32| {
        let own = machine.inodes.get(key);
        let is_hidden = own.is_none() && is_leftover(&name);
        let inode = own.map_or(key.1, |own| own.number);
        (!is_hidden).then_some(DirectoryEntry { name, inode, kind: (mode >> 12) as u8 })
    };
    let listed = directory.flatten().filter_map(|found| {
        let mut name = found.file_name().to_bytes().to_vec();
        if is_complete && !matches!(&name[..], b"." | b"..") {
            return None;
        }
        if lists_ids && let Some(tid) = str::from_utf8(&name).ok().and_then(|it| it.parse().ok()) {
            name = tree.tasks.running_id(tid)?.to_string().into_bytes();
        }
        let kind = Some(found.file_type()).filter(|&kind| kind != FileType::Unknown);
        entry(name, (status.st_dev, found.ino()), kind.map_or(0, FileType::as_raw_mode))
    });
    let seen = seen.into_iter().filter_map(|it| entry(it.name, it.key, it.kind.as_raw_mode()));
    let capacity = request.argument(2) as u32 as usize;
    let entries = seen.chain(listed).collect();
    let (records, next) = machine.order.encode(entries, position, capacity).ok_or(Errno::EINVAL)?;
    request.memory.write(request.argument(1), &records)?;
    lseek(&file, next as i64, Whence::SeekSet)?;
    Ok(Action::Return(records.len() as i64))
}
