//! Finds the caller of a function, by the table `.eh_frame` or by the frame pointer.

use std::ops::Range;

use gimli::{
    BaseAddresses, CfaRule, CieOrFde, EhFrame, EhFrameOffset, LittleEndian, Register, RegisterRule,
    UnwindContext, UnwindSection,
};

use crate::linux::kernel::arch::{DWARF_REGISTERS, Registers};
use crate::linux::kernel::elf::Executable;
use crate::linux::kernel::memory::Memory;

/// One running function.
#[derive(Debug, Clone, Copy)]
pub(super) struct Frame {
    /// An address inside its current instruction.
    pub(super) address: u64,
    stack: u64,
    pointer: u64,
    /// The return address, if that may still be in a register.
    link: Option<u64>,
}

/// The table `.eh_frame`, which even a stripped C, C++ or Rust program has.
#[derive(Debug)]
pub(super) struct FrameTable {
    bytes: Vec<u8>,
    bases: BaseAddresses,
    /// The code of each function, in order of address, and the offset of its entry.
    pub(super) functions: Vec<(Range<u64>, usize)>,
}

impl Frame {
    pub(super) fn of(registers: &Registers) -> Frame {
        Frame {
            address: registers.instruction(),
            stack: registers.stack(),
            pointer: registers.frame(),
            link: registers.link(),
        }
    }

    /// The caller, if the function keeps a frame pointer.
    pub(super) fn caller(&self, memory: Memory) -> Option<Frame> {
        let [pointer, link] = memory.words(self.pointer).ok()?;
        Some(Frame { address: link.wrapping_sub(1), stack: self.pointer + 16, pointer, link: None })
    }
}

impl FrameTable {
    pub(super) fn of(executable: &Executable) -> Option<FrameTable> {
        let section = executable.section_named(".eh_frame")?;
        let bytes = executable.content(section)?;
        let bases = BaseAddresses::default().set_eh_frame(section.address);
        let table = EhFrame::new(&bytes, LittleEndian);
        let (mut entries, mut functions) = (table.entries(&bases), Vec::new());
        while let Ok(Some(entry)) = entries.next() {
            // The entry of a signal trampoline begins one byte before its code.
            if let CieOrFde::Fde(entry) = entry
                && let Ok(entry) = entry.parse(EhFrame::cie_from_offset)
                && !entry.is_signal_trampoline()
            {
                functions.push((entry.initial_address()..entry.end_address(), entry.offset()));
            }
        }
        functions.sort_unstable_by_key(|(range, offset)| (range.start, *offset));
        Some(FrameTable { bytes, bases, functions })
    }

    /// Whether the table describes the function at a linked address.
    pub(super) fn covers(&self, linked: u64) -> bool {
        let earlier = &self.functions[..self.functions.partition_point(|it| it.0.start <= linked)];
        earlier.last().is_some_and(|(range, _)| range.contains(&linked))
    }

    /// The caller of a function whose current instruction is linked at this address.
    pub(super) fn caller(&self, frame: &Frame, linked: u64, memory: Memory) -> Option<Frame> {
        let [stack, pointer, link] = DWARF_REGISTERS.map(Register);
        let index = self.functions.partition_point(|it| it.0.start <= linked).checked_sub(1)?;
        let (table, mut context) = (EhFrame::new(&self.bytes, LittleEndian), UnwindContext::new());
        let offset = EhFrameOffset(self.functions[index].1);
        let entry = table.fde_from_offset(&self.bases, offset, EhFrame::cie_from_offset).ok()?;
        let row = entry.unwind_info_for_address(&table, &self.bases, &mut context, linked).ok()?;
        let CfaRule::RegisterAndOffset { register, offset } = *row.cfa() else { return None };
        let bases = [(stack, frame.stack), (pointer, frame.pointer)];
        let stack = bases.iter().find(|it| it.0 == register)?.1.wrapping_add_signed(offset);
        let saved = |register, unchanged| match row.register(register) {
            Some(RegisterRule::Offset(by)) => memory.u64(stack.wrapping_add_signed(by)).ok(),
            _ => unchanged,
        };
        let address = saved(link, frame.link)?.wrapping_sub(1);
        Some(Frame { address, stack, pointer: saved(pointer, Some(frame.pointer))?, link: None })
    }
}
