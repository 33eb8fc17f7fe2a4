//! The network rules that only the nemesis needs.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Random;
use glomers_plan::script::NthMessage;
use glomers_text::span::Span;
use glomers_world::{DropReason, Packet, Rule, Verdict};

/// Delays one message, or drops it if there is no delay.
pub(super) struct OneMessage {
    pub(super) message: NthMessage,
    pub(super) delay: Option<Duration>,
    /// How many messages have been sent on the link.
    pub(super) sent: u64,
}

impl Rule for OneMessage {
    fn name(&self) -> &'static str {
        "one message"
    }

    fn description(&self) -> String {
        let NthMessage { src, dest, .. } = &self.message;
        match self.delay {
            Some(delay) => format!("a message from {src} to {dest} is delayed by {}", Span(delay)),
            None => format!("a message from {src} to {dest} is lost"),
        }
    }

    fn on_send(&mut self, packet: &Packet<'_>, _random: &mut Random) -> Verdict {
        let NthMessage { src, dest, position } = &self.message;
        if packet.is_segment() || packet.src != src || packet.dest != dest {
            return Verdict::Pass;
        }
        self.sent += 1;
        match self.delay {
            _ if self.sent != *position => Verdict::Pass,
            Some(delay) => Verdict::Delay(delay),
            None => Verdict::Drop(DropReason::Loss),
        }
    }
}

/// Affects no message. It puts a fault of clocks, threads, disks or connections into the journal,
/// from which reports take the descriptions and times of faults.
pub(super) struct Label(pub(super) String);

impl Rule for Label {
    fn name(&self) -> &'static str {
        "label"
    }

    fn description(&self) -> String {
        self.0.clone()
    }
}

/// A rule that records whether it has affected a packet.
pub(super) struct Observed {
    pub(super) rule: Box<dyn Rule>,
    pub(super) has_hit: Rc<Cell<bool>>,
}

impl Observed {
    fn observe(&self, is_hit: bool) {
        self.has_hit.set(self.has_hit.get() || is_hit);
    }
}

impl Rule for Observed {
    fn name(&self) -> &'static str {
        self.rule.name()
    }

    fn description(&self) -> String {
        self.rule.description()
    }

    fn on_send(&mut self, packet: &Packet<'_>, random: &mut Random) -> Verdict {
        let verdict = self.rule.on_send(packet, random);
        self.observe(verdict != Verdict::Pass);
        verdict
    }

    fn on_deliver(&mut self, packet: &Packet<'_>, random: &mut Random) -> Verdict {
        let verdict = self.rule.on_deliver(packet, random);
        self.observe(verdict != Verdict::Pass);
        verdict
    }

    fn holds(&mut self, packet: &Packet<'_>) -> bool {
        let holds = self.rule.holds(packet);
        self.observe(holds);
        holds
    }
}
