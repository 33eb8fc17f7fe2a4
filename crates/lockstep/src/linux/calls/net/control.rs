//! The control messages of a simulated socket.

use std::net::IpAddr;

use nix::errno::Errno;
use nix::libc::{self, IPPROTO_IP, IPPROTO_IPV6, SOL_SOCKET};

use super::refuse;
use crate::linux::calls::buffers::Transfer;
use crate::linux::kernel::Result;
use crate::linux::net::interfaces::{ETHERNET, LOOPBACK};
use crate::linux::net::options::{IPV6_PACKET_INFO, PACKET_INFO};
use crate::linux::net::socket::Inode;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The source address that the control messages of a datagram select, if any. TCP ignores control
/// messages, as it does on Linux.
pub(super) fn selected_source(tree: &mut Tree, transfer: &Transfer) -> Result<Option<IpAddr>> {
    let mut source = None;
    for (key, data) in transfer.read_control()? {
        match key {
            // `struct in_pktinfo` has the source after the interface, and `in6_pktinfo` before it.
            (IPPROTO_IP, libc::IP_PKTINFO) => {
                source = Some(IpAddr::from(*data.as_chunks::<4>().0.get(1).ok_or(Errno::EINVAL)?));
            }
            (IPPROTO_IPV6, libc::IPV6_PKTINFO) => {
                source = Some(IpAddr::from(*data.first_chunk::<16>().ok_or(Errno::EINVAL)?));
            }
            // These only shape the packet, or Linux ignores them too.
            (IPPROTO_IP, libc::IP_TOS | libc::IP_TTL)
            | (IPPROTO_IPV6, libc::IPV6_TCLASS | libc::IPV6_HOPLIMIT | libc::IPV6_DONTFRAG)
            | (SOL_SOCKET, libc::SCM_RIGHTS | libc::SCM_CREDENTIALS) => {}
            (level, kind) => {
                let name = format!("sendmsg (a control message of level {level}, type {kind})");
                return Err(refuse(tree, name, Errno::EINVAL));
            }
        }
    }
    Ok(source.map(|it| it.to_canonical()).filter(|it| !it.is_unspecified()))
}

/// Adds the destination to a received datagram, if its socket has asked for that.
pub(super) fn write_destination(
    tree: &mut Tree,
    socket: Inode,
    transfer: &Transfer,
    destination: IpAddr,
) -> Result<()> {
    let options = &tree.stack().socket(socket).options;
    let interface = if destination.is_loopback() { LOOPBACK } else { ETHERNET }.to_ne_bytes();
    let mut messages = Vec::new();
    if options.is_on(IPV6_PACKET_INFO) {
        let address = match destination {
            IpAddr::V4(address) => address.to_ipv6_mapped(),
            IpAddr::V6(address) => address,
        };
        let data = [&address.octets()[..], &interface].concat();
        messages.push(((IPPROTO_IPV6, libc::IPV6_PKTINFO), data));
    }
    if let (true, IpAddr::V4(address)) = (options.is_on(PACKET_INFO), destination) {
        messages.push((PACKET_INFO, [interface, address.octets(), address.octets()].concat()));
    }
    transfer.write_control(&messages)
}

/// Records a limit if a receive has room for a control message that Linux might add.
pub(super) fn note_missing(tree: &mut Tree, socket: Inode, transfer: &Transfer) {
    if transfer.has_control_data
        && let Some(option) = tree.stack().socket(socket).options.missing_control_message()
    {
        tree.notice(Notice::UnsupportedCall { name: format!("recvmsg ({option})") });
    }
}
