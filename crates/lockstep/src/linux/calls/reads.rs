//! Calls that read from a file, socket or message queue, and calls that return random bytes.
//!
//! A read that would block parks its thread until the descriptor is ready (see `files`). Random
//! bytes come from the program's seed.

use std::os::fd::OwnedFd;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::sys::stat::{SFlag, fstat, major, minor};

use super::files::optional;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::{read_timespec, read_words};
use crate::linux::kernel::{Id, sys};
use crate::linux::supervisor::thread::{Action, Awaited, CallResult, Wait};
use crate::linux::supervisor::tree::Tree;

/// The maximum number of bytes returned by one read of a random device or by `getrandom`. A caller
/// that needs more calls again.
const MAX_RANDOM: u64 = 1 << 20;
/// The major number of the memory devices, and the minor numbers of `/dev/random` and
/// `/dev/urandom`.
const MEMORY_DEVICES: u64 = 1;
const RANDOM_DEVICES: [u64; 2] = [8, 9];

/// What a read of a file would do.
#[derive(Clone, Copy)]
enum Readiness {
    /// It would return or fail immediately, so the kernel executes it.
    Ready,
    Waits {
        timeout_ns: Option<u64>,
        is_stdin: bool,
    },
    /// It would return immediately without data.
    Empty,
    /// It would return random bytes.
    Random,
    /// It would return this result, which the kernel does not know: the socket is simulated.
    Returns(i64),
}

impl Tree {
    pub(crate) fn read(&mut self, id: Id, registers: &Registers) -> CallResult {
        self.has_read_input |= registers.argument(0) == 0;
        self.check_go_reader(id, registers);
        match self.readiness(id, registers, false) {
            Readiness::Random => {
                self.return_random(id, &[[registers.argument(1), registers.argument(2)]])
            }
            readiness => Ok(self.wait_to_read(id, registers, readiness)),
        }
    }

    pub(crate) fn readv(&mut self, id: Id, registers: &Registers) -> CallResult {
        self.check_go_reader(id, registers);
        match self.readiness(id, registers, false) {
            Readiness::Random => {
                let tid = self.thread(id).tid;
                let count = registers.argument(2).min(libc::UIO_MAXIOV as u64);
                let buffers =
                    (0..count).map(|index| read_words(tid, registers.argument(1) + 16 * index));
                let buffers = buffers.collect::<Result<Vec<[u64; 2]>, _>>()?;
                self.return_random(id, &buffers)
            }
            readiness => Ok(self.wait_to_read(id, registers, readiness)),
        }
    }

    /// A positioned read never blocks, but it may read a random device.
    pub(crate) fn pread(&mut self, id: Id, registers: &Registers) -> CallResult {
        match self.readiness(id, registers, true) {
            Readiness::Random => {
                self.return_random(id, &[[registers.argument(1), registers.argument(2)]])
            }
            _ => Ok(Action::Execute),
        }
    }

    pub(crate) fn receive(
        &mut self,
        id: Id,
        registers: &Registers,
        flags: Option<usize>,
    ) -> CallResult {
        let is_immediate =
            flags.is_some_and(|flags| registers.argument(flags) & libc::MSG_DONTWAIT as u64 != 0);
        let readiness = self.readiness(id, registers, is_immediate);
        Ok(self.wait_to_read(id, registers, readiness))
    }

    fn wait_to_read(&mut self, id: Id, registers: &Registers, readiness: Readiness) -> Action {
        match readiness {
            Readiness::Ready | Readiness::Random => Action::Execute,
            Readiness::Returns(result) => Action::Return(result),
            // A thread that keeps polling needs time to pass.
            Readiness::Empty => self.pause_if_spinning(id, registers).unwrap_or(Action::Execute),
            Readiness::Waits { timeout_ns, is_stdin } => {
                let deadline_ns =
                    timeout_ns.map(|timeout_ns| self.now_ns.saturating_add(timeout_ns));
                let file = if is_stdin {
                    Awaited::Input
                } else {
                    Awaited::Descriptor(registers.argument(0) as i32, libc::POLLIN)
                };
                Action::park(Wait::Files(vec![file]), deadline_ns)
            }
        }
    }

    /// `mq_receive` and `mq_send`, with or without a deadline.
    pub(crate) fn use_queue(&mut self, id: Id, registers: &Registers, event: i16) -> CallResult {
        let descriptor = registers.argument(0) as i32;
        let is_immediate = self
            .copy_descriptor(id, descriptor)
            .map_or(true, |file| is_non_blocking(&file) || self.has_event(id, &file, event));
        if is_immediate {
            return Ok(Action::Execute);
        }
        let tid = self.thread(id).tid;
        let deadline_ns =
            match optional(registers.argument(4), |address| read_timespec(tid, address))? {
                Some(date_ns) => {
                    let deadline_ns = self.time_of_clock(libc::CLOCK_REALTIME as u64, date_ns)?;
                    Some(self.until(id, deadline_ns))
                }
                None => None,
            };
        Ok(Action::park(Wait::Files(vec![Awaited::Descriptor(descriptor, event)]), deadline_ns))
    }

    pub(crate) fn getrandom(&mut self, id: Id, registers: &Registers) -> CallResult {
        self.return_random(id, &[[registers.argument(0), registers.argument(1)]])
    }

    /// Fills buffers, each an address and a length, from the program's random stream.
    fn return_random(&mut self, id: Id, buffers: &[[u64; 2]]) -> CallResult {
        let tid = self.thread(id).tid;
        let mut given = 0;
        for &[address, length] in buffers {
            let mut bytes = vec![0; length.min(MAX_RANDOM - given) as usize];
            self.rng.fill(&mut bytes);
            if !bytes.is_empty() {
                sys::write_memory(tid, address, &bytes)?;
            }
            given += bytes.len() as u64;
        }
        Ok(Action::Return(given as i64))
    }

    /// What a read would do. With `is_immediate`, it never waits, regardless of the file.
    fn readiness(&self, id: Id, registers: &Registers, is_immediate: bool) -> Readiness {
        let Ok(file) = self.copy_descriptor(id, registers.argument(0) as i32) else {
            return Readiness::Ready;
        };
        let Ok(data) = fstat(&file) else { return Readiness::Ready };
        let kind = SFlag::from_bits_truncate(data.st_mode & SFlag::S_IFMT.bits());
        if kind == SFlag::S_IFREG || kind == SFlag::S_IFDIR || kind == SFlag::S_IFBLK {
            return Readiness::Ready;
        }
        if kind == SFlag::S_IFCHR
            && major(data.st_rdev) == MEMORY_DEVICES
            && RANDOM_DEVICES.contains(&minor(data.st_rdev))
        {
            return Readiness::Random;
        }
        if kind == SFlag::S_IFSOCK
            && let Some(result) =
                self.net.as_ref().and_then(|it| it.read_result(data.st_ino, &file))
        {
            return Readiness::Returns(result.map_or_else(|error| -(error as i64), |it| it as i64));
        }
        if self.has_event(id, &file, libc::POLLIN) {
            return Readiness::Ready;
        }
        if is_immediate || is_non_blocking(&file) {
            return Readiness::Empty;
        }
        let timeout_ns = (kind == SFlag::S_IFSOCK)
            .then(|| self.receive_timeout_ns(&file, data.st_ino))
            .flatten();
        Readiness::Waits { timeout_ns, is_stdin: self.streams.is_stdin(&data) }
    }

    /// A socket's receive timeout as the program set it, before the kernel rounded it.
    pub(super) fn receive_timeout_ns(&self, socket: &OwnedFd, inode: u64) -> Option<u64> {
        let rounded_ns = sys::receive_timeout_ns(socket)?;
        Some(self.receive_timeouts.get(&inode).copied().unwrap_or(rounded_ns))
    }
}

pub(super) fn is_non_blocking(file: &OwnedFd) -> bool {
    fcntl(file, FcntlArg::F_GETFL).unwrap_or(0) & OFlag::O_NONBLOCK.bits() != 0
}
