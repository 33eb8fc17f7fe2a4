//! Passes a thread's calls to their handlers, and does what those decide.

use nix::errno::Errno;
use nix::libc;

use super::flow::{Flow, Handled};
use super::{call_log, family, nudges, probe, shortcuts, stalls};
use crate::linux::calls::table::row_of;
use crate::linux::kernel::arch::{self, Sysno};
use crate::linux::kernel::call::{Call, failure};
use crate::linux::kernel::ptrace::{self, Until};
use crate::linux::kernel::{Id, optional, watchdog};
use crate::linux::state::request::{Action, Memo, Outcome, Request};
use crate::linux::state::signals::is_any_pending;
use crate::linux::state::thread::{Park, Resume, State};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Ending, Event, Wait};
use crate::linux::state::{go_event_loop, spinning};
use crate::outcome::Notice;

/// The commands of `fcntl` that an earlier release did not trap.
const UNCOUNTED_COMMANDS: [i32; 3] = [libc::F_SETPIPE_SZ, libc::F_SETLEASE, libc::F_NOTIFY];

pub(super) fn on_trap(tree: &mut Tree, id: Id) -> Handled {
    let thread = tree.tasks.thread_mut(id);
    let mut request = Request::new(id, Call::trapped(thread.tid)?);
    thread.record_call(request.number());
    thread.call_entry = None;
    (thread.signals_seen, thread.spin.streak) = (tree.signals.sent, None);
    // Not earlier, because the C library's loader executes `cpuid` hundreds of times.
    if std::mem::take(&mut tree.tasks.process_mut(id).is_fresh)
        && tree.program.has_virtual_counter
        && let Some((call, arguments)) = arch::traps_after_exec(request.tid())
    {
        optional(request.inject(|injector| injector.call(call, &arguments)))?;
    }
    if std::mem::take(&mut tree.tasks.process_mut(id).has_lost_trap_action) {
        optional(request.inject(probe::restore_trap_action))?;
    }
    // Stored replays depend on which calls count as work.
    let is_free = request.is(Sysno::fcntl) && UNCOUNTED_COMMANDS.contains(&request.int(1))
        || row_of(request.number()).is_some_and(|row| !row.is_work)
        || shortcuts::may_answer(&request)
        || is_plain_output(tree, &request);
    let stall = stalls::on_call(tree, &request);
    let pause = stall.or_else(|| if is_free { None } else { spinning::count_work(tree) });
    let outcome = pause.map_or_else(|| decide(tree, &mut request), Ok);
    shortcuts::count_call_site(tree, &request, &outcome);
    act(tree, request, outcome)
}

/// Whether a call is a write that is not always trapped. If it could cause a pause, a program
/// that prints forever would never reach its limit of output per step.
fn is_plain_output(tree: &Tree, request: &Request) -> bool {
    [Sysno::write, Sysno::writev, Sysno::pwritev2].into_iter().any(|call| request.is(call))
        && matches!(request.int(0), 1 | 2)
        && tree.net.is_none()
        && !tree.tasks.process(request.id).traps_output
}

/// Asks the handler of a thread's call again, after a wait.
pub(super) fn again(tree: &mut Tree, id: Id) -> Handled {
    let mut request = take_request(tree, id);
    let outcome = decide(tree, &mut request);
    act(tree, request, outcome)
}

pub(super) fn return_from_wait(tree: &mut Tree, id: Id, result: i64) -> Handled {
    let request = take_request(tree, id);
    act(tree, request, Ok(Action::Return(result)))
}

/// Resumes a thread without changing anything.
pub(super) fn proceed(tree: &Tree, id: Id) -> Handled {
    let thread = tree.tasks.thread(id);
    ptrace::resume(
        thread.tid,
        if thread.request.is_some() { Until::CallBoundary } else { Until::Trap },
    )?;
    Ok(Flow::Runs(id))
}

/// A parked thread has got the turn for a signal, which another thread may have taken since.
pub(super) fn on_signaled(tree: &mut Tree, id: Id, park: Park) -> Handled {
    if !is_any_pending(tree, id, park.signals)? {
        tree.tasks.set_state(id, State::Parked(Park { signals: 0, ..park }));
        return Ok(Flow::Stopped);
    }
    let Some(mut request) = tree.tasks.thread_mut(id).request.take() else {
        return proceed(tree, id);
    };
    request.is_signaled = true;
    if !park.wait.is_forced() {
        request.deadline = park.wait.deadline;
    }
    let outcome = match park.wait.event {
        Event::Sleep | Event::Futex => Ok(Action::Wait(park.wait)),
        // As in the kernel, a call that can finish does so.
        _ => decide(tree, &mut request),
    };
    act(tree, request, outcome)
}

pub(super) fn on_call_boundary(tree: &mut Tree, id: Id) -> Handled {
    let thread = tree.tasks.thread_mut(id);
    let Some(mut request) = thread.request.take() else {
        // It is about to repeat a call that has blocked, or it has left one.
        let Some(call_number) = thread.will_block.take() else { return proceed(tree, id) };
        ptrace::resume(thread.tid, Until::CallBoundary)?;
        return Ok(block(tree, id, call_number));
    };
    request.read_result()?;
    // A nudge ends such a call before it is reported, and the thread then repeats the call.
    if request.was_interrupted() && watchdog::was_blocked() {
        expect_block(tree, id, request.number());
    }
    let outcome = match (std::mem::take(&mut request.memo), row_of(request.number())) {
        (Memo::Result(result), _) => Ok(Action::Return(result)),
        (Memo::Finish(finish), Some(row)) => (row.finisher)(tree, &mut request, &finish),
        _ => request.as_executed(),
    };
    if std::mem::take(&mut tree.signals.may_have_killed) {
        family::collect_killed(tree, tree.tasks.thread(id).process);
    }
    if tree.exit.is_some() {
        return Ok(Flow::Stopped);
    }
    act(tree, request, outcome)
}

fn take_request(tree: &mut Tree, id: Id) -> Request {
    tree.tasks.thread_mut(id).request.take().expect("a thread that waits in a call has a request")
}

fn decide(tree: &mut Tree, request: &mut Request) -> Outcome {
    // Such a write is trapped only for stalls or the log, which must not change how it is executed.
    if !arch::HIDES_FIRST_ARGUMENT && is_plain_output(tree, request) {
        return Ok(Action::Execute);
    }
    row_of(request.number()).map_or(Ok(Action::Execute), |row| row.decide(tree, request))
}

fn act(tree: &mut Tree, mut request: Request, outcome: Outcome) -> Handled {
    let id = request.id;
    let action = match outcome {
        Ok(action @ (Action::Wait(_) | Action::Return(0..))) if request.transferred == 0 => action,
        Ok(Action::Wait(wait)) if !request.is_signaled => Action::Wait(wait),
        Err(error) if error.errno().is_none() => return Err(error.into()),
        _ if request.transferred > 0 => Action::Return(request.transferred as i64),
        Err(error) => Action::Return(failure(error.errno().unwrap_or(Errno::EIO))),
        Ok(action) => action,
    };
    if !matches!(action, Action::Wait(_)) {
        shortcuts::permit(tree, id);
    }
    let action = if tree.program.logs_calls { logged(tree, &request, action) } else { action };
    match action {
        Action::Execute if !request.is_replaced() && tree.tasks.thread(id).will_block.is_none() => {
            tree.tasks.thread_mut(id).call_entry = Some(*request.position());
            request.execute(Until::Trap)?;
        }
        Action::Execute | Action::ExecuteUndisturbed => return execute(tree, request, Memo::None),
        Action::ExecuteAndFinish(finish) => return execute(tree, request, Memo::Finish(finish)),
        Action::Return(result) => request.complete(result)?,
        Action::Wait(wait) => return wait_or_interrupt(tree, request, wait),
        Action::Yield => {
            tree.tasks.thread_mut(id).request = Some(request);
            tree.make_ready(id, Resume::Return(0));
            return Ok(Flow::Stopped);
        }
        Action::Exit => return family::exit_thread(tree, id),
        Action::ExitProcess => return family::exit_process(tree, &request),
        Action::Exec => return family::execute(tree, request),
    }
    Ok(Flow::Runs(id))
}

/// Logs a call, or returns an action after which it is logged with its result.
fn logged(tree: &mut Tree, request: &Request, action: Action) -> Action {
    match action {
        // Plain output may block on a full pipe, and then needs its nudge.
        Action::Execute if !is_plain_output(tree, request) => return Action::ExecuteUndisturbed,
        Action::ExecuteUndisturbed | Action::ExecuteAndFinish(_) | Action::Yield => {}
        Action::Return(result) => call_log::record(tree, request, Some(result)),
        _ => call_log::record(tree, request, None),
    }
    action
}

/// Lets the kernel execute a call, and stops the thread at its end.
fn execute(tree: &mut Tree, mut request: Request, memo: Memo) -> Handled {
    let thread = tree.tasks.thread_mut(request.id);
    let (id, will_block) = (request.id, thread.will_block.take());
    thread.call_entry = Some(*request.position());
    nudges::discard(&request)?;
    request.execute(Until::CallBoundary)?;
    request.memo = memo;
    thread.request = Some(request);
    Ok(will_block.map_or(Flow::Runs(id), |call_number| block(tree, id, call_number)))
}

/// Records that the call which a thread is about to repeat has blocked in the kernel.
pub(super) fn expect_block(tree: &mut Tree, id: Id, call_number: i64) {
    tree.counters.kernel_waits += 1;
    tree.notice(Notice::WaitedInKernel { call_number });
    tree.tasks.thread_mut(id).will_block = Some(call_number);
}

/// Lets the other threads continue while one is blocked in the kernel.
fn block(tree: &mut Tree, id: Id, call_number: i64) -> Flow {
    tree.tasks.set_state(id, State::InKernel { call_number });
    go_event_loop::wake_monitor_if_needed(tree, id);
    Flow::Stopped
}

fn wait_or_interrupt(tree: &mut Tree, mut request: Request, mut wait: Wait) -> Handled {
    let (id, now_ns) = (request.id, tree.clock.now_ns);
    request.reset()?;
    if !wait.is_forced() {
        wait.deadline = request.deadline.or(wait.deadline);
        if request.is_signaled {
            return interrupt(tree, request, &wait);
        }
        if wait.deadline.is_none_or(|deadline| deadline.ns > now_ns) {
            spinning::reset(tree, id);
        }
    }
    (request.is_ready, request.is_signaled) = (false, false);
    let thread = tree.tasks.thread_mut(id);
    (thread.request, thread.will_block) = (Some(request), None);
    tree.park(id, wait);
    go_event_loop::wake_monitor_if_needed(tree, id);
    Ok(Flow::Stopped)
}

/// Ends a wait as the kernel would for a pending signal. The kernel delivers the signal, and then
/// restarts the call or makes it fail.
fn interrupt(tree: &mut Tree, mut request: Request, wait: &Wait) -> Handled {
    tree.futexes.remove(request.id);
    let remaining_ns = wait.deadline.map_or(0, |it| it.ns.saturating_sub(tree.clock.now_ns));
    if let Some(write_back) = wait.write_back {
        optional(write_back(&request, Ending::Interruption { remaining_ns }))?;
    }
    match wait.mask {
        // This returns at once, and keeps the call's mask until the handler runs.
        Some(mask) => request.replace(Sysno::rt_sigsuspend, &[mask.address, 8]),
        None => request.replace(Sysno::getpid, &[]),
    }
    execute(tree, request, Memo::Result(wait.interrupted_result))
}
