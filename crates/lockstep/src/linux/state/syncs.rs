//! Syncs from their beginning until a thread or an AIO context gets their result, and the access to
//! the model of the disk.

use std::io;

use super::thread::{Resume, Thread};
use super::tree::Tree;
use super::wait::Event;
use crate::linux::kernel::memory::Memory;
use crate::linux::models::aio::Completion;
use crate::linux::models::disk::{Disk, Scope};
use crate::linux::models::storage::Waiter;
use crate::outcome::Notice;

/// Updates the model of the disk, if there is one.
pub(crate) fn track<T>(tree: &mut Tree, act: impl FnOnce(&mut Disk) -> io::Result<T>) -> Option<T> {
    if !tree.storage.is_tracked() {
        return None;
    }
    let result = tree.budget.exempt(|| tree.storage.track(act));
    report_limits(tree);
    result
}

/// Begins a sync, whose call returns `result` unless it fails. Returns the result of a thread's
/// sync that takes no time.
pub(crate) fn begin(tree: &mut Tree, waiter: Waiter, scope: Scope, result: i64) -> Option<i64> {
    tree.counters.syncs += 1;
    let now_ns = tree.clock.now_ns;
    let finished = tree.budget.exempt(|| tree.storage.begin(waiter, scope, result, now_ns));
    report_limits(tree);
    match finished? {
        (Waiter::Thread(_), result) => return Some(result),
        (Waiter::Aio(completion), result) => complete(tree, completion, result),
    }
    None
}

/// Finishes the syncs that are due, and returns how many.
pub(crate) fn finish_due(tree: &mut Tree) -> usize {
    let now_ns = tree.clock.now_ns;
    if tree.storage.deadline_ns(now_ns) != Some(now_ns) {
        return 0;
    }
    let finished = tree.budget.exempt(|| tree.storage.finish_due(now_ns));
    report_limits(tree);
    let count = finished.len();
    for (waiter, result) in finished {
        match waiter {
            // The thread may have been killed.
            Waiter::Thread(id) => {
                if let Some(Event::Sync) = tree.tasks.threads.get(&id).and_then(Thread::event) {
                    tree.make_ready(id, Resume::Return(result));
                }
            }
            Waiter::Aio(completion) => complete(tree, completion, result),
        }
    }
    count
}

/// Gives the program the result of an AIO request.
pub(crate) fn complete(tree: &mut Tree, completion: Completion, result: i64) {
    let (context, tasks) = (completion.context, &tree.tasks);
    let mut threads = tasks.threads.iter().filter(|(_, thread)| thread.is_alive());
    let Some((_, thread)) = threads.find(|&(&id, _)| tasks.process(id).space == context.0) else {
        return;
    };
    // This fails only if the program has unmapped the ring, or passed a file that is no eventfd.
    let _result = tree.storage.aio.complete(Memory(thread.tid), completion, result);
    // An eventfd may have become readable.
    tree.scheduler.epoch += 1;
    wake_reapers(tree, context.1);
}

/// Makes the threads that wait for the events of a ring look at it again.
pub(crate) fn wake_reapers(tree: &mut Tree, ring: u64) {
    let is_waiting =
        |thread: &Thread| matches!(thread.event(), Some(&Event::Aio(it)) if it == ring);
    for id in tree.tasks.find(is_waiting) {
        tree.make_ready(id, Resume::Dispatch);
    }
}

fn report_limits(tree: &mut Tree) {
    if tree.storage.track(|disk| Ok(disk.has_overflowed())) == Some(true) {
        tree.notice(Notice::EarlyWriteBack);
    }
    if let Some(reason) = tree.storage.error.take() {
        tree.notice(Notice::UnknownDisk { reason });
    }
}
