//! Reads the value of a field as a number or a time.

use std::time::Duration;

use bigdecimal::{BigDecimal, ToPrimitive, Zero};
use jiff::civil::DateTime;
use jiff::fmt::rfc2822;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

pub(crate) const SECOND: SignedDuration = SignedDuration::from_secs(1);
/// A token such as `12e45678901` is also a number, which no arithmetic could expand.
const MAX_SCALE: u64 = 400;
const MAX_DIGITS: usize = 400;

/// The clock of the stores when their data was read.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    /// Since 1970.
    pub now: Duration,
    /// No fault can have delayed a write for longer than the run has lasted.
    pub elapsed: Duration,
}

/// How a field stores a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimeFormat {
    /// ISO 8601, or the format of HTTP and email.
    Text,
    /// A count of units, each of this many nanoseconds. In the ID of a stream's entry, a hyphen
    /// and a further number follow.
    Count(i64),
}

impl Clock {
    /// When the run began, since 1970.
    pub(crate) fn start(self) -> SignedDuration {
        signed(self.now) - signed(self.elapsed)
    }

    /// Whether only the timing of its write tells a time from the usual one. That excuses
    /// `updated_at` and a renewed lease, but not a ticket that was extended twice.
    pub(crate) fn is_only_timing(self, actual: SignedDuration, usual: SignedDuration) -> bool {
        self.is_present(actual) && usual <= signed(self.now)
            || (actual - usual).unsigned_abs() <= self.elapsed
    }

    /// Whether a time lies within the run. Its format may have cut off a fraction of a second.
    pub(crate) fn is_present(self, time: SignedDuration) -> bool {
        (self.start() - SECOND..=signed(self.now)).contains(&time)
    }
}

pub(crate) fn signed(duration: Duration) -> SignedDuration {
    duration.try_into().unwrap_or(SignedDuration::MAX)
}

impl TimeFormat {
    pub(crate) const ALL: [Self; 5] = [
        Self::Text,
        Self::Count(1_000_000_000),
        Self::Count(1_000_000),
        Self::Count(1_000),
        Self::Count(1),
    ];

    /// The time since 1970.
    pub(crate) fn read(self, value: &str) -> Option<SignedDuration> {
        let time = match self {
            Self::Count(unit) => {
                let id = value.split_once('-').filter(|(_, rest)| rest.parse::<u64>().is_ok());
                let count = number(id.map_or(value, |(count, _)| count))?;
                let nanoseconds = (count * BigDecimal::from(unit)).with_scale(0);
                Timestamp::from_nanosecond(nanoseconds.to_i64()?.into())
            }
            // A date alone does not move with a short delay.
            Self::Text if !value.contains([':', 'T']) => return None,
            Self::Text => value
                .parse()
                .or_else(|_| TimeZone::UTC.to_timestamp(value.parse::<DateTime>()?))
                .or_else(|_| rfc2822::DateTimeParser::new().parse_timestamp(value)),
        };
        time.ok().map(Timestamp::as_duration)
    }

    pub(crate) fn write(self, time: SignedDuration) -> Option<String> {
        Some(match self {
            Self::Text => Timestamp::from_duration(time).ok()?.to_string(),
            Self::Count(unit) => {
                let nanoseconds = i64::try_from(time.as_nanos()).ok()?;
                (BigDecimal::from(nanoseconds) / BigDecimal::from(unit)).to_string()
            }
        })
    }
}

/// The exact number.
pub(crate) fn number(value: &str) -> Option<BigDecimal> {
    // The parser of `f64` rejects other text much faster.
    let exponent = value.split_once(['e', 'E']).map_or(Ok(0), |(_, it)| it.parse::<i64>());
    let is_usable = value.len() <= MAX_DIGITS
        && value.parse::<f64>().is_ok()
        && exponent.is_ok_and(|exponent| exponent.unsigned_abs() <= MAX_SCALE);
    is_usable.then(|| value.parse().ok())?
}

/// Whether a value is what a program uses if it has none.
pub(crate) fn is_blank(value: &str) -> bool {
    ["", "null", "NULL", "[]", "{}"].contains(&value)
        || number(value).is_some_and(|it| it.is_zero())
}

/// Whether a number has made its usual step from `before` more than once. Without that, a large
/// multiple is more likely another value.
pub(crate) fn is_multiple(actual: &str, usual: &str, before: Option<&str>) -> bool {
    const MAX_FIRST_STEPS: f64 = 4.5;
    let before = before.and_then(number);
    let step_to = |value| (number(value)? - before.clone().unwrap_or_default()).to_f64();
    step_to(actual).zip(step_to(usual)).is_some_and(|(actual, usual)| {
        let steps = actual / usual;
        is_repetition(steps) && (before.is_some() || steps < MAX_FIRST_STEPS)
    })
}

/// Whether a ratio is 2, 3 and so on. A program may have rounded it.
pub(crate) fn is_repetition(steps: f64) -> bool {
    steps > 1.5 && (steps - steps.round()).abs() < 1e-6
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_that_has_passed_excuses_another_time() {
        // 2023-11-14 22:13:20 UTC.
        let clock =
            Clock { now: Duration::from_secs(1_700_000_000), elapsed: Duration::from_secs(125) };
        let [iso, seconds, milliseconds, ..] = TimeFormat::ALL;
        for (format, actual, usual, is_excused) in [
            (iso, "2023-11-14T22:11:20.5+00:00", "2023-11-14 22:12:00", true),
            (iso, "2023-11-14 22:12:00.123456+00", "2020-01-01 00:00:00+00", true),
            (iso, "2020-01-01 00:00:00+00", "2023-11-14 22:12:00.123456+00", false),
            (iso, "Tue, 14 Nov 2023 22:12:00 GMT", "20231114T221130Z", true),
            (milliseconds, "1699999900000-0", "1699999990000-1", true),
            (seconds, "1700003600", "1700003610.5", true),
            (milliseconds, "1699999900000", "1699999990000", true),
            (seconds, "1700003600", "1700007200", false),
            (iso, "2023-11-14 22:12:00", "2023-11-14 23:12:00", false),
            (iso, "2020-01-01 00:00:00", "2021-01-01 00:00:00", false),
        ] {
            let [one, other] = [actual, usual].map(|it| format.read(it).expect("it is a time"));
            assert_eq!(clock.is_only_timing(one, other), is_excused, "{actual} for {usual}");
            assert_eq!(format.write(one).and_then(|it| format.read(&it)), Some(one));
        }
    }

    #[test]
    fn a_step_may_go_in_either_direction() {
        assert!(is_multiple("80", "90", Some("100")) && is_multiple("0.3", "0.1", None));
        assert!(!is_multiple("100", "90", Some("100")) && !is_multiple("25", "10", None));
        assert!(!is_multiple("2", "1", Some("1")) && !is_multiple("9", "1", None));
    }

    #[test]
    fn a_number_is_exact_at_any_size() {
        let [before, usual, actual] = [30, 20, 10].map(|it| format!("5{}{it}", "0".repeat(70)));
        assert!(is_multiple(&actual, &usual, Some(&before)));
        assert_eq!(["12e45678901", "inf", "NaN", "0x1f", ""].map(number), [const { None }; 5]);
    }
}
