//! The effect of a request on what the servers write.
//!
//! The run is replayed with and without the fault. In both, the test stands still after the
//! request, until the service has recovered. So outboxes and compensations can finish, and neither
//! a later request nor a teardown changes the data.

use std::collections::BTreeSet;
use std::time::Duration;

use super::calls::{Call, Calls, Counts};
use super::comparison::{Answer, Commit, Comparison, Writes};
use super::usual::Usual;
use super::{Anomaly, Context, Variant, held};
use crate::run::nemeses::REACTION_TIME;
use crate::run::requests::{Status, name};
use crate::search::judge::baselines::FixedParts;
use crate::search::judge::runs::{Abort, Runs};

/// The test's last request before the fault.
pub(super) struct Request<'a> {
    /// The request and the test's retries of it.
    attempts: Vec<&'a Call<'a>>,
    /// The test's next request, in the same execution.
    next: Option<&'a Call<'a>>,
}

pub(super) fn anomaly(
    context: &Context<'_>,
    runs: &mut Runs<'_>,
) -> Result<Option<Anomaly>, Abort> {
    let calls = context.calls(context.run.account);
    let parts = FixedParts::of(&context.run.account.exchanges);
    let usual = Usual::of(context.baseline, &parts, &context.stores);
    let Some((request, answer)) = suspect(context, &calls, &usual) else { return Ok(None) };
    let hold = request.end(context).max(context.start);
    let end = context.recovered_at().max(hold + context.run.recovery);
    let expected =
        context.vary(held(context.without_fault(), context.start, end), context.start, runs)?;
    let actual = context.vary(held(context.with_fault(), hold, end), hold, runs)?;
    let answer = if request.is_concurrent(&context.calls(&expected.account)) {
        Answer::Unknown
    } else {
        answer
    };
    compare(context, &request, answer, [&expected, &actual], end, runs)
}

/// The request of the fault, if its commits need a closer look. Most faults leave them as they are,
/// or fail the request before its first commit or after its last one.
pub(super) fn suspect<'a>(
    context: &Context<'_>,
    calls: &'a Calls<'a>,
    usual: &Usual<'_>,
) -> Option<(Request<'a>, Answer)> {
    let request = Request::find(context, calls, usual)?;
    let answer = request.answer(context, usual);
    let (actual, expected) = (usual.commits(calls), usual.commits(&usual.calls));
    let period = request.first().at()..request.next.map_or(Duration::MAX, Call::at);
    let own = Vec::from_iter(actual.iter().copied().filter(|it| period.contains(&it.at())));
    let is_complete = || {
        let mut steps = usual.steps(&request.first().name).peekable();
        steps.peek().is_some()
            && steps
                .all(|(it, _)| Counts::of(&usual.commits_of(&usual.calls, it)) == Counts::of(&own))
            && usual.background(calls).is_empty()
            && usual.background(&usual.calls).is_empty()
    };
    let is_suspect = Counts::of(&actual) != Counts::of(&expected)
        && (answer == Answer::Usual || !own.is_empty())
        && !(answer == Answer::Failure && is_complete());
    is_suspect.then_some((request, answer))
}

/// Compares the syncs of the runs without and with the fault, and then their data.
fn compare(
    context: &Context<'_>,
    request: &Request<'_>,
    answer: Answer,
    variants: [&Variant; 2],
    end: Duration,
    runs: &mut Runs<'_>,
) -> Result<Option<Anomaly>, Abort> {
    // Only the other cases may show that a write is routine.
    let suite = context.baselines.of_suite(runs)?;
    let parts = FixedParts::of(&variants[0].account.exchanges);
    let [mut usual, in_suite] =
        [context.baseline, &suite].map(|baseline| Usual::of(baseline, &parts, &context.stores));
    usual.ignored.extend(in_suite.ignored);
    let calls = variants.map(|variant| context.calls(&variant.account));
    let period = request.start_of_work(&calls[0], &usual)..end;
    let commits = calls.each_ref().map(|calls| {
        Vec::from_iter(
            usual.commits(calls).into_iter().filter(|commit| period.contains(&commit.at())),
        )
    });
    let [expected, actual] = [0, 1].map(|side| request.writes(&calls[side], &commits[side]));
    let request = &request.name(&expected);
    let mut comparison = Comparison { request, answer, expected, actual };
    let Some(suspect) = comparison.effect() else { return Ok(None) };
    for (side, writes) in [&mut comparison.expected, &mut comparison.actual].into_iter().enumerate()
    {
        let Variant { plan, account } = variants[side];
        match context.read((plan, account), &commits[side], Some(end), runs)? {
            Ok(data) => writes.data = Some(data),
            Err(flaw) => return Ok(Some(context.anomaly(suspect, Some(flaw)))),
        }
    }
    Ok(comparison.effect().map(|effect| context.anomaly(effect, None)))
}

impl<'a> Request<'a> {
    fn find(context: &Context<'_>, calls: &'a Calls<'a>, usual: &Usual<'_>) -> Option<Self> {
        let first = calls.of_test().rfind(|call| call.at() < context.start)?;
        let cases = context.run.account.test.cases.iter();
        let own = cases.filter(|case| case.execution == context.case.execution);
        let end = own.map(|case| case.period.end).max()?;
        let own = calls
            .of_test()
            .filter(|call| (context.case.execution.start..=end).contains(&call.at()));
        let (earlier, later): (Vec<_>, Vec<_>) = own.partition(|call| call.index <= first.index);
        let is_copy =
            |call: &&&Call<'_>| call.is_copy_of(first) && context.case.period.contains(&call.at());
        let copies = later.iter().take_while(is_copy).count();
        // A test may also send the same request several times on purpose.
        let retries = match usual.longest_streak(&first.name) {
            0 | 1 => copies,
            _ if first.is_served() => 0,
            intended => {
                let streak = earlier.iter().rev().take_while(is_copy).count() + copies;
                copies.min(streak.saturating_sub(intended))
            }
        };
        Some(Self {
            attempts: [&[first], &later[..retries]].concat(),
            next: later.get(retries).copied(),
        })
    }

    /// Requests over gRPC or TLS are told apart by what they write.
    fn name(&self, without_fault: &Writes<'_>) -> String {
        let (own, mut commits) = (&self.first().name, without_fault.commits.iter());
        match commits.find(|commit| commit.is_of_request && name::is_opaque(own)) {
            Some(commit) => format!("the request with {}", commit.name),
            None => own.clone(),
        }
    }

    fn first(&self) -> &'a Call<'a> {
        self.attempts[0]
    }

    fn last(&self) -> &'a Call<'a> {
        self.attempts[self.attempts.len() - 1]
    }

    /// An error may have any status, so a usual answer is also one after which the test goes on as
    /// usual.
    fn answer(&self, context: &Context<'_>, usual: &Usual<'_>) -> Answer {
        let (last, case) = (self.last(), context.case);
        let status = last.exchange.status();
        let is_polling = self.next.is_some_and(|next| next.is_copy_of(last));
        let goes_on = usual.steps(&last.name).any(|(call, next)| {
            let [own, usual] = [self.next, next].map(|next| next.map(|next| &next.name));
            call.exchange.status() == status && (is_polling || own == usual)
        });
        let resumed = self.next.map_or(Duration::MAX, Call::at);
        let is_rejected = case.failures.iter().any(|failure| failure.at <= resumed);
        let precedes_fault = last.exchange.reply.is_some_and(|reply| reply.sent_at < context.start);
        let may_be_error = status == Some(Status::Other)
            && case.has_failed()
            && !context.stores.contains(&last.request().dest);
        match last.is_served() && !may_be_error && (precedes_fault || goes_on && !is_rejected) {
            true => Answer::Usual,
            false => Answer::Failure,
        }
    }

    /// The last moment before the test does something else.
    fn end(&self, context: &Context<'_>) -> Duration {
        let next = self.next.map_or(context.case.period.end, Call::at);
        next.saturating_sub(REACTION_TIME).max(self.last().at() + REACTION_TIME)
    }

    /// Whether the test was also waiting for another reply.
    fn is_concurrent(&self, without_fault: &Calls<'_>) -> bool {
        let mut others = without_fault.of_test().filter(|call| call.index < self.first().index);
        others
            .any(|call| call.exchange.reply.is_some_and(|reply| reply.sent_at > self.first().at()))
    }

    /// When the test last sent a request that writes. A worker may still be busy with that one.
    fn start_of_work(&self, without_fault: &Calls<'_>, usual: &Usual<'_>) -> Duration {
        let writes =
            |call: &&Call<'_>| call.is_commit || !usual.commits_of(without_fault, call).is_empty();
        without_fault.of_test().rfind(writes).map_or(Duration::ZERO, Call::at)
    }

    /// These commits of a run in which the test sends nothing after the request.
    fn writes<'c>(&self, calls: &Calls<'_>, commits: &[&'c Call<'_>]) -> Writes<'c> {
        let attempts = calls.of_test().filter(|call| call.index >= self.first().index);
        let own = attempts.flat_map(|attempt| calls.commits_of(attempt));
        let own = BTreeSet::from_iter(own.map(|commit| commit.index));
        let commit = |call: &&'c Call<'_>| Commit {
            name: &call.name,
            is_of_request: own.contains(&call.index),
        };
        Writes { commits: commits.iter().map(commit).collect(), data: None }
    }
}
