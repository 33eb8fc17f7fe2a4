//! x86-64.
//!
//! - `registers`: where a call's number, arguments and result are;
//! - `instruction_traps`: emulates the instructions that read the counter or describe the CPU;
//! - `operands`: the memory that an instruction may access;
//! - `page_layout`, `clock_code`, `shortcut_code`: the shared page, and the code that uses it.

mod clock_code;
mod instruction_traps;
mod operands;
mod page_layout;
mod registers;
mod shortcut_code;

use std::ops::Range;

pub(crate) use clock_code::ClockCode;
pub(crate) use instruction_traps::{
    TrappedInstruction, hide_random_instructions, set_own_traps, share_counter_trap,
    trap_counter_reads,
};
pub(crate) use operands::{Instruction, MAX_INSTRUCTION_BYTES};
pub(crate) use page_layout::{
    CALL_SITES, CLOCKS, MAX_WAITERS, MAY_GET_IDS, MAY_READ, MAY_READ_EMPTY, MAY_READ_INPUT,
    MAY_STAT_DESCRIPTORS, MAY_STAT_PATHS, MAY_WAKE, MICROSECONDS, PAGE_ADDRESS, PERMITS,
    POLLS_LEFT, PRIVATE_PREFIX_COUNT, PRIVATE_PREFIXES, PROCESS, READS_LEFT, TURN, WAITER_COUNT,
    WAITERS, WAKE_COUNT, WAKES,
};
pub(crate) use registers::Registers;
pub(crate) use shortcut_code::{PRELUDE_BYTES, Prelude, SHORTCUT_CALLS, SLOT_BYTES};

/// `AUDIT_ARCH_X86_64`, by which a seccomp filter recognizes the instruction set.
pub(crate) const AUDIT_ARCHITECTURE: u32 = 0xc000_003e;
/// The `syscall` instruction.
pub(crate) const CALL_INSTRUCTION: [u8; 2] = [0x0f, 0x05];
/// The string of `AT_PLATFORM`.
pub(crate) const PLATFORM: &str = "x86_64\0";
/// The prefix of the vDSO's symbols.
pub(crate) const VDSO_PREFIX: &[u8] = b"__vdso_";
pub(crate) const PAGE_BYTES: u64 = 4096;
/// The argument of `clone` that is the address of the child's id.
pub(crate) const CLONE_CHILD_ID: usize = 3;
/// How far above the stack pointer Go's `runtime.usleep` keeps its duration.
pub(crate) const GO_SLEEP_OFFSET: u64 = 0;
/// The flags in `/proc/cpuinfo` of the instructions that return random numbers.
pub(crate) const RANDOM_FLAGS: [&str; 2] = ["rdrand", "rdseed"];

/// Where the parts of a program go. The kernel maps the libraries below the loader.
#[derive(Clone, Copy)]
pub(crate) struct Layout {
    pub(crate) image: u64,
    pub(crate) loader: u64,
    /// The vDSO begins here, near the libraries: a jump from them to the vDSO spans at most 2 GiB.
    pub(crate) stack_end: u64,
}

/// Below the kernel's own mappings, even with the maximum of 32 random address bits.
pub(crate) const ORDINARY_LAYOUT: Layout =
    Layout { image: 0x5400_0000_0000, loader: 0x65ff_0000_0000, stack_end: 0x6600_0000_0000 };
/// Inside the ranges that every sanitizer leaves to the program: from `0x5500…` and from
/// `0x7e80…`. This is below the kernel's own mappings only with its default of 28 random bits, or
/// without randomization, so it can't serve all programs.
pub(crate) const SANITIZED_LAYOUT: Layout =
    Layout { image: 0x5500_0000_0000, loader: 0x7eef_0000_0000, stack_end: 0x7ef0_0000_0000 };
/// An image below this range may need its exact address; a mapping above it belongs to the loader.
pub(crate) const MOVABLE_IMAGES: Range<u64> = 0x5000_0000_0000..0x6800_0000_0000;
