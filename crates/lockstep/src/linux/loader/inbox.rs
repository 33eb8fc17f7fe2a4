//! Passes descriptors between a stopped thread and the supervisor, without `pidfd_getfd`.
//!
//! In a container, that call needs a capability. Instead, the thread opens a socket, sends the
//! descriptors through it, and closes it. For one descriptor, that costs ten times as much. The
//! program can't tell.

use std::io;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use nix::errno::Errno;
use nix::libc;

use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::sockets::{self, MAX_DESCRIPTORS};
use crate::linux::kernel::{Error, Result, Tid};

/// The sizes of `struct msghdr`, `struct iovec` and `struct cmsghdr`.
const HEADER_BYTES: u64 = 56;
const PART_BYTES: u64 = 16;
const CONTROL_HEADER_BYTES: u64 = 16;
const DATAGRAMS: [u64; 2] = [libc::AF_UNIX as u64, libc::SOCK_DGRAM as u64];

/// A socket to which programs send descriptors.
#[derive(Debug)]
pub(crate) struct Inbox {
    socket: UnixDatagram,
    /// Its address, in the kernel's format.
    address: Vec<u8>,
}

impl Inbox {
    /// `owner` is a thread that has no other inbox.
    pub(crate) fn new(owner: Tid) -> io::Result<Inbox> {
        let name = format!("glomers-{}-inbox-{owner}", std::process::id());
        let socket = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name)?)?;
        socket.set_nonblocking(true)?;
        let family = (libc::AF_UNIX as u16).to_ne_bytes();
        Ok(Inbox { socket, address: [&family, &b"\0"[..], name.as_bytes()].concat() })
    }

    /// A copy of a descriptor of the thread that is stopped at a call.
    pub(crate) fn ask(&self, call: &Call, descriptor: i32) -> Result<OwnedFd> {
        Ok(call.inject(|injector| self.take(injector, &[descriptor]))?.remove(0))
    }

    /// Copies of a thread's descriptors.
    pub(crate) fn take(
        &self,
        injector: &mut Injector,
        descriptors: &[i32],
    ) -> Result<Vec<OwnedFd>> {
        // Discard anything left by an earlier program with this name.
        while sockets::receive_descriptors(&self.socket).is_ok() {}
        let socket = injector.call(Sysno::socket, &DATAGRAMS)?;
        let mut files = Vec::new();
        let sent = descriptors.chunks(MAX_DESCRIPTORS).try_for_each(|descriptors| {
            // The new socket has the lowest number that was free.
            if descriptors.contains(&(socket as i32)) {
                return Err(Errno::EBADF.into());
            }
            exchange(injector, Sysno::sendmsg, socket, 0, descriptors, &self.address)?;
            files.extend(sockets::receive_descriptors(&self.socket)?);
            Ok(())
        });
        injector.call(Sysno::close, &[socket]).and(sent)?;
        (files.len() == descriptors.len()).then_some(files).ok_or(Error::Supervisor(Errno::EMFILE))
    }

    /// Gives these descriptors to a process that has none. Each is at its index, with whether an
    /// exec closes it.
    pub(crate) fn fill(
        &self,
        injector: &mut Injector,
        table: &[Option<(BorrowedFd<'_>, bool)>],
    ) -> Result<()> {
        let Some(&(filler, _)) = table.iter().flatten().next() else { return Ok(()) };
        // The pair is 0 and 1, and the process's end must get out of the way.
        let theirs = table.len().max(2) as u64;
        injector.call_with(Sysno::socketpair, &[0; 8], |at| [DATAGRAMS[0], DATAGRAMS[1], 0, at])?;
        let ours = self.take(injector, &[1])?.remove(0);
        injector.call(Sysno::dup3, &[0, theirs])?;
        injector.call(Sysno::close_range, &[0, 1])?;

        // Each received descriptor gets the lowest free number, so the gaps need a filler.
        let mut closes = false;
        let filled = Vec::from_iter(table.iter().map(|entry| {
            closes = entry.map_or(closes, |(_, closes)| closes);
            entry.unwrap_or((filler, closes))
        }));
        let runs = filled.chunk_by(|one, other| one.1 == other.1);
        for batch in runs.flat_map(|run| run.chunks(MAX_DESCRIPTORS)) {
            sockets::send_descriptors(&ours, &Vec::from_iter(batch.iter().map(|it| it.0)))?;
            let flags = if batch[0].1 { libc::MSG_CMSG_CLOEXEC } else { 0 };
            exchange(injector, Sysno::recvmsg, theirs, flags, &vec![0; batch.len()], &[])?;
        }
        let mut start = 0;
        for run in table.chunk_by(|one, other| one.is_some() == other.is_some()) {
            let end = start + run.len() as u64;
            if run[0].is_none() {
                injector.call(Sysno::close_range, &[start, end - 1])?;
            }
            start = end;
        }
        injector.call(Sysno::close, &[theirs]).map(drop)
    }
}

/// Makes a thread send or receive a message of one byte with descriptors.
fn exchange(
    injector: &mut Injector,
    call: Sysno,
    socket: u64,
    flags: i32,
    descriptors: &[i32],
    address: &[u8],
) -> Result<()> {
    const FLAGS_AT: u64 = HEADER_BYTES - 8;
    let control_bytes = CONTROL_HEADER_BYTES + size_of_val(descriptors) as u64;
    // The header, its one part, the control message, the address, and the part's byte.
    let message = |base: u64| {
        let control = base + HEADER_BYTES + PART_BYTES;
        let name = control + control_bytes;
        let kind = libc::SOL_SOCKET as u64 | (libc::SCM_RIGHTS as u64) << 32;
        let header =
            [name, address.len() as u64, base + HEADER_BYTES, 1, control, control_bytes, 0];
        let words = header.into_iter().chain([name + address.len() as u64, 1, control_bytes, kind]);
        let numbers = descriptors.iter().flat_map(|descriptor| descriptor.to_ne_bytes());
        let rest = numbers.chain(address.iter().copied()).chain([0]);
        words.flat_map(u64::to_ne_bytes).chain(rest).collect::<Vec<u8>>()
    };
    injector.with_data(message(0).len(), message, |injector, base| {
        injector.call(call, &[socket, base, (flags | libc::MSG_DONTWAIT) as u64])?;
        match injector.memory.i32(base + FLAGS_AT)? & libc::MSG_CTRUNC {
            0 => Ok(()),
            _ => Err(Error::Supervisor(Errno::EMFILE)),
        }
    })
}
