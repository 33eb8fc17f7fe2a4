//! The machine's two network interfaces, as netlink and `ioctl` describe them.

use std::net::Ipv4Addr;

use nix::errno::Errno;
use nix::libc;

use crate::net::Network;

/// The netlink address of every socket of the program.
pub(crate) const NETLINK_PORT: u32 = 1;
/// The size of `struct ifreq`, and of the name at its start.
pub(crate) const REQUEST_BYTES: usize = 40;
const NAME_BYTES: usize = 16;
/// The size of `struct nlmsghdr`.
const HEADER_BYTES: usize = 16;

struct Interface {
    index: u32,
    name: &'static str,
    address: Ipv4Addr,
    prefix_bits: u8,
    flags: i32,
    hardware_type: u16,
    hardware_address: [u8; 6],
    mtu: u32,
}

fn interfaces(network: &Network) -> [Interface; 2] {
    let [a, b, c, d] = network.address.octets();
    let running = libc::IFF_UP | libc::IFF_RUNNING;
    [
        Interface {
            index: 1,
            name: "lo",
            address: Ipv4Addr::LOCALHOST,
            prefix_bits: 24,
            flags: running | libc::IFF_LOOPBACK,
            hardware_type: libc::ARPHRD_LOOPBACK,
            hardware_address: [0; 6],
            mtu: 65536,
        },
        Interface {
            index: 2,
            name: "eth0",
            address: network.address,
            prefix_bits: 16,
            flags: running,
            hardware_type: libc::ARPHRD_ETHER,
            // A locally administered address. Some libraries derive a machine id from it.
            hardware_address: [2, 0, a, b, c, d],
            mtu: 1500,
        },
    ]
}

/// The datagrams that answer a netlink request. Links and addresses are listed, and any other list
/// is empty. Returns `None` for a request that is not for a list.
pub(crate) fn answer_netlink(network: &Network, request: &[u8]) -> Option<Vec<Vec<u8>>> {
    let (header, body) = request.split_at_checked(HEADER_BYTES)?;
    let [kind, flags] = [4, 6].map(|at| u16::from_ne_bytes([header[at], header[at + 1]]));
    if i32::from(flags) & libc::NLM_F_DUMP == 0 {
        return None;
    }
    let message = |kind: u16, payload: &[u8]| {
        let length = (HEADER_BYTES + payload.len()) as u32;
        let flags = libc::NLM_F_MULTI as u16;
        let (sequence, port) = (&header[8..12], NETLINK_PORT.to_ne_bytes());
        [
            &length.to_ne_bytes()[..],
            &kind.to_ne_bytes(),
            &flags.to_ne_bytes(),
            sequence,
            &port,
            payload,
        ]
        .concat()
    };
    let wants_ipv4 =
        matches!(body.first().map(|&it| it.into()), Some(libc::AF_UNSPEC | libc::AF_INET));
    let entries = interfaces(network).into_iter().filter_map(|interface| match kind {
        libc::RTM_GETLINK => Some(message(libc::RTM_NEWLINK, &interface.link_message())),
        libc::RTM_GETADDR if wants_ipv4 => {
            Some(message(libc::RTM_NEWADDR, &interface.address_message()))
        }
        _ => None,
    });
    Some(entries.chain([message(libc::NLMSG_DONE as u16, &[0; 4])]).collect())
}

/// The result of `SIOCGIFCONF`: a `struct ifreq` with the name and address of each interface.
pub(crate) fn list(network: &Network) -> Vec<u8> {
    let entry = |interface: Interface| interface.request(&socket_address(interface.address));
    interfaces(network).map(entry).concat()
}

/// Answers an `ioctl` about one interface. Fails with `ENOTTY` if the request is not simulated.
pub(crate) fn query(
    network: &Network,
    request: u64,
    argument: &[u8; REQUEST_BYTES],
) -> nix::Result<Vec<u8>> {
    let (name, value) = argument.split_at(NAME_BYTES);
    let name = name.split(|&byte| byte == 0).next().unwrap_or_default();
    let is_meant = |interface: &Interface| match request {
        libc::SIOCGIFNAME => value.starts_with(&interface.index.to_ne_bytes()),
        _ => name == interface.name.as_bytes(),
    };
    let interface = interfaces(network).into_iter().find(is_meant).ok_or(Errno::ENODEV)?;
    let mask = Ipv4Addr::from_bits(u32::MAX << (32 - interface.prefix_bits));
    Ok(interface.request(&match request {
        libc::SIOCGIFNAME | libc::SIOCGIFINDEX => interface.index.to_ne_bytes().to_vec(),
        libc::SIOCGIFFLAGS => interface.flags.to_ne_bytes().to_vec(),
        libc::SIOCGIFTXQLEN => vec![0],
        libc::SIOCGIFMTU => interface.mtu.to_ne_bytes().to_vec(),
        libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR => socket_address(interface.address),
        libc::SIOCGIFNETMASK => socket_address(mask),
        libc::SIOCGIFBRDADDR => socket_address(Ipv4Addr::UNSPECIFIED),
        libc::SIOCGIFHWADDR => {
            [&interface.hardware_type.to_ne_bytes()[..], &interface.hardware_address].concat()
        }
        _ => return Err(Errno::ENOTTY),
    }))
}

impl Interface {
    /// A `struct ifinfomsg` with its attributes.
    fn link_message(&self) -> Vec<u8> {
        [
            &[libc::AF_UNSPEC as u8, 0][..],
            &self.hardware_type.to_ne_bytes(),
            &self.index.to_ne_bytes(),
            &self.flags.to_ne_bytes(),
            &[0; 4],
            &attribute(libc::IFLA_IFNAME, &self.c_name()),
            &attribute(libc::IFLA_MTU, &self.mtu.to_ne_bytes()),
            &attribute(libc::IFLA_ADDRESS, &self.hardware_address),
        ]
        .concat()
    }

    /// A `struct ifaddrmsg` with its attributes.
    fn address_message(&self) -> Vec<u8> {
        let is_loopback = self.flags & libc::IFF_LOOPBACK != 0;
        let scope = if is_loopback { libc::RT_SCOPE_HOST } else { libc::RT_SCOPE_UNIVERSE };
        [
            &[libc::AF_INET as u8, self.prefix_bits, 0, scope][..],
            &self.index.to_ne_bytes(),
            &attribute(libc::IFA_ADDRESS, &self.address.octets()),
            &attribute(libc::IFA_LOCAL, &self.address.octets()),
            &attribute(libc::IFA_LABEL, &self.c_name()),
        ]
        .concat()
    }

    /// A `struct ifreq` with this value.
    fn request(&self, value: &[u8]) -> Vec<u8> {
        let mut request = self.c_name();
        request.resize(NAME_BYTES, 0);
        request.extend(value);
        request.resize(REQUEST_BYTES, 0);
        request
    }

    fn c_name(&self) -> Vec<u8> {
        [self.name.as_bytes(), b"\0"].concat()
    }
}

/// A `struct rtattr` with its value and padding.
fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = 4 + value.len() as u16;
    let mut bytes = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

fn socket_address(address: Ipv4Addr) -> Vec<u8> {
    [&(libc::AF_INET as u16).to_ne_bytes()[..], &[0; 2], &address.octets()].concat()
}
