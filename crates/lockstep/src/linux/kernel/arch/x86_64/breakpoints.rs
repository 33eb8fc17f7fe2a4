//! Breakpoints, and the instructions at which they go.

use std::mem::offset_of;

use iced_x86::{
    Decoder, DecoderOptions, FlowControl, Instruction, InstructionInfoFactory,
    InstructionInfoOptions, Mnemonic, OpAccess, OpKind, Register, UsedMemory,
};
use nix::libc;

use super::Registers;
use crate::linux::kernel::arch::{Access, Control, DebugRegisters, Outline};
use crate::linux::kernel::{Result, Tid, ptrace};

/// `int3`.
pub(crate) const BREAKPOINT: [u8; 1] = [0xcc];
/// The `si_code` of its SIGTRAP, and how far past it the thread stops.
pub(crate) const BREAKPOINT_CODE: i32 = libc::SI_KERNEL;
pub(crate) const BREAKPOINT_ADVANCE: u64 = 1;
/// DWARF's numbers of the stack pointer, the frame pointer and the return address.
pub(crate) const DWARF_REGISTERS: [u16; 3] = [7, 6, 16];

pub(crate) fn set_debug_registers(tid: Tid, addresses: DebugRegisters) -> Result<()> {
    const CONTROL: usize = 7;
    let write = |number: usize, value| {
        ptrace::write_user_area(tid, offset_of!(libc::user, u_debugreg) + 8 * number, value)
    };
    let mut enabled = 0;
    for (number, address) in addresses.into_iter().flatten().enumerate() {
        write(number, address)?;
        enabled |= 1 << (2 * number);
    }
    write(CONTROL, enabled)
}

/// The instructions in `code`, which is at `address`, up to the first invalid one.
pub(crate) fn outlines(code: &[u8], address: u64) -> impl Iterator<Item = Outline> {
    let mut factory = InstructionInfoFactory::new();
    let decoder = Decoder::with_ip(64, code, address, DecoderOptions::NONE);
    decoder.into_iter().take_while(|it| !it.is_invalid()).map(move |instruction| {
        let info = factory.info_options(&instruction, InstructionInfoOptions::NO_REGISTER_USAGE);
        let shared = info.used_memory().iter().filter(|operand| may_be_shared(operand));
        let is_relative = instruction.is_ip_rel_memory_operand();
        Outline {
            range: instruction.ip()..instruction.next_ip(),
            control: control(&instruction),
            callee: instruction.is_call_near().then(|| instruction.near_branch_target()),
            access: shared.filter_map(|operand| access(&instruction, operand)).max(),
            data: is_relative.then(|| instruction.ip_rel_memory_address()),
        }
    })
}

/// The address and size of the memory that an instruction reads and then writes without a lock.
/// Another processor can write in between.
pub(crate) fn unlocked_update(code: &[u8], registers: &Registers) -> Option<(u64, usize)> {
    use Mnemonic::{Add, And, Dec, Inc, Or, Sub, Xor};

    let instruction =
        Decoder::with_ip(64, code, registers.instruction(), DecoderOptions::NONE).decode();
    if !matches!(instruction.mnemonic(), Add | And | Dec | Inc | Or | Sub | Xor)
        || instruction.op0_kind() != OpKind::Memory
        || instruction.has_lock_prefix()
    {
        return None;
    }
    let value = |register: Register, _, _| match register {
        Register::DS | Register::SS => Some(0),
        _ => register.is_gpr64().then(|| registers.general(register.number())),
    };
    Some((instruction.virtual_address(0, 0, value)?, instruction.memory_size().size()))
}

fn control(instruction: &Instruction) -> Control {
    match (instruction.mnemonic(), instruction.flow_control()) {
        (Mnemonic::Syscall, _) => Control::SystemCall,
        (Mnemonic::Pushf | Mnemonic::Pushfq | Mnemonic::Popf | Mnemonic::Popfq, _)
        | (_, FlowControl::XbeginXabortXend) => Control::Unsteppable,
        (_, FlowControl::Next) => Control::Next,
        (_, FlowControl::Call | FlowControl::IndirectCall) => Control::Call,
        (_, FlowControl::ConditionalBranch) => Control::Branch(instruction.near_branch_target()),
        (_, FlowControl::UnconditionalBranch) => Control::Jump(instruction.near_branch_target()),
        (_, FlowControl::IndirectBranch) => Control::IndirectJump,
        (_, FlowControl::Return) => Control::Return,
        (_, FlowControl::Interrupt | FlowControl::Exception) => Control::Trap,
    }
}

/// Whether an operand is neither a local variable nor a thread-local one.
fn may_be_shared(operand: &UsedMemory) -> bool {
    let is_local = operand.base() == Register::RSP
        || operand.base() == Register::RBP && (operand.displacement() as i64) < 0;
    !is_local && !matches!(operand.segment(), Register::FS | Register::GS)
}

fn access(instruction: &Instruction, operand: &UsedMemory) -> Option<Access> {
    let is_atomic = instruction.has_lock_prefix() || instruction.mnemonic() == Mnemonic::Xchg;
    match operand.access() {
        // One step would execute only one of the repetitions.
        _ if instruction.is_string_instruction() => None,
        _ if is_atomic => Some(Access::Atomic),
        OpAccess::None | OpAccess::NoMemAccess => None,
        OpAccess::Read | OpAccess::CondRead => Some(Access::Load),
        _ => Some(Access::Store),
    }
}
