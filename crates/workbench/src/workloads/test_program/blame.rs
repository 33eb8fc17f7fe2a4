//! Whether a fault explains a failed execution. That depends on what happened to its requests, and
//! not on the words that it printed.

use std::time::Duration;

use glomers_check::{Name, Operation, OperationKind, Value};

use crate::plan::cluster_file::definition::CHECK;
use crate::plan::service::TestRule;

/// The keys of a completion whose test has `allow-failure`, whose message is listed there, and
/// which is final, but retried if a request has failed.
pub(super) const ALLOWED_TO_FAIL: &str = "allow-failure?";
pub(super) const LISTED: &str = "allowed-message?";
pub(super) const RETRIED: &str = "retried?";

/// For this long after a fault, it still explains the failed request of a test that retries.
const AFTERMATH: Duration = Duration::from_secs(30);

/// What happened to the requests of an execution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Requests {
    Answered,
    SomeFailed,
    LastFailed,
}

impl Requests {
    const KEY: &str = "requests";
    const NAMES: [&str; 3] = ["answered", "some-failed", "last-failed"];

    pub(crate) fn to_entry(self) -> (Name, Value) {
        (Self::KEY.into(), Value::keyword(Self::NAMES[self as usize]))
    }

    /// `None` for a success, and before revision 5.
    pub(super) fn of(completion: &Operation) -> Option<Self> {
        let name = completion.get(Self::KEY)?;
        let name = name.as_keyword().or(name.as_str())?;
        [Self::Answered, Self::SomeFailed, Self::LastFailed]
            .into_iter()
            .find(|it| Self::NAMES[*it as usize] == name)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Blame {
    Service,
    Fault,
    /// With `allow-failure`, it may have received a wrong answer, or an honest refusal.
    Unexplained,
    /// It does not retry, but it continued after a failed request, as a suite of tests does.
    MaybeFault,
    /// It may rely on an earlier execution, which did not finish.
    MaybeLeftovers,
}

/// What preceded the end of an execution.
#[derive(Debug, Clone, Copy)]
pub(super) struct Circumstances {
    /// How long no fault has been active. `None` while one is.
    pub(super) calm_for: Option<Duration>,
    pub(super) overlaps_fault: bool,
    pub(super) follows_failure: bool,
}

/// Judges a failed execution of a run that has had a fault.
pub(super) fn of(completion: &Operation, circumstances: Circumstances) -> Blame {
    let Circumstances { calm_for, overlaps_fault, follows_failure } = circumstances;
    let has = |key| completion.get(key).is_some();
    let is = |rule: TestRule| has(rule.key());
    let (is_run, is_allowed) = (completion.f != CHECK, has(ALLOWED_TO_FAIL));
    let Some(requests) = Requests::of(completion) else {
        return if is_allowed { Blame::Fault } else { Blame::Service };
    };
    let is_timeout = completion.kind == OperationKind::Info;
    let is_recent = calm_for.is_none_or(|calm| calm < AFTERMATH);
    let is_during_faults = !has("final?");
    let is_outlasted = is(TestRule::Outage)
        && overlaps_fault
        && (calm_for.is_none() || is(TestRule::GivesUp) || is_timeout && is_recent);
    let is_broken = match requests {
        Requests::Answered => false,
        Requests::SomeFailed => is_allowed && (is(TestRule::Fragile) || !is(TestRule::Lenient)),
        Requests::LastFailed => {
            is_allowed
                || is(TestRule::Outage)
                || is(TestRule::Lenient) && (is_recent || !is_timeout)
        }
    };
    if has(LISTED) || is_retried(completion) || is_during_faults && (is_outlasted || is_broken) {
        Blame::Fault
    } else if requests == Requests::LastFailed || is(TestRule::Independent) {
        Blame::Service
    } else if is_allowed {
        if is_run { Blame::Unexplained } else { Blame::Service }
    } else if is_during_faults && requests == Requests::SomeFailed && is(TestRule::Fragile) {
        Blame::MaybeFault
    } else if follows_failure {
        Blame::MaybeLeftovers
    } else {
        Blame::Service
    }
}

/// Whether a final execution gets another try. A pool may hold several dead connections, and each
/// of them fails one request.
pub(super) fn is_retried(completion: &Operation) -> bool {
    completion.get(RETRIED).is_some()
        && completion.kind == OperationKind::Fail
        && Requests::of(completion).is_some_and(|it| it != Requests::Answered)
}

#[cfg(test)]
mod tests {
    use super::Blame::{Fault, MaybeFault, MaybeLeftovers, Service, Unexplained};
    use super::Requests::{Answered, LastFailed, SomeFailed};
    use super::*;

    #[test]
    fn the_table_of_failed_executions() {
        for (words, requests, expected) in [
            ("", LastFailed, Service),
            ("lenient?", LastFailed, Fault),
            ("lenient? timeout", LastFailed, Service),
            ("lenient?", SomeFailed, Service),
            ("lenient? fragile?", SomeFailed, MaybeFault),
            ("lenient? fragile? active", Answered, Service),
            ("allow-failure?", LastFailed, Fault),
            ("allow-failure?", SomeFailed, Fault),
            ("allow-failure? lenient?", SomeFailed, Unexplained),
            ("allow-failure? active", Answered, Unexplained),
            ("allow-failure? allowed-message?", Answered, Fault),
            ("lenient? outage? active", Answered, Fault),
            ("lenient? outage?", SomeFailed, Service),
            ("lenient? outage? gives-up?", SomeFailed, Fault),
            ("lenient? final? retried?", LastFailed, Fault),
            ("lenient? final? allow-failure? second", LastFailed, Service),
            ("lenient? final? check second", Answered, MaybeLeftovers),
            ("lenient? final? check second independent?", Answered, Service),
            ("lenient? final? check second allow-failure?", Answered, Service),
        ] {
            let has = |word| words.split(' ').any(|it| it == word);
            let kind = if has("timeout") { OperationKind::Info } else { OperationKind::Fail };
            let f = if has("check") { CHECK } else { "run" };
            let mut completion = Operation::invoke(0, f, ()).completed(kind, ());
            completion.extra.extend(words.split(' ').map(|key| (key.into(), true.into())));
            completion.extra.push(requests.to_entry());
            let calm_for = (!has("active")).then_some(AFTERMATH);
            let circumstances =
                Circumstances { calm_for, overlaps_fault: true, follows_failure: has("second") };
            assert_eq!(of(&completion, circumstances), expected, "{words} {requests:?}");
        }
    }
}
