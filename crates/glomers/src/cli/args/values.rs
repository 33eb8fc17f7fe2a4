//! Parsers for option values. A number without a unit has the unit of Maelstrom's option.

use std::ffi::OsStr;
use std::num::NonZero;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Arg, Command};
use glomers_check::{AvailabilityGoal, Value};
use glomers_plan::{Date, DateError, KillStorage};
use glomers_platform::clock;
use glomers_text::span;
use glomers_text::span::Span;

/// A time in seconds unless it has a unit.
pub(crate) fn seconds(text: &str) -> Result<Duration, String> {
    duration(text, "s").ok_or_else(|| {
        "expected a duration of at most a year, such as 10 (seconds), 1.5s, 500ms or 2m".to_owned()
    })
}

/// A time above zero, in seconds.
pub(crate) fn positive_seconds(text: &str) -> Result<Duration, String> {
    let time = seconds(text)?;
    if time.is_zero() { Err("expected a duration above 0".to_owned()) } else { Ok(time) }
}

/// A time in milliseconds unless it has a unit.
pub(crate) fn milliseconds(text: &str) -> Result<Duration, String> {
    duration(text, "ms").ok_or_else(|| {
        "expected a duration of at most a year, such as 100 (milliseconds), 0.5ms or 2s".to_owned()
    })
}

/// A number of parallel runs.
pub(crate) fn jobs(text: &str) -> Result<NonZero<usize>, String> {
    text.parse().map_err(|_| "expected a number of jobs, at least 1".to_owned())
}

/// A date, a timestamp, or `today`.
pub(crate) fn date(text: &str) -> Result<Date, DateError> {
    Date::resolve(text, clock::time_of_day().into())
}

/// A rate: `5`, `0.5`, `100/s`, `100Hz`.
pub(crate) fn rate_hz(text: &str) -> Result<f64, String> {
    let number = ["hz", "Hz", "/s"].iter().find_map(|unit| text.strip_suffix(unit)).unwrap_or(text);
    match number.trim().parse::<f64>() {
        Ok(rate) if rate.is_finite() && rate >= 0.0 => Ok(rate),
        _ => Err("expected operations per second, such as 5, 0.5 or 100/s".to_owned()),
    }
}

/// `total`, or a fraction.
pub(crate) fn availability(text: &str) -> Result<AvailabilityGoal, String> {
    if text == "total" {
        return Ok(AvailabilityGoal::Total);
    }
    match span::number(text) {
        Some(share) if (0.0..=1.0).contains(&share) => Ok(AvailabilityGoal::Fraction(share)),
        _ => Err("expected `total` or a number from 0 to 1".to_owned()),
    }
}

/// Which of a program's files survive a kill.
pub(crate) fn kill_storage(text: &str) -> Result<KillStorage, String> {
    match text {
        "kept" => Ok(KillStorage::Kept),
        "unsynced-lost" => Ok(KillStorage::UnsyncedLost),
        "torn" => Ok(KillStorage::Torn),
        "lost" => Ok(KillStorage::Lost),
        _ => Err("expected kept, unsynced-lost, torn or lost".to_owned()),
    }
}

/// A value as EDN, such as `0` or `nil`.
pub(crate) fn edn(text: &str) -> Result<Value, String> {
    glomers_check::edn::read(text)
        .map_err(|error| format!("expected one EDN value, such as 0 or nil: {error}"))
}

/// An age: `30d`, `2w`, `12h`. `1m` is refused: some users mean a month by it, and would lose their
/// runs.
pub(crate) fn age(text: &str) -> Result<Duration, String> {
    let age =
        Span::with_default_unit(text, "").ok_or("expected a duration such as 30d, 2w or 12h")?;
    match text.ends_with('m') {
        true => Err("expected a duration such as 30d, 2w or 12h; write min for minutes".to_owned()),
        false => Ok(age.0),
    }
}

/// Parses one of a set of names. Ignores case and surrounding spaces, and accepts `_` for `-`.
#[derive(Clone)]
pub(crate) struct Name(PossibleValuesParser);

impl Name {
    pub(crate) fn new(names: impl IntoIterator<Item = impl Into<PossibleValue>>) -> Self {
        Self(PossibleValuesParser::new(names))
    }

    fn is_known(&self, name: &str) -> bool {
        self.possible_values().into_iter().flatten().any(|known| known.get_name() == name)
    }
}

impl TypedValueParser for Name {
    type Value = String;

    fn parse_ref(
        &self,
        command: &Command,
        argument: Option<&Arg>,
        value: &OsStr,
    ) -> Result<String, clap::Error> {
        let typed = value.to_string_lossy();
        let typed = typed.trim();
        let usual = typed.to_lowercase().replace('_', "-");
        // A user's own workload may have any name.
        let name = if !self.is_known(typed) && self.is_known(&usual) { &usual } else { typed };
        self.0.parse_ref(command, argument, OsStr::new(name))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        self.0.possible_values()
    }
}

/// A size on disk: `2GB`, `500MB`, `1.5GiB`, or bytes.
pub(crate) fn size_bytes(text: &str) -> Result<u64, String> {
    let units = [("KiB", 10), ("MiB", 20), ("GiB", 30), ("TiB", 40)]
        .map(|(unit, power)| (unit, (1_u64 << power) as f64));
    let decimal = [("kB", 1e3), ("KB", 1e3), ("MB", 1e6), ("GB", 1e9), ("TB", 1e12), ("B", 1.0)];
    let mut units = units.iter().chain(&decimal);
    let (number, factor) = units
        .find_map(|(unit, factor)| Some((text.strip_suffix(unit)?, *factor)))
        .unwrap_or((text, 1.0));
    match number.trim().parse::<f64>() {
        Ok(number) if number.is_finite() && number >= 0.0 => Ok((number * factor) as u64),
        _ => Err("expected a size such as 2GB, 500MB or 1GiB".to_owned()),
    }
}

/// A time of at most a year.
fn duration(text: &str, default_unit: &str) -> Option<Duration> {
    const YEAR: Duration = Duration::from_secs(366 * 24 * 3600);
    Span::with_default_unit(text, default_unit).map(|Span(time)| time).filter(|time| *time <= YEAR)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_default_to_the_unit_of_their_option() {
        assert_eq!(
            (seconds("1.5"), seconds("2m")),
            (Ok(Duration::from_millis(1500)), Ok(Duration::from_secs(120)))
        );
        assert_eq!(milliseconds("0.5"), Ok(Duration::from_micros(500)));
        assert_eq!(milliseconds("2s"), Ok(Duration::from_secs(2)));
        for wrong in ["", "s", "-1", "x", "367d", "NaN", "inf", "1e99h", "ten"] {
            assert!(seconds(wrong).is_err(), "{wrong:?} was accepted");
            assert!(milliseconds(wrong).is_err(), "{wrong:?} was accepted");
        }
        assert!(positive_seconds("0").is_err());
    }

    #[test]
    fn a_fraction_may_be_a_ratio() {
        assert_eq!(availability("1/2"), Ok(AvailabilityGoal::Fraction(0.5)));
        assert!(availability("3/2").is_err() && availability("1/0").is_err());
    }

    #[test]
    fn ages_and_sizes_have_units() {
        let hours = |hours: u64| Ok(Duration::from_secs(hours * 3600));
        assert_eq!((age("30d"), age("2w"), age("12h")), (hours(720), hours(336), hours(12)));
        assert_eq!(age("90min"), Ok(Duration::from_secs(5400)));
        for wrong in ["", "30", "d", "-1d", "1m", "1h 1m", "1e99d"] {
            assert!(age(wrong).is_err(), "{wrong:?} was accepted");
        }
        assert_eq!(
            [size_bytes("2GB"), size_bytes("1.5 KiB"), size_bytes("7")],
            [Ok(2_000_000_000), Ok(1536), Ok(7)]
        );
        for wrong in ["", "GB", "-1GB", "2 parsecs", "NaN"] {
            assert!(size_bytes(wrong).is_err(), "{wrong:?} was accepted");
        }
    }

    #[test]
    fn names_ignore_case_spaces_and_underscores() {
        let command = Command::new("test")
            .arg(Arg::new("name").value_parser(Name::new(["g-set", "My_Lock"])));
        let read = |typed| {
            let matches = command.clone().try_get_matches_from(["test", typed]).ok()?;
            matches.get_one::<String>("name").cloned()
        };
        for (typed, meant) in [
            ("G_Set", Some("g-set")),
            (" g-set", Some("g-set")),
            ("My_Lock", Some("My_Lock")),
            ("gset", None),
        ] {
            assert_eq!(read(typed).as_deref(), meant, "{typed:?}");
        }
    }

    #[test]
    fn rates_are_operations_per_second() {
        assert_eq!(
            (rate_hz("5"), rate_hz("0.5/s"), rate_hz("100 Hz")),
            (Ok(5.0), Ok(0.5), Ok(100.0))
        );
        assert!(rate_hz("-1").is_err() && rate_hz("NaN").is_err() && rate_hz("fast").is_err());
    }
}
