//! The first steps of a shrink, which leave the one stall or late message that a failure needs.

use glomers_check::{FindingKind, Operation};

use super::passes::PASSES;
use super::{PassCounts, Progress, Shrinker, Shrunk, TriedRun, try_plan};
use crate::executor::{ExecuteError, Executor};
use crate::search::judge::Policy;

/// Each pass may go on until all runs have done this much work. Bisection ends soon, whereas
/// `faults` could try each of hundreds.
const ORDER: [(&str, u64); 4] = [
    ("concurrent faults", FOR_BISECTION),
    ("last stalls", FOR_BISECTION),
    ("halves", FOR_BISECTION),
    ("faults", FOR_THE_REST),
];
const FOR_BISECTION: u64 = 450_000;
const FOR_THE_REST: u64 = 90_000;

/// Removes faults, within a budget of work.
///
/// # Errors
/// If the executor is canceled, or a node or a thread can't be started.
pub fn shrink_briefly(
    mut shrinker: Shrinker,
    executor: &Executor<'_>,
    progress: &mut dyn FnMut(Progress),
) -> Result<Shrunk, ExecuteError> {
    let policy = Policy::of_replay(&shrinker.replay);
    let has_served = |run: &TriedRun| run.history.iter().any(Operation::is_ok);
    let must_serve = has_served(&shrinker.smallest.run);
    let run = |plan, executor: &Executor<'_>| {
        let mut run = try_plan(plan, policy, executor)?;
        // "The nodes never served a request" would suggest another kind of mistake.
        if must_serve && !has_served(&run) {
            run.attempt.failure.take_if(|it| it.kinds().any(|kind| kind == FindingKind::Recovery));
        }
        Ok(run)
    };
    let (before, mut passes) = (shrinker.smallest.scenario.size(), Vec::new());
    shrinker.smallest.needs_luck = Some(false);
    for (name, max_work) in ORDER {
        shrinker.max_work = max_work;
        let pass = PASSES.iter().find(|pass| pass.name == name).expect("the pass exists");
        let mut counts = PassCounts { name, tried: 0, kept: 0 };
        shrinker.run_pass(pass, &mut counts, progress, &mut |plans, see| {
            executor.for_each(plans, run, see)
        })?;
        passes.push(counts);
    }
    executor.check()?;
    let Shrinker { smallest, replay, runs, .. } = shrinker;
    Ok(Shrunk { replay, before, after: smallest.scenario.size(), runs, passes, is_minimal: false })
}
