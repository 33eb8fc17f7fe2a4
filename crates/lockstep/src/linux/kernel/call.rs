//! The system call of a stopped thread, apart from the registers that hold it.
//!
//! A handler may replace the call or its arguments for the kernel. The program never sees that:
//! the original arguments stay readable here, and are restored when the call returns.

use nix::errno::Errno;

use super::arch::{self, Registers, Sysno};
use super::injection::Injector;
use super::memory::Memory;
use super::ptrace::{self, Until};
use super::{Result, Tid};
use crate::linux::kernel::copying::copy_rules;

/// The kernel's internal results of a call that a signal interrupts. If a handler runs, the call
/// fails with `EINTR`; otherwise it is restarted. With `RESTART_IF_ASKED`, it is also restarted
/// after a handler that has `SA_RESTART`.
pub(crate) const RESTART_IF_ASKED: i64 = -512;
pub(crate) const RESTART_IF_UNHANDLED: i64 = -514;
const RESTART_RESULTS: [i64; 4] = [RESTART_IF_ASKED, -513, RESTART_IF_UNHANDLED, -516];

/// The result of a call that fails with an error.
pub(crate) const fn failure(error: Errno) -> i64 {
    -(error as i64)
}

#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) memory: Memory,
    /// The call as the program made it.
    number: i64,
    arguments: [u64; 6],
    /// The call that the kernel executes instead.
    replacement: Option<(i64, [u64; 6])>,
    /// `None` until the kernel has executed the call.
    result: Option<i64>,
    /// The registers at the thread's last stop.
    registers: Registers,
    /// The addresses and old contents of the memory that holds replaced arguments.
    borrowed: Vec<(u64, Vec<u8>)>,
}

copy_rules!(Call {
    memory: translated(|old, restorer| Ok(Memory(restorer.tid(old.0)?))),
    number: same,
    arguments: same,
    replacement: same,
    result: same,
    registers: same,
    borrowed: same,
});

impl Call {
    /// The call at which a thread has been trapped.
    pub(crate) fn trapped(tid: Tid) -> Result<Call> {
        Ok(Call::new(tid, Registers::of(tid)?, None))
    }

    /// The call that a thread was leaving when it stopped for a signal, if any. `entry` is the
    /// [position](Call::position) of its last trapped call, if the kernel has executed that.
    pub(crate) fn before_signal(tid: Tid, entry: Option<&Registers>) -> Result<Option<Call>> {
        Ok(Registers::before_signal(tid, entry)?.map(|(registers, arguments)| Call {
            arguments,
            ..Call::new(tid, registers, Some(registers.result()))
        }))
    }

    fn new(tid: Tid, registers: Registers, result: Option<i64>) -> Call {
        Call {
            memory: Memory(tid),
            number: registers.call_number(),
            arguments: registers.arguments(),
            replacement: None,
            result,
            registers,
            borrowed: Vec::new(),
        }
    }

    pub(crate) fn tid(&self) -> Tid {
        self.memory.0
    }

    /// The number of the call on this processor.
    pub(crate) fn number(&self) -> i64 {
        self.number
    }

    pub(crate) fn is(&self, call: Sysno) -> bool {
        self.number == i64::from(call.id())
    }

    pub(crate) fn name(&self) -> &'static str {
        arch::call_name(self.number)
    }

    /// An argument as the program passed it.
    pub(crate) fn argument(&self, index: usize) -> u64 {
        self.arguments[index]
    }

    /// An argument whose type is `int`. The kernel ignores its upper half.
    pub(crate) fn int(&self, index: usize) -> i32 {
        self.arguments[index] as i32
    }

    /// Whether an argument has one of these flags.
    pub(crate) fn has_flag(&self, index: usize, flags: i32) -> bool {
        self.int(index) & flags != 0
    }

    /// What the kernel returned: a result, or a negative error number.
    ///
    /// # Panics
    ///
    /// If the kernel has not executed the call.
    pub(crate) fn result(&self) -> i64 {
        self.result.expect("only an executed call has a result")
    }

    pub(crate) fn is_executed(&self) -> bool {
        self.result.is_some()
    }

    /// Whether a signal has ended the call before it did anything.
    pub(crate) fn was_interrupted(&self) -> bool {
        self.result.is_some_and(|it| RESTART_RESULTS.contains(&it) || it == failure(Errno::EINTR))
    }

    /// Where the program made the call.
    pub(crate) fn position(&self) -> &Registers {
        &self.registers
    }

    /// Gives the kernel another value for an argument.
    pub(crate) fn replace_argument(&mut self, index: usize, value: u64) {
        if self.replacement.is_some() || value != self.arguments[index] {
            self.replacement.get_or_insert((self.number, self.arguments)).1[index] = value;
        }
    }

    /// Gives the kernel other data for an argument that is a pointer. The program's own may be
    /// read-only, so the data goes below its stack. That memory is restored afterward, because the
    /// stack of a goroutine may end there.
    pub(crate) fn replace_data(&mut self, index: usize, bytes: &[u8]) -> Result<()> {
        let address = self.borrow(bytes)?;
        self.replace_argument(index, address);
        Ok(())
    }

    /// Puts data into the program's memory until the call returns, and returns its address.
    pub(crate) fn borrow(&mut self, bytes: &[u8]) -> Result<u64> {
        let end = self.borrowed.last().map_or(self.registers.free_stack(), |&(start, _)| start);
        let address = end.wrapping_sub(bytes.len() as u64) & !15;
        let mut old = vec![0; bytes.len()];
        self.memory.read_below_stack(address, &mut old)?;
        self.memory.write(address, bytes)?;
        self.borrowed.push((address, old));
        Ok(address)
    }

    /// Makes the kernel execute another call instead.
    pub(crate) fn replace(&mut self, call: Sysno, arguments: &[u64]) {
        let mut all = self.arguments;
        all[..arguments.len()].copy_from_slice(arguments);
        self.replacement = Some((call.id().into(), all));
    }

    /// Whether the call must be [completed](Call::complete) after the kernel has executed it.
    pub(crate) fn is_replaced(&self) -> bool {
        self.replacement.is_some()
    }

    /// Lets the kernel execute the call, or its replacement.
    pub(crate) fn execute(&self, until: Until) -> Result<()> {
        if let Some((number, arguments)) = self.replacement {
            self.registers.with_call(number, arguments).store(self.tid())?;
        }
        ptrace::resume(self.tid(), until)
    }

    /// Reads the result, once the thread has stopped at the end of the call.
    pub(crate) fn read_result(&mut self) -> Result<()> {
        self.registers = Registers::of(self.tid())?;
        self.result = Some(self.registers.result());
        Ok(())
    }

    /// Returns a result to the program, and resumes the thread. A call that has not been executed
    /// is skipped.
    pub(crate) fn complete(&mut self, result: i64) -> Result<()> {
        self.return_memory(self.memory)?;
        if !self.is_executed() {
            self.registers.skipping_call(result).store(self.tid())?;
        } else if self.is_replaced() || self.result != Some(result) {
            let original = self.registers.with_call(self.number, self.arguments);
            original.with_result(result).store(self.tid())?;
        }
        ptrace::resume(self.tid(), Until::Trap)
    }

    /// Resumes a thread that is stopped for a signal, and makes it repeat an interrupted call.
    pub(crate) fn restart(&self, until: Until) -> Result<()> {
        // The kernel restarts the others by itself.
        if self.result == Some(failure(Errno::EINTR)) {
            self.registers.repeating_call(self.number, self.arguments).store(self.tid())?;
        }
        ptrace::resume(self.tid(), until)
    }

    /// Discards the replacement and the result: the thread is trapped at its call again.
    pub(crate) fn reset(&mut self) -> Result<()> {
        self.return_memory(self.memory)?;
        self.replacement = None;
        if self.result.take().is_some() {
            self.registers = Injector::repeat(self.tid(), self.number, self.arguments)?;
        }
        Ok(())
    }

    /// Restores the borrowed memory through any thread that shares it.
    pub(crate) fn return_memory(&mut self, memory: Memory) -> Result<()> {
        self.borrowed.drain(..).try_for_each(|(address, old)| memory.write(address, &old))
    }

    /// Makes other calls in the thread's name. The thread then is where it was.
    pub(crate) fn inject<T>(&self, calls: impl FnOnce(&mut Injector) -> Result<T>) -> Result<T> {
        let free_stack = self.borrowed.last().map_or(self.registers.free_stack(), |it| it.0);
        Injector::at_call(self.tid(), self.registers, !self.is_executed(), free_stack, calls)
    }
}
