//! Executes the instructions of a thread that has reached a breakpoint, one by one.

use crate::linux::engine::probe::Probe;
use crate::linux::kernel::arch::{
    Access, Control, Outline, Registers, is_supervisors, unlocked_update,
};
use crate::linux::kernel::code::Origin;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::{Id, Result, Tid, optional};
use crate::linux::state::stalls::arms::Arms;
use crate::linux::state::stalls::breakpoints::Breakpoints;
use crate::linux::state::stalls::sampler::Sampler;
use crate::stalls::{Point, Site};

/// How far a thread gets into a function before it stalls anyway.
const MAX_STEPS_INTO_CALL: u32 = 64;
/// A survey ends after this many consecutive instructions that are not generated.
const MAX_NATIVE_STEPS: u32 = 1000;

pub(super) struct Stepper<'a> {
    pub(super) probe: &'a mut Probe,
    pub(super) tid: Tid,
    pub(super) space: &'a mut Breakpoints,
    pub(super) arms: &'a mut Arms,
    pub(super) sampler: &'a mut Sampler,
}

impl Stepper<'_> {
    /// Executes the instruction at a point that stays armed.
    pub(super) fn pass(&mut self, point: &Point) -> Result<()> {
        self.probe.step()?;
        self.space.plant(point);
        Ok(())
    }

    /// Moves the thread from its point to where it stalls. Returns the store that it has left
    /// undone, if it stalls in the middle of an instruction.
    pub(super) fn advance(&mut self, mut stores: u32) -> Result<Option<(u64, Vec<u8>)>> {
        let registers = Registers::of(self.tid)?;
        self.overlook(registers.instruction());
        if stores == 0 {
            return self.split_update(&registers);
        }
        let mut after_call = None;
        for _ in 0..MAX_STEPS_INTO_CALL {
            let Some(next) = self.peek()? else { break };
            let has_returned = *after_call.get_or_insert(next.range.end) == next.range.start;
            if stores == 0
                || has_returned
                || is_supervisors(next.range.start)
                || !self.step(&next)?
            {
                break;
            }
            stores -= u32::from(next.access > Some(Access::Load));
        }
        Ok(None)
    }

    /// Executes only the load of an instruction such as `inc [counter]`.
    fn split_update(&mut self, registers: &Registers) -> Result<Option<(u64, Vec<u8>)>> {
        let (memory, code) = (Memory(self.tid), self.space.instruction_at(registers.instruction()));
        if let Some((address, size)) = code.and_then(|code| unlocked_update(&code, registers))
            && let Some(old) = optional(memory.vec(address, size))?
            && self.probe.step()?
        {
            let new = memory.vec(address, size)?;
            return memory.write(address, &old).map(|()| Some((address, new)));
        }
        Ok(None)
    }

    /// Collects the sites in the generated code that the thread executes before its next call.
    pub(super) fn survey(&mut self, thread: Id) -> Result<()> {
        let mut native_steps = 0;
        while self.sampler.survey.steps_left > 0
            && let Some(next) = self.peek()?
            && self.step(&next)?
        {
            let survey = &mut self.sampler.survey;
            (survey.steps_left, survey.credit) = (survey.steps_left - 1, survey.credit - 1);
            if self.space.code.is_generated(next.range.start) {
                (native_steps, survey.has_found_code) = (0, true);
                self.observe(&next);
            } else if native_steps == MAX_NATIVE_STEPS {
                survey.steps_left = 0;
                survey.native_threads.extend((!survey.has_found_code).then_some(thread));
            } else {
                native_steps += 1;
                // An interpreter calls its runtime for a compare-and-set.
                if survey.has_found_code && next.access == Some(Access::Atomic) {
                    let resolved = self.space.code.resolve(next.range.start);
                    let function = resolved.and_then(|(binary, at)| binary.function_at(at));
                    if function.is_some_and(|it| it.origin != Origin::System) {
                        self.observe(&next);
                    }
                }
            }
        }
        Ok(())
    }

    /// Makes an executed instruction a site, if it writes.
    fn observe(&mut self, executed: &Outline) {
        if let Some(access) = executed.access.filter(|it| *it > Access::Load)
            && let Some(point) = self.space.point_at(executed.range.start)
        {
            let (hit, is_of_worker) = (self.arms.count(&point), !self.arms.is_readers_turn);
            self.sampler.observe_generated(Site { hit, is_of_worker, ..point.into() }, access);
        }
    }

    /// The next instruction, if it can be executed as a single step.
    fn peek(&self) -> Result<Option<Outline>> {
        let address = Registers::of(self.tid)?.instruction();
        Ok(self.space.outline_at(address).filter(|next| match next.control {
            // The calls of shortcuts never block.
            Control::SystemCall => is_supervisors(address),
            control => !matches!(control, Control::Unsteppable | Control::Trap),
        }))
    }

    /// Executes an instruction without regard to its breakpoint.
    fn step(&mut self, next: &Outline) -> Result<bool> {
        let address = next.range.start;
        let may_be_site = next.access.is_some() || next.control == Control::Call;
        if may_be_site && (self.space.code.is_generated(address) || self.space.lift(address)) {
            self.overlook(address);
        }
        self.probe.step()
    }

    /// Handles the arms at an address that has lost its breakpoint. A replay might count the hit
    /// that a sampled arm has missed.
    fn overlook(&mut self, address: u64) {
        let Some(point) = self.space.point_at(address) else { return };
        self.arms.forget_sampled(|armed| *armed == point);
        if self.arms.has(&point) {
            self.space.replant();
        }
    }
}
