//! The name server's end of a TCP connection.

use super::Stack;
use crate::linux::net::dns;
use crate::net::{Arrival, ConnectionError, SocketEvent, WINDOW_BYTES};

impl Stack {
    /// Handles an event of a connection to the name server.
    pub(super) fn serve_names(&mut self, event: SocketEvent) {
        let id = event.connection();
        let mut query = self.queries.remove(&id).unwrap_or_default();
        let Some(connection) = self.connections.get(&id) else { return };
        match event {
            // The client keeps asking, and reads no replies.
            _ if connection.inbound.len() > WINDOW_BYTES => {
                return self.arrive(id, Arrival::Failure(ConnectionError::Reset));
            }
            SocketEvent::Connect { .. } => self.arrive(id, Arrival::Accepted),
            SocketEvent::Data { bytes, .. } => {
                query.extend(&bytes);
                let replies = dns::answer_stream(&self.network, &mut query);
                self.arrive(id, Arrival::Acknowledgment(bytes.len()));
                self.arrive(id, Arrival::Data(&replies));
            }
            SocketEvent::Shutdown { .. } => self.arrive(id, Arrival::Shutdown),
            _ => {}
        }
        self.queries.insert(id, query);
    }
}
