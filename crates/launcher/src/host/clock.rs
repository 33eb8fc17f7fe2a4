//! The launcher's clocks, which are the virtual ones of its host.

use std::time::Instant;

use jiff::Timestamp;

#[expect(clippy::disallowed_methods, reason = "this file is where the clock is read")]
pub(super) fn time_of_day() -> Timestamp {
    Timestamp::now()
}

#[expect(clippy::disallowed_methods, reason = "this file is where the clock is read")]
pub(super) fn now() -> Instant {
    Instant::now()
}
