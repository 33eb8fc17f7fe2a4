//! UDP datagrams between hosts, as the journal and its readers see them.

use glomers_node::NodeId;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::network::DropReason;

/// A UDP datagram between two hosts. The journal does not store its payload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Datagram {
    /// Its number in the run, counted from 0 in the order of sending. Its copies share the number.
    pub number: u64,
    /// The sender.
    pub src: NodeId,
    /// The sender's port.
    pub src_port: u16,
    /// The receiver.
    pub dest: NodeId,
    /// The receiver's port.
    pub dest_port: u16,
    /// The size of the payload.
    pub bytes: u32,
    /// The low half of the payload's XXH3-64.
    pub hash: u32,
}

/// What happened to a [`Datagram`]. After `Sent`, each copy that ends has one of the other events.
// The journal stores the index of a variant. Add new ones only at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DatagramEvent {
    /// The sender sent it.
    Sent,
    /// It entered the receive buffer of a socket.
    Delivered,
    /// It reached the receiver's machine, where no socket receives on its port.
    Refused,
    /// It will never arrive.
    Dropped(DropReason),
}

/// The totals over all datagrams between hosts. Each copy that ends counts separately.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct DatagramStatistics {
    /// The datagrams that were sent.
    pub sent: u64,
    /// The copies that reached a socket.
    pub delivered: u64,
    /// The copies that reached a closed port.
    pub refused: u64,
    /// The copies that were dropped.
    pub dropped: u64,
}

impl Datagram {
    /// A datagram between two hosts, each given with its port.
    pub fn new(number: u64, src: (NodeId, u16), dest: (NodeId, u16), payload: &[u8]) -> Self {
        let ((src, src_port), (dest, dest_port)) = (src, dest);
        let (bytes, hash) = (payload.len() as u32, xxh3_64(payload) as u32);
        Self { number, src, src_port, dest, dest_port, bytes, hash }
    }

    /// An event in words: `n0 sent 5 bytes (hash 0000beef) as datagram 7 (n0 to n1:53)`.
    pub fn describe(&self, event: &DatagramEvent) -> String {
        let Self { number, src, dest, dest_port, bytes, hash, .. } = self;
        let name = format!("datagram {number} ({src} to {dest}:{dest_port})");
        match event {
            DatagramEvent::Sent => format!("{src} sent {bytes} bytes (hash {hash:08x}) as {name}"),
            DatagramEvent::Delivered => format!("{name} was delivered"),
            DatagramEvent::Refused => format!("{name} reached a closed port"),
            DatagramEvent::Dropped(reason) => format!("{name} was dropped: {reason}"),
        }
    }
}

impl DatagramStatistics {
    pub(crate) fn count(&mut self, event: &DatagramEvent) {
        match event {
            DatagramEvent::Sent => self.sent += 1,
            DatagramEvent::Delivered => self.delivered += 1,
            DatagramEvent::Refused => self.refused += 1,
            DatagramEvent::Dropped(_) => self.dropped += 1,
        }
    }
}
