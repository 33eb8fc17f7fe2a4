//! Messages that a rule holds on their link until the rule is removed.

use glomers_node::Time;

use super::{Arrival, Network, RuleId, Trace, packet};

/// The slots of parked messages, in order of arrival.
#[derive(Debug, Default)]
pub(super) struct Parked {
    waiting: Vec<(RuleId, u32)>,
    /// These are due now, and rules no longer apply to them.
    released: Vec<u32>,
}

impl Parked {
    /// Whether this message must wait for released messages, which arrive first.
    pub(super) fn is_behind_released(&self, slot: u32) -> bool {
        !self.released.is_empty() && !self.released.contains(&slot)
    }

    /// Whether the message in this slot was released. Forgets the slot, which will be reused.
    pub(super) fn take_released(&mut self, slot: u32) -> bool {
        let index = self.released.iter().position(|released| *released == slot);
        index.map(|index| self.released.remove(index)).is_some()
    }
}

impl Network {
    /// The rule that holds a due message. On a connection, it waits behind any parked message.
    pub(super) fn holder(&mut self, now: Time, arrival: &Arrival, body: &str) -> Option<RuleId> {
        let link = |arrival: &Arrival| {
            let ends = [arrival.src, arrival.dest].map(|host| self.endpoints.get(host).first);
            arrival.connection.map(|connection| (connection, ends))
        };
        let is_ahead = |slot: u32| {
            link(arrival).is_some_and(|own| Some(own) == link(&self.in_flight.get(slot).arrival))
        };
        let ahead = self.parked.waiting.iter().rfind(|(_, slot)| is_ahead(*slot));
        let ahead = ahead.map(|(rule, _)| *rule);
        ahead.or_else(|| self.rules.holder(&packet(&self.endpoints, arrival, body, now)))
    }

    /// Keeps a message until `rule` is removed.
    pub(super) fn park(
        &mut self,
        now: Time,
        rule: RuleId,
        arrival: Arrival,
        body: &str,
        trace: &mut impl Trace,
    ) {
        let slot = self.keep(now, arrival, body, trace);
        self.parked.waiting.extend(slot.map(|slot| (rule, slot)));
    }

    /// Makes the messages that `rule` has held due now, in order.
    pub(crate) fn unpark(&mut self, now: Time, rule: RuleId) {
        for (_, slot) in self.parked.waiting.extract_if(.., |(holder, _)| *holder == rule) {
            self.parked.released.push(slot);
            self.arrivals.plan(now, slot);
        }
    }
}
