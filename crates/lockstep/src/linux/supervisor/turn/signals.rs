//! Handles a thread that has stopped for a signal: one of the program's, or a nudge from the
//! watchdog.

use nix::libc;

use super::{Flow, RESTART_ALWAYS, RESTART_RESULTS, is_cut_short};
use crate::error::StepError;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::memory::write_timespec;
use crate::linux::kernel::sys::{Gone, SignalInfo, Tid, Until};
use crate::linux::kernel::{Id, arch, sys};
use crate::linux::supervisor::thread::{After, KeptDeadline, Resume, Saved, Written};
use crate::linux::supervisor::tree::Tree;
use crate::outcome::Notice;

impl Tree {
    pub(super) fn on_signal(&mut self, id: Id, signal: i32) -> Result<Flow, StepError> {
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
    pub(super) fn is_nudge(&self, id: Id) -> bool {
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
}
