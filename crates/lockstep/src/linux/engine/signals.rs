//! Handles a thread that has stopped for a signal: one of the program's, a trapped instruction, or
//! a nudge from the watchdog.

use nix::libc;

use super::flow::{Failure, Flow, Handled};
use super::{dispatch, instructions, loops, stalls};
use crate::linux::calls::buffers::{Layout, Transfer};
use crate::linux::kernel::arch::{HIDES_FIRST_ARGUMENT, Registers, Sysno, TrappedInstruction};
use crate::linux::kernel::call::Call;
use crate::linux::kernel::procfs::STOP_SIGNALS;
use crate::linux::kernel::ptrace::{self, SignalInfo, Until, only};
use crate::linux::kernel::{Id, optional, procfs, sys, watchdog};
use crate::linux::state::jobs;
use crate::linux::state::signals::as_seen;
use crate::linux::state::thread::Resume;
use crate::linux::state::tree::Tree;

pub(super) fn on_signal(tree: &mut Tree, id: Id, signal: i32) -> Handled {
    let tid = tree.tasks.thread(id).tid;
    let info = SignalInfo::of(tid)?;
    if info.is_nudge() {
        return on_nudge(tree, id);
    }
    if let Some(handled) = stalls::on_signal(tree, id, &info)? {
        return handled;
    }
    if signal == libc::SIGSEGV && info.sender().is_none() {
        let registers = Registers::of(tid)?;
        if let Some(instruction) = TrappedInstruction::at(tid, &registers)? {
            return instructions::emulate(tree, id, instruction, registers);
        }
    }
    if only(signal) & STOP_SIGNALS != 0 && procfs::dispositions(tid).stopping & only(signal) != 0 {
        jobs::stop(tree, tree.tasks.thread(id).process, signal);
        tree.make_ready(id, Resume::Continue);
        return Ok(Flow::Stopped);
    }
    let info = as_seen(tree, id, info);
    if forward_to_first_thread(tree, id, info) {
        ptrace::resume(tid, Until::Trap)?;
    } else {
        tree.tasks.thread_mut(id).call_entry = None;
        info.store(tid)?;
        ptrace::deliver(tid, Until::Trap, signal)?;
    }
    Ok(Flow::Runs(id))
}

/// Linux gives a signal for a process to its first thread if that accepts it, and programs rely on
/// that. But the kernel passes over a thread that is stopped, as all but one are here.
fn forward_to_first_thread(tree: &mut Tree, id: Id, info: SignalInfo) -> bool {
    let is_for_process = match info.signal {
        libc::SIGPIPE | libc::SIGXFSZ => false,
        libc::SIGALRM if info.code == libc::SI_KERNEL => true,
        _ => info.code == libc::SI_USER,
    };
    let process = tree.tasks.thread(id).process;
    let first = tree.tasks.threads.get_mut(&process).filter(|it| it.is_alive());
    let Some(first) = first.filter(|_| is_for_process && id != process) else { return false };
    let in_call = first.park().and_then(|park| park.wait.mask).map(|mask| Ok(mask.signals));
    let blocked = in_call.unwrap_or_else(|| ptrace::blocked_signals(first.tid)).unwrap_or(u64::MAX);
    if blocked & only(info.signal) != 0 {
        return false;
    }
    // Only real-time signals are queued more than once.
    if info.signal >= 32 || first.forwarded.iter().all(|it| it.signal != info.signal) {
        first.forwarded.push(info);
    }
    sys::kill_thread(first.tid, first.tid, info.signal);
    tree.signals.note_sent();
    true
}

/// The watchdog has found the thread blocked in the kernel, or running for long.
fn on_nudge(tree: &mut Tree, id: Id) -> Handled {
    let thread = tree.tasks.thread(id);
    let Some(mut call) = Call::before_signal(thread.tid, thread.call_entry.as_ref())? else {
        return loops::examine(tree, id);
    };
    if let Some(length) = finish_printing(tree, id, &call)? {
        call.complete(length)?;
    } else if !call.was_interrupted() {
        return loops::examine(tree, id);
    } else if watchdog::was_blocked() {
        dispatch::expect_block(tree, id, call.number());
        call.restart(Until::CallBoundary)?;
    } else {
        call.restart(Until::Trap)?;
    }
    Ok(Flow::Runs(id))
}

/// Takes the rest of a write that a full pipe of the supervisor has blocked. Returns its length.
fn finish_printing(tree: &mut Tree, id: Id, call: &Call) -> Result<Option<i64>, Failure> {
    let layout = match () {
        // All writes are trapped then, so none blocks.
        () if HIDES_FIRST_ARGUMENT => return Ok(None),
        () if call.is(Sysno::write) => Layout::Buffer,
        () if call.is(Sysno::writev) => Layout::Vector,
        () => return Ok(None),
    };
    let file = optional(procfs::file_status(call.tid(), call.int(0)))?;
    let (Some(file), Some(transfer)) = (file, optional(Transfer::of(call, layout))?) else {
        return Ok(None);
    };
    let written = if call.was_interrupted() { 0 } else { call.result() };
    if !(0..transfer.length as i64).contains(&written) || tree.streams.printed_to(&file).is_none() {
        return Ok(None);
    }
    // A write that exceeds the limit on output need not be read whole.
    let rest =
        optional(transfer.read(written as usize, tree.program.output_limit.saturating_add(1)))?;
    tree.streams.drain().inspect_err(|_| tree.make_ready(id, Resume::Continue))?;
    let (Some(rest), Some(printed)) = (rest, tree.streams.printed_to(&file)) else {
        return Ok(None);
    };
    printed.extend(&rest);
    Ok(Some(written + rest.len() as i64))
}
