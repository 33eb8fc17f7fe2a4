//! The caller's side of a program's simulated connections and datagrams.

use std::borrow::Cow;
use std::net::SocketAddrV4;

use super::Process;
use crate::calls::{Call, Reply};
use crate::imp::Tree;
use crate::net::{
    Arrival, ConnectionError, ConnectionId, Datagram, DatagramError, ServedPorts, SocketEvent,
};

/// The sockets of a program that has a [network](crate::net).
///
/// These methods act as the machine's kernel: they never run the program, and they work while it is
/// paused. If the program has something new to see, its [deadline](Process::deadline_ns) becomes
/// the time of its last step. A connection that has been closed or has failed is ignored.
impl Process {
    /// Returns the events since the last call, in a deterministic order.
    ///
    /// Steps produce events, and so do the other methods here. Once the program has ended, the
    /// events close or reset all its connections.
    pub fn take_socket_events(&mut self) -> Vec<SocketEvent> {
        match self.take(Call::TakeEvents) {
            Reply::Events(taken) => taken,
            _ => Vec::new(),
        }
    }

    /// The addresses on which the program listens for TCP connections, in ascending order. There
    /// are none once it has ended. The cost is linear in the number of its sockets.
    ///
    /// A listener for IPv6 alone is reachable only through loopback, and appears as `127.0.0.1`.
    pub fn listeners(&self) -> Vec<SocketAddrV4> {
        self.ask(Tree::listeners)
    }

    /// Every port that the program has served so far, even if it has ended.
    pub fn served_ports(&self) -> ServedPorts {
        ServedPorts::clone(&self.view.served_ports)
    }

    /// Adds a connection from `remote` to the backlog of the socket that listens on `local`. This
    /// end is then established.
    ///
    /// # Errors
    ///
    /// [`Refused`](ConnectionError::Refused) if no socket listens there, and
    /// [`TimedOut`](ConnectionError::TimedOut) if its backlog is full. In the second case TCP would
    /// ignore the request, and the other end would retry.
    pub fn accept_connection(
        &mut self,
        local: SocketAddrV4,
        remote: SocketAddrV4,
    ) -> Result<ConnectionId, ConnectionError> {
        match self.call(Call::Accept { local, remote }) {
            Reply::Accepted(result) => result,
            _ => Err(ConnectionError::Refused),
        }
    }

    /// Establishes a connection that the program began with a [`SocketEvent::Connect`].
    pub fn complete_connect(&mut self, connection: ConnectionId) {
        self.call(Call::Arrive(connection, Arrival::Accepted));
    }

    /// Queues data for the program. [`SocketEvent::Received`] reports how much of it has entered
    /// the receive buffer.
    pub fn deliver(&mut self, connection: ConnectionId, bytes: &[u8]) {
        self.call(Call::Deliver(connection, bytes.into()));
    }

    /// Lets the program read end-of-file after the data that has been delivered.
    pub fn deliver_shutdown(&mut self, connection: ConnectionId) {
        self.call(Call::Arrive(connection, Arrival::Shutdown));
    }

    /// Reports that the other end has received this many more bytes, so that the program may send
    /// as many again.
    pub fn acknowledge(&mut self, connection: ConnectionId, bytes: usize) {
        self.call(Call::Arrive(connection, Arrival::Acknowledgment(bytes)));
    }

    /// Ends a connection or a pending `connect` with an error. The program can still read what is
    /// in its receive buffer.
    pub fn fail_connection(&mut self, connection: ConnectionId, error: ConnectionError) {
        self.call(Call::Arrive(connection, Arrival::Failure(error)));
    }

    /// Returns the datagrams that the program has sent to other machines since the last call, in
    /// order. Beyond 16 MiB they are [lost](crate::Notice::LostDatagram).
    pub fn take_datagrams(&mut self) -> Vec<Datagram> {
        match self.take(Call::TakeDatagrams) {
            Reply::Datagrams(taken) => taken,
            _ => Vec::new(),
        }
    }

    /// Adds a datagram to the receive buffer of the socket at its destination.
    ///
    /// # Errors
    ///
    /// If there is no such socket, or its buffer is full.
    pub fn deliver_datagram(&mut self, datagram: &Datagram) -> Result<(), DatagramError> {
        match self.call(Call::DeliverDatagram(Cow::Borrowed(datagram))) {
            Reply::Delivered(result) => result,
            _ => Err(DatagramError::Refused),
        }
    }

    /// Reports that a datagram from `local` was [refused](DatagramError::Refused) at `remote`. If a
    /// socket is connected between these addresses, its next call fails with `ECONNREFUSED`.
    pub fn refuse_datagram(&mut self, local: SocketAddrV4, remote: SocketAddrV4) {
        self.call(Call::RefuseDatagram { local, remote });
    }

    /// Most steps leave nothing to take, and then no call is needed.
    pub(super) fn take(&mut self, call: Call<'_>) -> Reply {
        if self.view.has_traffic { self.call(call) } else { Reply::None }
    }
}
