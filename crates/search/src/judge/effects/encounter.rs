//! What the test has seen of the operation that a fault has met.

use std::time::Duration;

use glomers_data::{CommonDefect, Deviation, Effect, Extent, Gap};
use glomers_protocol::NodeId;
use glomers_run::account::Account;
use glomers_run::requests::Exchange;
use glomers_run::test_host::CaseRun;
use glomers_wire::mark::CallEnd;
use glomers_wire::status::Status;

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
    /// It may or may not have taken effect.
    Failed,
}

/// The case that ran at this time, or else the last one before it.
pub(in crate::judge) fn case_at(account: &Account, time: Duration) -> Option<&CaseRun> {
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

    /// Whether the fault has met a request to one of these stores that no mark encloses. Nothing
    /// then shows where the call of that request ends.
    pub(super) fn is_unmarked(&self, stores: &[NodeId]) -> bool {
        self.request().is_to_store(stores) && self.is_disturbed()
    }

    pub(super) fn is_call(&self) -> bool {
        self.request().exchange.request.is_call()
    }

    /// Whether a store has synced a write before the reply, in the run without the fault. Such an
    /// operation may leave no change, if it undoes that write or if the record expires.
    pub(super) fn has_commit(&self, usual_run: &Account) -> bool {
        let period = self.request().at()..self.request().replied_at().unwrap_or_default();
        usual_run.exchanges.iter().filter_map(|it| it.synced_at).any(|at| period.contains(&at))
    }

    /// Whether the fault has cost any attempt its usual reply.
    fn is_disturbed(&self) -> bool {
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
        let is_retried = self.operation.actual_end > self.operation.usual.end;
        if self.is_unmarked(stores) && !is_retried {
            return Some(Gap::Unmarked);
        }
        self.has_other_work(stores).then_some(Gap::OtherWork)
    }

    /// Whether the test has sent a new write among its retries. The threads of a library, or those
    /// of a concurrent test, go on while one of them retries.
    fn has_other_work(&self, stores: &[NodeId]) -> bool {
        let earlier = &self.usual.all[..self.operation.usual.end];
        let is_new =
            |step: &Step<'_>| earlier.iter().all(|it| it.exchange.digest != step.exchange.digest);
        let may_write = |step: &Step<'_>| match step.is_to_store(stores) {
            true => step.exchange.synced_at.is_some(),
            false => self.operation.is_concurrent(),
        };
        self.attempts().iter().any(|step| may_write(step) && is_new(step))
    }

    /// The name of the request that has lost its reply, or else that of the first one.
    pub(super) fn name(&self) -> &str {
        let own = self.attempts().iter().take(self.operation.usual.len());
        let mut unanswered = own.filter(|step| step.exchange.status().is_none());
        &unanswered.next().unwrap_or(self.request()).name
    }

    pub(super) fn answer(&self) -> Answer {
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

    /// The defect that an effect of this call has in common with those of other calls, if any.
    pub(super) fn common_defect(&self, effect: &Effect, run: &Account) -> Option<CommonDefect> {
        let mut ends = self.attempts().iter().map(|attempt| &attempt.exchange.call_end);
        let is_interrupted = ends.any(|end| *end == Some(CallEnd::LostConnection));
        let is_addition = effect.differences.iter().all(|it| it.deviation == Deviation::Repeated);

        let end = self.attempts().last()?.replied_at()?;
        let mut requests = Vec::from_iter(&run.exchanges);
        requests.retain(|it| (self.request().at()..end).contains(&it.request.at));
        let is_resent = |lost: &Exchange| {
            let mut later = requests.iter().filter(|it| it.request.at > lost.request.at);
            lost.status().is_none() && later.any(|it| it.digest == lost.digest)
        };
        match effect.extent {
            _ if !self.is_call() => None,
            Extent::Part if is_interrupted => Some(CommonDefect::Interruption),
            Extent::Twice if is_addition && requests.iter().any(|it| is_resent(it)) => {
                Some(CommonDefect::Retry)
            }
            _ => None,
        }
    }

    /// The earlier steps that may have caused work in the background, the latest first. A series of
    /// polls counts once, and a call that has sent nothing does not count.
    pub(super) fn earlier_steps(&self, usual_run: &Account) -> impl Iterator<Item = usize> {
        let steps = &self.usual.all;
        let is_idle = |step: &Step<'_>| {
            let period = step.at()..step.replied_at().unwrap_or_default();
            let mut requests = usual_run.exchanges.iter().map(|it| &it.request);
            step.exchange.request.is_call()
                && !requests.any(|it| !it.is_call() && period.contains(&it.at))
        };
        (0..self.operation.usual.start)
            .rev()
            .filter(move |&it| steps[it].name != steps[it + 1].name && !is_idle(&steps[it]))
    }
}
