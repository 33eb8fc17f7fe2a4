//! The assertion that the nodes' tests of buggy servers share. Each includes this file as a module.

use glomers_workbench::{Outcome, Validity};

/// Asserts that the workload's checker found a violation of this kind, and that the verdict cites
/// the operations that prove it.
#[track_caller]
pub(crate) fn assert_caught(outcome: &Outcome, kind: &str) {
    assert_eq!(outcome.validity, Validity::Invalid, "{}", outcome.sentence);
    let failure = outcome.failure.as_ref().expect("an invalid run has a failure");
    assert!(failure.signs().contains(&format!("workload: {kind}")), "{kind} is not in: {failure}");
    let headline = outcome.headline.as_ref().expect("the verdict quotes a finding");
    assert!(!headline.operations.is_empty(), "no operation is cited: {}", headline.sentence);
}
