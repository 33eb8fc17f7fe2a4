//! Calls that read a clock or sleep. Time does not advance while a program computes.

use nix::libc;

use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::{read_timespec, write_timespec, write_timeval, write_words};
use crate::linux::kernel::{CallError, Id, sys};
use crate::linux::models::spin::{
    Pause, SPIN_LIMITS, SPIN_LIMITS_AT_START, SpinDetector, SpinLimits,
};
use crate::linux::supervisor::thread::{Action, CallResult, Tick, Wait};
use crate::linux::supervisor::tree::Tree;
use crate::outcome::Notice;

/// The value of the monotonic clocks at virtual time 0. Some runtimes treat 0 as "not set".
const MONOTONIC_AT_START_NS: u64 = 1_000_000_000_000;
/// The length of a tick of `times`, matching `sysconf(_SC_CLK_TCK)` on every Linux.
const NS_PER_TICK: u64 = 10_000_000;

/// The length of a wait whose deadline has passed, if the thread has already made such a wait at
/// this instant.
pub(crate) const SHORTEST_WAIT_NS: u64 = 1000;
impl Tree {
    pub(crate) fn monotonic_ns(&self) -> u64 {
        MONOTONIC_AT_START_NS + self.now_ns
    }

    pub(crate) fn unix_time_ns(&self) -> u64 {
        let true_ns = self.program.unix_time_ns.saturating_add(self.now_ns);
        true_ns.saturating_add_signed(self.clock_offset_ns)
    }

    /// A clock's value. CPU-time clocks return the virtual time since the program started.
    fn clock_ns(&self, clock: u64) -> Result<u64, CallError> {
        match clock as i32 {
            libc::CLOCK_REALTIME
            | libc::CLOCK_REALTIME_COARSE
            | libc::CLOCK_TAI
            | libc::CLOCK_REALTIME_ALARM => Ok(self.unix_time_ns()),
            libc::CLOCK_MONOTONIC
            | libc::CLOCK_MONOTONIC_RAW
            | libc::CLOCK_MONOTONIC_COARSE
            | libc::CLOCK_BOOTTIME
            | libc::CLOCK_BOOTTIME_ALARM => Ok(self.monotonic_ns()),
            libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID => Ok(self.now_ns),
            // The CPU time of a specific thread or process, or a clock device.
            clock if clock < 0 => Ok(self.now_ns),
            _ => Err(CallError::Errno(libc::EINVAL)),
        }
    }

    /// The virtual time at which a clock reaches `ns`.
    pub(crate) fn time_of_clock(&self, clock: u64, ns: u64) -> Result<u64, CallError> {
        let value_ns = self.clock_ns(clock)?;
        Ok(if ns >= value_ns {
            self.now_ns.saturating_add(ns - value_ns)
        } else {
            self.now_ns.saturating_sub(value_ns - ns)
        })
    }

    /// Writes the current time to the clock page.
    pub(crate) fn update_clock_page(&self) {
        if let Some(page) = &self.clock_page {
            page.set(|clock| self.clock_ns(clock).ok());
        }
    }

    /// Allows the running thread as many reads of the clock page as are certain not to trigger a
    /// pause.
    pub(crate) fn grant_clock_reads(&mut self, id: Id) {
        self.count_clock_reads();
        let limits = self.limits();
        if let Some(page) = &mut self.clock_page {
            page.grant(id, &self.threads[&id].clock_spin, limits);
        }
    }

    fn limits(&self) -> SpinLimits {
        if self.has_read_input { SPIN_LIMITS } else { SPIN_LIMITS_AT_START }
    }

    /// Adds the reads of the clock page to those that the supervisor has trapped.
    fn count_clock_reads(&mut self) {
        let limits = self.limits();
        if let Some(page) = &mut self.clock_page
            && let Some(thread) = self.threads.get_mut(&page.reader)
        {
            page.count(&mut thread.clock_spin, limits);
        }
    }

    /// Resets a thread's count of clock reads, when it waits or executes a new program.
    pub(crate) fn reset_spin_detectors(&mut self, id: Id) {
        self.count_clock_reads();
        let thread = self.thread_mut(id);
        (thread.clock_spin, thread.counter_spin) =
            (SpinDetector::default(), SpinDetector::default());
        self.grant_clock_reads(id);
    }

    /// Counts a clock read or a yield. A thread that keeps doing these without ever waiting is
    /// paused briefly, since time would not pass otherwise.
    pub(crate) fn pause_if_spinning(&mut self, id: Id, registers: &Registers) -> Option<Action> {
        self.count_clock_reads();
        let limits = self.limits();
        let pause = self.thread_mut(id).clock_spin.observe(registers.call_site(), limits);
        self.grant_clock_reads(id);
        Some(Action::park(Wait::Pause, Some(self.begin_pause(pause?))))
    }

    /// Records a pause of a spinning thread, and returns its end.
    pub(crate) fn begin_pause(&mut self, pause: Pause) -> u64 {
        self.counters.pauses += 1;
        if pause.is_notable {
            self.notice(Notice::LookedAtClockWithoutWaiting);
        }
        self.now_ns + pause.length_ns
    }

    pub(crate) fn clock_gettime(&mut self, id: Id, registers: &Registers) -> CallResult {
        if let Some(pause) = self.pause_if_spinning(id, registers) {
            return Ok(pause);
        }
        let ns = self.clock_ns(registers.argument(0))?;
        write_timespec(self.thread(id).tid, registers.argument(1), ns)?;
        Ok(Action::Return(0))
    }

    pub(crate) fn gettimeofday(&mut self, id: Id, registers: &Registers) -> CallResult {
        if let Some(pause) = self.pause_if_spinning(id, registers) {
            return Ok(pause);
        }
        let tid = self.thread(id).tid;
        let [time, zone] = [registers.argument(0), registers.argument(1)];
        if time != 0 {
            write_timeval(tid, time, self.unix_time_ns())?;
        }
        if zone != 0 {
            sys::write_memory(tid, zone, &[0; 8])?;
        }
        Ok(Action::Return(0))
    }

    pub(crate) fn time(&mut self, id: Id, registers: &Registers) -> CallResult {
        if let Some(pause) = self.pause_if_spinning(id, registers) {
            return Ok(pause);
        }
        let seconds = self.unix_time_ns() / 1_000_000_000;
        if registers.argument(0) != 0 {
            write_words(self.thread(id).tid, registers.argument(0), [seconds])?;
        }
        Ok(Action::Return(seconds as i64))
    }

    pub(crate) fn times(&mut self, id: Id, registers: &Registers) -> CallResult {
        if let Some(pause) = self.pause_if_spinning(id, registers) {
            return Ok(pause);
        }
        if registers.argument(0) != 0 {
            let own_ticks = self.now_ns / NS_PER_TICK;
            write_words(self.thread(id).tid, registers.argument(0), [own_ticks, 0, 0, 0])?;
        }
        Ok(Action::Return((self.monotonic_ns() / NS_PER_TICK) as i64))
    }

    /// Overwrites the kernel's statistics of CPU time, page faults and context switches, which
    /// differ from run to run. The memory statistics are kept.
    pub(crate) fn hide_usage(&self, id: Id, address: u64) {
        let tid = self.thread(id).tid;
        let [seconds, microseconds] =
            [self.now_ns / 1_000_000_000, self.now_ns % 1_000_000_000 / 1000];
        // If the address is bad, the call has failed, and there is nothing to hide.
        let _fault = write_words(tid, address, [seconds, microseconds, 0, 0]);
        let _fault = write_words(tid, address.wrapping_add(4 * 8 + 4 * 8), [0; 10]);
    }

    pub(crate) fn nanosleep(&mut self, id: Id, registers: &Registers) -> CallResult {
        let length_ns = read_timespec(self.thread(id).tid, registers.argument(0))?;
        if let Some(length_ns) = self.monitor_sleep_ns(id, registers, length_ns) {
            return Ok(self.sleep(id, self.now_ns + length_ns, None));
        }
        let tick = self.tick(id, registers, length_ns);
        let deadline_ns = tick.map_or(self.now_ns.saturating_add(length_ns), |tick| tick.end_ns());
        Ok(self.sleep(id, deadline_ns, tick))
    }

    pub(crate) fn clock_nanosleep(&mut self, id: Id, registers: &Registers) -> CallResult {
        let [clock, flags, time] =
            [registers.argument(0), registers.argument(1), registers.argument(2)];
        let ns = read_timespec(self.thread(id).tid, time)?;
        let deadline_ns = if flags & libc::TIMER_ABSTIME as u64 != 0 {
            self.time_of_clock(clock, ns)?
        } else {
            self.clock_ns(clock)?;
            self.now_ns.saturating_add(ns)
        };
        Ok(self.sleep(id, deadline_ns, None))
    }

    fn sleep(&mut self, id: Id, deadline_ns: u64, tick: Option<Tick>) -> Action {
        self.thread_mut(id).tick = tick;
        Action::park(Wait::Sleep, Some(self.until(id, deadline_ns)))
    }

    /// When to resume a thread that waits until `deadline_ns`. A zero-length wait only lets the
    /// other threads run first. A second one at the same instant lasts 1 µs, because many programs
    /// loop until the clock is past their deadline, which in real time happens at once.
    pub(crate) fn until(&mut self, id: Id, deadline_ns: u64) -> u64 {
        let now_ns = self.now_ns;
        if deadline_ns > now_ns {
            return deadline_ns;
        }
        match self.thread_mut(id).expired_at_ns.replace(now_ns) {
            Some(last_ns) if last_ns == now_ns => now_ns + SHORTEST_WAIT_NS,
            _ => now_ns,
        }
    }
}
