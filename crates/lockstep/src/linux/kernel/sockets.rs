//! The supervisor's own calls on Unix sockets. No call blocks or raises SIGPIPE.

use std::collections::BTreeSet;
use std::fs;
use std::io::{IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use nix::errno::Errno;
use nix::libc;
use rustix::event::{Timespec, epoll};
use rustix::net::{
    self, AddressFamily, RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, Shutdown, SocketAddrUnix, SocketFlags, SocketType,
};

use super::{Tid, sys};

/// Linux's limit on the descriptors of one message.
pub(crate) const MAX_DESCRIPTORS: usize = 253;
const FLAGS: SocketFlags = SocketFlags::NONBLOCK.union(SocketFlags::CLOEXEC);

fn errno(error: rustix::io::Errno) -> Errno {
    Errno::from_raw(error.raw_os_error())
}

/// Creates a non-blocking stream socket.
pub(crate) fn stream() -> nix::Result<OwnedFd> {
    net::socket_with(AddressFamily::UNIX, SocketType::STREAM, FLAGS, None).map_err(errno)
}

/// Creates a non-blocking datagram socket.
pub(crate) fn datagram() -> nix::Result<OwnedFd> {
    net::socket_with(AddressFamily::UNIX, SocketType::DGRAM, FLAGS, None).map_err(errno)
}

/// Gives a socket an abstract name.
pub(crate) fn bind(socket: &OwnedFd, name: &str) -> nix::Result<()> {
    SocketAddrUnix::new_abstract_name(name.as_bytes())
        .and_then(|address| net::bind(socket, &address))
        .map_err(errno)
}

/// Makes a socket listen on an abstract name, with the largest backlog that is permitted.
pub(crate) fn listen(socket: &OwnedFd, name: &str) -> nix::Result<()> {
    bind(socket, name)?;
    net::listen(socket, i32::MAX).map_err(errno)
}

/// Connects a socket to an abstract name.
pub(crate) fn connect(socket: &OwnedFd, name: &str) -> nix::Result<()> {
    SocketAddrUnix::new_abstract_name(name.as_bytes())
        .and_then(|address| net::connect(socket, &address))
        .map_err(errno)
}

/// Clears the peer of a datagram socket.
pub(crate) fn disconnect(socket: &OwnedFd) {
    // It can't fail for a Unix datagram socket.
    let _result = net::connect_unspec(socket);
}

pub(crate) fn accept(listener: &OwnedFd) -> nix::Result<OwnedFd> {
    net::accept_with(listener, FLAGS).map_err(errno)
}

pub(crate) fn send(socket: &OwnedFd, bytes: &[u8]) -> nix::Result<usize> {
    net::send(socket, bytes, SendFlags::DONTWAIT | SendFlags::NOSIGNAL).map_err(errno)
}

pub(crate) fn receive(socket: &OwnedFd, into: &mut [u8], flags: i32) -> nix::Result<usize> {
    let flags = RecvFlags::from_bits_retain(flags as u32) | RecvFlags::DONTWAIT;
    net::recv(socket, into, flags).map(|(count, _)| count).map_err(errno)
}

/// Takes a message from a socket, and returns its descriptors.
pub(crate) fn receive_descriptors(socket: impl AsFd) -> nix::Result<Vec<OwnedFd>> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(MAX_DESCRIPTORS))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let flags = RecvFlags::DONTWAIT | RecvFlags::CMSG_CLOEXEC;
    net::recvmsg(socket, &mut [IoSliceMut::new(&mut [0])], &mut control, flags).map_err(errno)?;
    match control.drain().next() {
        Some(RecvAncillaryMessage::ScmRights(files)) => Ok(files.collect()),
        _ => Err(Errno::EMFILE),
    }
}

/// Sends a message of one byte with these descriptors.
pub(crate) fn send_descriptors(socket: &OwnedFd, files: &[BorrowedFd<'_>]) -> nix::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(MAX_DESCRIPTORS))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(files)).then_some(()).ok_or(Errno::EINVAL)?;
    let flags = SendFlags::DONTWAIT | SendFlags::NOSIGNAL;
    net::sendmsg(socket, &[IoSlice::new(&[0])], &mut control, flags).map(drop).map_err(errno)
}

/// `how` is `SHUT_RD`, `SHUT_WR` or `SHUT_RDWR`.
pub(crate) fn shut_down(socket: &OwnedFd, how: i32) {
    let how = match how {
        libc::SHUT_RD => Shutdown::Read,
        libc::SHUT_WR => Shutdown::Write,
        _ => Shutdown::Both,
    };
    // It can't fail for a Unix socket.
    let _result = net::shutdown(socket, how);
}

/// Whether a socket can receive no more, whether it can't send either, and whether it has an error.
pub(crate) fn conditions(socket: &OwnedFd) -> nix::Result<[bool; 3]> {
    use rustix::event::{PollFd, PollFlags, poll};
    let mut polled = [PollFd::new(socket, PollFlags::RDHUP)];
    poll(&mut polled, Some(&Timespec::default())).map_err(errno)?;
    Ok([PollFlags::RDHUP, PollFlags::HUP, PollFlags::ERR]
        .map(|it| polled[0].revents().contains(it)))
}

/// Clears a socket's pending error. Returns whether it had one.
pub(crate) fn take_error(socket: &OwnedFd) -> bool {
    sys::socket_option(socket, libc::SOL_SOCKET, libc::SO_ERROR) != [0]
}

/// The process that connected, or made listen, the other end; 0 if that is in another namespace.
pub(crate) fn peer_process(socket: &OwnedFd) -> Tid {
    sys::socket_option::<3>(socket, libc::SOL_SOCKET, libc::SO_PEERCRED)[0]
}

pub(crate) fn is_stream(socket: &OwnedFd) -> bool {
    net::sockopt::socket_type(socket) == Ok(SocketType::STREAM)
}

/// A socket's `SO_RCVTIMEO` or `SO_SNDTIMEO`; `None` if it waits forever.
pub(crate) fn timeout_ns(socket: &OwnedFd, option: i32) -> Option<u64> {
    let timeout = net::sockopt::socket_timeout(socket, direction_of(option)).ok()??;
    Some(u64::try_from(timeout.as_nanos()).unwrap_or(u64::MAX))
}

pub(crate) fn set_timeout_ns(socket: &OwnedFd, option: i32, ns: u64) -> nix::Result<()> {
    let timeout = Some(std::time::Duration::from_nanos(ns));
    net::sockopt::set_socket_timeout(socket, direction_of(option), timeout).map_err(errno)
}

fn direction_of(option: i32) -> net::sockopt::Timeout {
    use net::sockopt::Timeout::{Recv, Send};
    if option == libc::SO_RCVTIMEO { Recv } else { Send }
}

/// Sets the size of a socket's send buffer, including the kernel's overhead.
pub(crate) fn set_send_buffer(socket: &OwnedFd, bytes: i32) {
    // The kernel doubles the value.
    sys::set_socket_option(socket, libc::SOL_SOCKET, libc::SO_SNDBUF, bytes / 2);
}

pub(crate) fn epoll() -> nix::Result<OwnedFd> {
    epoll::create(epoll::CreateFlags::CLOEXEC).map_err(errno)
}

/// Adds a file to an `epoll`, without asking for any event.
pub(crate) fn add_to_epoll(set: &OwnedFd, file: &OwnedFd) -> nix::Result<()> {
    epoll::add(set, file, epoll::EventData::new_u64(0), epoll::EventFlags::empty()).map_err(errno)
}

/// The inodes of the files in an `epoll`. The kernel removes a file when its last descriptor is
/// closed.
pub(crate) fn inodes_in_epoll(set: &OwnedFd) -> nix::Result<BTreeSet<u64>> {
    let path = format!("/proc/self/fdinfo/{}", set.as_raw_fd());
    let text = fs::read_to_string(path).map_err(|_| Errno::EMFILE)?;
    let watched = text.lines().filter(|line| line.starts_with("tfd:"));
    let inodes = watched.filter_map(|line| {
        let inode = line.split_ascii_whitespace().find_map(|word| word.strip_prefix("ino:"))?;
        u64::from_str_radix(inode, 16).ok()
    });
    Ok(inodes.collect())
}

/// Makes an `epoll` report each hang-up of a socket once, under this key.
pub(crate) fn watch_hangups(set: &OwnedFd, socket: impl AsFd, key: u64) -> nix::Result<()> {
    let (data, flags) = (epoll::EventData::new_u64(key), epoll::EventFlags::ET);
    match epoll::add(set, &socket, data, flags) {
        Err(rustix::io::Errno::EXIST) => epoll::modify(set, &socket, data, flags),
        result => result,
    }
    .map_err(errno)
}

/// The key of each socket that has hung up since the last call, and whether it has an error.
pub(crate) fn take_hangups(set: &OwnedFd) -> Vec<(u64, bool)> {
    const BATCH: usize = 64;
    let mut hangups = Vec::new();
    loop {
        let mut space = [MaybeUninit::<epoll::Event>::uninit(); BATCH];
        // Without a timeout, the call can't be interrupted.
        let Ok((events, _)) = epoll::wait(set, &mut space, Some(&Timespec::default())) else {
            return hangups;
        };
        for &epoll::Event { flags, data, .. } in &*events {
            if flags.contains(epoll::EventFlags::HUP) {
                hangups.push((data.u64(), flags.contains(epoll::EventFlags::ERR)));
            }
        }
        if events.len() < BATCH {
            return hangups;
        }
    }
}
