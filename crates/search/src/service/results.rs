//! What became of the cases of a test program in one judged run.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use glomers_run::account::Account;
use glomers_run::test_host::{Assertion, CaseRun};
use glomers_verdict::cases::{CaseResult, Cause, Reason};
use glomers_verdict::facts::Facts;
use glomers_workloads::test_program::case_name;

/// The failures of a judged run, and the cases that have survived a fault, each result once.
pub(crate) fn case_results(facts: &Facts) -> Vec<CaseResult> {
    let account = &facts.account;
    let mut results = Vec::new();
    for (attempt, case) in account.test.cases.iter().enumerate() {
        results
            .extend(case.failures.iter().map(|failure| stored(facts.result_of(failure), attempt)));
    }
    results.extend(facts.unseen_effects());
    let executions = account.test.cases.chunk_by(|one, next| one.execution == next.execution);
    let survivors = executions.flat_map(|cases| survivors(cases, account));
    results.extend(survivors.map(|name| CaseResult::new(name, Reason::Passed)));
    let mut seen = BTreeSet::new();
    results.retain(|it| {
        // What else a request makes a case report is a consequence of the first failure.
        let is_traced = matches!(it.cause, Some(Cause::Request(_) | Cause::Error(_)));
        let failure = (!is_traced).then(|| (it.reason, it.template()));
        seen.insert((it.case.clone(), it.cause.clone(), failure))
    });
    results
}

/// A failure as a sweep stores it. Only one that counts keeps its whole message.
fn stored(result: CaseResult, attempt: usize) -> CaseResult {
    if result.reason == Reason::Overlap {
        return CaseResult::of_overlap();
    }
    let assertion = result.assertion.clone().filter(|_| result.counts());
    let assertion = assertion.map(|assertion| Assertion { attempt: Some(attempt), ..assertion });
    CaseResult { assertion, ..result }
}

/// The cases of one execution that have passed, although a fault has met their own traffic. Where
/// the results don't show whose traffic that was, the execution counts as a whole.
fn survivors<'a>(cases: &'a [CaseRun], account: &Account) -> Vec<&'a str> {
    let is_met = |period: &Range<Duration>| {
        let Some(first_write) = account.test.writes_in(period).first() else { return false };
        let start = account.ready + *first_write;
        let end = account.ready + period.end;
        account.hits().any(|fault| fault.start < end && start <= fault.end)
    };
    let mut candidates = cases.iter().filter(|case| !case.has_failed() && is_met(&case.period));
    let certain = candidates.clone().filter(|it| !it.is_shared && is_met(&own_period(it, cases)));
    let mut names = Vec::from_iter(certain.map(|case| case.name.as_str()));
    if names.is_empty() && !cases.iter().any(CaseRun::has_failed) {
        names.extend(candidates.next().map(|_| case_name::WHOLE));
    }
    names
}

/// The part of a case's period in which no other case can have run.
fn own_period(case: &CaseRun, cases: &[CaseRun]) -> Range<Duration> {
    let mut own = case.period.clone();
    let middle = (case.period.start + case.period.end) / 2;
    for CaseRun { period, .. } in cases.iter().filter(|other| other.is_named()) {
        if period.end <= middle {
            own.start = own.start.max(period.end);
        } else if period.start > middle {
            own.end = own.end.min(period.start);
        }
    }
    own
}
