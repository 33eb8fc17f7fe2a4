//! Job control: a stop signal stops a process until SIGCONT.
//!
//! The kernel never stops a process, because each of its threads would have to leave its call
//! first. Instead its threads get no turns, and its parent learns of that from the supervisor.

use nix::libc;
use nix::unistd::{Pid, getpgid, getsid};

use super::thread::{Resume, State, TracedProcess};
use super::tree::Tree;
use super::wait::Event;
use crate::linux::kernel::ptrace::{SignalInfo, only};
use crate::linux::kernel::{Id, Tid, procfs, sys};

/// The children that a `wait4` or `waitid` asks about, by the kernel's ids.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Children {
    All,
    One(Tid),
    /// 0 is the group of the caller.
    Group(Tid),
}

/// Stops a process for a signal that it neither handles nor ignores.
pub(crate) fn stop(tree: &mut Tree, process: Id, signal: i32) {
    let Some(traced) = tree.tasks.processes.get(&process) else { return };
    if traced.job.is_stopped || signal != libc::SIGSTOP && is_orphaned(tree, traced.tid) {
        return;
    }
    tree.tasks.processes.entry(process).and_modify(|it| it.job.is_stopped = true);
    report(tree, process, libc::CLD_STOPPED, signal);
}

/// Continues the stopped processes that have been sent SIGCONT. The kernel discards a pending
/// SIGCONT when a stop signal is sent, so none is left from earlier.
pub(crate) fn continue_signaled(tree: &mut Tree) {
    let signaled = tree.tasks.find(|thread| {
        let process = &tree.tasks.processes[&thread.process];
        process.job.is_stopped
            && procfs::pending_signals(process.tid, thread.tid)
                .is_some_and(|pending| pending & only(libc::SIGCONT) != 0)
    });
    for id in signaled {
        let job = &mut tree.tasks.process_mut(id).job;
        if std::mem::take(&mut job.is_stopped) {
            tree.scheduler.ready.append(&mut job.held);
            report(tree, tree.tasks.thread(id).process, libc::CLD_CONTINUED, libc::SIGCONT);
        }
    }
}

/// Keeps a thread from its turn if its process is stopped. Returns whether it has.
pub(crate) fn hold(tree: &mut Tree, id: Id) -> bool {
    let job = &mut tree.tasks.process_mut(id).job;
    if !job.is_stopped {
        return false;
    }
    job.held.push(id);
    let thread = tree.tasks.thread_mut(id);
    if let (State::Ready(Resume::Dispatch), Some(request)) = (&thread.state, &mut thread.request) {
        request.is_ready = false;
    }
    true
}

/// The next change of a child's state that a waiting thread asks for with `WUNTRACED` or
/// `WCONTINUED`.
pub(crate) fn take_change(
    tree: &mut Tree,
    id: Id,
    children: Children,
    options: i32,
) -> Option<SignalInfo> {
    let parent = tree.tasks.process(id).tid;
    let is_asked = |child| match children {
        Children::All => true,
        Children::One(tid) => child == tid,
        Children::Group(0) => group(child) == group(parent),
        Children::Group(tid) => group(child) == Some(tid),
    };
    let child = tree.tasks.processes.values_mut().find(|child| {
        let option = if child.job.is_stopped { libc::WUNTRACED } else { libc::WCONTINUED };
        child.job.unreported.is_some()
            && options & option != 0
            && child.parent() == Some(parent)
            && is_asked(child.tid)
    })?;
    let change = &mut child.job.unreported;
    if options & libc::WNOWAIT == 0 { change.take() } else { *change }
}

/// Reports a change to the parent of a process, with SIGCHLD and to its waits.
fn report(tree: &mut Tree, process: Id, code: i32, signal: i32) {
    let mut change = SignalInfo::new(libc::SIGCHLD, code, process, signal as u64);
    let Some(child) = tree.tasks.processes.get_mut(&process) else { return };
    change.user_or_overrun = procfs::user(child.tid).unwrap_or(0) as i32;
    child.job.unreported = Some(change);
    let parent = child.parent();
    if let Some(parent) = tree.tasks.processes.values_mut().find(|it| Some(it.tid) == parent) {
        parent.job.signaled_change = Some(change);
        sys::kill(parent.tid, libc::SIGCHLD);
    }
    for id in tree.tasks.find(|thread| matches!(thread.event(), Some(Event::Child))) {
        tree.make_ready(id, Resume::Dispatch);
    }
    tree.signals.note_sent();
}

/// Whether no member of a process's group has a parent elsewhere in the session, which could
/// continue it. Only SIGSTOP stops such a process.
fn is_orphaned(tree: &Tree, tid: Tid) -> bool {
    let session = |tid| getsid(Some(Pid::from_raw(tid))).ok();
    let members = tree.tasks.processes.values().filter(|it| group(it.tid) == group(tid));
    !members.filter_map(TracedProcess::parent).any(|parent| {
        tree.tasks.running_id(parent).is_some()
            && group(parent) != group(tid)
            && session(parent) == session(tid)
    })
}

fn group(tid: Tid) -> Option<Tid> {
    getpgid(Some(Pid::from_raw(tid))).ok().map(Pid::as_raw)
}
