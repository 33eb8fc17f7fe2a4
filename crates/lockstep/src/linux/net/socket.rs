//! The state of one simulated socket, and of one end of a connection.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

use nix::errno::Errno;

use super::address::Family;
use super::options::{IPV6_ONLY, Options};
pub(crate) use super::wire::Inode;
use super::wire::{FAR_BUFFER_BYTES, Wire};
use crate::linux::kernel::Id;
use crate::linux::kernel::copying::{
    Copyable, Numbered, Refusal, Saved, Saver, constant, copy_rules, rules, wrapped,
};
use crate::net::{ConnectionId, KeepAlive, Tuning, WINDOW_BYTES};

#[derive(Debug)]
pub(crate) struct Socket {
    /// A sequence number, which orders sockets in the same way in every run.
    pub(super) number: u64,
    /// The process that has created it, or its listener.
    pub(super) creator: Id,
    pub(crate) family: Family,
    pub(crate) local: SocketAddr,
    pub(crate) options: Options,
    pub(crate) state: State,
}

copy_rules!(Socket {
    number: same,
    creator: same,
    family: same,
    local: same,
    options: same,
    state: nested,
});

#[derive(Debug)]
pub(crate) enum State {
    /// A new TCP socket.
    Unconnected,
    /// A TCP socket whose blocking `connect` failed. It keeps its wire, so that it can connect
    /// again.
    Rejected {
        wire: Wire,
        /// The error, until it has been reported.
        error: Option<Errno>,
    },
    Listening {
        /// The connections that have not been accepted, oldest first.
        backlog: VecDeque<ConnectionId>,
        capacity: usize,
    },
    /// It is connecting or connected.
    Connected(ConnectionId),
    /// Its connection failed, or it stopped listening. The kernel remembers whether the error has
    /// been reported: until then the near end has `ECONNRESET` pending.
    Failed {
        error: Errno,
        /// Whether `connect` has returned the outcome of the handshake.
        is_connect_reported: bool,
    },
    /// The stack keeps the rest of its state apart, so that a datagram finds its socket without a
    /// pass over all connections.
    Udp,
    /// A socket that queries the network interfaces.
    Netlink { port: u32, replies: VecDeque<Vec<u8>> },
}

impl Copyable for State {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        Ok(match *self {
            State::Unconnected => constant(|| State::Unconnected),
            State::Rejected { ref wire, error } => {
                wrapped(wire.save(saver)?, move |wire| State::Rejected { wire, error })
            }
            State::Listening { ref backlog, capacity } => {
                let backlog = rules::same(backlog, saver)?;
                wrapped(backlog, move |backlog| State::Listening { backlog, capacity })
            }
            State::Connected(id) => constant(move || State::Connected(id)),
            State::Failed { error, is_connect_reported } => {
                constant(move || State::Failed { error, is_connect_reported })
            }
            State::Udp => constant(|| State::Udp),
            State::Netlink { port, ref replies } => {
                let replies = rules::same(replies, saver)?;
                wrapped(replies, move |replies| State::Netlink { port, replies })
            }
        })
    }
}

impl Socket {
    /// Whether it would receive what is sent to `destination`, if it were bound to `bound`.
    pub(super) fn covers(&self, bound: IpAddr, destination: IpAddr) -> bool {
        let is_of_family = match destination {
            IpAddr::V4(_) => !self.options.is_on(IPV6_ONLY),
            IpAddr::V6(_) => bound.is_ipv6(),
        };
        bound == destination || bound.is_unspecified() && is_of_family
    }

    pub(crate) fn is_tcp(&self) -> bool {
        !matches!(self.state, State::Udp | State::Netlink { .. })
    }

    pub(crate) fn is_udp(&self) -> bool {
        matches!(self.state, State::Udp)
    }

    pub(crate) fn is_netlink(&self) -> bool {
        matches!(self.state, State::Netlink { .. })
    }

    pub(crate) fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening { .. })
    }
}

/// One end of a TCP connection.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) wire: Wire,
    /// `None` until the program has accepted it.
    pub(super) socket: Option<Inode>,
    pub(super) local: SocketAddr,
    pub(super) remote: SocketAddr,
    pub(super) route: Route,
    /// Whether this end has opened the connection.
    pub(super) is_initiator: bool,
    /// Whether it has opened a connection within the machine, which its first write may expose.
    pub(super) is_exposable: bool,
    pub(super) phase: Phase,
    /// Whether `connect` or `accept` has returned it as established.
    pub(super) is_reported: bool,
    pub(super) unacknowledged_bytes: usize,
    /// The limit on the unacknowledged bytes.
    pub(super) window_bytes: usize,
    /// Delivered data for which the wire has no room yet.
    pub(super) inbound: VecDeque<u8>,
    /// How much larger the receive buffer is than the wire.
    pub(super) extension_bytes: usize,
    /// The inbound bytes that count as received, because they fit in that extension.
    pub(super) extended_bytes: usize,
    pub(super) input: Input,
    pub(super) has_sent_shutdown: bool,
    /// The settings that the caller was last told.
    pub(super) keep_alive: Option<KeepAlive>,
    pub(super) tuning: Tuning,
    /// Whether the program has asked for the unacknowledged bytes, whose count must then be exact.
    pub(super) is_inspected: bool,
    /// Increases whenever its socket may have become ready.
    pub(super) version: u64,
}

copy_rules!(Connection {
    wire: nested,
    socket: translated(|old, restorer| Ok(old.map(|it| restorer.number(Numbered::Socket, it)))),
    local: same,
    remote: same,
    route: same,
    is_initiator: same,
    is_exposable: same,
    // A deferred connection has the inode of a listener here, but is never copied.
    phase: same,
    is_reported: same,
    unacknowledged_bytes: same,
    window_bytes: same,
    inbound: same,
    extension_bytes: same,
    extended_bytes: same,
    input: same,
    has_sent_shutdown: same,
    keep_alive: same,
    tuning: same,
    is_inspected: same,
    version: same,
});

impl Connection {
    pub(super) fn new(
        wire: Wire,
        local: SocketAddr,
        remote: SocketAddr,
        route: Route,
        phase: Phase,
    ) -> Connection {
        Connection {
            wire,
            socket: None,
            local,
            remote,
            route,
            is_initiator: matches!(phase, Phase::Connecting { .. }),
            is_exposable: false,
            phase,
            is_reported: false,
            unacknowledged_bytes: 0,
            inbound: VecDeque::new(),
            input: Input::Open,
            has_sent_shutdown: false,
            keep_alive: None,
            tuning: Tuning::default(),
            is_inspected: false,
            window_bytes: WINDOW_BYTES,
            extension_bytes: 0,
            extended_bytes: 0,
            version: 0,
        }
    }

    /// Applies the buffer sizes of its socket.
    pub(super) fn resize(&mut self, options: &Options) {
        self.window_bytes = options.window_bytes();
        if let Some(bytes) = options.stream_buffer_bytes() {
            self.wire.resize(bytes);
            self.extension_bytes = bytes.saturating_sub(FAR_BUFFER_BYTES);
        }
    }

    /// As in Linux, a full socket becomes writable again once a third of its window is free.
    pub(super) fn is_writable(&self) -> bool {
        self.unacknowledged_bytes < self.window_bytes / 3 * 2
    }

    /// Whether much data is waiting for the other end. The caller withholds the acknowledgment of
    /// half as much at most.
    pub(super) fn is_backed_up(&self) -> bool {
        self.unacknowledged_bytes >= self.window_bytes.min(WINDOW_BYTES) / 2
    }
}

/// A connection at one moment. Its socket can't become ready while this is current.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Snapshot {
    pub(super) connection: ConnectionId,
    pub(super) version: u64,
}

/// Where the other end of a connection is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Route {
    /// On another machine, or on this one if it is exposed. The caller receives the events.
    Network,
    /// On this machine; `None` while the listener's backlog is full.
    Loopback(Option<ConnectionId>),
    /// It is the machine's name server.
    NameServer,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Connecting {
        /// Whether a thread is blocked in `connect`.
        is_awaited: bool,
    },
    /// It is hidden from this listener until data arrives (`TCP_DEFER_ACCEPT`).
    Deferred(Inode),
    Established,
    /// It failed in a listener's backlog. The error is raised once the program has accepted it.
    Failed(Errno),
}

/// The state of the receiving direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Input {
    Open,
    /// End-of-file follows the inbound data.
    Ending,
    /// The other end's shutdown has reached the program's socket.
    Ended,
    /// The program has shut this direction down, so data is discarded.
    Discarded,
}
