//! The messages that a broadcast node receives from clients and other nodes.

use std::rc::Rc;

use glomers_node::{RawValue, messages};

use crate::values::{News, Summary, Value};

messages! {
    /// From a client: deliver this value to every node.
    "broadcast" pub struct Broadcast {
        /// The value, any JSON.
        pub message: Value,
    } =>
    /// Answers [`Broadcast`] once the value is as durable as the settings require.
    "broadcast_ok" pub struct BroadcastOk {};

    /// From a client: list this node's values.
    "read" pub struct Read {} =>
    /// Answers [`Read`].
    "read_ok" pub struct ReadOk {
        /// Every value that the node holds, once.
        pub messages: Rc<Vec<Value>>,
    };

    /// From a client: suggested neighbors for each node. Ignored, since a node may talk to any
    /// other.
    "topology" pub struct Topology {
        /// The neighbors of each node.
        pub topology: Box<RawValue>,
    } =>
    /// Answers [`Topology`].
    "topology_ok" pub struct TopologyOk {};

    /// From a node that has just started: send the values that it has missed.
    "sync" pub struct Sync {} =>
    /// Answers [`Sync`].
    "sync_ok" pub struct SyncOk {
        /// Everything that the answering node holds.
        pub gossip: Gossip,
    };

    /// From a node that is leaving, to one that stays: take over its values.
    "adopt" pub struct Adopt {
        /// The values that clients gave the leaving node.
        pub messages: Vec<Value>,
    } =>
    /// Answers [`Adopt`]: the node is now responsible for the values, as if its own clients had
    /// sent them.
    "adopt_ok" pub struct AdoptOk {};

    /// The gossip between nodes. It carries values, acknowledges values, and may ask for an answer.
    #[derive(PartialEq, Eq)]
    "gossip" pub struct Gossip {
        /// A summary of the sender's values. It acknowledges every value that it covers.
        pub have: Summary,
        /// The values that the receiver lacks, as far as the sender knows.
        #[serde(default, skip_serializing_if = "News::is_empty")]
        pub news: News,
        /// Whether the receiver is the sender's relay, which forwards the sender's values and keeps
        /// it up to date.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub relay: bool,
        /// Whether the receiver must answer immediately.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub urgent: bool,
    };
}
