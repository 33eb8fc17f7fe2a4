//! arm64. Call sites are not patched here, so only clocks are read without a trap.
//!
//! - `registers`: where a call's number, arguments and result are;
//! - `instruction_traps`: emulates the instructions that read the counter;
//! - `operands`: the memory that an instruction may access;
//! - `breakpoints`: how to stop a thread at an instruction;
//! - `addresses`: where the parts of a program go;
//! - `clock_code`: the code that reads the shared page.

mod addresses;
mod breakpoints;
mod clock_code;
mod instruction_traps;
mod operands;
mod registers;

pub(crate) use addresses::{PAGE_ADDRESS, SANITIZED_LAYOUT, is_supervisors, ordinary_layout};
pub(crate) use breakpoints::{
    BREAKPOINT, BREAKPOINT_ADVANCE, BREAKPOINT_CODE, DWARF_REGISTERS, outlines,
    set_debug_registers, unlocked_update,
};
pub(crate) use instruction_traps::{
    TrappedInstruction, disable_random_keys, set_own_traps, share_counter_trap, trap_counter_reads,
    traps_after_exec,
};
pub(crate) use registers::{FURTHER_REGISTER_SETS, Registers};

use crate::linux::kernel::memory::Memory;

/// `AUDIT_ARCH_AARCH64`, by which a seccomp filter recognizes the instruction set.
pub(crate) const AUDIT_ARCHITECTURE: u32 = 0xc000_00b7;
/// The instruction `svc #0`.
pub(crate) const CALL_INSTRUCTION: [u8; 4] = 0xd400_0001_u32.to_le_bytes();
pub(crate) const INSTRUCTION_ALIGNMENT: usize = 4;
pub(crate) const MAX_INSTRUCTION_BYTES: usize = 4;
/// Whether a call's result overwrites its first argument. The kernel then keeps a copy for seccomp
/// filters and restarts, which a tracer can't access.
pub(crate) const HIDES_FIRST_ARGUMENT: bool = true;
/// The string of `AT_PLATFORM`.
pub(crate) const PLATFORM: &str = "aarch64\0";
/// The prefix of the vDSO's symbols.
pub(crate) const VDSO_PREFIX: &[u8] = b"__kernel_";
/// The argument of `clone` that is the address of the child's id.
pub(crate) const CLONE_CHILD_ID: usize = 4;
/// The flags in `/proc/cpuinfo` and `AT_HWCAP2` of the instructions that return random numbers.
pub(crate) const RANDOM_FLAGS: [&str; 1] = ["rng"];
pub(crate) const RANDOM_CAPABILITIES: u64 = 1 << 16;

pub(crate) const SHORTCUT_CALLS: [i64; 0] = [];
pub(crate) const SHORTCUT_AREAS: [u64; 0] = [];

pub(crate) fn patch_call_site(_: Memory, _site: u64, _number: i64) -> Option<()> {
    None
}
