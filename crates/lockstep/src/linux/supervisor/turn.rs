//! One turn: a thread runs until it waits, yields or ends.

use nix::libc;

use super::thread::{Action, After, KeptDeadline, Resume, Saved, State, Wait, Wake, Written};
use super::tree::Tree;
use crate::error::StepError;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::memory::write_timespec;
use crate::linux::kernel::sys::{Gone, SignalInfo, Status, Tid, Until};
use crate::linux::kernel::{CallError, Id, arch, sys, watchdog};
use crate::outcome::Notice;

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

    fn on_call_boundary(&mut self, id: Id) -> Result<Flow, Gone> {
        let tid = self.thread(id).tid;
        let Some(after) = self.thread_mut(id).after.take() else {
            sys::resume(tid, Until::Trap, 0)?;
            return Ok(Flow::Runs(id));
        };
        if let After::MakeAgain { is_waiting, written } = after {
            let thread = self.thread_mut(id);
            thread.after = written.map(After::Written);
            if is_waiting {
                thread.state = State::InKernel { call_number: Registers::of(tid)?.call_number() };
                self.wake_monitor_if_needed(id);
            }
            sys::resume(tid, Until::CallBoundary, 0)?;
            return Ok(if is_waiting { Flow::Stopped } else { Flow::Runs(id) });
        }
        let mut registers = Registers::of(tid)?;
        if let After::Written(_) = after
            && is_cut_short(&registers)
        {
            // The signal that interrupted it is reported next.
            self.thread_mut(id).after = Some(after);
            sys::resume(tid, Until::Trap, 0)?;
            return Ok(Flow::Runs(id));
        }
        let wait = self.finish_call(id, after, &mut registers);
        self.finish_machine_call(id, &mut registers);
        registers.store(tid)?;
        if let Some((wait, deadline_ns)) = wait {
            self.park(id, wait, deadline_ns, None);
            return Ok(Flow::Stopped);
        }
        sys::resume(tid, Until::Trap, 0)?;
        Ok(Flow::Runs(id))
    }

    /// Finishes a call that has returned. If a non-blocking call must now wait, returns the wait
    /// and its optional deadline.
    fn finish_call(
        &mut self,
        id: Id,
        after: After,
        registers: &mut Registers,
    ) -> Option<(Wait, Option<u64>)> {
        let result = registers.result();
        match after {
            After::Restore { original } => original.restore(registers),
            After::RestoreAndTranslate { original } => {
                original.restore(registers);
                registers.set_result(self.id_of(result));
            }
            After::Wait4 { original } => {
                original.restore(registers);
                if result == 0 && original.argument(2) as i32 & libc::WNOHANG == 0 {
                    return Some((Wait::Child, None));
                }
                registers.set_result(self.id_of(result));
                self.forget_collected();
            }
            After::Waitid { original } => {
                original.restore(registers);
                return self.finish_waitid(id, &original, result).then_some((Wait::Child, None));
            }
            After::Tried { original, deadline_ns } => {
                original.restore(registers);
                if is_refused(result) {
                    return Some((Wait::Refusal, deadline_ns));
                }
                // A lock or a message may be what another thread waits for.
                self.turn += 1;
            }
            After::SignalSent { original, is_kill } => {
                original.restore(registers);
                self.has_new_signals = true;
                if is_kill && result == 0 {
                    self.collect_killed(self.thread(id).process);
                }
            }
            After::Written(Written { original, count }) => {
                original.restore(registers);
                // After a partial write, return the count instead of the error.
                registers.set_result(count as i64 + result.max(0));
            }
            After::TimerDescriptor { original } => {
                original.restore(registers);
                if let Ok(number) = i32::try_from(result)
                    && number >= 0
                {
                    self.created_timerfd(id, original.argument(0), number);
                }
            }
            After::OpenedNetworkSocket => {
                if let Ok(descriptor) = i32::try_from(result)
                    && let Ok(socket) = self.copy_descriptor(id, descriptor)
                {
                    sys::set_tcp_option(&socket, libc::TCP_NODELAY, true);
                }
            }
            After::Net(after) => self.finish_net_call(id, after, registers),
            After::AddressedUnixSocket => {
                if result == 0 {
                    self.notice(Notice::OpenedNetworkSocket);
                }
            }
            After::OpenedWrittenThrough => self.opened_written_through(id, result),
            After::Cloned { child } => registers.set_result(i64::from(child)),
            After::Usage { address } => self.hide_usage(id, address),
            After::MakeAgain { .. } => unreachable!("handled before"),
        }
        None
    }

    fn on_signal(&mut self, id: Id, signal: i32) -> Result<Flow, StepError> {
        let flow = match signal {
            libc::SIGSTOP if self.is_nudge(id) => return self.on_nudge(id),
            libc::SIGSTOP | libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU => {
                self.notice(Notice::IgnoredStopSignal);
                sys::resume(self.thread(id).tid, Until::Trap, 0)
            }
            libc::SIGSEGV => return Ok(self.on_fault(id).unwrap_or(Flow::Runs(id))),
            _ => self.deliver(id, signal),
        };
        // If it was killed meanwhile, the next wait reports that.
        let (Ok(()) | Err(Gone)) = flow;
        Ok(Flow::Runs(id))
    }

    /// Delivers a signal, with the sender's id translated.
    fn deliver(&mut self, id: Id, signal: i32) -> Result<(), Gone> {
        let tid = self.thread(id).tid;
        self.leave_remaining_sleep(id)?;
        if self.thread(id).kept.is_some() && self.is_caught(id, signal) {
            // After a handler has run, no wait continues with its old deadline.
            self.thread_mut(id).kept = None;
        }
        if let Some(after @ After::Written(_)) = self.thread_mut(id).after.take() {
            // One of the program's own signals may legitimately cut the write short.
            let mut registers = Registers::of(tid)?;
            self.finish_call(id, after, &mut registers);
            registers.store(tid)?;
        }
        let mut info = SignalInfo::of(tid)?;
        if let Some(sender) = info.sender() {
            let known = self.id_of(i64::from(sender)) as Tid;
            if known != sender {
                info.set_sender(tid, known)?;
            }
        }
        sys::resume(tid, Until::Trap, signal)
    }

    /// Writes how much is left of a sleep that this signal interrupts. The kernel's value is based
    /// on the real clock.
    fn leave_remaining_sleep(&mut self, id: Id) -> Result<(), Gone> {
        let thread = self.thread(id);
        let Some(KeptDeadline { number, deadline_ns: Some(deadline_ns) }) = thread.kept else {
            return Ok(());
        };
        let registers = Registers::of(thread.tid)?;
        let address = match arch::call(number) {
            Some(Call::Nanosleep) => registers.argument(1),
            Some(Call::ClockNanosleep)
                if registers.argument(1) & libc::TIMER_ABSTIME as u64 == 0 =>
            {
                registers.argument(3)
            }
            _ => 0,
        };
        if address != 0 && RESTART_RESULTS.contains(&registers.result()) {
            // The kernel has already reported a bad address.
            let _fault =
                write_timespec(thread.tid, address, deadline_ns.saturating_sub(self.now_ns));
        }
        Ok(())
    }

    /// Whether a SIGSTOP comes from the watchdog of this process.
    fn is_nudge(&self, id: Id) -> bool {
        let own_pid = std::process::id() as Tid;
        SignalInfo::of(self.thread(id).tid).is_ok_and(|info| info.sender() == Some(own_pid))
    }

    /// The watchdog found this thread asleep in the kernel, or over its budget, when it sent
    /// SIGSTOP.
    fn on_nudge(&mut self, id: Id) -> Result<Flow, StepError> {
        let tid = self.thread(id).tid;
        let Ok(mut registers) = Registers::of(tid) else { return Ok(Flow::Runs(id)) };
        let (number, result) = (registers.call_number(), registers.result());
        let was_in_call =
            number >= 0 && (RESTART_RESULTS.contains(&result) || result == -i64::from(libc::EINTR));
        if let Err(error) = self.check_budget(Some(id)) {
            self.spinner = (number < 0).then_some(id);
            // The thread may be inside a shortcut, whose state another thread would overwrite.
            self.has_shortcuts = false;
            self.make_ready(id, Resume::Go);
            return Err(error);
        }
        let printed_before = self.streams.output_length();
        self.streams.drain()?;
        let written = match self.thread_mut(id).after.take() {
            Some(After::Written(written)) => Some(written),
            after => {
                self.thread_mut(id).after = after;
                None
            }
        };
        if result > 0 && is_cut_short(&registers) {
            let _gone = self.write_rest(id, &mut registers, written, result as u64);
            return Ok(Flow::Runs(id));
        }
        let has_printed = self.streams.output_length() > printed_before;
        // `fork` does not begin while a signal is pending. Only a futex waits with this result.
        let had_not_begun =
            result == RESTART_ALWAYS && !matches!(arch::call(number), Some(Call::Futex));
        if !was_in_call || had_not_begun || has_printed && written.is_none() {
            // The thread is computing, or was blocked on its full output pipe.
            let _gone = sys::resume(tid, Until::Trap, 0);
            return Ok(Flow::Runs(id));
        }
        if result == -i64::from(libc::EINTR) {
            // The kernel never restarts this call, so the program would see a spurious `EINTR`.
            registers.rewind_call(number);
            let _gone = registers.store(tid);
        }
        if !has_printed {
            self.counters.kernel_waits += 1;
            self.notice(Notice::WaitedInKernel { call_number: number });
        }
        self.thread_mut(id).after = Some(After::MakeAgain { is_waiting: !has_printed, written });
        let _gone = sys::resume(tid, Until::CallBoundary, 0);
        Ok(Flow::Runs(id))
    }

    /// A nudge cut a write short, which the program cannot expect: the thread writes the rest.
    fn write_rest(
        &mut self,
        id: Id,
        registers: &mut Registers,
        before: Option<Written>,
        count: u64,
    ) -> Result<(), Gone> {
        let before = before.unwrap_or(Written { original: Saved::of(registers), count: 0 });
        let written = Written { count: before.count + count, ..before };
        self.thread_mut(id).after =
            Some(After::MakeAgain { is_waiting: false, written: Some(written) });
        registers.set_argument(1, registers.argument(1) + count);
        registers.set_argument(2, registers.argument(2) - count);
        registers.rewind_call(registers.call_number());
        let tid = self.thread(id).tid;
        registers.store(tid)?;
        sys::resume(tid, Until::CallBoundary, 0)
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

/// Whether the result of a non-blocking call says that it would have blocked.
fn is_refused(result: i64) -> bool {
    [libc::EAGAIN, libc::ENOMSG].map(|error| -i64::from(error)).contains(&result)
}

/// Whether a call restarts after a handled signal, if the handler asks for that. System V calls
/// never do.
fn is_restarted(registers: &Registers) -> bool {
    !matches!(
        arch::call(registers.call_number()),
        Some(Call::UseSemaphores { .. } | Call::UseMessages { .. })
    )
}
