//! Sending through a simulated socket. The data is copied from the program's memory, and never
//! passes through the kernel.

use std::fs::File;
use std::io::{Seek, SeekFrom};
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use nix::libc;

use super::arguments::Transfer;
use super::{Handled, NetResult, Request};
use crate::linux::kernel::memory::{read_u64, write_words};
use crate::linux::kernel::net_call::Layout;
use crate::linux::kernel::{CallError, sys};
use crate::linux::net::interfaces;
use crate::linux::net::socket::{Inode, State};
use crate::linux::supervisor::tree::Tree;
use crate::outcome::Notice;

/// The largest payload of a UDP datagram.
const MAX_DATAGRAM_BYTES: usize = 65507;
/// The part of a netlink request that determines the answer.
const NETLINK_REQUEST_BYTES: usize = 32;

impl Tree {
    pub(super) fn send(
        &mut self,
        request: &mut Request<'_>,
        socket: Inode,
        layout: Layout,
    ) -> NetResult {
        let transfer = Transfer::of(request, layout)?;
        if transfer.flags & libc::MSG_OOB != 0 {
            return Err(self.refuse("send (MSG_OOB)", Errno::EOPNOTSUPP));
        }
        if transfer.flags & libc::MSG_FASTOPEN != 0 {
            return Err(self.refuse("send (MSG_FASTOPEN)", Errno::EOPNOTSUPP));
        }
        match self.stack().socket(socket).state {
            State::Udp { .. } => self.send_datagram(socket, &transfer)?,
            State::Netlink { .. } => self.send_netlink_request(socket, &transfer)?,
            _ => {
                let read = |start, limit| transfer.read(start, limit);
                return self.send_stream(request, socket, transfer.length, transfer.flags, read);
            }
        }
        Ok(Handled::returning(transfer.length))
    }

    /// Sends `length` bytes, or until `read` returns none. `read` takes an offset and a limit.
    fn send_stream(
        &mut self,
        request: &mut Request<'_>,
        socket: Inode,
        length: usize,
        flags: i32,
        mut read: impl FnMut(usize, usize) -> Result<Vec<u8>, CallError>,
    ) -> NetResult {
        loop {
            let Some(room) = self.stack().room(socket) else {
                return self.fail_send(request, socket, flags);
            };
            if room == 0 && length > 0 {
                let near = self.copy_argument(request)?;
                self.stack().block(socket, &near)?;
                if request.count < length {
                    return self.wait_for_room(request, &near, flags);
                }
            }
            let bytes = read(request.count, room.min(length.saturating_sub(request.count)))?;
            if bytes.is_empty() {
                return Ok(Handled::returning(request.count));
            }
            request.count += bytes.len();
            self.stack().send(socket, bytes);
        }
    }

    /// Ends a send on a socket that has no connection.
    fn fail_send(&mut self, request: &Request<'_>, socket: Inode, flags: i32) -> NetResult {
        if request.count > 0 {
            // The next call reports the error.
            return Ok(Handled::returning(request.count));
        }
        let near = self.copy_argument(request)?;
        let error = self.stack().take_error(socket, &near).unwrap_or(Errno::EPIPE);
        if error == Errno::EPIPE && flags & libc::MSG_NOSIGNAL == 0 {
            let (process, tid) = self.tids(request.id);
            sys::kill_thread(process, tid, libc::SIGPIPE);
        }
        Err(error.into())
    }

    /// `sendfile`. The file's position advances as data is sent, so a blocked call can continue
    /// from there.
    pub(super) fn send_file(&mut self, request: &mut Request<'_>, socket: Inode) -> NetResult {
        if !self.stack().socket(socket).is_tcp() {
            return Err(Errno::EINVAL.into());
        }
        let mut file = File::from(self.copy_or_fail(request.id, request.argument(1) as i32)?);
        let (tid, offset_address) = (request.tid, request.argument(2));
        let read = |_, limit| {
            let offset = match offset_address {
                0 => file.stream_position().map_err(|_| Errno::EINVAL)?,
                address => read_u64(tid, address)?,
            };
            let mut bytes = vec![0; limit];
            let count = file.read_at(&mut bytes, offset).map_err(|_| Errno::EINVAL)?;
            bytes.truncate(count);
            let end = offset + count as u64;
            match offset_address {
                0 => file.seek(SeekFrom::Start(end)).map(drop).map_err(|_| Errno::EINVAL)?,
                address => write_words(tid, address, [end])?,
            }
            Ok(bytes)
        };
        let length = request.argument(3) as usize;
        self.send_stream(request, socket, length, 0, read)
    }

    fn send_datagram(&mut self, socket: Inode, transfer: &Transfer) -> Result<(), CallError> {
        if transfer.length > MAX_DATAGRAM_BYTES {
            return Err(Errno::EMSGSIZE.into());
        }
        if self.stack().discard_datagram(socket, transfer.destination()?)? {
            self.notice(Notice::LostDatagram);
        }
        Ok(())
    }

    fn send_netlink_request(
        &mut self,
        socket: Inode,
        transfer: &Transfer,
    ) -> Result<(), CallError> {
        let message = transfer.read(0, NETLINK_REQUEST_BYTES)?;
        let Some(answer) = interfaces::answer_netlink(&self.stack().network, &message) else {
            return Err(
                self.refuse("send (a netlink request other than a dump)", Errno::EOPNOTSUPP)
            );
        };
        self.stack().socket_mut(socket).state = State::Netlink { replies: answer.into() };
        Ok(())
    }
}
