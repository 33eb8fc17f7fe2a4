//! The steps of a shrink that change the seed instead of the run.

use std::ops::ControlFlow;
use std::time::Duration;

use glomers_plan::Plan;
use glomers_run::replay::Replay;

use super::scenario::Scenario;
use super::{Progress, RunPlans, Shrinker, Smallest, TriedRun};
use crate::executor::ExecuteError;
use crate::shorter::{later_seeds, shortened};

/// How many seeds try to fail in half the time. Shrinking a late failure takes hundreds of runs.
const EARLIER_SEEDS: u64 = 30;
/// A failure before this time is early enough.
const EARLY: Duration = Duration::from_secs(2);
/// A small run that fails with this many other seeds is taken to fail with any.
const LUCK_SEEDS: u64 = 2;

impl Shrinker {
    /// Replaces a large run by one of the same test that fails sooner. In a long run, each removal
    /// changes everything that follows, so few removals keep the failure.
    pub(super) fn find_earlier_failure(
        &mut self,
        progress: &mut dyn FnMut(Progress),
        run_plans: &mut RunPlans<'_>,
    ) -> Result<(), ExecuteError> {
        let mut seeds_used = 0;
        while let Some(mut test) = self.half_as_long() {
            test.seed = test.seed.wrapping_add(seeds_used);
            seeds_used += EARLIER_SEEDS;
            let seeds = later_seeds(&test, EARLIER_SEEDS).collect();
            if self.adopt_first_failure(seeds, progress, run_plans)?.is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Continues with the first of these random tests that shows the failure, and returns that.
    pub(super) fn adopt_first_failure(
        &mut self,
        tests: Vec<Plan>,
        progress: &mut dyn FnMut(Progress),
        run_plans: &mut RunPlans<'_>,
    ) -> Result<Option<Plan>, ExecuteError> {
        let found = self.first_run(tests, true, progress, run_plans)?;
        let Some((test, TriedRun { history, faults: Some(faults), .. })) = found else {
            return Ok(None);
        };
        let scenario = Scenario::of(Replay::of_run(&test, &history, &faults).checked());
        let replayed = self.first_run(vec![scenario.to_plan()], true, progress, run_plans)?;
        let Some((_, run)) = replayed else { return Ok(None) };
        self.adopt(scenario, run);
        Ok(Some(test))
    }

    /// The test that found the failure, with half the time that the smallest run needs to fail.
    fn half_as_long(&self) -> Option<Plan> {
        let Smallest { scenario, run, .. } = &self.smallest;
        let last_named = scenario.with_only(&run.suspects.named).operations.pop();
        let failed_at = last_named.map_or(scenario.last_event(), |operation| operation.at);
        if scenario.is_small() || failed_at < EARLY || run.faults.is_none() {
            return None;
        }
        shortened(&self.replay.origin()?, failed_at / 2, self.expected.failure()?)
    }

    /// Finds out, once the run is small, whether trying each change with several seeds can help.
    pub(super) fn test_luck(
        &mut self,
        progress: &mut dyn FnMut(Progress),
        run_plans: &mut RunPlans<'_>,
    ) -> Result<(), ExecuteError> {
        if self.smallest.needs_luck.is_none() && self.smallest.scenario.is_small() {
            let seeds = later_seeds(self.replay.plan(), LUCK_SEEDS).collect();
            let miss = self.first_run(seeds, false, progress, run_plans)?;
            self.smallest.needs_luck = Some(miss.is_some());
        }
        Ok(())
    }

    /// The first plan that does or does not show the failure, as `shows_failure` says.
    fn first_run(
        &mut self,
        mut plans: Vec<Plan>,
        shows_failure: bool,
        progress: &mut dyn FnMut(Progress),
        run_plans: &mut RunPlans<'_>,
    ) -> Result<Option<(Plan, TriedRun)>, ExecuteError> {
        if self.is_stopped {
            return Ok(None);
        }
        // Most of the remaining runs are for the passes.
        let allowed = self.max_runs.saturating_sub(self.runs) / 3;
        plans.truncate(usize::try_from(allowed).unwrap_or(usize::MAX));
        let (size, runs_before, mut found) = (self.smallest.scenario.size(), self.runs, None);
        progress(Progress { size, runs: self.runs });
        let ended = run_plans(&mut plans.iter().cloned(), &mut |run| {
            self.runs += 1;
            progress(Progress { size, runs: self.runs });
            if run.fails_like(&self.expected) != shows_failure {
                return ControlFlow::Continue(());
            }
            found = Some(run);
            ControlFlow::Break(())
        });
        match ended {
            Err(ExecuteError::Canceled) => self.is_stopped = true,
            ended => ended?,
        }
        Ok(found.map(|run| (plans.swap_remove((self.runs - runs_before - 1) as usize), run)))
    }
}
