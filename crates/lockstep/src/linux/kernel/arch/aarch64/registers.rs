//! The registers of a stopped thread.
//!
//! At a call boundary, the kernel reports a flag in place of x7, and ignores writes to it. So
//! registers that were read at such a stop must be stored only at another one.

use super::CALL_INSTRUCTION;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::{Result, Tid, optional, ptrace};

/// Indexes in `user_regs_struct`, which begins with x0 to x30.
const NUMBER: usize = 8;
const FRAME: usize = 29;
const STACK: usize = 31;
const PC: usize = 32;
const FLAGS: usize = 33;
const COUNT: usize = 34;

/// The register sets `NT_PRSTATUS`, `NT_PRFPREG`, `NT_ARM_TLS` and `NT_ARM_SYSTEM_CALL`.
const GENERAL_SET: usize = 1;
const VECTOR_SET: usize = 2;
const THREAD_SET: usize = 0x401;
const CALL_SET: usize = 0x404;
/// The sets that a thread has besides the general one. A system call discards those of SVE.
pub(crate) const FURTHER_REGISTER_SETS: [usize; 2] = [VECTOR_SET, THREAD_SET];
/// The 32 vector registers, and the status and control registers.
const VECTOR_WORDS: usize = 65;
/// The flag that single steps change.
const STEP_FLAG: u64 = 1 << 21;
/// Go saves the frame pointer below the stack pointer.
const RED_ZONE_BYTES: u64 = 16;
/// The call number of a thread that is outside a call. It also makes the kernel skip one.
const NO_CALL: i64 = -1;
/// `ERESTARTNOINTR`, the result of a call that the kernel restarts by itself.
const RESTART: i64 = -513;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Registers {
    words: [u64; COUNT],
    /// A new value for the kernel's own copy of the call's number.
    new_call: Option<i64>,
}

impl Registers {
    pub(crate) fn of(tid: Tid) -> Result<Registers> {
        let mut words = [0; COUNT];
        ptrace::read_registers(tid, GENERAL_SET, &mut words)?;
        Ok(Registers { words, new_call: None })
    }

    /// If a thread that is stopped for a signal was leaving a call: its registers at the end of
    /// that call, and the arguments.
    ///
    /// The kernel has already rewound a call that it may restart. Any other call has lost its
    /// first argument, and is recognized only if it is the trapped call that began with `entry`.
    pub(in crate::linux::kernel) fn before_signal(
        tid: Tid,
        entry: Option<&Registers>,
    ) -> Result<Option<(Registers, [u64; 6])>> {
        let mut registers = Registers::of(tid)?;
        if optional(Memory(tid).bytes(registers.instruction()))? == Some(CALL_INSTRUCTION) {
            registers.words[PC] += CALL_INSTRUCTION.len() as u64;
            return Ok(Some((registers.with_result(RESTART), registers.arguments())));
        }
        let entry = entry.filter(|entry| entry.words[1..=PC] == registers.words[1..=PC]);
        Ok(entry.map(|entry| (registers, entry.arguments())))
    }

    /// The floating-point and vector registers, in an opaque form that can be compared.
    pub(crate) fn vectors_of(tid: Tid) -> Result<Vec<u64>> {
        let mut words = vec![0; VECTOR_WORDS];
        ptrace::read_registers(tid, VECTOR_SET, &mut words).map(|()| words)
    }

    pub(in crate::linux::kernel) fn store(&self, tid: Tid) -> Result<()> {
        if let Some(number) = self.new_call {
            ptrace::write_registers(tid, CALL_SET, &[number as u64])?;
        }
        ptrace::write_registers(tid, GENERAL_SET, &self.words)
    }

    /// The number of the system call that the thread makes if its next instruction is a call.
    pub(crate) fn next_call_number(&self) -> i64 {
        self.call_number()
    }

    /// The number of the system call that the thread is in.
    pub(in crate::linux::kernel) fn call_number(&self) -> i64 {
        (self.words[NUMBER] as i32).into()
    }

    /// The arguments of a call that has not been executed.
    pub(in crate::linux::kernel) fn arguments(&self) -> [u64; 6] {
        std::array::from_fn(|index| self.words[index])
    }

    pub(in crate::linux::kernel) fn result(&self) -> i64 {
        self.words[0] as i64
    }

    /// Inside a call: the registers for another one.
    pub(in crate::linux::kernel) fn with_call(mut self, number: i64, arguments: [u64; 6]) -> Self {
        if number != self.call_number() {
            (self.words[NUMBER], self.new_call) = (number as u64, Some(number));
        }
        self.words[..arguments.len()].copy_from_slice(&arguments);
        self
    }

    pub(in crate::linux::kernel) fn with_result(mut self, result: i64) -> Self {
        self.words[0] = result as u64;
        self
    }

    /// At a trap: the registers with which the call returns `result` without being executed.
    pub(in crate::linux::kernel) fn skipping_call(self, result: i64) -> Self {
        Registers { new_call: Some(NO_CALL), ..self.with_result(result) }
    }

    /// After a call: the registers with which the thread makes a call from `instruction`.
    pub(in crate::linux::kernel) fn calling_from(
        mut self,
        instruction: u64,
        number: i64,
        arguments: [u64; 6],
    ) -> Self {
        self.words[PC] = instruction;
        Registers { new_call: Some(NO_CALL), ..self.with_call(number, arguments) }
    }

    /// Makes a thread that is outside a call resume at another instruction, with another stack.
    pub(crate) fn jump(mut self, tid: Tid, instruction: u64, stack: u64) -> Result<()> {
        (self.words[PC], self.words[STACK]) = (instruction, stack);
        self.store(tid)
    }

    /// The registers without those that differ between two stops at the same instruction.
    pub(crate) fn comparable(mut self) -> Self {
        self.words[FLAGS] &= !STEP_FLAG;
        self
    }

    /// The instruction pointer.
    pub(crate) fn instruction(&self) -> u64 {
        self.words[PC]
    }

    /// The stack pointer. In a freshly loaded program, it points to the argument count.
    pub(crate) fn stack(&self) -> u64 {
        self.words[STACK]
    }

    /// The end of the stack's unused memory.
    pub(in crate::linux::kernel) fn free_stack(&self) -> u64 {
        self.stack().wrapping_sub(RED_ZONE_BYTES)
    }

    /// The frame pointer, if the code keeps one. A frame begins with the previous frame pointer
    /// and the return address.
    pub(crate) fn frame(&self) -> u64 {
        self.words[FRAME]
    }

    /// The address of the thread's local storage.
    pub(crate) fn thread_pointer(&self, tid: Tid) -> Result<u64> {
        let mut words = [0];
        ptrace::read_registers(tid, THREAD_SET, &mut words).map(|()| words[0])
    }

    /// The register in which a function gets its return address, if there is one.
    pub(crate) fn link(&self) -> Option<u64> {
        Some(self.words[FRAME + 1])
    }

    /// Whether an address is the first variable of a running function in Go's assembly language.
    /// Only Go has its frame pointer below the stack pointer.
    pub(crate) fn is_first_go_variable(&self, address: u64) -> bool {
        address == self.stack().wrapping_add(8) && self.frame() == self.stack().wrapping_sub(8)
    }

    /// The kernel returns fewer registers for a 32-bit thread, so this is then the only valid
    /// method.
    pub(crate) fn is_64_bit(&self) -> bool {
        self.words[PC] != 0
    }

    /// A register that holds an address, where number 31 is the stack pointer.
    pub(super) fn base(&self, number: u32) -> u64 {
        self.words[number as usize]
    }

    /// A register that holds a value, where number 31 is always zero.
    pub(super) fn general(&self, number: u32) -> u64 {
        self.words[..STACK].get(number as usize).copied().unwrap_or(0)
    }

    pub(super) fn set_general(&mut self, number: u32, value: u64) {
        if let Some(word) = self.words[..STACK].get_mut(number as usize) {
            *word = value;
        }
    }

    #[cfg(test)]
    pub(super) fn numbered() -> Registers {
        Registers { words: std::array::from_fn(|index| (index as u64 + 1) << 16), new_call: None }
    }
}
