//! Drops whole episodes from a run.
//!
//! Without an earlier episode, another node leads, and a recovery has other times. So the recorded
//! faults would miss, and the remaining episodes are aimed again instead.

use std::ops::Range;

use glomers_plan::Plan;

use super::{Progress, RunPlans, Shrinker};
use crate::executor::ExecuteError;

/// How many seeds each selection of episodes gets.
const SEEDS: u64 = 3;

impl Shrinker {
    /// Replaces the run by one with a single episode, or else with the fewest consecutive ones.
    pub(super) fn drop_episodes(
        &mut self,
        progress: &mut dyn FnMut(Progress),
        run_plans: &mut RunPlans<'_>,
    ) -> Result<(), ExecuteError> {
        let Some(test) = self.replay.origin() else { return Ok(()) };
        let count = test.episodes.list.len();
        let select = |range: Range<usize>, offset| {
            let mut plan = Plan { seed: test.seed.wrapping_add(offset), ..test.clone() };
            plan.episodes.list = test.episodes.list[range].to_vec();
            plan
        };
        let mut plans = Vec::new();
        for length in 1..count {
            for offset in 0..SEEDS {
                plans.extend(
                    (0..=count - length).map(|first| select(first..first + length, offset)),
                );
            }
        }
        if !plans.is_empty()
            && let Some(origin) = self.adopt_first_failure(plans, progress, run_plans)?
        {
            self.replay = self.replay.clone().with_origin(Some(origin));
        }
        Ok(())
    }
}
