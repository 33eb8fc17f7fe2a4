//! A count of what programs under virtual time have cost. Unlike CPU time, it is the same in each
//! run of a seed, so a search with a budget of work has the same result on a slow machine.

use glomers_lockstep::Process;

use super::World;

/// The unit is one trapped call. Producing and routing this much output costs about as much.
const BYTES_PER_CALL: u64 = 200;
/// A start costs more than its calls, by an amount that depends on the language.
const CALLS_PER_START: u64 = 1000;
/// A loop is examined instruction by instruction.
const CALLS_PER_LOOP_STOP: u64 = 100;

impl World {
    /// The work of all programs so far, including those that have ended.
    pub fn work(&self) -> u64 {
        self.programs.work
    }
}

pub(super) fn of(process: Option<&Process>) -> u64 {
    process.map(Process::counters).map_or(0, |counters| {
        counters.steps.min(1) * CALLS_PER_START
            + counters.traps
            + counters.loop_stops * CALLS_PER_LOOP_STOP
            + (counters.stdout_bytes + counters.stderr_bytes) / BYTES_PER_CALL
    })
}
