//! Reads and writes values in a traced program's memory, in the layouts of 64-bit Linux.

use std::fs::File;
use std::io::{IoSlice, IoSliceMut};
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use nix::libc;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

use super::{Error, Result, Tid, errno_of};

const NS_PER_S: u64 = 1_000_000_000;
/// Every page size is a multiple of this.
pub(crate) const SMALLEST_PAGE_BYTES: u64 = 4096;

/// The address space of a thread. A partial read or write is an error.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Memory(pub(crate) Tid);

impl Memory {
    pub(crate) fn read(self, address: u64, into: &mut [u8]) -> Result<()> {
        let remote = [RemoteIoVec { base: address as usize, len: into.len() }];
        let count = process_vm_readv(Pid::from_raw(self.0), &mut [IoSliceMut::new(into)], &remote);
        complete(count, remote[0].len)
    }

    /// Writes memory that the program itself may write.
    pub(crate) fn write(self, address: u64, from: &[u8]) -> Result<()> {
        let remote = [RemoteIoVec { base: address as usize, len: from.len() }];
        let count = process_vm_writev(Pid::from_raw(self.0), &[IoSlice::new(from)], &remote);
        complete(count, from.len())
    }

    /// Opens the memory as a file. Unlike the other methods, that can write to read-only pages,
    /// and makes the stack grow.
    pub(crate) fn open(self) -> Result<File> {
        let file = File::options().read(true).write(true).open(format!("/proc/{}/mem", self.0));
        file.map_err(|error| Error::of_access(errno_of(&error)))
    }

    /// Reads memory below the stack pointer, which may not be mapped yet.
    pub(super) fn read_below_stack(self, address: u64, into: &mut [u8]) -> Result<()> {
        match self.read(address, into) {
            Err(Error::BadAddress) => {
                self.open()?.read_exact_at(into, address).map_err(|_| Error::BadAddress)
            }
            result => result,
        }
    }

    pub(crate) fn vec(self, address: u64, length: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.read(address, &mut bytes).map(|()| bytes)
    }

    pub(crate) fn bytes<const N: usize>(self, address: u64) -> Result<[u8; N]> {
        let mut bytes = [0; N];
        self.read(address, &mut bytes).map(|()| bytes)
    }

    pub(crate) fn i32(self, address: u64) -> Result<i32> {
        self.bytes(address).map(i32::from_ne_bytes)
    }

    pub(crate) fn u32(self, address: u64) -> Result<u32> {
        self.bytes(address).map(u32::from_ne_bytes)
    }

    pub(crate) fn u64(self, address: u64) -> Result<u64> {
        self.bytes(address).map(u64::from_ne_bytes)
    }

    /// Consecutive 64-bit words.
    pub(crate) fn words<const N: usize>(self, address: u64) -> Result<[u64; N]> {
        let mut words = [[0; 8]; N];
        self.read(address, words.as_flattened_mut())?;
        Ok(words.map(u64::from_ne_bytes))
    }

    /// Like `words`, for a number that is not constant.
    pub(crate) fn word_list(self, address: u64, count: usize) -> Result<Vec<u64>> {
        let mut words = vec![[0; 8]; count];
        self.read(address, words.as_flattened_mut())?;
        Ok(words.into_iter().map(u64::from_ne_bytes).collect())
    }

    /// A path, without the zero byte at its end.
    pub(crate) fn path(self, address: u64) -> Result<Vec<u8>> {
        self.string(address, libc::PATH_MAX as usize)
    }

    /// A string of C, without the zero byte at its end.
    pub(crate) fn string(self, address: u64, max_bytes: usize) -> Result<Vec<u8>> {
        let mut string = Vec::new();
        while string.len() < max_bytes {
            // The next page may not be mapped.
            let from = address.wrapping_add(string.len() as u64);
            let length = (SMALLEST_PAGE_BYTES - from % SMALLEST_PAGE_BYTES).min(256);
            let chunk = self.vec(from, length as usize)?;
            let end = chunk.iter().position(|&byte| byte == 0);
            string.extend_from_slice(&chunk[..end.unwrap_or(chunk.len())]);
            if end.is_some() {
                return Ok(string);
            }
        }
        Err(Errno::ENAMETOOLONG.into())
    }

    /// A `timespec`, in nanoseconds.
    pub(crate) fn timespec(self, address: u64) -> Result<u64> {
        to_ns(self.words(address)?, 1)
    }

    /// A `timeval`, in nanoseconds.
    pub(crate) fn timeval(self, address: u64) -> Result<u64> {
        to_ns(self.words(address)?, 1000)
    }

    /// A `timespec` whose address may be null.
    pub(crate) fn optional_timespec(self, address: u64) -> Result<Option<u64>> {
        (address != 0).then(|| self.timespec(address)).transpose()
    }

    pub(crate) fn write_i32(self, address: u64, value: i32) -> Result<()> {
        self.write(address, &value.to_ne_bytes())
    }

    pub(crate) fn write_words<const N: usize>(self, address: u64, words: [u64; N]) -> Result<()> {
        self.write(address, words.map(u64::to_ne_bytes).as_flattened())
    }

    pub(crate) fn write_timespec(self, address: u64, ns: u64) -> Result<()> {
        self.write_words(address, [ns / NS_PER_S, ns % NS_PER_S])
    }

    pub(crate) fn write_timeval(self, address: u64, ns: u64) -> Result<()> {
        self.write_words(address, [ns / NS_PER_S, ns % NS_PER_S / 1000])
    }
}

fn complete(count: nix::Result<usize>, length: usize) -> Result<()> {
    if count.map_err(Error::of_access)? == length { Ok(()) } else { Err(Error::BadAddress) }
}

/// Saturates: anything longer than 584 years lasts forever.
fn to_ns([seconds, fraction]: [u64; 2], ns_per_fraction: u64) -> Result<u64> {
    if (seconds as i64) < 0 || fraction >= NS_PER_S / ns_per_fraction {
        return Err(Errno::EINVAL.into());
    }
    Ok(seconds.saturating_mul(NS_PER_S).saturating_add(fraction * ns_per_fraction))
}
