//! Establishing connections: `listen`, `connect` and `accept`.

use std::collections::VecDeque;
use std::net::{SocketAddr, SocketAddrV4};
use std::os::fd::OwnedFd;

use nix::errno::Errno;

use super::Stack;
use crate::host::Miss;
use crate::linux::net::socket::{Connection, Inode, Phase, Route, State};
use crate::linux::net::wire::{self, Wire};
use crate::net::{Arrival, ConnectionError, ConnectionId, Port, SocketEvent};

/// Linux's default limit on a backlog (`somaxconn`).
const MAX_BACKLOG: u32 = 4096;

impl Stack {
    pub(crate) fn listen(&mut self, inode: Inode, near: &OwnedFd, backlog: u32) -> nix::Result<()> {
        // Linux admits one connection more than it is asked to.
        let wanted = backlog.min(MAX_BACKLOG) as usize + 1;
        match &mut self.socket_mut(inode).state {
            State::Listening { capacity, .. } => *capacity = wanted,
            State::Unconnected => {
                self.bind_implicitly(inode)?;
                self.check_available(inode, self.socket(inode).local)?;
                wire::listen(near, inode)?;
                self.socket_mut(inode).state =
                    State::Listening { backlog: VecDeque::new(), capacity: wanted };
                self.record_served(inode, Port::Tcp(self.socket(inode).local.port()));
            }
            State::Udp | State::Netlink { .. } => return Err(Errno::EOPNOTSUPP),
            _ => return Err(Errno::EINVAL),
        }
        Ok(())
    }

    /// Begins to connect a TCP socket, or reports the progress of an earlier call, with the errors
    /// of a non-blocking `connect`. `is_awaited` says that the thread will wait for the outcome.
    pub(crate) fn connect(
        &mut self,
        inode: Inode,
        near: &OwnedFd,
        remote: SocketAddr,
        is_awaited: bool,
    ) -> nix::Result<()> {
        match &mut self.sockets.get_mut(&inode).ok_or(Errno::EBADF)?.state {
            State::Unconnected | State::Rejected { error: None, .. } => {
                self.begin_connect(inode, near, remote, is_awaited)?;
                Err(Errno::EINPROGRESS)
            }
            State::Connected(id) => {
                let connection = self.connections.get_mut(id).ok_or(Errno::EBADF)?;
                if let Phase::Connecting { .. } = connection.phase {
                    connection.phase = Phase::Connecting { is_awaited };
                    return Err(Errno::EALREADY);
                }
                let was_reported = std::mem::replace(&mut connection.is_reported, true);
                if was_reported { Err(Errno::EISCONN) } else { Ok(()) }
            }
            State::Rejected { .. } | State::Failed { is_connect_reported: false, .. } => {
                Err(self.take_error(inode, near).unwrap_or(Errno::ECONNABORTED))
            }
            _ => Err(Errno::EISCONN),
        }
    }

    fn begin_connect(
        &mut self,
        inode: Inode,
        near: &OwnedFd,
        remote: SocketAddr,
        is_awaited: bool,
    ) -> nix::Result<()> {
        self.check_reachable(remote.ip())
            .inspect_err(|_| self.record_miss(Miss::NoRoute(remote)))?;
        let (local, remote) = self.route(inode, remote)?;
        let route = if self.is_name_server(remote) {
            Route::NameServer
        } else if self.is_own(remote.ip())
            && !self.is_forwarded(remote.ip(), Port::Tcp(remote.port()))?
        {
            Route::Loopback(None)
        } else {
            Route::Network
        };
        let state = std::mem::replace(&mut self.socket_mut(inode).state, State::Unconnected);
        let mut wire = match state {
            State::Rejected { wire, .. } => wire,
            _ => self.wiring.attach(near).inspect_err(|_| self.is_exhausted = true)?,
        };
        wire.plug(near)?;
        let connection =
            Connection::new(wire, local, remote, route, Phase::Connecting { is_awaited });
        let id = self.add_connection(Connection { socket: Some(inode), ..connection });
        self.socket_mut(inode).state = State::Connected(id);
        let [local, remote] = self.outbound(local, remote);
        self.emit(route, SocketEvent::Connect { connection: id, local, remote });
        self.apply_options(inode);
        self.unadmitted.extend((route == Route::Loopback(None)).then_some(id));
        self.connect_loopback();
        if route == Route::NameServer {
            self.run_loopback();
        }
        Ok(())
    }

    /// Tries to complete the pending connections within this machine.
    pub(super) fn connect_loopback(&mut self) {
        for id in std::mem::take(&mut self.unadmitted) {
            let Some(&Connection { local, remote, tuning, .. }) = self.connections.get(&id) else {
                continue;
            };
            match self.enqueue(remote, local, Route::Loopback(Some(id))) {
                Ok(peer) => {
                    self.connections.entry(id).and_modify(|connection| {
                        connection.route = Route::Loopback(Some(peer));
                        connection.is_exposable = self.exposes_loopback;
                    });
                    self.expose_if_within_process(id);
                    self.cancel_timer(id);
                    self.arrive(id, Arrival::Accepted);
                }
                Err(ConnectionError::TimedOut) => {
                    self.unadmitted.insert(id);
                    self.set_timer(id, tuning.connect_timeout);
                }
                Err(error) => {
                    if remote.ip().is_loopback() {
                        self.record_miss(Miss::ClosedPort(remote.port()));
                    }
                    self.arrive(id, Arrival::Failure(error));
                }
            }
        }
    }

    /// Handles a connection request from another machine.
    pub(crate) fn accept_connection(
        &mut self,
        local: SocketAddrV4,
        remote: SocketAddrV4,
    ) -> Result<ConnectionId, ConnectionError> {
        if *local.ip() != self.network.address {
            return Err(ConnectionError::Refused);
        }
        self.enqueue(local.into(), remote.into(), Route::Network)
    }

    /// Adds an established connection to the backlog of a listener.
    fn enqueue(
        &mut self,
        local: SocketAddr,
        remote: SocketAddr,
        route: Route,
    ) -> Result<ConnectionId, ConnectionError> {
        wire::await_forks();
        for listener in self.listeners(local, remote) {
            if let State::Listening { backlog, capacity } = &self.socket(listener).state
                && backlog.len() >= *capacity
            {
                // Closing a listener ends the connections in its backlog.
                if backlog.iter().any(|id| self.connections.contains_key(id)) {
                    return Err(ConnectionError::TimedOut);
                }
            }
            let delay = self.socket(listener).options.accept_delay();
            let wire = Wire::unattached().and_then(|wire| match delay {
                None => wire.reach(listener).map(|()| wire),
                Some(_) if self.wiring.open_sockets()?.contains(&listener) => Ok(wire),
                Some(_) => Err(Errno::ECONNREFUSED),
            });
            let wire = match wire {
                Ok(wire) => wire,
                Err(Errno::ECONNREFUSED) => {
                    self.sockets.remove(&listener);
                    continue;
                }
                Err(error) => {
                    self.is_exhausted |= error != Errno::EAGAIN;
                    return Err(ConnectionError::TimedOut);
                }
            };
            let phase =
                if delay.is_some() { Phase::Deferred(listener) } else { Phase::Established };
            let mut connection = Connection::new(wire, local, remote, route, phase);
            connection.resize(&self.socket(listener).options);
            let id = self.add_connection(connection);
            match (delay, &mut self.socket_mut(listener).state) {
                (None, State::Listening { backlog, .. }) => backlog.push_back(id),
                _ => self.set_timer(id, delay.unwrap_or_default()),
            }
            self.has_news = true;
            return Ok(id);
        }
        Err(ConnectionError::Refused)
    }

    /// Adds a deferred connection to the backlog of its listener, or resets it if that is closed.
    pub(super) fn reveal(&mut self, id: ConnectionId, listener: Inode) {
        self.cancel_timer(id);
        wire::await_forks();
        let Some(connection) = self.connections.get_mut(&id) else { return };
        match self.sockets.get_mut(&listener).map(|socket| &mut socket.state) {
            Some(State::Listening { backlog, .. }) if connection.wire.reach(listener).is_ok() => {
                backlog.push_back(id);
                connection.phase = Phase::Established;
                self.is_exhausted |= self.wiring.watch(&connection.wire, id).is_err();
                self.has_news = true;
            }
            _ => self.abort(id),
        }
    }

    /// Registers the socket that the kernel has just accepted from a listener, which belongs to the
    /// oldest connection in the backlog. Returns the remote address, in the socket's family.
    pub(crate) fn accepted(&mut self, listener: Inode, near: &OwnedFd) -> nix::Result<SocketAddr> {
        let listener = self.socket_mut(listener);
        let State::Listening { backlog, .. } = &mut listener.state else {
            return Err(Errno::EINVAL);
        };
        let id = backlog.pop_front().ok_or(Errno::ECONNABORTED)?;
        let (family, options) = (listener.family, listener.options.clone());
        let creator = listener.creator;
        Wire::prepare(near)?;
        let inode = self.add(near, family, creator, State::Connected(id))?;
        let connection = self.connections.get_mut(&id).ok_or(Errno::ECONNABORTED)?;
        (connection.socket, connection.is_reported) = (Some(inode), true);
        let (local, remote, phase) = (connection.local, connection.remote, connection.phase);
        let socket = self.socket_mut(inode);
        (socket.local, socket.options) = (local, options);
        match phase {
            Phase::Failed(error) => self.fail(id, error),
            _ => self.apply_options(inode),
        }
        self.connect_loopback();
        Ok(family.present(remote))
    }

    /// The address of a socket's own end.
    pub(crate) fn local_address(&self, inode: Inode) -> SocketAddr {
        self.connection_of(inode).map_or(self.socket(inode).local, |(_, it)| it.local)
    }
}
