//! Message events, for observers such as a network log.

use std::fmt;

use glomers_node::{NodeId, Time};

/// A message as it is sent or delivered.
#[derive(Debug, Clone, Copy)]
pub struct MessageEvent<'a> {
    /// Whether it was sent or delivered.
    pub end: MessageEnd,
    /// The time of the event.
    pub time: Time,
    /// The message's number, as in the journal.
    pub message: u64,
    /// The sender.
    pub src: &'a NodeId,
    /// The `src` that the message claims, if it differs from the sender's name. Untrusted.
    pub claimed_src: Option<&'a str>,
    /// The receiver.
    pub dest: &'a NodeId,
    /// The body's JSON text. It is untrusted.
    pub body: &'a str,
}

/// The two ends of a message's path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageEnd {
    /// It was handed to the network.
    Sent,
    /// Its receiver took it.
    Delivered,
}

/// A callback that receives every message event.
pub(crate) struct Watcher(pub(crate) Box<dyn FnMut(&MessageEvent<'_>)>);

impl fmt::Debug for Watcher {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Watcher")
    }
}
