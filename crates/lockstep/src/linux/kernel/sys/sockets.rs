//! Wrappers for the socket calls that the standard library lacks, or offers only for sockets that
//! it created. No call blocks or raises SIGPIPE.

use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};

use nix::errno::Errno;
use nix::libc;

/// Creates a non-blocking Unix stream socket.
pub(crate) fn stream() -> nix::Result<OwnedFd> {
    let kind = libc::SOCK_STREAM | libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;
    // SAFETY: socket takes three numbers, and returns a descriptor that has no other owner.
    unsafe {
        Errno::result(libc::socket(libc::AF_UNIX, kind, 0)).map(|fd| OwnedFd::from_raw_fd(fd))
    }
}

/// A `sockaddr_un` for a name in the abstract namespace.
fn abstract_address(name: &str) -> Vec<u8> {
    [&(libc::AF_UNIX as u16).to_ne_bytes(), &b"\0"[..], name.as_bytes()].concat()
}

/// Makes a Unix socket listen on an abstract name, with the largest backlog that is permitted.
pub(crate) fn listen(socket: &OwnedFd, name: &str) -> nix::Result<()> {
    let address = abstract_address(name);
    let length = address.len() as libc::socklen_t;
    // SAFETY: the kernel reads `length` bytes from the pointer, which is valid for them.
    unsafe {
        Errno::result(libc::bind(socket.as_raw_fd(), address.as_ptr().cast(), length))?;
        Errno::result(libc::listen(socket.as_raw_fd(), i32::MAX)).map(drop)
    }
}

/// Connects a Unix socket to an abstract name.
pub(crate) fn connect(socket: &OwnedFd, name: &str) -> nix::Result<()> {
    let address = abstract_address(name);
    let length = address.len() as libc::socklen_t;
    // SAFETY: the kernel reads `length` bytes from the pointer, which is valid for them.
    Errno::result(unsafe { libc::connect(socket.as_raw_fd(), address.as_ptr().cast(), length) })
        .map(drop)
}

pub(crate) fn accept(listener: &OwnedFd) -> nix::Result<OwnedFd> {
    let (null, flags) = (std::ptr::null_mut(), libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC);
    // SAFETY: accept4 permits null pointers, and returns a descriptor that has no other owner.
    unsafe {
        Errno::result(libc::accept4(listener.as_raw_fd(), null, null.cast(), flags))
            .map(|fd| OwnedFd::from_raw_fd(fd))
    }
}

pub(crate) fn send(socket: &OwnedFd, bytes: &[u8]) -> nix::Result<usize> {
    let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
    // SAFETY: the kernel reads at most the slice.
    let sent = unsafe { libc::send(socket.as_raw_fd(), bytes.as_ptr().cast(), bytes.len(), flags) };
    Errno::result(sent).map(|count| count as usize)
}

pub(crate) fn receive(socket: &OwnedFd, into: &mut [u8], flags: i32) -> nix::Result<usize> {
    let (pointer, flags) = (into.as_mut_ptr().cast(), flags | libc::MSG_DONTWAIT);
    // SAFETY: the kernel writes at most the slice.
    Errno::result(unsafe { libc::recv(socket.as_raw_fd(), pointer, into.len(), flags) })
        .map(|count| count as usize)
}

pub(crate) fn shut_down(socket: &OwnedFd, how: i32) {
    // SAFETY: shutdown takes two numbers. It can't fail for a Unix socket and a valid direction.
    unsafe {
        libc::shutdown(socket.as_raw_fd(), how);
    }
}

/// The value of an option at the level `SOL_SOCKET`, as 32-bit words. All are zero after an error.
fn option<const N: usize>(socket: &OwnedFd, name: i32) -> [i32; N] {
    let mut value = [0; N];
    let mut length = size_of_val(&value) as libc::socklen_t;
    // SAFETY: the kernel writes at most `length` bytes to the first pointer, which has room for
    // them.
    unsafe {
        let pointer = value.as_mut_ptr().cast();
        libc::getsockopt(socket.as_raw_fd(), libc::SOL_SOCKET, name, pointer, &raw mut length);
    }
    value
}

/// Clears a socket's pending error. Returns whether it had one.
pub(crate) fn take_error(socket: &OwnedFd) -> bool {
    option(socket, libc::SO_ERROR) != [0]
}

/// The process that connected, or made listen, the other end of a Unix socket.
pub(crate) fn peer_process(socket: &OwnedFd) -> libc::pid_t {
    option::<3>(socket, libc::SO_PEERCRED)[0]
}

/// A socket's send timeout; `None` if it waits forever.
pub(crate) fn send_timeout_ns(socket: &OwnedFd) -> Option<u64> {
    // A `timeval`, of which the low words suffice.
    let [seconds, _, microseconds, _] = option(socket, libc::SO_SNDTIMEO).map(i32::cast_unsigned);
    let ns = u64::from(seconds) * 1_000_000_000 + u64::from(microseconds) * 1000;
    (ns > 0).then_some(ns)
}

/// Sets the size of a socket's send buffer, including the kernel's overhead.
pub(crate) fn set_send_buffer(socket: &OwnedFd, bytes: i32) {
    // The kernel doubles the value.
    let value = bytes / 2;
    let (pointer, length) = ((&raw const value).cast(), size_of_val(&value) as libc::socklen_t);
    // SAFETY: the kernel reads one int from the pointer, which is valid for that.
    unsafe {
        libc::setsockopt(socket.as_raw_fd(), libc::SOL_SOCKET, libc::SO_SNDBUF, pointer, length);
    }
}

pub(crate) fn epoll() -> nix::Result<OwnedFd> {
    // SAFETY: epoll_create1 takes a number, and returns a descriptor that has no other owner.
    unsafe {
        Errno::result(libc::epoll_create1(libc::EPOLL_CLOEXEC)).map(|fd| OwnedFd::from_raw_fd(fd))
    }
}

/// Adds a file to an `epoll`, without asking for any event.
pub(crate) fn add_to_epoll(epoll: &OwnedFd, file: &OwnedFd) -> nix::Result<()> {
    let mut event = libc::epoll_event { events: 0, u64: 0 };
    let (epoll, file) = (epoll.as_raw_fd(), file.as_raw_fd());
    // SAFETY: the kernel reads one epoll_event from the pointer, which is valid for that.
    Errno::result(unsafe { libc::epoll_ctl(epoll, libc::EPOLL_CTL_ADD, file, &raw mut event) })
        .map(drop)
}
