//! Counts the messages between nodes by type and sender, and detects message storms.
//!
//! In real time, the machine's speed limits nodes that reply to each other forever, and the run
//! still ends. Virtual time advances only after every due message has been handled, so it needs a
//! limit. The limit for one virtual second has three parts:
//!
//! - a fixed part, for heartbeats and periodic gossip, which grows with the number of links;
//! - a part for each client request in that second, for operations that take many round trips;
//! - a reserve that each request adds to and that doesn't expire, for the backlog after a fault.
//!
//! That is hundreds of thousands of messages in a large cluster. `copies` adds a much lower limit
//! for repeated messages, which also applies in real time.

mod copies;

use std::fmt;
use std::time::Duration;

use glomers_node::{NodeId, Time};
use glomers_protocol::message_type;
use glomers_protocol::text::{excerpt, grouped, list};

use self::copies::{CopyMeter, Excess};
use crate::clock::ClockKind;
use crate::ids::HostRole;
use crate::network::{DropReason, Endpoint};

/// The default fixed part is `BASE_PER_S + PER_LINK_PER_S * links`. Gossip with acknowledgments
/// between all nodes every 10 ms takes 200 messages per link.
const BASE_PER_S: u64 = 5_000;
const PER_LINK_PER_S: u64 = 400;
/// Keeps the default within memory in very large clusters.
const MAX_DEFAULT_PER_S: u64 = 1_000_000;
const PER_REQUEST: u64 = 1_000;
/// Flooding one value to all nodes, with acknowledgments, takes 2 messages per link.
const RESERVE_PER_REQUEST_AND_LINK: u64 = 4;

/// Messages of further types are counted together.
const MAX_TYPES: usize = 32;
const TYPE_CHARS: usize = 40;
const OTHER_TYPES: &str = "(other)";
const NO_TYPE: &str = "(no type)";

/// The messages that involve no client, counted exactly. The highest counts come first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Traffic {
    /// The count for each message type. The types are shortened, and escaped for a terminal.
    pub types: Vec<(String, u64)>,
    /// The count for each sending node. Replies of services are not included.
    pub senders: Vec<(NodeId, u64)>,
    /// How many of the messages were sent to a service.
    pub to_services: u64,
}

/// The nodes exceeded the limit on the messages per second, or on repeated messages.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct MessageStorm {
    /// How many messages that involve no client were sent in that second.
    pub message_count: u64,
    /// The limit for that second, including the allowance for client requests.
    pub limit: u64,
    /// The types and senders of those messages.
    pub traffic: Traffic,
    /// The copies on one link, if `limit` refers to those.
    copies: Option<u64>,
}

impl MessageStorm {
    /// What to look for, and how to raise the limit.
    pub fn hint(&self) -> &'static str {
        "look for a node that forwards values it has already seen, replies to a reply, or retries \
         without a delay. The limit is set by --message-limit."
    }
}

impl fmt::Display for MessageStorm {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Traffic { types, senders, to_services } = &self.traffic;
        let verb = if *to_services > 0 { "sent or received" } else { "sent" };
        let types = types.iter().map(|(name, count)| format!("{} `{name}`", grouped(*count)));
        write!(
            formatter,
            "A message storm stopped the run: {} {verb} {} messages within one second ({})",
            list(senders.iter().map(|(node, _)| node), 5),
            grouped(self.message_count),
            list(types, 3),
        )?;
        let limit = grouped(self.limit);
        match self.copies.map(grouped) {
            Some(copies) => write!(
                formatter,
                ". One link carried at least {copies} repeated messages; the limit was {limit}."
            ),
            None => write!(formatter, "; the limit was {limit}."),
        }
    }
}

/// Counts the traffic of a world.
#[derive(Debug, Default)]
pub(crate) struct TrafficMeter {
    /// The fixed part of the limit; `None` for the default.
    messages_per_s: Option<u64>,
    /// Every node so far. A restarted node keeps its entry.
    nodes: Vec<(NodeId, Count)>,
    /// For each node's first host, its index in `nodes`.
    node_of_host: Vec<usize>,
    types: Vec<(String, Count)>,
    to_services: Count,
    second: Second,
    reserve: u64,
    /// `None` unless copies are limited.
    copies: Option<CopyMeter>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Count {
    total: u64,
    in_second: u64,
}

/// The counts of the current second.
#[derive(Debug, Default)]
struct Second {
    start: Time,
    sent: u64,
    dropped: u64,
    requests: u64,
}

impl TrafficMeter {
    pub(crate) fn new(messages_per_s: Option<u64>) -> Self {
        Self { messages_per_s, ..Self::default() }
    }

    pub(crate) fn limit_copies(&mut self) {
        self.copies.get_or_insert_default();
    }

    pub(crate) fn add_host(&mut self, host: &Endpoint) {
        if host.role == HostRole::Node && host.first == host.host {
            self.node_of_host.resize(host.host.slot() + 1, self.nodes.len());
            self.nodes.push((host.id.clone(), Count::default()));
        }
    }

    pub(crate) fn count_sent(&mut self, now: Time, src: &Endpoint, dest: &Endpoint, body: &str) {
        if now.since(self.second.start) >= Duration::from_secs(1) {
            self.start_second(now);
        }
        if src.role == HostRole::Client {
            self.second.requests += 1;
            self.reserve += RESERVE_PER_REQUEST_AND_LINK * self.link_count();
            self.copies.iter_mut().for_each(CopyMeter::count_request);
            return;
        }
        if dest.role == HostRole::Client {
            return;
        }

        let name = message_type(body).unwrap_or(NO_TYPE.into());
        let type_index = self.index_of_type(&name);
        self.second.sent += 1;
        self.types[type_index].1.increment();
        if dest.role == HostRole::Service {
            self.to_services.increment();
        }
        let Some(src) = self.node_index(src) else { return };
        self.nodes[src].1.increment();

        let (Some(dest), Some(copies)) = (self.node_index(dest), &mut self.copies) else { return };
        let is_reply = name.ends_with("_ok") || name == "error";
        if is_reply {
            copies.count_reply((src, dest));
        } else {
            copies.count_sent(now, (src, dest), type_index, body);
        }
    }

    pub(crate) fn count_delivered(&mut self, src: &Endpoint, dest: &Endpoint, body: &str) {
        if src.role == HostRole::Node
            && let Some(dest) = self.node_index(dest)
            && let Some(copies) = &mut self.copies
        {
            copies.count_delivered(dest, body);
        }
    }

    pub(crate) fn count_dropped(&mut self, reason: &DropReason) {
        // An overflow is a consequence of a storm.
        self.second.dropped += u64::from(*reason != DropReason::Overflow);
    }

    /// The traffic of the whole run.
    pub(crate) fn total(&self) -> Traffic {
        self.traffic(|count| count.total)
    }

    /// Returns the storm if the current second has exceeded its limit, and starts a new second.
    pub(crate) fn take_storm(&mut self, now: Time, clock: ClockKind) -> Option<MessageStorm> {
        let total_limit = self.allowance().saturating_add(self.reserve);
        let (limit, copies) = match self.copies.as_mut().and_then(CopyMeter::take_excess) {
            Some(Excess { copies, limit }) => (limit, Some(copies)),
            None if clock == ClockKind::Virtual && self.usage() > total_limit => {
                (total_limit, None)
            }
            None => return None,
        };

        let traffic = self.traffic(|count| count.in_second);
        let storm = MessageStorm { message_count: self.second.sent, limit, traffic, copies };
        self.start_second(now);
        Some(storm)
    }

    /// A dropped message counts one tenth: it causes no work, and correct nodes retry many
    /// messages during a partition.
    fn usage(&self) -> u64 {
        self.second.sent.saturating_sub(self.second.dropped * 9 / 10)
    }

    /// The limit of the current second, without the reserve.
    fn allowance(&self) -> u64 {
        let default = (BASE_PER_S + PER_LINK_PER_S * self.link_count()).min(MAX_DEFAULT_PER_S);
        self.messages_per_s.unwrap_or(default).saturating_add(PER_REQUEST * self.second.requests)
    }

    /// Each direction counts as a link.
    fn link_count(&self) -> u64 {
        let node_count = self.nodes.len() as u64;
        node_count * node_count.saturating_sub(1)
    }

    fn start_second(&mut self, now: Time) {
        self.reserve = self.reserve.saturating_sub(self.usage().saturating_sub(self.allowance()));
        self.second = Second { start: now, ..Second::default() };
        self.nodes.iter_mut().for_each(|(_, count)| count.in_second = 0);
        self.types.iter_mut().for_each(|(_, count)| count.in_second = 0);
        self.to_services.in_second = 0;
        self.copies.iter_mut().for_each(CopyMeter::start_second);
    }

    fn node_index(&self, host: &Endpoint) -> Option<usize> {
        (host.role == HostRole::Node).then(|| self.node_of_host[host.first.slot()])
    }

    fn index_of_type(&mut self, name: &str) -> usize {
        match self.types.iter().position(|(known, _)| known == name) {
            Some(index) => index,
            None if self.types.len() > MAX_TYPES => MAX_TYPES,
            None => {
                let name = if self.types.len() == MAX_TYPES { OTHER_TYPES } else { name };
                self.types.push((name.to_owned(), Count::default()));
                self.types.len() - 1
            }
        }
    }

    fn traffic(&self, select: fn(Count) -> u64) -> Traffic {
        let mut traffic = Traffic { to_services: select(self.to_services), ..Traffic::default() };
        for (name, count) in &self.types {
            insert_ranked(&mut traffic.types, excerpt(name.as_bytes(), TYPE_CHARS), select(*count));
        }
        for (node, count) in &self.nodes {
            insert_ranked(&mut traffic.senders, node.clone(), select(*count));
        }
        traffic
    }
}

impl Count {
    fn increment(&mut self) {
        self.total += 1;
        self.in_second += 1;
    }
}

/// Inserts a nonzero count into a list in descending order.
fn insert_ranked<T>(ranking: &mut Vec<(T, u64)>, item: T, count: u64) {
    if count > 0 {
        let index = ranking.iter().take_while(|(_, other)| *other >= count).count();
        ranking.insert(index, (item, count));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_types_is_bounded_and_their_names_are_escaped() {
        let mut meter = TrafficMeter::default();
        for number in 0..1000 {
            let index = meter.index_of_type(&format!("\u{1b}{number}"));
            meter.types[index].1.increment();
        }
        let types = meter.total().types;
        assert_eq!(types.len(), MAX_TYPES + 1);
        assert_eq!(types[..2], [(OTHER_TYPES.to_owned(), 968), ("\\u{1b}0".to_owned(), 1)]);
    }
}
