//! The sockets of a machine on a simulated network. This folder knows nothing about `ptrace` or
//! threads.
//!
//! Each network socket of the program is really a Unix socket, so `read`, `poll`, `epoll`, `dup`
//! and `fork` remain the kernel's, and no timer of the kernel is involved. The supervisor holds the
//! other end, and keeps the state that TCP or UDP would have. A socket is identified by its inode.
//!
//! Some differences from Linux remain. A datagram is never fragmented, and data that arrives after
//! `shutdown(SHUT_RD)` is discarded. `/proc/net/tcp` and `TCP_INFO` have no timers or statistics.
//! `splice` fails with `EINVAL`, after which Go and Rust fall back to `read` and `write`.
//!
//! - `wire`: the Unix sockets, and how they are made to look like TCP sockets;
//! - `address`: how IPv4 and IPv6 addresses relate;
//! - `options`: socket options;
//! - `socket`: the state of one socket and of one connection;
//! - `udp`: the state of a UDP socket, and the Unix socket that replaces it;
//! - `stack`: all sockets of a machine, and the operations on them;
//! - `host_files`, `interfaces`, `netlink`, `dns`: what the program learns about the hosts.

pub(super) mod address;
mod dns;
pub(super) mod host_files;
pub(super) mod interfaces;
pub(super) mod netlink;
pub(super) mod options;
pub(super) mod socket;
pub(super) mod stack;
pub(super) mod udp;
pub(crate) mod wire;
