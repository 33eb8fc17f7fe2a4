//! Handles fork, clone, exec and exit.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::libc;

use super::flow::{Flow, Handled};
use crate::error::StepError;
use crate::linux::calls::futex::{holds_shared_mutex, release_robust_mutexes};
use crate::linux::kernel::arch::{CLONE_CHILD_ID, Sysno};
use crate::linux::kernel::call::Call;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::ptrace::{self, Status, Until, only, wait_for_end};
use crate::linux::kernel::{Error, Id, Result, procfs, sys, watchdog};
use crate::linux::loader::{self, Loaded};
use crate::linux::models::futexes::{ANY, Word};
use crate::linux::models::timers::Key;
use crate::linux::state::request::{Memo, Request};
use crate::linux::state::spinning;
use crate::linux::state::thread::{GoLoop, Resume, Runtime, State, Thread, TracedProcess};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait};
use crate::outcome::Notice;
use crate::used_files::Use;

/// The flags of a call that creates a thread or process, and the addresses of the parent's and the
/// child's copy of the new id.
fn clone_arguments(call: &Call) -> Result<[u64; 3]> {
    Ok(if call.is(Sysno::clone) {
        [0, 2, CLONE_CHILD_ID].map(|index| call.argument(index))
    } else if call.is(Sysno::clone3) {
        let [flags, _pidfd, child, parent] = call.memory.words(call.argument(0))?;
        [flags, parent, child]
    } else {
        let flags = if call.name() == "vfork" { libc::CLONE_VM | libc::CLONE_VFORK } else { 0 };
        [flags as u64, 0, 0]
    })
}

/// A thread or process has been created by `id`, which is stopped inside the call. The new one
/// stops before its first instruction.
pub(super) fn on_cloned(tree: &mut Tree, id: Id) -> Handled {
    let Thread { tid, process: creator, ref request, .. } = *tree.tasks.thread(id);
    let [flags, parent_copy, child_copy] = clone_arguments(request.as_ref().ok_or(Error::Gone)?)?;
    let has = |flag: libc::c_int| flags & flag as u64 != 0;
    let new_tid = ptrace::new_thread(tid)?;
    let child = tree.tasks.new_id();
    tree.counters.threads += 1;
    if let Status::Ended { .. } | Status::Unknown = ptrace::wait(new_tid) {
        // The new thread was killed immediately, together with its creator.
        return Err(Error::Gone.into());
    }
    if !has(libc::CLONE_THREAD) {
        let Ok(pidfd) = sys::open_pidfd(new_tid) else {
            // The parent sees a child that died immediately.
            tree.notice(Notice::TooManyProcesses);
            ptrace::end(new_tid);
            ptrace::resume(tid, Until::CallBoundary)?;
            return Ok(Flow::Runs(id));
        };
        let new_space = tree.tasks.new_space();
        let parent = tree.tasks.process(id);
        let space = if has(libc::CLONE_VM) { parent.space } else { new_space };
        if let Some(breakpoints) =
            tree.stalls.spaces.get(&parent.space).filter(|_| space == new_space)
        {
            tree.stalls.spaces.insert(space, breakpoints.fork(new_tid)?);
        }
        let mut process = TracedProcess::new(new_tid, pidfd, space);
        (process.traps_output, process.is_dumpable) = (parent.traps_output, parent.is_dumpable);
        if let Runtime::Go(_) = parent.runtime {
            process.runtime = Runtime::Go(GoLoop::default());
        }
        tree.tasks.processes.insert(child, process);
    }
    let process = if has(libc::CLONE_THREAD) { creator } else { child };
    let clear_tid = if has(libc::CLONE_CHILD_CLEARTID) { child_copy } else { 0 };
    let affinity = tree.tasks.thread(id).affinity.clone();
    let thread = Thread { affinity, ..Thread::new(new_tid, process, clear_tid) };
    tree.tasks.threads.insert(child, thread);
    tree.scheduler.ready.push(child);
    tree.scheduler.has_woken = true;
    // The kernel has written its own id to both addresses. Like the kernel, ignore a bad one.
    if has(libc::CLONE_PARENT_SETTID) {
        let _fault = Memory(tid).write_i32(parent_copy, child);
    }
    if has(libc::CLONE_CHILD_SETTID) {
        let _fault = Memory(new_tid).write_i32(child_copy, child);
    }
    if let Some(request) = &mut tree.tasks.thread_mut(id).request {
        request.memo = Memo::Result(child.into());
    }
    if has(libc::CLONE_VFORK) {
        spinning::reset(tree, id);
        super::loops::park(tree, id, Wait::for_event(Event::Vfork(child)));
        return Ok(Flow::Stopped);
    }
    ptrace::resume(tid, Until::CallBoundary)?;
    Ok(Flow::Runs(id))
}

/// Lets a thread execute a program. The kernel first ends all other threads of the process, and
/// waits until each has been reaped.
pub(super) fn execute(tree: &mut Tree, request: Request) -> Handled {
    let id = request.id;
    let ((leader_tid, tid), process) = (tree.tasks.tids(id), tree.tasks.thread(id).process);
    if tree.tasks.threads_of(process).into_iter().any(|id| holds_shared_mutex(tree, id)) {
        let how = "it executed a program while it held a shared robust mutex; Linux releases such \
                   a mutex, but virtual time does not";
        tree.notice(Notice::Differs { how: how.to_owned() });
    }
    request.execute(Until::CallBoundary)?;
    tree.tasks.thread_mut(id).request = Some(request);
    let others = tree.tasks.find(|thread| thread.process == process && thread.tid != tid);
    if others.is_empty() {
        return Ok(Flow::Runs(id));
    }
    // The exec is reported under the id of the first thread, which the executing thread takes over.
    'exec: loop {
        for &other in &others {
            let Some(other_tid) = tree.tasks.threads.get(&other).map(|it| it.tid) else { continue };
            match ptrace::try_wait(other_tid) {
                Some(Status::Executed) => break 'exec,
                // The exec failed after the point of no return.
                Some(Status::Ended { raw_status }) if other_tid == leader_tid => {
                    return Ok(forget_process(tree, process, raw_status));
                }
                Some(Status::Ended { .. } | Status::Unknown) => forget_thread(tree, other),
                Some(_) => {
                    let _gone = ptrace::resume(other_tid, Until::Trap);
                }
                None => {}
            }
        }
        match ptrace::try_wait(tid) {
            Some(Status::Executed) => break,
            // It has taken over the first thread's id.
            None | Some(Status::Unknown) => watchdog::sleep_briefly(),
            Some(status) => return Ok(Flow::Reported(status)),
        }
    }
    let affinity = tree.tasks.thread_mut(id).affinity.take();
    others.into_iter().chain([id]).for_each(|thread| forget_thread(tree, thread));
    let thread = Thread { state: State::Running, affinity, ..Thread::new(leader_tid, process, 0) };
    tree.tasks.threads.insert(process, thread);
    on_executed(tree, process)
}

/// The only thread of a process has executed a program, and is stopped before its first
/// instruction.
pub(super) fn on_executed(tree: &mut Tree, id: Id) -> Handled {
    let thread = tree.tasks.thread_mut(id);
    let (tid, request) = (thread.tid, thread.request.take());
    (thread.clear_tid, thread.debug_registers) = Default::default();
    let parent =
        tree.tasks.find(|it| matches!(it.event(), Some(&Event::Vfork(child)) if child == id));
    if let (Some(mut request), [parent]) = (request, &parent[..]) {
        let _gone = request.return_memory(Memory(tree.tasks.thread(*parent).tid));
    }
    if !prepare_program(tree, id)? {
        tree.make_ready(id, Resume::Continue);
        return Err(StepError::Not64Bit { process: tree.tasks.describe(id) }.into());
    }
    spinning::reset(tree, id);
    tree.timers.remove(|key| matches!(key, Key::Posix { process, .. } if process == id));
    release_vfork(tree, id);
    ptrace::resume(tid, Until::Trap)?;
    Ok(Flow::Runs(id))
}

/// Prepares a program that has just been loaded. Returns false if it is not 64-bit.
pub(super) fn prepare_program(tree: &mut Tree, id: Id) -> Result<bool> {
    let mut random = [0; 16];
    tree.rng.fill(&mut random);
    let loaded = loader::prepare(tree.tasks.thread(id).tid, random, tree.page.as_ref())?;
    if loaded == Loaded::AtRandomAddresses {
        tree.notice(Notice::DrawnAddresses);
    }
    if let Some(path) = procfs::withheld_privileges(tree.tasks.thread(id).tid) {
        let how = format!(
            "it executed {}, which is set-user-ID or set-group-ID, but no program gains privileges \
             under virtual time",
            path.to_string_lossy().escape_debug()
        );
        tree.notice(Notice::Differs { how });
    }
    // The kernel opens the interpreter of a script, so no call names it.
    if let Some(machine) = &tree.machine
        && let Ok(program) = std::fs::read_link(format!("/proc/{}/exe", tree.tasks.thread(id).tid))
    {
        machine.paths.record_use(program.as_os_str().as_encoded_bytes(), Use::Execution);
    }
    let space = tree.tasks.new_space();
    let process = tree.tasks.process_mut(id);
    (process.space, process.runtime) = (space, Runtime::Unknown);
    (process.is_fresh, process.is_dumpable) = (true, true);
    Ok(loaded != Loaded::Not64Bit)
}

/// Handles a thread's `exit`.
pub(super) fn exit_thread(tree: &mut Tree, id: Id) -> Handled {
    let ((leader_tid, tid), process) = (tree.tasks.tids(id), tree.tasks.thread(id).process);
    let _bad_list = release_robust_mutexes(tree, id);
    tree.tasks.thread_mut(id).is_exiting = true;
    ptrace::resume(tid, Until::Trap)?;
    if tid != leader_tid || tree.tasks.find(|it| it.process == process && it.is_alive()) == [id] {
        return Ok(Flow::Runs(id));
    }
    while !matches!(ptrace::wait(tid), Status::Ending | Status::Unknown) {
        ptrace::resume(tid, Until::Trap)?;
    }
    ptrace::resume(tid, Until::Trap)?;
    // The kernel reports the end of a first thread only after that of all others.
    while !procfs::is_zombie(leader_tid, tid) {
        watchdog::sleep_briefly();
    }
    tree.tasks.set_state(id, State::Ended);
    wake_joiner(tree, id);
    Ok(Flow::Stopped)
}

/// Handles `exit_group`, which ends a process with all its threads.
pub(super) fn exit_process(tree: &mut Tree, request: &Request) -> Handled {
    let process = tree.tasks.thread(request.id).process;
    release_mutexes(tree, process);
    request.execute(Until::Trap)?;
    Ok(reap_process(tree, process))
}

/// A thread is about to end. The end of a first thread is reported only after all others have been
/// reaped, so if its process is ending too, the others are reaped first.
pub(super) fn on_ending(tree: &mut Tree, id: Id) -> Handled {
    let Thread { tid, process, is_exiting, .. } = *tree.tasks.thread(id);
    tree.budget.record_ending(tree.tasks.process_mut(id));
    if !is_exiting {
        release_mutexes(tree, process);
    }
    ptrace::resume(tid, Until::Trap)?;
    Ok(if id == process && !is_exiting { reap_process(tree, process) } else { Flow::Runs(id) })
}

/// A thread has ended and been reaped.
pub(super) fn on_ended(tree: &mut Tree, id: Id, raw_status: i32) -> Flow {
    let process = tree.tasks.thread(id).process;
    if id == process {
        // The first thread is reaped last, so the whole process has ended.
        return forget_process(tree, process, raw_status);
    }
    if libc::WIFSIGNALED(raw_status) {
        return end_process(tree, process);
    }
    wake_joiner(tree, id);
    forget_thread(tree, id);
    // A first thread that ended before can be reaped after the last of the others.
    if tree.tasks.find(|it| it.process == process && it.is_alive()).is_empty() {
        reap_process(tree, process);
    }
    Flow::Stopped
}

/// A thread has vanished from the kernel, and its end was never reported.
pub(super) fn on_vanished(tree: &mut Tree, id: Id) -> Flow {
    if id == tree.tasks.thread(id).process {
        return forget_process(tree, id, libc::SIGKILL);
    }
    forget_thread(tree, id);
    Flow::Stopped
}

/// The kernel sets the word on which a joiner waits to 0 when a thread ends.
fn wake_joiner(tree: &mut Tree, id: Id) {
    let (process, address) = (tree.tasks.process(id), tree.tasks.thread(id).clear_tid);
    if let Ok(word) = Word::new(process.space, address, Some(process.tid)) {
        tree.wake(&word, ANY, 1);
    }
}

fn release_mutexes(tree: &mut Tree, process: Id) {
    let threads = tree.tasks.threads_of(process);
    threads.iter().for_each(|&id| tree.futexes.remove(id));
    for id in threads {
        let _bad_list = release_robust_mutexes(tree, id);
    }
}

/// Finds the processes that a SIGKILL from `killer` has ended, and reaps them.
pub(super) fn collect_killed(tree: &mut Tree, killer: Id) {
    for process in tree.tasks.processes.keys().copied().collect::<Vec<_>>() {
        if process != killer
            && tree.tasks.processes.contains_key(&process)
            && is_killed(tree, process)
        {
            release_mutexes(tree, process);
            end_process(tree, process);
        }
    }
}

/// Whether a process is dying, although none of its threads has the turn.
fn is_killed(tree: &mut Tree, process: Id) -> bool {
    let Some(&id) = tree.tasks.find(|it| it.process == process && it.is_alive()).first() else {
        return true;
    };
    let (leader_tid, tid) = tree.tasks.tids(id);
    let is_in_kernel = matches!(tree.tasks.thread(id).state, State::InKernel { .. });
    // It may move from one stage of dying to the next between two checks, so check twice.
    for _ in 0..2 {
        match ptrace::try_wait(tid) {
            Some(Status::Ended { .. } | Status::Unknown | Status::Ending) => return true,
            Some(status) => tree.make_ready(id, Resume::Report(status)),
            // Every thread that is not in the kernel is stopped.
            None if !is_in_kernel && !procfs::is_stopped_or_asleep(leader_tid, tid) => return true,
            None => {}
        }
    }
    is_in_kernel
        && procfs::pending_signals(leader_tid, tid).is_none_or(|it| it & only(libc::SIGKILL) != 0)
}

/// Kills a process, unless it is already ending, and reaps it.
fn end_process(tree: &mut Tree, process: Id) -> Flow {
    send_sigkill(tree, process);
    reap_process(tree, process)
}

fn send_sigkill(tree: &Tree, process: Id) {
    sys::kill(tree.tasks.processes[&process].tid, libc::SIGKILL);
    // A thread that has already reported that it is about to end stays in that stop, signal or not.
    for id in tree.tasks.threads_of(process) {
        let _gone = ptrace::resume(tree.tasks.thread(id).tid, Until::Trap);
    }
}

fn reap_process(tree: &mut Tree, process: Id) -> Flow {
    let raw_status = await_end(tree, process);
    forget_process(tree, process, raw_status)
}

/// Waits for the end of all threads of a process that is ending, and returns its status.
fn await_end(tree: &mut Tree, process: Id) -> i32 {
    let Some(traced) = tree.tasks.processes.get_mut(&process) else { return libc::SIGKILL };
    tree.budget.record_ending(traced);
    let leader_tid = traced.tid;
    for id in tree.tasks.find(|thread| thread.process == process && thread.tid != leader_tid) {
        wait_for_end(tree.tasks.thread(id).tid);
    }
    wait_for_end(leader_tid)
}

fn remove_process(tree: &mut Tree, process: Id, raw_status: i32) {
    tree.tasks.threads_of(process).into_iter().for_each(|id| forget_thread(tree, id));
    tree.tasks.end_process(process, raw_status);
}

fn forget_process(tree: &mut Tree, process: Id, raw_status: i32) -> Flow {
    remove_process(tree, process, raw_status);
    tree.timers.remove(|key| match key {
        Key::Alarm { process: owner } | Key::Posix { process: owner, .. } => owner == process,
        Key::File { .. } => false,
    });
    release_vfork(tree, process);
    tree.tasks.forget_reaped();
    let status = ExitStatus::from_raw(raw_status);
    let crashes = [libc::SIGSEGV, libc::SIGBUS, libc::SIGILL, libc::SIGFPE, libc::SIGABRT];
    tree.counters.crashes += u64::from(status.signal().is_some_and(|it| crashes.contains(&it)));
    if status.signal() == Some(libc::SIGSYS) {
        tree.notice(Notice::ForeignCall);
    }
    if process == tree.tasks.root {
        tree.exit = Some(status);
        // What it printed last must be read before the pipes close. The program has ended, so an
        // error changes nothing.
        let _result = tree.streams.drain();
        if !tree.tasks.processes.is_empty() {
            tree.notice(Notice::KilledRemainingProcesses { count: tree.tasks.processes.len() });
        }
        kill_all(tree);
        return Flow::Stopped;
    }
    if status.signal() == Some(libc::SIGKILL) {
        // It may have killed its whole group, and itself with it.
        collect_killed(tree, process);
    }
    // A parent may wait for it, and gets SIGCHLD.
    for id in tree.tasks.find(|thread| matches!(thread.event(), Some(Event::Child))) {
        tree.make_ready(id, Resume::Dispatch);
    }
    tree.signals.note_sent();
    Flow::Stopped
}

/// Resumes the parent of a `vfork`, whose memory the child no longer uses.
fn release_vfork(tree: &mut Tree, child: Id) {
    for id in tree.tasks.find(|it| matches!(it.event(), Some(&Event::Vfork(it)) if it == child)) {
        tree.make_ready(id, Resume::Continue);
    }
}

fn forget_thread(tree: &mut Tree, id: Id) {
    if let Some(thread) = tree.tasks.remove_thread(id)
        && let Some(process) = tree.tasks.processes.get_mut(&thread.process)
    {
        process.job.held.retain(|&other| other != id);
    }
    tree.futexes.remove(id);
    tree.scheduler.ready.retain(|&other| other != id);
}

/// Kills and reaps every process of the tree.
pub(super) fn kill_all(tree: &mut Tree) {
    // All are killed before one is waited for, so that none is left to start another.
    tree.tasks.processes.keys().for_each(|&process| send_sigkill(tree, process));
    // Children before parents: then each is reaped by its parent's end as well.
    while let Some((&process, _)) = tree.tasks.processes.last_key_value() {
        let raw_status = await_end(tree, process);
        remove_process(tree, process, raw_status);
    }
    tree.tasks.forget_reaped();
    tree.timers.remove(|_| true);
    tree.storage.abandon_syncs();
    tree.report_outside_state();
    if let Some(machine) = tree.machine.take().filter(|_| tree.storage.is_tracked()) {
        tree.storage.last_machine = Some((machine.inodes.clone(), machine.paths.mounts().clone()));
    }
}
