//! The loop of one step: gives the ready threads their turns, and ends the waits that are over,
//! until the program is idle.

use nix::errno::Errno;

use super::turn::{self, check_budget};
use crate::error::StepError;
use crate::linux::kernel::Id;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::procfs::is_asleep;
use crate::linux::kernel::ptrace::{self, Status};
use crate::linux::kernel::watchdog::sleep_briefly;
use crate::linux::models::spin::Workload;
use crate::linux::state::thread::{Resume, State, Thread};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Ending, Event};
use crate::linux::state::{go_monitor, readiness, signals, syncs};
use crate::outcome::Notice;

pub(super) fn run_until_idle(tree: &mut Tree) -> Result<(), StepError> {
    let last_epoch = tree.scheduler.epoch;
    if !wakes_only(tree) {
        // Something outside the program may have made a file ready.
        tree.scheduler.epoch += 1;
    }
    // The thread may be inside a shortcut, whose state another thread would overwrite.
    if let Some(id) =
        tree.scheduler.interrupted.take().filter(|id| tree.scheduler.ready.contains(id))
    {
        tree.scheduler.ready.retain(|&other| other != id);
        turn::run(tree, id)?;
    }
    while tree.exit.is_none() {
        signals::find_signaled_threads(tree);
        if let Some(id) = tree.scheduler.choose() {
            turn::take(tree, id)?;
            continue;
        }
        check_budget(tree, None)?;
        tree.scheduler.epoch += u64::from(tree.streams.feed()?);
        poll_sockets(tree, tree.scheduler.epoch == last_epoch)?;
        // The kernel first: a thread that it resumes may write what another thread waits for.
        let has_news = check_blocked_threads(tree)?
            || poll_files(tree)
            || has_rare_wait(tree) && (retry_refused(tree)? || check_polled_memory(tree))
            || check_signals_from_files(tree)
            || fire_due(tree);
        if !has_news {
            go_monitor::resume_ticks(tree);
            note_rest(tree);
            break;
        }
    }
    Ok(())
}

/// Whether a thread waits to retry a call, or for a change of memory.
fn has_rare_wait(tree: &Tree) -> bool {
    let is_rare = |it: &Thread| matches!(it.event(), Some(Event::Change | Event::Spin(_)));
    !tree.tasks.find_polled(is_rare).is_empty()
}

/// Whether this step only wakes threads that wait for nothing outside the program. If so, files are
/// polled only after their turns.
fn wakes_only(tree: &Tree) -> bool {
    let mut due =
        tree.tasks.agenda.due(tree.clock.now_ns).map(|id| tree.tasks.thread(id)).peekable();
    due.peek().is_some()
        && due.all(|it| matches!(it.event(), Some(Event::Sleep | Event::Pause | Event::Futex)))
}

/// The threads with a kind of wait that may have ended since it was last checked. They count as
/// checked now.
fn unchecked(tree: &mut Tree, is_kind: impl Fn(&Event) -> bool) -> Vec<Id> {
    let epoch = tree.scheduler.epoch;
    let mut found = tree.tasks.find_polled(|thread| thread.event().is_some_and(&is_kind));
    found.retain(|&id| {
        let park = tree.tasks.thread_mut(id).park_mut();
        park.is_some_and(|park| std::mem::replace(&mut park.checked_in_epoch, epoch) < epoch)
    });
    found
}

/// A program that `is_unchanged` since its last step has closed no socket, and read from none.
fn poll_sockets(tree: &mut Tree, is_unchanged: bool) -> Result<(), StepError> {
    if let Some(stack) = &mut tree.net {
        if !is_unchanged || stack.has_news {
            stack.poll();
        }
        stack.advance(tree.clock.now_ns);
        tree.scheduler.epoch += u64::from(std::mem::take(&mut stack.has_news));
        let exhaustion = stack.is_exhausted.then_some(Notice::TooManyConnections);
        for notice in std::mem::take(&mut stack.notices).into_iter().chain(exhaustion) {
            tree.notice(notice);
        }
    }
    // Trapped writes empty the output pipes, but can't end the step.
    tree.streams.check_limit()
}

/// Whether a thread that was blocked in the kernel has returned. Waits while one may be about to.
fn check_blocked_threads(tree: &mut Tree) -> Result<bool, StepError> {
    let blocked = tree.tasks.find_polled(|thread| matches!(thread.state, State::InKernel { .. }));
    if blocked.is_empty() {
        return Ok(false);
    }
    tree.scheduler.epoch += 1;
    loop {
        let mut is_busy = false;
        for &id in &blocked {
            let (process, tid) = tree.tasks.tids(id);
            let thread = tree.tasks.thread_mut(id);
            match (ptrace::try_wait(tid), &thread.state) {
                (None, _) => is_busy |= !is_asleep(process, tid),
                (Some(status), &State::InKernel { call_number }) => {
                    // A trapped call is handled again, and then blocks as before.
                    thread.will_block = (status == Status::Trap).then_some(call_number);
                    tree.make_ready(id, Resume::Report(status));
                }
                _ => {}
            }
        }
        if !tree.scheduler.ready.is_empty() || !is_busy {
            return Ok(!tree.scheduler.ready.is_empty());
        }
        check_budget(tree, None)?;
        sleep_briefly();
    }
}

fn poll_files(tree: &mut Tree) -> bool {
    readiness::check_registrations(tree);
    let waiting = unchecked(tree, |event| matches!(event, Event::Files(_)));
    let ready = readiness::ready_threads(tree, &waiting);
    for &id in &ready {
        if let Some(request) = &mut tree.tasks.thread_mut(id).request {
            // With several threads, another may take the data first.
            request.is_ready = ready.len() == 1;
        }
        tree.make_ready(id, Resume::Dispatch);
    }
    readiness::register_long_waits(tree, &waiting);
    !ready.is_empty()
}

/// Retries the calls for which something may have changed, until one succeeds.
fn retry_refused(tree: &mut Tree) -> Result<bool, StepError> {
    let mut refused = unchecked(tree, |event| matches!(event, Event::Change));
    while !refused.is_empty() {
        let id = refused.remove(tree.scheduler.rng.below(refused.len()));
        let traps = tree.counters.traps;
        tree.make_ready(id, Resume::Dispatch);
        tree.scheduler.ready.pop();
        turn::run(tree, id)?;
        let event = tree.tasks.threads.get(&id).and_then(Thread::event);
        if tree.counters.traps != traps || !matches!(event, Some(Event::Change)) {
            tree.scheduler.epoch += 1;
            return Ok(true);
        }
    }
    Ok(false)
}

fn check_polled_memory(tree: &mut Tree) -> bool {
    for id in unchecked(tree, |event| matches!(event, Event::Spin(_))) {
        let thread = tree.tasks.thread_mut(id);
        let (memory, Some(Event::Spin(watched))) = (Memory(thread.tid), thread.event()) else {
            continue;
        };
        if watched
            .iter()
            .any(|it| memory.vec(it.address, it.content.len()).as_ref() != Ok(&it.content))
        {
            thread.spin.quiet_stops = 0;
            tree.make_ready(id, Resume::Continue);
        }
    }
    !tree.scheduler.ready.is_empty()
}

/// The kernel sends SIGIO and the signals of a terminal by itself.
fn check_signals_from_files(tree: &mut Tree) -> bool {
    if tree.signals.come_from_files {
        tree.signals.note_sent();
        signals::find_signaled_threads(tree);
    }
    !tree.scheduler.ready.is_empty()
}

/// Ends the waits and syncs, and fires the timers, that are due. Returns whether there was one.
fn fire_due(tree: &mut Tree) -> bool {
    let now_ns = tree.clock.now_ns;
    let mut due = Vec::from_iter(tree.tasks.agenda.due(now_ns));
    due.sort_by_key(|&id| {
        tree.tasks.thread(id).park().map(|it| (it.wait.deadline.map(|it| it.ns), it.sequence))
    });
    for &id in &due {
        let thread = tree.tasks.thread_mut(id);
        let State::Parked(park) = &thread.state else { continue };
        let resume = match (&thread.request, park.wait.timeout_result) {
            (None, _) => Resume::Continue,
            (_, None) => Resume::Dispatch,
            (Some(request), Some(result)) => {
                let written =
                    park.wait.write_back.map_or(Ok(()), |write| write(request, Ending::Timeout));
                Resume::Return(written.map_or(failure(Errno::EFAULT), |()| result))
            }
        };
        match park.wait.event {
            Event::Files(_) => thread.expired_at_ns = Some(now_ns),
            Event::Futex => tree.futexes.remove(id),
            _ => {}
        }
        tree.make_ready(id, resume);
    }
    let timers = signals::fire_timers(tree);
    tree.scheduler.epoch += timers as u64;
    tree.counters.wakeups += (due.len() + timers) as u64;
    due.len() + timers + syncs::finish_due(tree) > 0
}

/// Records whether the idle program rests by itself, or has a thread that was made to.
fn note_rest(tree: &mut Tree) {
    let is_forced = |thread: &Thread| thread.park().is_some_and(|park| park.wait.is_forced());
    let is_restless = !tree.tasks.find_polled(is_forced).is_empty();
    if is_restless {
        tree.spinning.since_ns.get_or_insert(tree.clock.now_ns);
    } else {
        (tree.spinning.since_ns, tree.spinning.workload) = (None, Workload::default());
    }
}
