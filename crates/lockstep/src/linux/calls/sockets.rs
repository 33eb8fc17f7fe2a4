//! Creating and connecting sockets, and the socket options that would depend on real time.
//!
//! The kernel carries the data. Nagle's algorithm would hold it back until a delayed acknowledgment
//! arrives, in real time, so it is always off.

use nix::libc;
use nix::sys::stat::fstat;

use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::{read_bytes, read_timeval, read_u32};
use crate::linux::kernel::{Id, sys};
use crate::linux::supervisor::thread::{Action, After, CallResult, Saved};
use crate::linux::supervisor::tree::Tree;
use crate::outcome::Notice;

/// The option that stores the program's own value of `TCP_NODELAY`. It only changes the backoff of
/// retransmissions, so it has no effect on loopback. The kernel keeps it with the socket, so it
/// follows `dup`, `fork` and `accept` as the real option does.
const NODELAY_AS_SET: i32 = libc::TCP_THIN_LINEAR_TIMEOUTS;
/// A whole number of ticks on every kernel: there are 100, 250, 300 or 1000 per second.
pub(super) const WHOLE_TICKS_NS: u64 = 20_000_000;

impl Tree {
    pub(super) fn socket(&mut self, registers: &Registers) -> Action {
        if !matches!(registers.argument(0) as i32, libc::AF_INET | libc::AF_INET6) {
            return Action::Execute;
        }
        self.notice(Notice::OpenedNetworkSocket);
        Action::ExecuteThen(After::OpenedNetworkSocket)
    }

    /// `bind` and `connect`. A Unix socket reaches other programs only if one of these succeeds.
    /// Creating one is not enough of a sign: the C library probes for `nscd` in many programs.
    pub(super) fn address_socket(&self, id: Id, registers: &Registers) -> Action {
        let family = read_bytes(self.thread(id).tid, registers.argument(1)).map(u16::from_ne_bytes);
        if family == Ok(libc::AF_UNIX as u16) {
            Action::ExecuteThen(After::AddressedUnixSocket)
        } else {
            Action::Execute
        }
    }

    pub(super) fn set_socket_option(&mut self, id: Id, registers: &Registers) -> Action {
        let (tid, value) = (self.thread(id).tid, registers.argument(3));
        let socket = || self.copy_descriptor(id, registers.argument(0) as i32);
        // If anything is wrong with the call, the kernel reports the error.
        match option(registers) {
            (libc::IPPROTO_TCP, libc::TCP_NODELAY) => {
                if registers.argument(4) as i32 >= 4
                    && let (Ok(value), Ok(socket)) = (read_u32(tid, value), socket())
                    && sys::set_tcp_option(&socket, NODELAY_AS_SET, value != 0)
                    && value == 0
                {
                    return Action::Return(0);
                }
            }
            // The kernel rounds this timeout up to a tick, whose length depends on the machine.
            (libc::SOL_SOCKET, libc::SO_RCVTIMEO) => {
                if let (Ok(timeout_ns), Ok(socket)) = (read_timeval(tid, value), socket())
                    && let Ok(data) = fstat(&socket)
                {
                    if timeout_ns.is_multiple_of(WHOLE_TICKS_NS) {
                        self.receive_timeouts.remove(&data.st_ino);
                    } else {
                        self.receive_timeouts.insert(data.st_ino, timeout_ns);
                    }
                }
            }
            _ => {}
        }
        Action::Execute
    }

    pub(super) fn get_socket_option(&self, id: Id, registers: &mut Registers) -> CallResult {
        if option(registers) != (libc::IPPROTO_TCP, libc::TCP_NODELAY) {
            return Ok(Action::Execute);
        }
        let original = Saved::of(registers);
        registers.set_argument(2, NODELAY_AS_SET as u64);
        registers.store(self.thread(id).tid)?;
        Ok(Action::ExecuteThen(After::Restore { original }))
    }
}

/// The level and name of the option in a `setsockopt` or `getsockopt`.
fn option(registers: &Registers) -> (i32, i32) {
    (registers.argument(1) as i32, registers.argument(2) as i32)
}
