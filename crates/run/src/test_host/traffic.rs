//! What happened to the test's requests while one case ran.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use glomers_node::Time;
use glomers_plan::test::TestPlan;
use glomers_text::stable_hash;
use glomers_workloads::test_program::case_name;
use glomers_workloads::test_program::completion::Requests;

use super::contact::{Contact, FailedRequest};
use crate::requests::MIN_WAIT;

/// A pool's dead connections fail some requests after a fault, but not for this long.
pub(super) const PERSISTENT: Duration = Duration::from_secs(5);
/// A case cleans up within this time.
pub const TEARDOWN: Duration = Duration::from_secs(1);

/// Times count from the first operation.
#[derive(Debug, Clone, PartialEq)]
pub struct CaseTraffic {
    /// The hashes of all failed requests. The other fields leave out those that the case also gets
    /// without faults.
    pub errors: BTreeSet<u32>,
    pub requests: Requests,
    pub streaks: Vec<Streak>,
    /// Whether any request was answered after the first fault.
    pub(crate) has_late_answer: bool,
    /// Whether the case has slept between its requests, as one does that polls.
    pub has_slept: bool,
    /// Whether it has slept after an answer that followed all failed requests.
    pub has_polled: bool,
    /// Whether it kept polling for long, so that a deadline may have ended it.
    pub has_gone_on: bool,
    /// Whether its requests kept failing when no fault was active anymore.
    pub is_refused: bool,
}

/// Failed requests without an answer between them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Streak {
    /// The time of the case's last answer before them.
    pub last_answer: Option<Duration>,
    /// The index of the write that began the first one.
    pub first_write: usize,
    /// When the first one failed, and the last one.
    pub start: Duration,
    pub end: Duration,
}

/// The traffic of an execution that has just ended.
pub(super) struct ExecutionTraffic<'a> {
    pub(super) contact: &'a Contact,
    pub(super) rules: &'a TestPlan,
    /// When the first operation could start.
    pub(super) origin: Time,
    pub(super) start: Time,
    /// The time of the first fault or overlap.
    pub(super) disturbed_at: Option<Time>,
    /// The time of the first fault.
    pub(super) faulted_at: Option<Time>,
    /// Whether another execution has run beside it, whose requests look like its own.
    pub(super) is_concurrent: bool,
    /// Since when no fault has been active, and the test has not been held.
    pub(super) calm_since: Option<Time>,
}

impl CaseTraffic {
    /// When the last request failed.
    pub fn failed_at(&self) -> Option<Duration> {
        self.streaks.last().map(|streak| streak.end)
    }
}

impl ExecutionTraffic<'_> {
    /// The traffic of a case in a period. A case that `has_failed` without any answer may be using
    /// a connection that broke earlier, so the earlier failed requests count too.
    pub(super) fn of_case(&self, name: &str, period: Range<Time>, has_failed: bool) -> CaseTraffic {
        let (Range { start, end }, contact) = (period, self.contact);
        let answers = &contact.answers[..contact.answers.partition_point(|at| *at <= end)];
        let answers = &answers[answers.partition_point(|at| *at < start)..];
        let last_answer = answers.last().copied();
        let is_unanswered = has_failed && last_answer <= Some(start);

        let hash =
            |case: &str, request: &FailedRequest| stable_hash(&format!("{case} {}", request.kind));
        let since = if is_unanswered { self.start } else { start };
        let mut failed: Vec<FailedRequest> = contact.failures(since, end).collect();
        // If the suite ends during a case, the errors of that case become those of the whole test.
        let errors =
            failed.iter().flat_map(|it| [hash(name, it), hash(case_name::WHOLE, it)]).collect();
        failed.retain(|request| {
            self.disturbed_at.is_none_or(|at| at <= request.at)
                && !self.rules.habits.expected.contains(&hash(name, request))
        });
        failed.sort_by_key(|request| request.at);
        let failed_at = failed.last().map(|request| request.at);
        let calm_since = self.calm_since.unwrap_or(Time::MAX).max(start);
        let first_in_calm = failed.iter().find(|request| request.at >= calm_since);

        let next_write = |after: Time| {
            let index = contact.writes.partition_point(|(at, _)| *at < after);
            contact.writes.get(index).map_or(end, |(at, _)| end.min(*at))
        };
        let last_sleep = answers.iter().copied().rfind(|at| *at + MIN_WAIT <= next_write(*at));
        CaseTraffic {
            errors,
            requests: match failed_at {
                None => Requests::Answered,
                _ if is_unanswered || failed_at >= last_answer => Requests::LastFailed,
                _ => Requests::SomeFailed,
            },
            streaks: self.streaks(&failed, answers),
            has_late_answer: last_answer > self.disturbed_at.max(Some(start)),
            has_slept: last_sleep.is_some(),
            has_polled: failed_at <= last_sleep && last_sleep.is_some(),
            has_gone_on: failed_at.is_some_and(|at| at + TEARDOWN < end && Some(at) <= last_sleep),
            is_refused: first_in_calm.is_some_and(|first| Some(first.at + PERSISTENT) <= failed_at),
        }
    }

    fn streaks(&self, failed: &[FailedRequest], answers: &[Time]) -> Vec<Streak> {
        let last_answer = |request: &FailedRequest| {
            let earlier = &answers[..answers.partition_point(|at| *at <= request.at)];
            earlier.last().map(|at| at.since(self.origin))
        };
        let streak = |requests: &[FailedRequest]| Streak {
            last_answer: last_answer(&requests[0]),
            first_write: requests[0].write,
            start: requests[0].at.since(self.origin),
            end: requests[requests.len() - 1].at.since(self.origin),
        };
        failed.chunk_by(|one, next| last_answer(one) == last_answer(next)).map(streak).collect()
    }
}
