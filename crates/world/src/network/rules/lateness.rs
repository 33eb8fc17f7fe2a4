//! Messages that arrive late.

use std::time::Duration;

use glomers_node::Random;

use super::{Links, Packet, Rule, Verdict, milliseconds, percent};

/// Delays some messages between nodes, so that later ones overtake them.
#[derive(Debug, Clone, Copy)]
pub struct Reordering {
    /// The probability that a message is delayed, from 0 to 1.
    pub probability: f64,
    /// The maximum delay. Delays are uniformly distributed.
    pub delay: Duration,
}

impl Rule for Reordering {
    fn name(&self) -> &'static str {
        "reordering"
    }

    fn description(&self) -> String {
        format!(
            "{} of messages between nodes are delayed by up to {}",
            percent(self.probability),
            milliseconds(self.delay)
        )
    }

    fn on_send(&mut self, packet: &Packet<'_>, random: &mut Random) -> Verdict {
        if packet.is_between_nodes() && random.chance(self.probability) {
            Verdict::Delay(self.delay.mul_f64(random.f64()))
        } else {
            Verdict::Pass
        }
    }
}

/// Makes some links slow. All messages on them get the same delay, so that they keep their order.
#[derive(Debug, Clone)]
pub struct Slowness {
    /// The links that are slow.
    pub links: Links,
    /// How much later messages arrive on them than on others.
    pub delay: Duration,
}

impl Rule for Slowness {
    fn name(&self) -> &'static str {
        "slowness"
    }

    fn description(&self) -> String {
        format!("messages are delayed by {} {}", milliseconds(self.delay), self.links)
    }

    fn on_send(&mut self, packet: &Packet<'_>, _random: &mut Random) -> Verdict {
        if self.links.contain(packet) { Verdict::Delay(self.delay) } else { Verdict::Pass }
    }
}
