//! Turns violated assertions into panics.

use glomers_protocol::NodeId;

use crate::Time;
use crate::assertions::agreement::{Agreements, Comparison};
use crate::assertions::report::Report;

/// Panics if a node's reports violate an assertion. `agreements` has the earlier reports of all
/// nodes.
#[track_caller]
pub(super) fn expect_no_violation(
    agreements: &mut Agreements,
    node: &NodeId,
    now: Time,
    reports: Vec<Report>,
) {
    for report in reports {
        match report {
            Report::Assertion(assertion) => {
                assert!(!assertion.is_violated(), "{node}: {assertion}");
            }
            Report::Same(report) => match agreements.compare(node, (now, 0), report) {
                Comparison::Agrees => {}
                Comparison::Differs(disagreement) => panic!("{disagreement}"),
                Comparison::Untracked => panic!("{node}: `assert_same!` has too many keys"),
            },
            Report::State(_) | Report::Unreadable(_) => {}
        }
    }
}
