//! Client requests and their replies.

use std::collections::{BTreeMap, BTreeSet};

use glomers_node::{RawValue, messages};

messages! {
    /// Appends a message to the log of a key.
    "send" pub struct Send {
        /// The name of the log.
        pub key: String,
        /// Any JSON.
        pub msg: Box<RawValue>,
    } =>
    /// Answers [`Send`]: the message is durable.
    #[derive(Copy, PartialEq, Eq)]
    "send_ok" pub struct SendOk {
        /// The message's permanent offset in its log.
        pub offset: u64,
    };

    /// Asks for messages, from each key's offset on.
    "poll" pub struct Poll {
        /// The first offset wanted of each key.
        pub offsets: BTreeMap<String, u64>,
    } =>
    /// Answers [`Poll`].
    "poll_ok" pub struct PollOk {
        /// For each key that has final messages, their offsets and the messages, in order and
        /// without gaps.
        pub msgs: BTreeMap<String, Vec<(u64, Box<RawValue>)>>,
    };

    /// Records how far the messages of some keys have been processed.
    "commit_offsets" pub struct CommitOffsets {
        /// The last offset processed of each key.
        pub offsets: BTreeMap<String, u64>,
    } =>
    /// Answers [`CommitOffsets`]: the offsets are durable.
    #[derive(Copy)]
    "commit_offsets_ok" pub struct CommitOffsetsOk {};

    /// Asks how far the messages of some keys have been processed.
    "list_committed_offsets" pub struct ListCommittedOffsets {
        /// The names of the logs.
        pub keys: Vec<String>,
    } =>
    /// Answers [`ListCommittedOffsets`].
    "list_committed_offsets_ok" pub struct ListCommittedOffsetsOk {
        /// The highest committed offset that this node knows, for each key that has one.
        pub offsets: BTreeMap<String, u64>,
    };

    /// Joins the node's consumer group, or asks it for other keys.
    "subscribe" pub struct Subscribe {
        /// The names of the logs.
        pub keys: BTreeSet<String>,
    } =>
    /// Answers [`Subscribe`].
    "subscribe_ok" pub struct SubscribeOk {
        /// The keys that this client polls from now on, and the first offset of each that no client
        /// has processed.
        pub offsets: BTreeMap<String, u64>,
    };

    /// Polls and sends messages atomically.
    "txn" pub struct Txn {
        /// As in [`Poll`]. The polled offsets are also committed.
        pub offsets: BTreeMap<String, u64>,
        /// Keys and the messages for their logs.
        pub sends: Vec<(String, Box<RawValue>)>,
    } =>
    /// Answers [`Txn`]: all of it is durable.
    "txn_ok" pub struct TxnOk {
        /// As in [`PollOk`].
        pub msgs: BTreeMap<String, Vec<(u64, Box<RawValue>)>>,
        /// The offset of each message that was sent.
        pub offsets: Vec<u64>,
    };
}
