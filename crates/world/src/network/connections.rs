//! TCP-like connections between nodes, for ordered links.
//!
//! A fault that would lose a message on an unordered link breaks the connection instead, in both
//! directions at once. Nothing gets through until both ends have noticed; later messages use the
//! next connection. So a node receives a prefix of the messages of one connection, then a prefix of
//! the next, and so on. Within a connection there are no gaps.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_node::Time;
use glomers_protocol::{Disconnected, RawBody};

use super::in_flight::InFlight;
use super::{Addressee, Arrival, DropReason, LinkOrder, Message, Network, Trace, weight};
use crate::ids::{HostIndex, HostRole};

/// How long both ends take to notice that a connection has broken.
const DETECTION: Duration = Duration::from_millis(100);

/// The connections between all pairs of nodes.
#[derive(Debug, Default)]
pub(super) struct Connections {
    by_ends: BTreeMap<Ends, Connection>,
    /// The sender of disconnect notifications; `None` if nodes are not notified.
    announcer: Option<HostIndex>,
}

/// The first host of each of the two names, in ascending order.
type Ends = [HostIndex; 2];

/// The newest connection between two nodes.
#[derive(Debug, Default)]
struct Connection {
    /// The number of earlier connections between them.
    number: u64,
    /// When both ends will have noticed that it has broken.
    noticed_at: Option<Time>,
    ends: [End; 2],
}

/// The state of one end of a connection.
#[derive(Debug, Default)]
struct End {
    /// Whether this end has sent or received anything. Only then is it notified of a break.
    is_in_use: bool,
    /// The latest due time of any message to this end. Later messages never arrive before it.
    latest_due: Time,
    /// The message to this end that a rule delays at delivery, and until when. Later messages wait
    /// behind it.
    held_up: Option<(u64, Time)>,
}

impl Network {
    /// Makes `host` the sender of disconnect notifications.
    pub(crate) fn announce_breaks_as(&mut self, host: HostIndex) {
        self.connections.announcer = Some(host);
    }

    pub(super) fn is_announcer(&self, host: HostIndex) -> bool {
        self.connections.announcer == Some(host)
    }

    /// The number of the connection for a message sent now. `None` if the link has no connections.
    pub(super) fn connect(
        &mut self,
        now: Time,
        src: HostIndex,
        dest: HostIndex,
        trace: &mut impl Trace,
    ) -> Option<u64> {
        let (src, dest) = (self.endpoints.get(src), self.endpoints.get(dest));
        let has_connection = self.options.links != LinkOrder::Unordered
            && (src.role, dest.role) == (HostRole::Node, HostRole::Node)
            && src.first != dest.first;
        if !has_connection {
            return None;
        }
        let (ends, [from, _]) = ends(src.first, dest.first);
        let connection = self.connections.by_ends.entry(ends).or_default();
        if connection.noticed_at.is_some_and(|at| at <= now) {
            *connection = Connection { number: connection.number + 1, ..Connection::default() };
        }
        let (number, noticed_at) = (connection.number, connection.noticed_at);
        let was_in_use = std::mem::replace(&mut connection.ends[from].is_in_use, true);
        if let Some(at) = noticed_at.filter(|_| !was_in_use) {
            self.announce(now, at, ends, from, trace);
        }
        Some(number)
    }

    /// Postpones `due` if needed, so that the message overtakes no earlier one on its connection.
    pub(super) fn keep_order(&mut self, arrival: &Arrival, due: Time) -> Time {
        let Some((connection, to)) = self.connection_of(arrival) else { return due };
        let latest_due = &mut connection.ends[to].latest_due;
        *latest_due = due.max(*latest_due);
        *latest_due
    }

    /// Records that a rule has delayed a message at delivery.
    pub(super) fn hold_up(&mut self, arrival: &Arrival, until: Time) {
        if let Some((connection, to)) = self.connection_of(arrival) {
            connection.ends[to].held_up = Some((arrival.number, until));
        }
    }

    /// Until when a due message must wait for others. It may overtake neither messages that were
    /// held back for its receiver nor earlier messages on its connection.
    pub(super) fn must_wait_until(&mut self, now: Time, slot: u32) -> Option<Time> {
        let InFlight { arrival, has_arrived, .. } = self.in_flight.get(slot);
        if *has_arrived {
            return None;
        }
        if self.endpoints.get(self.endpoints.current_host_named(arrival.dest)).released_count > 0 {
            return Some(now);
        }
        arrival.connection?;
        if self.parked.is_behind_released(slot) {
            return Some(now);
        }
        let arrival = arrival.clone();
        let (connection, to) = self.connection_of(&arrival)?;
        let (number, until) = connection.ends[to].held_up?;
        if number == arrival.number {
            connection.ends[to].held_up = None;
            return None;
        }
        Some(until)
    }

    /// Whether a due message gets through: it uses no connection, or its connection is intact.
    pub(super) fn is_connected(&mut self, arrival: &Arrival) -> bool {
        arrival.connection.is_none() || self.connection_of(arrival).is_some()
    }

    /// Marks the receiver's end as in use, so that it is notified if the connection breaks.
    pub(super) fn receive(&mut self, arrival: &Arrival) {
        if let Some((connection, to)) = self.connection_of(arrival) {
            connection.ends[to].is_in_use = true;
        }
    }

    /// Drops a message, or one copy of it, and breaks its connection.
    pub(crate) fn lose(
        &mut self,
        now: Time,
        arrival: &Arrival,
        reason: &DropReason,
        trace: &mut impl Trace,
    ) {
        trace.dropped(now, arrival.number, reason);
        if self.connection_of(arrival).is_some() {
            let (src, dest) = (self.endpoints.get(arrival.src), self.endpoints.get(arrival.dest));
            self.disconnect(now, ends(src.first, dest.first).0, trace);
        }
    }

    /// Breaks all connections of a node that has died.
    pub(super) fn disconnect_all(&mut self, now: Time, host: HostIndex, trace: &mut impl Trace) {
        let first = self.endpoints.get(host).first;
        let of_host: Vec<Ends> =
            self.connections.by_ends.keys().filter(|ends| ends.contains(&first)).copied().collect();
        for ends in of_host {
            if let Some(connection) = self.connections.by_ends.get_mut(&ends) {
                connection.ends[usize::from(ends[1] == first)].is_in_use = false;
            }
            self.disconnect(now, ends, trace);
        }
    }

    fn disconnect(&mut self, now: Time, ends: Ends, trace: &mut impl Trace) {
        let Some(connection) = self.connections.by_ends.get_mut(&ends) else { return };
        if connection.noticed_at.is_some() {
            return;
        }
        let noticed_at = now + DETECTION;
        connection.noticed_at = Some(noticed_at);
        let is_in_use = [connection.ends[0].is_in_use, connection.ends[1].is_in_use];
        for end in (0..2).filter(|end| is_in_use[*end]) {
            self.announce(now, noticed_at, ends, end, trace);
        }
    }

    /// Notifies one end of a connection that it has broken. Messages on the next connection are
    /// sent later, so they arrive after this.
    fn announce(&mut self, now: Time, due: Time, ends: Ends, end: usize, trace: &mut impl Trace) {
        let Some(src) = self.connections.announcer else { return };
        let dest = self.endpoints.current_host_named(ends[end]);
        if !self.endpoints.get(dest).is_alive() {
            return;
        }
        let disconnected = Disconnected { peer: self.endpoints.get(ends[1 - end]).id.clone() };
        let body = RawBody::of(&disconnected).expect("the message is an object").text().to_owned();
        let number = self.next_message;
        self.next_message += 1;
        let (src_endpoint, dest_endpoint) = (self.endpoints.get(src), self.endpoints.get(dest));
        let addressee = Addressee::Host(dest_endpoint);
        trace.sent(
            now,
            &Message { number, src: src_endpoint, claimed_src: None, dest: addressee, body: &body },
        );
        self.statistics.count_sent(src_endpoint.role, dest_endpoint.role);
        self.endpoints.get_mut(dest).in_flight_bytes += weight(&body);
        let arrival =
            Arrival { number, src, claimed_src: None, dest, connection: None, sent: None };
        let slot = self.in_flight.insert(InFlight { arrival, body, has_arrived: false });
        self.arrivals.plan(due, slot);
    }

    /// A message's connection, if still intact, and the index of the receiver's end.
    fn connection_of(&mut self, arrival: &Arrival) -> Option<(&mut Connection, usize)> {
        let number = arrival.connection?;
        let (src, dest) = (self.endpoints.get(arrival.src), self.endpoints.get(arrival.dest));
        let (ends, [_, to]) = ends(src.first, dest.first);
        let connection = self.connections.by_ends.get_mut(&ends)?;
        (connection.number == number && connection.noticed_at.is_none()).then_some((connection, to))
    }
}

/// The ends of the connection between two names, and the indices of the sender and the receiver in
/// them.
fn ends(src: HostIndex, dest: HostIndex) -> (Ends, [usize; 2]) {
    if src < dest { ([src, dest], [0, 1]) } else { ([dest, src], [1, 0]) }
}
