//! Finds the memory that an instruction may access.
//!
//! This errs on the side of too much memory, and treats rare instructions as opaque. The encoding
//! is described in chapter C4 of Arm's Architecture Reference Manual.

use super::Registers;
use crate::linux::kernel::arch::Instruction;

/// The processor ignores the highest byte of an address.
const ADDRESS_BITS: u64 = u64::MAX >> 8;
/// `mrs x0, tpidr_el0`, which reads the thread pointer.
const READ_THREAD_POINTER: u32 = 0xd53b_d040;
/// The numbers of the link register and the stack pointer.
const LINK: u32 = 30;
pub(super) const STACK: u32 = 31;

#[derive(Clone, Copy)]
pub(super) struct Encoding(pub(super) u32);

impl Instruction {
    /// Decodes the instruction that begins with `code`. Returns `None` if it must not be executed
    /// as a single step: an exclusive store would always fail, and its retries resemble a cycle.
    pub(crate) fn decode(code: &[u8], registers: &Registers) -> Option<Instruction> {
        let opaque = Instruction { is_opaque: true, ..Instruction::default() };
        let Some(&bytes) = code.first_chunk() else { return Some(opaque) };
        let code = Encoding(u32::from_le_bytes(bytes));
        if code.is_exclusive_store() {
            return None;
        }
        if !code.matches(0x0a00_0000, 0x0800_0000) {
            return Some(if code.only_computes() { Instruction::default() } else { opaque });
        }
        let Some((address, size)) = code.operand(registers) else { return Some(opaque) };
        let start = address & ADDRESS_BITS;
        let mut instruction = Instruction::default();
        if code.saves_or_restores() {
            instruction.stack = Some(start..start + size);
        } else {
            instruction.operands.push(start..start + size);
        }
        Some(instruction)
    }
}

impl Encoding {
    pub(super) fn matches(self, mask: u32, value: u32) -> bool {
        self.0 & mask == value
    }

    pub(super) fn field(self, lowest: u32, width: u32) -> u32 {
        self.0 >> lowest & ((1 << width) - 1)
    }

    pub(super) fn signed(self, lowest: u32, width: u32) -> i64 {
        i64::from(self.field(lowest, width)) << (64 - width) >> (64 - width)
    }

    pub(super) fn has(self, bit: u32) -> bool {
        self.field(bit, 1) == 1
    }

    /// `stxr` or `stxp`.
    fn is_exclusive_store(self) -> bool {
        self.matches(0x3fe0_0000, 0x0800_0000) || self.matches(0xbfe0_0000, 0x8820_0000)
    }

    /// Whether a load or store moves a pair or the link register to or from the stack.
    fn saves_or_restores(self) -> bool {
        self.field(5, 5) == STACK && (self.field(28, 2) == 2 || self.field(0, 5) == LINK)
    }

    /// Whether an instruction that is not a load or store uses only the compared registers.
    fn only_computes(self) -> bool {
        let is_scalable_vector = self.field(27, 2) == 0;
        let is_system = self.matches(0xfe00_0000, 0xd400_0000);
        let is_hint_or_barrier = self.matches(0xffff_e01f, 0xd503_201f);
        is_hint_or_barrier
            || self.matches(!31, READ_THREAD_POINTER)
            || !(is_scalable_vector || is_system)
    }

    /// The address and size of the operand of a load or store.
    fn operand(self, registers: &Registers) -> Option<(u64, u64)> {
        let (size, is_vector) = (self.field(30, 2), self.has(26));
        // The operand has `1 << scale` bytes.
        let (offset, scale) = match self.field(28, 2) {
            // Up to four vector registers.
            0 if is_vector => (0, 6),
            // Exclusive pairs and `casp`; then the other exclusive and ordered accesses, and `cas`.
            0 if self.has(21) && !self.has(23) => (0, 4),
            0 => (0, size),
            // A literal.
            1 if !self.has(24) => {
                let address = registers.instruction().wrapping_add_signed(self.signed(5, 19) * 4);
                return Some((address, 16));
            }
            // `ldapur` and `stlur`.
            1 if self.matches(0x0420_0c00, 0) => (self.signed(12, 9), size),
            // A pair, except with a memory tag.
            2 if !self.matches(0xc440_0000, 0x4000_0000) => {
                let scale = 2 + if is_vector { size } else { size / 2 };
                let is_post_indexed = self.field(23, 2) == 1;
                (if is_post_indexed { 0 } else { self.signed(15, 7) << scale }, scale + 1)
            }
            3 => {
                let scale = if is_vector && self.has(23) { 4 } else { size };
                (self.offset(scale, registers)?, scale)
            }
            _ => return None,
        };
        Some((registers.base(self.field(5, 5)).wrapping_add_signed(offset), 1 << scale))
    }

    /// The offset from the base register in a load or store of one register.
    fn offset(self, scale: u32, registers: &Registers) -> Option<i64> {
        Some(match (self.has(24), self.has(21), self.field(10, 2)) {
            (true, ..) => i64::from(self.field(10, 12)) << scale,
            // Post-indexed accesses, and atomic operations.
            (_, false, 1) | (_, true, 0) => 0,
            (_, false, _) => self.signed(12, 9),
            (_, true, 2) => {
                let index = registers.general(self.field(16, 5));
                let extended = match self.field(13, 3) {
                    0b010 => i64::from(index as u32),
                    0b110 => i64::from(index as i32),
                    _ => index as i64,
                };
                extended << if self.has(12) { scale } else { 0 }
            }
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Register number N has the value `(N + 1) << 16`.
    fn decode(code: u32) -> Option<Instruction> {
        Instruction::decode(&code.to_le_bytes(), &Registers::numbered())
    }

    #[test]
    fn operands_cover_the_memory_that_instructions_access() {
        for (text, code, address, size) in [
            ("ldr w0, [x1, 8]", 0xb940_0820, 0x2_0008, 4),
            ("str q0, [x1, 32]", 0x3d80_0820, 0x2_0020, 16),
            ("ldurb w0, [x2, -1]", 0x385f_f040, 0x2_ffff, 1),
            ("str x0, [x1], 8", 0xf800_8420, 0x2_0000, 8),
            ("ldr x0, [x1, -8]!", 0xf85f_8c20, 0x1_fff8, 8),
            ("ldr x0, [x1, w2, sxtw 3]", 0xf862_d820, 0x1a_0000, 8),
            ("ldrh w0, [sp, xzr]", 0x787f_6be0, 0x20_0000, 2),
            ("stp x29, x30, [sp, -32]!", 0xa9be_7bfd, 0x1f_ffe0, 16),
            ("ldp q0, q1, [x1], 32", 0xacc1_0420, 0x2_0000, 32),
            ("ldpsw x0, x2, [x1, 8]", 0x6941_0820, 0x2_0008, 8),
            ("ldr q0, . - 16", 0x9cff_ff80, 0x20_fff0, 16),
            ("ldaxr w0, [x1]", 0x885f_fc20, 0x2_0000, 4),
            ("stlr x0, [x1]", 0xc89f_fc20, 0x2_0000, 8),
            ("ldapur w0, [x1, 4]", 0x9940_4020, 0x2_0004, 4),
            ("swpa w0, w0, [x1]", 0xb8a0_8020, 0x2_0000, 4),
            ("cas x0, x2, [x1]", 0xc8a0_7c22, 0x2_0000, 8),
            ("casp x2, x3, x4, x5, [x1]", 0x4822_7c24, 0x2_0000, 16),
            ("st1 {v0.16b-v3.16b}, [x1]", 0x4c00_2020, 0x2_0000, 64),
        ] {
            let mut found = decode(code).unwrap();
            let range = found.operands.pop().or(found.stack);
            assert_eq!(range, Some(address..address + size), "{text}");
        }
    }

    #[test]
    fn instructions_with_other_effects_are_opaque_or_not_stepped() {
        for (text, code, is_opaque) in [
            ("add x0, x1, x2", 0x8b02_0020, Some(false)),
            ("ret", 0xd65f_03c0, Some(false)),
            ("yield", 0xd503_203f, Some(false)),
            ("isb", 0xd503_3fdf, Some(false)),
            ("mrs x3, tpidr_el0", 0xd53b_d043, Some(false)),
            ("svc 0", 0xd400_0001, Some(true)),
            ("mrs x0, cntvct_el0", 0xd53b_e040, Some(true)),
            ("dc zva, x0", 0xd50b_7420, Some(true)),
            ("st1b z0.b, p0, [x0]", 0xe400_e000, Some(true)),
            ("stlxr w2, w0, [x1]", 0x8802_fc20, None),
            ("stxp w2, x0, x3, [x1]", 0xc822_0c20, None),
        ] {
            assert_eq!(decode(code).map(|it| it.is_opaque), is_opaque, "{text}");
        }
    }
}
