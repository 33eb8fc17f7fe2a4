//! Local addresses: binding, ephemeral ports, and finding the listeners of an address.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4};
use std::ops::RangeInclusive;

use nix::errno::Errno;

use super::Stack;
use crate::linux::models::rng::Rng;
use crate::linux::net::address::{is_localhost, to_ipv4};
use crate::linux::net::interfaces::interfaces;
use crate::linux::net::options::{
    BIND_WITHOUT_PORT, FREE_BIND, IPV6_FREE_BIND, IPV6_ONLY, REUSE_ADDRESS, REUSE_PORT,
};
use crate::linux::net::socket::{Inode, Socket};
use crate::linux::net::udp::UdpSocket;
use crate::net::Port;

/// Linux's default range of ephemeral ports.
const EPHEMERAL: RangeInclusive<u16> = 32768..=60999;

/// The first ephemeral port depends on the seed, so that a restarted machine uses other ports.
pub(super) fn first_ephemeral(rng: &mut Rng) -> u16 {
    EPHEMERAL.start() + rng.below(EPHEMERAL.len()) as u16
}

impl Stack {
    pub(crate) fn bind(&mut self, inode: Inode, requested: SocketAddr) -> nix::Result<()> {
        let mut address = requested;
        if address.is_ipv4() && self.socket(inode).options.is_on(IPV6_ONLY) {
            return Err(Errno::EINVAL);
        }
        let socket = self.socket(inode);
        let is_free = socket.options.is_on(FREE_BIND)
            || socket.options.is_on(IPV6_FREE_BIND)
            || socket.is_udp() && self.is_group(address.ip());
        if !self.is_own(address.ip()) && !is_free {
            return Err(Errno::EADDRNOTAVAIL);
        }
        if self.socket(inode).local.port() != 0 {
            return Err(Errno::EINVAL);
        }
        if address.port() != 0 {
            self.check_available(inode, address)?;
        } else if !self.socket(inode).options.is_on(BIND_WITHOUT_PORT) {
            address.set_port(self.ephemeral_port()?);
        }
        self.socket_mut(inode).local = address;
        self.udp.entry(inode).and_modify(|socket| socket.requested = requested);
        if self.socket(inode).is_udp() && requested.port() != 0 {
            self.record_served(inode, Port::Udp(requested.port()));
        }
        Ok(())
    }

    pub(super) fn record_served(&mut self, inode: Inode, port: Port) {
        let socket = self.socket(inode);
        let is_reachable = socket.covers(socket.local.ip(), self.network.address.into());
        *self.served_ports.entry(port).or_default() |= is_reachable;
    }

    /// Whether traffic for an address of this machine goes to the caller, because it is for
    /// `localhost` and no socket here serves its port.
    pub(super) fn is_forwarded(&mut self, address: IpAddr, port: Port) -> nix::Result<bool> {
        let is_published = self.network.published_ports.iter().any(|it| port == Port::Tcp(*it));
        if !(self.network.forwards_localhost || is_published) || !is_localhost(address) {
            return Ok(false);
        }
        let is_served = |stack: &Stack| {
            stack.sockets.iter().any(|(inode, socket)| match port {
                Port::Tcp(port) => socket.local.port() == port && socket.is_listening(),
                Port::Udp(port) => {
                    socket.local.port() == port
                        && stack.udp.get(inode).is_some_and(UdpSocket::is_open)
                }
            })
        };
        if matches!(port, Port::Tcp(_)) && is_served(self) {
            self.sweep()?;
        }
        Ok(!is_served(self))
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
    pub(super) fn check_available(&mut self, own: Inode, address: SocketAddr) -> nix::Result<()> {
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
    pub(super) fn listeners(&self, local: SocketAddr, remote: SocketAddr) -> Vec<Inode> {
        let mut listeners = Vec::new();
        for address in [local.ip(), Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()] {
            let address = SocketAddr::new(address, local.port());
            let mut group = self
                .sockets
                .iter()
                .filter(|(_, socket)| socket.is_listening() && socket.local == address)
                .filter(|(_, socket)| socket.covers(address.ip(), local.ip()))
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
        let addresses = sockets.filter(|socket| socket.is_listening()).map(|socket| {
            let SocketAddr::V6(local) = socket.local else { return to_ipv4(socket.local) };
            match socket.covers((*local.ip()).into(), self.network.address.into()) {
                true => SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, local.port()),
                false => to_ipv4(socket.local),
            }
        });
        addresses.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Whether an address is one for multicast or broadcast.
    pub(super) fn is_group(&self, address: IpAddr) -> bool {
        let broadcasts = interfaces(&self.network).map(|interface| interface.broadcast());
        let is_broadcast = |it: Ipv4Addr| it.is_broadcast() || broadcasts.contains(&Some(it));
        address.is_multicast() || matches!(address, IpAddr::V4(it) if is_broadcast(it))
    }

    /// Fails unless an address belongs to this machine or to another host.
    pub(super) fn check_reachable(&self, address: IpAddr) -> nix::Result<()> {
        (self.is_own(address) || self.is_listed(address)).then_some(()).ok_or(Errno::ENETUNREACH)
    }

    /// Binds a socket that is about to send to `remote`, and returns the addresses of both ends.
    pub(super) fn route(
        &mut self,
        inode: Inode,
        mut remote: SocketAddr,
    ) -> nix::Result<(SocketAddr, SocketAddr)> {
        let (socket, own) = (self.socket(inode), IpAddr::from(self.network.address));
        let bound = socket.local.ip();
        let localhost: IpAddr = match remote.is_ipv4() || bound.is_ipv4() {
            true => Ipv4Addr::LOCALHOST.into(),
            false => Ipv6Addr::LOCALHOST.into(),
        };
        if remote.ip().is_unspecified() {
            remote.set_ip(localhost);
        }
        let is_loopback = self.is_own(remote.ip());
        let source = match bound {
            _ if !bound.is_unspecified() => bound,
            _ if is_loopback && remote.ip() != own => localhost,
            _ => own,
        };
        if source.is_ipv4() != remote.is_ipv4() || !socket.covers(bound, source) {
            return Err(Errno::ENETUNREACH);
        }
        // A loopback address can't be the source of a packet to another host.
        if source != own && !is_loopback {
            return Err(Errno::EINVAL);
        }
        self.bind_implicitly(inode)?;
        Ok((SocketAddr::new(source, self.socket(inode).local.port()), remote))
    }

    /// The addresses of a packet to another host, as the caller sees them.
    pub(super) fn outbound(&self, local: SocketAddr, remote: SocketAddr) -> [SocketAddrV4; 2] {
        [SocketAddrV4::new(self.network.address, local.port()), to_ipv4(remote)]
    }
}

/// Whether `other` prevents `socket` from using an address.
fn conflicts(socket: &Socket, address: SocketAddr, other: &Socket) -> bool {
    let (ours, theirs) = (address.ip(), other.local.ip());
    let both = |option| socket.options.is_on(option) && other.options.is_on(option);
    other.local.port() == address.port()
        && other.is_tcp() == socket.is_tcp()
        && (socket.covers(ours, theirs) || other.covers(theirs, ours))
        && !both(REUSE_PORT)
        && (!both(REUSE_ADDRESS) || other.is_listening())
}
