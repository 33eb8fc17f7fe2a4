//! Starts a program under `ptrace`, and prepares each executable before its first instruction.
//!
//! - `launch`: fork, attach and exec; `filter`: the seccomp filter that it installs;
//! - `forks`: waits for other children to close their inherited descriptors;
//! - `addresses`: undoes address space randomization; `sanitizers`: programs that need other
//!   addresses;
//! - `stack`: replaces the random bytes that the kernel gave the program;
//! - `clock_page`: replaces the vDSO, so that reading a clock needs no system call;
//! - `shortcuts`: makes room for code that answers other frequent calls;
//! - `java`: an option that Java needs;
//! - `inbox`: passes descriptors to and from a program without `pidfd_getfd`.

mod addresses;
pub(super) mod clock_page;
pub(super) mod filter;
pub(super) mod forks;
pub(super) mod inbox;
pub(super) mod java;
pub(super) mod launch;
mod sanitizers;
mod shortcuts;
mod stack;

use nix::libc;

use self::clock_page::ClockPage;
use super::kernel::arch::{Registers, disable_random_keys};
use super::kernel::injection::run_to_call_boundary;
use super::kernel::memory::Memory;
use super::kernel::{Result, Tid, optional};

/// The result of preparing a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Loaded {
    Ready,
    /// It runs, but at addresses that differ from run to run.
    AtRandomAddresses,
    Not64Bit,
}

/// Makes a program that is stopped at its exec deterministic: its addresses, the random bytes that
/// the kernel gave it, and the clocks of its vDSO.
pub(crate) fn prepare(tid: Tid, random: [u8; 16], page: Option<&ClockPage>) -> Result<Loaded> {
    if !Registers::of(tid)?.is_64_bit() {
        return Ok(Loaded::Not64Bit);
    }
    // The call that loaded the program has not returned yet.
    run_to_call_boundary(tid)?;
    disable_random_keys(tid)?;
    let is_random = optional(addresses::fix(tid))?.is_none() && addresses::are_randomized(tid);
    let stack = Registers::of(tid)?.stack();
    if let Some([entry, vdso]) = stack::prepare(Memory(tid), stack, random)?
        && !page.map_or(Ok(false), |page| page.map_into(tid, vdso, stack))?
    {
        // The program then reads its clocks by system calls.
        Memory(tid).write_words(entry, [libc::AT_IGNORE])?;
    }
    Ok(if is_random { Loaded::AtRandomAddresses } else { Loaded::Ready })
}
