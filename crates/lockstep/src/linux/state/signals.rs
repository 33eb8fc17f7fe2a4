//! Which signals end a wait, and how a signal appears to the program.
//!
//! The kernel queues even ignored signals for a traced thread. On Linux those would never end a
//! wait, so they stay pending here until the thread continues for another reason.

use std::collections::BTreeMap;

use nix::libc;

use super::jobs;
use super::tasks::supervisor;
use super::tree::Tree;
use super::wait::Event;
use crate::linux::kernel::procfs::Dispositions;
use crate::linux::kernel::ptrace::{self, SignalInfo, Signals, only};
use crate::linux::kernel::{Id, Result, procfs, sys};
use crate::linux::models::timers::Key;

/// Queues the parked threads whose waits a pending signal ends. As in the kernel, a signal for a
/// process goes to the first of its threads that does not block it.
pub(crate) fn find_signaled_threads(tree: &mut Tree) {
    // A process that stops or continues signals its parent.
    while std::mem::take(&mut tree.signals.needs_check) {
        jobs::continue_signaled(tree);
        for (process, signal) in queue_signaled_threads(tree) {
            jobs::stop(tree, process, signal);
        }
    }
}

/// Returns the processes for which a stop signal is pending, each with that signal.
fn queue_signaled_threads(tree: &mut Tree) -> Vec<(Id, i32)> {
    let sent = tree.signals.sent;
    let (mut taken, mut stops, mut dispositions) = (Vec::new(), Vec::new(), BTreeMap::new());
    for (&id, thread) in &mut tree.tasks.threads {
        let (tid, process) = (thread.tid, thread.process);
        let is_unchecked = thread.park().is_some() && thread.signals_seen != sent;
        if is_unchecked {
            thread.signals_seen = sent;
        }
        let Some(park) = thread.park_mut().filter(|_| is_unchecked) else { continue };
        park.is_without_signals = false;
        let awaited = match park.wait.event {
            Event::Vfork(_) | Event::Sync | Event::Handover | Event::Stall => continue,
            Event::Signal(signals) => signals,
            _ => 0,
        };
        let Ok([own, of_process]) = ptrace::pending_signals(tid) else { continue };
        let pending = own | of_process & !union_for(&taken, process);
        if pending == 0 {
            continue;
        }
        let mask = park.wait.mask.map(|mask| Ok(mask.signals));
        let Ok(blocked) = mask.unwrap_or_else(|| ptrace::blocked_signals(tid)) else { continue };
        let mut signals = pending & !blocked;
        if signals != 0 {
            let Dispositions { ignored, stopping } =
                *dispositions.entry(process).or_insert_with(|| procfs::dispositions(tid));
            if signals & stopping != 0 {
                stops.push((process, (signals & stopping).trailing_zeros() as i32 + 1));
            }
            signals &= !ignored & !stopping;
        }
        signals |= pending & awaited;
        if signals != 0 && park.signals == 0 {
            tree.scheduler.ready.push(id);
        }
        park.signals |= signals;
        taken.push((process, signals & of_process));
    }
    stops
}

fn union_for(sets: &[(Id, Signals)], process: Id) -> Signals {
    sets.iter().filter(|it| it.0 == process).fold(0, |all, it| all | it.1)
}

/// Whether one of these signals is pending for a stopped thread.
pub(crate) fn is_any_pending(tree: &Tree, id: Id, signals: Signals) -> Result<bool> {
    let [own, of_process] = ptrace::pending_signals(tree.tasks.thread(id).tid)?;
    Ok((own | of_process) & signals != 0)
}

/// Raises SIGPIPE for a call that the supervisor has emulated.
pub(crate) fn raise_broken_pipe(tree: &Tree, id: Id) {
    let (process, tid) = tree.tasks.tids(id);
    sys::kill_thread(process, tid, libc::SIGPIPE);
}

/// Fires the timers that are due, and returns how many.
pub(crate) fn fire_timers(tree: &mut Tree) -> usize {
    let (tasks, now_ns) = (&tree.tasks, tree.clock.now_ns);
    let receiver = |key, thread: Option<Id>| {
        let (Key::Alarm { process } | Key::Posix { process, .. }) = key else { return None };
        let thread = thread.and_then(|id| tasks.threads.get(&id)).map(|thread| thread.tid);
        Some((tasks.processes.get(&process)?.tid, thread))
    };
    let due = tree.timers.due(now_ns);
    let count = due.len();
    for timer in due {
        let fired = timer.fire(now_ns, |key, notification| {
            let pending = receiver(key, notification.thread).and_then(|(process, thread)| {
                procfs::pending_signals(process, thread.unwrap_or(process))
            });
            pending.is_some_and(|pending| pending & only(notification.signal) != 0)
        });
        let Some((key, notification)) = fired else { continue };
        let Some((process, thread)) = receiver(key, notification.thread) else { continue };
        if let Key::Posix { number, .. } = key {
            SignalInfo::new(notification.signal, libc::SI_TIMER, number, notification.value)
                .send(process, thread);
        } else {
            sys::kill(process, notification.signal);
        }
        tree.signals.note_sent();
    }
    count
}

/// The information about a signal that a thread takes, as Linux would report it in the program's
/// own ids.
pub(crate) fn as_seen(tree: &mut Tree, id: Id, mut info: SignalInfo) -> SignalInfo {
    let thread = tree.tasks.thread_mut(id);
    let process = thread.process;
    if info.sender() == Some(supervisor()) {
        if let Some(index) = thread.forwarded.iter().position(|it| it.signal == info.signal) {
            return thread.forwarded.remove(index);
        }
        match info.signal {
            libc::SIGALRM => return SignalInfo::new(info.signal, libc::SI_KERNEL, 0, 0),
            libc::SIGCHLD => return tree.tasks.process(id).job.signaled_change.unwrap_or(info),
            libc::SIGPIPE => (info.code, info.source) = (libc::SI_USER, process),
            _ => {}
        }
    }
    if let Some(sender) = info.sender() {
        info.source = tree.tasks.id_of(sender.into()) as Id;
    }
    if info.is_about_child() {
        info.times = [0; 2];
    }
    if let Some(raw_status) = tree.tasks.status_of(info.source).filter(|_| info.is_about_end()) {
        info.set_end(raw_status);
    }
    if info.code == libc::SI_TIMER
        && let Some(timer) = tree.timers.get(Key::Posix { process, number: info.source })
    {
        info.user_or_overrun = timer.take_signal();
    }
    info
}
