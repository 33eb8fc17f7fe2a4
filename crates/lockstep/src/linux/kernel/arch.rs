//! All code that depends on the processor. To add one, write another module with the same items.

#[cfg(target_arch = "aarch64")]
mod aarch64;
mod page_layout;
#[cfg(target_arch = "x86_64")]
mod x86_64;

use std::ops::Range;
use std::str::FromStr;

#[cfg(target_arch = "aarch64")]
pub(crate) use aarch64::*;
use nix::libc;
pub(crate) use page_layout::*;
pub(crate) use syscalls::Sysno;
#[cfg(target_arch = "x86_64")]
pub(crate) use x86_64::*;

use super::ptrace::SignalInfo;

/// The size and alignment of an area for shortcuts.
pub(crate) const AREA_BYTES: u64 = 32 << 10;
/// The start of such an area, which distinguishes it from the program's own memory.
pub(crate) const AREA_MARK: [u8; 8] = *b"lockstep";

/// Where the parts of a program go. The kernel maps the libraries below the stack.
pub(crate) struct Layout {
    pub(crate) image: u64,
    pub(crate) loader: u64,
    /// The vDSO begins here, near the libraries.
    pub(crate) stack_end: u64,
    /// An image below this range may need its exact address; a mapping above it is the loader's.
    pub(crate) movable_images: Range<u64>,
}

/// The position-independent code that replaces the vDSO's, and the offsets of its parts.
pub(crate) struct ClockCode {
    pub(crate) bytes: &'static [u8],
    /// The functions, by their names in the C library.
    pub(crate) functions: Vec<(&'static [u8], u64)>,
    /// An instruction that makes a system call.
    pub(crate) system_call: u64,
}

/// What an instruction does, apart from changing registers.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Instruction {
    /// The memory that its operands name.
    pub(crate) operands: Vec<Range<u64>>,
    /// The top of the stack, if it may push or pop.
    pub(crate) stack: Option<Range<u64>>,
    /// Whether it has other effects or inputs, as a system call does.
    pub(crate) is_opaque: bool,
}

/// What matters about an instruction for breakpoints. It does not depend on the registers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Outline {
    pub(crate) range: Range<u64>,
    pub(crate) control: Control,
    /// The function that it calls directly.
    pub(crate) callee: Option<u64>,
    /// What it does to memory that other threads may share.
    pub(crate) access: Option<Access>,
    /// The address of data that it names relative to itself.
    pub(crate) data: Option<u64>,
}

/// How a thread continues after an instruction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Control {
    Next,
    /// With the next one, but a single step would change the result.
    Unsteppable,
    SystemCall,
    Call,
    Branch(u64),
    Jump(u64),
    IndirectJump,
    Return,
    Trap,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Access {
    Load,
    Store,
    Atomic,
}

pub(crate) const DEBUG_REGISTERS: usize = 4;
/// The instructions before which the processor stops a thread, without a change to its code.
pub(crate) type DebugRegisters = [Option<u64>; DEBUG_REGISTERS];

impl Registers {
    /// After a call: the registers with which the thread makes a call from the same instruction.
    pub(super) fn repeating_call(self, number: i64, arguments: [u64; 6]) -> Self {
        self.calling_from(self.call_instruction(), number, arguments)
    }

    /// The instruction by which the thread made the call that it is in, or has just left.
    pub(crate) fn call_instruction(&self) -> u64 {
        self.instruction().wrapping_sub(CALL_INSTRUCTION.len() as u64)
    }
}

impl SignalInfo {
    /// Whether a breakpoint instruction or a debug register has raised it.
    pub(crate) fn is_breakpoint(&self) -> bool {
        self.signal == libc::SIGTRAP && [BREAKPOINT_CODE, libc::TRAP_HWBKPT].contains(&self.code)
    }
}

pub(crate) fn page_bytes() -> u64 {
    rustix::param::page_size() as u64
}

/// The number of a system call, if this processor has it.
pub(crate) fn call_number(name: &str) -> Option<i64> {
    // The table for arm64 lists `newfstatat` as `fstatat`.
    let call = Sysno::from_str(name).or_else(|()| Sysno::from_str(name.trim_start_matches("new")));
    call.ok().map(|call| call.id().into())
}

pub(crate) fn call_name(number: i64) -> &'static str {
    usize::try_from(number).ok().and_then(Sysno::new).map_or("unknown", |call| call.name())
}
