//! Shorter versions of the test that found a failure, in which to look for the failure again.

use std::time::Duration;

use glomers_check::AvailabilityGoal;
use glomers_plan::Plan;
use glomers_verdict::Failure;

/// A version of `test` whose faults and operations last for `time_limit` at most.
///
/// It has no limits on metrics and no calm period, which correct nodes might miss in a short run.
/// So there is none for a failure that is about those, nor for a planned run.
pub(crate) fn shortened(test: &Plan, time_limit: Duration, failure: &Failure) -> Option<Plan> {
    let is_planned = test.load.is_planned || !test.episodes.is_empty();
    (!failure.needs_whole_run() && !is_planned).then(|| Plan {
        time_limit: time_limit.min(test.time_limit.saturating_sub(test.liveness)),
        liveness: Duration::ZERO,
        availability: AvailabilityGoal::None,
        expectations: Vec::new(),
        ..test.clone()
    })
}

/// The test with each of the `count` seeds after its own. Its own seed is known to fail.
pub(crate) fn later_seeds(test: &Plan, count: u64) -> impl Iterator<Item = Plan> {
    (1..=count).map(|offset| Plan { seed: test.seed.wrapping_add(offset), ..test.clone() })
}
