//! Records and judges a seed in real time.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;
use glomers_run::CheckedPlan;
use glomers_search::executor::{ExecuteError, Executor};
use glomers_search::judge::{Run, judge_seed};
use glomers_search::sweep::campaign::RunJob;
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_world::{ClockKind, World};

use super::{Recording, UnstoredRun, record};

/// Runs a plan on processes, and returns the run that has its verdict.
///
/// A search's load may leave correct nodes with a backlog, so the judge may ask for a run with a
/// longer recovery. That takes minutes here. So `on_control` first gets the failure and the length
/// of that recovery, and nodes that had fallen silent get no such run: they had no backlog.
pub(crate) fn run(
    executor: &Executor<'_>,
    program: &NodeProgram,
    plan: &CheckedPlan,
    on_control: &dyn Fn(&str, Duration),
) -> Result<UnstoredRun, ExecuteError> {
    let (first, silence) = execute(executor, program, plan.clone())?;
    if silence >= plan.recovery / 2 {
        return Ok(UnstoredRun { seed: plan.seed, run: first });
    }

    let failure = first.conclusion.sentence.clone();
    let control = |plan: CheckedPlan| {
        on_control(&failure, plan.recovery);
        Ok(execute(executor, program, plan)?.0)
    };
    Ok(UnstoredRun { seed: plan.seed, run: judge_seed(first, &control)? })
}

/// Also returns for how long the nodes had been silent at their final operations.
fn execute(
    executor: &Executor<'_>,
    program: &NodeProgram,
    plan: CheckedPlan,
) -> Result<(Run<Recording>, Duration), ExecuteError> {
    let silence = Rc::new(Cell::new(Duration::ZERO));
    let recovered = Time::ZERO + plan.time_limit + plan.recovery;
    let run: RunJob<'_> = &mut |mut job, executor| {
        measure_silence(job.world(), recovered, Rc::clone(&silence));
        Ok(executor.run(job)?.conclusion)
    };
    let (conclusion, record) = record(program, &plan, ClockKind::Real, run, executor)?;
    Ok((Run { plan, conclusion, record }, silence.get()))
}

/// Keeps in `longest` the longest time without any message that ends after `since`.
fn measure_silence(world: &mut World, since: Time, longest: Rc<Cell<Duration>>) {
    let mut previous = Time::ZERO;
    world.watch(move |message| {
        if message.time >= since {
            longest.set(longest.get().max(message.time.since(previous)));
        }
        previous = message.time;
    });
}
