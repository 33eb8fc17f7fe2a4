//! Calls that read a clock or sleep. Time stands still while a program computes.

use nix::libc;

use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::{read_timespec, write_timespec, write_timeval, write_words};
use crate::linux::kernel::{CallError, Id, sys};
use crate::linux::models::looks::{Looks, PATIENCE, PATIENCE_AT_START, Patience, Pause};
use crate::linux::supervisor::thread::{CallResult, Tick, Verdict, Wait};
use crate::linux::supervisor::tree::Tree;
use crate::outcome::Notice;

/// What the monotonic clocks show when virtual time is 0. Some runtimes take 0 for "not set".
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

    fn unix_time_ns(&self) -> u64 {
        self.program.unix_time_ns.saturating_add(self.now_ns)
    }

    /// A clock's reading. CPU-time clocks show how long the program has been running.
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
            // The CPU time of a certain thread or process, or a clock device.
            clock if clock < 0 => Ok(self.now_ns),
            _ => Err(CallError::Errno(libc::EINVAL)),
        }
    }

    /// When a clock will show `ns`, in virtual time.
    pub(crate) fn time_of_clock(&self, clock: u64, ns: u64) -> Result<u64, CallError> {
        let shown_ns = self.clock_ns(clock)?;
        Ok(if ns >= shown_ns {
            self.now_ns.saturating_add(ns - shown_ns)
        } else {
            self.now_ns.saturating_sub(shown_ns - ns)
        })
    }

    /// Writes the current time to the clock page.
    pub(crate) fn show_time(&self) {
        if let Some(page) = &self.clock_page {
            page.set(|clock| self.clock_ns(clock).ok());
        }
    }

    /// Grants the running thread as many reads of the clock page as can't trigger a pause.
    pub(crate) fn grant_looks(&mut self, id: Id) {
        self.count_looks();
        let patience = self.patience();
        if let Some(page) = &mut self.clock_page {
            page.grant(id, &self.threads[&id].looks, patience);
        }
    }

    fn patience(&self) -> Patience {
        if self.has_read_input { PATIENCE } else { PATIENCE_AT_START }
    }

    /// Adds the reads of the clock page to those that the supervisor has trapped.
    fn count_looks(&mut self) {
        let patience = self.patience();
        if let Some(page) = &mut self.clock_page
            && let Some(thread) = self.threads.get_mut(&page.reader)
        {
            page.count(&mut thread.looks, patience);
        }
    }

    /// Resets a thread's count of clock reads, when it waits or executes a new program.
    pub(crate) fn forget_looks(&mut self, id: Id) {
        self.count_looks();
        let thread = self.thread_mut(id);
        (thread.looks, thread.counter_reads) = (Looks::default(), Looks::default());
        self.grant_looks(id);
    }

    /// Counts a clock read or a yield. A thread that keeps doing these without ever waiting is
    /// paused briefly, since time would not pass otherwise.
    pub(crate) fn look(&mut self, id: Id, registers: &Registers) -> Option<Verdict> {
        self.count_looks();
        let patience = self.patience();
        let pause = self.thread_mut(id).looks.look(registers.place(), patience);
        self.grant_looks(id);
        Some(Verdict::park(Wait::Pause, Some(self.begin_pause(pause?))))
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
        if let Some(pause) = self.look(id, registers) {
            return Ok(pause);
        }
        let ns = self.clock_ns(registers.argument(0))?;
        write_timespec(self.thread(id).tid, registers.argument(1), ns)?;
        Ok(Verdict::Return(0))
    }

    pub(crate) fn gettimeofday(&mut self, id: Id, registers: &Registers) -> CallResult {
        if let Some(pause) = self.look(id, registers) {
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
        Ok(Verdict::Return(0))
    }

    pub(crate) fn time(&mut self, id: Id, registers: &Registers) -> CallResult {
        if let Some(pause) = self.look(id, registers) {
            return Ok(pause);
        }
        let seconds = self.unix_time_ns() / 1_000_000_000;
        if registers.argument(0) != 0 {
            write_words(self.thread(id).tid, registers.argument(0), [seconds])?;
        }
        Ok(Verdict::Return(seconds as i64))
    }

    pub(crate) fn times(&mut self, id: Id, registers: &Registers) -> CallResult {
        if let Some(pause) = self.look(id, registers) {
            return Ok(pause);
        }
        if registers.argument(0) != 0 {
            let own_ticks = self.now_ns / NS_PER_TICK;
            write_words(self.thread(id).tid, registers.argument(0), [own_ticks, 0, 0, 0])?;
        }
        Ok(Verdict::Return((self.monotonic_ns() / NS_PER_TICK) as i64))
    }

    /// Overwrites the kernel's figures for CPU time, page faults and context switches, which differ
    /// from run to run. The memory figures stay.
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

    fn sleep(&mut self, id: Id, deadline_ns: u64, tick: Option<Tick>) -> Verdict {
        self.thread_mut(id).tick = tick;
        Verdict::park(Wait::Sleep, Some(self.until(id, deadline_ns)))
    }

    /// When to resume a thread that wants to wait until `deadline_ns`. A zero-length wait only lets
    /// the other threads run first. A second one at the same instant lasts a moment, because many
    /// programs wait until the clock is past their deadline, which in real time it always is.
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
