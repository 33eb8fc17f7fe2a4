//! Calls that make files durable. The thread waits in virtual time.

use std::fs::File;

use nix::libc;

use crate::linux::kernel::arch::PAGE_BYTES;
use crate::linux::kernel::{Result, procfs};
use crate::linux::models::storage::Synced;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait};
use crate::outcome::Notice;

/// `fsync` and `fdatasync`.
pub(super) fn sync_file(tree: &mut Tree, request: &mut Request) -> Outcome {
    let Some(file) = syncable_file(tree, request)? else { return Ok(Action::Execute) };
    // Loggers sync the standard error stream, which may be a file.
    tree.storage.has_synced |= request.int(0) > libc::STDERR_FILENO;
    begin(tree, request, Synced::Files(vec![file]))
}

/// `sync`, and `syncfs`, whose argument is ignored.
pub(super) fn sync_all(tree: &mut Tree, request: &mut Request) -> Outcome {
    begin(tree, request, Synced::All)
}

/// `sync_file_range` only starts the write-back of a range. As on Linux, it makes nothing durable.
pub(super) fn sync_range(tree: &mut Tree, request: &mut Request) -> Outcome {
    Ok(syncable_file(tree, request)?.map_or(Action::Execute, |_| Action::Return(0)))
}

/// `msync`. It syncs the whole of each mapped file.
pub(super) fn sync_memory(tree: &mut Tree, request: &mut Request) -> Outcome {
    let (start, flags) = (request.argument(0), request.int(2));
    if flags & !libc::MS_INVALIDATE != libc::MS_SYNC || start % PAGE_BYTES != 0 {
        return Ok(Action::Execute);
    }
    let end = start.saturating_add(request.argument(1));
    let mut mappings = procfs::mappings(request.tid())?;
    mappings.retain(|it| it.is_shared && it.range.start < end && start < it.range.end);
    let files: Vec<File> = mappings.iter().filter_map(|it| File::open(&it.name).ok()).collect();
    if files.is_empty() { Ok(Action::Execute) } else { begin(tree, request, Synced::Files(files)) }
}

/// The file or directory of the call's first argument. For anything else, the kernel reports the
/// error.
fn syncable_file(tree: &Tree, request: &Request) -> Result<Option<File>> {
    let file = File::from(tree.tasks.copy(request, request.int(0))?);
    Ok(file.metadata().is_ok_and(|it| it.is_file() || it.is_dir()).then_some(file))
}

fn begin(tree: &mut Tree, request: &Request, synced: Synced) -> Outcome {
    tree.counters.syncs += 1;
    let result = tree.storage.begin(request.id, tree.counters.syncs, synced, tree.clock.now_ns);
    report_storage_error(tree);
    match result {
        Some(result) => Ok(result.map(|()| Action::Return(0))?),
        None => Ok(Wait::for_event(Event::Sync).into()),
    }
}

/// Call it after the durable state may have been updated.
pub(crate) fn report_storage_error(tree: &mut Tree) {
    if let Some(reason) = tree.storage.error.take() {
        tree.notice(Notice::UnknownDisk { reason });
    }
}
