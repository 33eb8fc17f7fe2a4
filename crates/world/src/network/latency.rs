//! The latency of messages.

use std::time::Duration;

use glomers_node::Random;
use serde::{Deserialize, Serialize};

/// The latency of the links between nodes and services. Links to and from clients have none:
/// latency there hides anomalies.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// The mean, in milliseconds. At zero, messages are not queued.
    pub mean_ms: f64,
    /// The distribution of latencies around the mean.
    pub distribution: LatencyDistribution,
}

/// The distribution of latencies around their mean.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LatencyDistribution {
    /// Always the mean.
    Constant,
    /// Uniform between zero and twice the mean.
    Uniform,
    /// Exponential: mostly short, occasionally very long.
    Exponential,
    /// Up to the mean, except for one message in a hundred, which takes up to
    /// [`Latency::LONG_TAIL`] times the mean.
    #[serde(rename = "long-tail")]
    LongTail,
}

impl Latency {
    /// The longest latency of [`LatencyDistribution::LongTail`], as a multiple of the mean.
    pub const LONG_TAIL: f64 = 100.0;

    /// No latency at all.
    pub const NONE: Self = Self { mean_ms: 0.0, distribution: LatencyDistribution::Constant };

    /// Always this many milliseconds.
    pub const fn constant_ms(mean_ms: f64) -> Self {
        Self { mean_ms, distribution: LatencyDistribution::Constant }
    }

    /// Samples one message's latency. Consumes one random number even if the distribution is
    /// constant, so that changing the distribution doesn't shift the rest of the stream. Consumes
    /// none if there is no latency.
    pub fn sample(&self, random: &mut Random) -> Duration {
        if self.is_none() {
            return Duration::ZERO;
        }
        let latency_ms = match self.distribution {
            LatencyDistribution::Constant => {
                random.next_u64();
                self.mean_ms
            }
            LatencyDistribution::Uniform => 2.0 * self.mean_ms * random.f64(),
            LatencyDistribution::Exponential => random.exponential(self.mean_ms),
            LatencyDistribution::LongTail => {
                // The integer part selects the stragglers, and the fractional part is uniform in
                // either case.
                let draw = Self::LONG_TAIL * random.f64();
                let bound_ms =
                    if draw < 1.0 { Self::LONG_TAIL * self.mean_ms } else { self.mean_ms };
                bound_ms * draw.fract()
            }
        };
        // The cast saturates, so a NaN or huge latency never panics.
        Duration::from_nanos((latency_ms * 1e6) as u64)
    }

    /// Whether the latency is always zero.
    pub fn is_none(&self) -> bool {
        self.mean_ms <= 0.0
    }
}

impl Default for Latency {
    fn default() -> Self {
        Self::NONE
    }
}

#[cfg(test)]
mod tests {
    use glomers_node::Random;

    use super::{Latency, LatencyDistribution};

    /// The mean and the maximum.
    fn mean_of_samples_ms(distribution: LatencyDistribution) -> (f64, f64) {
        let latency = Latency { mean_ms: 100.0, distribution };
        let mut random = Random::derive(7, "network");
        let draws: Vec<f64> =
            (0..500_000).map(|_| latency.sample(&mut random).as_secs_f64() * 1e3).collect();
        let mean = draws.iter().sum::<f64>() / draws.len() as f64;
        (mean, draws.iter().copied().fold(0.0, f64::max))
    }

    #[test]
    fn every_distribution_keeps_its_mean() {
        use LatencyDistribution::{Constant, Exponential, LongTail, Uniform};
        for distribution in [Constant, Uniform, Exponential, LongTail] {
            let (mean_ms, _) = mean_of_samples_ms(distribution);
            assert!((mean_ms - 100.0).abs() < 3.0, "{distribution:?} has mean {mean_ms}");
        }
    }

    #[test]
    fn uniform_ends_at_twice_the_mean_and_exponential_does_not() {
        assert!(mean_of_samples_ms(LatencyDistribution::Uniform).1 <= 200.0);
        assert!(mean_of_samples_ms(LatencyDistribution::Exponential).1 > 500.0);
    }

    #[test]
    fn the_long_tail_ends_at_a_hundred_times_the_mean() {
        let (_, longest_ms) = mean_of_samples_ms(LatencyDistribution::LongTail);
        assert!((9_900.0..=10_000.0).contains(&longest_ms), "{longest_ms}");
    }
}
