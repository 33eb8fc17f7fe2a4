//! File locks and System V objects.
//!
//! A call that may wait for one is made in its non-blocking form. If it would have blocked, the
//! thread waits, and tries again after another thread has had a turn.

use std::mem::offset_of;

use nix::errno::Errno;
use nix::libc;

use super::deadlocks::is_deadlock;
use super::lookup::own_descriptor;
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::sys::system_v::{ObjectKind, OwnedObject};
use crate::linux::kernel::{Result, procfs};
use crate::linux::loader::filter::Condition;
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::spinning::count_query;
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait};
use crate::outcome::Notice;

/// `struct sembuf`: the number of a semaphore, the operation, and flags, of two bytes each.
const OPERATION_BYTES: usize = 6;
/// The kernel's default limit on the operations of one call.
const MAX_OPERATIONS: u64 = 500;
const F_SETOWN_EX: i32 = 15;
const F_GETOWN_EX: i32 = 16;
const F_OWNER_PGRP: i32 = 2;
/// The trapped commands of `fcntl`.
pub(super) const COMMANDS: [Condition; 11] = [
    Condition::equal(1, libc::F_SETLEASE),
    Condition::equal(1, libc::F_NOTIFY),
    Condition::equal(1, libc::F_SETPIPE_SZ),
    Condition::equal(1, libc::F_SETLKW),
    Condition::equal(1, libc::F_OFD_SETLKW),
    Condition::equal(1, libc::F_GETLK),
    Condition::equal(1, libc::F_OFD_GETLK),
    Condition::equal(1, libc::F_SETOWN),
    Condition::equal(1, libc::F_GETOWN),
    Condition::equal(1, F_SETOWN_EX),
    Condition::equal(1, F_GETOWN_EX),
];

/// The values of `Finish::number` after an attempt: whether a signal handler restarts the call.
const NEVER_RESTARTED: u64 = 0;
const RESTARTED: u64 = 1;

pub(super) fn flock(tree: &mut Tree, request: &mut Request) -> Outcome {
    own_descriptor(tree, request, request.int(0))?;
    try_with_flag(tree, request, 1, libc::LOCK_NB, RESTARTED)
}

pub(super) fn use_messages(tree: &mut Tree, request: &mut Request, flags: usize) -> Outcome {
    translate_object(tree, request, ObjectKind::Queue)?;
    try_with_flag(tree, request, flags, libc::IPC_NOWAIT, NEVER_RESTARTED)
}

fn try_with_flag(
    tree: &mut Tree,
    request: &mut Request,
    index: usize,
    flag: i32,
    restart: u64,
) -> Outcome {
    if request.has_flag(index, flag) {
        return Ok(count_query(tree, request, &[]).unwrap_or(Action::Execute));
    }
    let flags = request.argument(index);
    request.replace_argument(index, flags | flag as u64);
    Ok(Action::finish_with(restart))
}

pub(super) fn semop(tree: &mut Tree, request: &mut Request, timeout: u64) -> Outcome {
    translate_object(tree, request, ObjectKind::Semaphores)?;
    if let (Some(ns), None) = (request.memory.optional_timespec(timeout)?, request.deadline) {
        request.deadline = Some(tree.until(request.id, tree.clock.after(ns)));
    }
    let count = request.argument(2);
    if !(1..=MAX_OPERATIONS).contains(&count) {
        return Ok(Action::Execute);
    }
    let mut operations =
        request.memory.vec(request.argument(1), count as usize * OPERATION_BYTES)?;
    for operation in operations.chunks_exact_mut(OPERATION_BYTES) {
        let flags = i16::from_ne_bytes([operation[4], operation[5]]);
        if flags & libc::IPC_NOWAIT as i16 != 0 {
            // The result would not say which of the operations was refused.
            return Ok(Action::Execute);
        }
        operation[4..].copy_from_slice(&(flags | libc::IPC_NOWAIT as i16).to_ne_bytes());
    }
    request.replace_data(1, &operations)?;
    Ok(Action::finish_with(NEVER_RESTARTED))
}

pub(super) fn tried(tree: &mut Tree, request: &mut Request, restart: &Finish) -> Outcome {
    let has_waited = std::mem::replace(&mut request.has_been_refused, true);
    if has_waited && restart.number == NEVER_RESTARTED && request.result() == failure(Errno::EINVAL)
    {
        // The same call was valid before, so its object has been removed.
        return Err(Errno::EIDRM.into());
    }
    if ![Errno::EAGAIN, Errno::ENOMSG].map(failure).contains(&request.result()) {
        // A lock or a message may be what another thread waits for.
        tree.scheduler.epoch += 1;
        return request.as_executed();
    }
    let wait = Wait::for_event(Event::Change).until(request.deadline, failure(Errno::EAGAIN));
    Ok(if restart.number == RESTARTED { wait.restartable() } else { wait }.into())
}

pub(super) fn fcntl(tree: &mut Tree, request: &mut Request) -> Outcome {
    match request.int(1) {
        libc::F_SETPIPE_SZ => {
            let pipe = procfs::file_status(request.tid(), request.int(0))?;
            tree.pipes.observe_request(pipe.st_ino, request.int(2));
            return Ok(Action::Execute);
        }
        libc::F_SETLKW => request.replace_argument(1, libc::F_SETLK as u64),
        libc::F_OFD_SETLKW => request.replace_argument(1, libc::F_OFD_SETLK as u64),
        libc::F_SETOWN => {
            let owner = tree.tasks.tid_of(request.int(2));
            request.replace_argument(2, owner as u64);
        }
        F_SETOWN_EX => {
            let [kind, id] = [0, 4].map(|offset| request.memory.i32(request.argument(2) + offset));
            let (kind, id) = (kind?, id?);
            let tid =
                if kind == F_OWNER_PGRP { tree.tasks.group_of(id) } else { tree.tasks.tid_of(id) };
            request.replace_data(2, [kind, tid].map(i32::to_ne_bytes).as_flattened())?;
        }
        _ => {}
    }
    Ok(Action::finish_with(RESTARTED))
}

pub(super) fn controlled(tree: &mut Tree, request: &mut Request, restart: &Finish) -> Outcome {
    let (memory, address, result) = (request.memory, request.argument(2), request.result());
    match request.int(1) {
        libc::F_SETLKW if result == failure(Errno::EAGAIN) && is_deadlock(tree, request)? => {
            return Err(Errno::EDEADLK.into());
        }
        libc::F_SETLKW | libc::F_OFD_SETLKW => return tried(tree, request, restart),
        libc::F_GETOWN => {
            return Ok(Action::Return(result.signum() * tree.tasks.id_of(result.abs())));
        }
        _ if result < 0 => {}
        libc::F_SETOWN | F_SETOWN_EX | libc::F_SETLEASE | libc::F_NOTIFY => {
            tree.signals.come_from_files = true;
        }
        F_GETOWN_EX => tree.tasks.translate_id_at(memory, address + 4)?,
        _ if i16::from_ne_bytes(memory.bytes(address)?) == libc::F_UNLCK as i16 => {}
        _ => tree.tasks.translate_id_at(memory, address + offset_of!(libc::flock, l_pid) as u64)?,
    }
    request.as_executed()
}

/// Returns the id of an existing object, or lets the kernel create one without a key.
pub(super) fn get(
    tree: &mut Tree,
    request: &mut Request,
    kind: ObjectKind,
    flags: usize,
) -> Outcome {
    let objects = &tree.private_machine().objects;
    if let Some(id) = objects.find(kind, request.int(0), size(request, kind), request.int(flags))? {
        return Ok(Action::Return(id));
    }
    request.replace_argument(0, libc::IPC_PRIVATE as u64);
    Ok(Action::finish())
}

pub(super) fn created(tree: &mut Tree, request: &Request, kind: ObjectKind) -> Outcome {
    let Ok(kernel_id @ 0..) = i32::try_from(request.result()) else { return request.as_executed() };
    let creator = procfs::effective_user(request.tid());
    let objects = &mut tree.private_machine().objects;
    Ok(Action::Return(objects.add(kind, request.int(0), size(request, kind), kernel_id, creator)))
}

pub(super) fn control(tree: &mut Tree, request: &mut Request, kind: ObjectKind) -> Outcome {
    translate_object(tree, request, kind).map(|()| Action::finish())
}

/// `shmctl`, `semctl` or `msgctl` has returned.
pub(super) fn commanded(
    tree: &mut Tree,
    request: &Request,
    kind: ObjectKind,
    command: usize,
) -> Outcome {
    let (memory, status) = (request.memory, request.argument(2));
    let object = tree.machine.as_mut().and_then(|it| it.objects.get_mut(kind, request.int(0)));
    match (request.int(command), object) {
        _ if request.result() < 0 => {}
        (libc::GETPID, _) if kind == ObjectKind::Semaphores => {
            return Ok(Action::Return(tree.tasks.id_of(request.result())));
        }
        (libc::GETNCNT | libc::GETZCNT, _) if kind == ObjectKind::Semaphores => {
            report_waiters(tree, request.int(0));
        }
        (libc::IPC_RMID, Some(object)) => object.owned = None,
        (libc::IPC_STAT, object) => {
            // PostgreSQL refuses to start if another process has attached its old segment.
            if object.and_then(|it| it.owned.as_ref()).is_some_and(OwnedObject::is_attached) {
                let count = status + offset_of!(libc::shmid_ds, shm_nattch) as u64;
                memory.write_words(count, [memory.u64(count)?.saturating_sub(1)])?;
            }
            let ids: &[usize] = match kind {
                ObjectKind::Memory => {
                    &[offset_of!(libc::shmid_ds, shm_cpid), offset_of!(libc::shmid_ds, shm_lpid)]
                }
                ObjectKind::Queue => {
                    &[offset_of!(libc::msqid_ds, msg_lspid), offset_of!(libc::msqid_ds, msg_lrpid)]
                }
                ObjectKind::Semaphores => &[],
            };
            ids.iter()
                .try_for_each(|&it| tree.tasks.translate_id_at(memory, status + it as u64))?;
        }
        _ => {}
    }
    request.as_executed()
}

/// The kernel does not count the threads that wait for this set of semaphores.
fn report_waiters(tree: &mut Tree, set: i32) {
    let mut calls = tree.tasks.threads.values().filter_map(|thread| thread.request.as_ref());
    if calls.any(|it| (it.is(Sysno::semop) || it.is(Sysno::semtimedop)) && it.int(0) == set) {
        let how = "it asked how many threads wait for a semaphore; Linux counts them, but virtual \
                   time reports none";
        tree.notice(Notice::WrongResult { how: how.to_owned() });
    }
}

fn translate_object(tree: &mut Tree, request: &mut Request, kind: ObjectKind) -> Result<()> {
    if let Some(machine) = &mut tree.machine {
        let kernel_id =
            machine.objects.get_mut(kind, request.int(0)).ok_or(Errno::EINVAL)?.kernel_id;
        request.replace_argument(0, kernel_id as u64);
    }
    Ok(())
}

/// The size argument of `shmget`, or that of `semget`, which is an `int`.
fn size(request: &Request, kind: ObjectKind) -> u64 {
    let size = request.argument(1);
    if kind == ObjectKind::Memory { size } else { u64::from(size as u32) }
}
