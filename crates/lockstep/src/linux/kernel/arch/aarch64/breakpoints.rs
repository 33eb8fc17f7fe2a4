//! Breakpoints, and the instructions at which they go.

use nix::libc;

use super::Registers;
use super::operands::{Encoding, STACK};
use crate::linux::kernel::arch::{Access, Control, DebugRegisters, Outline};
use crate::linux::kernel::{Result, Tid, ptrace};

/// `brk #0`.
pub(crate) const BREAKPOINT: [u8; 4] = 0xd420_0000_u32.to_le_bytes();
/// The `si_code` of its SIGTRAP, and how far past it the thread stops.
pub(crate) const BREAKPOINT_CODE: i32 = libc::TRAP_BRKPT;
pub(crate) const BREAKPOINT_ADVANCE: u64 = 0;
/// DWARF's numbers of the stack pointer, the frame pointer and the return address.
pub(crate) const DWARF_REGISTERS: [u16; 3] = [31, 29, 30];

const FRAME: u32 = 29;

pub(crate) fn set_debug_registers(tid: Tid, addresses: DebugRegisters) -> Result<()> {
    /// `NT_ARM_HW_BREAK`: a header, and then an address and a control word per register.
    const SET: usize = 0x402;
    /// Enabled for four bytes, in user mode.
    const ENABLED: u64 = 0xf << 5 | 2 << 1 | 1;
    let registers = addresses.map(|address| address.map_or([0; 2], |it| [it, ENABLED]));
    ptrace::write_registers(tid, SET, &[&[0], registers.as_flattened()].concat())
}

/// The instructions in `code`, which is at `address`.
pub(crate) fn outlines(code: &[u8], address: u64) -> impl Iterator<Item = Outline> {
    code.as_chunks().0.iter().zip((address..).step_by(4)).map(|(&bytes, address)| {
        let code = Encoding(u32::from_le_bytes(bytes));
        let target = |lowest, width| address.wrapping_add_signed(code.signed(lowest, width) * 4);
        let is_literal = code.matches(0x3b00_0000, 0x1800_0000);
        let is_adr = code.matches(0x9f00_0000, 0x1000_0000);
        let control = control(code, target);
        Outline {
            range: address..address + 4,
            control,
            callee: code.matches(0xfc00_0000, 0x9400_0000).then(|| target(0, 26)),
            access: access(code).filter(|_| control == Control::Next && !is_literal),
            data: (is_literal || is_adr).then(|| target(5, 19)),
        }
    })
}

/// An instruction that both reads and writes memory is atomic here.
pub(crate) fn unlocked_update(_code: &[u8], _registers: &Registers) -> Option<(u64, usize)> {
    None
}

fn control(code: Encoding, target: impl Fn(u32, u32) -> u64) -> Control {
    match () {
        () if code.matches(0xffe0_001f, 0xd400_0001) => Control::SystemCall,
        // `brk` and `udf`.
        () if code.matches(0xff00_0000, 0xd400_0000) || code.field(16, 16) == 0 => Control::Trap,
        // An exclusive load or store. After a step or a breakpoint in between, the store fails.
        () if code.matches(0x3fa0_0000, 0x0800_0000) || code.matches(0xbfa0_0000, 0x8820_0000) => {
            Control::Unsteppable
        }
        () if code.matches(0xfc00_0000, 0x1400_0000) => Control::Jump(target(0, 26)),
        () if code.matches(0xfc00_0000, 0x9400_0000) => Control::Call,
        // `b.cond`, `cbz` and `tbz`.
        () if code.matches(0xff00_0000, 0x5400_0000) => Control::Branch(target(5, 19)),
        () if code.matches(0x7e00_0000, 0x3400_0000) => Control::Branch(target(5, 19)),
        () if code.matches(0x7e00_0000, 0x3600_0000) => Control::Branch(target(5, 14)),
        () if code.matches(0xfe00_0000, 0xd600_0000) => match code.field(21, 2) {
            0 => Control::IndirectJump,
            1 => Control::Call,
            _ => Control::Return,
        },
        () => Control::Next,
    }
}

fn access(code: Encoding) -> Option<Access> {
    if !code.matches(0x0a00_0000, 0x0800_0000) || matches!(code.field(5, 5), STACK | FRAME) {
        return None;
    }
    // Ordered accesses and `cas`; then the other atomic operations.
    if code.matches(0x3f00_0000, 0x0800_0000) || code.matches(0x3f20_0c00, 0x3820_0000) {
        return Some(Access::Atomic);
    }
    let is_signed_load = code.matches(0x3c80_0000, 0x3880_0000);
    Some(if code.has(22) || is_signed_load { Access::Load } else { Access::Store })
}
