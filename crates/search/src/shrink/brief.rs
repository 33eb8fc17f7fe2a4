//! The first steps of a shrink, which leave the one stall or late message that a failure needs.

use glomers_check::{FindingKind, Operation};

use super::passes::PASSES;
use super::{PassCounts, Progress, Shrinker, Shrunk, TriedRun, try_plan};
use crate::executor::{ExecuteError, Executor};
use crate::judge::Policy;

/// Bisection ends soon, whereas `faults` could try each of hundreds.
const ORDER: [&str; 4] = ["concurrent faults", "last stalls", "halves", "faults"];

/// Removes faults until the runs have done `max_work`, or the executor is canceled. Returns the
/// smallest run so far, and the work done.
///
/// # Errors
/// If a node or a thread can't be started.
pub fn shrink_briefly(
    mut shrinker: Shrinker,
    max_work: u64,
    executor: &Executor<'_>,
    progress: &mut dyn FnMut(Progress),
) -> Result<(Shrunk, u64), ExecuteError> {
    let policy = Policy::of_replay(&shrinker.replay);
    let has_served = |run: &TriedRun| run.history.iter().any(Operation::is_ok);
    let must_serve = has_served(&shrinker.smallest.run);
    let run = |plan, executor: &Executor<'_>| {
        let mut run = try_plan(plan, policy, executor)?;
        // "The nodes never served a request" would suggest another kind of mistake.
        if must_serve && !has_served(&run) {
            run.failure.take_if(|it| it.kinds().any(|kind| kind == FindingKind::Recovery));
        }
        Ok(run)
    };
    let (before, mut passes) = (shrinker.smallest.scenario.size(), Vec::new());
    shrinker.smallest.needs_luck = Some(false);
    shrinker.max_work = max_work;
    for name in ORDER {
        let pass = PASSES.iter().find(|pass| pass.name == name).expect("the pass exists");
        let mut counts = PassCounts { name, tried: 0, kept: 0 };
        shrinker.run_pass(pass, &mut counts, progress, &mut |plans, see| {
            executor.for_each(plans, run, see)
        })?;
        passes.push(counts);
    }
    let Shrinker { smallest, replay, runs, work, .. } = shrinker;
    let after = smallest.scenario.size();
    Ok((Shrunk { replay, before, after, runs, passes, is_minimal: false }, work))
}
