//! Finishes the calls that the kernel has executed for a thread.

use nix::libc;

use super::{Flow, is_cut_short};
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::sys::{Gone, Until};
use crate::linux::kernel::{Id, sys};
use crate::linux::supervisor::thread::{After, State, Wait, Written};
use crate::linux::supervisor::tree::Tree;
use crate::outcome::Notice;

impl Tree {
    pub(super) fn on_call_boundary(&mut self, id: Id) -> Result<Flow, Gone> {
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
    pub(super) fn finish_call(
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
}

/// Whether the result of a non-blocking call says that it would have blocked.
fn is_refused(result: i64) -> bool {
    [libc::EAGAIN, libc::ENOMSG].map(|error| -i64::from(error)).contains(&result)
}
