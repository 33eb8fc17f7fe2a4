//! The answers to queries about interfaces, addresses and routes (rtnetlink(7)). None of them ever
//! changes, so there are no notifications.

use std::net::{Ipv4Addr, Ipv6Addr};

use nix::errno::Errno;
use nix::libc;

use super::interfaces::{ETHERNET, Interface, LOOPBACK, Route, interfaces, mask, routes};
use crate::net::Network;

/// The netlink address of a socket that has not chosen one.
pub(crate) const DEFAULT_PORT: u32 = 1;
/// The sizes of `struct nlmsghdr`, `struct ifinfomsg` and `struct rtmsg`.
const HEADER_BYTES: usize = 16;
const LINK_BYTES: usize = 16;
const ROUTE_BYTES: usize = 12;
/// `IF_OPER_UP`.
const OPERATIONAL: u8 = 6;

/// The datagrams that answer a request from a port. `None` if the request is not simulated.
pub(crate) fn answer(network: &Network, port: u32, request: &[u8]) -> Option<Vec<Vec<u8>>> {
    let (header, body) = request.split_at_checked(HEADER_BYTES)?;
    let [kind, flags] = [4, 6].map(|at| u16::from_ne_bytes([header[at], header[at + 1]]));
    let message = |kind: u16, flags: i32, payload: &[u8]| {
        let length = ((HEADER_BYTES + payload.len()) as u32).to_ne_bytes();
        let (kind, flags) = (kind.to_ne_bytes(), (flags as u16).to_ne_bytes());
        [&length[..], &kind, &flags, &header[8..12], &port.to_ne_bytes(), payload].concat()
    };
    let status = |error: i32| {
        message(libc::NLMSG_ERROR as u16, 0, &[&(-error).to_ne_bytes(), header].concat())
    };
    // The number of each `RTM_NEW` message is two less than that of its `RTM_GET`.
    let reply_kind = kind.checked_sub(2)?;
    if i32::from(flags) & libc::NLM_F_DUMP != 0 {
        let entries = list(network, kind, body.first().map_or(0, |&family| family.into()))?;
        let entries = entries.iter().map(|entry| message(reply_kind, libc::NLM_F_MULTI, entry));
        let done = message(libc::NLMSG_DONE as u16, libc::NLM_F_MULTI, &[0; 4]);
        return Some(entries.chain([done]).collect());
    }
    let wants_status = i32::from(flags) & libc::NLM_F_ACK != 0;
    Some(match look_up(network, kind, body)? {
        Ok(entry) if wants_status => vec![message(reply_kind, 0, &entry), status(0)],
        Ok(entry) => vec![message(reply_kind, 0, &entry)],
        Err(error) => vec![status(error as i32)],
    })
}

/// The entries of a dump.
fn list(network: &Network, kind: u16, family: i32) -> Option<Vec<Vec<u8>>> {
    let wants = |wanted| family == libc::AF_UNSPEC || family == wanted;
    let mut entries = Vec::new();
    match kind {
        libc::RTM_GETLINK => entries.extend(interfaces(network).iter().map(|it| link(network, it))),
        libc::RTM_GETADDR => {
            if wants(libc::AF_INET) {
                entries.extend(interfaces(network).iter().map(address));
            }
            entries.extend((wants(libc::AF_INET6) && network.is_container).then(ipv6_address));
        }
        libc::RTM_GETROUTE if wants(libc::AF_INET) => {
            entries.extend(routes(network).iter().map(|it| route(network, it, ETHERNET)));
        }
        // Linux may have no neighbor in its cache, too.
        libc::RTM_GETROUTE | libc::RTM_GETNEIGH => {}
        _ => return None,
    }
    Some(entries)
}

/// The one link or route that a request asks for.
fn look_up(network: &Network, kind: u16, body: &[u8]) -> Option<nix::Result<Vec<u8>>> {
    match kind {
        libc::RTM_GETLINK => {
            let name = find_attribute(body.get(LINK_BYTES..)?, libc::IFLA_IFNAME);
            let is_meant = |it: &&Interface| {
                body[4..8] == it.index.to_ne_bytes() || name.is_some_and(|name| name == it.c_name())
            };
            Some(
                interfaces(network)
                    .iter()
                    .find(is_meant)
                    .map(|it| link(network, it))
                    .ok_or(Errno::ENODEV),
            )
        }
        libc::RTM_GETROUTE if network.is_container => {
            let octets = find_attribute(body.get(ROUTE_BYTES..)?, libc::RTA_DST)?;
            let Ok(destination) = <[u8; 4]>::try_from(octets).map(Ipv4Addr::from) else {
                return Some(Err(Errno::ENETUNREACH));
            };
            let is_own = destination.is_loopback() || destination == network.address;
            let matches = |it: &Route| destination & mask(it.prefix_bits) == it.destination;
            let gateway = routes(network).into_iter().rfind(matches)?.gateway.filter(|_| !is_own);
            let found = Route { destination, prefix_bits: 32, gateway };
            Some(Ok(route(network, &found, if is_own { LOOPBACK } else { ETHERNET })))
        }
        _ => None,
    }
}

/// A `struct ifinfomsg` with its attributes.
fn link(network: &Network, interface: &Interface) -> Vec<u8> {
    let state = network.is_container.then(|| attribute(libc::IFLA_OPERSTATE, &[OPERATIONAL]));
    [
        &[libc::AF_UNSPEC as u8, 0][..],
        &interface.hardware_type.to_ne_bytes(),
        &interface.index.to_ne_bytes(),
        &interface.flags.to_ne_bytes(),
        &[0; 4],
        &attribute(libc::IFLA_IFNAME, &interface.c_name()),
        &attribute(libc::IFLA_MTU, &interface.mtu.to_ne_bytes()),
        &attribute(libc::IFLA_ADDRESS, &interface.hardware_address),
        &state.unwrap_or_default(),
    ]
    .concat()
}

/// A `struct ifaddrmsg` with its attributes.
fn address(interface: &Interface) -> Vec<u8> {
    let is_loopback = interface.index == LOOPBACK;
    let scope = if is_loopback { libc::RT_SCOPE_HOST } else { libc::RT_SCOPE_UNIVERSE };
    let broadcast = interface.broadcast().map(|it| attribute(libc::IFA_BROADCAST, &it.octets()));
    [
        &[libc::AF_INET as u8, interface.prefix_bits, libc::IFA_F_PERMANENT as u8, scope][..],
        &interface.index.to_ne_bytes(),
        &attribute(libc::IFA_ADDRESS, &interface.address.octets()),
        &attribute(libc::IFA_LOCAL, &interface.address.octets()),
        &broadcast.unwrap_or_default(),
        &attribute(libc::IFA_LABEL, &interface.c_name()),
    ]
    .concat()
}

/// The same for `::1`, which is the only IPv6 address.
fn ipv6_address() -> Vec<u8> {
    [
        &[libc::AF_INET6 as u8, 128, libc::IFA_F_PERMANENT as u8, libc::RT_SCOPE_HOST][..],
        &LOOPBACK.to_ne_bytes(),
        &attribute(libc::IFA_ADDRESS, &Ipv6Addr::LOCALHOST.octets()),
    ]
    .concat()
}

/// A `struct rtmsg` with its attributes.
fn route(network: &Network, route: &Route, interface: u32) -> Vec<u8> {
    let Route { destination, prefix_bits, gateway } = *route;
    let (protocol, scope) = match gateway {
        Some(_) => (libc::RTPROT_BOOT, libc::RT_SCOPE_UNIVERSE),
        None => (libc::RTPROT_KERNEL, libc::RT_SCOPE_LINK),
    };
    let kind = if interface == LOOPBACK { libc::RTN_LOCAL } else { libc::RTN_UNICAST };
    let mut bytes =
        vec![libc::AF_INET as u8, prefix_bits, 0, 0, libc::RT_TABLE_MAIN, protocol, scope, kind];
    bytes.resize(ROUTE_BYTES, 0);
    if prefix_bits > 0 {
        let source = if destination.is_loopback() { Ipv4Addr::LOCALHOST } else { network.address };
        bytes.extend(attribute(libc::RTA_DST, &destination.octets()));
        bytes.extend(attribute(libc::RTA_PREFSRC, &source.octets()));
    }
    bytes.extend(gateway.iter().flat_map(|it| attribute(libc::RTA_GATEWAY, &it.octets())));
    bytes.extend(attribute(libc::RTA_OIF, &interface.to_ne_bytes()));
    bytes
}

/// A `struct rtattr` with its value and padding.
fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = 4 + value.len() as u16;
    let mut bytes = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

/// The value of the first attribute of a kind.
fn find_attribute(mut attributes: &[u8], wanted: u16) -> Option<&[u8]> {
    loop {
        let &[length_0, length_1, kind_0, kind_1] = attributes.first_chunk()?;
        let length = usize::from(u16::from_ne_bytes([length_0, length_1]));
        let value = attributes.get(4..length)?;
        if u16::from_ne_bytes([kind_0, kind_1]) == wanted {
            return Some(value);
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
}
