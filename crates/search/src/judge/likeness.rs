//! Compares two failures of a case, in one run or in a run and its experiment.

use glomers_run::test_host::CaseFailure;
use glomers_text::similarity::{pattern, signature};

use super::reasoning::Reaction;

/// `Same`, `Similar` or `Different`.
pub(super) fn likeness(own: &CaseFailure, other: &CaseFailure) -> Reaction {
    let has_recovered = own.traffic.is_refused && !other.traffic.is_refused;
    if has_recovered || pattern(&own.text) != pattern(&other.text) {
        Reaction::Different
    } else if signature(&own.text) == signature(&other.text) {
        Reaction::Same
    } else {
        Reaction::Similar
    }
}

/// Whether a case has the same failure again, after the same kind of traffic.
pub(super) fn is_recurrence(earlier: &CaseFailure, later: &CaseFailure) -> bool {
    earlier.is_like(later)
        && earlier.traffic.requests == later.traffic.requests
        && likeness(earlier, later) == Reaction::Same
}
