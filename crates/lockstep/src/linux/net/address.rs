//! How IPv4 and IPv6 addresses relate.
//!
//! The stack keeps addresses in canonical form: `::ffff:a.b.c.d` is an IPv4 address, whatever the
//! family of its socket. Only `::` and `::1` remain IPv6, so IPv6 never leaves a machine.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4};

/// Docker's name server has this address, so configurations that mention it keep working.
pub(super) const NAME_SERVER: SocketAddr =
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 0, 0, 11)), 53);

/// The family of a socket, which decides the form of the addresses in its calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Family {
    V4,
    V6,
}

impl Family {
    /// The address of a socket that has not been bound.
    pub(super) fn unbound(self) -> SocketAddr {
        match self {
            Family::V4 => (Ipv4Addr::UNSPECIFIED, 0).into(),
            Family::V6 => (Ipv6Addr::UNSPECIFIED, 0).into(),
        }
    }

    /// A canonical address, as a socket of this family reports it.
    pub(crate) fn present(self, address: SocketAddr) -> SocketAddr {
        match (self, address) {
            (Family::V6, SocketAddr::V4(it)) => (it.ip().to_ipv6_mapped(), it.port()).into(),
            _ => address,
        }
    }
}

/// Whether an address is one of those that the name `localhost` has.
pub(super) fn is_localhost(address: IpAddr) -> bool {
    address == Ipv4Addr::LOCALHOST || address == Ipv6Addr::LOCALHOST
}

/// An address for the caller, who knows only IPv4. IPv6 is loopback there.
pub(super) fn to_ipv4(address: SocketAddr) -> SocketAddrV4 {
    match address {
        SocketAddr::V4(address) => address,
        SocketAddr::V6(address) => SocketAddrV4::new(Ipv4Addr::LOCALHOST, address.port()),
    }
}
