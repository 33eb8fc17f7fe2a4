//! A node's trade-offs between latency, message count and durability.

use std::ffi::OsString;
use std::num::NonZeroU64;
use std::str::FromStr;
use std::time::Duration;

use lexopt::prelude::*;

/// When a broadcast is acknowledged, which decides what the client may rely on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Acknowledge {
    /// As soon as this node holds the value. An acknowledged value is lost if the node dies before
    /// passing it on.
    AtOnce,
    /// When another node holds the value too. It is lost if both die before passing it to a third.
    /// A lone node acknowledges at once.
    Copied,
    /// When the value is on this node's disk, and another node holds it too or can't be reached. A
    /// restarted node recovers every value that its clients gave it.
    Stored,
}

/// A node's trade-offs between latency, message count and durability. All nodes of a cluster have
/// the same settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settings {
    /// The least time between two rounds of a relay. Each round forwards all values that arrived
    /// since the last.
    pub interval: Duration,
    /// When a client gets `broadcast_ok`.
    pub acknowledge: Acknowledge,
    /// The usual round-trip time, plus a margin. A slower network only causes needless resends.
    pub round_trip: Duration,
}

impl Settings {
    /// Values spread at once, and survive a restart of all nodes: challenges 3a to 3d.
    pub const LOW_LATENCY: Self = Self {
        interval: Duration::from_millis(80),
        acknowledge: Acknowledge::Stored,
        round_trip: Duration::from_millis(250),
    };

    /// Values are batched, and acknowledged at once: challenge 3e.
    ///
    /// If a node runs late, its value may miss the relay's next round and take another interval.
    /// The round trip has a margin of 200 ms on the challenge's network, so this is rare even on a
    /// busy machine. The interval is short enough that a value which misses a round seldom takes
    /// two seconds.
    pub const LOW_TRAFFIC: Self = Self {
        interval: Duration::from_millis(1000),
        acknowledge: Acknowledge::AtOnce,
        round_trip: Duration::from_millis(400),
    };

    /// Parses `--profile low-latency|low-traffic` (the former by default), and the options that
    /// override its values: `--interval-ms`, `--acknowledge at-once|copied|stored` and
    /// `--round-trip-ms`.
    ///
    /// # Errors
    /// When an argument is unknown, or its value is missing or invalid.
    ///
    /// ```
    /// use broadcast::{Acknowledge, Settings};
    ///
    /// let settings = Settings::from_arguments(["--profile", "low-traffic", "--interval-ms=450"])?;
    /// assert_eq!(settings.interval.as_millis(), 450);
    /// assert_eq!(settings.acknowledge, Acknowledge::AtOnce);
    /// # Ok::<(), lexopt::Error>(())
    /// ```
    pub fn from_arguments<S: Into<OsString>>(
        arguments: impl IntoIterator<Item = S>,
    ) -> Result<Self, lexopt::Error> {
        let mut parser = lexopt::Parser::from_args(arguments.into_iter().map(Into::into));
        let mut settings = Self::LOW_LATENCY;
        let (mut interval, mut acknowledge, mut round_trip) = (None, None, None);
        while let Some(argument) = parser.next()? {
            match argument {
                Long("profile") => settings = parser.value()?.parse_with(profile)?,
                Long("interval-ms") => interval = Some(parser.value()?.parse_with(milliseconds)?),
                Long("acknowledge") => acknowledge = Some(parser.value()?.parse()?),
                Long("round-trip-ms") => {
                    round_trip = Some(parser.value()?.parse_with(milliseconds)?);
                }
                _ => return Err(argument.unexpected()),
            }
        }
        Ok(Self {
            interval: interval.unwrap_or(settings.interval),
            acknowledge: acknowledge.unwrap_or(settings.acknowledge),
            round_trip: round_trip.unwrap_or(settings.round_trip),
        })
    }

    /// How long an acknowledgement that is not urgent may wait for another message to the same
    /// node.
    pub(crate) fn answer_delay(&self) -> Duration {
        const SHORTEST: Duration = Duration::from_secs(1);
        (2 * self.interval).max(SHORTEST)
    }

    /// How long a relay may take to acknowledge a message.
    pub(crate) fn relay_timeout(&self) -> Duration {
        self.interval + 2 * self.round_trip
    }

    /// How long any other node may take to acknowledge a message.
    pub(crate) fn timeout(&self) -> Duration {
        self.answer_delay() + 2 * self.round_trip
    }
}

fn profile(name: &str) -> Result<Settings, &'static str> {
    match name {
        "low-latency" => Ok(Settings::LOW_LATENCY),
        "low-traffic" => Ok(Settings::LOW_TRAFFIC),
        _ => Err("expected low-latency or low-traffic"),
    }
}

impl FromStr for Acknowledge {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        match name {
            "at-once" => Ok(Self::AtOnce),
            "copied" => Ok(Self::Copied),
            "stored" => Ok(Self::Stored),
            _ => Err("expected at-once, copied or stored"),
        }
    }
}

fn milliseconds(text: &str) -> Result<Duration, &'static str> {
    let ms: NonZeroU64 =
        text.parse().map_err(|_| "expected a positive whole number of milliseconds")?;
    Ok(Duration::from_millis(ms.get()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_profile_is_low_latency() {
        assert_eq!(Settings::from_arguments::<&str>([]).unwrap(), Settings::LOW_LATENCY);
    }

    #[test]
    fn an_option_overrides_the_profile_in_any_position() {
        let settings =
            Settings::from_arguments(["--acknowledge", "copied", "--profile", "low-traffic"])
                .unwrap();
        assert_eq!(settings.acknowledge, Acknowledge::Copied);
        assert_eq!(settings.interval, Settings::LOW_TRAFFIC.interval);
    }

    #[test]
    fn invalid_arguments_are_explained() {
        for (arguments, words) in [
            (&["--speed", "9"][..], &["--speed"][..]),
            (&["9"], &["9"]),
            (&["--acknowledge"], &["--acknowledge", "missing"]),
            (&["--profile", "fast"], &["fast", "low-latency or low-traffic"]),
            (&["--acknowledge", "2"], &["2", "at-once, copied or stored"]),
            (&["--interval-ms", "0"], &["0", "positive whole number of milliseconds"]),
            (&["--interval-ms", "1.5"], &["1.5", "positive whole number"]),
        ] {
            let error = Settings::from_arguments(arguments).unwrap_err().to_string();
            for word in words {
                assert!(error.contains(word), "{error:?} does not say {word:?}");
            }
        }
    }
}
