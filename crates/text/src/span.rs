//! Durations as text: `2s`, `500 ms`, `1.5min`, `1m30s`. Options, fault scripts, replays and
//! workload files share this grammar.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// A duration that is written with its unit, without rounding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span(pub Duration);

/// The units, in seconds.
const UNITS: [(&str, f64); 12] = [
    ("ns", 1e-9),
    ("us", 1e-6),
    ("µs", 1e-6),
    ("ms", 1e-3),
    ("s", 1.0),
    ("sec", 1.0),
    ("m", 60.0),
    ("min", 60.0),
    ("h", 3600.0),
    ("hr", 3600.0),
    ("d", 86_400.0),
    ("w", 604_800.0),
];

impl Span {
    /// Parses a number and its unit, to the nanosecond. A bare number has the unit `default`.
    /// `None` if the text is not a duration.
    pub fn with_default_unit(text: &str, default: &str) -> Option<Self> {
        Duration::try_from_secs_f64(seconds(text, default)?).ok().map(Self)
    }
}

/// Requires a unit. The error describes the expected input.
impl FromStr for Span {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const MAX_S: f64 = 24.0 * 3600.0;
        const EXPECTED: &str = "a time with its unit, such as 2s or 200ms";
        let seconds = seconds(text, "").ok_or(EXPECTED)?;
        if seconds > MAX_S {
            return Err("a time of at most a day");
        }
        Duration::try_from_secs_f64(seconds).map(Self).map_err(|_negative| EXPECTED)
    }
}

/// Parses a decimal such as `0.5`, or a ratio such as `1/2`, as in EDN.
pub fn number(text: &str) -> Option<f64> {
    let (above, below) = text.split_once('/').unwrap_or((text, "1"));
    let below = below.trim().parse::<f64>().ok().filter(|below| *below != 0.0)?;
    Some(above.trim().parse::<f64>().ok()? / below)
}

/// Parses a text into seconds, adding up its parts. The sum may be negative, or too large for a
/// `Duration`.
fn seconds(text: &str, default: &str) -> Option<f64> {
    let text = text.trim();
    let (first, rest) = text.split_at(end_of_part(text));
    let first = first.trim_end();
    let amount = first.trim_end_matches(char::is_alphabetic);
    let unit = &first[amount.len()..];
    // The unit may be omitted only if there is a single number.
    let unit = if unit.is_empty() && rest.is_empty() { default } else { unit };
    let (_, unit_s) = UNITS.iter().find(|(name, _)| *name == unit)?;
    let amount_s = number(amount)? * unit_s;
    if rest.is_empty() { Some(amount_s) } else { Some(amount_s + seconds(rest, "")?) }
}

/// Where the first number and its unit end: before a digit that follows a letter, unless that is
/// the `e` of a number such as `1e3`.
fn end_of_part(text: &str) -> usize {
    let mut before = [' ', ' '];
    for (index, character) in text.char_indices() {
        let [last_but_one, last] = before;
        let is_exponent = last == 'e' && last_but_one.is_ascii_digit();
        if character.is_ascii_digit() && last.is_alphabetic() && !is_exponent {
            return index;
        }
        if character != ' ' {
            before = [last, character];
        }
    }
    text.len()
}

impl fmt::Display for Span {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ns = self.0.as_nanos();
        let (unit_ns, digits, unit) = if ns > 0 && ns < 1_000_000_000 {
            (1_000_000, 6, "ms")
        } else {
            (1_000_000_000, 9, "s")
        };
        let (whole, rest) = (ns / unit_ns, ns % unit_ns);
        if rest == 0 {
            return write!(formatter, "{whole}{unit}");
        }
        let rest = format!("{rest:0digits$}");
        write!(formatter, "{whole}.{}{unit}", rest.trim_end_matches('0'))
    }
}

#[cfg(test)]
mod tests {
    use glomers_node::Random;

    use super::*;

    #[test]
    fn a_duration_is_read_as_it_was_written() {
        for (ns, text) in [
            (0, "0s"),
            (1, "0.000001ms"),
            (1_250_000, "1.25ms"),
            (999_999_999, "999.999999ms"),
            (1_000_000_000, "1s"),
            (1_000_000_001, "1.000000001s"),
            (86_400_000_000_000, "86400s"),
        ] {
            let span = Span(Duration::from_nanos(ns));
            assert_eq!(span.to_string(), text);
            assert_eq!(text.parse(), Ok(span));
        }
        let mut random = Random::derive(1, "spans");
        for digits in (1..=13).cycle().take(20_000) {
            let span = Span(Duration::from_nanos(random.below(10_u64.pow(digits))));
            assert_eq!(span.to_string().parse(), Ok(span));
        }
    }

    #[test]
    fn units_have_their_usual_names() {
        for (text, expected_ms) in [
            ("2m", 120_000),
            ("2min", 120_000),
            ("90s", 90_000),
            ("1.5 s", 1_500),
            ("500 ms", 500),
            ("1h", 3_600_000),
            ("1m30s", 90_000),
            ("1h 2min 500ms", 3_720_500),
            ("1/2s", 500),
            ("1e3ms", 1_000),
        ] {
            assert_eq!(text.parse(), Ok(Span(Duration::from_millis(expected_ms))), "{text}");
        }
        assert_eq!(Span::with_default_unit("0.5", "ms"), Some(Span(Duration::from_micros(500))));
    }

    #[test]
    fn an_invalid_duration_is_refused() {
        for text in [
            "",
            "s",
            "1",
            "-1s",
            "1S",
            "1 2s",
            "2s 1",
            "1s-1s",
            "1/0s",
            "2 parsecs",
            "é",
            "infs",
            "NaN",
        ] {
            assert_eq!(
                text.parse::<Span>(),
                Err("a time with its unit, such as 2s or 200ms"),
                "{text:?}"
            );
        }
        for text in ["86401s", "99999999999s", "1441min", "2d", "1e99h"] {
            assert_eq!(text.parse::<Span>(), Err("a time of at most a day"), "{text:?}");
        }
    }
}
