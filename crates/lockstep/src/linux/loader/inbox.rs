//! Copies a program's descriptors when the supervisor isn't permitted to take them directly.
//!
//! In a container, `pidfd_getfd` needs a capability. Without it, the stopped thread makes three
//! calls for the supervisor: it opens a socket, sends the descriptor through it, and closes it.
//! That costs ten times as much. The program can't tell.

use std::io;
use std::os::fd::OwnedFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use nix::libc;

use super::boundary::run_to_call_boundary;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::sys;
use crate::linux::kernel::sys::{Gone, Status, Tid, Until};

/// Space below the stack pointer: the red zone, and room for the message.
const SCRATCH_BYTES: u64 = 128 + 160;
/// The sizes of `struct msghdr`, of `struct iovec`, and of a control message with one descriptor,
/// with and without padding.
const HEADER_BYTES: u64 = 56;
const PART_BYTES: u64 = 16;
const CONTROL_BYTES: u64 = 24;
const CONTROL_LENGTH: u64 = 20;

/// A socket to which programs send descriptors.
#[derive(Debug)]
pub(crate) struct Inbox {
    socket: UnixDatagram,
    /// Its address, in the kernel's format.
    address: Vec<u8>,
}

impl Inbox {
    /// `owner` is the first thread of the program.
    pub(crate) fn new(owner: Tid) -> io::Result<Inbox> {
        let name = format!("glomers-{}-{owner}", std::process::id());
        let socket = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name)?)?;
        socket.set_nonblocking(true)?;
        let family = (libc::AF_UNIX as u16).to_ne_bytes();
        Ok(Inbox { socket, address: [&family, &b"\0"[..], name.as_bytes()].concat() })
    }

    /// A copy of a descriptor of the process of a stopped thread.
    pub(crate) fn ask(&self, tid: Tid, descriptor: i32) -> io::Result<OwnedFd> {
        // Discard anything left by an earlier program with this name.
        while sys::receive_descriptor(&self.socket).is_ok() {}
        let sent = self
            .make_thread_send(tid, descriptor)
            .map_err(|Gone| io::Error::from(io::ErrorKind::BrokenPipe))?;
        if sent < 0 {
            Err(io::Error::from_raw_os_error(-sent as i32))
        } else {
            sys::receive_descriptor(&self.socket)
        }
    }

    /// Makes the thread send the descriptor. Returns the result of `sendmsg`.
    fn make_thread_send(&self, tid: Tid, descriptor: i32) -> Result<i64, Gone> {
        let blocked = sys::blocked_signals(tid)?;
        sys::block_signals(tid, u64::MAX)?;
        let original = Registers::of(tid)?;
        let is_before_call = sys::is_before_call(tid)?;
        if is_before_call {
            let mut skipped = original;
            skipped.skip_call(0);
            skipped.store(tid)?;
            run_to_call_boundary(tid)?;
        }
        let call = |number, arguments: [u64; 3]| -> Result<i64, Gone> {
            let mut registers = original;
            let [first, second, third] = arguments;
            registers.begin_call(
                original.call_instruction(),
                number,
                [first, second, third, 0, 0, 0],
            );
            registers.store(tid)?;
            // Into the call, and out of it.
            run_to_call_boundary(tid)?;
            run_to_call_boundary(tid)?;
            Ok(Registers::of(tid)?.result())
        };
        let base = (original.stack() - SCRATCH_BYTES) & !15;
        let message = self.message(base, descriptor);
        let mut result =
            call(libc::SYS_socket, [libc::AF_UNIX as u64, libc::SOCK_DGRAM as u64, 0])?;
        if let Ok(socket) = u64::try_from(result) {
            result = match sys::write_memory(tid, base, &message) {
                Ok(()) => call(libc::SYS_sendmsg, [socket, base, libc::MSG_DONTWAIT as u64])?,
                Err(sys::Fault) => -i64::from(libc::EFAULT),
            };
            call(libc::SYS_close, [socket, 0, 0])?;
        }
        let mut registers = original;
        if is_before_call {
            registers.rewind_call(original.call_number());
            registers.store(tid)?;
            sys::resume(tid, Until::Trap, 0)?;
            if sys::wait(tid) != Status::Trap {
                return Err(Gone);
            }
        } else {
            registers.store(tid)?;
        }
        sys::block_signals(tid, blocked)?;
        Ok(result)
    }

    /// The arguments of `sendmsg` as laid out in memory from `base`: the header, one part with one
    /// byte, the descriptor, and the address.
    fn message(&self, base: u64, descriptor: i32) -> Vec<u8> {
        let part = base + HEADER_BYTES;
        let control = part + PART_BYTES;
        let address = control + CONTROL_BYTES;
        let level_and_type = libc::SOL_SOCKET as u64 | (libc::SCM_RIGHTS as u64) << 32;
        let header = [address, self.address.len() as u64, part, 1, control, CONTROL_LENGTH, 0];
        let rest = [base, 1, CONTROL_LENGTH, level_and_type, u64::from(descriptor as u32)];
        let mut message =
            header.into_iter().chain(rest).flat_map(u64::to_ne_bytes).collect::<Vec<_>>();
        message.extend_from_slice(&self.address);
        message
    }
}
