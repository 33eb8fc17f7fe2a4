//! Cases for unit tests.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use super::record::{CaseRun, Execution};
use super::traffic::CaseTraffic;
use crate::workloads::test_program::completion::Requests;

/// A case of the first execution, all of whose requests were answered.
pub(crate) fn passed_case(name: &str, period: Range<Duration>) -> CaseRun {
    CaseRun {
        name: name.to_owned(),
        occurrence: 0,
        execution: Execution { index: 0, start: Duration::ZERO, is_final: false },
        completion: 1,
        likely_period: Some(period.clone()),
        period,
        is_shared: false,
        traffic: CaseTraffic {
            errors: BTreeSet::new(),
            requests: Requests::Answered,
            streaks: Vec::new(),
            has_late_answer: false,
            has_slept: false,
            has_polled: false,
            has_gone_on: false,
            is_refused: false,
        },
        log_entries: BTreeSet::new(),
        failures: Vec::new(),
    }
}
