//! Shared mappings of files, through which a program writes without system calls.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::sys::stat::fstat;

use super::edits::{Use, announce, descriptor_path, range_at, report_outside};
use super::syncs::wait_for;
use crate::linux::kernel::Result;
use crate::linux::kernel::arch::page_bytes;
use crate::linux::kernel::procfs::{self, Mapping};
use crate::linux::loader::filter::Condition;
use crate::linux::models::disk::{Edit, Scope};
use crate::linux::models::handle::key_of;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::syncs::track;
use crate::linux::state::tree::Tree;

/// The flags of `mmap` for a shared mapping of a file.
pub(super) const SHARED_FILE: [Condition; 1] = [Condition::masked(
    3,
    (libc::MAP_SHARED | libc::MAP_ANONYMOUS) as u32,
    libc::MAP_SHARED as u32,
)];
/// The protection of `mprotect` that allows writes.
pub(super) const WRITABLE: [Condition; 1] =
    [Condition::masked(2, libc::PROT_WRITE as u32, libc::PROT_WRITE as u32)];

pub(super) fn mmap(tree: &mut Tree, request: &mut Request) -> Outcome {
    let descriptor = request.int(4);
    let file = tree.tasks.copy(request, descriptor)?;
    let mode = fcntl(&file, FcntlArg::F_GETFL)?;
    if OFlag::from_bits_retain(mode) & OFlag::O_ACCMODE != OFlag::O_RDWR {
        return Ok(Action::Execute);
    }
    let status = fstat(&file)?;
    tree.storage.mapped_files.insert((status.st_dev, status.st_ino));
    if track(tree, |disk| Ok(disk.needs_mappings())) == Some(true)
        && let Some(inodes) = mapped_inodes(tree)
    {
        track(tree, |disk| disk.keep_mapped(&inodes));
    }
    if request.has_flag(2, libc::PROT_WRITE) {
        announce(tree, &descriptor_path(request, descriptor), Edit::Map);
    } else {
        tree.storage.has_protected_mappings = true;
    }
    Ok(Action::Execute)
}

pub(super) fn mprotect(tree: &mut Tree, request: &mut Request) -> Outcome {
    if tree.storage.has_protected_mappings {
        for mapping in shared_mappings(request)? {
            announce(tree, mapping.name.as_ref(), Edit::Map);
        }
    }
    Ok(Action::Execute)
}

/// Syncs the parts of the files that are mapped in a range of pages.
pub(super) fn msync(tree: &mut Tree, request: &mut Request) -> Outcome {
    let (start, flags) = (request.argument(0), request.int(2));
    if flags & !libc::MS_INVALIDATE != libc::MS_SYNC || start % page_bytes() != 0 {
        return Ok(Action::Execute);
    }
    let mut ranges = Vec::new();
    for mapping in shared_mappings(request)? {
        let path = Path::new(&mapping.name);
        let named = path.metadata().ok().as_ref().map(key_of);
        let (is_on_disk, tracked) =
            track(tree, |disk| Ok((disk.contains(path), disk.mapped_file(mapping.file.1))))
                .unwrap_or((true, None));
        if !is_on_disk && named.is_some() {
            report_outside(tree, path, Use::Sync);
        }
        // The name of a mapping is stale if the file has been created with `O_TMPFILE`.
        let Some(key) = named.or(tracked.filter(|_| is_on_disk)) else { continue };
        let first = start.max(mapping.range.start);
        let end = start.saturating_add(request.argument(1)).min(mapping.range.end);
        let offset = mapping.offset + (first - mapping.range.start);
        ranges.push((
            key,
            range_at(offset, end.next_multiple_of(page_bytes()) - first),
            path.to_owned(),
        ));
    }
    if ranges.is_empty() {
        return Ok(Action::Execute);
    }
    Ok(wait_for(tree, request, Scope::Ranges(ranges), 0))
}

/// Those that overlap the range in the call's first two arguments.
fn shared_mappings(request: &Request) -> Result<Vec<Mapping>> {
    let range = range_at(request.argument(0), request.argument(1));
    let mut mappings = procfs::mappings(request.tid())?;
    mappings.retain(|it| it.is_shared && it.range.start < range.end && range.start < it.range.end);
    Ok(mappings)
}

/// The inode numbers of the files that any process has mapped shared, if they can be listed.
fn mapped_inodes(tree: &Tree) -> Option<BTreeSet<u64>> {
    let alive = tree.tasks.threads.values().filter(|thread| thread.is_alive());
    let one_per_process: BTreeMap<_, _> = alive.map(|it| (it.process, it.tid)).collect();
    let mut inodes = BTreeSet::new();
    for tid in one_per_process.into_values() {
        inodes.extend(
            procfs::mappings(tid).ok()?.iter().filter(|it| it.is_shared).map(|it| it.file.1),
        );
    }
    Some(inodes)
}
