//! Detects a cycle of processes that wait for each other's record locks. The kernel can't, because
//! they don't wait there.

use std::mem::offset_of;

use nix::libc;

use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::{Id, Result};
use crate::linux::state::request::Request;
use crate::linux::state::tree::Tree;

/// Whether an `F_SETLKW` that has just been refused would close a cycle.
///
/// Every waiter tries again after each change, and then notes the holder of its lock. Only the
/// notes of the current epoch are certain to be true, so the last waiter to try finds the cycle.
pub(super) fn is_deadlock(tree: &Tree, request: &mut Request) -> Result<bool> {
    let (own, epoch) = (tree.tasks.thread(request.id).process, tree.scheduler.epoch);
    let waiters = tree.tasks.threads.values().filter_map(|thread| {
        let call = thread.request.as_ref()?;
        (call.is(Sysno::fcntl) && call.int(1) == libc::F_SETLKW).then_some((thread.process, call))
    });
    if waiters.clone().all(|(process, _)| process == own) {
        return Ok(false);
    }
    let holder = holder(tree, request)?;
    request.lock_holder = holder.map(|holder| (holder, epoch));
    let awaited_by = |process: &Id| {
        let notes = waiters.clone().filter(|it| it.0 == *process).filter_map(|it| it.1.lock_holder);
        notes.filter(|&(_, noted)| noted == epoch).map(|(holder, _)| holder).next()
    };
    let chain = std::iter::successors(holder, awaited_by);
    Ok(chain.take(tree.tasks.processes.len()).any(|process| process == own))
}

/// The process whose lock is in the way, if it belongs to the program.
fn holder(tree: &Tree, request: &Request) -> Result<Option<Id>> {
    let wanted = request.memory.vec(request.argument(2), size_of::<libc::flock>())?;
    let tid = request.inject(|injector| {
        injector.with_data(
            wanted.len(),
            |_| wanted.clone(),
            |injector, lock| {
                injector.call(Sysno::fcntl, &[request.argument(0), libc::F_GETLK as u64, lock])?;
                let is_held = injector.memory.bytes(lock)? != (libc::F_UNLCK as i16).to_ne_bytes();
                let tid = injector.memory.i32(lock + offset_of!(libc::flock, l_pid) as u64)?;
                Ok(is_held.then_some(tid))
            },
        )
    })?;
    Ok(tid.and_then(|tid| tree.tasks.running_id(tid)))
}
