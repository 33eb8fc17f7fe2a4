//! The numbers of the calls that are trapped for a program with a simulated network.

use nix::libc;

use crate::linux::kernel::net_call::{Layout, NetCall};

/// The calls that always stop a thread of such a program.
pub(crate) const TRAPPED_WITH_NETWORK: &[(libc::c_long, NetCall)] = &[
    (libc::SYS_write, NetCall::Send(Layout::Buffer)),
    (libc::SYS_writev, NetCall::Send(Layout::Vector)),
    (libc::SYS_pwritev2, NetCall::Send(Layout::Vector)),
    (libc::SYS_sendto, NetCall::Send(Layout::Addressed)),
    (libc::SYS_sendmsg, NetCall::Send(Layout::Message)),
    (libc::SYS_sendmmsg, NetCall::SendMany),
    (libc::SYS_sendfile, NetCall::SendFile),
    (libc::SYS_splice, NetCall::Splice),
    (libc::SYS_recvfrom, NetCall::Receive(Layout::Addressed)),
    (libc::SYS_recvmsg, NetCall::Receive(Layout::Message)),
    (libc::SYS_socket, NetCall::Socket),
    (libc::SYS_bind, NetCall::Bind),
    (libc::SYS_listen, NetCall::Listen),
    (libc::SYS_connect, NetCall::Connect),
    (libc::SYS_accept, NetCall::Accept),
    (libc::SYS_accept4, NetCall::Accept),
    (libc::SYS_shutdown, NetCall::Shutdown),
    (libc::SYS_getsockname, NetCall::LocalAddress),
    (libc::SYS_getpeername, NetCall::PeerAddress),
    (libc::SYS_setsockopt, NetCall::SetOption),
    (libc::SYS_getsockopt, NetCall::GetOption),
    (libc::SYS_uname, NetCall::Uname),
];

/// The number of `ioctl`, which is trapped only for some requests.
pub(crate) const IOCTL: libc::c_long = libc::SYS_ioctl;
/// Those requests, each as a mask and a value: all `SIOC` requests, and `SIOCOUTQ`.
pub(crate) const NETWORK_REQUESTS: [(u64, u64); 2] = [(0xffff_ff00, 0x8900), (0xffff_ffff, 0x5411)];

/// The call with this number, if a simulated network affects it.
pub(crate) fn net_call(number: i64) -> Option<NetCall> {
    if number == IOCTL {
        return Some(NetCall::Control);
    }
    TRAPPED_WITH_NETWORK.iter().find(|&&(trapped, _)| trapped == number).map(|&(_, call)| call)
}
