//! Decides when a loop that is not a proven cycle is preempted.
//!
//! Such a loop can't be told from a computation, so it first gets ample CPU time to finish.
//! From then on it runs in short slices. The pauses between those depend only on their number, so a
//! loop that really waits ends at the same virtual time in each run.

use std::time::Duration;

use super::probe::{Probe, Shape};
use crate::linux::kernel::Result;
use crate::linux::models::known_loops::KnownLoop;
use crate::linux::state::thread::PreemptedLoop;
use crate::linux::state::tree::Tree;

/// The CPU time of a preempted thread between two pauses.
pub(super) const SLICE: Duration = Duration::from_millis(1);
/// The share of the budget that a computation may take: normally, and if long ones are allowed.
const ALLOWANCE_PERCENT: u32 = 15;
const LONG_ALLOWANCE_PERCENT: u32 = 50;
/// A large loop can't be recognized, and would take seconds in each of its waits. So each overrun
/// divides a program's allowance by this factor, up to this many times.
const OVERRUN_FACTOR: u32 = 4;
const MAX_COUNTED_OVERRUNS: u32 = 2;

/// What a thread may be polling, because that can change once the thread stops.
#[derive(Clone, Copy)]
pub(super) struct Polling {
    pub(super) memory: bool,
    pub(super) clock: bool,
}

impl Polling {
    /// Whether a loop of this shape may be waiting.
    pub(super) fn explains(self, shape: &Shape) -> bool {
        self.clock
            || self.memory && !matches!(shape, Shape::Tight { reads_constant_memory: false, .. })
    }
}

/// How much CPU time a computation may take between two trapped calls.
pub(super) fn allowance(tree: &Tree) -> Duration {
    let is_long = tree.program.features.allows_long_computations;
    let percent = if is_long { LONG_ALLOWANCE_PERCENT } else { ALLOWANCE_PERCENT };
    let overruns = tree.spinning.overruns.min(MAX_COUNTED_OVERRUNS);
    tree.program.budget / 100 * percent / OVERRUN_FACTOR.pow(overruns)
}

/// Finds the shape of a loop in `limit` steps, or in as many as it takes to recognize a known one.
pub(super) fn find_shape(probe: &mut Probe, limit: usize) -> Result<Shape> {
    let shape = probe.find_shape(limit)?;
    if !matches!(shape, Shape::Unknown) || probe.report.is_some() {
        return Ok(shape);
    }
    // A tight loop shows in two rounds, and where they begin affects their length.
    let needed = KnownLoop::containing(&probe.code()).map(|known| 3 * known.steps);
    needed.filter(|&steps| steps > limit).map_or(Ok(shape), |steps| probe.find_shape(steps))
}

/// The loop that a probe has found, if it is known or has exceeded its allowance.
pub(super) fn decide(
    tree: &mut Tree,
    probe: &Probe,
    shape: &Shape,
    cpu_time: Duration,
) -> Option<PreemptedLoop> {
    let Shape::Tight { steps, .. } = *shape else {
        return count_overrun(tree, cpu_time).then(PreemptedLoop::default);
    };
    let code = probe.code();
    let known = KnownLoop::containing(&code)
        .filter(|known| known.matches(&code))
        .or_else(|| count_overrun(tree, cpu_time).then(|| KnownLoop { code, steps }.remember()))?;
    Some(PreemptedLoop { known: Some(known), memory: probe.memory() })
}

/// Returns whether this CPU time exceeds the allowance.
fn count_overrun(tree: &mut Tree, cpu_time: Duration) -> bool {
    let is_overrun = cpu_time >= allowance(tree);
    tree.spinning.overruns += u32::from(is_overrun);
    is_overrun
}
