//! What the test has seen of the operation that a fault has met.

use std::time::Duration;

use glomers_data::Gap;
use glomers_protocol::NodeId;
use glomers_run::account::Account;
use glomers_run::test_host::CaseRun;
use glomers_verdict::rulings::is_open;
use glomers_wire::name;
use glomers_wire::status::Status;

use super::FaultedRun;
use super::operation::{Layout, Operation, Step, Steps};

/// An operation, in the runs with and without the fault.
pub(super) struct Encounter<'a> {
    pub(super) case: &'a CaseRun,
    pub(super) usual: Steps<'a>,
    pub(super) actual: Steps<'a>,
    pub(super) operation: Operation,
    /// When the fault began.
    pub(super) start: Duration,
}

/// What the test may assume about the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Answer {
    /// The operation has taken effect.
    Acknowledged,
    /// A direct call has failed, and its case has gone on and failed later. Either a library has
    /// hidden the error, or the case reports it late.
    MaybeHidden,
    /// It may or may not have taken effect.
    Failed,
}

/// The case that ran at this time, or else the last one before it.
pub(super) fn case_at(account: &Account, time: Duration) -> Option<&CaseRun> {
    let cases = account.test.cases.iter().filter(|case| case.period.start <= time);
    let cases = cases.filter(|case| !case.execution.is_final);
    cases.max_by_key(|case| (case.period.end.min(time), case.has_failed(), !case.is_shared))
}

impl Encounter<'_> {
    /// The operation's first request.
    pub(super) fn request(&self) -> &Step<'_> {
        &self.usual.all[self.operation.usual.start]
    }

    /// Its requests under the fault, with their retries.
    pub(super) fn attempts(&self) -> &[Step<'_>] {
        let end = self.operation.actual_end;
        &self.actual.all[self.operation.usual.start.min(end)..end]
    }

    /// Whether the test has sent it straight to one of these stores, as a library does.
    pub(super) fn is_direct(&self, stores: &[NodeId]) -> bool {
        let request = &self.request().exchange.request;
        stores.contains(&request.dest) && !name::is_route(&request.name)
    }

    /// Whether a store has synced a write before the reply, in the run without the fault. Such an
    /// operation may leave no change, if it undoes that write or if the record expires.
    pub(super) fn has_commit(&self, usual_run: &Account) -> bool {
        let period = self.request().at()..self.request().replied_at().unwrap_or_default();
        usual_run.exchanges.iter().filter_map(|it| it.synced_at).any(|at| period.contains(&at))
    }

    /// Whether the fault has cost any attempt its usual reply.
    pub(super) fn is_disturbed(&self) -> bool {
        !self.attempts().iter().all(|attempt| self.has_usual_status(attempt))
    }

    /// Whether each attempt has had exactly the bytes of a request without the fault.
    pub(super) fn has_usual_requests(&self) -> bool {
        let usual = &self.usual.all[..self.operation.usual.end];
        let is_usual =
            |step: &Step<'_>| usual.iter().any(|it| it.exchange.digest == step.exchange.digest);
        self.attempts().iter().all(is_usual)
    }

    /// Why the test can't be held after the operation and nothing else, if it can't.
    pub(super) fn obstacle(&self, layout: Layout, stores: &[NodeId]) -> Option<Gap> {
        let has_reply = self.attempts().last().is_some_and(|it| it.exchange.status().is_some());
        if layout == Layout::Embedded && !has_reply {
            return Some(Gap::TestWentOn);
        }
        self.has_other_work(self.is_direct(stores)).then_some(Gap::OtherWork)
    }

    /// Whether the test has sent a new write among its retries. The threads of a library, or those
    /// of a concurrent test, go on while one of them retries.
    fn has_other_work(&self, is_direct: bool) -> bool {
        let is_concurrent = self.operation.is_concurrent();
        let earlier = &self.usual.all[..self.operation.usual.end];
        let is_retry = |step: &Step<'_>| {
            !is_concurrent && step.name == self.request().name
                || earlier.iter().any(|first| first.exchange.digest == step.exchange.digest)
        };
        let may_write = |step: &Step<'_>| match is_direct {
            true => step.exchange.synced_at.is_some(),
            false => is_concurrent,
        };
        self.attempts().iter().any(|step| may_write(step) && !is_retry(step))
    }

    /// The name of the request that has lost its reply, or else that of the first one.
    pub(super) fn name(&self) -> &str {
        let own = self.attempts().iter().take(self.operation.usual.len());
        let mut unanswered = own.filter(|step| step.exchange.status().is_none());
        &unanswered.next().unwrap_or(self.request()).name
    }

    pub(super) fn answer(&self, run: &FaultedRun<'_>, stores: &[NodeId]) -> Answer {
        let Operation { usual, actual_end, has_rejoined } = &self.operation;
        let attempts = self.attempts();
        let last_attempts = &attempts[attempts.len().saturating_sub(usual.len())..];
        let has_usual_status = last_attempts.iter().all(|it| self.has_usual_status(it));
        let precedes_fault = |step: &Step<'_>| step.replied_at().is_some_and(|at| at < self.start);
        if has_usual_status && attempts.iter().all(precedes_fault) {
            return Answer::Acknowledged;
        }
        if !has_rejoined {
            return Answer::Failed;
        }

        // An error may have any status, so the test must also have accepted the reply.
        let resumed_at = self.actual.all.get(*actual_end).map_or(Duration::MAX, Step::at);
        let is_rejected = self.case.failures.iter().any(|failure| failure.at <= resumed_at);
        if self.is_direct(stores) {
            let mut cases =
                run.account.test.cases.iter().filter(|it| it.execution == self.case.execution);
            return match &self.case.failures[..] {
                _ if !cases.any(CaseRun::has_failed) => Answer::Acknowledged,
                _ if is_rejected => Answer::Failed,
                _ if has_usual_status => Answer::Acknowledged,
                [failure] if is_open(run.plan, failure) => Answer::MaybeHidden,
                _ => Answer::Failed,
            };
        }
        let is_opaque = last_attempts.iter().any(|it| it.exchange.status() == Some(Status::Other));
        let may_be_error = is_opaque && self.case.has_failed();
        if has_usual_status && !is_rejected && !may_be_error {
            Answer::Acknowledged
        } else {
            Answer::Failed
        }
    }

    fn has_usual_status(&self, attempt: &Step<'_>) -> bool {
        let mut usual = self.usual.all[self.operation.usual.clone()].iter();
        usual.any(|step| step.exchange.status() == attempt.exchange.status())
    }

    /// Whether a direct call precedes further writes of its case, and then the failure. A case
    /// arranges, acts and then reads the result, so such a call may be a fixture's.
    pub(super) fn may_be_fixture(&self) -> bool {
        let Some(failure) = self.case.failures.first() else { return false };
        let is_write = |step: &Step<'_>| step.exchange.synced_at.is_some();
        let later = &self.actual.all[self.operation.actual_end..];
        let last_read = later.iter().rposition(|step| !is_write(step) && step.at() < failure.at);
        let mut between = later[..last_read.unwrap_or(0)].iter();
        between.any(|step| is_write(step) && step.name != self.request().name)
    }

    /// The earlier steps that may have caused work in the background, the latest first. A series of
    /// polls counts once.
    pub(super) fn earlier_steps(&self) -> impl Iterator<Item = usize> {
        let steps = &self.usual.all;
        (0..self.operation.usual.start).rev().filter(|&it| steps[it].name != steps[it + 1].name)
    }
}
