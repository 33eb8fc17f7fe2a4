//! Whether a run tested enough for its verdict to count in a sweep, a shrink or a regression test.
//!
//! A seed may choose a short test in which the only client waits for a dead node. Correct nodes
//! look broken in such a run, and broken ones look correct.

use glomers_check::{Finding, FindingKind, Validity};

use crate::facts::Policy;
use crate::results::Results;
use crate::successes::{Attempts, ENOUGH};

/// A function that never succeeded is called broken only if bad luck is less likely than this. That
/// is far stricter than for a single run, because a sweep has thousands of seeds.
const UNLIKELY: f64 = 1e-9;

/// How much a run tested. It is decided together with the verdict, and searches only read it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sufficiency {
    /// The verdict does not come from a lack of operations.
    Sufficient,
    /// Too few operations were tried, or succeeded, for the verdict to mean anything.
    TooFewOperations,
    /// The only problem is that a function never succeeded, which the faults may explain. A
    /// function that never works fails in every seed, so a sweep still notices it.
    StarvedByFaults,
}

impl Sufficiency {
    pub(crate) fn of(results: &Results) -> Self {
        let Results { validity, counts, attempts, facts, .. } = results;
        // Without a fault, correct nodes reply from the first operation on.
        let has_faults = !facts.account.faults.is_empty();
        let headline =
            results.findings.iter().chain(&results.doubts).next().and_then(Finding::kind);
        let failure = match validity {
            Validity::Invalid => Some(&results.failure),
            _ => results.excused.as_ref(),
        };
        let is_too_short = match (validity, failure) {
            // One execution of a test program makes many requests.
            _ if facts.policy == Policy::Test => headline == Some(FindingKind::NothingSucceeded),
            (Validity::Valid, _) => is_scarce(counts.ok, counts.invoked),
            // A limit of virtual time is not a lack of operations, however short the run is.
            (_, Some(failure)) => {
                has_faults && failure.kinds().eq([FindingKind::Stats]) && was_hardly_tried(attempts)
            }
            (_, None) => {
                counts.invoked < ENOUGH
                    || was_hardly_tried(attempts)
                    || headline == Some(FindingKind::Recovery)
                    || (has_faults && headline == Some(FindingKind::MostlyRefused))
            }
        };
        // Further doubts don't matter: without that function, a checker may have nothing to check.
        let is_starved = has_faults
            && headline == Some(FindingKind::Stats)
            && results.excused.is_none()
            && results.findings.iter().all(|finding| finding.is(FindingKind::Stats))
            && (*validity == Validity::Unknown || may_be_bad_luck(attempts));
        match (is_too_short, is_starved) {
            (true, _) => Self::TooFewOperations,
            (false, true) => Self::StarvedByFaults,
            (false, false) => Self::Sufficient,
        }
    }
}

/// Whether `ok` successes out of `invoked` operations are too few to call a run valid. If all
/// succeeded, the user's options made the run that short: a seed always chooses more operations.
fn is_scarce(ok: u64, invoked: u64) -> bool {
    ok < ENOUGH && ok < invoked
}

/// Whether some functions never succeeded, and each of them was tried only a few times.
fn was_hardly_tried(Attempts { futile, .. }: &Attempts) -> bool {
    !futile.is_empty() && futile.iter().all(|count| *count < ENOUGH)
}

/// Whether the other functions succeeded so rarely that chance may explain those that never did.
fn may_be_bad_luck(Attempts { futile, others, ok }: &Attempts) -> bool {
    let failure_rate = 1.0 - *ok as f64 / *others as f64;
    let is_likely = |count: &u64| failure_rate.powf(*count as f64) >= UNLIKELY;
    *ok > 0 && !futile.is_empty() && futile.iter().all(is_likely)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_of_one_function_count_only_if_the_others_mostly_succeed() {
        let judge =
            |ok, writes| may_be_bad_luck(&Attempts { futile: vec![writes], others: 267, ok });
        assert!(judge(33, 40), "the followers of a correct cluster may refuse most requests");
        assert!(!judge(33, 400));
        assert!(!judge(240, 10));
        assert!(!judge(0, 40), "nothing works");
    }

    #[test]
    fn a_short_run_counts_if_every_operation_succeeded() {
        assert!(!is_scarce(4, 4) && !is_scarce(10, 30));
        assert!(is_scarce(4, 9));
    }

    #[test]
    fn a_function_is_hardly_tried_if_none_that_failed_was_tried_often() {
        let judge = |futile| was_hardly_tried(&Attempts { futile, others: 90, ok: 90 });
        assert_eq!([vec![9], vec![9, 10], vec![]].map(judge), [true, false, false]);
    }
}
