//! Tells a slow recovery from a failed one, by running the seed again with more time.

use std::time::Duration;

use glomers_check::{FindingKind, Validity};

use super::SeedResult;
use crate::plan::Plan;
use crate::text::count;
use crate::verdict::Conclusion;

/// This outlasts the reconnection timeouts and the capped backoffs that libraries commonly have.
const LONG_RECOVERY: Duration = Duration::from_secs(90);

/// The same operations and faults with a longer recovery, if that is all that the run lacks.
pub(super) fn longer_plan(plan: &Plan, run: &Conclusion) -> Option<Plan> {
    let is_stuck = match (run.validity, &run.failure) {
        (Validity::Invalid, Some(failure)) => failure.kinds().all(|it| it == FindingKind::Recovery),
        (Validity::Unknown, _) => {
            run.all_findings().any(|it| it.kind() == Some(FindingKind::Recovery))
                || run.lacks_final_reads() && (plan.load.is_crash_test || plan.cluster.is_some())
        }
        _ => false,
    };
    let may_wait = plan.load.waits_for_recovery && run.facts.account.hits().next().is_some();
    (is_stuck && may_wait).then(|| {
        let mut plan = Plan { recovery: LONG_RECOVERY, ..plan.clone() };
        if !plan.liveness.is_zero() {
            plan.time_limit += LONG_RECOVERY.saturating_sub(plan.liveness);
            plan.liveness = plan.liveness.max(LONG_RECOVERY);
        }
        plan.load.waits_for_recovery = false;
        plan
    })
}

/// A line on the seeds that passed only with more time, if there are any.
pub(super) fn describe(results: &[SeedResult]) -> Option<String> {
    let mut slow = results.iter().filter(|run| run.recovered_slowly);
    let first = slow.next()?.seed;
    Some(format!(
        "In {}, such as seed {first}, the nodes recovered only when given {} s. To make that a \
         failure, set --recovery-time.\n",
        count(1 + slow.count() as u64, "seed"),
        LONG_RECOVERY.as_secs()
    ))
}
