//! A program sees that a pipe or socket is closed only when no new child has a copy of it.

use std::os::fd::OwnedFd;
use std::thread;
use std::time::Duration;

use crate::fork_lock::await_forks;
use crate::linux::kernel::sockets;

/// How long to wait for a child that may never reach an exec.
const EXEC_TIMEOUT_MS: u32 = 10_000;

/// Closes a pipe or socket, and waits until no copy is left. This includes the copies in children
/// that other code in this process has forked, without the lock.
pub(crate) fn close_everywhere(file: OwnedFd) {
    let set = sockets::epoll().and_then(|set| sockets::add_to_epoll(&set, &file).map(|()| set));
    drop(file);
    await_forks();
    let Ok(set) = set else { return };
    for _ in 0..EXEC_TIMEOUT_MS {
        if !sockets::inodes_in_epoll(&set).is_ok_and(|open| !open.is_empty()) {
            return;
        }
        #[expect(
            clippy::disallowed_methods,
            reason = "the kernel has no event for the last close"
        )]
        thread::sleep(Duration::from_millis(1));
    }
}

#[cfg(test)]
mod tests {
    use std::io::{ErrorKind, Read, Write};
    use std::os::unix::net::UnixStream;

    use nix::fcntl::OFlag;
    use nix::unistd;

    use super::*;

    /// Closes a file while another thread holds a copy, as a child does before its exec.
    fn close_with_a_copy(file: OwnedFd) {
        let copy = file.try_clone().unwrap();
        thread::spawn(move || {
            thread::park_timeout(Duration::from_millis(50));
            drop(copy);
        });
        close_everywhere(file);
    }

    #[test]
    fn a_pipe_has_ended_although_a_child_had_a_copy() {
        let (reader, writer) = unistd::pipe2(OFlag::O_NONBLOCK | OFlag::O_CLOEXEC).unwrap();
        close_with_a_copy(writer);
        assert_eq!(unistd::read(&reader, &mut [0]), Ok(0));
    }

    #[test]
    fn a_socket_is_reset_although_a_child_had_a_copy() {
        let (mut near, far) = UnixStream::pair().unwrap();
        near.set_nonblocking(true).unwrap();
        near.write_all(&[0]).unwrap();
        close_with_a_copy(far.into());
        assert_eq!(near.read(&mut [0]).unwrap_err().kind(), ErrorKind::ConnectionReset);
    }
}
