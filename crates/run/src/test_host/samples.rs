//! Cases for unit tests.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use glomers_workloads::test_program::completion::Requests;

use super::assertion::Assertion;
use super::record::{CaseFailure, CaseRun, Execution, FailureId};
use super::traffic::CaseTraffic;

/// A case of the first execution, all of whose requests were answered.
pub fn passed_case(name: &str, period: Range<Duration>) -> CaseRun {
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

/// A case that fails at its end, after a fault.
pub fn failed_case(name: &str, period: Range<Duration>) -> CaseRun {
    let failure = CaseFailure { at: period.end, ..failure(name, "wrong", Requests::SomeFailed) };
    CaseRun { failures: vec![failure], ..passed_case(name, period) }
}

/// The only failure of a case, after a fault.
pub fn failure(case: &str, message: &str, requests: Requests) -> CaseFailure {
    let CaseRun { traffic, .. } = passed_case(case, Duration::ZERO..Duration::ZERO);
    CaseFailure {
        id: FailureId { operation: 1, position: 0 },
        case: case.to_owned(),
        summary: message.to_owned(),
        assertion: Assertion::new(message, Path::new("/shop")),
        is_final: false,
        text: message.to_owned(),
        at: Duration::ZERO,
        traffic: CaseTraffic { requests, ..traffic },
        is_located: true,
        is_disturbed: true,
        follows_fault: true,
        follows_failure: false,
        is_retried: false,
        is_unfinished: false,
        hangs: false,
        is_crash: false,
        is_cut_short: false,
    }
}
