//! Emulates trapped instructions, and pauses a thread that waits for the time-stamp counter.
//!
//! An entropy source also reads the counter in a loop, and pauses would make that take many virtual
//! seconds. Unlike a loop that waits, it executes many instructions between its reads.

use std::ops::Range;

use super::flow::{Flow, Handled};
use super::loops;
use super::probe::Probe;
use crate::linux::kernel::Id;
use crate::linux::kernel::arch::{Registers, TrappedInstruction};
use crate::linux::kernel::ptrace::{self, Until};
use crate::linux::models::spin::{Pause, SPIN_LIMITS};
use crate::linux::state::spinning::begin_pause;
use crate::linux::state::thread::CounterReads;
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait};

/// The reads of each period after which a thread's instructions are counted. They begin before its
/// first pause, and there are many because reads can come in bursts: 16 in AWS-LC.
const PROBED_READS: Range<u64> = 400..432;
const READS_PER_PERIOD: u64 = 2000;
/// A thread that executes this many instructions without another read is timing its own work.
const INSTRUCTIONS_OF_WORK: usize = 300;
/// It may still be working until a deadline, so its pauses are only postponed. AWS-LC needs about
/// half as many reads.
const MAX_UNPAUSED_READS: u64 = 150_000;

pub(super) fn emulate(
    tree: &mut Tree,
    id: Id,
    instruction: TrappedInstruction,
    registers: Registers,
) -> Handled {
    let thread = tree.tasks.thread_mut(id);
    let (tid, reads) = (thread.tid, &mut thread.spin.counter);
    if !instruction.reads_counter() {
        instruction.emulate(tid, registers, 0)?;
    } else if let Some(pause) = count_read(reads, &registers) {
        // The thread repeats the instruction after the pause.
        let wait = Wait::for_event(Event::Pause).retried_at(Some(begin_pause(tree, pause)));
        loops::park(tree, id, wait);
        return Ok(Flow::Stopped);
    } else {
        instruction.emulate(tid, registers, tree.counter.read(tree.clock.monotonic_ns()))?;
        let is_probed =
            PROBED_READS.contains(&(reads.count % READS_PER_PERIOD)) && !reads.is_timing_work;
        if is_probed {
            return look_for_work(tree, id);
        }
    }
    ptrace::resume(tid, Until::Trap)?;
    Ok(Flow::Runs(id))
}

/// Returns a pause if one is due.
fn count_read(reads: &mut CounterReads, registers: &Registers) -> Option<Pause> {
    reads.count += 1;
    if reads.is_timing_work && reads.count < MAX_UNPAUSED_READS {
        return None;
    }
    reads.detector.observe((registers.instruction(), registers.stack()), SPIN_LIMITS)
}

/// Resumes a thread that has just read the counter, and records whether it then computes.
fn look_for_work(tree: &mut Tree, id: Id) -> Handled {
    let tid = tree.tasks.thread(id).tid;
    let process = tree.tasks.process_mut(id);
    let (computes, probe) = Probe::run(process, tid, |it| it.computes_for(INSTRUCTIONS_OF_WORK))?;
    tree.tasks.thread_mut(id).spin.counter.is_timing_work = computes;
    if let Some(status) = probe.report {
        return Ok(Flow::Reported(status));
    }
    ptrace::resume(tid, Until::Trap)?;
    Ok(Flow::Runs(id))
}
