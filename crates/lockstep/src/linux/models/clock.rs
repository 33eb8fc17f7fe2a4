//! A program's clocks. Time does not advance while the program computes.
//!
//! But no two reads of a fine clock are equal on Linux, and programs rely on that for their ids. So
//! each such read puts all clocks 1 ns ahead for good, as if the machine's oscillator were fast.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use nix::errno::Errno;
use nix::libc;

use crate::linux::kernel::copying::{constant, copy_rules};

/// The value of the monotonic clocks at virtual time 0. Some runtimes treat 0 as "not set".
const MONOTONIC_AT_START_NS: u64 = 1_000_000_000_000;

/// A bit for each clock that ticks when it is read.
pub(crate) const FINE_CLOCKS: u64 = 1 << libc::CLOCK_REALTIME
    | 1 << libc::CLOCK_MONOTONIC
    | 1 << libc::CLOCK_MONOTONIC_RAW
    | 1 << libc::CLOCK_BOOTTIME
    | 1 << libc::CLOCK_TAI;

#[derive(Debug)]
pub(crate) struct Clock {
    /// The ticks of earlier steps.
    pub(crate) drift_ns: u64,
    /// Those of this step, unless the clock page counts them.
    pub(crate) ticks: AtomicU64,
    /// The virtual time since the start.
    pub(crate) now_ns: u64,
    unix_start_ns: u64,
    /// How far the caller has set the time of day ahead of the true one.
    pub(crate) fault_offset_ns: i64,
    /// How far the program itself has set it ahead.
    pub(crate) own_offset_ns: i64,
}

copy_rules!(Clock {
    drift_ns: same,
    ticks: custom(|ticks, _| {
        let ticks = ticks.load(Relaxed);
        Ok(constant(move || AtomicU64::new(ticks)))
    }),
    now_ns: same,
    unix_start_ns: same,
    fault_offset_ns: same,
    own_offset_ns: same,
});

/// When a wait ends or a timer fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Deadline {
    /// In virtual time.
    pub(crate) ns: u64,
    /// As on Linux, a deadline that is a time of day follows the jumps of that clock, and any other
    /// keeps its distance.
    is_time_of_day: bool,
}

impl Deadline {
    pub(crate) fn at(ns: u64) -> Deadline {
        Deadline { ns, is_time_of_day: false }
    }

    /// Follows a jump of the time of day, which happened at `now_ns`.
    pub(crate) fn follow_jump(&mut self, forward_ns: i64, now_ns: u64) {
        if self.is_time_of_day {
            self.ns = self.ns.saturating_add_signed(forward_ns.saturating_neg()).max(now_ns);
        }
    }
}

impl Clock {
    pub(crate) fn new(unix_start_ns: u64) -> Clock {
        Clock {
            drift_ns: 0,
            ticks: AtomicU64::new(0),
            now_ns: 0,
            unix_start_ns,
            fault_offset_ns: 0,
            own_offset_ns: 0,
        }
    }

    pub(crate) fn monotonic_ns(&self) -> u64 {
        MONOTONIC_AT_START_NS + self.now_ns + self.drift_ns
    }

    pub(crate) fn unix_time_ns(&self) -> u64 {
        let offset_ns = self.fault_offset_ns.saturating_add(self.own_offset_ns);
        self.unix_start_ns
            .saturating_add(self.now_ns + self.drift_ns)
            .saturating_add_signed(offset_ns)
    }

    /// The value of a clock. CPU-time clocks return the virtual time since the program started.
    pub(crate) fn read(&self, clock: i32) -> nix::Result<u64> {
        match clock {
            _ if is_time_of_day(clock) => Ok(self.unix_time_ns()),
            libc::CLOCK_MONOTONIC
            | libc::CLOCK_MONOTONIC_RAW
            | libc::CLOCK_MONOTONIC_COARSE
            | libc::CLOCK_BOOTTIME
            | libc::CLOCK_BOOTTIME_ALARM => Ok(self.monotonic_ns()),
            // A negative number is the CPU time of a specific thread or process.
            libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID | ..=-1 => {
                Ok(self.now_ns)
            }
            _ => Err(Errno::EINVAL),
        }
    }

    /// The end of a duration that begins now.
    pub(crate) fn after(&self, ns: u64) -> Deadline {
        Deadline::at(self.now_ns.saturating_add(ns))
    }

    /// When a clock reaches a value.
    pub(crate) fn when(&self, clock: i32, ns: u64) -> nix::Result<Deadline> {
        let at = i128::from(self.now_ns) + i128::from(ns) - i128::from(self.read(clock)?);
        Ok(Deadline {
            ns: at.clamp(0, u64::MAX.into()) as u64,
            is_time_of_day: is_time_of_day(clock),
        })
    }

    /// The deadline of a sleep or timer: a duration, or with `TIMER_ABSTIME` a value of the clock.
    pub(crate) fn deadline(&self, clock: i32, flags: i32, ns: u64) -> nix::Result<Deadline> {
        if flags & libc::TIMER_ABSTIME == 0 { Ok(self.after(ns)) } else { self.when(clock, ns) }
    }

    /// Fails for a clock on which no sleep or timer can be based.
    pub(crate) fn check_for_timer(&self, clock: i32) -> nix::Result<()> {
        use libc::{CLOCK_MONOTONIC_COARSE, CLOCK_MONOTONIC_RAW, CLOCK_REALTIME_COARSE};
        match clock {
            CLOCK_MONOTONIC_RAW | CLOCK_REALTIME_COARSE | CLOCK_MONOTONIC_COARSE => {
                Err(Errno::EOPNOTSUPP)
            }
            _ => self.read(clock).map(drop),
        }
    }
}

fn is_time_of_day(clock: i32) -> bool {
    use libc::{CLOCK_REALTIME, CLOCK_REALTIME_ALARM, CLOCK_REALTIME_COARSE, CLOCK_TAI};
    matches!(clock, CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI)
}
