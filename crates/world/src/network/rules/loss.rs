//! Random message loss.

use glomers_node::Random;

use super::{Links, Packet, Rule, Verdict, percent};
use crate::network::DropReason;

/// Loses messages between nodes at random.
#[derive(Debug, Clone, Copy)]
pub struct Loss {
    /// The probability that a message is lost, from 0 to 1.
    pub probability: f64,
}

impl Rule for Loss {
    fn name(&self) -> &'static str {
        "loss"
    }

    fn description(&self) -> String {
        format!("{} of messages between nodes are lost", percent(self.probability))
    }

    fn on_send(&mut self, packet: &Packet<'_>, random: &mut Random) -> Verdict {
        random_loss(packet.is_between_nodes(), self.probability, random)
    }
}

/// Loses messages on some links at random, as a bad cable does.
#[derive(Debug, Clone)]
pub struct Flakiness {
    /// The links that are flaky.
    pub links: Links,
    /// The probability that a message on them is lost, from 0 to 1.
    pub probability: f64,
}

impl Rule for Flakiness {
    fn name(&self) -> &'static str {
        "flakiness"
    }

    fn description(&self) -> String {
        format!("{} of messages are lost {}", percent(self.probability), self.links)
    }

    fn on_send(&mut self, packet: &Packet<'_>, random: &mut Random) -> Verdict {
        random_loss(self.links.contain(packet), self.probability, random)
    }
}

fn random_loss(is_affected: bool, probability: f64, random: &mut Random) -> Verdict {
    if is_affected && random.chance(probability) {
        Verdict::Drop(DropReason::Loss)
    } else {
        Verdict::Pass
    }
}
