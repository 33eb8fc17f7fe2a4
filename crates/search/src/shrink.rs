//! Makes a failed run smaller, as long as it fails in the same way.
//!
//! A run is the list of its choices: operations, faults, nodes, clients, latencies, times. A
//! [`Shrinker`] removes and simplifies choices, runs the result, and keeps every change that still
//! fails with the same [`Failure`]. There is one pass for each kind of choice, and the passes
//! repeat until none makes progress. Shrinking terminates because no pass adds a choice and no run
//! is tried twice. The passes are:
//!
//! - Drop whole `episodes`, if a sweep has planned some.
//! - Keep only the stalls and late messages that overlap the finding's operations, and bisect them.
//! - Keep only the operations that the finding cites. If that is not enough and the failure is
//!   late, run shorter versions of the test with other seeds, and continue with an earlier failure
//!   of the same kind.
//! - Give the servers the defaults of their varied settings.
//! - Remove operations, faults, nodes, clients, options and parts of transactions: in random
//!   samples, and in halves, quarters and single items (Zeller and Hildebrandt's ddmin, 2002).
//! - Give each gap between two events the shortest round length that still fails.
//! - Keep only the delays that matter.
//!
//! - `brief`: only the first steps, within a budget;
//! - `scenario`: the run as its choices, and the edits;
//! - `passes`: the changes to try, and their order;
//! - `seeds`: runs with other seeds, which find an earlier failure or show that seeds don't matter;
//! - `trials`: a lazy iterator over the runs that a pass needs;
//! - `tried`: the outcome of a run, and the operations involved in its failure.

pub mod brief;
mod episodes;
mod passes;
mod scenario;
mod seeds;
mod trials;
mod tried;

use std::cell::Cell;
use std::fmt;
use std::ops::ControlFlow;

use glomers_plan::Plan;
use glomers_run::CheckedPlan;
use glomers_run::replay::Replay;
use glomers_verdict::Failure;

use self::passes::{FIRST_PASSES, PASSES, Pass, Position};
use self::scenario::Scenario;
use self::trials::{Trials, Tried};
pub use self::tried::TriedRun;
use crate::executor::{ExecuteError, Executor, Finished, Job};
use crate::judge::{Policy, Run, judge};

/// The default limit on the number of runs.
pub const DEFAULT_MAX_RUNS: u64 = 5_000;

/// How large a run is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size {
    /// Nodes.
    pub nodes: usize,
    /// Operations before the final ones.
    pub operations: usize,
    /// Faults.
    pub faults: usize,
}

impl Size {
    /// The size of a replay.
    pub fn of(replay: &Replay) -> Self {
        Scenario::of(replay.checked()).size()
    }
}

impl fmt::Display for Size {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { nodes, operations, faults } = *self;
        let count = |number: usize, word| glomers_text::count(number as u64, word);
        write!(
            formatter,
            "{}, {}, {}",
            count(operations, "operation"),
            count(faults, "fault"),
            count(nodes, "node")
        )
    }
}

/// The statistics of one pass, over all rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PassCounts {
    /// What it makes smaller.
    pub name: &'static str,
    /// How many changes it tried.
    pub tried: u64,
    /// How many of them were kept.
    pub kept: u64,
}

/// The progress of a shrink.
#[derive(Debug, Clone, Copy)]
pub struct Progress {
    /// How large the smallest failing run is.
    pub size: Size,
    /// How many runs there were.
    pub runs: u64,
}

/// The outcome of a shrink.
#[derive(Debug, Clone)]
pub struct Shrunk {
    /// The smallest run that fails in the same way.
    pub replay: Replay,
    /// The size of the original run.
    pub before: Size,
    /// The size of the shrunk run.
    pub after: Size,
    /// How many runs it took.
    pub runs: u64,
    /// What each pass did.
    pub passes: Vec<PassCounts>,
    /// Whether shrinking ended because nothing more could be removed, and not because of a limit.
    pub is_minimal: bool,
}

/// The replay of the run to be shrunk did not fail in the same way.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the replay does not reproduce the failure ({expected}): {}. The nodes depend on something \
     that virtual time does not control.",
    match found {
        Some(found) => format!("it fails with {found} instead"),
        None => "it does not fail".to_owned(),
    }
)]
pub struct NotRepeated {
    expected: Failure,
    found: Option<Failure>,
}

/// Runs plans, and passes their outcomes in order to a function, until that breaks.
type RunPlans<'a> = dyn FnMut(
        &mut dyn Iterator<Item = Plan>,
        &mut dyn FnMut(TriedRun) -> ControlFlow<()>,
    ) -> Result<(), ExecuteError>
    + 'a;

/// The smallest run so far.
struct Smallest {
    scenario: Scenario,
    run: TriedRun,
    /// Whether the failure depends on the seed, once that has been tested.
    needs_luck: Option<bool>,
}

/// The search for the smallest run that fails like a given one.
pub struct Shrinker {
    smallest: Smallest,
    /// The replay of `smallest`.
    replay: Replay,
    /// How the first run failed.
    expected: TriedRun,
    runs: u64,
    max_runs: u64,
    work: u64,
    max_work: u64,
    tried: Tried,
    is_stopped: bool,
}

impl Shrinker {
    /// Prepares to shrink `replay` in at most `max_runs` runs. `first` is the outcome of `replay`,
    /// and counts as one of them.
    ///
    /// # Errors
    /// If `first` does not fail with `failure`.
    pub fn new(
        first: TriedRun,
        replay: &Replay,
        failure: &Failure,
        max_runs: u64,
    ) -> Result<Self, NotRepeated> {
        if !first.failure().is_some_and(|found| failure.is_shown_by(found)) {
            return Err(NotRepeated { expected: failure.clone(), found: first.failure });
        }
        Ok(Self {
            expected: TriedRun {
                is_inconclusive: first.is_inconclusive,
                broken_levels: first.broken_levels.clone(),
                failure: Some(failure.clone()),
                ..TriedRun::default()
            },
            smallest: Smallest {
                scenario: Scenario::of(replay.checked()),
                run: first,
                needs_luck: replay.is_planned().then_some(false),
            },
            replay: replay.clone(),
            runs: 1,
            max_runs,
            work: 0,
            max_work: u64::MAX,
            tried: Tried::default(),
            is_stopped: false,
        })
    }

    /// Returns the smallest run and its outcome. On several threads, later changes are tried
    /// speculatively, and the result is the same. If the executor is canceled, the result is the
    /// smallest run so far.
    ///
    /// # Errors
    /// If a node or a thread can't be started.
    pub fn run(
        self,
        executor: &Executor<'_>,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<(Shrunk, TriedRun), ExecuteError> {
        let policy = Policy::of_replay(&self.replay);
        let run = |plan, executor: &Executor<'_>| try_plan(plan, policy, executor);
        self.run_with(progress, &mut |plans, see| executor.for_each(plans, run, see))
    }

    fn run_with(
        mut self,
        progress: &mut dyn FnMut(Progress),
        run_plans: &mut RunPlans<'_>,
    ) -> Result<(Shrunk, TriedRun), ExecuteError> {
        let before = self.smallest.scenario.size();
        let mut passes: Vec<PassCounts> =
            PASSES.iter().map(|pass| PassCounts { name: pass.name, tried: 0, kept: 0 }).collect();
        self.drop_episodes(progress, run_plans)?;
        // These often leave so little that there is no need for an earlier failure.
        for (pass, counts) in PASSES.iter().zip(&mut passes).take(FIRST_PASSES) {
            self.run_pass(pass, counts, progress, run_plans)?;
        }
        self.find_earlier_failure(progress, run_plans)?;
        // The times of a planned fault are those of its request, and an outage needs its length.
        let is_planned = self.replay.is_planned();
        loop {
            let kept_before: u64 = passes.iter().map(|pass| pass.kept).sum();
            for (index, (pass, counts)) in PASSES.iter().zip(&mut passes).enumerate() {
                if is_planned && !matches!(pass.name, "faults" | "operations") {
                    continue;
                }
                if index >= FIRST_PASSES && pass.seeds > 1 {
                    self.test_luck(progress, run_plans)?;
                }
                self.run_pass(pass, counts, progress, run_plans)?;
            }
            if passes.iter().map(|pass| pass.kept).sum::<u64>() == kept_before || self.is_stopped {
                break;
            }
        }
        let Self { smallest, replay, runs, is_stopped, .. } = self;
        let after = smallest.scenario.size();
        Ok((Shrunk { replay, before, after, runs, passes, is_minimal: !is_stopped }, smallest.run))
    }

    /// Tries the changes of a pass, and keeps each after which the run still fails in the same way.
    fn run_pass(
        &mut self,
        pass: &Pass,
        counts: &mut PassCounts,
        progress: &mut dyn FnMut(Progress),
        run_plans: &mut RunPlans<'_>,
    ) -> Result<(), ExecuteError> {
        let mut position = Position::default();
        while !self.is_stopped && self.work < self.max_work {
            let mut trials = Trials::new(pass, &self.smallest, &self.tried, position);
            let (runs_before, size) = (self.runs, self.smallest.scenario.size());
            let runs_left =
                usize::try_from(self.max_runs.saturating_sub(runs_before)).unwrap_or(usize::MAX);
            let mut found = None;
            progress(Progress { size, runs: self.runs });
            let ended = run_plans(&mut trials.by_ref().take(runs_left), &mut |run| {
                self.runs += 1;
                self.work += run.work;
                if run.fails_like(&self.expected) {
                    found = Some(run);
                    return ControlFlow::Break(());
                }
                progress(Progress { size, runs: self.runs });
                if self.work >= self.max_work {
                    ControlFlow::Break(())
                } else {
                    ControlFlow::Continue(())
                }
            });
            self.is_stopped = match ended {
                Ok(()) => found.is_none() && trials.next().is_some(),
                Err(ExecuteError::Canceled) => true,
                Err(error) => return Err(error),
            };
            let runs = self.runs - runs_before;
            let changes = trials.into_tried(runs);
            counts.tried += changes.len() as u64;
            self.tried.extend(&changes);
            let (Some(run), Some(change)) = (found, changes.last()) else { break };
            let scenario = change.apply(pass, &self.smallest, runs - 1);
            self.adopt(scenario, run);
            position = change.after.after_success();
            counts.kept += 1;
        }
        Ok(())
    }

    /// Makes a run the smallest one.
    fn adopt(&mut self, scenario: Scenario, run: TriedRun) {
        let replay = Replay::new(scenario.to_plan()).expect("the plan has just run");
        self.replay = replay.with_origin_of(&self.replay);
        (self.smallest.scenario, self.smallest.run) = (scenario, run);
    }
}

/// Runs one plan of a shrink. It has no failure if the judge excuses it, so that a lost value does
/// not shrink to a late one.
pub fn try_plan(
    plan: Plan,
    policy: Policy,
    executor: &Executor<'_>,
) -> Result<TriedRun, ExecuteError> {
    let plan = CheckedPlan::new(plan)?;
    let Finished { conclusion, history } = executor.run(Job::new(&plan).with_history())?;
    let work = Cell::new(conclusion.facts.account.work);
    let execute = |plan| {
        let control = Run::execute(plan, executor)?;
        work.update(|work| work + control.conclusion.facts.account.work);
        Ok(control)
    };
    // The run must fail by itself, since it may become the result.
    let run = Run { plan, conclusion, record: () };
    let run = judge(run, policy.for_one_run(), &execute)?.into_run();
    let is_excused = run.conclusion.failure.is_some()
        && judge(run.clone(), policy, &execute)?.run().conclusion.failure.is_none();
    let run = if is_excused {
        TriedRun::default()
    } else {
        TriedRun::new(&run.plan, run.conclusion, &history)
    };
    Ok(TriedRun { work: work.get(), ..run })
}

#[cfg(test)]
mod tests;
