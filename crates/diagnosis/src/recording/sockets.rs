//! The TCP and UDP traffic of a recording. Its content is unknown.

use std::ops::Range;
use std::sync::Arc;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_trace::interruptions::{Interruption, Interruptions};
use glomers_trace::{ConnectionSummary, Connections, Position};
use glomers_world::{Connection, ConnectionEvent, Datagram, DatagramEvent, Side, client_name};

use super::{Recording, Transfer};

/// The connections of a run, and when data arrived on them or in datagrams.
#[derive(Default)]
pub(crate) struct Sockets {
    /// Whether the nodes are servers with client programs of their own.
    pub(super) has_client_programs: bool,
    connections: Connections,
    has_datagrams: bool,
    /// The sequence number of each delivery, and what carried the data.
    deliveries: Vec<(u64, Carrier)>,
    requests: Interruptions,
    interruptions: Vec<Interruption>,
}

enum Carrier {
    /// The index of the connection, and the sender.
    Connection(usize, Side),
    Datagram {
        src: NodeId,
        dest: NodeId,
    },
}

impl Sockets {
    /// Returns the approximate memory that the event takes, in bytes.
    pub(super) fn observe(
        &mut self,
        at: Position,
        connection: &Arc<Connection>,
        event: ConnectionEvent,
    ) -> usize {
        self.interruptions.extend(self.requests.observe(at, connection.number, event));
        match (self.connections.observe(at, connection, event), event) {
            (Some(index), ConnectionEvent::Delivered { from, .. }) => {
                self.deliveries.push((at.sequence, Carrier::Connection(index, from)));
                size_of::<(u64, Carrier)>()
            }
            (_, ConnectionEvent::Sent { .. }) => 0,
            _ => size_of::<ConnectionSummary>(),
        }
    }

    /// Returns the approximate memory that the event takes, in bytes.
    pub(super) fn observe_datagram(
        &mut self,
        at: Position,
        Datagram { src, dest, .. }: Datagram,
        event: &DatagramEvent,
    ) -> usize {
        self.has_datagrams = true;
        if *event != DatagramEvent::Delivered {
            return 0;
        }
        self.deliveries.push((at.sequence, Carrier::Datagram { src, dest }));
        size_of::<(u64, Carrier)>()
    }

    pub(crate) fn connections(&self) -> &[ConnectionSummary] {
        self.connections.summaries()
    }

    /// Of the requests that a fault at this time has interrupted, the one that was sent last.
    pub(crate) fn interrupted_at(&self, time: Time) -> Option<Interruption> {
        self.interruptions.iter().copied().filter(|it| it.spans(time)).max_by_key(|it| it.request)
    }

    /// Whether one of a node's connections ended at this time.
    pub(crate) fn lost_connection(&self, node: &NodeId, time: Time) -> bool {
        self.connections().iter().any(|summary| {
            summary.ended.is_some_and(|(at, _)| at.time == time)
                && Side::BOTH.into_iter().any(|side| summary.connection.host(side) == node)
        })
    }

    /// The sender of each piece of data that reached a host in a range of sequence numbers.
    pub(crate) fn senders_to<'a>(
        &'a self,
        host: &NodeId,
        range: Range<u64>,
    ) -> impl DoubleEndedIterator<Item = &'a NodeId> {
        let index = |end| self.deliveries.partition_point(|(sequence, ..)| *sequence < end);
        let deliveries = &self.deliveries[index(range.start)..index(range.end.max(range.start))];
        deliveries.iter().filter_map(move |(_, carrier)| {
            let (src, dest) = match carrier {
                Carrier::Connection(index, from) => {
                    let connection = &self.connections()[*index].connection;
                    (connection.host(*from), connection.host(from.peer()))
                }
                Carrier::Datagram { src, dest } => (src, dest),
            };
            (dest == host).then_some(src)
        })
    }
}

impl Recording {
    /// Whether the nodes may have communicated in ways that the messages don't show.
    pub(crate) fn is_opaque(&self) -> bool {
        let sockets = &self.sockets;
        sockets.has_client_programs || sockets.has_datagrams || !sockets.connections().is_empty()
    }

    /// The node that last sent data to the client program that handled a request, while it did.
    /// A client may connect to any node. Without such data, this is the request's own node.
    pub(crate) fn server_of<'a>(&'a self, request: &'a Transfer) -> &'a NodeId {
        let client = client_name(&request.dest);
        let last = self.sockets.senders_to(&client, self.handling(request)).next_back();
        last.unwrap_or(&request.dest)
    }
}
