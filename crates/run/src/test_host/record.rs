//! What a run records about its test program. Times count from the first operation.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use glomers_check::Operation;
use glomers_text::similarity::signature;
use glomers_workloads::test_program::case_name;
use glomers_workloads::test_program::completion::Requests;
use serde::{Deserialize, Serialize};

use super::assertion::Assertion;
use super::digest::TrafficDigest;
use super::traffic::CaseTraffic;

/// The executions of a test program in one run.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct TestRecord {
    pub cases: Vec<CaseRun>,
    pub history: Vec<Operation>,
    /// When the test wrote to a socket.
    pub(crate) writes: Vec<Duration>,
    /// When an experiment made it lose a request.
    pub losses: Vec<Duration>,
    pub digest: TrafficDigest,
    /// Whether an execution has printed TAP without a plan.
    pub is_unplanned: bool,
    /// The most processes that have crashed in one execution.
    pub crashes: u64,
}

/// One attempt of a case, or an execution as a whole.
#[derive(Debug, Clone, PartialEq)]
pub struct CaseRun {
    pub name: String,
    /// How many earlier attempts and cases of its execution have the same name.
    pub occurrence: usize,
    pub execution: Execution,
    /// The index of that execution's completion in the history.
    pub completion: u64,
    /// From its earliest possible start to its latest possible end.
    pub period: Range<Duration>,
    /// Whether other cases may have run for much of that period, so that its traffic may be theirs.
    pub is_shared: bool,
    /// When it probably ran, and no other case did. This is for aiming faults, and proves nothing.
    pub likely_period: Option<Range<Duration>>,
    pub traffic: CaseTraffic,
    /// The hashes of the entries that it has logged, if it has passed.
    pub log_entries: BTreeSet<u32>,
    /// Empty if it has passed.
    pub failures: Vec<CaseFailure>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Execution {
    /// Its position among those that were started.
    pub index: usize,
    pub start: Duration,
    /// Whether it ran after the recovery.
    pub is_final: bool,
}

/// One failure of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureId {
    /// The index of its execution's completion in the history.
    pub operation: u64,
    /// Its position among the failures of that execution.
    pub position: usize,
}

/// One failure of a case, as its runner has reported it.
#[derive(Debug, Clone, PartialEq)]
pub struct CaseFailure {
    pub id: FailureId,
    pub case: String,
    /// The beginning of its message, on one line.
    pub summary: String,
    /// Its whole message or else its summary, in a form that other checkouts have too.
    pub assertion: Assertion,
    /// Whether it ran after the recovery.
    pub is_final: bool,
    /// Its whole message. Empty if the runner gave none.
    pub text: String,
    /// Its latest possible time.
    pub at: Duration,
    /// The traffic of its case until then.
    pub traffic: CaseTraffic,
    /// Whether it followed all that traffic. Otherwise the case, or another one, went on after it.
    pub is_located: bool,
    /// Whether a fault or another execution may have preceded it.
    pub is_disturbed: bool,
    /// Whether a fault may have. Without one, no request has an excuse to fail.
    pub(crate) follows_fault: bool,
    /// Whether an earlier execution has failed.
    pub follows_failure: bool,
    /// Whether its case gets another try after the recovery.
    pub is_retried: bool,
    /// Whether its case never ended, or only waited until its runner gave up.
    pub is_unfinished: bool,
    /// Whether the case was still running long after the faults.
    pub hangs: bool,
    /// Whether it is the last failure of an execution in which a process has crashed.
    pub is_crash: bool,
    /// Whether the case was ended before its timeout, because of a busy poller.
    pub is_cut_short: bool,
}

impl TestRecord {
    /// All failures, in the order of their executions.
    pub fn failures(&self) -> impl DoubleEndedIterator<Item = &CaseFailure> {
        self.cases.iter().flat_map(|case| &case.failures)
    }

    /// The cases of the execution with this index, if the executions have not overlapped.
    pub fn cases_of(&self, execution: usize) -> &[CaseRun] {
        let index = |limit| self.cases.partition_point(|case| case.execution.index < limit);
        &self.cases[index(execution)..index(execution + 1)]
    }

    pub fn writes_before(&self, time: Duration) -> usize {
        self.writes.partition_point(|at| *at < time)
    }

    /// The times of the test's writes in a period.
    pub fn writes_in(&self, period: &Range<Duration>) -> &[Duration] {
        let first = self.writes_before(period.start);
        &self.writes[first..self.writes_before(period.end).max(first)]
    }
}

/// The named case that probably ran at this time.
pub fn likely_case(cases: &[CaseRun], time: Duration) -> Option<&CaseRun> {
    let is_running = |case: &&CaseRun| case.likely_period.iter().any(|it| it.contains(&time));
    cases.iter().rfind(is_running).filter(|case| case.is_named())
}

impl CaseRun {
    pub fn has_failed(&self) -> bool {
        !self.failures.is_empty()
    }

    /// Whether the test's runner has reported it.
    pub fn is_named(&self) -> bool {
        case_name::is_named(&self.name)
    }
}

impl CaseFailure {
    /// Whether a case has reported both from the same line of its source.
    pub fn is_of_same_assertion(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|failure| failure.assertion.position());
        own.is_some() && own == others && self.case == other.case
    }

    /// Whether it is the same failure of the same case, apart from its identifiers.
    pub fn is_like(&self, other: &Self) -> bool {
        (&self.case, self.is_final) == (&other.case, other.is_final)
            && signature(&self.summary) == signature(&other.summary)
    }

    pub fn has_failed_request(&self) -> bool {
        self.traffic.requests != Requests::Answered
    }

    /// Whether it has followed a failed request, and no later answer.
    pub fn ends_at_failed_request(&self) -> bool {
        self.follows_fault
            && self.traffic.requests == Requests::LastFailed
            && (self.is_located || !self.traffic.has_late_answer)
            && !(self.traffic.is_refused || self.hangs || self.is_cut_short)
    }

    /// Whether its message may be the report of a failed request. A case that ignores errors until
    /// its deadline has the same message whether or not it gets answers.
    pub fn may_be_honest(&self) -> bool {
        let traffic = &self.traffic;
        self.follows_fault
            && self.has_failed_request()
            && !(self.is_located && traffic.has_gone_on || traffic.is_refused || self.hangs)
            && !self.text.is_empty()
    }
}
