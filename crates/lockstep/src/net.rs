//! A simulated network between supervised programs.
//!
//! With [`Program::network`](crate::Program::network), a [`Process`](crate::Process) is one machine
//! with its own address, host name and ports. Its sockets never reach the kernel's network
//! stack. What it sends by TCP becomes a [`SocketEvent`], which the caller passes to the other
//! machine when it chooses to:
//!
//! | event | method to call on the other machine |
//! |---|---|
//! | `Connect` | `accept_connection`; then `complete_connect` or `fail_connection` on this one |
//! | `Data` | `deliver` |
//! | `Received` | `acknowledge` |
//! | `Shutdown` | `deliver_shutdown` |
//! | `Reset` | `fail_connection` |
//!
//! The caller is also responsible for TCP's timers (the connect timeout and keep-alive), and for
//! resetting a connection whose data arrives at an end that has been closed. Connections within one
//! machine have no events and no latency.
//!
//! What it sends by UDP to another machine becomes a [`Datagram`]. The caller passes it to
//! `deliver_datagram` any number of times, and reports a closed port with `refuse_datagram`.
//!
//! # What a program sees
//!
//! - `0.0.0.0` and `127.0.0.0/24` mean the machine itself. An address that is not in the table of
//!   hosts is unreachable (`ENETUNREACH`).
//! - `/etc/hosts`, the host name and the network interfaces (`lo` and `eth0`) describe the
//!   simulated machine. There is no DNS server.
//! - There is no IPv6 (`EAFNOSUPPORT`), so servers fall back to IPv4.
//! - A UDP socket buffers 208 KiB by default, and drops what doesn't fit. There is no broadcast or
//!   multicast.
//! - Writes are trapped, so a write to a full socket or pipe waits in virtual time.
//! - Ports have no `TIME_WAIT` state. Buffer sizes and timeouts apply. Options that tune packets,
//!   such as `TCP_NODELAY`, are only stored.
//!
//! A [`Notice::UnsupportedCall`](crate::Notice::UnsupportedCall) names anything else that the
//! program tries, such as urgent data or a raw socket.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

/// The maximum number of bytes that one end of a connection sends without an
/// [acknowledgment](crate::Process::acknowledge). Further writes block, or fail with `EAGAIN`.
/// `SO_SNDBUF` replaces it.
pub const WINDOW_BYTES: usize = 256 << 10;

/// A machine's own address and name, and the hosts that it can reach.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Network {
    pub(crate) address: Ipv4Addr,
    pub(crate) host_name: String,
    pub(crate) hosts: Vec<(String, Ipv4Addr)>,
    pub(crate) is_container: bool,
    pub(crate) forwards_localhost: bool,
    /// The TCP ports of `localhost` that it forwards in any case.
    pub(crate) published_ports: Vec<u16>,
}

impl Network {
    /// Creates the network of a machine that can reach only itself. Host names are truncated to the
    /// kernel's limit of 64 bytes.
    pub fn new(address: Ipv4Addr, host_name: impl Into<String>) -> Network {
        Network {
            address,
            host_name: host_name.into(),
            hosts: Vec::new(),
            is_container: false,
            forwards_localhost: false,
            published_ports: Vec::new(),
        }
    }

    /// Adds a reachable host, and lists it in `/etc/hosts`. An address may have several names.
    #[must_use]
    pub fn host(mut self, name: impl Into<String>, address: Ipv4Addr) -> Network {
        self.hosts.push((name.into(), address));
        self
    }

    /// Makes the network resemble that of a container. The machine gets IPv6 sockets, all of
    /// `127.0.0.0/8`, routes, and a name server. Traffic between machines remains IPv4.
    #[must_use]
    pub fn container(mut self) -> Network {
        self.is_container = true;
        self
    }

    /// Passes the connections to these ports of `localhost` to the caller, unless the machine
    /// serves the port itself.
    #[must_use]
    pub fn published_ports(self, published_ports: Vec<u16>) -> Network {
        Network { published_ports, ..self }
    }

    /// Passes traffic for `localhost` to the caller, unless the machine serves that port itself.
    /// The caller sees the destination `127.0.0.1`, and must use it as the source of replies.
    #[must_use]
    pub fn forward_localhost(mut self) -> Network {
        self.forwards_localhost = true;
        self
    }
}

/// A port on which a program has listened, or to which it has bound a UDP socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Port {
    /// A TCP port.
    Tcp(u16),
    /// A UDP port.
    Udp(u16),
}

/// The ports that a program has served, each with whether other machines could reach it.
pub type ServedPorts = BTreeMap<Port, bool>;

/// One end of a connection. Each [`Process`](crate::Process) numbers its own, and never reuses a
/// number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

/// Something that a machine did to a connection with another machine.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum SocketEvent {
    /// It began to connect (SYN). The attempt is pending until the caller completes or fails it.
    Connect {
        /// The new connection.
        connection: ConnectionId,
        /// The address of this end.
        local: SocketAddrV4,
        /// The address that it connects to.
        remote: SocketAddrV4,
    },
    /// It sent data.
    Data {
        /// The sending end.
        connection: ConnectionId,
        /// The bytes of one or more writes.
        bytes: Vec<u8>,
    },
    /// It will send no more data (FIN), but may still receive.
    Shutdown {
        /// The sending end.
        connection: ConnectionId,
    },
    /// It closed the last descriptor, after a `Shutdown`. This is the connection's last event.
    Close {
        /// The closed end.
        connection: ConnectionId,
    },
    /// It aborted the connection (RST): it closed a socket that had unread data or a linger time of
    /// zero, abandoned a `connect`, or closed the listener before accepting. This is the
    /// connection's last event.
    Reset {
        /// The aborted end.
        connection: ConnectionId,
    },
    /// Delivered bytes entered the socket's receive buffer.
    Received {
        /// The receiving end.
        connection: ConnectionId,
        /// The number of bytes.
        bytes: usize,
    },
    /// It changed the keep-alive settings.
    KeepAlive {
        /// The end that sends the probes.
        connection: ConnectionId,
        /// `None` if keep-alive is off, which is the default.
        settings: Option<KeepAlive>,
    },
    /// It changed other settings that the caller must apply.
    Tuned {
        /// The connection.
        connection: ConnectionId,
        /// All its settings.
        tuning: Tuning,
    },
    /// Its `TCP_USER_TIMEOUT` expired while the other end accepted no data. The other end is not
    /// notified. This is the connection's last event.
    TimedOut {
        /// The connection.
        connection: ConnectionId,
    },
}

/// The settings of one end of a connection, other than keep-alive, that the caller must apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Tuning {
    /// How long `connect` tries.
    pub connect_timeout: Duration,
    /// How long data may be retransmitted, and keep-alive probes may be unanswered.
    pub user_timeout: Option<Duration>,
    /// Whether Linux's `close` would wait for the last acknowledgment (`SO_LINGER`).
    pub lingers: bool,
    /// The caller must acknowledge received bytes once there are this many.
    pub update_bytes: usize,
}

impl Tuning {
    /// Linux's first retransmission timeout for data on a fast network. The user timeout starts
    /// after it.
    pub const MIN_RTO: Duration = Duration::from_millis(200);
    /// A limit's description, for a socket that lingers while its data is stuck.
    pub const LINGER_LIMIT: &str = "it closed a socket with SO_LINGER while its data was stuck; \
        Linux would have blocked that call, but it returned at once";
}

impl Default for Tuning {
    fn default() -> Tuning {
        Tuning {
            // The effect of `tcp_syn_retries = 6`.
            connect_timeout: Duration::from_secs(127),
            user_timeout: None,
            lingers: false,
            // Each acknowledgment costs the sender a step.
            update_bytes: WINDOW_BYTES / 4,
        }
    }
}

impl SocketEvent {
    /// The end of the connection on the machine that produced the event.
    pub fn connection(&self) -> ConnectionId {
        match *self {
            SocketEvent::Connect { connection, .. }
            | SocketEvent::Data { connection, .. }
            | SocketEvent::Shutdown { connection }
            | SocketEvent::Close { connection }
            | SocketEvent::Reset { connection }
            | SocketEvent::Received { connection, .. }
            | SocketEvent::Tuned { connection, .. }
            | SocketEvent::TimedOut { connection }
            | SocketEvent::KeepAlive { connection, .. } => connection,
        }
    }
}

/// When an idle connection is probed, and when it times out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeepAlive {
    /// The idle time before the first probe (`TCP_KEEPIDLE`).
    pub idle: Duration,
    /// The time between probes (`TCP_KEEPINTVL`).
    pub interval: Duration,
    /// The number of unanswered probes after which the connection times out (`TCP_KEEPCNT`).
    pub probes: u32,
}

/// Why a connection failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ConnectionError {
    /// No socket listens on the port (`ECONNREFUSED`).
    #[error("connection refused")]
    Refused,
    /// The other end aborted the connection (`ECONNRESET`).
    #[error("connection reset by peer")]
    Reset,
    /// The other end did not respond (`ETIMEDOUT`).
    #[error("connection timed out")]
    TimedOut,
}

/// A UDP datagram between two machines.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Datagram {
    /// The address of the socket that sent it.
    pub source: SocketAddrV4,
    /// The address that it was sent to.
    pub destination: SocketAddrV4,
    /// The payload, which may be empty.
    pub bytes: Vec<u8>,
}

impl Datagram {
    /// A datagram from `source` to `destination`.
    pub fn new(source: SocketAddrV4, destination: SocketAddrV4, bytes: Vec<u8>) -> Datagram {
        Datagram { source, destination, bytes }
    }
}

/// Why a machine dropped a [`Datagram`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DatagramError {
    /// No socket receives it. Linux would answer with ICMP's "port unreachable".
    #[error("port unreachable")]
    Refused,
    /// The socket's receive buffer is full, or the program has shut it down.
    #[error("receive buffer full")]
    BufferFull,
}

/// Something that arrives for an existing connection.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Arrival<'a> {
    Accepted,
    Data(&'a [u8]),
    Shutdown,
    Acknowledgment(usize),
    Failure(ConnectionError),
}
