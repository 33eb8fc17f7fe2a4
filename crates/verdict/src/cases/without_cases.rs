//! Judges a failed execution that lists no cases as a whole, by the keys of its completion.
//! `glomers check` needs this for stored histories.

use std::time::Duration;

use glomers_check::{Operation, OperationKind};
use glomers_launcher::CHECK;
use glomers_workloads::test_program::completion::{
    ALLOWED_TO_FAIL, FRAGILE, LENIENT, OUTAGE, Requests, is_retried,
};

use crate::cases::Reason;

/// The message is listed in `allow-failure`.
const LISTED: &str = "allowed-message?";
/// The test is known to fail while its outage lasts.
const GIVES_UP: &str = "gives-up?";
/// A failed execution is known to leave nothing harmful behind.
const INDEPENDENT: &str = "independent?";

/// For this long after a fault, it still explains the failed request of a test that retries.
const AFTERMATH: Duration = Duration::from_secs(30);

/// What preceded the end of an execution.
#[derive(Debug, Clone, Copy)]
pub(super) struct Circumstances {
    /// How long no fault has been active. `None` while one is.
    pub(super) calm_for: Option<Duration>,
    pub(super) overlaps_fault: bool,
    pub(super) follows_failure: bool,
}

/// Judges a failed execution of a run that has had a fault.
pub(super) fn of(completion: &Operation, circumstances: Circumstances) -> Reason {
    let Circumstances { calm_for, overlaps_fault, follows_failure } = circumstances;
    let has = |key| completion.get(key).is_some();
    let (is_run, is_allowed) = (completion.f != CHECK, has(ALLOWED_TO_FAIL));
    let Some(requests) = Requests::of(completion) else {
        return if is_allowed { Reason::FailedRequest } else { Reason::MustPass };
    };
    let is_timeout = completion.kind == OperationKind::Info;
    let is_recent = calm_for.is_none_or(|calm| calm < AFTERMATH);
    let is_during_faults = !has("final?");
    let is_outlasted = has(OUTAGE)
        && overlaps_fault
        && (calm_for.is_none() || has(GIVES_UP) || is_timeout && is_recent);
    let is_broken = match requests {
        Requests::Answered => false,
        Requests::SomeFailed => is_allowed && (has(FRAGILE) || !has(LENIENT)),
        Requests::LastFailed => {
            is_allowed || has(OUTAGE) || has(LENIENT) && (is_recent || !is_timeout)
        }
    };
    if has(LISTED) || is_retried(completion) || is_during_faults && (is_outlasted || is_broken) {
        Reason::FailedRequest
    } else if requests == Requests::LastFailed || has(INDEPENDENT) {
        Reason::MustPass
    } else if is_allowed {
        if is_run { Reason::Open } else { Reason::MustPass }
    } else if is_during_faults && requests == Requests::SomeFailed && has(FRAGILE) {
        Reason::Continued
    } else if follows_failure {
        Reason::MaybeLeftovers
    } else {
        Reason::MustPass
    }
}

#[cfg(test)]
mod tests {
    use super::Reason::{Continued, FailedRequest, MaybeLeftovers, MustPass, Open};
    use super::Requests::{Answered, LastFailed, SomeFailed};
    use super::*;

    #[test]
    fn the_table_of_failed_executions() {
        for (words, requests, expected) in [
            ("", LastFailed, MustPass),
            ("lenient?", LastFailed, FailedRequest),
            ("lenient? timeout", LastFailed, MustPass),
            ("lenient?", SomeFailed, MustPass),
            ("lenient? fragile?", SomeFailed, Continued),
            ("lenient? fragile? active", Answered, MustPass),
            ("allow-failure?", LastFailed, FailedRequest),
            ("allow-failure?", SomeFailed, FailedRequest),
            ("allow-failure? lenient?", SomeFailed, Open),
            ("allow-failure? active", Answered, Open),
            ("allow-failure? allowed-message?", Answered, FailedRequest),
            ("lenient? outage? active", Answered, FailedRequest),
            ("lenient? outage?", SomeFailed, MustPass),
            ("lenient? outage? gives-up?", SomeFailed, FailedRequest),
            ("lenient? final? retried?", LastFailed, FailedRequest),
            ("lenient? final? allow-failure? second", LastFailed, MustPass),
            ("lenient? final? check second", Answered, MaybeLeftovers),
            ("lenient? final? check second independent?", Answered, MustPass),
            ("lenient? final? check second allow-failure?", Answered, MustPass),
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
