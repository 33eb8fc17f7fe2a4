//! A shrink of a few seconds, which makes the report of a failure readable.

use glomers_check::{FindingKind, Operation};

use super::passes::PASSES;
use super::{PassCounts, Progress, Shrinker, Shrunk, TriedRun, try_plan};
use crate::executor::{ExecuteError, Executor};
use crate::search::controls::Choices;

/// These passes leave the nodes and the options as they are. The fault matters most.
const ORDER: [&str; 9] = [
    "last stalls",
    "halves",
    "finding",
    "bystanders",
    "random delays",
    "end",
    "faults",
    "operations",
    "faults",
];

/// Removes faults and operations, until the runs have done `max_work`.
///
/// # Errors
/// If the executor is canceled, or a node or a thread can't be started.
pub fn shrink_briefly(
    mut shrinker: Shrinker,
    max_work: u64,
    executor: &Executor<'_>,
    progress: &mut dyn FnMut(Progress),
) -> Result<Shrunk, ExecuteError> {
    let choices = shrinker.replay.origin().as_ref().map(Choices::of).unwrap_or_default();
    let has_served = |run: &TriedRun| run.history.iter().any(Operation::is_ok);
    let must_serve = has_served(&shrinker.smallest.run);
    let run = |plan, executor: &Executor<'_>| {
        let mut run = try_plan(plan, choices, executor)?;
        // "The nodes never served a request" would suggest another kind of mistake.
        if must_serve && !has_served(&run) {
            run.attempt.failure.take_if(|it| it.kinds().any(|kind| kind == FindingKind::Recovery));
        }
        Ok(run)
    };
    let (before, mut passes) = (shrinker.smallest.scenario.size(), Vec::new());
    (shrinker.work_left, shrinker.smallest.needs_luck) = (max_work, Some(false));
    for name in ORDER {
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
