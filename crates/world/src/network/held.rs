//! Messages that have arrived and wait, because their host is paused or has not answered init.

use glomers_node::Time;

use super::in_flight::InFlight;
use super::{Arrival, DropReason, Network, Presence, Trace, readiness, weight};
use crate::ids::{HostIndex, HostRole};

impl Network {
    /// Starts holding back a host's messages. Returns false if it is already paused or not alive.
    pub(crate) fn pause(&mut self, host: HostIndex) -> bool {
        let endpoint = self.endpoints.get_mut(host);
        endpoint.is_alive() && !std::mem::replace(&mut endpoint.is_paused, true)
    }

    /// Resumes a paused host; its held messages become due now. Returns false if it is not paused.
    pub(crate) fn resume(&mut self, now: Time, host: HostIndex) -> bool {
        let endpoint = self.endpoints.get_mut(host);
        if !endpoint.is_alive() || !std::mem::replace(&mut endpoint.is_paused, false) {
            return false;
        }
        self.release(now, host);
        true
    }

    pub(crate) fn reserve(&mut self, node: HostIndex, client: HostIndex) {
        self.endpoints.get_mut(node).reserved_for = Some(client);
    }

    pub(crate) fn end_reservation(&mut self, now: Time, node: HostIndex) {
        if self.endpoints.get_mut(node).reserved_for.take().is_some() {
            self.release(now, node);
        }
    }

    /// Marks a host as dead or removed, and drops its held messages.
    pub(crate) fn end(
        &mut self,
        now: Time,
        host: HostIndex,
        presence: Presence,
        trace: &mut impl Trace,
    ) {
        let endpoint = self.endpoints.get_mut(host);
        endpoint.presence = presence;
        endpoint.is_paused = false;
        let held = std::mem::take(&mut endpoint.held);
        self.disconnect_all(now, host, trace);
        for slot in held {
            let InFlight { arrival, body, .. } = self.in_flight.take(slot);
            self.endpoints.get_mut(host).in_flight_bytes -= weight(&body);
            self.recycle(body);
            trace.dropped(now, arrival.number, &DropReason::Unread);
        }
    }

    /// Schedules a host's held messages for now, in order. Those that must still wait are held back
    /// again.
    pub(super) fn release(&mut self, now: Time, host: HostIndex) {
        let endpoint = self.endpoints.get_mut(host);
        let held = std::mem::take(&mut endpoint.held);
        endpoint.released_count += held.len();
        for slot in held {
            self.arrivals.plan(now, slot);
        }
    }

    /// Whether a message that has arrived must wait at its host.
    pub(super) fn must_wait(&self, arrival: &Arrival, body: &str) -> bool {
        let (src, dest) = (self.endpoints.get(arrival.src), self.endpoints.get(arrival.dest));
        let is_from_peer =
            (src.role == HostRole::Node && src.id != dest.id) || self.is_announcer(src.host);
        dest.is_paused
            || dest.is_reserved_against(src)
            || (!dest.is_ready && is_from_peer && !readiness::is_reply(body))
    }

    /// Holds back an arrived message, or drops it if too much is held already. That overflow is not
    /// blamed on a node.
    pub(super) fn hold(
        &mut self,
        now: Time,
        arrival: Arrival,
        body: String,
        trace: &mut impl Trace,
    ) {
        let held_bytes = self.endpoints.get(arrival.dest).in_flight_bytes;
        let is_too_much = held_bytes + weight(&body) > self.options.in_flight_limit_bytes;
        if is_too_much && !self.is_announcer(arrival.src) {
            self.lose(now, &arrival, &DropReason::Overflow, trace);
            return self.recycle(body);
        }
        self.receive(&arrival);
        let endpoint = self.endpoints.get_mut(arrival.dest);
        endpoint.in_flight_bytes += weight(&body);
        let slot = self.in_flight.insert(InFlight { arrival, body, has_arrived: true });
        endpoint.held.push_back(slot);
    }
}
