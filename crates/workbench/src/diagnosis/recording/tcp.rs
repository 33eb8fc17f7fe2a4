//! The TCP traffic of a recording. Its content is unknown.

use std::ops::Range;
use std::sync::Arc;

use glomers_protocol::NodeId;
use glomers_world::{Connection, ConnectionEvent, Side, client_name};

use super::{Recording, Transfer};
use crate::trace::{ConnectionSummary, Connections, Position};

/// The connections of a run, and when data arrived on them.
#[derive(Default)]
pub(in crate::diagnosis) struct Tcp {
    /// Whether the nodes are servers with client programs of their own.
    pub(super) has_client_programs: bool,
    connections: Connections,
    /// The sequence number, the index of the connection, and the sender of each delivery.
    deliveries: Vec<(u64, usize, Side)>,
}

impl Tcp {
    /// Returns the approximate memory that the event takes, in bytes.
    pub(super) fn observe(
        &mut self,
        at: Position,
        connection: &Arc<Connection>,
        event: ConnectionEvent,
    ) -> usize {
        match (self.connections.observe(at, connection, event), event) {
            (Some(index), ConnectionEvent::Delivered { from, .. }) => {
                self.deliveries.push((at.sequence, index, from));
                size_of::<(u64, usize, Side)>()
            }
            (_, ConnectionEvent::Sent { .. }) => 0,
            _ => size_of::<ConnectionSummary>(),
        }
    }

    pub(in crate::diagnosis) fn connections(&self) -> &[ConnectionSummary] {
        self.connections.summaries()
    }

    /// The sender of each piece of data that reached a host in a range of sequence numbers.
    pub(in crate::diagnosis) fn senders_to<'a>(
        &'a self,
        host: &NodeId,
        range: Range<u64>,
    ) -> impl DoubleEndedIterator<Item = &'a NodeId> {
        let index = |end| self.deliveries.partition_point(|(sequence, ..)| *sequence < end);
        let deliveries = &self.deliveries[index(range.start)..index(range.end.max(range.start))];
        deliveries.iter().filter_map(move |(_, index, from)| {
            let connection = &self.connections()[*index].connection;
            (connection.host(from.peer()) == host).then(|| connection.host(*from))
        })
    }
}

impl Recording {
    /// Whether the nodes may have communicated in ways that the messages don't show.
    pub(in crate::diagnosis) fn is_opaque(&self) -> bool {
        self.tcp.has_client_programs || !self.tcp.connections().is_empty()
    }

    /// The node that last sent data to the client program that handled a request, while it did.
    /// A client may connect to any node. Without such data, this is the request's own node.
    pub(in crate::diagnosis) fn server_of<'a>(&'a self, request: &'a Transfer) -> &'a NodeId {
        let client = client_name(&request.dest);
        let last = self.tcp.senders_to(&client, self.handling(request)).next_back();
        last.unwrap_or(&request.dest)
    }
}
