//! The one place where the application reads a clock.

use std::time::{Duration, Instant};

use jiff::Timestamp;

/// The current time, for the name of a run's directory and the dates in its log.
#[expect(clippy::disallowed_methods, reason = "this file is where the time of day is asked for")]
pub(crate) fn time_of_day() -> Timestamp {
    Timestamp::now()
}

/// Measures how long something takes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stopwatch(Instant);

impl Stopwatch {
    #[expect(clippy::disallowed_methods, reason = "this file is where the clock is read")]
    pub(crate) fn start() -> Self {
        Self(Instant::now())
    }

    pub(crate) fn elapsed(self) -> Duration {
        self.0.elapsed()
    }
}

/// A [`Stopwatch`] that is read between the steps of programs, and is accurate to a few
/// milliseconds. The precise clock reads the CPU's counter, which faults while this thread
/// supervises a program.
#[cfg(target_os = "linux")]
#[derive(Debug, Clone, Copy)]
pub(crate) struct CoarseStopwatch(Duration);

#[cfg(not(target_os = "linux"))]
pub(crate) type CoarseStopwatch = Stopwatch;

#[cfg(target_os = "linux")]
impl CoarseStopwatch {
    pub(crate) fn start() -> Self {
        let now = nix::time::ClockId::CLOCK_MONOTONIC_COARSE.now();
        Self(now.expect("Linux has this clock").into())
    }

    pub(crate) fn elapsed(self) -> Duration {
        Self::start().0.saturating_sub(self.0)
    }
}
