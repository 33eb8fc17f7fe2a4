//! All sockets of one machine.
//!
//! - `ports`: binding, and finding the listener for an address;
//! - `table`: the lists of sockets in `/proc/net`;
//! - `handshake`: listening, connecting and accepting;
//! - `transfer`: sending, receiving, and the end of a connection;
//! - `exposure`: which connections within the machine the caller sees;
//! - `settings`, `timers`: the effects of options on a connection;
//! - `datagrams`: UDP;
//! - `copies`: the sockets of a copy of the program;
//! - `name_server`: connections to the name server.

mod copies;
mod datagrams;
mod exposure;
mod handshake;
mod name_server;
mod ports;
mod settings;
mod table;
mod timers;
mod transfer;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;

use nix::errno::Errno;

use self::timers::Timers;
use super::address::{Family, NAME_SERVER};
use super::interfaces::ETHERNET_MTU;
use super::options::Options;
use super::socket::{Connection, Inode, Phase, Route, Snapshot, Socket, State};
use super::udp::UdpSocket;
use super::wire::Wiring;
use crate::host::Miss;
use crate::linux::kernel::copying::copy_rules;
use crate::linux::kernel::{Id, sockets, sys};
use crate::linux::models::rng::Rng;
use crate::net::{
    Arrival, ConnectionError, ConnectionId, Datagram, Network, ServedPorts, SocketEvent,
};
use crate::outcome::Notice;

/// The number of sockets at which the closed ones are first removed.
const MIN_SWEEP_SOCKETS: usize = 256;
/// How many misses are kept until the caller takes them.
const MAX_MISSES: usize = 16;

#[derive(Debug)]
pub(crate) struct Stack {
    pub(crate) network: Network,
    wiring: Wiring,
    /// Includes closed sockets without a connection, until the next sweep.
    sockets: BTreeMap<Inode, Socket>,
    sweep_at_sockets: usize,
    connections: BTreeMap<ConnectionId, Connection>,
    /// The connections with inbound data for which the receive buffer had no room.
    congested: BTreeSet<ConnectionId>,
    /// The connections within this machine that no listener has admitted yet.
    unadmitted: BTreeSet<ConnectionId>,
    /// Whether the caller carries the data of some connections within this machine.
    exposes_loopback: bool,
    /// The initiating and the accepting end of each such connection, until the caller takes them.
    loopback_pairs: BTreeMap<ConnectionId, ConnectionId>,
    udp: BTreeMap<Inode, UdpSocket>,
    pub(crate) served_ports: ServedPorts,
    /// For each local port, the address of `localhost` to which it last sent a forwarded datagram.
    forwarded: BTreeMap<u16, IpAddr>,
    /// The start of an incomplete query, for each connection to the name server.
    queries: BTreeMap<ConnectionId, Vec<u8>>,
    timers: Timers,
    next_socket: u64,
    next_connection: u64,
    next_port: u16,
    /// Events for the caller.
    events: Vec<SocketEvent>,
    /// Datagrams for the caller, and how much memory they take.
    outgoing: Vec<Datagram>,
    outgoing_bytes: usize,
    /// Events of connections within this machine, each with the end that it is for. The name
    /// server has no end of its own, so its events have that of their sender.
    looped: VecDeque<(ConnectionId, SocketEvent)>,
    /// Whether a socket of the program may have become ready.
    pub(crate) has_news: bool,
    /// How many writes and datagrams of other machines the program has not followed with a send.
    unanswered: u64,
    /// Whether it has made such a send, until the supervisor renews its budget.
    pub(crate) has_answered: bool,
    /// Whether a call failed because the supervisor had no descriptor left.
    pub(crate) is_exhausted: bool,
    /// The limits that were reached, until the supervisor records them.
    pub(crate) notices: Vec<Notice>,
    /// Its misses, until the caller takes them.
    pub(crate) misses: Vec<Miss>,
}

copy_rules!(Stack {
    network: same,
    wiring: new(|_| Ok(Wiring::new()?)),
    sockets: by_socket,
    sweep_at_sockets: same,
    connections: nested,
    congested: same,
    unadmitted: same,
    exposes_loopback: same,
    loopback_pairs: same,
    udp: by_socket,
    served_ports: same,
    forwarded: same,
    queries: same,
    timers: same,
    next_socket: same,
    next_connection: same,
    next_port: same,
    events: same,
    outgoing: same,
    outgoing_bytes: same,
    looped: same,
    has_news: same,
    unanswered: same,
    has_answered: same,
    is_exhausted: same,
    notices: same,
    misses: same,
});

impl Stack {
    pub(crate) fn new(
        network: Network,
        exposes_loopback: bool,
        rng: &mut Rng,
    ) -> nix::Result<Stack> {
        Ok(Stack {
            network,
            wiring: Wiring::new()?,
            sockets: BTreeMap::new(),
            sweep_at_sockets: MIN_SWEEP_SOCKETS,
            connections: BTreeMap::new(),
            congested: BTreeSet::new(),
            unadmitted: BTreeSet::new(),
            exposes_loopback,
            loopback_pairs: BTreeMap::new(),
            udp: BTreeMap::new(),
            served_ports: ServedPorts::new(),
            forwarded: BTreeMap::new(),
            queries: BTreeMap::new(),
            timers: Timers::default(),
            next_socket: 0,
            next_connection: 0,
            next_port: ports::first_ephemeral(rng),
            events: Vec::new(),
            outgoing: Vec::new(),
            outgoing_bytes: 0,
            looped: VecDeque::new(),
            has_news: false,
            unanswered: 0,
            has_answered: false,
            is_exhausted: false,
            notices: Vec::new(),
            misses: Vec::new(),
        })
    }

    fn record_miss(&mut self, miss: Miss) {
        if self.misses.len() < MAX_MISSES && !self.misses.contains(&miss) {
            self.misses.push(miss);
        }
    }

    /// Registers a socket that the program has just created or accepted.
    pub(crate) fn add(
        &mut self,
        near: &OwnedFd,
        family: Family,
        creator: Id,
        state: State,
    ) -> nix::Result<Inode> {
        if self.sockets.len() >= self.sweep_at_sockets {
            self.sweep()?;
        }
        let inode = self.wiring.track(near)?;
        let local = family.unbound();
        if matches!(state, State::Udp) {
            let socket =
                UdpSocket::new(near, inode, local).inspect_err(|_| self.is_exhausted = true)?;
            self.udp.insert(inode, socket);
        }
        self.next_socket += 1;
        let number = self.next_socket;
        let options = Options::default();
        self.sockets.insert(inode, Socket { number, creator, family, local, options, state });
        Ok(inode)
    }

    /// Forgets the sockets that the program has closed.
    fn sweep(&mut self) -> nix::Result<()> {
        self.poll();
        let open = self.wiring.open_sockets()?;
        self.sockets.retain(|inode, socket| {
            open.contains(inode) || matches!(socket.state, State::Connected(_))
        });
        self.udp.retain(|inode, _| open.contains(inode));
        self.sweep_at_sockets = MIN_SWEEP_SOCKETS.max(2 * self.sockets.len());
        Ok(())
    }

    /// Whether the program has served a port, or has something to send.
    pub(crate) fn is_communicating(&self) -> bool {
        !self.served_ports.is_empty() || !self.events.is_empty() || !self.outgoing.is_empty()
    }

    /// Whether it has anything for the caller.
    pub(crate) fn has_traffic(&self) -> bool {
        let is_empty = self.events.is_empty() && self.outgoing.is_empty();
        !(is_empty && self.loopback_pairs.is_empty() && self.misses.is_empty())
    }

    pub(crate) fn contains(&self, inode: Inode) -> bool {
        self.sockets.contains_key(&inode)
    }

    /// A socket that is known to be simulated and open.
    pub(crate) fn socket(&self, inode: Inode) -> &Socket {
        &self.sockets[&inode]
    }

    pub(crate) fn socket_mut(&mut self, inode: Inode) -> &mut Socket {
        self.sockets.get_mut(&inode).expect("an open socket is never forgotten")
    }

    fn connection_of(&self, inode: Inode) -> Option<(ConnectionId, &Connection)> {
        let State::Connected(id) = self.socket(inode).state else { return None };
        Some((id, self.connections.get(&id)?))
    }

    /// The connection of a socket, if the program has opened it and the caller carries its data.
    pub(crate) fn outbound_connection(&self, inode: Inode) -> Option<ConnectionId> {
        let (id, connection) = self.connection_of(inode)?;
        (connection.is_initiator && matches!(connection.route, Route::Network)).then_some(id)
    }

    /// How many datagrams wait for the caller.
    pub(crate) fn outgoing_datagrams(&self) -> usize {
        self.outgoing.len()
    }

    fn add_connection(&mut self, connection: Connection) -> ConnectionId {
        let id = ConnectionId(self.next_connection);
        self.next_connection += 1;
        if !matches!(connection.phase, Phase::Deferred(_)) {
            self.is_exhausted |= self.wiring.watch(&connection.wire, id).is_err();
        }
        self.connections.insert(id, connection);
        id
    }

    /// `None` unless the inode is that of a socket with a connection.
    pub(crate) fn snapshot(&self, inode: Inode) -> Option<Snapshot> {
        let (id, connection) = self.contains(inode).then(|| self.connection_of(inode))??;
        Some(Snapshot { connection: id, version: connection.version })
    }

    pub(crate) fn is_current(&self, snapshot: Snapshot) -> bool {
        self.connections.get(&snapshot.connection).is_some_and(|it| it.version == snapshot.version)
    }

    /// Whether an address means this machine.
    fn is_own(&self, address: IpAddr) -> bool {
        let is_loopback = match address {
            IpAddr::V4(it) if !self.network.is_container => it.octets()[..3] == [127, 0, 0],
            _ => address.is_loopback(),
        };
        address == self.network.address
            || address.is_unspecified()
            || is_loopback && !self.is_listed(address)
    }

    fn is_listed(&self, address: IpAddr) -> bool {
        self.network.hosts.iter().any(|&(_, listed)| listed == address)
    }

    fn is_name_server(&self, address: SocketAddr) -> bool {
        self.network.is_container && address == NAME_SERVER
    }

    pub(crate) fn peer_address(&self, inode: Inode) -> Option<SocketAddr> {
        if let Some(socket) = self.udp.get(&inode) {
            return socket.peer;
        }
        let (_, connection) = self.connection_of(inode)?;
        (connection.phase == Phase::Established).then_some(connection.remote)
    }

    /// The size of the largest packet that a connected socket can send.
    pub(crate) fn path_mtu(&self, inode: Inode) -> Option<u16> {
        Some(if self.is_own(self.peer_address(inode)?.ip()) { u16::MAX } else { ETHERNET_MTU })
    }

    fn notice(&mut self, notice: Notice) {
        if !self.notices.contains(&notice) {
            self.notices.push(notice);
        }
    }

    /// Returns a socket's pending error, and clears it.
    pub(crate) fn take_error(&mut self, inode: Inode, near: &OwnedFd) -> Option<Errno> {
        match &mut self.socket_mut(inode).state {
            State::Rejected { error, .. } => error.take(),
            State::Failed { error, .. } => sockets::take_error(near).then_some(*error),
            State::Udp => self.udp.get_mut(&inode)?.take_error(near),
            _ => None,
        }
    }

    /// The result of a read, if the kernel's result for the Unix socket would differ from TCP's.
    pub(crate) fn read_result(&self, inode: Inode, near: &OwnedFd) -> Option<nix::Result<usize>> {
        match self.sockets.get(&inode)?.state {
            State::Unconnected | State::Rejected { .. } => Some(Err(Errno::ENOTCONN)),
            State::Failed { .. } if sys::unread_bytes(near) > 0 => None,
            // A reset after end-of-file affects only writes.
            State::Failed { error: Errno::EPIPE, .. } => Some(Ok(0)),
            State::Failed { error, .. } => sockets::take_error(near).then_some(Err(error)),
            _ => None,
        }
    }

    pub(crate) fn take_events(&mut self) -> Vec<SocketEvent> {
        std::mem::take(&mut self.events)
    }

    /// Queues an event for the other end. Consecutive events of a connection are merged if they are
    /// of the same kind.
    fn emit(&mut self, route: Route, event: SocketEvent) {
        use SocketEvent::{Data, KeepAlive, Received, Tuned};
        match route {
            Route::Loopback(peer) => self.looped.extend(peer.map(|peer| (peer, event))),
            Route::NameServer => self.looped.push_back((event.connection(), event)),
            Route::Network => {
                if matches!(event, Data { .. }) {
                    self.count_send();
                }
                let id = event.connection();
                match (self.events.iter_mut().rfind(|last| last.connection() == id), event) {
                    (Some(Data { bytes, .. }), Data { bytes: more, .. }) => bytes.extend(more),
                    (Some(Received { bytes, .. }), Received { bytes: more, .. }) => *bytes += more,
                    (Some(last @ KeepAlive { .. }), event @ KeepAlive { .. })
                    | (Some(last @ Tuned { .. }), event @ Tuned { .. }) => *last = event,
                    (_, event) => self.events.push(event),
                }
            }
        }
    }

    /// Each arrival makes one send an answer, so a loop that only sends makes no progress.
    fn count_send(&mut self) {
        self.has_answered |= self.unanswered > 0;
        self.unanswered = self.unanswered.saturating_sub(1);
    }

    /// Passes the events of connections within this machine to their other ends.
    fn run_loopback(&mut self) {
        const RESET: Arrival<'_> = Arrival::Failure(ConnectionError::Reset);
        while let Some((peer, event)) = self.looped.pop_front() {
            match event {
                event if event.connection() == peer => self.serve_names(event),
                SocketEvent::Data { connection, .. } if !self.connections.contains_key(&peer) => {
                    self.arrive(connection, RESET);
                }
                SocketEvent::Data { bytes, .. } => self.arrive(peer, Arrival::Data(&bytes)),
                SocketEvent::Shutdown { .. } => self.arrive(peer, Arrival::Shutdown),
                SocketEvent::Reset { .. } | SocketEvent::TimedOut { .. } => {
                    self.arrive(peer, RESET);
                }
                SocketEvent::Received { bytes, .. } => {
                    self.arrive(peer, Arrival::Acknowledgment(bytes));
                }
                SocketEvent::Connect { .. }
                | SocketEvent::Close { .. }
                | SocketEvent::Tuned { .. }
                | SocketEvent::KeepAlive { .. } => {}
            }
        }
    }
}
