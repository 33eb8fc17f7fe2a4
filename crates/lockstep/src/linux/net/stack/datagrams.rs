//! UDP: sending a datagram, and finding the socket that receives it.

use std::cmp::Reverse;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4};
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;

use super::Stack;
use crate::host::Miss;
use crate::linux::kernel::sockets;
use crate::linux::net::interfaces::ETHERNET_MTU;
use crate::linux::net::options::{
    BROADCAST, IPV6_RECEIVE_ERRORS, RECEIVE_BUFFER, RECEIVE_ERRORS, REUSE_PORT,
};
use crate::linux::net::socket::Inode;
use crate::linux::net::udp::{BUFFER_BYTES, Envelope, UdpSocket, charge};
use crate::linux::net::{dns, wire};
use crate::net::{Datagram, DatagramError, Port};
use crate::outcome::Notice;

/// The limit on the datagrams that wait for the caller. Sending takes no virtual time, so only this
/// limit bounds the memory that a flood takes.
const MAX_OUTGOING_BYTES: usize = 16 << 20;
/// The size of the IPv4 and UDP headers.
const HEADER_BYTES: usize = 28;

impl Stack {
    fn udp_mut(&mut self, inode: Inode) -> &mut UdpSocket {
        self.udp.get_mut(&inode).expect("the socket is an open UDP socket")
    }

    /// Sets the peer of a UDP socket, or with `None` clears it.
    pub(crate) fn connect_udp(
        &mut self,
        inode: Inode,
        remote: Option<SocketAddr>,
    ) -> nix::Result<()> {
        // A container has a default route. Programs connect through it to learn their own address.
        if let Some(remote) = remote.filter(|_| !self.network.is_container) {
            self.check_reachable(remote.ip())?;
        }
        let (local, peer) = match remote {
            Some(remote) => self.route(inode, remote).map(|(local, peer)| (local, Some(peer)))?,
            None => (self.udp_mut(inode).requested, None),
        };
        self.socket_mut(inode).local = local;
        self.udp_mut(inode).peer = peer;
        Ok(())
    }

    /// As in Linux, this takes effect even if it fails because the socket has no peer. Programs use
    /// it to wake up a thread that waits for a datagram.
    pub(super) fn shut_down_udp(
        &mut self,
        inode: Inode,
        near: &OwnedFd,
        how: i32,
    ) -> nix::Result<()> {
        sockets::shut_down(near, how);
        let socket = self.udp_mut(inode);
        socket.may_send &= how == libc::SHUT_RD;
        socket.peer.map(drop).ok_or(Errno::ENOTCONN)
    }

    /// Sends a datagram to `destination`, or else to the socket's peer. `from` replaces its source
    /// address. Returns false if it is lost because too many wait for the caller.
    pub(crate) fn send_datagram(
        &mut self,
        inode: Inode,
        near: &OwnedFd,
        from: Option<IpAddr>,
        destination: Option<SocketAddr>,
        bytes: Vec<u8>,
    ) -> nix::Result<bool> {
        if destination.is_some_and(|address| address.port() == 0) {
            return Err(Errno::EINVAL);
        }
        let destination = destination.or(self.udp_mut(inode).peer).ok_or(Errno::EDESTADDRREQ)?;
        self.check_deliverable(inode, destination.ip(), bytes.len())?;
        let (mut source, destination) = self.route(inode, destination)?;
        if let Some(from) = from {
            let may_leave = from == self.network.address || self.is_own(destination.ip());
            if !self.is_own(from) || !may_leave || from.is_ipv4() != destination.is_ipv4() {
                return Err(Errno::EINVAL);
            }
            source.set_ip(from);
        }
        let socket = self.udp_mut(inode);
        if let Some(error) = socket.take_error(near).or((!socket.may_send).then_some(Errno::EPIPE))
        {
            return Err(error);
        }
        if self.is_name_server(destination) {
            if let Some(reply) = dns::answer(&self.network, &bytes) {
                if let Some(name) = dns::unknown_name(&reply) {
                    self.record_miss(Miss::UnknownName(name));
                }
                let _may_be_dropped = self.enqueue_datagram(destination, source, &reply);
            }
            return Ok(true);
        }
        if self.is_forwarded(destination.ip(), Port::Udp(destination.port()))? {
            self.forwarded.insert(source.port(), destination.ip());
        } else if self.is_own(destination.ip()) {
            if self.enqueue_datagram(source, destination, &bytes) == Err(DatagramError::Refused) {
                self.refuse(source, destination);
            }
            return Ok(true);
        }
        let [source, destination] = self.outbound(source, destination);
        let datagram = Datagram::new(source, destination, bytes);
        self.outgoing_bytes += charge(datagram.bytes.len());
        let has_room = self.outgoing_bytes <= MAX_OUTGOING_BYTES;
        self.outgoing.extend(has_room.then_some(datagram));
        self.count_send();
        Ok(has_room)
    }

    /// Fails unless a socket may send a payload of this length to an address.
    fn check_deliverable(
        &mut self,
        inode: Inode,
        address: IpAddr,
        length: usize,
    ) -> nix::Result<()> {
        let options = &self.socket(inode).options;
        if self.is_group(address) {
            if !address.is_multicast() && !options.is_on(BROADCAST) {
                return Err(Errno::EACCES);
            }
            self.notice(Notice::UnsupportedCall { name: "send (broadcast or multicast)".into() });
        } else if length + HEADER_BYTES > ETHERNET_MTU.into()
            && options.forbids_fragments()
            && !self.is_own(address)
        {
            return Err(Errno::EMSGSIZE);
        }
        self.check_reachable(address)
    }

    pub(crate) fn take_datagrams(&mut self) -> Vec<Datagram> {
        self.outgoing_bytes = 0;
        std::mem::take(&mut self.outgoing)
    }

    /// Handles a datagram from another machine.
    pub(crate) fn deliver_datagram(&mut self, datagram: &Datagram) -> Result<(), DatagramError> {
        if *datagram.destination.ip() != self.network.address {
            return Err(DatagramError::Refused);
        }
        let [local, remote] = self.inbound(datagram.destination, datagram.source);
        self.unanswered += 1;
        self.enqueue_datagram(remote, local, &datagram.bytes)
    }

    /// The addresses of a packet from the caller, as the program sees them.
    fn inbound(&self, local: SocketAddrV4, remote: SocketAddrV4) -> [SocketAddr; 2] {
        let localhost = self.forwarded.get(&local.port());
        match localhost.filter(|_| *remote.ip() == Ipv4Addr::LOCALHOST) {
            Some(&localhost) => [local, remote].map(|it| SocketAddr::new(localhost, it.port())),
            None => [local.into(), remote.into()],
        }
    }

    fn enqueue_datagram(
        &mut self,
        source: SocketAddr,
        destination: SocketAddr,
        bytes: &[u8],
    ) -> Result<(), DatagramError> {
        let receiver = self.receiver(destination, source).ok_or(DatagramError::Refused)?;
        let size = self.socket(receiver).options.positive(RECEIVE_BUFFER).unwrap_or(BUFFER_BYTES);
        let envelope = Envelope { source, destination: destination.ip() };
        self.udp_mut(receiver).push(envelope, bytes, size)?;
        self.has_news = true;
        Ok(())
    }

    /// Handles another machine's refusal of a datagram from `local` to `remote`.
    pub(crate) fn refuse_datagram(&mut self, local: SocketAddrV4, remote: SocketAddrV4) {
        let [local, remote] = self.inbound(local, remote);
        self.refuse(local, remote);
    }

    /// Handles ICMP's "port unreachable". Linux reports it only to a socket that is connected, or
    /// that has asked for errors.
    fn refuse(&mut self, local: SocketAddr, remote: SocketAddr) {
        let Some(inode) = self.receiver(local, remote) else { return };
        let option = if remote.is_ipv4() { RECEIVE_ERRORS } else { IPV6_RECEIVE_ERRORS };
        let wants_errors = self.socket(inode).options.is_on(option);
        let socket = self.udp_mut(inode);
        if socket.peer.is_some() || wants_errors {
            socket.has_queued_error |= wants_errors;
            socket.refuse();
            self.has_news = true;
        }
    }

    /// Whether Linux would have an entry in a UDP socket's error queue.
    pub(crate) fn has_queued_error(&self, inode: Inode) -> bool {
        self.udp[&inode].has_queued_error
    }

    /// The open socket that receives what `remote` sends to `local`. A socket on the exact address
    /// precedes one on all addresses, and then a connected one precedes the others. Among equals,
    /// the remote port selects one with `SO_REUSEPORT`, and otherwise the newest one wins.
    fn receiver(&self, local: SocketAddr, remote: SocketAddr) -> Option<Inode> {
        wire::await_forks();
        let matches = self.udp.iter().filter_map(|(&inode, udp)| {
            let socket = self.socket(inode);
            let is_exact = socket.local.ip() == local.ip();
            let is_match = socket.local.port() == local.port()
                && socket.covers(socket.local.ip(), local.ip())
                && udp.peer.is_none_or(|peer| peer == remote);
            (is_match && local.port() != 0 && udp.is_open()).then_some((
                (is_exact, udp.peer.is_some()),
                socket.number,
                inode,
            ))
        });
        let mut matches = matches.collect::<Vec<_>>();
        matches.sort_unstable_by_key(|&it| Reverse(it));
        let best = matches.chunk_by(|left, right| left.0 == right.0).next()?;
        let is_shared = self.socket(best[0].2).options.is_on(REUSE_PORT);
        Some(best[if is_shared { usize::from(remote.port()) % best.len() } else { 0 }].2)
    }

    /// Returns a socket's oldest datagram, if it has one.
    pub(crate) fn receive_datagram(
        &mut self,
        inode: Inode,
        near: &OwnedFd,
        is_peek: bool,
    ) -> Option<(Envelope, Vec<u8>)> {
        self.udp_mut(inode).pop(near, is_peek)
    }

    /// Whether a UDP socket has a pending error.
    pub(crate) fn is_refused(&self, inode: Inode) -> bool {
        self.udp[&inode].is_refused()
    }

    /// Whether a UDP socket has a datagram or an error, which only a trapped read may return.
    pub(crate) fn has_readable_udp(&self) -> bool {
        self.udp.values().any(UdpSocket::is_readable)
    }
}
