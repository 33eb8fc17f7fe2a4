//! Calls that send a signal or wait for one.

use nix::errno::Errno;
use nix::libc;

use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::ptrace::{SignalInfo, only};
use crate::linux::kernel::{ptrace, sys};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::signals::{as_seen, is_any_pending};
use crate::linux::state::spinning::count_query;
use crate::linux::state::stalls::breakpoints::Breakpoints;
use crate::linux::state::tasks::PARENT_ID;
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, SignalMask, Wait};

pub(super) fn pause(_: &mut Tree, _: &mut Request) -> Outcome {
    Ok(Wait::for_event(Event::Sleep).into())
}

pub(super) fn sigsuspend(_: &mut Tree, request: &mut Request) -> Outcome {
    let mask = SignalMask::at(request, request.argument(0))?.ok_or(Errno::EFAULT)?;
    Ok(Wait::for_event(Event::Sleep).masked(Some(mask)).into())
}

pub(super) fn sigtimedwait(tree: &mut Tree, request: &mut Request) -> Outcome {
    let wanted = request.memory.u64(request.argument(0))? & !only(libc::SIGSTOP);
    let timeout_ns = request.memory.optional_timespec(request.argument(2))?;
    if is_any_pending(tree, request.id, wanted)? {
        // A timer must learn that its signal has been taken, so the information is always needed.
        let info = match request.argument(1) {
            0 => request.borrow(&[0; size_of::<SignalInfo>()])?,
            address => address,
        };
        request.replace_argument(1, info);
        return Ok(Action::finish_with(info));
    }
    let deadline = timeout_ns.map(|ns| tree.until(request.id, tree.clock.after(ns)));
    Ok(Wait::for_event(Event::Signal(wanted)).until(deadline, failure(Errno::EAGAIN)).into())
}

pub(super) fn took_signal(tree: &mut Tree, request: &mut Request, info: &Finish) -> Outcome {
    if request.result() > 0 {
        let real = SignalInfo::from_words(request.memory.words(info.number)?);
        request.memory.write_words(info.number, as_seen(tree, request.id, real).to_words())?;
    }
    request.as_executed()
}

pub(super) fn signalfd(tree: &mut Tree, request: &mut Request) -> Outcome {
    tree.signals.read_from_files |= request.memory.u64(request.argument(1))? & !only(libc::SIGSTOP);
    Ok(Action::Execute)
}

/// A call whose arguments are this many ids, and then a signal.
pub(super) fn send(tree: &mut Tree, request: &mut Request, ids: usize) -> Outcome {
    let (target, signal) = (request.int(0), request.int(ids));
    if signal == 0
        && let Some(pause) = count_query(tree, request, &target.to_ne_bytes())
    {
        return Ok(pause);
    }
    match target {
        // These exist, but are not part of the program.
        1 | PARENT_ID => return Ok(Action::Return(0)),
        -1 if request.is(Sysno::kill) => {
            let own = tree.tasks.process(request.id).tid;
            let others = tree.tasks.processes.values().filter(|process| process.tid != own);
            others.for_each(|process| sys::kill(process.tid, signal));
            request.replace(Sysno::kill, &[own as u64, 0]);
        }
        _ => {
            for index in 0..ids {
                let tid = tree.tasks.tid_of(request.int(index));
                request.replace_argument(index, tid as u64);
            }
        }
    }
    Ok(Action::finish_with(signal as u64))
}

pub(super) fn send_by_descriptor(_: &mut Tree, request: &mut Request) -> Outcome {
    Ok(Action::finish_with(request.argument(1)))
}

pub(super) fn sent(tree: &mut Tree, request: &mut Request, signal: &Finish) -> Outcome {
    if request.result() == 0 {
        tree.signals.note_sent();
        tree.signals.may_have_killed |= signal.number as i32 == libc::SIGKILL;
    }
    request.as_executed()
}

/// `rt_sigaction` for SIGTRAP. A breakpoint could reset any action but the default one.
pub(super) fn set_trap_action(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.memory.u64(request.argument(1)).is_ok_and(|handler| handler != libc::SIG_DFL as u64)
    {
        let (space, now_ns) = (tree.tasks.process(request.id).space, tree.clock.now_ns);
        let breakpoints = Breakpoints::of(&mut tree.stalls.spaces, space, request.tid(), now_ns)?;
        if !std::mem::replace(&mut breakpoints.handles_traps, true) {
            breakpoints.lift_all();
        }
    }
    Ok(Action::Execute)
}

/// Records the mask that must be restored after a breakpoint.
pub(super) fn changed_mask(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    tree.stalls.mask = ptrace::blocked_signals(request.tid())?;
    request.as_executed()
}
