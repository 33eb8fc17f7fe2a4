//! Makes system calls in the name of a stopped thread, without the program noticing.

use nix::errno::Errno;
use nix::libc;

use super::arch::{HIDES_FIRST_ARGUMENT, Registers, Sysno};
use super::memory::Memory;
use super::ptrace::{self, Signals, Status, Until};
use super::{Error, Result, Tid};

/// The largest error number.
const MAX_ERRNO: i64 = 4095;

pub(crate) struct Injector {
    pub(crate) memory: Memory,
    registers: Registers,
    /// The address of an instruction that makes a system call.
    pub(crate) instruction: u64,
    /// Whether the thread is still trapped at its own call.
    is_trapped: bool,
    /// The memory below this address is free.
    free_stack: u64,
}

impl Injector {
    /// Makes calls in a program that has been loaded and has not run yet. It has no handlers, so
    /// signals need not be blocked.
    pub(crate) fn at_start<T>(
        tid: Tid,
        instruction: u64,
        calls: impl FnOnce(&mut Injector) -> Result<T>,
    ) -> Result<T> {
        let registers = Registers::of(tid)?;
        let (memory, free_stack) = (Memory(tid), registers.free_stack());
        let result =
            calls(&mut Injector { memory, registers, instruction, is_trapped: false, free_stack });
        registers.store(tid)?;
        result
    }

    /// Makes calls in a new thread, which blocks all signals and has not run yet. The thread gets
    /// these registers, which are those of another one at a trapped call.
    pub(crate) fn of_new(tid: Tid, registers: Registers) -> Injector {
        let (instruction, free_stack) = (registers.call_instruction(), registers.free_stack());
        Injector { memory: Memory(tid), registers, instruction, is_trapped: false, free_stack }
    }

    /// Makes calls in a thread that is stopped before its own call, or after it.
    pub(super) fn at_call<T>(
        tid: Tid,
        registers: Registers,
        is_trapped: bool,
        free_stack: u64,
        calls: impl FnOnce(&mut Injector) -> Result<T>,
    ) -> Result<T> {
        let (memory, instruction) = (Memory(tid), registers.call_instruction());
        let mut injector = Injector { memory, registers, instruction, is_trapped, free_stack };
        without_signals(tid, || {
            let result = calls(&mut injector);
            if !is_trapped {
                registers.store(tid)?;
            } else if !injector.is_trapped {
                trap_again(tid, &registers, registers.call_number(), registers.arguments())?;
            }
            result
        })
    }

    /// Makes a thread that has left a trapped call stop before that call again.
    pub(super) fn repeat(tid: Tid, number: i64, arguments: [u64; 6]) -> Result<Registers> {
        without_signals(tid, || trap_again(tid, &Registers::of(tid)?, number, arguments))?;
        Registers::of(tid)
    }

    /// Makes one call, and returns its result.
    pub(crate) fn call(&mut self, call: Sysno, arguments: &[u64]) -> Result<u64> {
        let (tid, number) = (self.memory.0, call.id().into());
        let all = std::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0));
        if HIDES_FIRST_ARGUMENT && std::mem::take(&mut self.is_trapped) {
            // A container's filter would judge a replacement by the old call's first argument.
            self.registers.skipping_call(0).store(tid)?;
            run_to_call_boundary(tid)?;
        }
        if std::mem::take(&mut self.is_trapped) {
            self.registers.with_call(number, all).store(tid)?;
        } else {
            self.registers.calling_from(self.instruction, number, all).store(tid)?;
            run_to_call_boundary(tid)?;
        }
        run_to_call_boundary(tid)?;
        match Registers::of(tid)?.result() {
            error if (-MAX_ERRNO..0).contains(&error) => Err(Errno::from_raw(-error as i32).into()),
            result => Ok(result as u64),
        }
    }

    /// Creates a thread or a process, and waits until it has stopped. All signals must be blocked.
    pub(crate) fn spawn(&mut self, flags: i32) -> Result<Injector> {
        let tid = self.call(Sysno::clone, &[flags as u64])? as Tid;
        match ptrace::wait(tid) {
            Status::Paused => Ok(Injector::of_new(tid, self.registers)),
            _ => Err(Error::Gone),
        }
    }

    /// Makes a [new](Self::of_new) thread stop before the call in these registers.
    pub(crate) fn trap_at(&mut self, registers: &Registers) -> Result<()> {
        trap_again(self.tid(), registers, registers.call_number(), registers.arguments())
    }

    /// Changes the registers of a [new](Self::of_new) thread that has made no call yet.
    pub(crate) fn with_registers(self, registers: Registers) -> Injector {
        Injector::of_new(self.tid(), registers)
    }

    pub(crate) fn tid(&self) -> Tid {
        self.memory.0
    }

    /// Makes a call that needs these bytes in the program's memory. `arguments` gets their address.
    /// Returns them as the call has left them.
    pub(crate) fn call_with<const N: usize>(
        &mut self,
        call: Sysno,
        bytes: &[u8],
        arguments: impl FnOnce(u64) -> [u64; N],
    ) -> Result<Vec<u8>> {
        let make_call = |injector: &mut Injector, address| {
            injector.call(call, &arguments(address))?;
            injector.memory.vec(address, bytes.len())
        };
        self.with_data(bytes.len(), |_| bytes.to_vec(), make_call)
    }

    /// Makes calls that need data in the program's memory. `data` gets the data's address, and
    /// returns `length` bytes.
    pub(crate) fn with_data<T>(
        &mut self,
        length: usize,
        data: impl FnOnce(u64) -> Vec<u8>,
        calls: impl FnOnce(&mut Injector, u64) -> Result<T>,
    ) -> Result<T> {
        let address = self.free_stack.wrapping_sub(length as u64) & !15;
        let mut old = vec![0; length];
        self.memory.read_below_stack(address, &mut old)?;
        self.memory.write(address, &data(address))?;
        let result = calls(self, address);
        self.memory.write(address, &old)?;
        result
    }
}

/// Runs a thread that handles no signals until it enters or leaves a system call.
pub(crate) fn run_to_call_boundary(tid: Tid) -> Result<()> {
    run_to(tid, Until::CallBoundary, Status::CallBoundary)
}

fn trap_again(tid: Tid, registers: &Registers, number: i64, arguments: [u64; 6]) -> Result<()> {
    registers.repeating_call(number, arguments).store(tid)?;
    run_to(tid, Until::Trap, Status::Trap)
}

fn run_to(tid: Tid, until: Until, wanted: Status) -> Result<()> {
    let mut signal = 0;
    loop {
        ptrace::deliver(tid, until, signal)?;
        signal = match ptrace::wait(tid) {
            status if status == wanted => return Ok(()),
            // SIGSTOP is a late nudge from the watchdog.
            Status::Trap | Status::Cloned | Status::Paused | Status::Signal(libc::SIGSTOP) => 0,
            Status::Signal(signal) => signal,
            _ => return Err(Error::Gone),
        };
    }
}

fn without_signals<T>(tid: Tid, act: impl FnOnce() -> Result<T>) -> Result<T> {
    let blocked = ptrace::blocked_signals(tid)?;
    ptrace::block_signals(tid, Signals::MAX)?;
    let result = act();
    ptrace::block_signals(tid, blocked)?;
    result
}
