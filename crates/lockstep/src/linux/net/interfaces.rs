//! The machine's two network interfaces and its routes, as `ioctl` and `/proc/net` describe them.

use std::net::Ipv4Addr;

use nix::errno::Errno;
use nix::libc;

use crate::net::Network;

/// The size of `struct ifreq`, and of the name at its start.
pub(crate) const REQUEST_BYTES: usize = 40;
const NAME_BYTES: usize = 16;
/// The indices of `lo` and `eth0`.
pub(crate) const LOOPBACK: u32 = 1;
pub(crate) const ETHERNET: u32 = 2;
pub(super) const ETHERNET_MTU: u16 = 1500;
const SUBNET_BITS: u8 = 16;

pub(super) struct Interface {
    pub(super) index: u32,
    pub(super) name: &'static str,
    pub(super) address: Ipv4Addr,
    pub(super) prefix_bits: u8,
    pub(super) flags: i32,
    pub(super) hardware_type: u16,
    pub(super) hardware_address: [u8; 6],
    pub(super) mtu: u32,
}

/// A route through `eth0`.
pub(super) struct Route {
    pub(super) destination: Ipv4Addr,
    pub(super) prefix_bits: u8,
    pub(super) gateway: Option<Ipv4Addr>,
}

/// A container's default route, and that of its subnet. Nothing answers at the gateway.
pub(super) fn routes(network: &Network) -> Vec<Route> {
    let subnet = network.address & mask(SUBNET_BITS);
    let gateway = Some(Ipv4Addr::from_bits(subnet.to_bits() + 1));
    let routes = [
        Route { destination: Ipv4Addr::UNSPECIFIED, prefix_bits: 0, gateway },
        Route { destination: subnet, prefix_bits: SUBNET_BITS, gateway: None },
    ];
    routes.into_iter().filter(|_| network.is_container).collect()
}

pub(super) fn mask(prefix_bits: u8) -> Ipv4Addr {
    Ipv4Addr::from_bits(u32::MAX.unbounded_shl(32 - u32::from(prefix_bits)))
}

pub(super) fn interfaces(network: &Network) -> [Interface; 2] {
    let [a, b, c, d] = network.address.octets();
    let running = libc::IFF_UP | libc::IFF_RUNNING;
    let shared = if network.is_container { libc::IFF_BROADCAST | libc::IFF_MULTICAST } else { 0 };
    [
        Interface {
            index: LOOPBACK,
            name: "lo",
            address: Ipv4Addr::LOCALHOST,
            prefix_bits: if network.is_container { 8 } else { 24 },
            flags: running | libc::IFF_LOOPBACK,
            hardware_type: libc::ARPHRD_LOOPBACK,
            hardware_address: [0; 6],
            mtu: 65536,
        },
        Interface {
            index: ETHERNET,
            name: "eth0",
            address: network.address,
            prefix_bits: SUBNET_BITS,
            flags: running | shared,
            hardware_type: libc::ARPHRD_ETHER,
            // A locally administered address. Some libraries derive a machine id from it.
            hardware_address: [2, 0, a, b, c, d],
            mtu: ETHERNET_MTU.into(),
        },
    ]
}

/// The content of the file with this name in a container's `/proc/net`, if it is about interfaces
/// or routes. All counters are zero.
pub(super) fn table(network: &Network, name: &[u8]) -> Option<String> {
    let (loopback, any) = (format!("{:032x}", 1), format!("{:032x}", 0));
    let lines = match name {
        _ if !network.is_container => return None,
        b"if_inet6" => vec![format!("{loopback} 01 80 10 80       lo")],
        b"ipv6_route" => vec![format!(
            "{loopback} 80 {any} 00 {any} 00000000 00000001 00000000 80200001       lo"
        )],
        b"route" => {
            let heading = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\t\
                           MTU\tWindow\tIRTT";
            let rows = routes(network).into_iter().map(|route| {
                let flags = libc::RTF_UP | route.gateway.map_or(0, |_| libc::RTF_GATEWAY);
                let gateway = route.gateway.unwrap_or(Ipv4Addr::UNSPECIFIED);
                let [destination, gateway, mask] =
                    [route.destination, gateway, mask(route.prefix_bits)]
                        .map(|address| format!("{:08X}", u32::from_ne_bytes(address.octets())));
                format!("eth0\t{destination}\t{gateway}\t{flags:04X}\t0\t0\t0\t{mask}\t0\t0\t0")
            });
            [heading.to_owned()].into_iter().chain(rows).collect()
        }
        b"dev" => {
            let headings = [
                "Inter-|   Receive                                                |  Transmit",
                " face |bytes    packets errs drop fifo frame compressed multicast|bytes    \
                 packets errs drop fifo colls carrier compressed",
            ];
            let rows = interfaces(network).map(|it| format!("{:>6}:{}", it.name, " 0".repeat(16)));
            [headings.map(str::to_owned), rows].concat()
        }
        b"arp" => vec![
            "IP address       HW type     Flags       HW address            Mask     Device".into(),
        ],
        _ => return None,
    };
    Some(lines.join("\n") + "\n")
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
    Ok(interface.request(&match request {
        libc::SIOCGIFNAME | libc::SIOCGIFINDEX => interface.index.to_ne_bytes().to_vec(),
        libc::SIOCGIFFLAGS => interface.flags.to_ne_bytes().to_vec(),
        libc::SIOCGIFTXQLEN | libc::SIOCGIFMETRIC | libc::SIOCGIFMAP => vec![0],
        libc::SIOCGIFMTU => interface.mtu.to_ne_bytes().to_vec(),
        libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR => socket_address(interface.address),
        libc::SIOCGIFNETMASK => socket_address(mask(interface.prefix_bits)),
        libc::SIOCGIFBRDADDR => {
            socket_address(interface.broadcast().unwrap_or(Ipv4Addr::UNSPECIFIED))
        }
        libc::SIOCGIFHWADDR => {
            [&interface.hardware_type.to_ne_bytes()[..], &interface.hardware_address].concat()
        }
        _ => return Err(Errno::ENOTTY),
    }))
}

impl Interface {
    pub(super) fn broadcast(&self) -> Option<Ipv4Addr> {
        (self.flags & libc::IFF_BROADCAST != 0).then(|| self.address | !mask(self.prefix_bits))
    }

    /// A `struct ifreq` with this value.
    fn request(&self, value: &[u8]) -> Vec<u8> {
        let mut request = self.c_name();
        request.resize(NAME_BYTES, 0);
        request.extend(value);
        request.resize(REQUEST_BYTES, 0);
        request
    }

    pub(super) fn c_name(&self) -> Vec<u8> {
        [self.name.as_bytes(), b"\0"].concat()
    }
}

fn socket_address(address: Ipv4Addr) -> Vec<u8> {
    [&(libc::AF_INET as u16).to_ne_bytes()[..], &[0; 2], &address.octets()].concat()
}
