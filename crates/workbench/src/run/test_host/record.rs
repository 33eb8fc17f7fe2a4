//! What a run records about its test program. Times count from the first operation.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use glomers_check::Operation;

use super::digest::TrafficDigest;
use super::traffic::CaseTraffic;
use crate::plan::cases::{CaseResult, FailureId, Reason, Ruling};
use crate::workloads::test_program::completion::Requests;

/// The executions of a test program in one run.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct TestRecord {
    pub(crate) cases: Vec<CaseRun>,
    /// The effects on the data that the judge has found, and no assertion has.
    pub(crate) unseen: Vec<CaseResult>,
    pub(crate) history: Vec<Operation>,
    /// When the test wrote to a socket.
    pub(crate) writes: Vec<Duration>,
    /// When an experiment made it lose a request.
    pub(crate) losses: Vec<Duration>,
    pub(crate) digest: TrafficDigest,
    /// Whether an execution has printed TAP without a plan.
    pub(crate) is_unplanned: bool,
    /// Whether the judge has added the rulings that take other runs.
    pub(crate) is_examined: bool,
}

/// One attempt of a case, or an execution as a whole.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CaseRun {
    pub(crate) name: String,
    /// How many earlier attempts and cases of its execution have the same name.
    pub(crate) occurrence: usize,
    pub(crate) execution: Execution,
    /// The index of that execution's completion in the history.
    pub(crate) completion: u64,
    /// From its earliest possible start to its latest possible end.
    pub(crate) period: Range<Duration>,
    /// Whether other cases may have run for much of that period, so that its traffic may be theirs.
    pub(crate) is_shared: bool,
    /// When it probably ran, and no other case did. This is for aiming faults, and proves nothing.
    pub(crate) likely_period: Option<Range<Duration>>,
    pub(crate) traffic: CaseTraffic,
    /// The hashes of the entries that it has logged, if it has passed.
    pub(crate) log_entries: BTreeSet<u32>,
    /// Empty if it has passed.
    pub(crate) failures: Vec<CaseFailure>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Execution {
    /// Its position among those that were started.
    pub(crate) index: usize,
    pub(crate) start: Duration,
    /// Whether it ran after the recovery.
    pub(crate) is_final: bool,
}

/// One failure of a case.
#[derive(Debug, Clone, PartialEq)]
pub struct CaseFailure {
    pub(crate) id: FailureId,
    pub(crate) result: CaseResult,
    /// Its whole message. Empty if the runner gave none.
    pub(crate) text: String,
    /// Its latest possible time.
    pub(crate) at: Duration,
    /// The traffic of its case until then.
    pub(crate) traffic: CaseTraffic,
    /// Whether it followed all that traffic. Otherwise the case, or another one, went on after it.
    pub(crate) is_located: bool,
    /// Whether a fault or another execution may have preceded it.
    pub(crate) is_disturbed: bool,
    /// Whether a fault may have. Without one, no request has an excuse to fail.
    pub(crate) follows_fault: bool,
    /// Whether an earlier execution has failed.
    pub(crate) follows_failure: bool,
    /// Whether its case gets another try after the recovery.
    pub(crate) is_retried: bool,
    /// Whether its case never ended, or only waited until its runner gave up.
    pub(crate) is_unfinished: bool,
    /// Whether the case was still running long after the faults.
    pub(crate) hangs: bool,
}

impl TestRecord {
    /// All failures, in the order of their executions.
    pub(crate) fn failures(&self) -> impl DoubleEndedIterator<Item = &CaseFailure> {
        self.cases.iter().flat_map(|case| &case.failures)
    }

    /// The cases of the execution with this index, if the executions have not overlapped.
    pub(crate) fn cases_of(&self, execution: usize) -> &[CaseRun] {
        let index = |limit| self.cases.partition_point(|case| case.execution.index < limit);
        &self.cases[index(execution)..index(execution + 1)]
    }

    pub(crate) fn apply(&mut self, rulings: &[Ruling]) {
        self.unseen.extend(rulings.iter().filter_map(Ruling::unseen));
        for failure in self.cases.iter_mut().flat_map(|case| &mut case.failures) {
            if let Some(ruling) = rulings.iter().find(|ruling| ruling.failure == failure.id) {
                ruling.apply_to(&mut failure.result);
            }
        }
    }

    pub(crate) fn writes_before(&self, time: Duration) -> usize {
        self.writes.partition_point(|at| *at < time)
    }

    /// The times of the test's writes in a period.
    pub(crate) fn writes_in(&self, period: &Range<Duration>) -> &[Duration] {
        let first = self.writes_before(period.start);
        &self.writes[first..self.writes_before(period.end).max(first)]
    }
}

/// The named case that probably ran at this time.
pub(crate) fn likely_case(cases: &[CaseRun], time: Duration) -> Option<&CaseRun> {
    let is_running = |case: &&CaseRun| case.likely_period.iter().any(|it| it.contains(&time));
    cases.iter().rfind(is_running).filter(|case| case.is_named())
}

impl CaseRun {
    pub(crate) fn has_failed(&self) -> bool {
        !self.failures.is_empty()
    }

    /// Whether the test's runner has reported it.
    pub(crate) fn is_named(&self) -> bool {
        CaseResult::is_name(&self.name)
    }
}

impl CaseFailure {
    /// Whether only experiments can decide it.
    pub(crate) fn is_open(&self) -> bool {
        self.result.reason == Reason::Open
    }

    pub(crate) fn has_failed_request(&self) -> bool {
        self.traffic.requests != Requests::Answered
    }

    /// Whether it has followed a failed request, and no later answer.
    pub(crate) fn ends_at_failed_request(&self) -> bool {
        self.follows_fault
            && self.traffic.requests == Requests::LastFailed
            && (self.is_located || !self.traffic.has_late_answer)
            && !(self.traffic.is_refused || self.hangs)
    }

    /// Whether its message may be the report of a failed request. A case that ignores errors until
    /// its deadline has the same message whether or not it gets answers.
    pub(crate) fn may_be_honest(&self) -> bool {
        let traffic = &self.traffic;
        self.follows_fault
            && self.has_failed_request()
            && !(self.is_located && traffic.has_gone_on || traffic.is_refused || self.hangs)
            && !self.text.is_empty()
    }
}
