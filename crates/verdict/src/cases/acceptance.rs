//! Which failures an [`Accepted`] entry covers.

use std::collections::BTreeSet;

use glomers_data::{Effect, Extent, data_name};
use glomers_launcher::aliases;
use glomers_plan::cluster_file::accepted::{ANY_TEXT, Accepted, AcceptedEffect};
use glomers_plan::cluster_file::definition::TestOptions;
use glomers_run::test_host::Assertion;
use glomers_text::Template;
use glomers_text::similarity::signature;
use glomers_wire::mark::is_call;
use glomers_workloads::test_program::case_name;

use super::{CaseResult, CaseVerdict, Cause, Reason};

/// Whether the judge has looked for the cause of a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tracing {
    Pending,
    Done,
    /// The run has no planned fault, so a failure may have a cause that the judge can't find.
    Unreliable,
}

/// Like [`apply`], with all that the user has accepted for a test. `allow-failure` does not apply
/// to its check.
pub fn apply_all(
    options: &TestOptions,
    result: &mut CaseResult,
    verdict: CaseVerdict,
    tracing: Tracing,
) -> bool {
    let is_check = result.case == case_name::CHECK;
    let allowed = options.allowed.iter().filter(move |_| !is_check);
    apply(allowed.chain(&options.accepted), result, verdict, tracing)
}

/// The entry for failures with the cause of the first one, each with its template.
pub fn entry_for(failures: &[(&CaseResult, &Template)], verdict: CaseVerdict) -> Accepted {
    let mut entry =
        Accepted { even_if_wrong: verdict == CaseVerdict::Wrong, ..Accepted::default() };
    let mut cases = BTreeSet::new();
    for &(result, template) in failures {
        match (&result.cause, &result.assertion) {
            (Some(Cause::Effect(effect)), _) => add_effect(&mut entry, effect),
            (Some(Cause::Request(name)), _) => entry.request = Some(name.clone()),
            (Some(Cause::Error(error)), _) => entry.error = Some(error.clone()),
            (None, None) => entry.message = Some(signature(&result.message)),
            (None, Some(_)) => {}
        }
        entry.assertions.extend(result.assertion.as_ref().map(|_| template.clone()));
        cases.extend((!result.message.is_empty()).then(|| result.case.clone()));
    }
    Accepted { cases: (!cases.is_empty()).then(|| Vec::from_iter(cases)), ..entry }
}

fn add_effect(entry: &mut Accepted, effect: &Effect) {
    let accepted = entry.effect.get_or_insert_with(|| AcceptedEffect {
        operation: effect.operation.clone(),
        extent: effect.extent,
        is_acknowledged: effect.breaks_promise(),
        data: BTreeSet::new(),
        writes: BTreeSet::new(),
        requests: BTreeSet::new(),
    });
    let is_general = effect.is_of_whole_operation() && effect.site.common_defect.is_none();
    accepted.requests.extend(effect.site.request.clone().filter(|_| is_general));
    accepted.data.extend(effect.names());
    if effect.differences.is_empty() {
        accepted.writes.extend(effect.wrong_writes().map(str::to_owned));
    }
}

/// Removes the harmless tables and fields from a failure's cause. Returns whether the failure,
/// which would otherwise have this verdict, is then accepted.
pub fn apply<'a>(
    mut entries: impl Iterator<Item = &'a Accepted> + Clone,
    result: &mut CaseResult,
    verdict: CaseVerdict,
    tracing: Tracing,
) -> bool {
    if let Some(effect) = result.effect().filter(|_| verdict <= CaseVerdict::Review) {
        // The entry of a whole row may be older than those of its fields.
        if entries.clone().any(|entry| covers(entry, result, verdict, tracing)) {
            return true;
        }
        match effect.without(|name| entries.clone().any(|entry| entry.covers_data(name))) {
            Some(rest) => result.cause = Some(Cause::Effect(rest)),
            None if result.message.is_empty() => return true,
            // Harmless data does not explain why an assertion has failed.
            None if result.reason == Reason::Effect => {
                (result.cause, result.reason) = (None, Reason::Undecided);
            }
            None => result.cause = None,
        }
    }
    entries.any(|entry| covers(entry, result, verdict, tracing))
}

/// Whether it excuses a failure that would otherwise have this verdict.
pub fn covers(
    entry: &Accepted,
    result: &CaseResult,
    verdict: CaseVerdict,
    tracing: Tracing,
) -> bool {
    if !(verdict == CaseVerdict::Review || verdict == CaseVerdict::Wrong && entry.even_if_wrong) {
        return false;
    }
    if let Some(pattern) = &entry.message {
        let message = &result.message;
        return !message.is_empty()
            && has_case(entry, result)
            && (matches(pattern, message) || matches(pattern, &signature(message)));
    }
    match (&result.cause, tracing) {
        (_, Tracing::Pending) => false,
        (Some(Cause::Effect(effect)), _) => entry.effect.iter().any(|it| covers_effect(it, effect)),
        (Some(Cause::Request(name)), _) => {
            entry.request.as_ref() == Some(name) && has_assertion(entry, result)
        }
        (Some(Cause::Error(error)), _) if entry.error.is_some() => {
            entry.error.as_ref() == Some(error)
        }
        (_, Tracing::Done) if entry.has_cause() => false,
        _ => has_case(entry, result) && has_assertion(entry, result),
    }
}

fn has_case(entry: &Accepted, result: &CaseResult) -> bool {
    let mut patterns = entry.cases.iter().flatten();
    patterns.any(|pattern| aliases(&result.case).any(|name| matches(pattern, &name)))
}

fn has_assertion(entry: &Accepted, result: &CaseResult) -> bool {
    let message = result.assertion.as_ref().map(Assertion::literal);
    message.is_some_and(|message| entry.assertions.iter().any(|it| it.matches(&message)))
}

fn covers_effect(entry: &AcceptedEffect, effect: &Effect) -> bool {
    let is_same_kind =
        (entry.extent, entry.is_acknowledged) == (effect.extent, effect.breaks_promise());
    let is_same_request =
        effect.site.request.as_ref().is_some_and(|it| entry.requests.contains(it));
    let is_same_outcome = is_same_kind && (entry.operation == effect.operation || is_same_request);
    // Earlier versions named the effect of a worker or a direct call after its write.
    let is_named_after_write = (entry.extent == Extent::Twice) == (effect.extent == Extent::Twice)
        && effect
            .wrong_writes()
            .any(|name| name.starts_with(entry.operation.trim_end_matches('*')));
    if !entry.data.is_empty() {
        let is_listed = |name: &str| entry.data.iter().any(|it| data_name::matches(name, it));
        let is_of_call = is_named_after_write
            && is_call(&effect.operation)
            && entry.is_acknowledged == effect.breaks_promise();
        return (is_same_outcome || is_of_call)
            && !effect.differences.is_empty()
            && effect.names().all(|name| is_listed(&name));
    }

    // Still earlier ones saw only commits.
    let is_of_write = is_named_after_write && !entry.is_acknowledged;
    (is_same_outcome || is_of_write && !effect.differences.is_empty())
        && effect.wrong_writes().next().is_some()
        && effect.wrong_writes().all(|name| has_write(entry, name))
}

/// Earlier versions named a commit after its last statement, which may be any write of its
/// transaction, or else a query or the release of a savepoint.
fn has_write(entry: &AcceptedEffect, name: &str) -> bool {
    let Some((commit, writes)) = name.split_once(" after ") else {
        return entry.writes.contains(name);
    };
    let mut known =
        entry.writes.iter().filter_map(|it| it.strip_prefix(commit)?.strip_prefix(" after "));
    known.any(|last| {
        let is_write = !["SELECT", "RELEASE"].iter().any(|it| last.to_uppercase().starts_with(it));
        last == writes || !is_write || writes.split("; ").any(|write| write == last)
    })
}

fn matches(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split(ANY_TEXT);
    let (first, last) = (parts.next().unwrap_or_default(), parts.next_back());
    let Some(last) = last else { return pattern == text };
    let middle = text.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    middle.and_then(|it| parts.try_fold(it, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

#[cfg(test)]
mod tests;
