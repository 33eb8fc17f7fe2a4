//! Reads the value of a field as a number or a time.

use std::time::Duration;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// A number is a Unix time if it is within this distance of the clock, which is about ten years.
const MAX_DISTANCE_S: f64 = 3e8;
/// Smaller numbers are no times, even if the clock is set to 1970.
const MIN_UNIX_TIME_S: f64 = 1e8;
/// A delay may happen to equal a shorter step, if times are in whole seconds.
const MIN_EXTENSION_S: f64 = 30.0;

/// The clock of the stores when their data was read.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    /// Since 1970.
    pub now: Duration,
    /// No fault can have delayed a write for longer than the run has lasted.
    pub elapsed: Duration,
}

impl Clock {
    /// In seconds since 1970, if the value is a timestamp in ISO format, or a Unix time in any unit
    /// from seconds to nanoseconds.
    pub(crate) fn time(self, value: &str) -> Option<f64> {
        if let Some(number) = number(value) {
            let is_near = |seconds: &f64| {
                *seconds > MIN_UNIX_TIME_S
                    && (seconds - self.now.as_secs_f64()).abs() < MAX_DISTANCE_S
            };
            return [1.0, 1e3, 1e6, 1e9].into_iter().map(|unit| number / unit).find(is_near);
        }
        let without_zone =
            || value.parse::<DateTime>().and_then(|it| TimeZone::UTC.to_timestamp(it));
        let time = value.parse::<Timestamp>().or_else(|_| without_zone());
        time.ok().filter(|_| value.contains(':')).map(|time| time.as_duration().as_secs_f64())
    }

    /// Whether both values are times that only the timing of their writes tells apart. That
    /// excuses `updated_at` and a renewed lease, but not a ticket that was extended twice.
    pub(crate) fn is_only_timing(self, one: &str, other: &str) -> bool {
        let Some((one, other)) = self.time(one).zip(self.time(other)) else { return false };
        let now = self.now.as_secs_f64();
        let elapsed = self.elapsed.as_secs_f64();
        let is_present = (now - elapsed..=now).contains(&one.max(other));
        is_present || (one - other).abs() <= elapsed
    }

    /// The clock that excuses no delay as long as an extension.
    pub(crate) fn strict(self) -> Self {
        Self { elapsed: self.elapsed.min(Duration::from_secs_f64(MIN_EXTENSION_S - 1.0)), ..self }
    }

    /// Whether a deadline has made its usual step from `before` exactly twice, or more often.
    pub(crate) fn is_extended_again(self, actual: &str, usual: &str, before: &str) -> bool {
        let [Some(actual), Some(usual), Some(before)] =
            [actual, usual, before].map(|it| self.time(it))
        else {
            return false;
        };
        usual - before >= MIN_EXTENSION_S && is_multiple(actual, usual, Some(before))
    }
}

pub(crate) fn number(value: &str) -> Option<f64> {
    value.parse().ok().filter(|number: &f64| number.is_finite())
}

/// Whether a value is what a program uses if it has none.
pub(crate) fn is_blank(value: &str) -> bool {
    ["", "null", "NULL", "[]", "{}"].contains(&value) || number(value) == Some(0.0)
}

/// Whether a number has made its usual step from `before` more than once. Without that, a large
/// multiple is more likely another value.
pub(crate) fn is_multiple(actual: f64, usual: f64, before: Option<f64>) -> bool {
    const MAX_FIRST_STEPS: f64 = 4.5;
    let start = before.unwrap_or(0.0);
    let steps = (actual - start) / (usual - start);
    steps > 1.5
        && (steps - steps.round()).abs() < 1e-6
        && (before.is_some() || steps < MAX_FIRST_STEPS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_that_has_passed_excuses_another_time() {
        // 2023-11-14 22:13:20 UTC.
        let clock =
            Clock { now: Duration::from_secs(1_700_000_000), elapsed: Duration::from_secs(125) };
        for (one, other, is_excused) in [
            ("2023-11-14T22:11:20.5+00:00", "2023-11-14 22:12:00", true),
            ("2020-01-01 00:00:00+00", "2023-11-14 22:12:00.123456+00", true),
            ("1700003600", "1700003610.5", true),
            ("1699999900000", "1699999990000", true),
            ("1700003600", "1700007200", false),
            ("2023-11-14 22:12:00", "2023-11-14 23:12:00", false),
            ("2020-01-01 00:00:00", "2021-01-01 00:00:00", false),
            ("null", "2023-11-14 22:12:00", false),
            ("100", "110", false),
        ] {
            assert_eq!(clock.is_only_timing(one, other), is_excused, "{one} and {other}");
            assert_eq!(clock.is_only_timing(other, one), is_excused, "{other} and {one}");
        }
    }

    #[test]
    fn a_step_may_go_in_either_direction() {
        assert!(is_multiple(80.0, 90.0, Some(100.0)) && is_multiple(0.3, 0.1, None));
        assert!(!is_multiple(100.0, 90.0, Some(100.0)) && !is_multiple(25.0, 10.0, None));
        assert!(!is_multiple(2.0, 1.0, Some(1.0)) && !is_multiple(9.0, 1.0, None));
    }
}
