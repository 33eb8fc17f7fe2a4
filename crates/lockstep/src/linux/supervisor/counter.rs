//! Emulates the processor's time-stamp counter, which advances by one per virtual nanosecond.
//!
//! The instructions that read the counter are made to fault, so they arrive here as SIGSEGV.

use nix::libc;

use super::thread::Wait;
use super::tree::Tree;
use super::turn::Flow;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::sys::{Gone, SignalInfo, Until};
use crate::linux::kernel::{Id, sys};
use crate::linux::models::spin::SPIN_LIMITS;

impl Tree {
    /// Handles SIGSEGV: emulates a read of the counter, or delivers the signal.
    pub(super) fn on_fault(&mut self, id: Id) -> Result<Flow, Gone> {
        let tid = self.thread(id).tid;
        let mut registers = Registers::of(tid)?;
        let site = (registers.instruction(), registers.stack());
        if SignalInfo::of(tid)?.sender().is_some()
            || !registers.emulate_counter_read(tid, self.monotonic_ns())
        {
            sys::resume(tid, Until::Trap, libc::SIGSEGV)?;
            return Ok(Flow::Runs(id));
        }
        if let Some(pause) = self.thread_mut(id).counter_spin.observe(site, SPIN_LIMITS) {
            // The registers are not stored, so the thread repeats the instruction after the pause.
            let end_ns = self.begin_pause(pause);
            self.park(id, Wait::CounterPause, Some(end_ns), None);
            return Ok(Flow::Stopped);
        }
        registers.store(tid)?;
        sys::resume(tid, Until::Trap, 0)?;
        Ok(Flow::Runs(id))
    }
}
