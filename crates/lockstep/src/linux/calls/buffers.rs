//! The buffers and socket addresses that a call's arguments point to.

use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;

use crate::linux::kernel::Result;
use crate::linux::kernel::call::{Call, failure};
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::poll::{WRITABLE, is_non_blocking};
use crate::linux::net::address::Family;
use crate::linux::state::request::{Outcome, Request};
use crate::linux::state::spinning::count_clock_read;
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Awaited, Event, Wait};

/// The size of `struct sockaddr_in`, and that of `struct sockaddr_in6` without its optional scope.
const IPV4_ADDRESS_BYTES: i32 = 16;
const IPV6_ADDRESS_BYTES: i32 = 24;
/// The offsets in `struct msghdr` of the lengths and flags that `recvmsg` writes.
const NAME_LENGTH_AT: u64 = 8;
const CONTROL_LENGTH_AT: u64 = 40;
const FLAGS_AT: u64 = 48;
/// The size of `struct cmsghdr`, and the kernel's limit on the control messages of one call.
const CONTROL_HEADER_BYTES: usize = 16;
const MAX_CONTROL_BYTES: u64 = 128 << 10;
/// The kernel's limit on the size of one transfer.
const MAX_TRANSFER_BYTES: u64 = 0x7fff_f000;

/// How a call's arguments describe its buffers, flags and address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    /// As in `write`.
    Buffer,
    /// As in `writev`.
    Vector,
    /// As in `sendto` and `recvfrom`.
    Addressed,
    /// As in `sendmsg` and `recvmsg`.
    Message,
}

/// The level and type of a control message, and its data.
pub(super) type ControlMessage = ((i32, i32), Vec<u8>);

/// The arguments of a call that sends or receives.
pub(crate) struct Transfer {
    memory: Memory,
    /// The address and length of each buffer.
    buffers: Vec<[u64; 2]>,
    /// The total length of the buffers.
    pub(crate) length: usize,
    pub(super) flags: i32,
    /// The location of the socket address, or 0.
    pub(super) name: u64,
    /// The length of the socket address; for `recvfrom`, the location of that length.
    name_length: u64,
    pub(super) has_control_data: bool,
    /// The location and length of the control messages.
    control: [u64; 2],
    /// The location of the `struct msghdr`, if the call has one.
    header: Option<u64>,
}

impl Transfer {
    /// One buffer, whose address and length are two consecutive arguments.
    pub(super) fn of_buffer(call: &Call, address: usize) -> Transfer {
        Transfer::of_buffers(
            call.memory,
            vec![[call.argument(address), call.argument(address + 1)]],
        )
    }

    /// The buffer, or the vector of buffers, with this address and length.
    pub(super) fn of_memory(memory: Memory, array: [u64; 2], is_vector: bool) -> Result<Transfer> {
        let buffers =
            if is_vector { read_vector(memory, array[0], array[1])? } else { vec![array] };
        Ok(Transfer::of_buffers(memory, buffers))
    }

    fn of_buffers(memory: Memory, buffers: Vec<[u64; 2]>) -> Transfer {
        Transfer {
            memory,
            length: total_length(&buffers),
            buffers,
            flags: 0,
            name: 0,
            name_length: 0,
            has_control_data: false,
            control: [0; 2],
            header: None,
        }
    }

    pub(crate) fn of(request: &Call, layout: Layout) -> Result<Transfer> {
        let (memory, first, second) = (request.memory, request.argument(1), request.argument(2));
        let mut transfer = Transfer::of_buffer(request, 1);
        match layout {
            Layout::Buffer => {}
            Layout::Vector => transfer.buffers = read_vector(memory, first, second)?,
            Layout::Addressed => {
                transfer.flags = request.argument(3) as i32;
                (transfer.name, transfer.name_length) = (request.argument(4), request.argument(5));
            }
            Layout::Message => return Transfer::of_message(memory, first, second as i32),
        }
        transfer.length = total_length(&transfer.buffers);
        Ok(transfer)
    }

    /// The arguments in the `struct msghdr` at this location.
    pub(super) fn of_message(memory: Memory, header: u64, flags: i32) -> Result<Transfer> {
        let [name, name_length, vector, count, control, control_length] = memory.words(header)?;
        Ok(Transfer {
            flags,
            name,
            name_length: u64::from(name_length as u32),
            has_control_data: control_length > 0,
            control: [control, control_length],
            header: Some(header),
            ..Transfer::of_memory(memory, [vector, count], true)?
        })
    }

    /// The address and length of each piece of memory in a range of the buffers.
    fn pieces(&self, start: usize, length: usize) -> impl Iterator<Item = (u64, usize)> {
        let (mut skip, mut left) = (start as u64, length as u64);
        self.buffers.iter().filter_map(move |&[address, length]| {
            let skipped = skip.min(length);
            let taken = left.min(length - skipped);
            (skip, left) = (skip - skipped, left - taken);
            (taken > 0).then_some((address.wrapping_add(skipped), taken as usize))
        })
    }

    /// Reads at most `limit` bytes of the buffers, after the first `start`.
    pub(crate) fn read(&self, start: usize, limit: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; limit.min(self.length.saturating_sub(start))];
        let mut end = 0;
        for (address, length) in self.pieces(start, bytes.len()) {
            self.memory.read(address, &mut bytes[end..end + length])?;
            end += length;
        }
        Ok(bytes)
    }

    /// Writes as many bytes as fit to the buffers, after the first `start`.
    pub(super) fn write(&self, start: usize, mut bytes: &[u8]) -> Result<()> {
        for (address, length) in self.pieces(start, bytes.len()) {
            let (piece, rest) = bytes.split_at(length);
            self.memory.write(address, piece)?;
            bytes = rest;
        }
        Ok(())
    }

    /// The destination of a send, if it names one.
    pub(super) fn destination(&self, family: Family) -> Result<Option<SocketAddr>> {
        let read = || read_udp_address(self.memory, self.name, self.name_length, family);
        (self.name != 0).then(read).transpose()
    }

    /// Writes a received datagram, as far as it fits, and its sender. Returns the call's result.
    pub(super) fn write_datagram(&self, bytes: &[u8], sender: &[u8]) -> Result<usize> {
        self.write(0, bytes)?;
        self.write_sender(sender, if bytes.len() > self.length { libc::MSG_TRUNC } else { 0 })?;
        let wants_full_length = self.flags & libc::MSG_TRUNC != 0;
        Ok(if wants_full_length { bytes.len() } else { bytes.len().min(self.length) })
    }

    /// Writes the sender's address and the flags of a received message, which has no control data.
    pub(super) fn write_sender(&self, sender: &[u8], flags: i32) -> Result<()> {
        let Some(header) = self.header else {
            return write_sized(self.memory, self.name, self.name_length, sender);
        };
        self.memory.write(header + CONTROL_LENGTH_AT, &[0; 8])?;
        self.memory.write_i32(header + FLAGS_AT, flags)?;
        write_sized(self.memory, self.name, header + NAME_LENGTH_AT, sender)
    }

    /// The control messages of a send.
    pub(super) fn read_control(&self) -> Result<Vec<ControlMessage>> {
        let bytes = match self.control {
            [_, 0] => return Ok(Vec::new()),
            [_, length] if length > MAX_CONTROL_BYTES => return Err(Errno::ENOBUFS.into()),
            [address, length] => self.memory.vec(address, length as usize)?,
        };
        let (mut messages, mut rest) = (Vec::new(), &bytes[..]);
        while let &[length, _, level, kind, ..] = rest.as_chunks::<4>().0 {
            let length = u32::from_ne_bytes(length) as usize;
            let data = rest.get(CONTROL_HEADER_BYTES..length).ok_or(Errno::EINVAL)?;
            messages.push(((i32::from_ne_bytes(level), i32::from_ne_bytes(kind)), data.to_vec()));
            rest = rest.get(length.next_multiple_of(8)..).unwrap_or_default();
        }
        Ok(messages)
    }

    /// Adds control messages to a message that has been received, as far as they fit.
    pub(super) fn write_control(&self, messages: &[ControlMessage]) -> Result<()> {
        let Some(header) = self.header.filter(|_| !messages.is_empty()) else { return Ok(()) };
        let ([address, room], mut bytes) = (self.control, Vec::new());
        for ((level, kind), data) in messages {
            let length = CONTROL_HEADER_BYTES + data.len();
            if (bytes.len() + length) as u64 > room {
                let flags = self.memory.i32(header + FLAGS_AT)?;
                self.memory.write_i32(header + FLAGS_AT, flags | libc::MSG_CTRUNC)?;
                break;
            }
            let (level, kind) = (level.to_ne_bytes(), kind.to_ne_bytes());
            bytes.extend([&length.to_ne_bytes()[..], &level, &kind, data].concat());
            bytes.resize(bytes.len().next_multiple_of(8).min(room as usize), 0);
        }
        self.memory.write(address, &bytes)?;
        self.memory.write_words(header + CONTROL_LENGTH_AT, [bytes.len() as u64])
    }
}

/// Handles a send to the file in the first argument that has no room: it waits, or fails.
pub(super) fn wait_for_room(
    tree: &mut Tree,
    request: &Request,
    file: &OwnedFd,
    flags: i32,
) -> Outcome {
    if flags & libc::MSG_DONTWAIT != 0 || is_non_blocking(file) {
        // A thread that keeps trying needs time to pass.
        let pause = (request.transferred == 0).then(|| count_clock_read(tree, request)).flatten();
        return pause.ok_or(Errno::EAGAIN.into());
    }
    let wait = Wait::for_event(Event::Files(vec![Awaited::Descriptor(request.int(0), WRITABLE)]));
    let deadline = tree.socket_deadline(file, libc::SO_SNDTIMEO);
    Ok(wait.until(deadline, failure(Errno::EAGAIN)).restartable_without_deadline().into())
}

fn total_length(buffers: &[[u64; 2]]) -> usize {
    let lengths = buffers.iter().map(|&[_, length]| length);
    lengths.fold(0, u64::saturating_add).min(MAX_TRANSFER_BYTES) as usize
}

/// An array of `struct iovec`.
fn read_vector(memory: Memory, address: u64, count: u64) -> Result<Vec<[u64; 2]>> {
    if count > libc::UIO_MAXIOV as u64 {
        return Err(Errno::EINVAL.into());
    }
    let mut entries = vec![[[0; 8]; 2]; count as usize];
    memory.read(address, entries.as_flattened_mut().as_flattened_mut())?;
    Ok(entries.into_iter().map(|entry| entry.map(u64::from_ne_bytes)).collect())
}

/// The family of a socket address.
pub(super) fn read_family(memory: Memory, address: u64) -> Result<i32> {
    Ok(u16::from_ne_bytes(memory.bytes(address)?).into())
}

/// A `struct sockaddr_in` or `struct sockaddr_in6`, in canonical form.
pub(super) fn read_address(
    memory: Memory,
    address: u64,
    length: u64,
    family: Family,
) -> Result<SocketAddr> {
    let (number, least_bytes) = match family {
        Family::V4 => (libc::AF_INET, IPV4_ADDRESS_BYTES),
        Family::V6 => (libc::AF_INET6, IPV6_ADDRESS_BYTES),
    };
    if (length as i32) < least_bytes {
        return Err(Errno::EINVAL.into());
    }
    let [family_0, family_1, port_0, port_1, ipv4 @ ..] = memory.bytes::<8>(address)?;
    if i32::from(u16::from_ne_bytes([family_0, family_1])) != number {
        return Err(Errno::EAFNOSUPPORT.into());
    }
    let ip = match family {
        Family::V4 => IpAddr::from(ipv4),
        Family::V6 => IpAddr::from(memory.bytes::<16>(address + 8)?),
    };
    Ok(SocketAddr::new(ip.to_canonical(), u16::from_be_bytes([port_0, port_1])))
}

/// The destination of a UDP socket, which may be a `struct sockaddr_in` in either family.
pub(super) fn read_udp_address(
    memory: Memory,
    address: u64,
    length: u64,
    family: Family,
) -> Result<SocketAddr> {
    let is_ipv4 = family == Family::V4 || read_family(memory, address)? == libc::AF_INET;
    read_address(memory, address, length, if is_ipv4 { Family::V4 } else { Family::V6 })
}

/// A `struct sockaddr_in` or `struct sockaddr_in6`.
pub(super) fn encode_address(address: SocketAddr) -> Vec<u8> {
    let (family, rest) = match address.ip() {
        IpAddr::V4(ip) => (libc::AF_INET, [&ip.octets()[..], &[0; 8]].concat()),
        IpAddr::V6(ip) => (libc::AF_INET6, [&[0; 4][..], &ip.octets(), &[0; 4]].concat()),
    };
    [&(family as u16).to_ne_bytes()[..], &address.port().to_be_bytes(), &rest].concat()
}

/// A `struct sockaddr_nl`.
pub(super) fn encode_netlink_address(port: u32) -> Vec<u8> {
    let family = (libc::AF_NETLINK as u16).to_ne_bytes();
    [&family[..], &[0; 2], &port.to_ne_bytes(), &[0; 4]].concat()
}

/// The size of a buffer, from the `socklen_t` at this location.
pub(super) fn read_size(memory: Memory, location: u64) -> Result<usize> {
    Ok(usize::try_from(memory.u32(location)? as i32).map_err(|_| Errno::EINVAL)?)
}

/// Returns a socket address as the kernel does: truncated to the buffer's size, which is then
/// replaced by the full length. Does nothing if the buffer is null.
pub(super) fn write_sized(memory: Memory, buffer: u64, size: u64, bytes: &[u8]) -> Result<()> {
    if buffer != 0 {
        memory.write(buffer, &bytes[..bytes.len().min(read_size(memory, size)?)])?;
        memory.write_i32(size, bytes.len() as i32)?;
    }
    Ok(())
}
