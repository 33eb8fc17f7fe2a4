//! The date of a run under virtual time.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;
use std::time::{Duration, SystemTime};

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

/// From 1970 to 2199, in seconds since 1970. Clocks count nanoseconds in 63 bits, which last until
/// 2262.
const RANGE_S: Range<i64> = 0..7_258_118_400;
/// 2026-01-01T00:00:00Z.
const DEFAULT_S: i64 = 1_767_225_600;
const HOUR_S: i64 = 3600;

/// The time of day at which a run under virtual time begins, in whole seconds. The default is the
/// start of 2026. It displays as `2026-01-01T00:00:00Z`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Date(Timestamp);

/// A text is not a [`Date`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected {EXPECTED}")]
pub struct DateError;

/// What [`Date::resolve`] accepts, for a sentence.
pub(crate) const EXPECTED: &str =
    "`today`, or a date from 1970 to 2199 such as 2030-06-15 or 2030-06-15T12:00:00Z";

impl Date {
    /// Parses a date, or a date and a time, in the format of ISO 8601. Without an offset, it is in
    /// UTC. `today` is the next full hour after `now`, at which a certificate that was issued a
    /// moment ago is valid.
    ///
    /// ```
    /// use std::time::{Duration, SystemTime};
    /// use glomers_plan::Date;
    ///
    /// let now = SystemTime::UNIX_EPOCH + Duration::from_secs(100);
    /// assert_eq!(Date::resolve("today", now)?.to_string(), "1970-01-01T01:00:00Z");
    /// assert_eq!(Date::resolve("2030-06-15", now)?.to_string(), "2030-06-15T00:00:00Z");
    /// # Ok::<(), glomers_plan::DateError>(())
    /// ```
    ///
    /// # Errors
    /// If the text has another format, or the year is not from 1970 to 2199.
    pub fn resolve(text: &str, now: SystemTime) -> Result<Self, DateError> {
        if text != "today" {
            return text.parse();
        }
        let now_s = Timestamp::try_from(now).map_err(|_| DateError)?.as_second();
        Self::from_unix_s((now_s / HOUR_S + 1) * HOUR_S)
    }

    /// The time since 1970.
    pub fn unix_time(self) -> Duration {
        self.0.as_duration().unsigned_abs()
    }

    /// `None` after the year 2199.
    pub fn checked_add(self, time: Duration) -> Option<Self> {
        Self::from_unix_s((self.unix_time() + time).as_secs().cast_signed()).ok()
    }

    fn from_unix_s(unix_s: i64) -> Result<Self, DateError> {
        let timestamp = Timestamp::from_second(unix_s).ok().filter(|_| RANGE_S.contains(&unix_s));
        timestamp.map(Self).ok_or(DateError)
    }
}

impl Default for Date {
    fn default() -> Self {
        Self(Timestamp::constant(DEFAULT_S, 0))
    }
}

/// Like [`Date::resolve`], without `today`.
impl FromStr for Date {
    type Err = DateError;

    fn from_str(text: &str) -> Result<Self, DateError> {
        let in_utc = |_| TimeZone::UTC.to_timestamp(text.parse::<DateTime>()?);
        let timestamp = text.parse::<Timestamp>().or_else(in_utc).map_err(|_| DateError)?;
        Self::from_unix_s(timestamp.as_second())
    }
}

impl fmt::Display for Date {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl TryFrom<String> for Date {
    type Error = DateError;

    fn try_from(text: String) -> Result<Self, DateError> {
        text.parse()
    }
}

impl From<Date> for String {
    fn from(date: Date) -> Self {
        date.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_and_timestamps_are_converted_to_utc() {
        for (text, expected) in [
            ("2026-01-01", Date::default().to_string().as_str()),
            ("2030-06-15 12:30", "2030-06-15T12:30:00Z"),
            ("2030-06-15T12:30:45.9Z", "2030-06-15T12:30:45Z"),
            ("2030-06-15T12:30:00+02:00", "2030-06-15T10:30:00Z"),
            ("2199-12-31 23:59:59", "2199-12-31T23:59:59Z"),
        ] {
            assert_eq!(text.parse().map(|date: Date| date.to_string()).as_deref(), Ok(expected));
        }
        for wrong in ["", "today", "2030", "2030-02-30", "15.6.2030", "1969-12-31", "2200-01-01"] {
            assert_eq!(wrong.parse::<Date>(), Err(DateError), "{wrong:?}");
        }
    }
}
