//! Established connections: sending, receiving, shutting down, closing and failing.

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;

use super::Stack;
use crate::linux::kernel::sockets;
use crate::linux::net::socket::{Connection, Inode, Input, Phase, Route, State};
use crate::linux::net::wire;
use crate::net::{Arrival, ConnectionError, ConnectionId, SocketEvent, Tuning};
use crate::outcome::Notice;

impl Stack {
    /// How many bytes a TCP socket can send now, or `None` if it has no connection.
    pub(crate) fn room(&self, inode: Inode) -> Option<usize> {
        match self.connection_of(inode)?.1 {
            Connection { has_sent_shutdown: true, .. } => None,
            Connection { phase: Phase::Connecting { .. }, .. } => Some(0),
            connection => {
                Some(connection.window_bytes.saturating_sub(connection.unacknowledged_bytes))
            }
        }
    }

    /// Sends bytes for which there is [`room`](Self::room).
    pub(crate) fn send(&mut self, inode: Inode, bytes: Vec<u8>) {
        let State::Connected(id) = self.socket(inode).state else { return };
        self.expose_if_http(id, &bytes);

        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.unacknowledged_bytes += bytes.len();
        let route = connection.route;
        self.emit(route, SocketEvent::Data { connection: id, bytes });
        self.run_loopback();
        self.watch_window(id);
    }

    /// Makes a socket that has no room unwritable.
    pub(crate) fn block(&mut self, inode: Inode, near: &OwnedFd) -> nix::Result<()> {
        let State::Connected(id) = self.socket(inode).state else { return Ok(()) };
        self.connections.get_mut(&id).map_or(Ok(()), |connection| connection.wire.plug(near))
    }

    pub(crate) fn shut_down(&mut self, inode: Inode, near: &OwnedFd, how: i32) -> nix::Result<()> {
        if !matches!(how, libc::SHUT_RD | libc::SHUT_WR | libc::SHUT_RDWR) {
            return Err(Errno::EINVAL);
        }
        match &mut self.socket_mut(inode).state {
            &mut State::Connected(id) => self.shut_down_connection(id, near, how),
            State::Listening { .. } if how == libc::SHUT_WR => {}
            State::Listening { backlog, .. } => {
                for id in std::mem::take(backlog) {
                    self.abort(id);
                }
                sockets::shut_down(near, libc::SHUT_RDWR);
                let socket = self.socket_mut(inode);
                socket.state = State::Failed { error: Errno::ENOTCONN, is_connect_reported: true };
                socket.local.set_port(0);
            }
            State::Udp => return self.shut_down_udp(inode, near, how),
            _ => return Err(Errno::ENOTCONN),
        }
        self.run_loopback();
        Ok(())
    }

    fn shut_down_connection(&mut self, id: ConnectionId, near: &OwnedFd, how: i32) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let route = connection.route;
        if let Phase::Connecting { .. } = connection.phase {
            self.emit(route, SocketEvent::Reset { connection: id });
            return self.fail(id, Errno::ECONNRESET);
        }
        sockets::shut_down(near, how);
        if how != libc::SHUT_WR && connection.input != Input::Ended {
            connection.input = Input::Discarded;
        }
        if how != libc::SHUT_RD && !std::mem::replace(&mut connection.has_sent_shutdown, true) {
            // A blocked writer must wake up and fail.
            connection.wire.unplug();
            self.emit(route, SocketEvent::Shutdown { connection: id });
        }
        self.flush(id);
    }

    /// Handles something that the other end of a connection did.
    pub(crate) fn arrive(&mut self, id: ConnectionId, arrival: Arrival<'_>) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.version += 1;
        let is_connecting = match connection.phase {
            Phase::Failed(_) => return,
            Phase::Connecting { .. } => true,
            Phase::Established => false,
            Phase::Deferred(listener) => {
                match arrival {
                    Arrival::Failure(_) => drop(self.connections.remove(&id)),
                    _ => self.reveal(id, listener),
                }
                return self.arrive(id, arrival);
            }
        };
        // Data or a shutdown implies that the other end has accepted.
        if is_connecting && !matches!(arrival, Arrival::Failure(_)) {
            connection.phase = Phase::Established;
            self.has_news |= connection.wire.unplug();
        }
        match arrival {
            Arrival::Accepted => {}
            Arrival::Data(bytes) => {
                self.unanswered += u64::from(matches!(connection.route, Route::Network));
                connection.inbound.extend(bytes);
                self.flush(id);
            }
            Arrival::Shutdown => {
                if connection.input == Input::Open {
                    connection.input = Input::Ending;
                }
                self.flush(id);
            }
            Arrival::Acknowledgment(bytes) => {
                let unacknowledged = &mut connection.unacknowledged_bytes;
                *unacknowledged = unacknowledged.saturating_sub(bytes);
                self.has_news |= connection.is_writable() && connection.wire.unplug();
                self.cancel_timer(id);
                self.watch_window(id);
            }
            Arrival::Failure(error) => {
                let error = match error {
                    ConnectionError::TimedOut => Errno::ETIMEDOUT,
                    _ if is_connecting => Errno::ECONNREFUSED,
                    _ if connection.input == Input::Ended => Errno::EPIPE,
                    _ => Errno::ECONNRESET,
                };
                self.fail(id, error);
            }
        }
    }

    /// Moves inbound data, and then end-of-file, into the program's receive buffer.
    fn flush(&mut self, id: ConnectionId) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let bytes = match connection.input {
            Input::Discarded => connection.inbound.len(),
            _ if connection.inbound.is_empty() => 0,
            _ => connection.wire.send(connection.inbound.make_contiguous()),
        };
        connection.inbound.drain(..bytes);
        connection.version += 1;
        self.congested.extend((!connection.inbound.is_empty()).then_some(id));
        if connection.input == Input::Ending && connection.inbound.is_empty() {
            connection.input = Input::Ended;
            connection.wire.send_end_of_file();
            self.has_news = true;
        }
        self.has_news |= bytes > 0;
        let kept = connection.extended_bytes.saturating_sub(bytes);
        let extended = connection.inbound.len().min(connection.extension_bytes).max(kept);
        let bytes = bytes + extended - std::mem::replace(&mut connection.extended_bytes, extended);
        if bytes > 0 {
            let route = connection.route;
            self.emit(route, SocketEvent::Received { connection: id, bytes });
            self.has_news = true;
        }
    }

    /// Ends a connection, and raises an error on its socket.
    pub(super) fn fail(&mut self, id: ConnectionId, error: Errno) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let Some(inode) = connection.socket else {
            connection.phase = Phase::Failed(error);
            connection.inbound.clear();
            return;
        };
        let Some(Connection { mut wire, phase, is_reported, .. }) = self.connections.remove(&id)
        else {
            return;
        };
        self.socket_mut(inode).state = if phase == (Phase::Connecting { is_awaited: true }) {
            wire.unplug();
            State::Rejected { wire, error: Some(error) }
        } else {
            wire.reset();
            State::Failed { error, is_connect_reported: is_reported }
        };
        self.has_news = true;
    }

    /// Resets a connection that the program can no longer use.
    pub(super) fn abort(&mut self, id: ConnectionId) {
        if let Some(connection) = self.connections.remove(&id)
            && !matches!(connection.phase, Phase::Failed(_))
        {
            self.emit(connection.route, SocketEvent::Reset { connection: id });
        }
    }

    /// Catches up with the program's untrapped calls: it may have closed sockets, or made room in
    /// their receive buffers. The cost does not depend on the number of idle connections.
    pub(crate) fn poll(&mut self) {
        wire::await_forks();
        if self.connections.is_empty() {
            return;
        }
        for (id, has_unread_data) in self.closed_connections() {
            self.close(id, has_unread_data);
        }
        for id in std::mem::take(&mut self.congested) {
            self.flush(id);
        }
        self.connect_loopback();
        self.run_loopback();
    }

    /// The connections whose sockets have been closed, and whether each had unread data.
    fn closed_connections(&mut self) -> Vec<(ConnectionId, bool)> {
        let mut open = None;
        let mut closed = Vec::new();
        for (id, has_unread_data) in self.wiring.take_hangups() {
            let Some(connection) = self.connections.get(&id) else { continue };
            // A socket also hangs up when both of its directions have been shut down.
            let may_be_open = connection.has_sent_shutdown
                && matches!(connection.input, Input::Ended | Input::Discarded);
            let mut is_open = || {
                let open = open.get_or_insert_with(|| self.wiring.open_sockets()).as_ref();
                connection.socket.is_some_and(|inode| open.map_or(true, |it| it.contains(&inode)))
            };
            if !(may_be_open && is_open()) {
                closed.push((id, has_unread_data));
            }
        }
        self.is_exhausted |= matches!(open, Some(Err(_)));
        closed
    }

    fn close(&mut self, id: ConnectionId, has_unread_data: bool) {
        let Some(connection) = self.connections.get(&id) else { return };
        let socket = connection.socket.and_then(|inode| self.sockets.remove(&inode));
        if has_unread_data
            || connection.phase != Phase::Established
            || socket.is_none_or(|socket| socket.options.aborts_on_close())
        {
            return self.abort(id);
        }
        let (route, has_late_data) = (connection.route, !connection.inbound.is_empty());
        let would_linger = connection.tuning.lingers && connection.is_backed_up();
        if !connection.has_sent_shutdown {
            self.emit(route, SocketEvent::Shutdown { connection: id });
        }
        if would_linger {
            self.notice(Notice::Differs { how: Tuning::LINGER_LIMIT.to_owned() });
        }
        if has_late_data {
            return self.abort(id);
        }
        self.connections.remove(&id);
        self.emit(route, SocketEvent::Close { connection: id });
    }
}
