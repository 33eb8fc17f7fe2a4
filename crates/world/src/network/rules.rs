//! Network faults: rules that inspect a packet and return a verdict.
//!
//! - `links`: [`Links`], the links that a rule affects.
//! - `partition`, `loss`, `duplication`, `lateness`, `hold`: the common rules.

mod duplication;
mod hold;
mod lateness;
mod links;
mod loss;
mod partition;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

pub use duplication::Duplication;
use glomers_node::{NodeId, Random, Time};
pub use hold::Hold;
pub use lateness::{Reordering, Slowness};
pub use links::Links;
pub use loss::{Flakiness, Loss};
pub use partition::Partition;

use crate::ids::HostRole;
use crate::network::DropReason;

/// A network fault. Rules see every message between hosts twice: when it is sent and when it is
/// due.
///
/// A rule has its own random stream, derived from the world's seed and its [`name`](Self::name), so
/// installing or removing one fault does not affect the others.
pub trait Rule {
    /// The name of the rule's random stream, such as `loss`. Each installation has a stream of its
    /// own, numbered within the name.
    fn name(&self) -> &'static str;

    /// What the rule does, for the journal and the report: `n1 is cut off from n0 and n2`.
    fn description(&self) -> String;

    /// Looks at a message as it is sent.
    fn on_send(&mut self, _packet: &Packet<'_>, _random: &mut Random) -> Verdict {
        Verdict::Pass
    }

    /// Looks at a message as it is due, just before its receiver sees it.
    fn on_deliver(&mut self, _packet: &Packet<'_>, _random: &mut Random) -> Verdict {
        Verdict::Pass
    }

    /// Whether a message that is due waits until this rule is removed. No rule applies to a held
    /// message again.
    fn holds(&mut self, _packet: &Packet<'_>) -> bool {
        false
    }
}

/// What a rule sees of a message.
#[derive(Debug, Clone, Copy)]
pub struct Packet<'a> {
    /// The message's number, the same at its sending and its delivery.
    pub message: u64,
    /// The sender.
    pub src: &'a NodeId,
    /// The sender's role.
    pub src_role: HostRole,
    /// The receiver.
    pub dest: &'a NodeId,
    /// The receiver's role.
    pub dest_role: HostRole,
    /// The body's JSON text.
    pub body: &'a str,
    /// The current time.
    pub now: Time,
}

impl Packet<'_> {
    /// The `message` of every segment and datagram.
    pub(crate) const SEGMENT: u64 = u64::MAX;

    /// Whether it is a segment of a TCP connection or a UDP datagram, instead of a message. Neither
    /// has a number, and the body is `{}`. A segment that a partition drops waits until the
    /// partition heals; one that is dropped for another reason is retransmitted.
    pub fn is_segment(&self) -> bool {
        self.message == Self::SEGMENT
    }

    /// Whether both ends are nodes. Faults affect only these links: a client runs next to its node,
    /// and a service never fails.
    pub fn is_between_nodes(&self) -> bool {
        self.src_role == HostRole::Node && self.dest_role == HostRole::Node
    }
}

/// One rule's decision about a packet. The verdicts of several rules combine: a packet that any of
/// them drops is lost, delays add up, and each duplication makes a copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// The rule leaves it alone.
    Pass,
    /// It is lost.
    Drop(DropReason),
    /// It arrives this much later. A rule that returns this for every delivery holds a message
    /// forever.
    Delay(Duration),
    /// It arrives, and a second time this much later.
    Duplicate(Duration),
}

/// Identifies an installed rule, so that it can be removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RuleId(pub(crate) u64);

/// The combined verdicts of all rules on a packet.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Decision {
    /// The reason given by the first rule that drops it.
    pub(crate) dropped: Option<DropReason>,
    /// How much later it arrives.
    pub(crate) delay: Duration,
    /// The delay of each copy, relative to the original.
    pub(crate) copies: Vec<Duration>,
}

impl Decision {
    /// Adapts the decision to a connection, which breaks instead of delivering duplicates.
    pub(crate) fn by_connection(mut self) -> Self {
        if !std::mem::take(&mut self.copies).is_empty() {
            self.dropped.get_or_insert(DropReason::Disconnected);
        }
        self
    }
}

/// The active rules, in the order in which they were installed, each with its own random stream.
#[derive(Default)]
pub(crate) struct Rules {
    installed: Vec<Installed>,
    next_id: u64,
    /// The numbers of the messages that no rule may drop.
    exempt: Vec<u64>,
    /// How many rules of each name there have been: the next one's stream is numbered within its
    /// name.
    count_by_name: BTreeMap<&'static str, u64>,
}

struct Installed {
    id: RuleId,
    rule: Box<dyn Rule>,
    random: Random,
}

impl Rules {
    pub(crate) fn install(&mut self, rule: Box<dyn Rule>, seed: u64) -> RuleId {
        let id = RuleId(self.next_id);
        self.next_id += 1;
        let count = self.count_by_name.entry(rule.name()).or_default();
        let random = Random::derive(seed, &format!("rule/{}/{count}", rule.name()));
        *count += 1;
        self.installed.push(Installed { id, rule, random });
        id
    }

    pub(crate) fn remove(&mut self, id: RuleId) -> bool {
        let count_before = self.installed.len();
        self.installed.retain(|installed| installed.id != id);
        self.installed.len() < count_before
    }

    pub(crate) fn exempt(&mut self, message: u64) {
        self.exempt.push(message);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.installed.is_empty()
    }

    /// The first rule that holds the packet.
    pub(crate) fn holder(&mut self, packet: &Packet<'_>) -> Option<RuleId> {
        self.installed.iter_mut().find_map(|each| each.rule.holds(packet).then_some(each.id))
    }

    pub(crate) fn on_send(&mut self, packet: &Packet<'_>) -> Decision {
        self.judge(packet, |rule, random| rule.on_send(packet, random))
    }

    pub(crate) fn on_deliver(&mut self, packet: &Packet<'_>) -> Decision {
        self.judge(packet, |rule, random| rule.on_deliver(packet, random))
    }

    /// Consults every rule, even after one has dropped the packet, so that a rule's random stream
    /// doesn't depend on the verdicts of others.
    fn judge(
        &mut self,
        packet: &Packet<'_>,
        mut ask: impl FnMut(&mut dyn Rule, &mut Random) -> Verdict,
    ) -> Decision {
        let mut decision = Decision::default();
        for installed in &mut self.installed {
            match ask(installed.rule.as_mut(), &mut installed.random) {
                Verdict::Pass => {}
                Verdict::Drop(reason) => drop(decision.dropped.get_or_insert(reason)),
                Verdict::Delay(longer) => decision.delay = decision.delay.saturating_add(longer),
                Verdict::Duplicate(later) => decision.copies.push(later),
            }
        }
        if self.exempt.contains(&packet.message) {
            decision.dropped = None;
        }
        decision
    }
}

/// A probability as a percentage: `20%`.
fn percent(probability: f64) -> String {
    format!("{}%", (probability * 1e8).round() / 1e6)
}

/// A duration in milliseconds: `200 ms`.
fn milliseconds(duration: Duration) -> String {
    format!("{} ms", duration.as_nanos() as f64 / 1e6)
}

impl fmt::Debug for Rules {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_list()
            .entries(self.installed.iter().map(|installed| installed.rule.description()))
            .finish()
    }
}

#[cfg(test)]
mod tests;
