//! Starts a program under `ptrace`, and prepares each executable before its first instruction.
//!
//! - `launch`: fork, attach and exec; `filter`: the seccomp filter that it installs;
//! - `boundary`: runs a thread into a system call, or out of it;
//! - `addresses`: undoes address space randomization; `sanitizers`: programs that need other
//!   addresses;
//! - `stack`: replaces the random bytes that the kernel gave the program;
//! - `clock_page`: replaces the vDSO, so that reading a clock needs no system call;
//! - `shortcuts`: patches call sites, so that other frequent calls need no stop either;
//! - `inbox`: copies a program's file descriptors where `pidfd_getfd` is forbidden.

pub(super) mod addresses;
pub(super) mod boundary;
pub(super) mod clock_page;
mod filter;
pub(super) mod inbox;
pub(super) mod launch;
mod sanitizers;
pub(super) mod shortcuts;
pub(super) mod stack;
