//! The registers of a stopped thread.

use std::mem::offset_of;

use nix::libc;

use crate::linux::kernel::{Result, Tid, ptrace};

/// The index of a register in `user_regs_struct`.
macro_rules! index {
    ($($name:ident),*) => { [$(offset_of!(libc::user_regs_struct, $name) / 8),*] };
}

/// The general registers, in the order in which instructions number them.
const GENERAL: [usize; 16] =
    index!(rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15);
const ARGUMENTS: [usize; 6] = index!(rdi, rsi, rdx, r10, r8, r9);
pub(super) const RAX: usize = 0;
pub(super) const RCX: usize = 1;
pub(super) const RDX: usize = 2;
pub(super) const RBX: usize = 3;
pub(super) const RSP: usize = 4;
const RBP: usize = 5;
pub(super) const RSI: usize = 6;
pub(super) const RDI: usize = 7;
const RIP: usize = index!(rip)[0];
const NUMBER: usize = index!(orig_rax)[0];
const FLAGS: usize = index!(eflags)[0];
const CODE_SEGMENT: usize = index!(cs)[0];
const SEGMENT_BASES: [usize; 2] = index!(fs_base, gs_base);
const COUNT: usize = size_of::<libc::user_regs_struct>() / 8;

/// The register sets `NT_PRSTATUS` and `NT_X86_XSTATE`.
const GENERAL_SET: usize = 1;
const VECTOR_SET: usize = 0x202;
/// The sets that a thread has besides the general one.
pub(crate) const FURTHER_REGISTER_SETS: [usize; 1] = [VECTOR_SET];
/// Enough for the vector registers of AVX-512.
const VECTOR_WORDS: usize = 352;
/// The trap and resume flags, which single steps change.
const DEBUG_FLAGS: u64 = 0x1_0100;
/// The selector of the code segment that 64-bit programs run in.
const CODE_SEGMENT_64: u64 = 0x33;
/// The bytes below the stack pointer that a function may use without moving it.
const RED_ZONE_BYTES: u64 = 128;
/// The call number of a thread that is outside a call. It also makes the kernel skip one.
const NO_CALL: u64 = u64::MAX;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Registers([u64; COUNT]);

impl Registers {
    pub(crate) fn of(tid: Tid) -> Result<Registers> {
        let mut words = [0; COUNT];
        ptrace::read_registers(tid, GENERAL_SET, &mut words).map(|()| Registers(words))
    }

    /// If a thread that is stopped for a signal was leaving a call: its registers at the end of
    /// that call, and the arguments.
    pub(in crate::linux::kernel) fn before_signal(
        tid: Tid,
        _entry: Option<&Registers>,
    ) -> Result<Option<(Registers, [u64; 6])>> {
        let registers = Registers::of(tid)?;
        Ok((registers.call_number() >= 0).then(|| (registers, registers.arguments())))
    }

    /// The floating-point and vector registers, in an opaque form that can be compared.
    pub(crate) fn vectors_of(tid: Tid) -> Result<Vec<u64>> {
        let mut words = vec![0; VECTOR_WORDS];
        ptrace::read_registers(tid, VECTOR_SET, &mut words)?;
        // The header says which parts are in use, which changes when the kernel saves them.
        words[64] = 0;
        Ok(words)
    }

    pub(in crate::linux::kernel) fn store(&self, tid: Tid) -> Result<()> {
        ptrace::write_registers(tid, GENERAL_SET, &self.0)
    }

    /// The number of the system call that the thread makes if its next instruction is a call.
    pub(crate) fn next_call_number(&self) -> i64 {
        self.general(RAX) as i64
    }

    /// The number of the system call that the thread is in, or a negative number outside of one.
    pub(in crate::linux::kernel) fn call_number(&self) -> i64 {
        self.0[NUMBER] as i64
    }

    pub(in crate::linux::kernel) fn arguments(&self) -> [u64; 6] {
        ARGUMENTS.map(|index| self.0[index])
    }

    pub(in crate::linux::kernel) fn result(&self) -> i64 {
        self.general(RAX) as i64
    }

    /// Inside a call: the registers for another one.
    pub(in crate::linux::kernel) fn with_call(mut self, number: i64, arguments: [u64; 6]) -> Self {
        self.0[NUMBER] = number as u64;
        for (index, value) in ARGUMENTS.into_iter().zip(arguments) {
            self.0[index] = value;
        }
        self
    }

    pub(in crate::linux::kernel) fn with_result(mut self, result: i64) -> Self {
        self.set_general(RAX, result as u64);
        self
    }

    /// At a trap: the registers with which the call returns `result` without being executed.
    pub(in crate::linux::kernel) fn skipping_call(mut self, result: i64) -> Self {
        self.0[NUMBER] = NO_CALL;
        self.with_result(result)
    }

    /// After a call: the registers with which the thread makes a call from `instruction`.
    pub(in crate::linux::kernel) fn calling_from(
        mut self,
        instruction: u64,
        number: i64,
        arguments: [u64; 6],
    ) -> Self {
        self.0[RIP] = instruction;
        self.with_call(number, arguments).skipping_call(number)
    }

    /// Makes a thread that is outside a call resume at another instruction, with another stack.
    pub(crate) fn jump(mut self, tid: Tid, instruction: u64, stack: u64) -> Result<()> {
        self.0[RIP] = instruction;
        self.set_general(RSP, stack);
        self.store(tid)
    }

    /// The registers without those that differ between two stops at the same instruction.
    pub(crate) fn comparable(mut self) -> Self {
        self.0[FLAGS] &= !DEBUG_FLAGS;
        self.0[NUMBER] = NO_CALL;
        self
    }

    /// The instruction pointer.
    pub(crate) fn instruction(&self) -> u64 {
        self.0[RIP]
    }

    /// The stack pointer. In a freshly loaded program, it points to the argument count.
    pub(crate) fn stack(&self) -> u64 {
        self.general(RSP)
    }

    /// The end of the stack's unused memory.
    pub(in crate::linux::kernel) fn free_stack(&self) -> u64 {
        self.stack().wrapping_sub(RED_ZONE_BYTES)
    }

    /// The frame pointer, if the code keeps one. A frame begins with the previous frame pointer
    /// and the return address.
    pub(crate) fn frame(&self) -> u64 {
        self.general(RBP)
    }

    /// The address of the thread's local storage.
    pub(crate) fn thread_pointer(&self, _tid: Tid) -> Result<u64> {
        Ok(self.segment_base(0))
    }

    /// The register in which a function gets its return address, if there is one.
    pub(crate) fn link(&self) -> Option<u64> {
        None
    }

    /// Whether an address is the first variable of a running function in Go's assembly language.
    /// A function called from C or Go code has its return address there.
    pub(crate) fn is_first_go_variable(&self, address: u64) -> bool {
        address == self.stack()
    }

    /// The kernel returns other registers for a 32-bit thread, so this is then the only valid
    /// method.
    pub(crate) fn is_64_bit(&self) -> bool {
        self.0[CODE_SEGMENT] == CODE_SEGMENT_64
    }

    pub(super) fn general(&self, number: usize) -> u64 {
        self.0[GENERAL[number]]
    }

    pub(super) fn set_general(&mut self, number: usize, value: u64) {
        self.0[GENERAL[number]] = value;
    }

    /// The base of the segment `fs` (0) or `gs` (1).
    pub(super) fn segment_base(&self, segment: usize) -> u64 {
        self.0[SEGMENT_BASES[segment]]
    }

    #[cfg(test)]
    pub(super) fn numbered() -> Registers {
        let mut registers = Registers([0; COUNT]);
        (0..16).for_each(|number| registers.set_general(number, (number as u64 + 1) << 16));
        (registers.0[RIP], registers.0[SEGMENT_BASES[0]]) = (0x40_0000, 0x70_0000);
        registers
    }
}
