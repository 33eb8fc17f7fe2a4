//! x86-64.
//!
//! - `registers`: where a call's number, arguments and result are;
//! - `instruction_traps`: emulates the instructions that read the counter or describe the CPU;
//! - `operands`: the memory that an instruction may access;
//! - `breakpoints`: how to stop a thread at an instruction;
//! - `addresses`: where the parts of a program go;
//! - `clock_code`, `shortcut_code`: the code that uses the shared page.

mod addresses;
mod breakpoints;
mod clock_code;
mod instruction_traps;
mod operands;
mod registers;
mod shortcut_code;

pub(crate) use addresses::{
    PAGE_ADDRESS, SANITIZED_LAYOUT, SHORTCUT_AREAS, is_supervisors, ordinary_layout,
};
pub(crate) use breakpoints::{
    BREAKPOINT, BREAKPOINT_ADVANCE, BREAKPOINT_CODE, DWARF_REGISTERS, outlines,
    set_debug_registers, unlocked_update,
};
pub(crate) use instruction_traps::{
    TrappedInstruction, disable_random_keys, set_own_traps, share_counter_trap, trap_counter_reads,
    traps_after_exec,
};
pub(crate) use operands::MAX_INSTRUCTION_BYTES;
pub(crate) use registers::{FURTHER_REGISTER_SETS, Registers};
pub(crate) use shortcut_code::{SHORTCUT_CALLS, patch_call_site};

/// `AUDIT_ARCH_X86_64`, by which a seccomp filter recognizes the instruction set.
pub(crate) const AUDIT_ARCHITECTURE: u32 = 0xc000_003e;
/// The `syscall` instruction.
pub(crate) const CALL_INSTRUCTION: [u8; 2] = [0x0f, 0x05];
pub(crate) const INSTRUCTION_ALIGNMENT: usize = 1;
/// Whether a call's result overwrites its first argument.
pub(crate) const HIDES_FIRST_ARGUMENT: bool = false;
/// The string of `AT_PLATFORM`.
pub(crate) const PLATFORM: &str = "x86_64\0";
/// The prefix of the vDSO's symbols.
pub(crate) const VDSO_PREFIX: &[u8] = b"__vdso_";
/// The argument of `clone` that is the address of the child's id.
pub(crate) const CLONE_CHILD_ID: usize = 3;
/// The flags in `/proc/cpuinfo` and `AT_HWCAP2` of the instructions that return random numbers.
pub(crate) const RANDOM_FLAGS: [&str; 2] = ["rdrand", "rdseed"];
pub(crate) const RANDOM_CAPABILITIES: u64 = 0;
