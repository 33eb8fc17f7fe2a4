//! Futexes. Since one thread runs at a time, a word can't change between reading it and waiting.

use nix::errno::Errno;
use nix::libc::{self, FUTEX_OWNER_DIED, FUTEX_TID_MASK, FUTEX_WAITERS};

use super::machine::unsupported;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::{Id, Result, Tid, sys};
use crate::linux::models::futexes::{ANY, Word};
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::thread::Resume;
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait};

/// The kernel's limit on the length of a thread's list of robust mutexes.
const MAX_ROBUST_MUTEXES: usize = 2048;

pub(super) fn futex(tree: &mut Tree, request: &mut Request) -> Outcome {
    let command = request.int(1) & libc::FUTEX_CMD_MASK;
    if matches!(command, libc::FUTEX_WAIT_REQUEUE_PI | libc::FUTEX_CMP_REQUEUE_PI) {
        let call = "`futex` (to requeue to a priority-inheriting mutex)";
        return Err(unsupported(tree, call, Errno::ENOSYS));
    }
    let has_clock = matches!(command, libc::FUTEX_WAIT_BITSET | libc::FUTEX_LOCK_PI2);
    if request.has_flag(1, libc::FUTEX_CLOCK_REALTIME) && !has_clock {
        return Err(Errno::ENOSYS.into());
    }
    let word = word_in(tree, request, 0)?;
    let mask = || Some(request.argument(5) as u32).filter(|&it| it != 0).ok_or(Errno::EINVAL);
    let count = match command {
        libc::FUTEX_WAIT => return wait(tree, request, word, ANY),
        libc::FUTEX_WAIT_BITSET => return wait(tree, request, word, mask()?),
        libc::FUTEX_LOCK_PI | libc::FUTEX_LOCK_PI2 | libc::FUTEX_TRYLOCK_PI => {
            return lock(tree, request, word);
        }
        libc::FUTEX_WAKE => tree.wake(&word, ANY, limit(request, 2)),
        libc::FUTEX_WAKE_BITSET => tree.wake(&word, mask()?, limit(request, 2)),
        libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => requeue(tree, request, &word, command)?,
        libc::FUTEX_WAKE_OP => wake_with_operation(tree, request, &word)?,
        libc::FUTEX_UNLOCK_PI => {
            if request.memory.u32(request.argument(0))? & FUTEX_TID_MASK != request.id as u32 {
                return Err(Errno::EPERM.into());
            }
            hand_over(tree, request.memory, request.argument(0), &word, 0).map(|()| 0)?
        }
        _ => return Err(Errno::ENOSYS.into()),
    };
    if count > 0 && tree.tasks.thread(request.id).spin.has_looped {
        // A thread that polls under a mutex would take it again before the woken one could.
        let now = Some(tree.clock.after(0));
        return Ok(Wait::for_event(Event::Handover).until(now, count as i64).into());
    }
    Ok(Action::Return(count as i64))
}

fn word_in(tree: &Tree, request: &Request, argument: usize) -> Result<Word> {
    let (address, is_shared) =
        (request.argument(argument), !request.has_flag(1, libc::FUTEX_PRIVATE_FLAG));
    let word =
        Word::new(tree.tasks.process(request.id).space, address, is_shared.then(|| request.tid()))?;
    if is_shared {
        request.memory.u32(address)?;
    }
    Ok(word)
}

/// The kernel wakes one thread even for a lower limit.
fn limit(request: &Request, argument: usize) -> usize {
    request.int(argument).max(1) as usize
}

fn wait(tree: &mut Tree, request: &Request, word: Word, mask: u32) -> Outcome {
    let wait = timed(tree, request)?;
    if request.memory.i32(request.argument(0))? != request.int(2) {
        return Err(Errno::EAGAIN.into());
    }
    enqueue(tree, request, word, mask, wait.restartable_without_deadline())
}

/// A wait with the call's timeout.
fn timed(tree: &Tree, request: &Request) -> Result<Wait> {
    let command = request.int(1) & libc::FUTEX_CMD_MASK;
    let is_time_of_day =
        command == libc::FUTEX_LOCK_PI || request.has_flag(1, libc::FUTEX_CLOCK_REALTIME);
    let clock = if is_time_of_day { libc::CLOCK_REALTIME } else { libc::CLOCK_MONOTONIC };
    let flags = if command == libc::FUTEX_WAIT { 0 } else { libc::TIMER_ABSTIME };
    let timeout = request.memory.optional_timespec(request.argument(3))?;
    let deadline = timeout.map(|ns| tree.clock.deadline(clock, flags, ns)).transpose()?;
    Ok(Wait::for_event(Event::Futex).until(deadline, failure(Errno::ETIMEDOUT)))
}

fn enqueue(tree: &mut Tree, request: &Request, word: Word, mask: u32, mut wait: Wait) -> Outcome {
    wait.deadline = wait.deadline.map(|deadline| tree.until(request.id, deadline));
    // Joins are the most frequent shared waits, and their words are in private memory.
    if tree.tasks.threads.values().all(|thread| thread.clear_tid != request.argument(0)) {
        word.locate();
    }
    tree.futexes.enqueue(request.id, word, mask);
    Ok(wait.into())
}

fn requeue(tree: &mut Tree, request: &Request, from: &Word, command: i32) -> Result<usize> {
    let count = |index| usize::try_from(request.int(index)).map_err(|_| Errno::EINVAL);
    let (to, to_wake, to_move) = (word_in(tree, request, 4)?, count(2)?, count(3)?);
    if command == libc::FUTEX_CMP_REQUEUE
        && request.memory.i32(request.argument(0))? != request.int(5)
    {
        return Err(Errno::EAGAIN.into());
    }
    Ok(tree.wake(from, ANY, to_wake) + tree.futexes.requeue(from, &to, to_move))
}

/// Changes the second word and wakes waiters of the first. Also wakes waiters of the second word if
/// its old value satisfies the comparison.
fn wake_with_operation(tree: &mut Tree, request: &Request, first: &Word) -> Result<usize> {
    let (second, address) = (word_in(tree, request, 4)?, request.argument(4));
    let encoded = request.argument(5) as u32;
    let sign_extended = |bits: u32| ((bits << 20) as i32) >> 20;
    let (mut argument, comparand) = (sign_extended(encoded >> 12), sign_extended(encoded));
    // If the top bit is set, the argument is a bit index.
    if encoded >> 31 != 0 {
        argument = 1_i32.wrapping_shl(argument as u32);
    }
    let old = request.memory.i32(address)?;
    let results =
        [argument, old.wrapping_add(argument), old | argument, old & !argument, old ^ argument];
    request
        .memory
        .write_i32(address, *results.get((encoded >> 28) as usize & 7).ok_or(Errno::ENOSYS)?)?;
    let order = old.cmp(&comparand);
    let tests =
        [order.is_eq(), order.is_ne(), order.is_lt(), order.is_le(), order.is_gt(), order.is_ge()];
    let wakes_second = *tests.get((encoded >> 24) as usize & 15).ok_or(Errno::ENOSYS)?;
    let woken = tree.wake(first, ANY, limit(request, 2));
    Ok(woken + if wakes_second { tree.wake(&second, ANY, limit(request, 3)) } else { 0 })
}

/// Locks a priority-inheriting mutex, whose word holds the id of its owner.
fn lock(tree: &mut Tree, request: &Request, word: Word) -> Outcome {
    /// `ERESTARTNOINTR`: no signal makes this call fail.
    const ALWAYS_RESTART: i64 = -513;
    let (memory, address) = (request.memory, request.argument(0));
    let is_attempt = request.int(1) & libc::FUTEX_CMD_MASK == libc::FUTEX_TRYLOCK_PI;
    let wait = (!is_attempt).then(|| timed(tree, request)).transpose()?;
    let value = memory.u32(address)?;
    match (value & FUTEX_TID_MASK) as Id {
        0 => {
            memory.write_i32(address, (value & FUTEX_OWNER_DIED) as i32 | request.id)?;
            Ok(Action::Return(0))
        }
        owner if owner == request.id => Err(Errno::EDEADLK.into()),
        owner if !tree.tasks.threads.contains_key(&owner) => Err(Errno::ESRCH.into()),
        _ => {
            memory.write_i32(address, (value | FUTEX_WAITERS) as i32)?;
            let wait = Wait { interrupted_result: ALWAYS_RESTART, ..wait.ok_or(Errno::EAGAIN)? };
            enqueue(tree, request, word, ANY, wait)
        }
    }
}

/// Gives a priority-inheriting mutex to its oldest waiter, or unlocks it.
fn hand_over(tree: &mut Tree, memory: Memory, address: u64, word: &Word, flags: u32) -> Result<()> {
    let next = tree.futexes.dequeue(word, ANY, 1).pop();
    let owner = next.map_or(0, |id| id as u32 | FUTEX_WAITERS);
    next.inspect(|&id| tree.make_ready(id, Resume::Return(0)));
    memory.write_i32(address, (owner | flags) as i32)
}

/// Marks the robust mutexes of a thread that is about to end, and wakes their waiters. The kernel
/// can't, since their words hold the program's ids.
pub(crate) fn release_robust_mutexes(tree: &mut Tree, id: Id) -> Result<()> {
    let (tid, space) = (tree.tasks.thread(id).tid, tree.tasks.process(id).space);
    let memory = Memory(tid);
    for (address, is_inheriting) in robust_mutexes(tid)? {
        let (word, value) = (Word::new(space, address, Some(tid))?, memory.u32(address)?);
        if value & FUTEX_TID_MASK != id as u32 {
            continue;
        }
        if is_inheriting {
            hand_over(tree, memory, address, &word, FUTEX_OWNER_DIED)?;
        } else {
            memory.write_i32(address, (value & FUTEX_WAITERS | FUTEX_OWNER_DIED) as i32)?;
            tree.wake(&word, ANY, 1);
        }
    }
    Ok(())
}

/// Whether a thread holds a robust mutex that another process could wait for.
pub(crate) fn holds_shared_mutex(tree: &Tree, id: Id) -> bool {
    let (tid, space) = (tree.tasks.thread(id).tid, tree.tasks.process(id).space);
    robust_mutexes(tid).unwrap_or_default().into_iter().any(|(address, _)| {
        Word::new(space, address, Some(tid)).is_ok_and(|word| word.locate().is_some())
    })
}

/// The addresses of the words in a thread's list, and whether each mutex inherits priorities.
fn robust_mutexes(tid: Tid) -> Result<Vec<(u64, bool)>> {
    let (memory, Some(head)) = (Memory(tid), sys::robust_list(tid)) else { return Ok(Vec::new()) };
    let [first, offset, pending] = memory.words(head)?;
    // The lowest bit of a link says that the mutex inherits priorities.
    let links = std::iter::successors(Some(first), |link| memory.u64(link & !1).ok());
    let held = links.take_while(|link| link & !1 != head).take(MAX_ROBUST_MUTEXES);
    let all = held.chain([pending]).filter(|&link| link != 0);
    Ok(all.map(|link| ((link & !1).wrapping_add(offset), link & 1 == 1)).collect())
}
