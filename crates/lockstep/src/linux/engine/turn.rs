//! One turn: a thread runs until it waits, yields or ends.

use super::flow::{Failure, Flow, Handled};
use super::{dispatch, family, loops, nudges, shortcuts, signals, stalls};
use crate::error::StepError;
use crate::linux::kernel::ptrace::{self, Status, Until};
use crate::linux::kernel::{Error, Id, watchdog};
use crate::linux::state::thread::{Resume, State};
use crate::linux::state::tree::Tree;
use crate::linux::state::{jobs, spinning};

/// The number of traps between two checks of the budget.
const TRAPS_PER_BUDGET_CHECK: u64 = 256;

/// Lets a ready thread run.
pub(super) fn take(tree: &mut Tree, id: Id) -> Result<(), StepError> {
    tree.scheduler.epoch += 1;
    tree.counters.turns += 1;
    tree.counters.switches += u64::from(std::mem::replace(&mut tree.scheduler.last, id) != id);
    tree.scheduler.has_woken = false;
    run(tree, id)
}

/// Resumes a stopped thread, and waits until its turn is over.
pub(super) fn run(tree: &mut Tree, mut id: Id) -> Result<(), StepError> {
    if jobs::hold(tree, id) {
        return Ok(());
    }
    let state = tree.tasks.set_state(id, State::Running);
    spinning::grant_clock_reads(tree, id);
    shortcuts::permit(tree, id);
    let mut handled = begin(tree, id, state);
    loop {
        let reported = match handled {
            Ok(Flow::Stopped) => return Ok(()),
            Ok(Flow::Reported(status)) => Some(status),
            Ok(Flow::Runs(running)) => {
                id = running;
                None
            }
            Err(Failure::Kernel(Error::Gone)) => {
                // It may be in the stop before its end. The next wait reports how it ended.
                let _gone =
                    tree.tasks.threads.get(&id).map(|it| ptrace::resume(it.tid, Until::Trap));
                None
            }
            Err(Failure::Kernel(Error::NotPermitted)) => {
                return Err(StepError::NotPermitted { process: tree.tasks.describe(id) });
            }
            Err(Failure::Kernel(error)) => return Err(StepError::Io(error.into())),
            Err(Failure::Step(error)) => {
                tree.scheduler.interrupted = Some(id);
                return Err(error);
            }
        };
        if !tree.tasks.threads.contains_key(&id) {
            return Ok(());
        }
        let status = reported.unwrap_or_else(|| nudges::wait(tree, id));
        shortcuts::apply(tree, id);
        handled = handle(tree, id, status);
    }
}

fn begin(tree: &mut Tree, id: Id, state: State) -> Handled {
    loops::begin_turn(tree, id);
    stalls::begin_turn(tree, id)?;
    match state {
        State::Ready(Resume::Continue) => dispatch::proceed(tree, id),
        State::Ready(Resume::Dispatch) => dispatch::again(tree, id),
        State::Ready(Resume::Return(result)) => dispatch::return_from_wait(tree, id, result),
        State::Ready(Resume::Report(status)) => Ok(Flow::Reported(status)),
        State::Parked(park) => dispatch::on_signaled(tree, id, park),
        _ => unreachable!("only a ready or signaled thread gets the turn"),
    }
}

fn handle(tree: &mut Tree, id: Id, status: Status) -> Handled {
    let must_check_budget = match status {
        Status::Trap => {
            tree.counters.traps += 1;
            tree.counters.traps.is_multiple_of(TRAPS_PER_BUDGET_CHECK)
        }
        // The watchdog sees only a thread that runs without stopping. A loop of handled faults
        // stops all the time, and may never make a trapped call.
        Status::Signal(_) => true,
        _ => false,
    };
    if must_check_budget && let Err(error) = check_budget(tree, Some(id)) {
        tree.make_ready(id, Resume::Report(status));
        return Err(error.into());
    }
    match status {
        Status::Trap => dispatch::on_trap(tree, id),
        Status::CallBoundary => dispatch::on_call_boundary(tree, id),
        Status::Cloned => family::on_cloned(tree, id),
        Status::Executed => family::on_executed(tree, id),
        Status::Ending => family::on_ending(tree, id),
        Status::Paused => dispatch::proceed(tree, id),
        Status::Signal(signal) => signals::on_signal(tree, id, signal),
        Status::Ended { raw_status } => Ok(family::on_ended(tree, id, raw_status)),
        Status::Unknown => Ok(family::on_vanished(tree, id)),
    }
}

/// Fails if the budget is used up, if the step has stalled, or if it was interrupted.
pub(super) fn check_budget(tree: &mut Tree, running: Option<Id>) -> Result<(), StepError> {
    if tree.program.interrupt.is_some_and(watchdog::is_set) {
        return Err(StepError::Interrupted);
    }
    if let Some(stack) = &mut tree.net {
        tree.budget.has_answered |= std::mem::take(&mut stack.has_answered);
    }
    tree.budget.check(&tree.tasks, running)
}
