//! The network: takes messages from hosts, applies latency and rules to each, and returns them when
//! they arrive.
//!
//! It does no I/O, reads no clock and knows no program. Each call passes in the time, arrivals are
//! returned, and every step of every message is reported to a [`Trace`]. The world hands each
//! arrival to its host and reports back whether the host took it.
//!
//! - `endpoint`: the network's view of its hosts.
//! - `message`: a message on its way in and out, and as a [`Trace`] sees it; `in_flight`: the
//!   messages in flight.
//! - `held`: messages that have arrived and wait, because their host is paused or has not answered
//!   init; `readiness`: when a host counts as ready.
//! - `restart`: which messages reach a restarted node.
//! - `parked`: messages that a rule holds on their link.
//! - `link_order`: whether messages between two nodes keep their order; `connections`: how they
//!   keep it.
//! - `order`: the policy that decides how long a message takes, and so the order of arrivals.
//! - `latency`, `rules`: whether and when a message arrives; `drop_reason`: why it was dropped.
//! - `segments`: applies latency and rules to TCP connections and UDP datagrams.
//! - `statistics`: counts of messages and connections.

mod connections;
mod drop_reason;
mod endpoint;
mod held;
mod in_flight;
mod latency;
mod link_order;
mod message;
mod order;
mod parked;
mod readiness;
mod restart;
mod rules;
mod segments;
mod statistics;

#[cfg(test)]
mod tests;

use std::rc::Rc;
use std::time::Duration;

use connections::Connections;
pub use drop_reason::DropReason;
use endpoint::Endpoints;
pub(crate) use endpoint::{Endpoint, EndpointKind, Presence};
use glomers_node::{NodeId, Random, Time};
use in_flight::{InFlight, InFlightStore};
pub use latency::{Latency, LatencyDistribution};
pub use link_order::LinkOrder;
pub(crate) use message::{Addressee, Arrival, Message, Outgoing, Sent, Trace};
use order::ActiveOrder;
pub(crate) use order::MIN_SEGMENT_LATENCY;
pub use order::{DelayBounds, DeliveryOrder, LinkDelay, Scheduler, Waiting};
use parked::Parked;
pub(crate) use rules::Decision;
use rules::Rules;
pub use rules::{
    Duplication, Flakiness, Hold, Links, Loss, Packet, Partition, Reordering, Rule, RuleId,
    Slowness, Verdict,
};
pub(crate) use segments::{Passage, Route};
pub use statistics::{ConnectionStatistics, MessageCounts, NetworkStatistics};

use crate::ids::{HostIndex, HostRole};
use crate::schedule::{Due, PlanningOrder, Schedule};

/// The hosts' names and the messages between them.
#[derive(Debug)]
pub(crate) struct Network {
    options: NetworkOptions,
    endpoints: Endpoints,
    /// The slots of the messages in flight, ordered by due time.
    arrivals: Schedule<u32>,
    order: ActiveOrder,
    in_flight: InFlightStore,
    connections: Connections,
    rules: Rules,
    parked: Parked,
    statistics: NetworkStatistics,
    next_message: u64,
    latency_random: Random,
    scheduling_random: Random,
    /// The latencies on the connections of clients, which a [`DeliveryOrder`] never replaces.
    client_random: Random,
}

/// The options of a network.
#[derive(Debug, Clone)]
pub(crate) struct NetworkOptions {
    pub(crate) seed: u64,
    /// The latency of links that involve no client.
    pub(crate) latency: Latency,
    pub(crate) links: LinkOrder,
    /// A local host takes up to this long to notice a message.
    pub(crate) max_scheduling_delay: Duration,
    /// Whether a message without delay arrives as it is sent. Otherwise every arrival is a separate
    /// event.
    pub(crate) arrives_at_once: bool,
    /// If more bytes than this are in flight to one host, further messages to it are dropped.
    pub(crate) in_flight_limit_bytes: usize,
}

impl Network {
    pub(crate) fn new(options: NetworkOptions, order: PlanningOrder) -> Self {
        Self {
            endpoints: Endpoints::default(),
            arrivals: Schedule::new(order),
            order: ActiveOrder::default(),
            in_flight: InFlightStore::default(),
            connections: Connections::default(),
            rules: Rules::default(),
            parked: Parked::default(),
            statistics: NetworkStatistics::default(),
            next_message: 0,
            latency_random: Random::derive(options.seed, "network"),
            scheduling_random: Random::derive(options.seed, "scheduling"),
            client_random: Random::derive(options.seed, "connections of clients"),
            options,
        }
    }

    /// Adds a host, which is alive. It takes its name over from an earlier host. `is_ready` says
    /// whether it needs no init message.
    pub(crate) fn add(
        &mut self,
        id: NodeId,
        role: HostRole,
        kind: EndpointKind,
        is_ready: bool,
    ) -> HostIndex {
        self.endpoints.add(id, role, kind, is_ready)
    }

    pub(crate) fn endpoint(&self, host: HostIndex) -> &Endpoint {
        self.endpoints.get(host)
    }

    /// The sender that a message's receiver sees.
    pub(crate) fn src_name<'a>(&'a self, arrival: &'a Arrival) -> &'a str {
        arrival.claimed_src.as_deref().unwrap_or_else(|| self.endpoint(arrival.src).name().as_str())
    }

    /// The newest host of that name, dead or alive.
    pub(crate) fn find(&self, name: &str) -> Option<HostIndex> {
        self.endpoints.find(name)
    }

    /// Makes a host receive the messages for `alias`, and send its own under that name.
    pub(crate) fn set_alias(&mut self, host: HostIndex, alias: NodeId) {
        self.endpoints.set_alias(host, alias);
    }

    /// How many hosts of that name there were.
    pub(crate) fn count_named(&self, id: &NodeId) -> usize {
        self.endpoints.count_named(id)
    }

    pub(crate) fn statistics(&self) -> NetworkStatistics {
        self.statistics
    }

    /// The number of messages in flight, including those that wait for a host that is paused or not
    /// ready.
    pub(crate) fn in_flight_count(&self) -> usize {
        self.in_flight.count()
    }

    pub(crate) fn install_rule(&mut self, rule: Box<dyn Rule>) -> RuleId {
        self.rules.install(rule, self.options.seed)
    }

    /// Gives all later messages the latency that most have under a long tail.
    pub(crate) fn end_long_tail(&mut self) {
        let Latency { mean_ms, distribution } = &mut self.options.latency;
        if *distribution == LatencyDistribution::LongTail {
            (*mean_ms, *distribution) = (*mean_ms / 2.0, LatencyDistribution::Uniform);
        }
    }

    pub(crate) fn exempt_from_faults(&mut self, message: u64) {
        self.rules.exempt(message);
    }

    /// Removes a rule, and returns whether it existed.
    pub(crate) fn remove_rule(&mut self, rule: RuleId) -> bool {
        self.rules.remove(rule)
    }

    /// Takes a message from a host.
    pub(crate) fn send(
        &mut self,
        now: Time,
        outgoing: Outgoing<'_>,
        trace: &mut impl Trace,
    ) -> Sent {
        let Outgoing { src, claimed_src, dest: dest_name, requester, body, sent } = outgoing;
        let number = self.next_message;
        self.next_message += 1;
        let found =
            self.endpoints.find_receiver(dest_name).map(|dest| self.reply_target(dest, requester));
        let src_endpoint = self.endpoints.get(src);
        let addressee = match found {
            Some(dest) => Addressee::Host(self.endpoints.get(dest)),
            None => Addressee::Unknown(dest_name),
        };
        trace.sent(now, &Message { number, src: src_endpoint, claimed_src, dest: addressee, body });
        let Some(dest) = found else {
            trace.dropped(now, number, &DropReason::UnknownDestination);
            return Sent::UnknownDestination;
        };
        let dest_endpoint = self.endpoints.get(dest);
        if dest_endpoint.presence == Presence::Removed {
            trace.dropped(now, number, &DropReason::RemovedHost);
            return Sent::Accepted;
        }
        let (src_role, dest_role) = (src_endpoint.role, dest_endpoint.role);
        let is_to_peer = dest_role == HostRole::Node && dest != src;
        if !src_endpoint.is_ready && (is_to_peer || readiness::is_init_ok(body)) {
            self.endpoints.get_mut(src).is_ready = true;
            self.release(now, src);
        }
        self.statistics.count_sent(src_role, dest_role);
        let connection = self.connect(now, src, dest, trace);
        let (claimed_src, sent) = (claimed_src.map(Rc::from), sent.cloned());
        let arrival = Arrival { number, src, claimed_src, dest, connection, sent };
        let transit = self.transit(now, src, dest);
        let mut delay = Duration::ZERO;
        if !self.rules.is_empty() {
            let mut decision = self.rules.on_send(&packet(&self.endpoints, &arrival, body, now));
            if connection.is_some() {
                decision = decision.by_connection();
            }
            if let Some(reason) = decision.dropped {
                self.lose(now, &arrival, &reason, trace);
                return Sent::Accepted;
            }
            delay = decision.delay;
            for later in decision.copies {
                self.plan(now, delay + transit.latency() + later, arrival.clone(), body, trace);
            }
        }
        // On a connection, an immediate arrival might overtake another message that is due now.
        if delay.is_zero()
            && transit.latency().is_zero()
            && connection.is_none()
            && self.can_arrive_at_once(src, dest)
        {
            return self
                .judge_arrival(now, arrival, body, trace)
                .map_or(Sent::Accepted, Sent::Arrived);
        }
        self.start(now, transit, delay, arrival, body, trace);
        Sent::Accepted
    }

    /// When the next message is due.
    pub(crate) fn next_due(&self) -> Option<Due> {
        [self.arrivals.next_due(), self.next_open()].into_iter().flatten().min()
    }

    /// Takes the message that is due next, which is now. Returns it with its body if it arrives;
    /// give the body back with [`recycle`](Self::recycle).
    pub(crate) fn arrive(
        &mut self,
        now: Time,
        trace: &mut impl Trace,
    ) -> Option<(Arrival, String)> {
        let slot = self.pop(now)?;
        if let Some(until) = self.must_wait_until(now, slot) {
            self.arrivals.plan(until, slot);
            return None;
        }
        let was_parked = self.parked.take_released(slot);
        let InFlight { arrival, body, has_arrived } = self.in_flight.take(slot);
        self.endpoints.get_mut(arrival.dest).in_flight_bytes -= weight(&body);
        let arrived = if has_arrived {
            self.endpoints.get_mut(arrival.dest).released_count -= 1;
            self.find_receiver(now, arrival, DropReason::Unread, trace)
        } else if !self.is_connected(&arrival) {
            trace.dropped(now, arrival.number, &DropReason::Disconnected);
            None
        } else {
            let dest = self.current_receiver(&arrival);
            let arrival = Arrival { dest, ..arrival };
            if was_parked {
                self.find_receiver(now, arrival, DropReason::DeadHost, trace)
            } else {
                self.judge_arrival(now, arrival, &body, trace)
            }
        };
        let Some(arrival) = arrived else {
            self.recycle(body);
            return None;
        };
        if self.must_wait(&arrival, &body) {
            self.hold(now, arrival, body, trace);
            return None;
        }
        self.receive(&arrival);
        Some((arrival, body))
    }

    /// Keeps the memory of a body for a later message.
    pub(crate) fn recycle(&mut self, body: String) {
        self.in_flight.recycle(body);
    }

    /// Records that a host took a message: a core was stepped with it, or it was written to a
    /// process's pipe.
    pub(crate) fn delivered(
        &mut self,
        now: Time,
        arrival: &Arrival,
        body: &str,
        trace: &mut impl Trace,
    ) {
        let (src, dest) = (self.endpoints.get(arrival.src), self.endpoints.get(arrival.dest));
        self.statistics.count_received(src.role, dest.role);
        let (claimed_src, dest) = (arrival.claimed_src.as_deref(), Addressee::Host(dest));
        trace.delivered(now, &Message { number: arrival.number, src, claimed_src, dest, body });
    }

    /// Records that a delivered message was lost after all: the host ended before its program had
    /// read it.
    pub(crate) fn lost_unread(
        &mut self,
        now: Time,
        arrival: &Arrival,
        reason: &DropReason,
        trace: &mut impl Trace,
    ) {
        let (src, dest) = (self.endpoints.get(arrival.src), self.endpoints.get(arrival.dest));
        self.statistics.uncount_received(src.role, dest.role);
        trace.dropped(now, arrival.number, reason);
    }

    /// Applies the rules, and checks that the receiver is alive. Returns the arrival if it passes
    /// both.
    fn judge_arrival(
        &mut self,
        now: Time,
        arrival: Arrival,
        body: &str,
        trace: &mut impl Trace,
    ) -> Option<Arrival> {
        // Fault rules do not apply to the network's own notices.
        if !self.rules.is_empty() && !self.is_announcer(arrival.src) {
            if let Some(rule) = self.holder(now, &arrival, body) {
                self.park(now, rule, arrival, body, trace);
                return None;
            }
            let packet = packet(&self.endpoints, &arrival, body, now);
            let mut decision = self.rules.on_deliver(&packet);
            if arrival.connection.is_some() {
                // A connection needs both directions: the receiver's acknowledgments travel the
                // other way.
                let (src, src_role, dest, dest_role) =
                    (packet.dest, packet.dest_role, packet.src, packet.src_role);
                let confirmation = Packet { src, src_role, dest, dest_role, ..packet };
                decision = decision.by_connection();
                decision.dropped =
                    decision.dropped.or(self.rules.on_deliver(&confirmation).dropped);
            }
            if let Some(reason) = decision.dropped {
                self.lose(now, &arrival, &reason, trace);
                return None;
            }
            for later in decision.copies {
                self.plan(now, decision.delay + later, arrival.clone(), body, trace);
            }
            if !decision.delay.is_zero() {
                let due = now + decision.delay + self.random_scheduling_delay(arrival.dest);
                self.hold_up(&arrival, due);
                self.plan_for(now, due, arrival, body, trace);
                return None;
            }
        }
        self.find_receiver(now, arrival, DropReason::DeadHost, trace)
    }

    /// Returns the arrival if the receiver is alive. `if_dead` is the drop reason if the receiver
    /// was killed.
    fn find_receiver(
        &mut self,
        now: Time,
        arrival: Arrival,
        if_dead: DropReason,
        trace: &mut impl Trace,
    ) -> Option<Arrival> {
        let reason = match self.endpoints.get(arrival.dest).presence {
            Presence::Alive => return Some(arrival),
            Presence::Dead => if_dead,
            Presence::Removed => DropReason::RemovedHost,
        };
        self.lose(now, &arrival, &reason, trace);
        None
    }

    /// Whether a message can be delivered during its sender's step. A local host must not be
    /// stepped from within another's step, or the two could recurse forever.
    fn can_arrive_at_once(&self, src: HostIndex, dest: HostIndex) -> bool {
        let (src, dest) = (self.endpoints.get(src), self.endpoints.get(dest));
        let may_wait = dest.may_hold()
            || dest.is_reserved_against(src)
            || (!dest.is_ready && src.role == HostRole::Node);
        self.options.arrives_at_once && !(src.is_local() && dest.is_local()) && !may_wait
    }

    /// Schedules a message, unless too many bytes are in flight to that host already.
    fn plan(
        &mut self,
        now: Time,
        delay: Duration,
        arrival: Arrival,
        body: &str,
        trace: &mut impl Trace,
    ) {
        let due = now + delay + self.random_scheduling_delay(arrival.dest);
        let due = self.keep_order(&arrival, due);
        self.plan_for(now, due, arrival, body, trace);
    }

    fn plan_for(
        &mut self,
        now: Time,
        due: Time,
        arrival: Arrival,
        body: &str,
        trace: &mut impl Trace,
    ) {
        if let Some(slot) = self.keep(now, arrival, body, trace) {
            self.arrivals.plan(due, slot);
        }
    }

    /// Stores a message while it is in flight, and returns its slot.
    fn keep(
        &mut self,
        now: Time,
        arrival: Arrival,
        body: &str,
        trace: &mut impl Trace,
    ) -> Option<u32> {
        let endpoint = self.endpoints.get_mut(arrival.dest);
        if endpoint.in_flight_bytes + weight(body) > self.options.in_flight_limit_bytes {
            self.lose(now, &arrival, &DropReason::Overflow, trace);
            let (src, dest) = (self.endpoints.get(arrival.src), self.endpoints.get(arrival.dest));
            // A host that is suspended or not ready cannot take anything, and no node is to blame.
            if !dest.is_paused && dest.is_ready {
                trace.overflowed(now, src, dest);
            }
            return None;
        }
        endpoint.in_flight_bytes += weight(body);
        let body = self.in_flight.copy(body);
        Some(self.in_flight.insert(InFlight { arrival, body, has_arrived: false }))
    }

    /// How long a local host takes to notice a message.
    fn random_scheduling_delay(&mut self, dest: HostIndex) -> Duration {
        let max_ns =
            u64::try_from(self.options.max_scheduling_delay.as_nanos()).unwrap_or(u64::MAX);
        if max_ns == 0 || !self.endpoints.get(dest).is_local() {
            return Duration::ZERO;
        }
        Duration::from_nanos(self.scheduling_random.below(max_ns.saturating_add(1).max(1)))
    }
}

fn packet<'a>(endpoints: &'a Endpoints, arrival: &Arrival, body: &'a str, now: Time) -> Packet<'a> {
    let (src, dest) = (endpoints.get(arrival.src), endpoints.get(arrival.dest));
    Packet {
        message: arrival.number,
        src: &src.id,
        src_role: src.role,
        dest: &dest.id,
        dest_role: dest.role,
        body,
        now,
    }
}

/// The memory that a message in flight takes, in bytes.
fn weight(body: &str) -> usize {
    const ENTRY_BYTES: usize = 96;
    body.len() + ENTRY_BYTES
}
