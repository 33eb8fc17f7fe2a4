//! Executes a running thread one instruction at a time, to find out whether it is in a loop.
//!
//! A thread whose registers return to the same values, with all the memory that it has accessed in
//! between unchanged, repeats those instructions until something else changes that memory.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use nix::libc;

use crate::linux::kernel::arch::{
    CALL_INSTRUCTION, Instruction, MAX_INSTRUCTION_BYTES, Registers, Sysno, is_supervisors,
};
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::memory::{Memory, SMALLEST_PAGE_BYTES};
use crate::linux::kernel::ptrace::{self, SignalInfo, Signals, Status, Until, only};
use crate::linux::kernel::{Result, Tid, optional, procfs, watchdog};
use crate::linux::models::known_loops::LoopCode;
use crate::linux::state::thread::TracedProcess;

/// More than the length of any path through the supervisor's code in a program.
const MAX_OWN_INSTRUCTIONS: usize = 400;
/// Steps need SIGTRAP, so they would change what these calls read or set.
const SIGNAL_CALLS: [i64; 3] =
    [libc::SYS_rt_sigprocmask, libc::SYS_rt_sigaction, libc::SYS_rt_sigreturn];

/// What a thread was found to do.
pub(super) enum Shape {
    /// It keeps returning to the same state. These are its registers at each instruction of the
    /// loop, beginning with the current one.
    Cycle(Vec<Registers>),
    /// It repeats the same instructions on the same memory, but changes values such as a counter.
    Tight {
        reads_constant_memory: bool,
        /// The number of steps after which it reached no new code or memory.
        steps: usize,
    },
    Unknown,
}

pub(super) struct Probe {
    process: Tid,
    tid: Tid,
    /// The content of each accessed range of memory before its first access.
    accessed: BTreeMap<(u64, u64), Vec<u8>>,
    /// The starts of the ranges that are operands, and not only the top of the stack.
    operands: BTreeSet<u64>,
    code: BTreeMap<u64, Vec<u8>>,
    /// The status with which the thread has left the probe, such as a trapped call.
    pub(super) report: Option<Status>,
    /// Set it only if no step can block.
    pub(super) ignores_nudges: bool,
}

/// Makes a process ignore SIGTRAP again, unless it has installed a handler since its last probe.
pub(super) fn restore_trap_action(injector: &mut Injector) -> Result<()> {
    // The kernel's `sigaction` begins with the handler, and has at most four words.
    const ACTION_BYTES: usize = 32;
    let signal = libc::SIGTRAP as u64;
    let mask_bytes = size_of::<Signals>() as u64;
    let restore = |injector: &mut Injector, action: u64| {
        injector.call(Sysno::rt_sigaction, &[signal, 0, action, mask_bytes])?;
        if injector.memory.u64(action)? == libc::SIG_DFL as u64 {
            injector.memory.write_words(action, [libc::SIG_IGN as u64])?;
            injector.call(Sysno::rt_sigaction, &[signal, action, 0, mask_bytes])?;
        }
        Ok(())
    };
    injector.with_data(ACTION_BYTES, |_| vec![0; ACTION_BYTES], restore)
}

impl Probe {
    /// Lets `act` step a stopped thread. Afterward the thread is outside the supervisor's own code,
    /// unless it has a report. If it were preempted there, the next thread would change the page.
    pub(super) fn run<T>(
        process: &mut TracedProcess,
        tid: Tid,
        act: impl FnOnce(&mut Probe) -> Result<T>,
    ) -> Result<(T, Probe)> {
        // The kernel would reset the program's handler if a step found its signal blocked.
        let (trap, blocked) = (only(libc::SIGTRAP), ptrace::blocked_signals(tid)?);
        if blocked & trap != 0 {
            ptrace::block_signals(tid, blocked & !trap)?;
        }
        // A step also resets an ignored SIGTRAP, until the next trapped call restores it.
        process.has_lost_trap_action |= procfs::dispositions(tid).ignored & trap != 0;

        let process = process.tid;
        let (accessed, operands, code) = Default::default();
        let mut probe =
            Probe { process, tid, accessed, operands, code, report: None, ignores_nudges: false };
        let result = act(&mut probe)?;
        for _ in 0..MAX_OWN_INSTRUCTIONS {
            if probe.report.is_some() || !is_supervisors(Registers::of(tid)?.instruction()) {
                break;
            }
            probe.step()?;
        }
        if blocked & trap != 0 {
            let _gone =
                ptrace::blocked_signals(tid).and_then(|it| ptrace::block_signals(tid, it | trap));
        }
        Ok((result, probe))
    }

    /// Executes one instruction. Returns false if the thread has stopped for another reason.
    pub(super) fn step(&mut self) -> Result<bool> {
        loop {
            ptrace::resume(self.tid, Until::NextInstruction)?;
            let status = watchdog::wait(self.process, self.tid, Duration::from_secs(1), None);
            let is_signal = matches!(status, Status::Signal(_));
            match is_signal.then(|| SignalInfo::of(self.tid)).transpose()? {
                // A late nudge must not decide where a stall begins.
                Some(info) if info.is_nudge() && self.ignores_nudges => {}
                Some(info) if info.signal == libc::SIGTRAP && !info.is_breakpoint() => {
                    return Ok(true);
                }
                _ => {
                    self.report = Some(status);
                    return Ok(false);
                }
            }
        }
    }

    /// Whether the thread executes this many instructions without a call or a fault. Unlike the
    /// shape of a loop, the result does not depend on nudges.
    pub(super) fn computes_for(&mut self, instructions: usize) -> Result<bool> {
        self.ignores_nudges = true;
        for _ in 0..instructions {
            let registers = Registers::of(self.tid)?;
            let is_plain = !is_supervisors(registers.instruction())
                && self.decode(&registers)?.is_some_and(|it| !it.is_opaque);
            if !is_plain || !self.step()? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Executes at most `limit` instructions. What earlier ones have accessed is forgotten.
    pub(super) fn find_shape(&mut self, limit: usize) -> Result<Shape> {
        (self.accessed, self.operands, self.code) = Default::default();
        let start = Registers::of(self.tid)?.comparable();
        let vectors = Registers::vectors_of(self.tid)?;
        let (mut states, mut registers) = (Vec::new(), start);
        let (mut last_novelty, mut is_opaque) = (0, false);
        while states.len() < limit {
            let known = self.code.len() + self.accessed.len();
            let Some(instruction) = self.decode(&registers)? else { return Ok(Shape::Unknown) };
            is_opaque |= instruction.is_opaque || is_supervisors(registers.instruction());
            self.operands.extend(instruction.operands.iter().map(|range| range.start));
            for range in instruction.operands.into_iter().chain(instruction.stack) {
                self.remember(range)?;
            }
            if self.code.len() + self.accessed.len() > known {
                last_novelty = states.len();
            }
            states.push(registers);
            if !self.step()? {
                return Ok(Shape::Unknown);
            }
            registers = Registers::of(self.tid)?.comparable();
            if registers == start
                && !is_opaque
                && self.accessed.iter().all(|(&(address, _), old)| self.has(address, old))
                && Registers::vectors_of(self.tid)? == vectors
            {
                return Ok(Shape::Cycle(states));
            }
        }
        if last_novelty > limit / 2 {
            return Ok(Shape::Unknown);
        }
        // The lowest byte of a counter changes in nearly every iteration.
        let is_constant = |(&(address, _), old): (&(u64, u64), &Vec<u8>)| {
            self.operands.contains(&address)
                && old.first().is_some_and(|&it| self.has(address, &[it]))
        };
        Ok(Shape::Tight {
            reads_constant_memory: is_opaque || self.accessed.iter().any(is_constant),
            steps: last_novelty + 1,
        })
    }

    /// The code that the thread has executed.
    pub(super) fn code(&self) -> LoopCode {
        self.code.values().cloned().collect()
    }

    /// The memory that the thread has accessed.
    pub(super) fn memory(&self) -> Vec<Range<u64>> {
        let ranges = self
            .accessed
            .iter()
            .filter(|((address, _), old)| !old.is_empty() && !is_supervisors(*address));
        let mut merged: Vec<Range<u64>> = Vec::new();
        for (&(start, end), _) in ranges {
            match merged.last_mut() {
                Some(last) if start <= last.end => last.end = last.end.max(end),
                _ => merged.push(start..end),
            }
        }
        merged
    }

    fn has(&self, address: u64, content: &[u8]) -> bool {
        Memory(self.tid).vec(address, content.len()).is_ok_and(|found| found == content)
    }

    fn decode(&mut self, registers: &Registers) -> Result<Option<Instruction>> {
        let (memory, address) = (Memory(self.tid), registers.instruction());
        if let Entry::Vacant(entry) = self.code.entry(address) {
            let in_page = (SMALLEST_PAGE_BYTES - address % SMALLEST_PAGE_BYTES) as usize;
            let code = memory.vec(address, MAX_INSTRUCTION_BYTES);
            let code = code.or_else(|_| memory.vec(address, in_page.min(MAX_INSTRUCTION_BYTES)));
            entry.insert(optional(code)?.unwrap_or_default());
        }
        let code = &self.code[&address];
        let uses_signals = code.starts_with(&CALL_INSTRUCTION)
            && SIGNAL_CALLS.contains(&registers.next_call_number());
        Ok(Instruction::decode(code, registers).filter(|_| !uses_signals))
    }

    /// Records the content of a range, page by page, since a part of it may not be mapped.
    fn remember(&mut self, Range { mut start, end }: Range<u64>) -> Result<()> {
        while start < end {
            let part_end = end.min((start | (SMALLEST_PAGE_BYTES - 1)).saturating_add(1));
            if let Entry::Vacant(entry) = self.accessed.entry((start, part_end)) {
                let content = optional(Memory(self.tid).vec(start, (part_end - start) as usize))?;
                entry.insert(content.unwrap_or_default());
            }
            start = part_end;
        }
        Ok(())
    }
}
