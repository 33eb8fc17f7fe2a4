//! Limits on the metrics of a run: `net.servers.msgs-per-op<20`, `stable-latency.p50<400ms`.

use std::fmt;
use std::str::FromStr;

use glomers_text::span::Span;
use serde::{Deserialize, Serialize};

/// A metric and its limit, as in `--expect 'net.servers.msgs-per-op<20'`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Expectation {
    text: String,
    figure: Figure,
    comparison: Comparison,
    bound: f64,
}

/// A metric: a number in the results, identified by its path through the results map.
///
/// There are two shorthands: `stable-latency` is `workload.stable-latencies`, and `latency` is the
/// latency of successful operations, which is not in the map. In a map of quantiles, `p50` is the
/// entry 0.5, `p5` is 0.05, `p999` is 0.999, and `max` is 1.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Figure {
    path: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Comparison {
    Less,
    AtMost,
    Equal,
    AtLeast,
    More,
}

/// The comparison operators. `<=` comes before `<`, so that the longer one matches first.
const COMPARISONS: [(&str, Comparison); 7] = [
    ("<=", Comparison::AtMost),
    ("≤", Comparison::AtMost),
    (">=", Comparison::AtLeast),
    ("≥", Comparison::AtLeast),
    ("<", Comparison::Less),
    (">", Comparison::More),
    ("=", Comparison::Equal),
];

/// Why a text is not an expectation.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExpectationError {
    /// It has no comparison operator.
    #[error("{text:?} is not a comparison: {EXAMPLE}")]
    NoComparison {
        /// The input.
        text: String,
    },
    /// Its metric is missing or unknown.
    #[error("{text:?} does not name a metric: {reason}; {EXAMPLE}")]
    Figure {
        /// The input.
        text: String,
        /// What is wrong with the name.
        reason: String,
    },
    /// The limit is not a number, or has a unit that doesn't fit the metric.
    #[error("{text:?} compares with {bound:?} instead of {expected}: {EXAMPLE}")]
    Bound {
        /// The input.
        text: String,
        /// The part after the comparison operator.
        bound: String,
        /// The accepted values.
        expected: &'static str,
    },
}

const EXAMPLE: &str = "for example, write net.servers.msgs-per-op<20 or stable-latency.p50<400ms";

/// The quantiles of `latency`.
pub(crate) const LATENCY_QUANTILES: [&str; 4] = ["p50", "p95", "p99", "max"];
/// The paths of two metrics that a run measures only if it has a limit on them.
pub const LONGEST_OUTAGE: [&str; 2] = ["availability", "longest-outage"];
pub const SERVICE_MESSAGES: [&str; 3] = ["net", "services", "msg-count"];
const MESSAGE_COUNTS: [&str; 4] = ["send-count", "recv-count", "msg-count", "msgs-per-op"];
const OPERATION_COUNTS: [&str; 4] = ["count", "ok-count", "fail-count", "info-count"];

impl Expectation {
    /// The metric.
    pub fn figure(&self) -> &Figure {
        &self.figure
    }

    /// Whether a measured value is within the limit.
    pub fn is_met_by(&self, figure: f64) -> bool {
        match self.comparison {
            Comparison::Less => figure < self.bound,
            Comparison::AtMost => figure <= self.bound,
            Comparison::Equal => figure == self.bound,
            Comparison::AtLeast => figure >= self.bound,
            Comparison::More => figure > self.bound,
        }
    }

    /// The margin as a fraction of the limit: 0.25 for a value of 15 and a limit of 20. Negative if
    /// the limit is exceeded. `None` unless the limit is an upper bound above zero.
    pub fn margin(&self, figure: f64) -> Option<f64> {
        self.upper_bound().filter(|bound| *bound > 0.0).map(|bound| 1.0 - figure / bound)
    }

    /// The limit in words: `below 400 ms`, `above 55%`.
    pub fn limit_in_words(&self) -> String {
        let comparison = match self.comparison {
            Comparison::Less => "below ",
            Comparison::AtMost => "at most ",
            Comparison::Equal => "",
            Comparison::AtLeast => "at least ",
            Comparison::More => "above ",
        };
        format!("{comparison}{}", self.figure.with_unit(self.bound))
    }

    /// The limit, if it is an upper bound.
    pub fn upper_bound(&self) -> Option<f64> {
        matches!(self.comparison, Comparison::Less | Comparison::AtMost).then_some(self.bound)
    }
}

impl Figure {
    /// The parts of its name, with the short names expanded.
    pub fn path(&self) -> &[String] {
        &self.path
    }

    /// The quantile, if this metric is a latency of successful operations. One of
    /// `LATENCY_QUANTILES`.
    pub fn latency_quantile(&self) -> Option<&str> {
        match self.path.as_slice() {
            [latency, quantile] if latency == "latency" => Some(quantile),
            _ => None,
        }
    }

    /// The quantile, if this metric is a stable latency: the time until a value is on all nodes.
    pub fn stable_latency_quantile(&self) -> Option<f64> {
        match self.path.as_slice() {
            [workload, latencies, part]
                if workload == "workload" && latencies == "stable-latencies" =>
            {
                quantile(part)
            }
            _ => None,
        }
    }

    /// Whether the metric includes messages between nodes.
    pub fn is_of_servers(&self) -> bool {
        let has_servers = |links: &str| links == "all" || links == "servers";
        matches!(self.path.as_slice(), [net, links, _] if net == "net" && has_servers(links))
    }

    /// The metric as the subject of a sentence.
    pub fn in_words(&self) -> String {
        let words = match self.to_string().as_str() {
            "net.servers.msgs-per-op" => "number of messages between nodes per operation",
            "net.services.msg-count" => "number of messages to the built-in services",
            "workload.stable-latencies.p50" => "median time to reach every node",
            "workload.stable-latencies.max" => "maximum time to reach every node",
            "availability.ok-fraction" => "share of successful operations",
            path => return format!("The metric {path}"),
        };
        format!("The {words}")
    }

    /// A value of this metric: `400 ms`, `55%`.
    pub fn with_unit(&self, value: f64) -> String {
        if self.path == ["availability", "ok-fraction"] {
            // Without rounding, 0.55 would be 55.00000000000001%.
            format!("{}%", (value * 1e8).round() / 1e6)
        } else if self.path == LONGEST_OUTAGE {
            format!("{} s", value / 1e3)
        } else if self.is_latency() {
            format!("{value} ms")
        } else {
            value.to_string()
        }
    }

    /// Whether it is a time, in milliseconds.
    fn is_duration(&self) -> bool {
        self.is_latency() || self.path == LONGEST_OUTAGE
    }

    /// Whether it is a latency, which a slow machine distorts.
    pub fn is_latency(&self) -> bool {
        self.path.iter().any(|part| part.contains("latenc"))
    }

    /// Rejects names that no run has. Names within a workload's own results can be checked only
    /// after the run.
    fn check(path: &[&str]) -> Result<(), String> {
        let one_of = |part: &str, known: &[&str]| {
            if known.contains(&part) {
                Ok(())
            } else {
                Err(format!("{part:?} is not one of {}", known.join(", ")))
            }
        };
        match path {
            [] | [""] => Err("its name is missing".to_owned()),
            path if path.contains(&"") => Err("a part of its name is empty".to_owned()),
            ["latency", rest @ ..] => match rest {
                [quantile] => one_of(quantile, &LATENCY_QUANTILES),
                _ => Err(format!("latency has {}", LATENCY_QUANTILES.join(", "))),
            },
            ["stable-latency", rest @ ..] => match rest {
                [part] if quantile(part).is_some() => Ok(()),
                _ => Err("stable-latency has quantiles such as p50, p95, p99 and max".to_owned()),
            },
            ["net", rest @ ..] => match rest {
                ["services", count] => one_of(count, &SERVICE_MESSAGES[2..]),
                [links, count] => {
                    one_of(links, &["all", "clients", "servers", "services"])?;
                    let counts = if *links == "clients" {
                        &MESSAGE_COUNTS[..3]
                    } else {
                        &MESSAGE_COUNTS[..]
                    };
                    one_of(count, counts)
                }
                _ => Err("net has metrics such as net.servers.msgs-per-op".to_owned()),
            },
            ["stats", "by-f", _, count] => one_of(count, &OPERATION_COUNTS),
            ["stats", count] => one_of(count, &OPERATION_COUNTS),
            ["stats", ..] => Err("stats has metrics such as stats.ok-count".to_owned()),
            ["availability", rest @ ..] => match rest {
                ["ok-fraction" | "longest-outage"] => Ok(()),
                _ => Err("availability has the metrics availability.ok-fraction and \
                    availability.longest-outage"
                    .to_owned()),
            },
            ["workload", _, ..] | ["warnings", _] => Ok(()),
            ["warnings", ..] => {
                Err("warnings has metrics such as warnings.no-replication".to_owned())
            }
            [first, ..] => one_of(
                first,
                &[
                    "availability",
                    "latency",
                    "net",
                    "stable-latency",
                    "stats",
                    "warnings",
                    "workload",
                ],
            ),
        }
    }
}

impl FromStr for Figure {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts: Vec<&str> = text.trim_start_matches(':').split('.').collect();
        Self::check(&parts)?;
        let path = match parts.as_slice() {
            ["stable-latency", rest @ ..] => [&["workload", "stable-latencies"], rest].concat(),
            _ => parts,
        };
        Ok(Self { path: path.into_iter().map(str::to_owned).collect() })
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.path.join("."))
    }
}

/// The quantile that a part of a path names: `p50` is 0.5, `p5` 0.05, `p999` 0.999, `p100` and
/// `max` 1.
pub fn quantile(part: &str) -> Option<f64> {
    if part == "max" {
        return Some(1.0);
    }
    let digits = part.strip_prefix('p')?;
    if digits.is_empty() || !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    match (digits, digits.len()) {
        ("100", _) => Some(1.0),
        (_, 1) => format!("0.0{digits}").parse().ok(),
        _ => format!("0.{digits}").parse().ok(),
    }
}

impl FromStr for Expectation {
    type Err = ExpectationError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let compact: String = text.chars().filter(|character| !character.is_whitespace()).collect();
        let Some(index) = compact.find(['<', '>', '=', '≤', '≥']) else {
            return Err(ExpectationError::NoComparison { text: text.to_owned() });
        };
        let (figure, rest) = compact.split_at(index);
        let (sign, comparison) = COMPARISONS
            .iter()
            .find(|(sign, _)| rest.starts_with(sign))
            .expect("one of the signs was found here");
        let bound = rest[sign.len()..].trim_start_matches('=');
        let figure: Figure = figure
            .parse()
            .map_err(|reason| ExpectationError::Figure { text: text.to_owned(), reason })?;
        let bound =
            parse_bound(bound, figure.is_duration()).ok_or_else(|| ExpectationError::Bound {
                text: text.to_owned(),
                bound: bound.to_owned(),
                expected: if figure.is_duration() {
                    "a number of milliseconds, or a time such as 2s"
                } else {
                    "a number"
                },
            })?;
        Ok(Self { text: compact, figure, comparison: *comparison, bound })
    }
}

impl TryFrom<String> for Expectation {
    type Error = ExpectationError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Expectation> for String {
    fn from(expectation: Expectation) -> Self {
        expectation.text
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

/// Latencies are in milliseconds unless they have a unit.
fn parse_bound(text: &str, is_duration: bool) -> Option<f64> {
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite());
    let time = Span::with_default_unit(text, "").filter(|_| is_duration);
    number.or_else(|| time.map(|Span(time)| time.as_nanos() as f64 / 1e6))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_read_as_people_write_them() {
        for (part, expected) in [
            ("p50", 0.5),
            ("p5", 0.05),
            ("p05", 0.05),
            ("p95", 0.95),
            ("p99", 0.99),
            ("p999", 0.999),
        ] {
            assert_eq!(quantile(part), Some(expected), "{part}");
        }
        assert_eq!(
            (quantile("p100"), quantile("max"), quantile("p0")),
            (Some(1.0), Some(1.0), Some(0.0))
        );
        for wrong in ["p", "pmax", "p5.0", "50", "p-5"] {
            assert_eq!(quantile(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn an_invalid_comparison_is_refused_with_an_example() {
        for wrong in [
            "net",
            "<5",
            "a..b<5",
            "net.all.msgs-per-op<many",
            "net.all.msgs-per-op<20ms",
            "latency.p50<1x",
        ] {
            let error = wrong.parse::<Expectation>().expect_err(wrong).to_string();
            assert!(error.contains("stable-latency.p50<400ms"), "{error}");
        }
    }

    #[test]
    fn an_unknown_metric_is_refused_before_the_run() {
        for wrong in [
            "net.server.msgs-per-op<1",
            "net.servers.messages<1",
            "net.clients.msgs-per-op<1",
            "latencies.p50<1",
            "latency.p90<1",
            "stable-latency.median<1",
            "stats.ok<1",
            "availability<1",
            "msgs-per-op<1",
        ] {
            let error = wrong.parse::<Expectation>().expect_err(wrong);
            assert!(matches!(error, ExpectationError::Figure { .. }), "{wrong}: {error}");
        }
        for right in ["stats.by-f.echo.ok-count>1", "workload.lost-count=0", ":net.all.msg-count>1"]
        {
            right.parse::<Expectation>().expect(right);
        }
    }
}
