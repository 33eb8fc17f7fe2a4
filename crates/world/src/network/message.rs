//! A message on its way into the network and out of it, and as a [`Trace`] sees it.

use std::rc::Rc;

use glomers_node::Time;
use glomers_node::sans_io::SentBody;

use super::{DropReason, Endpoint};
use crate::ids::HostIndex;

/// Receives an event for every step of every message, in order.
///
/// Each copy of a message ends as delivered or dropped. A drop after a delivery cancels the
/// delivery: the message was never read.
pub(crate) trait Trace {
    /// A host handed a message to the network.
    fn sent(&mut self, now: Time, message: &Message<'_>);
    /// A message reached its receiver.
    fn delivered(&mut self, now: Time, message: &Message<'_>);
    /// A message, or one copy of it, will never arrive.
    fn dropped(&mut self, now: Time, number: u64, reason: &DropReason);
    /// A message from `src` was dropped because too much is in flight to `dest`.
    fn overflowed(&mut self, now: Time, src: &Endpoint, dest: &Endpoint);
}

/// A message, as a [`Trace`] sees it.
#[derive(Debug)]
pub(crate) struct Message<'a> {
    pub(crate) number: u64,
    pub(crate) src: &'a Endpoint,
    pub(crate) claimed_src: Option<&'a str>,
    pub(crate) dest: Addressee<'a>,
    pub(crate) body: &'a str,
}

/// The destination of a message.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Addressee<'a> {
    Host(&'a Endpoint),
    /// No host has that name.
    Unknown(&'a str),
}

/// A message that a host hands to the network.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Outgoing<'a> {
    pub(crate) src: HostIndex,
    /// The `src` that the message claims, if it differs from the sender's name. The receiver sees
    /// only this name; links and rules use the real sender.
    pub(crate) claimed_src: Option<&'a str>,
    pub(crate) dest: &'a str,
    /// For a service's reply, the host that sent the request.
    pub(crate) requester: Option<HostIndex>,
    pub(crate) body: &'a str,
    /// The parsed form of the body, for a receiver inside this process.
    pub(crate) sent: Option<&'a SentBody>,
}

/// The outcome of sending a message.
#[derive(Debug, Clone)]
pub(crate) enum Sent {
    /// No host has the name to which it was sent; it was dropped.
    UnknownDestination,
    /// It is in flight, or lost.
    Accepted,
    /// It has arrived: hand it over now.
    Arrived(Arrival),
}

/// A message at its receiver. The caller hands it over and reports the outcome:
/// [`Network::delivered`](super::Network::delivered) or [`Trace::dropped`].
#[derive(Debug, Clone)]
pub(crate) struct Arrival {
    pub(crate) number: u64,
    pub(crate) src: HostIndex,
    pub(crate) claimed_src: Option<Rc<str>>,
    pub(crate) dest: HostIndex,
    /// The number of its connection; `None` if the link has no connections.
    pub(crate) connection: Option<u64>,
    /// The parsed form of the body, for a receiver inside this process.
    pub(crate) sent: Option<SentBody>,
}
