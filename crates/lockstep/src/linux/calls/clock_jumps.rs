//! Jumps of the time of day. As on Linux, a wait until a time of day ends when the clock shows that
//! time, and all other waits keep their length.

use nix::libc;

use crate::linux::kernel::arch::{self, Registers};
use crate::linux::kernel::call::{Call, is_until_time_of_day};
use crate::linux::supervisor::thread::{Park, State, Wait};
use crate::linux::supervisor::tree::Tree;

impl Tree {
    pub(crate) fn set_clock_offset_ns(&mut self, offset_ns: i64) {
        let earlier_ns = offset_ns.saturating_sub(self.clock_offset_ns);
        self.clock_offset_ns = offset_ns;
        let now_ns = self.now_ns;
        let shift = |deadline_ns: u64| {
            deadline_ns.saturating_add_signed(earlier_ns.saturating_neg()).max(now_ns)
        };
        for thread in self.threads.values_mut() {
            if let State::Parked(Park { wait, deadline_ns: Some(deadline_ns), .. }) =
                &mut thread.state
                && !matches!(wait, Wait::Pause | Wait::CounterPause)
                && Registers::of(thread.tid).is_ok_and(|call| waits_for_time_of_day(&call))
            {
                *deadline_ns = shift(*deadline_ns);
            }
        }
        self.timers.shift_times_of_day(shift);
    }
}

fn waits_for_time_of_day(registers: &Registers) -> bool {
    let [first, second] = [0, 1].map(|index| registers.argument(index));
    match arch::call(registers.call_number()) {
        Some(Call::Futex) => {
            let operation = second as i32;
            operation & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT_BITSET
                && operation & libc::FUTEX_CLOCK_REALTIME != 0
        }
        Some(Call::ClockNanosleep) => is_until_time_of_day(first, second),
        Some(Call::UseQueue { .. }) => true,
        _ => false,
    }
}
