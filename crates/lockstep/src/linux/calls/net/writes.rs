//! Writes to pipes and Unix sockets, which would block in the kernel when these are full.
//!
//! The supervisor writes the data itself, without blocking, and parks the thread until the rest
//! fits.

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::stat::FileStat;
use nix::{libc, unistd};

use super::arguments::Transfer;
use super::{Handled, NetResult, Request};
use crate::linux::kernel::net_call::Layout;
use crate::linux::kernel::sys;
use crate::linux::supervisor::tree::Tree;

/// The most that is written at once. By default no datagram is this large, so none is split.
const CHUNK_BYTES: usize = 256 << 10;

impl Tree {
    pub(super) fn write_without_blocking(
        &mut self,
        request: &mut Request<'_>,
        layout: Layout,
        status: &FileStat,
    ) -> NetResult {
        let is_pipe = match (status.st_mode & libc::S_IFMT, layout) {
            (libc::S_IFIFO, Layout::Buffer | Layout::Vector) => true,
            (libc::S_IFSOCK, _) => false,
            _ => return Ok(Handled::No),
        };
        let file = self.copy_argument(request)?;
        let mode = OFlag::from_bits_retain(fcntl(&file, FcntlArg::F_GETFL)?);
        let transfer = Transfer::of(request, layout)?;
        let cannot_block = mode.contains(OFlag::O_NONBLOCK) || transfer.length == 0;
        // Only the program can send its own descriptors, or resolve its own paths.
        let needs_kernel = transfer.has_control_data
            || transfer.name != 0
            || transfer.flags & (libc::MSG_DONTWAIT | libc::MSG_OOB) != 0;
        if cannot_block || needs_kernel {
            return Ok(Handled::No);
        }
        while request.count < transfer.length {
            let bytes = transfer.read(request.count, CHUNK_BYTES)?;
            let written = if is_pipe {
                write_to_pipe(&file, mode, &bytes)
            } else {
                sys::sockets::send(&file, &bytes)
            };
            match written {
                Ok(count) => request.count += count,
                Err(Errno::EAGAIN) if is_pipe && self.make_room_for_output() => {}
                Err(Errno::EAGAIN) => return self.wait_for_room(request, &file, 0),
                // The kernel fails in the same way, and also raises SIGPIPE.
                Err(Errno::EPIPE) => return Ok(Handled::No),
                Err(error) => return Err(error.into()),
            }
        }
        Ok(Handled::returning(request.count))
    }

    /// Empties the pipes of standard output and error, so that their capacity never affects the
    /// schedule. Returns false if they were empty, or if the program has printed too much.
    fn make_room_for_output(&mut self) -> bool {
        let printed = self.streams.output_length();
        self.streams.drain().is_ok() && self.streams.output_length() > printed
    }
}

/// Writes without blocking. No thread of the program runs meanwhile, so none sees the changed mode.
fn write_to_pipe(pipe: &OwnedFd, mode: OFlag, bytes: &[u8]) -> nix::Result<usize> {
    fcntl(pipe, FcntlArg::F_SETFL(mode | OFlag::O_NONBLOCK))?;
    let written = unistd::write(pipe, bytes);
    fcntl(pipe, FcntlArg::F_SETFL(mode))?;
    written
}
