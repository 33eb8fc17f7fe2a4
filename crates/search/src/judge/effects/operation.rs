//! Finds the operation that a fault has met, and the test's retries of it.
//!
//! In a request to an application, a retry is whatever the test sends until it rejoins its sequence
//! of requests without the fault. A marked call has its retries within itself. The retry of an
//! unmarked request to a store must have the same bytes.
//! The traffic only decides where the test is held. The data then decides what has happened.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use glomers_plan::cluster_file::TEST;
use glomers_protocol::NodeId;
use glomers_run::account::Account;
use glomers_run::nemeses::REACTION_TIME;
use glomers_run::requests::{Entry, Exchange};
use glomers_run::test_host::CaseRun;
use glomers_wire::name;
use glomers_wire::status::Status;

use crate::judge::baselines::FixedParts;

/// A case that retries waits at least this long before it ends. On the test's own host, the next
/// case may send its request before the launcher has read that end.
const MIN_ROUND_TRIP: Duration = Duration::from_micros(50);

/// Where the application runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// On other hosts, or as a library of the test. All requests of the test's host are steps.
    Remote,
    /// On a port of the test's own host. That host's requests to others are the application's.
    Embedded,
}

/// One request of the test.
pub(super) struct Step<'a> {
    pub(super) name: String,
    pub(super) exchange: &'a Exchange,
}

/// The requests of one execution of the test, in their order.
pub(super) struct Steps<'a> {
    pub(super) all: Vec<Step<'a>>,
    layout: Layout,
    /// When the execution has ended.
    pub(super) end: Duration,
}

/// The request that a fault has met, in the runs with and without it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Operation {
    /// Its steps without the fault. There are several if the test has sent them concurrently.
    pub(super) usual: Range<usize>,
    /// Under the fault, its steps and their retries end at this index.
    pub(super) actual_end: usize,
    /// Whether the test has then gone on as it does without the fault.
    pub(super) has_rejoined: bool,
}

impl Layout {
    /// The layout of a case's last operation before a time.
    pub(super) fn of(run: &Account, case: &CaseRun, until: Duration, stores: &[NodeId]) -> Self {
        let callers = BTreeSet::from_iter(run.exchanges.iter().map(|it| &it.request.src));
        let is_to_application = |Entry { dest, name, .. }: &Entry| {
            callers.contains(dest) || stores.contains(dest) && name::is_route(name)
        };

        let (mut last, mut busy_until) = (Self::Remote, Duration::ZERO);
        let begun = run.exchanges.iter().take_while(|it| it.request.at < until);
        for Exchange { request, reply, .. } in begun.filter(|it| it.request.src.as_str() == TEST) {
            // The start of a case is only an estimate, so a request that is in flight then counts
            // too.
            let end = reply.map_or(request.at, |reply| reply.sent_at);
            if is_own(request) && case.period.start <= end {
                (last, busy_until) = (Self::Embedded, busy_until.max(end));
            } else if request.at >= busy_until && !is_own(request) && is_to_application(request) {
                last = Self::Remote;
            }
        }
        if has_embedded_application(run) { last } else { Self::Remote }
    }
}

/// Whether the test's host calls another one while the test waits for its own.
pub(in crate::judge) fn has_embedded_application(run: &Account) -> bool {
    let is_call = |it: &Entry| it.src.as_str() == TEST && it.dest.as_str() != TEST;
    run.exchanges.iter().enumerate().any(|(index, own)| {
        let replied_at = own.reply.map_or(Duration::MAX, |reply| reply.sent_at);
        let later = run.exchanges[index + 1..].iter().map(|exchange| &exchange.request);
        is_own(&own.request) && later.take_while(|it| it.at < replied_at).any(is_call)
    })
}

/// The ports of the test's host that an application there calls while it answers the test.
pub(super) fn mock_ports(exchanges: &[Exchange]) -> Vec<u16> {
    let own = Vec::from_iter(exchanges.iter().filter(|exchange| is_own(&exchange.request)));
    let mut ports = BTreeSet::new();
    for (index, outer) in own.iter().enumerate() {
        let Some((arrived_at, reply)) = outer.arrived_at.zip(outer.reply) else { continue };
        let during = own[index + 1..].iter().take_while(|inner| inner.request.at < reply.sent_at);
        let calls = during.filter(|it| it.port != outer.port && it.request.at >= arrived_at);
        ports.extend(calls.filter(|it| !it.request.is_call()).map(|call| call.port));
    }
    Vec::from_iter(ports)
}

/// Whether an exchange is a request of the test to the application on its own host.
pub(super) fn is_to_application(exchange: &Exchange, mocks: &[u16]) -> bool {
    is_own(&exchange.request) && !mocks.contains(&exchange.port)
}

fn is_own(request: &Entry) -> bool {
    request.src.as_str() == TEST && request.dest.as_str() == TEST
}

impl Step<'_> {
    pub(super) fn at(&self) -> Duration {
        self.exchange.request.at
    }

    pub(super) fn replied_at(&self) -> Option<Duration> {
        self.exchange.reply.map(|reply| reply.sent_at)
    }

    /// Whether the test has sent it straight to one of these stores, as a library does.
    pub(super) fn is_to_store(&self, stores: &[NodeId]) -> bool {
        let request = &self.exchange.request;
        stores.contains(&request.dest) && !name::is_route(&request.name)
    }

    fn is_copy_of(&self, other: &Self) -> bool {
        self.exchange.digest == other.exchange.digest && self.name == other.name
    }

    /// Whether it may be an attempt of another step. Encrypted requests have no names to compare.
    fn is_like(&self, other: &Self) -> bool {
        self.name == other.name || name::is_opaque(&self.name) && name::is_opaque(&other.name)
    }
}

impl<'a> Steps<'a> {
    /// Those of the execution with this index, if it has ended.
    pub(super) fn of(
        run: &'a Account,
        execution: usize,
        layout: Layout,
        parts: &FixedParts,
    ) -> Option<Self> {
        let case = run.test.cases.iter().find(|case| case.execution.index == execution)?;
        let completion = run.test.history.iter().find(|entry| entry.index == case.completion)?;
        let end = Duration::from_nanos(completion.time_ns);
        let mocks = mock_ports(&run.exchanges);
        let is_step = |Step { exchange, .. }: &Step<'_>| {
            let request = &exchange.request;
            request.src.as_str() == TEST
                && match layout {
                    Layout::Remote => !request.is_call(),
                    Layout::Embedded => is_to_application(exchange, &mocks),
                }
                && !request.content.is_preparation
                && (case.execution.start..=end).contains(&request.at)
        };
        let named = run.exchanges.iter().zip(parts.names(&run.exchanges));
        let all = named.map(|(exchange, name)| Step { name, exchange }).filter(is_step).collect();
        Some(Self { all, layout, end })
    }

    /// Drops the calls before `start` that are no operations in the `usual` run, which is equal
    /// until then. `None` if one of its calls is none here, since it never ends.
    pub(super) fn aligned_with(mut self, usual: &Steps<'_>, start: Duration) -> Option<Self> {
        let early_calls = |steps: &Steps<'_>| {
            let calls =
                steps.all.iter().filter(|it| it.at() < start && it.exchange.request.is_call());
            BTreeSet::from_iter(calls.map(|it| it.exchange.request.exchange_key()))
        };
        let (own, expected) = (early_calls(&self), early_calls(usual));
        let surplus = &own - &expected;
        self.all.retain(|it| !surplus.contains(&it.exchange.request.exchange_key()));
        own.is_superset(&expected).then_some(self)
    }

    /// The last moment at which the test has not begun the step with this index. A server may give
    /// up on a worker that waits for the first request of a connection.
    pub(super) fn before(&self, index: usize) -> Duration {
        let Some(step) = self.all.get(index) else { return self.end };
        let is_idle = |at: &Duration| {
            self.all[..index].last().is_none_or(|last| last.replied_at().unwrap_or(last.at()) < *at)
        };
        let connected_at = step.exchange.connected_at.filter(is_idle);
        connected_at.unwrap_or(step.at()).saturating_sub(REACTION_TIME)
    }

    /// When to hold the test, so that it does nothing after the steps before this index. An
    /// embedded application shares its host with the teardown, so it must not even reply.
    pub(super) fn after(&self, index: usize) -> Duration {
        let replied_at = self.all[..index].last().and_then(Step::replied_at);
        match replied_at.filter(|_| self.layout == Layout::Embedded) {
            Some(at) => self.before(index).min(at.saturating_sub(REACTION_TIME)),
            None => self.before(index),
        }
    }

    /// The index that a step of another run has here, by its name and its count. Without such a
    /// step, that is the end.
    pub(super) fn counterpart(&self, other: &Steps<'_>, index: usize) -> usize {
        let Some(Step { name, .. }) = other.all.get(index) else { return self.all.len() };
        let earlier = other.all[..index].iter().filter(|step| step.name == *name).count();
        let mut own = (0..self.all.len()).filter(|&index| self.all[index].name == *name);
        own.nth(earlier).unwrap_or(index.min(self.all.len()))
    }

    /// The step with this index, and all that are in flight together with it.
    fn group(&self, index: usize) -> Range<usize> {
        let mut start = 0;
        let mut busy_until = Duration::ZERO;
        for (position, step) in self.all.iter().enumerate() {
            if step.at() >= busy_until {
                if position > index {
                    return start..position;
                }
                start = position;
            }
            busy_until = busy_until.max(step.replied_at().unwrap_or_default());
        }
        start..self.all.len()
    }
}

impl Operation {
    /// The last operation that the test has begun before `start`. Until then, both runs are equal.
    pub(super) fn find(
        usual: &Steps<'_>,
        actual: &Steps<'_>,
        start: Duration,
        case: &CaseRun,
        stores: &[NodeId],
    ) -> Option<Self> {
        let index = usual.all.partition_point(|step| step.at() < start).checked_sub(1)?;
        let group = usual.group(index);
        let own = &usual.all[group.clone()];
        let following = &usual.all[group.end..];
        let first_end = group.end.min(actual.all.len());

        // How far the test follows its usual sequence from an index on. The end counts as a step.
        let agreement = |end: usize| {
            let rest = &actual.all[end..];
            let common = rest.iter().zip(following).take_while(|(a, b)| a.name == b.name).count();
            common + usize::from(common == rest.len() && common == following.len())
        };

        if own[0].exchange.request.is_call() || own[0].is_to_store(stores) {
            let attempts = &actual.all[group.start.min(first_end)..first_end];
            let lost = attempts
                .iter()
                .filter(|it| it.is_to_store(stores) && it.exchange.status().is_none());
            let ends = lost.filter_map(|lost| end_of_copy(lost, first_end, usual, actual));
            let actual_end = ends.max().unwrap_or(first_end);
            return Some(Self {
                usual: group,
                actual_end,
                has_rejoined: agreement(actual_end) > 0,
            });
        }

        // A later request with the same name may be a retry, until one has clearly succeeded.
        let mut ends = vec![first_end];
        let mut is_done = actual.all[group.start.min(first_end)..first_end].iter().all(|step| {
            let is_undisturbed = step.replied_at().is_some_and(|at| at < start);
            is_undisturbed && step.exchange.status().is_some() || has_succeeded(step, own)
        });
        for (position, step) in actual.all.iter().enumerate().skip(first_end) {
            if is_done || step.at() + MIN_ROUND_TRIP > case.period.end {
                break;
            }
            let Some(first) = own.iter().find(|first| first.is_like(step)) else { continue };
            // If the case's end is unknown, the next case may begin with such a request.
            let is_before_step = |period: &Range<Duration>| period.end < step.at() + MIN_ROUND_TRIP;
            let may_have_ended = case.is_shared || case.likely_period.iter().any(is_before_step);
            let is_in_case = !(may_have_ended && case.has_failed())
                || step.exchange.digest == first.exchange.digest
                || agreement(position + 1) > following.len();
            if is_in_case {
                ends.push(position + 1);
                is_done = own.len() == 1 && has_succeeded(step, own);
            }
        }

        let best = ends.iter().copied().rev().max_by_key(|&end| agreement(end))?;
        if agreement(best) > 0 {
            return Some(Self { usual: group, actual_end: best, has_rejoined: true });
        }
        // The test has given up. Only its immediate retries are sure to belong to the operation.
        let retries = ends.iter().zip(first_end..).take_while(|(end, next)| **end == *next).count();
        Some(Self { usual: group, actual_end: ends[retries - 1], has_rejoined: false })
    }

    pub(super) fn is_concurrent(&self) -> bool {
        self.usual.len() > 1
    }
}

/// The index after the first answered copy of a lost request, from `start` on. The test may send
/// the same request several times on purpose, so it must have more copies than without the fault.
fn end_of_copy(
    lost: &Step<'_>,
    start: usize,
    usual: &Steps<'_>,
    actual: &Steps<'_>,
) -> Option<usize> {
    let copies = |steps: &Steps<'_>| steps.all.iter().filter(|it| it.is_copy_of(lost)).count();
    let is_retry = |it: &Step<'_>| it.is_copy_of(lost) && it.exchange.status().is_some();
    let position = actual.all[start..].iter().position(is_retry)?;
    (copies(actual) > copies(usual)).then_some(start + position + 1)
}

/// Whether an attempt has got the status that its step gets without the fault. In an unknown
/// protocol, any reply may be an error.
pub(super) fn has_succeeded(attempt: &Step<'_>, usual: &[Step<'_>]) -> bool {
    let status = attempt.exchange.status();
    matches!(status, Some(Status::Http(_) | Status::Success))
        && usual.iter().any(|step| step.name == attempt.name && step.exchange.status() == status)
}

#[cfg(test)]
mod tests;
