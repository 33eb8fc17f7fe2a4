//! Detects messages that multiply, long before the traffic as a whole reaches its limit.
//!
//! *Copies* are messages on one link between nodes that differ only in their `msg_id`. Correct
//! nodes send many, so a link may carry as many in a second as these explain together:
//!
//! - a timer, at one copy per millisecond, which may catch up after a pause;
//! - a steady load, which is everything that the link carried in the previous second;
//! - each client request, and each message of another shape to the sender, at one copy each.
//!
//! That limit applies to the *forwarded* copies of all payloads together. Those are the copies of a
//! payload that a node both receives and sends more often than a retry loop would. A payload that
//! it only sends may also come from one retry loop per client request. No limit applies while the
//! receiver's replies keep up, since a node that polls waits for each reply.
//!
//! Only the payloads of busy links are hashed, so the counts of copies are lower bounds.

use std::hash::{BuildHasher, Hash};

use glomers_node::Time;
use memchr::memmem;
use rustc_hash::{FxBuildHasher, FxHashMap};

const SECOND_MS: u64 = 1_000;
/// The period of the fastest retry loop that each value or request may have.
const RETRY_PERIOD_MS: u64 = 10;
/// With more unanswered messages in one second, a link's sender does not wait for replies.
const MAX_UNANSWERED: u64 = 1_000;
/// Payloads are hashed after this many messages of a link, or to a node, in one second.
const BUSY_COUNT: u64 = 1_000;
/// Bounds the tables of payloads. Further payloads of that second are not counted.
const MAX_PAYLOADS: usize = 1 << 16;
/// Longer bodies of one type all have the same shape.
const MAX_SHAPE_BYTES: usize = 256;

/// The indices of a sender and a receiver.
pub(super) type LinkId = (usize, usize);

/// More copies on a link than were allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Excess {
    pub(super) copies: u64,
    pub(super) limit: u64,
}

/// Counts the copies on all links.
#[derive(Debug, Default)]
pub(super) struct CopyMeter {
    /// The client requests of the whole run.
    requests: u64,
    links: FxHashMap<LinkId, Link>,
    nodes: Vec<Receiver>,
    /// The messages to each node in the whole run by their shape, without replies.
    shapes: FxHashMap<(usize, Shape), u64>,
    /// The copies that were sent in this second, by link and payload.
    sent: FxHashMap<(LinkId, u64), u64>,
    /// The copies that were delivered in this second, by node and payload.
    delivered: FxHashMap<(usize, u64), u64>,
    excess: Option<Excess>,
}

/// The messages of a link, without replies.
#[derive(Debug, Default)]
struct Link {
    in_second: u64,
    in_previous_second: u64,
    /// The replies that came back in this second.
    answered: u64,
    /// The forwarded copies in this second.
    forwarded: u64,
    last_sent: Option<Time>,
    /// The last message before this second.
    last_sent_before: Option<Time>,
}

#[derive(Debug, Clone, Default)]
struct Receiver {
    /// The messages that nodes have sent to it in the whole run, without replies.
    total: u64,
    delivered_in_second: u64,
}

/// Tells an acknowledgment from what it acknowledges, even if both have the same type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Shape {
    type_index: usize,
    /// The length of the body, in which each number counts as one byte.
    length: usize,
}

impl CopyMeter {
    pub(super) fn count_request(&mut self) {
        self.requests += 1;
    }

    pub(super) fn count_reply(&mut self, (src, dest): LinkId) {
        self.links.entry((dest, src)).or_default().answered += 1;
    }

    /// Counts a message that is not a reply.
    pub(super) fn count_sent(&mut self, now: Time, id: LinkId, type_index: usize, body: &str) {
        let (_, dest) = id;
        let shape = Shape::of(type_index, body);
        *self.shapes.entry((dest, shape)).or_default() += 1;
        self.receiver(dest).total += 1;
        let link = self.links.entry(id).or_default();
        link.in_second += 1;
        link.last_sent = Some(now);

        if link.in_second > BUSY_COUNT {
            let excess = self.count_copy(now, id, shape, hash_payload(body));
            self.excess = self.excess.or(excess);
        }
    }

    fn count_copy(&mut self, now: Time, id: LinkId, shape: Shape, payload: u64) -> Option<Excess> {
        let (src, _) = id;
        let link = self.links.get_mut(&id)?;
        let silent_ms = link.last_sent_before.map_or(0, |time| now.since(time).as_millis() as u64);
        let period_ms = silent_ms.max(SECOND_MS);
        let per_loop = period_ms / RETRY_PERIOD_MS;

        let copies = increment(&mut self.sent, (id, payload));
        if copies <= per_loop {
            return None;
        }
        let received = self.delivered.get(&(src, payload)).copied().unwrap_or(0);
        link.forwarded += u64::from(copies <= received);
        let do_replies_keep_up = link.in_second <= link.answered + MAX_UNANSWERED;
        if do_replies_keep_up {
            return None;
        }

        let to_sender = self.nodes.get(src).map_or(0, |node| node.total);
        let of_other_shapes = to_sender - self.shapes.get(&(src, shape)).copied().unwrap_or(0);
        let limit = period_ms + link.in_previous_second + self.requests + of_other_shapes;
        if link.forwarded > limit {
            return Some(Excess { copies: link.forwarded, limit });
        }
        let limit = limit + per_loop * self.requests;
        (copies > limit).then_some(Excess { copies, limit })
    }

    pub(super) fn count_delivered(&mut self, dest: usize, body: &str) {
        let receiver = self.receiver(dest);
        receiver.delivered_in_second += 1;
        if receiver.delivered_in_second > BUSY_COUNT {
            increment(&mut self.delivered, (dest, hash_payload(body)));
        }
    }

    pub(super) fn take_excess(&mut self) -> Option<Excess> {
        self.excess.take()
    }

    pub(super) fn start_second(&mut self) {
        self.sent.clear();
        self.delivered.clear();
        self.nodes.iter_mut().for_each(|node| node.delivered_in_second = 0);
        for link in self.links.values_mut() {
            link.in_previous_second = link.in_second;
            link.last_sent_before = link.last_sent;
            (link.in_second, link.answered, link.forwarded) = (0, 0, 0);
        }
    }

    fn receiver(&mut self, node: usize) -> &mut Receiver {
        if self.nodes.len() <= node {
            self.nodes.resize(node + 1, Receiver::default());
        }
        &mut self.nodes[node]
    }
}

impl Shape {
    fn of(type_index: usize, body: &str) -> Self {
        if body.len() > MAX_SHAPE_BYTES {
            return Self { type_index, length: usize::MAX };
        }
        let pairs = body.bytes().zip(body.bytes().skip(1));
        let further_digits = pairs.filter(|(a, b)| a.is_ascii_digit() & b.is_ascii_digit()).count();
        Self { type_index, length: body.len() - further_digits }
    }
}

/// Returns the new count, or 0 if the table has no room for the key.
fn increment<K: Eq + Hash>(table: &mut FxHashMap<K, u64>, key: K) -> u64 {
    if table.len() >= MAX_PAYLOADS && !table.contains_key(&key) {
        return 0;
    }
    let count = table.entry(key).or_default();
    *count += 1;
    *count
}

/// A hash of a body without the number after its first `msg_id`.
fn hash_payload(body: &str) -> u64 {
    const FIELD: &str = r#""msg_id""#;
    let start = memmem::find(body.as_bytes(), FIELD.as_bytes()).map_or(0, |at| at + FIELD.len());
    let (before, rest) = body.split_at(start);
    let after = rest.trim_start_matches(|it| matches!(it, ':' | ' ' | '0'..='9'));
    FxBuildHasher.hash_one((before, after))
}
