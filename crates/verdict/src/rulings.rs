//! The rulings on a test's failures that need no other run, and the acceptance of any ruling.
//!
//! A run only reports its failures. Those that this module leaves open go to the experiments of
//! `glomers_search::judge`. Nothing else makes a [`Ruling`].

use std::collections::BTreeSet;
use std::slice;

use glomers_plan::Plan;
use glomers_plan::cluster_file::definition::TestOptions;
use glomers_run::test_host::CaseFailure;
use glomers_workloads::test_program::case_name;

use crate::cases::acceptance::{self, Tracing};
use crate::cases::{CaseResult, CaseVerdict, Cause, Reason, Ruling};

/// One ruling for each failure of an execution.
pub(crate) fn rule_without_runs(plan: &Plan, failures: &[CaseFailure]) -> Vec<Ruling> {
    let options = plan.test_options();
    let mut decided = Vec::new();
    for failure in failures {
        let reason = if !failure.is_disturbed {
            Reason::Flaky
        } else if plan.test_rules.is_lenient {
            in_sweep(failure, &options)
        } else {
            in_single_run(failure, &options)
        };
        let ruling = Ruling::new(failure.id, reason.unless_crashed(failure));
        decided.push((CaseResult::of_failure(failure), ruling));
    }
    with_acceptance(plan, decided)
}

/// Whether only experiments can decide a failure.
pub fn is_open(plan: &Plan, failure: &CaseFailure) -> bool {
    rule_without_runs(plan, slice::from_ref(failure)).iter().any(|it| it.reason == Reason::Open)
}

fn in_sweep(failure: &CaseFailure, options: &TestOptions) -> Reason {
    // A failed execution may have left the data that the check rejects.
    let may_see_leftovers = failure.follows_failure && !options.allows_failure;
    if failure.case == case_name::CHECK && !may_see_leftovers {
        return Reason::AfterRecovery;
    }

    let gets_another_try = failure.is_retried && failure.has_failed_request();
    let is_interrupted = !failure.is_final && failure.ends_at_failed_request();
    if gets_another_try || is_interrupted { Reason::FailedRequest } else { Reason::Open }
}

/// No experiments follow, so any failed request explains a failure that the user allows.
fn in_single_run(failure: &CaseFailure, options: &TestOptions) -> Reason {
    if !options.allows_failure {
        Reason::MustPass
    } else if failure.case == case_name::CHECK {
        Reason::AfterRecovery
    } else if !failure.has_failed_request() {
        Reason::Open
    } else if failure.is_final {
        Reason::AfterRecovery
    } else {
        Reason::FailedRequest
    }
}

/// Changes the rulings on the failures that the user has accepted. As in a sweep's rows, what else
/// a request makes a case report is a consequence of the first failure.
pub fn with_acceptance(plan: &Plan, decided: Vec<(CaseResult, Ruling)>) -> Vec<Ruling> {
    let options = plan.test_options();
    let mut accepted_origins = BTreeSet::new();
    let mut rulings = Vec::new();
    for (mut result, ruling) in decided {
        ruling.apply_to(&mut result);
        let origin = (result.case.clone(), result.cause.clone());

        let (verdict, tracing) = match (ruling.reason, plan.test_rules.is_lenient) {
            // Its experiments may yet prove it wrong, or find a cause that is not accepted.
            (Reason::Open, true) => (CaseVerdict::Wrong, Tracing::Pending),
            (reason, true) => (reason.verdict(), Tracing::Done),
            // No experiment has proven it wrong.
            (Reason::MustPass, false) => (CaseVerdict::Review, Tracing::Unreliable),
            (reason, false) => (reason.verdict(), Tracing::Unreliable),
        };
        let is_covered = acceptance::apply_all(&options, &mut result, verdict, tracing);

        if is_covered || accepted_origins.contains(&origin) {
            if matches!(ruling.cause, Some(Cause::Request(_))) {
                accepted_origins.insert(origin);
            }
            rulings.push(Ruling { reason: Reason::Accepted, flaw: None, ..ruling });
        } else {
            rulings.push(Ruling { reason: result.reason, cause: result.cause, ..ruling });
        }
    }
    rulings
}

#[cfg(test)]
mod tests;
