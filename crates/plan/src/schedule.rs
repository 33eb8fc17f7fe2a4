//! The delivery order of messages between nodes, under virtual time.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use glomers_protocol::NodeId;
use glomers_text::span::Span;
use glomers_world::{DeliveryOrder, Latency, LinkDelay};
use serde::{Deserialize, Serialize};

/// How the delivery order of messages between nodes is chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Schedule {
    /// By an independent random delay for each message.
    #[default]
    Random,
    /// By priorities of links, which change at a few points: a few messages are very late. See
    /// [`DeliveryOrder::pct`].
    Pct,
    /// By a random priority per message, which changes when another message overtakes it. See
    /// [`DeliveryOrder::pos`].
    Pos,
}

impl Schedule {
    /// Every schedule with its name.
    pub const ALL: [(&'static str, Self); 3] =
        [("random", Self::Random), ("pct", Self::Pct), ("pos", Self::Pos)];

    /// The schedule that the environment variable `GLOMERS_SCHEDULE` names, for tests. Random if it
    /// is not set.
    ///
    /// # Panics
    /// If the variable names an unknown schedule.
    #[track_caller]
    pub fn from_environment() -> Self {
        std::env::var("GLOMERS_SCHEDULE").map_or(Self::Random, |name| {
            name.parse().unwrap_or_else(|problem| panic!("GLOMERS_SCHEDULE: {problem}"))
        })
    }

    /// The order for a run with this seed and latency.
    pub(crate) fn order(self, seed: u64, latency: Latency) -> DeliveryOrder {
        match self {
            Self::Random => DeliveryOrder::Drawn,
            Self::Pct => DeliveryOrder::pct(seed, latency),
            Self::Pos => DeliveryOrder::pos(seed, latency),
        }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = Self::ALL.iter().find(|(_, schedule)| schedule == self).map(|(name, _)| *name);
        formatter.write_str(name.unwrap_or_default())
    }
}

impl FromStr for Schedule {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::ALL.iter().find(|(name, _)| *name == text).map(|(_, schedule)| *schedule);
        found.ok_or_else(|| format!("there is no schedule {text:?}; expected random, pct or pos"))
    }
}

/// The delay of a link's messages from a given time on, written as `at 1.2s n1 to n2 takes 48ms`.
/// The time is counted from the start of the workload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct PlannedDelay(pub LinkDelay);

impl PlannedDelay {
    /// Whether a line of a replay looks like a delay.
    pub fn looks_like(line: &str) -> bool {
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        words.first() == Some(&"at")
            && words.get(3) == Some(&"to")
            && words.get(5) == Some(&"takes")
    }

    /// The delays of a run, without entries that repeat their link's previous delay.
    pub fn of_run(delays: Vec<LinkDelay>) -> Vec<Self> {
        let mut last = std::collections::BTreeMap::<(NodeId, NodeId), Duration>::new();
        let is_change = |entry: &LinkDelay| {
            last.insert((entry.src.clone(), entry.dest.clone()), entry.delay) != Some(entry.delay)
        };
        delays.into_iter().filter(is_change).map(Self).collect()
    }
}

impl fmt::Display for PlannedDelay {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LinkDelay { at, src, dest, delay } = &self.0;
        write!(formatter, "at {} {src} to {dest} takes {}", Span(*at), Span(*delay))
    }
}

impl FromStr for PlannedDelay {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let words: Vec<&str> = text.split_ascii_whitespace().collect();
        let ["at", at, src, "to", dest, "takes", delay] = words[..] else {
            return Err("expected a delay such as `at 1.2s n1 to n2 takes 48ms`".to_owned());
        };
        let span = |text: &str| match text.parse() {
            Ok(Span(duration)) => Ok(duration),
            Err(expected) => Err(format!("expected {expected}, found {text:?}")),
        };
        Ok(Self(LinkDelay {
            at: span(at)?,
            src: src.into(),
            dest: dest.into(),
            delay: span(delay)?,
        }))
    }
}

impl From<PlannedDelay> for String {
    fn from(delay: PlannedDelay) -> Self {
        delay.to_string()
    }
}

impl TryFrom<String> for PlannedDelay {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_is_read_as_it_was_written() {
        let text = "at 1.200000001s n1 to lin-kv takes 48ms";
        let delay: PlannedDelay = text.parse().expect("it is a delay");
        assert!(PlannedDelay::looks_like(text) && delay.to_string() == text);
        for (wrong, expected) in [
            ("at 1.2s n1 to n2 takes", "expected a delay such as"),
            ("at 1 n1 to n2 takes 3ms", "expected a time with its unit"),
            ("at 1s n1 to n2 takes long", "found \"long\""),
        ] {
            assert!(wrong.parse::<PlannedDelay>().expect_err(wrong).contains(expected));
        }
        assert!(!PlannedDelay::looks_like("at 1s for 2s cut n1 from n2"));
    }
}
