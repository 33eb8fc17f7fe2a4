//! Finds the moments to attack among the [rounds and replies](crate::rounds) of the nodes.
//!
//! - A message is *novel* if its sender has not sent its [`Kind`] for a while. Heartbeats are not
//!   novel; a request for votes is, and so is each vote.
//! - A *follow-up* is a request that a node sends in reaction to a reply, early after a novel
//!   round: each step by which a new leader establishes itself. The replies to pipelined requests
//!   count as one step.
//! - Two nodes are *rivals* if a third replies to the same kind of request from both in a row.
//!
//! Each write to a TCP connection counts as a message, of which only the size is known.
//!
//! A wrong inference only makes an attack less effective. It never affects a verdict.

use std::cell::RefCell;
use std::hash::BuildHasher;
use std::rc::Rc;
use std::time::Duration;
use std::{fmt, mem};

use glomers_node::Time;
use glomers_plan::Plan;
use glomers_protocol::{NodeId, RawValue};
use glomers_world::{
    Connection, ConnectionEvent, Datagram, DatagramEvent, MessageEnd, MessageEvent, Side, World,
};
use rustc_hash::{FxBuildHasher, FxHashMap};
use serde::de::{Deserializer, MapAccess, Visitor};

use crate::rounds::{Exchanges, INSTANT, REACTION, Role};

/// The number of follow-ups that a novel round can have.
const MAX_FOLLOW_UPS: u32 = 4;
/// With fewer types than this, such as `raft` and `raft_ok`, the payload is opaque.
const READABLE: usize = 3;

/// A hash of a message's type and its true flags, such as `granted`. If the types seen so far don't
/// tell messages apart, it includes the approximate size.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(in crate::nemeses) struct Kind(u64);

/// A novel message, a follow-up, or a reply to a rival. Nodes are given by their index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::nemeses) enum Signal {
    Round { node: usize, kind: Kind },
    Reply { src: usize, dest: usize, request: Kind },
    FollowUp { node: usize },
    Rivals { node: usize, first: usize },
}

pub(in crate::nemeses) struct Traffic {
    nodes: Vec<Node>,
    /// After this long, a kind is novel again.
    memory: Duration,
    /// How soon after a request a message without `in_reply_to` counts as its reply.
    reply_time: Duration,
    /// The first few distinct types, hashed.
    types: Vec<u64>,
    in_flight: FxHashMap<Carrier, InFlight>,
    /// How many requests of each kind were sent.
    counts: FxHashMap<Kind, u64>,
    signals: Vec<Signal>,
}

#[derive(Clone, Copy)]
struct InFlight {
    /// `None` for a reply.
    request: Option<Kind>,
    /// When the request was sent: this one, or the one that it answers.
    asked_at: Time,
}

/// What carries a request or a reply: the message or the datagram with this number, or one
/// direction of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Carrier {
    Message(u64),
    Datagram(u64),
    Connection(u64, Side),
}

struct Node {
    id: NodeId,
    /// Its recent share of all requests, with rounds weighted most.
    activity: f64,
    exchanges: Exchanges<Kind>,
    /// The last request that it replied to, and the sender.
    last_reply: Option<(Kind, usize)>,
    follow_ups_left: u32,
    last_follow_up: Option<(Kind, Time)>,
    /// When the last request from each peer was sent.
    asked_at: Vec<Time>,
    /// When it sent the request whose reply arrived last.
    answered: Time,
    /// When it last sent each kind.
    sent: FxHashMap<u64, Time>,
}

impl Traffic {
    /// Watches the messages, connections and datagrams of `world`.
    pub(in crate::nemeses) fn watch(
        plan: &Plan,
        world: &mut World,
        memory: Duration,
    ) -> Rc<RefCell<Self>> {
        let traffic = Rc::new(RefCell::new(Self::new(&plan.nodes, memory)));
        let watched = Rc::clone(&traffic);
        world.watch(move |event| watched.borrow_mut().observe(event));
        let watched = Rc::clone(&traffic);
        world.watch_connections(move |now, connection, event| {
            watched.borrow_mut().observe_connection(now, connection, *event);
        });
        let watched = Rc::clone(&traffic);
        world.watch_datagrams(move |now, datagram, event| {
            watched.borrow_mut().observe_datagram(now, datagram, event);
        });
        traffic
    }

    fn new(ids: &[NodeId], memory: Duration) -> Self {
        let node = |id: &NodeId| Node {
            id: id.clone(),
            activity: 0.0,
            exchanges: Exchanges::new(ids.len()),
            last_reply: None,
            follow_ups_left: 0,
            last_follow_up: None,
            asked_at: vec![Time::ZERO; ids.len()],
            answered: Time::ZERO,
            sent: FxHashMap::default(),
        };
        Self {
            nodes: ids.iter().map(node).collect(),
            memory,
            // A sync may precede each reply, until the protocol turns out to mark its replies.
            reply_time: REACTION,
            types: Vec::new(),
            in_flight: FxHashMap::default(),
            counts: FxHashMap::default(),
            signals: Vec::new(),
        }
    }

    pub(super) fn forget_after(&mut self, memory: Duration) {
        self.memory = memory;
    }

    /// Whether the nodes have sent each other no message of the protocol.
    pub(super) fn has_only_sockets(&self) -> bool {
        self.types.is_empty()
    }

    pub(super) fn has_signals(&self) -> bool {
        !self.signals.is_empty()
    }

    pub(in crate::nemeses) fn take_signals(&mut self) -> Vec<Signal> {
        mem::take(&mut self.signals)
    }

    /// The most active of the eligible nodes, and the peer that it last sent a request to.
    pub(in crate::nemeses) fn coordinator(
        &self,
        is_eligible: impl Fn(usize) -> bool,
    ) -> (usize, usize) {
        let eligible = self.nodes.iter().enumerate().filter(|(index, _)| is_eligible(*index));
        let busiest =
            eligible.max_by(|(_, one), (_, other)| one.activity.total_cmp(&other.activity));
        let index = busiest.map_or(0, |(index, _)| index);
        let next = (index + 1) % self.nodes.len();
        (index, self.nodes[index].exchanges.last_peer().unwrap_or(next))
    }

    /// Whether a node's last follow-up is a frequent kind of request, such as an append, and not a
    /// step of an election. `None` if the messages are opaque.
    pub(super) fn is_routine(&self, node: usize) -> Option<bool> {
        let count = self.counts.get(&self.nodes[node].last_follow_up?.0)?;
        (self.types.len() >= READABLE)
            .then(|| self.counts.values().all(|other| *other <= 4 * count))
    }

    fn observe(&mut self, event: &MessageEvent<'_>) {
        let Some(link) = self.link(event.src, event.dest) else { return };
        let carrier = Carrier::Message(event.message);
        match event.end {
            MessageEnd::Sent => {
                let shape = Shape::of(event.body);
                let kind = self.kind(&shape, event.body.len());
                if shape.is_reply {
                    self.reply_time = INSTANT;
                }
                let reply_time = if shape.is_reply { Duration::MAX } else { self.reply_time };
                self.sent(event.time, link, carrier, kind, reply_time);
            }
            MessageEnd::Delivered => self.delivered(event.time, link, carrier),
        }
    }

    fn observe_connection(&mut self, now: Time, connection: &Connection, event: ConnectionEvent) {
        let (ConnectionEvent::Sent { from, .. } | ConnectionEvent::Delivered { from, .. }) = event
        else {
            return;
        };
        let Some(link) = self.link(connection.host(from), connection.host(from.peer())) else {
            return;
        };
        let carrier = Carrier::Connection(connection.number, from);
        if let ConnectionEvent::Sent { bytes, .. } = event {
            self.sent(now, link, carrier, Kind(size_class(bytes as usize).into()), REACTION);
        } else {
            self.delivered(now, link, carrier);
        }
    }

    fn observe_datagram(&mut self, now: Time, datagram: &Datagram, event: &DatagramEvent) {
        let Some(link) = self.link(&datagram.src, &datagram.dest) else { return };
        let carrier = Carrier::Datagram(datagram.number);
        match event {
            DatagramEvent::Sent => {
                let kind = Kind(size_class(datagram.bytes as usize).into());
                self.sent(now, link, carrier, kind, REACTION);
            }
            DatagramEvent::Delivered => self.delivered(now, link, carrier),
            _ => drop(self.in_flight.remove(&carrier)),
        }
    }

    /// The indexes of a sender and a receiver, if they are two different nodes.
    fn link(&self, src: &NodeId, dest: &NodeId) -> Option<(usize, usize)> {
        let index = |id: &NodeId| self.nodes.iter().position(|node| node.id == *id);
        index(src).zip(index(dest)).filter(|(src, dest)| src != dest)
    }

    fn delivered(&mut self, now: Time, (src, dest): (usize, usize), carrier: Carrier) {
        let (node, message) = (&mut self.nodes[dest], self.in_flight.remove(&carrier));
        node.exchanges.receive(now, src, message.and_then(|it| it.request));
        match message {
            Some(InFlight { request: Some(_), asked_at }) => node.asked_at[src] = asked_at,
            Some(InFlight { request: None, asked_at }) => node.answered = asked_at,
            None => {}
        }
    }

    /// Handles a message, which is a reply if a request from `dest` arrived within `reply_time`.
    fn sent(
        &mut self,
        now: Time,
        (src, dest): (usize, usize),
        carrier: Carrier,
        kind: Kind,
        reply_time: Duration,
    ) {
        let node = &mut self.nodes[src];
        let (is_repeated, is_reaction) =
            match node.exchanges.send(now, dest, kind, Some(reply_time)) {
                Role::Request { is_repeated, is_reaction } => (is_repeated, is_reaction),
                Role::Reply(request) => {
                    let reply = InFlight { request: None, asked_at: node.asked_at[dest] };
                    self.in_flight.entry(carrier).or_insert(reply);
                    if let Some((same, first)) = node.last_reply.replace((request, dest))
                        && same == request
                        && first != dest
                    {
                        self.signals.push(Signal::Rivals { node: src, first });
                    }
                    if self.is_novel(src, hash((kind, request)), now) {
                        self.signals.push(Signal::Reply { src, dest, request });
                    }
                    return;
                }
            };
        // A follow-up needs a reply to the previous one.
        let is_same_step = node.last_follow_up.is_some_and(|(_, at)| node.answered < at);
        if is_reaction && !is_same_step && node.follow_ups_left > 0 {
            node.follow_ups_left -= 1;
            node.last_follow_up = Some((kind, now));
            self.signals.push(Signal::FollowUp { node: src });
        }
        let is_round = is_repeated || self.nodes.len() == 2;
        self.in_flight.insert(carrier, InFlight { request: Some(kind), asked_at: now });
        *self.counts.entry(kind).or_default() += 1;
        self.nodes.iter_mut().for_each(|node| node.activity *= 0.9);
        self.nodes[src].activity += if is_round { 1.0 } else { 0.1 };
        if is_round && self.is_novel(src, kind.0, now) {
            self.nodes[src].follow_ups_left = MAX_FOLLOW_UPS;
            self.signals.push(Signal::Round { node: src, kind });
        }
    }

    fn kind(&mut self, shape: &Shape, size: usize) -> Kind {
        if self.types.len() < READABLE && !self.types.contains(&shape.type_hash) {
            self.types.push(shape.type_hash);
        }
        let size_class = if self.types.len() < READABLE { size_class(size) } else { 0 };
        Kind(hash((shape.type_hash, shape.flags_hash, size_class)))
    }

    fn is_novel(&mut self, node: usize, kind: u64, now: Time) -> bool {
        let before = self.nodes[node].sent.insert(kind, now);
        before.is_none_or(|before| now.since(before) >= self.memory)
    }
}

/// Four classes for each doubling of the size.
fn size_class(size: usize) -> u32 {
    (size as u128 + 1).saturating_pow(4).ilog2()
}

/// Hashes are only compared with each other, so they may differ between platforms.
fn hash(value: impl std::hash::Hash) -> u64 {
    FxBuildHasher.hash_one(value)
}

/// What the top-level fields of a body reveal.
#[derive(Default)]
struct Shape {
    type_hash: u64,
    flags_hash: u64,
    is_reply: bool,
}

impl Shape {
    fn of(body: &str) -> Self {
        serde_json::Deserializer::from_str(body)
            .deserialize_map(Self::default())
            .unwrap_or_default()
    }
}

impl<'de> Visitor<'de> for Shape {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a message body")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut fields: A) -> Result<Self, A::Error> {
        while let Some((name, value)) = fields.next_entry::<&str, &RawValue>()? {
            match (name, value.get()) {
                ("type", text) => self.type_hash = hash(text),
                ("in_reply_to", text) => self.is_reply = text != "null",
                (_, "true") => self.flags_hash = self.flags_hash.wrapping_add(hash(name)),
                _ => {}
            }
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use glomers_plan::numbered_nodes;

    use super::*;

    /// Three nodes, on which each message is delivered as it is sent.
    struct Cluster(Traffic, u64);

    /// How a [`Cluster`] sends a body.
    type Transport = fn(&mut Cluster, u64, usize, &[usize], &str) -> Vec<Signal>;

    impl Cluster {
        fn new() -> Self {
            Self(Traffic::new(&numbered_nodes(3), Duration::from_millis(500)), 0)
        }

        fn write(&mut self, ms: u64, src: usize, dests: &[usize], body: &str) -> Vec<Signal> {
            let (ids, now) = (numbered_nodes(3), Time::ZERO + Duration::from_millis(ms));
            let (from, bytes) = (Side::Initiator, body.len() as u32);
            for dest in dests {
                let (initiator, acceptor) = ((ids[src].clone(), 40_000), (ids[*dest].clone(), 80));
                let connection = Connection::new((3 * src + dest) as u64, initiator, acceptor);
                let sent = ConnectionEvent::Sent { from, bytes, hash: 0 };
                for event in [sent, ConnectionEvent::Delivered { from, bytes }] {
                    self.0.observe_connection(now, &connection, event);
                }
            }
            self.0.take_signals()
        }

        fn send(&mut self, ms: u64, src: usize, dests: &[usize], body: &str) -> Vec<Signal> {
            let (ids, time) = (numbered_nodes(3), Time::ZERO + Duration::from_millis(ms));
            for dest in dests {
                self.1 += 1;
                for end in [MessageEnd::Sent, MessageEnd::Delivered] {
                    let (src, dest, message) = (&ids[src], &ids[*dest], self.1);
                    self.0.observe(&MessageEvent {
                        end,
                        time,
                        message,
                        src,
                        claimed_src: None,
                        dest,
                        body,
                    });
                }
            }
            self.0.take_signals()
        }
    }

    /// Heartbeats of n0, then an election of n1.
    #[track_caller]
    fn check_election(send: Transport, heartbeat: &str, ack: &str, request_vote: &str, vote: &str) {
        let mut cluster = Cluster::new();
        for ms in (0..1000).step_by(100) {
            let signals = [
                send(&mut cluster, ms, 0, &[1, 2], heartbeat),
                send(&mut cluster, ms, 2, &[0], ack),
            ];
            assert_eq!(signals.concat().len(), if ms == 0 { 2 } else { 0 }, "at {ms} ms");
        }
        assert_eq!(cluster.0.coordinator(|_| true).0, 0);
        let [Signal::Round { node: 1, kind }] =
            send(&mut cluster, 1200, 1, &[0, 2], request_vote)[..]
        else {
            panic!("the election is not a novel round")
        };
        let reply = Signal::Reply { src: 2, dest: 1, request: kind };
        assert_eq!(send(&mut cluster, 1201, 2, &[1], vote), [reply]);
        assert_eq!(cluster.0.coordinator(|node| node != 0).0, 1);
    }

    #[test]
    fn an_election_stands_out_from_heartbeats() {
        check_election(
            Cluster::send,
            r#"{"type":"append","msg_id":1}"#,
            r#"{"type":"append_ok","in_reply_to":1}"#,
            r#"{"type":"vote","msg_id":1}"#,
            r#"{"type":"vote_ok","granted":true,"in_reply_to":1}"#,
        );
    }

    #[test]
    fn only_the_first_reactions_to_replies_are_follow_ups() {
        let mut cluster = Cluster::new();
        let (append, ack) = (r#"{"type":"append"}"#, r#"{"type":"append_ok","in_reply_to":1}"#);
        cluster.send(0, 0, &[1, 2], append);
        cluster.send(5, 1, &[0], ack);
        assert_eq!(cluster.send(100, 0, &[1], append), [], "a timer caused this request");
        for step in 0..2 * MAX_FOLLOW_UPS {
            let ms = u64::from(110 + 10 * step);
            cluster.send(ms, 1, &[0], ack);
            let expected = (step < MAX_FOLLOW_UPS).then_some(Signal::FollowUp { node: 0 });
            assert_eq!(cluster.send(ms + 1, 0, &[1], append), expected.as_slice(), "step {step}");
        }
    }

    #[test]
    fn the_replies_to_one_round_cause_one_follow_up() {
        let mut cluster = Cluster::new();
        let (append, ack) = (r#"{"type":"append"}"#, r#"{"type":"append_ok","in_reply_to":1}"#);
        cluster.send(0, 0, &[1, 2], append);
        let follow_ups = [(10, 1), (20, 2), (30, 1)].map(|(ms, peer)| {
            cluster.send(ms, peer, &[0], ack);
            cluster.send(ms + 1, 0, &[peer], append).len()
        });
        assert_eq!(follow_ups, [1, 0, 1]);
    }

    #[test]
    fn sizes_and_times_are_enough() {
        let opaque = |size| format!(r#"{{"type":"raft","data":"{}"}}"#, "x".repeat(size));
        for send in [Cluster::send, Cluster::write] {
            check_election(send, &opaque(90), &opaque(20), &opaque(50), &opaque(20));
        }
    }
}
