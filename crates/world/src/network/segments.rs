//! Applies the network's latency and rules to the segments of TCP connections, and to UDP
//! datagrams. The caller keeps both, so they don't count as messages.

use std::time::Duration;

use glomers_node::{NodeId, Time};

use super::{Decision, DropReason, Network, Packet, RuleId};
use crate::ids::HostRole;

/// The path of a datagram, or one direction of a connection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Route<'a> {
    pub(crate) src: &'a NodeId,
    pub(crate) dest: &'a NodeId,
    /// Rules apply only between two different nodes.
    pub(crate) is_between_nodes: bool,
}

/// What the rules do to a segment that is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Passage {
    Open,
    /// The rules must be asked again after this long.
    Delayed(Duration),
    /// This transmission is lost.
    Lost,
    /// Nothing passes until a rule is removed.
    Cut,
}

impl<'a> Route<'a> {
    pub(crate) fn reversed(self) -> Self {
        Self { src: self.dest, dest: self.src, ..self }
    }

    fn packet(self, now: Time) -> Packet<'a> {
        let Self { src, dest, .. } = self;
        let (src_role, dest_role) = (HostRole::Node, HostRole::Node);
        Packet { message: Packet::SEGMENT, src, src_role, dest, dest_role, body: "{}", now }
    }
}

impl Network {
    /// How long a segment that is sent now takes; `None` if it is lost. TCP discards duplicates,
    /// so the copies that rules make have no effect.
    pub(crate) fn transmit_segment(&mut self, now: Time, route: Route<'_>) -> Option<Duration> {
        let decision = self.transmit(now, route);
        decision.dropped.is_none().then_some(decision.delay)
    }

    /// Applies the rules to a segment or a datagram that is sent now. The delay includes its
    /// latency, and so is never zero.
    pub(crate) fn transmit(&mut self, now: Time, route: Route<'_>) -> Decision {
        let latency = self.segment_latency(now, route);
        let decision = self.has_rules_for(route).then(|| self.rules.on_send(&route.packet(now)));
        let decision = decision.unwrap_or_default();
        Decision { delay: latency.saturating_add(decision.delay), ..decision }
    }

    /// Applies the rules to a segment or a datagram that is due.
    pub(crate) fn judge(&mut self, now: Time, route: Route<'_>) -> Decision {
        let decision = self.has_rules_for(route).then(|| self.rules.on_deliver(&route.packet(now)));
        decision.unwrap_or_default()
    }

    /// What the rules' decision means for a segment that is due.
    pub(crate) fn passage(&mut self, now: Time, route: Route<'_>) -> Passage {
        let decision = self.judge(now, route);
        match decision.dropped {
            Some(DropReason::Partition) => Passage::Cut,
            Some(_) => Passage::Lost,
            None if decision.delay.is_zero() => Passage::Open,
            None => Passage::Delayed(decision.delay),
        }
    }

    /// Whether a segment that is sent now gets through, for one whose latency does not matter.
    pub(crate) fn lets_through(&mut self, now: Time, route: Route<'_>) -> bool {
        !self.has_rules_for(route)
            || (self.rules.on_send(&route.packet(now)).dropped.is_none()
                && self.rules.on_deliver(&route.packet(now)).dropped.is_none())
    }

    /// The rule that holds a segment or a datagram that is due.
    pub(crate) fn segment_holder(&mut self, now: Time, route: Route<'_>) -> Option<RuleId> {
        self.has_rules_for(route).then(|| self.rules.holder(&route.packet(now)))?
    }

    fn has_rules_for(&self, route: Route<'_>) -> bool {
        route.is_between_nodes && !self.rules.is_empty()
    }
}
