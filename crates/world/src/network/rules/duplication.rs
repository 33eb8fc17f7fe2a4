//! Messages that arrive twice.

use std::time::Duration;

use glomers_node::Random;

use super::{Packet, Rule, Verdict, milliseconds, percent};

/// Delivers messages between nodes twice, at random.
#[derive(Debug, Clone, Copy)]
pub struct Duplication {
    /// The probability that a message arrives twice, from 0 to 1.
    pub probability: f64,
    /// The maximum lag of the copy. Lags are uniformly distributed.
    pub lag: Duration,
}

impl Rule for Duplication {
    fn name(&self) -> &'static str {
        "duplication"
    }

    fn description(&self) -> String {
        format!(
            "{} of messages between nodes arrive twice, up to {} apart",
            percent(self.probability),
            milliseconds(self.lag)
        )
    }

    fn on_send(&mut self, packet: &Packet<'_>, random: &mut Random) -> Verdict {
        if packet.is_between_nodes() && random.chance(self.probability) {
            Verdict::Duplicate(self.lag.mul_f64(random.f64()))
        } else {
            Verdict::Pass
        }
    }
}
