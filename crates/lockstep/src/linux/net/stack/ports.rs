//! Local addresses: binding, ephemeral ports, and finding the listeners of an address.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::ops::RangeInclusive;

use nix::errno::Errno;

use super::Stack;
use crate::linux::models::rng::Rng;
use crate::linux::net::options::{FREE_BIND, REUSE_ADDRESS, REUSE_PORT};
use crate::linux::net::socket::{Inode, Socket};

/// Linux's default range of ephemeral ports.
const EPHEMERAL: RangeInclusive<u16> = 32768..=60999;

/// The first ephemeral port depends on the seed, so that a restarted machine uses other ports.
pub(super) fn first_ephemeral(rng: &mut Rng) -> u16 {
    EPHEMERAL.start() + rng.below(EPHEMERAL.len()) as u16
}

impl Stack {
    pub(crate) fn bind(&mut self, inode: Inode, requested: SocketAddrV4) -> nix::Result<()> {
        let mut address = requested;
        if !self.is_own(*address.ip()) && !self.socket(inode).options.is_on(FREE_BIND) {
            return Err(Errno::EADDRNOTAVAIL);
        }
        if self.socket(inode).local.port() != 0 {
            return Err(Errno::EINVAL);
        }
        if address.port() == 0 {
            address.set_port(self.ephemeral_port()?);
        } else {
            self.check_available(inode, address)?;
        }
        self.socket_mut(inode).local = address;
        self.udp.entry(inode).and_modify(|socket| socket.requested = requested);
        Ok(())
    }

    /// Gives a socket an ephemeral port, unless it has a port.
    pub(super) fn bind_implicitly(&mut self, inode: Inode) -> nix::Result<()> {
        if self.socket(inode).local.port() == 0 {
            let port = self.ephemeral_port()?;
            self.socket_mut(inode).local.set_port(port);
        }
        Ok(())
    }

    fn ephemeral_port(&mut self) -> nix::Result<u16> {
        for _ in EPHEMERAL {
            let port = self.next_port;
            self.next_port = if port == *EPHEMERAL.end() { *EPHEMERAL.start() } else { port + 1 };
            if self.sockets.values().all(|socket| socket.local.port() != port) {
                return Ok(port);
            }
        }
        Err(Errno::EADDRNOTAVAIL)
    }

    /// Fails with `EADDRINUSE` if another open socket prevents this one from using an address.
    pub(super) fn check_available(&mut self, own: Inode, address: SocketAddrV4) -> nix::Result<()> {
        let is_taken = |stack: &Stack| {
            let socket = stack.socket(own);
            let mut others = stack.sockets.iter().filter(|&(&inode, _)| inode != own);
            others.any(|(_, other)| conflicts(socket, address, other))
        };
        if is_taken(self) {
            self.sweep()?;
        }
        if is_taken(self) { Err(Errno::EADDRINUSE) } else { Ok(()) }
    }

    /// The listeners for a connection, in the order in which to try them; some may be closed. A
    /// listener on the exact address precedes one on all addresses. With `SO_REUSEPORT`, the remote
    /// port selects among equals.
    pub(super) fn listeners(&self, local: SocketAddrV4, remote: SocketAddrV4) -> Vec<Inode> {
        let mut listeners = Vec::new();
        for address in [*local.ip(), Ipv4Addr::UNSPECIFIED] {
            let address = SocketAddrV4::new(address, local.port());
            let mut group = self
                .sockets
                .iter()
                .filter(|(_, socket)| socket.is_listening() && socket.local == address)
                .map(|(&inode, socket)| (socket.number, inode))
                .collect::<Vec<_>>();
            group.sort_unstable();
            let first = usize::from(remote.port()).checked_rem(group.len()).unwrap_or(0);
            group.rotate_left(first);
            listeners.extend(group.into_iter().map(|(_, inode)| inode));
        }
        listeners
    }

    /// The addresses of the open listeners, in ascending order. Empty if the supervisor has no
    /// descriptor left to find out which are open.
    pub(crate) fn listening_addresses(&self) -> Vec<SocketAddrV4> {
        let open = self.wiring.open_sockets().unwrap_or_default();
        let sockets = open.iter().filter_map(|inode| self.sockets.get(inode));
        let addresses = sockets.filter(|socket| socket.is_listening()).map(|socket| socket.local);
        addresses.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Binds a socket that is about to send to `remote`, and returns the addresses of both ends.
    pub(super) fn route(
        &mut self,
        inode: Inode,
        mut remote: SocketAddrV4,
    ) -> nix::Result<(SocketAddrV4, SocketAddrV4)> {
        if remote.ip().is_unspecified() {
            remote.set_ip(Ipv4Addr::LOCALHOST);
        }
        let (own, is_loopback) = (self.network.address, self.is_own(*remote.ip()));
        if !is_loopback && !self.is_listed(*remote.ip()) {
            return Err(Errno::ENETUNREACH);
        }
        let source = match *self.socket(inode).local.ip() {
            Ipv4Addr::UNSPECIFIED if is_loopback && *remote.ip() != own => Ipv4Addr::LOCALHOST,
            Ipv4Addr::UNSPECIFIED => own,
            bound if bound == own || is_loopback => bound,
            // A loopback address can't be the source of a packet to another host.
            _ => return Err(Errno::EINVAL),
        };
        self.bind_implicitly(inode)?;
        Ok((SocketAddrV4::new(source, self.socket(inode).local.port()), remote))
    }
}

/// Whether `other` prevents `socket` from using an address.
fn conflicts(socket: &Socket, address: SocketAddrV4, other: &Socket) -> bool {
    let (ours, theirs) = (address.ip(), other.local.ip());
    let both = |option| socket.options.is_on(option) && other.options.is_on(option);
    other.local.port() == address.port()
        && other.is_tcp() == socket.is_tcp()
        && (ours == theirs || ours.is_unspecified() || theirs.is_unspecified())
        && !both(REUSE_PORT)
        && (!both(REUSE_ADDRESS) || other.is_listening())
}
