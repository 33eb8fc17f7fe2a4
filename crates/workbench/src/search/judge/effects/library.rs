//! The effect of a fault on what the test's own process writes.
//!
//! Its traffic does not show where one call of a library ends. So no write counts as half of an
//! operation: it is only repeated, or missing although the test has seen no error.

use std::time::Duration;

use super::calls::{Call, Calls, Counts};
use super::{Anomaly, Context, Variant, held};
use crate::plan::cases::{Effect, Extent, Flaw, Write, WriteOutcome};
use crate::run::account::Account;
use crate::run::nemeses::REACTION_TIME;
use crate::run::test_host::CaseRun;
use crate::search::judge::baselines::FixedParts;
use crate::search::judge::runs::{Abort, Runs};
use crate::search::points::is_commit;

/// A missing write is the one that the fault has hit, or one that depends on that request's reply.
/// Later differences may come from the delay.
const MAX_DISTANCE: usize = 2;
/// This many commits after a repeated one are read too.
const MAX_LATER_COMMITS: usize = 8;

pub(super) fn anomaly(
    context: &Context<'_>,
    runs: &mut Runs<'_>,
) -> Result<Option<Anomaly>, Abort> {
    let calls = context.calls(context.run.account);
    let Some(actual) = suspect(context, &calls) else { return Ok(None) };
    let reference = context.vary(context.without_fault(), context.start, runs)?;
    let expected = context.calls(&reference.account);
    let expected = commits(context, &expected, Some(&reference.account));
    if let Some(commits) = actual.repetition(context, &expected)
        && !has_idle_retry(&calls, commits)
        && let Some(anomaly) = repeated(context, &calls, commits, runs)?
    {
        return Ok(Some(anomaly));
    }
    let Some(commit) = actual.omission(context, &expected) else { return Ok(None) };
    let following = actual.commits.iter().find(|call| call.at() > context.start.max(commit.at()));
    let hold = following.map_or(context.case.period.end, |call| call.at());
    let found = missing(context, &reference, commit, hold.saturating_sub(REACTION_TIME), runs)?;
    Ok(found.map(|anomaly| Anomaly { needs_symptom: !actual.has_passed, ..anomaly }))
}

/// The library's commits, if they need a closer look.
pub(super) fn suspect<'a>(context: &Context<'_>, calls: &'a Calls<'a>) -> Option<Actual<'a>> {
    let (account, hit) = (context.run.account, unanswered(context, calls)?);
    let has_passed = !execution(context, account).any(CaseRun::has_failed);
    let actual = Actual { commits: commits(context, calls, Some(account)), hit, has_passed };
    actual.is_suspect(context).then_some(actual)
}

/// What the library has done in the faulted execution.
pub(super) struct Actual<'a> {
    commits: Vec<&'a Call<'a>>,
    /// The request that the fault has hit.
    hit: &'a Call<'a>,
    has_passed: bool,
}

impl Actual<'_> {
    fn is_suspect(&self, context: &Context<'_>) -> bool {
        let parts = FixedParts::of(&context.run.account.exchanges);
        let usual = Calls::new(&context.baseline.account.exchanges, &parts, &context.stores);
        let usual = Counts::of(&commits(context, &usual, None));
        if self.has_passed {
            return Counts::of(&self.commits) != usual;
        }
        self.may_have_swallowed(context) && usual.get(&self.hit.name) > 0
            || recurrences(context, &self.commits).next().is_some()
    }

    /// Whether the request has stayed lost, and the case may have failed only later.
    fn may_have_swallowed(&self, context: &Context<'_>) -> bool {
        let is_retry =
            |call: &&Call<'_>| call.index >= self.hit.index && call.name == self.hit.name;
        matches!(&context.case.failures[..], [failure] if failure.is_open())
            && !self.commits.iter().any(is_retry)
    }

    /// The commits from one before the fault to its repetition. A case that fails early has fewer
    /// commits with that name, but still more exact copies.
    fn repetition(&self, context: &Context<'_>, expected: &[&Call<'_>]) -> Option<&[&Call<'_>]> {
        let (own, usual) = (Counts::of(&self.commits), Counts::of(expected));
        recurrences(context, &self.commits).find(|commits| {
            let (first, last) = (commits[0], commits[commits.len() - 1]);
            let copies =
                |all: &[&Call<'_>]| all.iter().filter(|call| call.is_copy_of(first)).count();
            own.get(&first.name) > usual.get(&first.name)
                || last.is_copy_of(first) && copies(&self.commits) > copies(expected)
        })
    }

    /// An expected commit that has not happened. A case that fails omits all its later writes, so
    /// then only the lost one counts.
    fn omission<'e>(
        &self,
        context: &Context<'_>,
        expected: &[&'e Call<'e>],
    ) -> Option<&'e Call<'e>> {
        let (own, usual) = (Counts::of(&self.commits), Counts::of(expected));
        let next = expected.iter().copied().filter(|call| call.at() >= self.hit.at());
        next.take(MAX_DISTANCE).find(|call| {
            own.get(&call.name) < usual.get(&call.name)
                && (self.has_passed
                    || call.index == self.hit.index && self.may_have_swallowed(context))
        })
    }
}

/// The first request of the test that the fault has cost its reply.
fn unanswered<'a>(context: &Context<'_>, calls: &'a Calls<'a>) -> Option<&'a Call<'a>> {
    let mut own = calls.of_test().filter(|call| context.case.period.contains(&call.at()));
    let earlier =
        own.clone().rfind(|call| call.at() < context.start && call.exchange.status().is_none());
    earlier.or_else(|| own.find(|call| call.exchange.status().is_none()))
}

fn execution<'a>(context: &Context<'_>, run: &'a Account) -> impl Iterator<Item = &'a CaseRun> {
    let index = context.case.execution.index;
    run.test.cases.iter().filter(move |case| case.execution.index == index)
}

/// The library's commits in the case's execution of a run, or in the baseline.
fn commits<'a>(
    context: &Context<'_>,
    calls: &'a Calls<'a>,
    run: Option<&Account>,
) -> Vec<&'a Call<'a>> {
    let end = run.and_then(|run| execution(context, run).map(|case| case.period.end).max());
    let period =
        end.map_or(Duration::ZERO..=Duration::MAX, |end| context.case.execution.start..=end);
    let own = calls.of_test().filter(|call| call.is_commit && period.contains(&call.at()));
    own.filter(|call| !context.baseline.bypassed.contains(&call.request().dest)).collect()
}

/// Each range of the case's commits from one before the fault to the next with the same name.
fn recurrences<'a>(
    context: &Context<'_>,
    commits: &'a [&'a Call<'a>],
) -> impl Iterator<Item = &'a [&'a Call<'a>]> {
    let position = |time| commits.partition_point(|call| call.at() < time);
    let period = &context.case.period;
    let [start, fault, end] = [period.start, context.start, period.end].map(position);
    (fault..end).filter_map(move |last| {
        let first = (start..last).rfind(|&first| commits[first].name == commits[last].name)?;
        (first < fault).then(|| &commits[first..=last])
    })
}

/// Whether the first of these commits was sent again before the last one, and wrote nothing then.
/// The last one is then no retry. All ends of transactions are equal, so they prove nothing.
fn has_idle_retry(calls: &Calls<'_>, commits: &[&Call<'_>]) -> bool {
    let (first, last) = (commits[0], commits[commits.len() - 1]);
    let mut between = calls.of_test().filter(|it| first.index < it.index && it.index < last.index);
    !is_commit(&first.name) && between.any(|call| call.is_copy_of(first) && call.is_served())
}

/// The anomaly, if the last of these commits changes the data while the first one is in effect.
fn repeated(
    context: &Context<'_>,
    calls: &Calls<'_>,
    commits: &[&Call<'_>],
    runs: &mut Runs<'_>,
) -> Result<Option<Anomaly>, Abort> {
    let (last, name) = (commits.len() - 1, &commits[0].name);
    let all = [commits, &later_commits(context, calls, commits[last])].concat();
    let effect = effect(name, Extent::Twice, &[WriteOutcome::Committed, WriteOutcome::Repeated]);
    let data = match context.read((&context.with_fault(), context.run.account), &all, None, runs)? {
        Ok(data) => data,
        Err(flaw) => return Ok(Some(context.anomaly(effect, Some(flaw)))),
    };
    let has_changed = |commit| !data.changed_by(commit).is_empty();
    let is_in_effect = data.changed_by(0).iter().any(|key| data.net_before(last, key) != 0);
    // A case arranges, acts and then reads the result, so a fixture's write precedes another one.
    let flaw = (last + 1..all.len()).any(has_changed).then_some(Flaw::MaybeFixture);
    Ok((is_in_effect && has_changed(last)).then(|| context.anomaly(effect, flaw)))
}

/// The other commits between a write and the last read before the case fails.
fn later_commits<'a>(
    context: &Context<'_>,
    calls: &'a Calls<'a>,
    write: &Call<'_>,
) -> Vec<&'a Call<'a>> {
    let Some(failure) = context.case.failures.first() else { return Vec::new() };
    let last_read = calls.of_test().rfind(|call| !call.is_commit && call.at() < failure.at);
    let between = write.index..last_read.map_or(0, |read| read.index);
    let commits = calls.of_test().filter(|call| call.is_commit && between.contains(&call.index));
    commits.filter(|call| call.name != write.name).take(MAX_LATER_COMMITS).collect()
}

/// The anomaly, if this commit changes the data in the run without the fault. A lock also goes away
/// by itself, so the faulted run gets time for that, while the test stands still from `hold` on.
fn missing(
    context: &Context<'_>,
    Variant { plan, account }: &Variant,
    commit: &Call<'_>,
    hold: Duration,
    runs: &mut Runs<'_>,
) -> Result<Option<Anomaly>, Abort> {
    let effect = effect(&commit.name, Extent::None, &[WriteOutcome::Missing]);
    let expected = match context.read((plan, account), &[commit], None, runs)? {
        Ok(data) if data.changed_by(0).is_empty() => return Ok(None),
        Ok(data) => data,
        Err(flaw) => return Ok(Some(context.anomaly(effect, Some(flaw)))),
    };
    let end = context.recovered_at();
    let plan = held(context.with_fault(), hold, end);
    let actual = context.read((&plan, context.run.account), &[], Some(end), runs)?;
    let is_done = actual.as_ref().is_ok_and(|actual| {
        expected.changed_by(0).iter().all(|key| actual.at_end(key) == expected.at_end(key))
    });
    Ok((!is_done).then(|| context.anomaly(effect, actual.err())))
}

/// Each case chooses keys of its own, so the operation has only the first part of a key.
fn effect(name: &str, extent: Extent, outcomes: &[WriteOutcome]) -> Effect {
    let writes = outcomes.iter().map(|&outcome| Write::new(name, outcome)).collect();
    let operation = name.split_once(':').map_or(name.to_owned(), |(start, _)| format!("{start}:*"));
    Effect { operation, extent, is_acknowledged: false, writes }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::requests::Exchange;
    use crate::run::requests::samples::{STORE, commit, request};

    #[test]
    fn a_later_commit_is_no_retry_if_an_earlier_copy_wrote_nothing() {
        for (write, between, expected) in [
            ("LREM job", request("LREM job", 1), true),
            ("LREM job", request("LREM other", 1), false),
            ("LREM job", Exchange { reply: None, ..request("LREM job", 1) }, false),
            ("COMMIT", request("COMMIT", 1), false),
        ] {
            let all = [commit(write, 0), between, commit(write, 2)];
            let calls = Calls::new(&all, &FixedParts::of(&all), &[STORE.into()]);
            let commits = Vec::from_iter(calls.of_test().filter(|call| call.is_commit));
            assert_eq!(has_idle_retry(&calls, &commits), expected, "{:?}", all[1]);
        }
    }
}
