//! The one place where the application reads a clock.

use std::time::{Duration, Instant};

use jiff::Timestamp;

/// The current time, for the name of a run's directory and the dates in its log.
#[expect(clippy::disallowed_methods, reason = "this file is where the time of day is asked for")]
pub fn time_of_day() -> Timestamp {
    Timestamp::now()
}

/// Measures how long something takes.
#[derive(Debug, Clone, Copy)]
pub struct Stopwatch(Instant);

impl Stopwatch {
    #[expect(clippy::disallowed_methods, reason = "this file is where the clock is read")]
    pub fn start() -> Self {
        Self(Instant::now())
    }

    pub fn elapsed(self) -> Duration {
        self.0.elapsed()
    }
}

/// A [`Stopwatch`] that is read between the steps of programs, and is accurate to a few
/// milliseconds. The precise clock reads the CPU's counter, which faults while this thread
/// supervises a program.
#[cfg(target_os = "linux")]
#[derive(Debug, Clone, Copy)]
pub struct CoarseStopwatch(Duration);

#[cfg(not(target_os = "linux"))]
pub type CoarseStopwatch = Stopwatch;

#[cfg(target_os = "linux")]
impl CoarseStopwatch {
    pub fn start() -> Self {
        let now = nix::time::ClockId::CLOCK_MONOTONIC_COARSE.now();
        Self(now.expect("Linux has this clock").into())
    }

    pub fn elapsed(self) -> Duration {
        Self::start().0.saturating_sub(self.0)
    }
}

/// The CPU time of this process, and of those of its descendants that have ended.
#[cfg(unix)]
pub fn cpu_time() -> Duration {
    use nix::sys::resource::{UsageWho, getrusage};
    use nix::sys::time::TimeValLike;

    let usages = [UsageWho::RUSAGE_SELF, UsageWho::RUSAGE_CHILDREN].map(getrusage);
    let times = usages.into_iter().flatten().map(|it| it.user_time() + it.system_time());
    times.map(|time| Duration::from_micros(time.num_microseconds().unsigned_abs())).sum()
}

/// The mean number of threads that compete with this one for a CPU. It computes for 10 ms, and
/// measures how long that takes. Unlike a load average, this is current, and reflects any quota.
#[cfg(unix)]
pub fn cpu_contention() -> f64 {
    const WORK: Duration = Duration::from_millis(10);
    let own_time = || nix::time::ClockId::CLOCK_THREAD_CPUTIME_ID.now().ok().map(Duration::from);

    let (stopwatch, Some(start)) = (Stopwatch::start(), own_time()) else { return 0.0 };
    while own_time().is_some_and(|now| now < start + WORK) {}
    stopwatch.elapsed().div_duration_f64(WORK) - 1.0
}

/// A web page has no such clock.
#[cfg(not(unix))]
pub fn cpu_time() -> Duration {
    Duration::ZERO
}

#[cfg(not(unix))]
pub fn cpu_contention() -> f64 {
    0.0
}
