//! One turn: a thread runs until it waits, yields or ends.
//!
//! - `returns`: what happens when a call that the kernel executed returns;
//! - `signals`: the program's signals, and the watchdog's nudges.

mod returns;
mod signals;

use nix::libc;

use super::thread::{Action, Resume, State, Wake};
use super::tree::Tree;
use crate::error::StepError;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::sys::{Gone, Status, Until};
use crate::linux::kernel::{CallError, Id, arch, sys, watchdog};

/// The kernel's internal results of a call that a signal interrupted: ERESTARTSYS, ERESTARTNOINTR,
/// ERESTARTNOHAND, ERESTART_RESTARTBLOCK.
const RESTART_SYS: i64 = -512;
const RESTART_ALWAYS: i64 = -513;
const RESTART_NO_HANDLER: i64 = -514;
const RESTART_RESULTS: [i64; 4] = [RESTART_SYS, RESTART_ALWAYS, RESTART_NO_HANDLER, -516];
/// The number of traps between two checks of the budget.
const TRAPS_PER_BUDGET_CHECK: u64 = 256;

/// Whether the thread that had the turn still has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flow {
    /// It is running; after an exec, under the id of its process.
    Runs(Id),
    Stopped,
}

impl Tree {
    /// Lets a thread run until it waits, yields or ends.
    pub(crate) fn turn(&mut self, id: Id) -> Result<(), StepError> {
        self.turn += 1;
        self.counters.turns += 1;
        self.has_woken = false;
        let State::Ready(resume) = self.thread(id).state else {
            unreachable!("only a ready thread gets the turn");
        };
        self.run(id, resume)
    }

    /// Resumes a stopped thread, and waits until its turn is over.
    pub(crate) fn run(&mut self, id: Id, resume: Resume) -> Result<(), StepError> {
        let thread = self.thread_mut(id);
        thread.state = State::Running;
        let registers = thread.registers.take();
        self.grant_clock_reads(id);
        self.permit_shortcuts(id);
        let mut flow = match self.begin_turn(id, resume, registers) {
            Ok(flow) => flow,
            // It was killed; the next wait reports how it ended.
            Err(Gone) => Flow::Runs(id),
        };
        while let Flow::Runs(id) = flow {
            if !self.threads.contains_key(&id) {
                return Ok(());
            }
            let (process, tid) = self.tids(id);
            watchdog::watch(process, tid, self.remaining_budget(), self.program.interrupt);
            let status = sys::wait(tid);
            watchdog::unwatch();
            self.apply_shortcuts(id);
            flow = self.on_status(id, status)?;
            // The watchdog sees only a thread that runs without stopping. A loop of handled faults
            // or of forks stops all the time, and may never make a trapped call.
            if matches!(status, Status::Signal(_) | Status::Cloned)
                && flow == Flow::Runs(id)
                && self.check_budget(Some(id)).is_err()
            {
                watchdog::nudge(process, tid);
            }
        }
        Ok(())
    }

    /// `registers` are those of the thread, if they are known.
    fn begin_turn(
        &mut self,
        id: Id,
        resume: Resume,
        registers: Option<Registers>,
    ) -> Result<Flow, Gone> {
        let tid = self.thread(id).tid;
        let stopped_registers = || registers.map_or_else(|| Registers::of(tid), Ok);
        if let Some(held) = &mut self.thread_mut(id).held {
            held.wake = match resume {
                Resume::TimedOut => Wake::Timeout,
                Resume::Interrupt => Wake::Signal,
                _ => Wake::Ready,
            };
            return self.decide(id, &mut stopped_registers()?);
        }
        match resume {
            Resume::Go => sys::resume(tid, Until::Trap, 0)?,
            Resume::FinishCall => sys::resume(tid, Until::CallBoundary, 0)?,
            Resume::CallMade => return self.on_call_boundary(id),
            Resume::Deliver(signal) => sys::resume(tid, Until::Trap, signal)?,
            Resume::Return(result) => {
                let mut registers = stopped_registers()?;
                registers.skip_call(result);
                registers.store(tid)?;
                sys::resume(tid, Until::Trap, 0)?;
            }
            Resume::TimedOut => {
                let mut registers = stopped_registers()?;
                let result = self.expire_file_wait(id, &registers);
                registers.skip_call(result);
                registers.store(tid)?;
                sys::resume(tid, Until::Trap, 0)?;
            }
            Resume::Again => {
                let mut registers = stopped_registers()?;
                return self.decide(id, &mut registers);
            }
            Resume::Repeat => {
                let mut registers = Registers::of(tid)?;
                let number = registers.call_number();
                registers.rewind_call(number);
                registers.store(tid)?;
                sys::resume(tid, Until::Trap, 0)?;
            }
            // The kernel itself sees the signal, and returns from the call without waiting.
            Resume::Interrupt => sys::resume(tid, Until::Trap, 0)?,
            Resume::InterruptAfterCall => {
                let mut registers = Registers::of(tid)?;
                registers.set_result(if is_restarted(&registers) {
                    RESTART_SYS
                } else {
                    RESTART_NO_HANDLER
                });
                registers.store(tid)?;
                sys::resume(tid, Until::Trap, 0)?;
            }
        }
        Ok(Flow::Runs(id))
    }

    fn on_status(&mut self, id: Id, status: Status) -> Result<Flow, StepError> {
        let tid = self.thread(id).tid;
        let flow = match status {
            Status::Trap => {
                self.counters.traps += 1;
                if self.counters.traps.is_multiple_of(TRAPS_PER_BUDGET_CHECK) {
                    self.check_budget_in_trap(id)?;
                }
                Registers::of(tid).and_then(|mut registers| self.decide(id, &mut registers))
            }
            Status::CallBoundary => self.on_call_boundary(id),
            Status::Cloned => self.on_cloned(id),
            Status::Executed => return self.on_executed(id).map(Flow::Runs),
            Status::Ending => self.on_ending(id),
            Status::Paused => sys::resume(tid, Until::Trap, 0).map(|()| Flow::Runs(id)),
            Status::Signal(signal) => return self.on_signal(id, signal),
            Status::Ended { raw_status } => {
                self.on_ended(id, raw_status);
                Ok(Flow::Stopped)
            }
            Status::Unknown => {
                self.on_vanished(id);
                Ok(Flow::Stopped)
            }
        };
        Ok(flow.unwrap_or(Flow::Runs(id)))
    }

    /// Checks the budget of a thread that may be making calls forever. If the budget is used up,
    /// the thread stays in its trap, and the call is dispatched when it resumes.
    fn check_budget_in_trap(&mut self, id: Id) -> Result<(), StepError> {
        let result = self.check_budget(Some(id));
        if result.is_err() {
            self.make_ready(id, Resume::Again);
        }
        result
    }

    /// Dispatches a call that has not been executed, and resumes the thread unless it has to wait.
    fn decide(&mut self, id: Id, registers: &mut Registers) -> Result<Flow, Gone> {
        let tid = self.thread(id).tid;
        let action = match self.dispatch(id, registers) {
            Ok(action) => action,
            Err(CallError::Errno(error)) => Action::Return(-i64::from(error)),
            Err(CallError::Gone) => return Err(Gone),
        };
        self.count_call_site(id, registers, &action);
        if !matches!(action, Action::Park { .. }) {
            self.permit_shortcuts(id);
        }
        match action {
            Action::Execute => sys::resume(tid, Until::Trap, 0)?,
            Action::ExecuteThen(after) => {
                self.thread_mut(id).after = Some(after);
                sys::resume(tid, Until::CallBoundary, 0)?;
            }
            Action::Return(result) => {
                registers.skip_call(result);
                registers.store(tid)?;
                sys::resume(tid, Until::Trap, 0)?;
            }
            Action::Park { wait, deadline_ns, mask } => {
                self.thread_mut(id).registers = Some(*registers);
                self.park(id, wait, deadline_ns, mask);
                return Ok(Flow::Stopped);
            }
            Action::Yield => {
                self.thread_mut(id).registers = Some(*registers);
                self.make_ready(id, Resume::Return(0));
                return Ok(Flow::Stopped);
            }
            Action::Exit => return Ok(self.exit_thread(id)?.map_or(Flow::Stopped, Flow::Runs)),
            Action::ExitProcess => {
                self.exit_process(id)?;
                return Ok(Flow::Stopped);
            }
            Action::Exec => return Ok(Flow::Runs(self.execute(id)?)),
        }
        Ok(Flow::Runs(id))
    }

    /// Handles a status of a thread that was blocked in the kernel.
    pub(crate) fn on_kernel_return(&mut self, id: Id, status: Status) {
        match status {
            Status::Ended { raw_status } => self.on_ended(id, raw_status),
            Status::Unknown => self.on_vanished(id),
            Status::Trap => self.make_ready(id, Resume::Again),
            Status::Signal(libc::SIGSTOP) if self.is_nudge(id) => {
                self.make_ready(id, Resume::FinishCall);
            }
            Status::Signal(signal) => self.make_ready(id, Resume::Deliver(signal)),
            Status::CallBoundary => self.make_ready(id, Resume::CallMade),
            // It is reported again when it has ended.
            Status::Ending => {
                let _gone = self.on_ending(id);
            }
            Status::Cloned | Status::Executed | Status::Paused => self.make_ready(id, Resume::Go),
        }
    }
}

/// Whether a call is a write that ended early, before or after it wrote something.
fn is_cut_short(registers: &Registers) -> bool {
    let result = registers.result();
    let is_partial = result > 0 && (result as u64) < registers.argument(2);
    registers.call_number() == arch::WRITE && (is_partial || RESTART_RESULTS.contains(&result))
}

/// Whether a call restarts after a handled signal, if the handler asks for that. System V calls
/// never do.
fn is_restarted(registers: &Registers) -> bool {
    !matches!(
        arch::call(registers.call_number()),
        Some(Call::UseSemaphores { .. } | Call::UseMessages { .. })
    )
}
