//! The launcher's clocks, which are the virtual ones of its host.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use nix::time::ClockId;

#[expect(clippy::disallowed_methods, reason = "this file is where the clock is read")]
pub(super) fn time_of_day() -> Timestamp {
    Timestamp::now()
}

#[expect(clippy::disallowed_methods, reason = "this file is where the clock is read")]
pub(super) fn now() -> Instant {
    Instant::now()
}

/// The virtual time of the host. The other clocks gain on it whenever one of its processes reads
/// them, so their times can't be matched with those of its traffic.
pub(super) fn exact() -> Duration {
    ClockId::CLOCK_PROCESS_CPUTIME_ID.now().expect("each process has this clock").into()
}
