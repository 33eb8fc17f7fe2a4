//! Reads and writes values in a traced program's memory, in the layouts of 64-bit Linux, and lists
//! its mappings.

use std::fs;

use nix::libc;

use super::CallError;
use super::arch::Registers;
use super::sys::{self, Fault, Tid};

const NS_PER_S: u64 = 1_000_000_000;

/// The red zone: the bytes below the stack pointer that a function may use without moving it.
const RED_ZONE_BYTES: u64 = 128;

/// A line of `/proc/PID/maps`.
pub(crate) struct Mapping {
    pub(crate) start: u64,
    pub(crate) end: u64,
    pub(crate) name: String,
}

pub(crate) fn mappings(tid: Tid) -> Result<Vec<Mapping>, CallError> {
    let maps = fs::read_to_string(format!("/proc/{tid}/maps"))
        .map_err(|_| CallError::Errno(libc::EACCES))?;
    let mappings = maps.lines().filter_map(|line| {
        let mut fields = line.split_ascii_whitespace();
        let (start, end) = fields.next()?.split_once('-')?;
        let [start, end] =
            [u64::from_str_radix(start, 16).ok()?, u64::from_str_radix(end, 16).ok()?];
        Some(Mapping { start, end, name: fields.nth(4).unwrap_or_default().to_owned() })
    });
    Ok(mappings.collect())
}

pub(crate) fn read_bytes<const N: usize>(tid: Tid, address: u64) -> Result<[u8; N], Fault> {
    let mut bytes = [0; N];
    sys::read_memory(tid, address, &mut bytes)?;
    Ok(bytes)
}

pub(crate) fn read_u32(tid: Tid, address: u64) -> Result<u32, Fault> {
    read_bytes(tid, address).map(u32::from_ne_bytes)
}

pub(crate) fn read_u64(tid: Tid, address: u64) -> Result<u64, Fault> {
    read_bytes(tid, address).map(u64::from_ne_bytes)
}

/// A path, without the zero byte at its end. Reading stops at `PATH_MAX`.
pub(crate) fn read_path(tid: Tid, address: u64) -> Result<Vec<u8>, Fault> {
    const PAGE: u64 = 4096;
    let mut path = Vec::new();
    while path.len() < libc::PATH_MAX as usize {
        // The next page may not be mapped.
        let from = address.wrapping_add(path.len() as u64);
        let mut chunk = vec![0; (PAGE - from % PAGE).min(256) as usize];
        sys::read_memory(tid, from, &mut chunk)?;
        let end = chunk.iter().position(|&byte| byte == 0);
        path.extend_from_slice(&chunk[..end.unwrap_or(chunk.len())]);
        if end.is_some() {
            break;
        }
    }
    Ok(path)
}

/// Consecutive 64-bit words.
pub(crate) fn read_words<const N: usize>(tid: Tid, address: u64) -> Result<[u64; N], Fault> {
    let mut words = [[0; 8]; N];
    sys::read_memory(tid, address, words.as_flattened_mut())?;
    Ok(words.map(u64::from_ne_bytes))
}

/// Writes data for a call below the thread's stack, and returns the address. The call's own
/// arguments may be in read-only memory.
pub(crate) fn write_below_stack(
    tid: Tid,
    registers: &Registers,
    bytes: &[u8],
) -> Result<u64, Fault> {
    let address = below_stack(registers, bytes.len());
    sys::write_memory(tid, address, bytes)?;
    Ok(address)
}

/// The address of this many bytes below the thread's stack.
pub(crate) fn below_stack(registers: &Registers, length: usize) -> u64 {
    (registers.stack() - RED_ZONE_BYTES - length as u64) & !15
}

pub(crate) fn write_i32(tid: Tid, address: u64, value: i32) -> Result<(), Fault> {
    sys::write_memory(tid, address, &value.to_ne_bytes())
}

pub(crate) fn write_words<const N: usize>(
    tid: Tid,
    address: u64,
    words: [u64; N],
) -> Result<(), Fault> {
    sys::write_memory(tid, address, words.map(u64::to_ne_bytes).as_flattened())
}

/// A `timespec`, in nanoseconds.
pub(crate) fn read_timespec(tid: Tid, address: u64) -> Result<u64, CallError> {
    let [seconds, nanoseconds] = read_words(tid, address)?;
    to_ns(seconds, nanoseconds, 1)
}

/// A `timeval`, in nanoseconds.
pub(crate) fn read_timeval(tid: Tid, address: u64) -> Result<u64, CallError> {
    let [seconds, microseconds] = read_words(tid, address)?;
    to_ns(seconds, microseconds, 1000)
}

pub(crate) fn write_timespec(tid: Tid, address: u64, ns: u64) -> Result<(), Fault> {
    write_words(tid, address, [ns / NS_PER_S, ns % NS_PER_S])
}

pub(crate) fn write_timeval(tid: Tid, address: u64, ns: u64) -> Result<(), Fault> {
    write_words(tid, address, [ns / NS_PER_S, ns % NS_PER_S / 1000])
}

fn to_ns(seconds: u64, fraction: u64, ns_per_fraction: u64) -> Result<u64, CallError> {
    let is_valid = (seconds as i64) >= 0 && fraction < NS_PER_S / ns_per_fraction;
    // Saturates: anything longer than 584 years lasts forever.
    let ns =
        seconds.saturating_mul(NS_PER_S).saturating_add(fraction.saturating_mul(ns_per_fraction));
    if is_valid { Ok(ns) } else { Err(CallError::Errno(libc::EINVAL)) }
}
