//! The plans of the experiments on one failure: replays of its run, each with one change.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use glomers_plan::script::{ConnectionFault, Fault, Statement};
use glomers_plan::test::{Hold, Intervention, Loss};
use glomers_plan::{FaultScript, Plan};
use glomers_run::account::Account;
use glomers_run::nemeses::{KILL, REACTION_TIME};
use glomers_run::requests::{Entry, Exchange, MIN_WAIT, PointKind};
use glomers_run::test_host::{CaseFailure, CaseRun};
use glomers_workloads::test_program::execution;
use glomers_world::Side;

use super::runs::Change;
use crate::judge::DOWNTIME;

/// A test that is cut off may retry forever, so it gets only this much more time than it had taken.
const OVERTIME: Duration = Duration::from_secs(5);
/// A suite may report its results only after its other cases have given up too.
const OVERTIME_OF_SUITE: Duration = Duration::from_secs(60);

/// The test is sheltered from at most this many faults, one at a time.
const MAX_SHELTERS: usize = 3;

/// A failure, with its run.
pub(super) struct FailedRun<'a> {
    pub(super) replay: &'a Plan,
    pub(super) account: Arc<Account>,
    pub(super) case: CaseRun,
    pub(super) failure: CaseFailure,
    /// The faults that began before the failure.
    pub(super) faults: Vec<Statement>,
}

impl FailedRun<'_> {
    /// Only the first faults.
    pub(super) fn with_faults(&self, count: usize) -> Change {
        let (kept, dropped) = self.faults.split_at(count);
        self.change(
            dropped.first().map_or(Duration::MAX, |it| it.period().start),
            kept,
            Intervention::default(),
        )
    }

    /// There are no faults, but the case starts as late as it did with them.
    pub(super) fn without_faults(&self) -> Change {
        let mut change = self.with_faults(0);
        let executions = self.account.test.cases.iter().map(|case| case.execution);
        let first_final = executions.filter(|it| it.is_final).map(|it| it.start).min();
        if let Some(start) = first_final.filter(|_| self.case.execution.is_final) {
            change.plan.test_rules.ends_early = false;
            change.plan.time_limit = start.saturating_sub(self.replay.recovery);
        }
        change
    }

    /// From this time on, the test gets no answer.
    pub(super) fn cut_off(&self, at: Duration) -> Change {
        let mut change = self.change(at, &self.faults, self.losing(Loss::After(at)));
        change.plan.time_limit = change.plan.time_limit.min(self.case.period.end + DOWNTIME);
        change
    }

    /// The test stands still until this long after the faults. Its later requests may be lost.
    pub(super) fn held(&self, margin: Duration, is_cut_off: bool) -> Option<Change> {
        let start = self.hold_start()?;
        let healed = self.faults.iter().map(|fault| fault.period().end).max()?;
        let mut intervention = match is_cut_off {
            true => self.losing(Loss::WritesFrom(self.account.test.writes_before(start))),
            false => Intervention::default(),
        };
        intervention.hold = Some(Hold::Frozen(start..healed.max(start) + margin));
        Some(self.change(start, &self.faults, intervention))
    }

    /// For each of the last faults that have begun during the case: it is the last one, and the
    /// test stands still from its start until this long after it. So no later request fails.
    pub(super) fn sheltered(&self, margin: Duration) -> impl Iterator<Item = Change> {
        let counts = (1..=self.faults.len()).rev().filter(|&count| {
            let last = &self.faults[count - 1];
            last.period().start >= self.case.period.start
                && !matches!(last.fault, Some(Fault::Stall { .. }))
        });
        counts.take(MAX_SHELTERS).map(move |count| {
            let faults = &self.faults[..count];
            let start = faults[count - 1].period().start + REACTION_TIME;
            let healed = faults.iter().map(|fault| fault.period().end).fold(start, Duration::max);
            let hold = Some(Hold::Frozen(start..healed + margin));
            self.change(start, faults, Intervention { hold, ..Intervention::default() })
        })
    }

    /// There are no faults, but the test stands still from where the longest one met the case, for
    /// this much longer than they all have kept it from going on.
    pub(super) fn only_held(&self, margin: Duration) -> Option<Change> {
        self.only(Hold::Frozen(self.lost_time(margin, Duration::MAX)?))
    }

    /// There are no faults, but the test loses as much time as they have cost it, up to a limit.
    pub(super) fn only_delayed(&self, limit: Duration) -> Option<Change> {
        self.only(Hold::Delayed(self.lost_time(MIN_WAIT, limit)?))
    }

    fn only(&self, hold: Hold) -> Option<Change> {
        let intervention = Intervention { hold: Some(hold), ..Intervention::default() };
        Some(self.change(self.faults.first()?.period().start, &[], intervention))
    }

    fn lost_time(&self, margin: Duration, limit: Duration) -> Option<Range<Duration>> {
        let (begin, failure) = (self.case.period.start, &self.failure);
        let periods = self.faults.iter().map(Statement::period);
        let healed = periods.clone().map(|it| it.end).chain(failure.traffic.failed_at()).max()?;
        let later_writes = self.account.test.writes_in(&(healed..failure.at));
        let resumed = later_writes.first().unwrap_or(&healed);
        let mut met = periods.filter(|it| begin <= it.end).map(|it| it.start.max(begin)..it.end);
        let longest = met.clone().rev().max_by_key(|it| it.end.saturating_sub(it.start));
        let [first, start] = [met.next(), longest].map(|it| it.map_or(begin, |it| it.start));
        let start = start + REACTION_TIME;
        Some(start..start + limit.min(resumed.saturating_sub(first) + margin))
    }

    /// The index of the exchange that was in flight at the last fault.
    pub(super) fn in_flight(&self) -> Option<usize> {
        let last = self.faults.last()?;
        let period = last.period();
        let is_hit = |entry: &&Entry| match &last.fault {
            Some(Fault::Connection(fault)) => fault.number == entry.connection,
            Some(
                Fault::Kill(hosts)
                | Fault::Pause(hosts)
                | Fault::Deploy(hosts, _)
                | Fault::Reset { nodes: hosts, .. },
            ) => hosts.contains(&entry.src) || hosts.contains(&entry.dest),
            _ => false,
        };
        let requests = self.account.requests.iter().filter(|it| it.kind == PointKind::Request);
        let entry = requests.filter(|entry| entry.at < period.start).rfind(is_hit)?;
        let is_own = |Exchange { request, .. }: &Exchange| {
            request.connection == entry.connection && request.at <= entry.at
        };
        self.account
            .exchanges
            .iter()
            .rposition(is_own)
            .filter(|_| period.start < entry.at + MIN_WAIT)
    }

    /// Whether that request has caused a commit, and so has a copy of it before the failure.
    pub(super) fn is_repeated(&self) -> bool {
        let all = &self.account.exchanges;
        self.in_flight().is_some_and(|first| is_repeated_before(self.failure.at, all, first))
    }

    /// The same faults, but that request is held, and then lost.
    pub(super) fn never_arrived(&self) -> Option<Change> {
        let Entry { at, connection: number, .. } =
            self.account.exchanges[self.in_flight()?].request;
        let (sent, period) = (at + REACTION_TIME, self.faults.last()?.period());
        let fault = |held| Fault::Connection(ConnectionFault { held, number });
        let lasts = period.end.saturating_sub(sent) + REACTION_TIME;
        let mut faults = self.faults.clone();
        faults.push(Statement::at(sent, Some(lasts), fault(Some(Side::Initiator))));
        faults.push(Statement::at(period.end, None, fault(None)));
        faults.sort_by_key(|fault| fault.period().start);
        Some(self.change(sent, &faults, Intervention::default()))
    }

    /// Besides, the test gets no answer from this time on.
    pub(super) fn never_arrived_and_cut_off(&self, at: Duration) -> Option<Change> {
        let mut change = self.never_arrived()?;
        change.plan.test_rules.intervention = self.losing(Loss::After(at));
        Some(Change { at: change.at.min(at), ..change })
    }

    /// No server has a fault, but the test loses the request where an earlier case's trouble began,
    /// or the next one.
    pub(super) fn only_interrupted(&self, trouble: &CaseRun, has_arrived: bool) -> Option<Change> {
        let test = &self.account.test;
        let failed = trouble.traffic.streaks.first().map(|streak| streak.first_write);
        let write = failed.or_else(|| test.writes_before(trouble.period.end).checked_sub(1))?;
        let write = write.checked_sub(test.writes_before(trouble.execution.start))?;
        let write = write + usize::from(has_arrived);
        let (intervention, executions) = match trouble.execution == self.case.execution {
            true => (Intervention { loss: Some(Loss::Write(write)), ..Intervention::default() }, 1),
            false => (self.losing(Loss::WritesFrom(write)), 2),
        };
        // This is no replay: the troubled execution becomes the first one.
        let mut change = self.change(Duration::ZERO, &[], intervention);
        change.plan.test_rules.cut_short();
        change.plan.operations = Some(vec![execution(0); executions]);
        change.plan.time_limit = self.replay.test_options().timeout + DOWNTIME;
        Some(change)
    }

    /// The hosts restart after the faults. A volatile one would also forget the test's leftovers.
    pub(super) fn restarted(&self) -> Option<Change> {
        let mut hosts = self.replay.hosts();
        hosts.retain(|host| host.accepts(KILL) && !host.is_volatile);
        let kill = Fault::Kill(hosts.iter().map(|host| host.name.clone()).collect());
        let at = self.replay.time_limit;
        let faults = [&self.faults[..], &[Statement::at(at, Some(DOWNTIME), kill)]].concat();
        // The operations may have ended before the time limit, but not before the last fault.
        let mut change =
            self.change(self.faults.last()?.period().start, &faults, Intervention::default());
        change.plan.time_limit = at + 2 * DOWNTIME;
        (!hosts.is_empty()).then_some(change)
    }

    /// The replay until the end of the case, with these faults.
    fn change(&self, at: Duration, faults: &[Statement], intervention: Intervention) -> Change {
        let nemesis_script = Some(FaultScript::new(faults));
        let mut plan = Plan { nemesis_script, fail_fast: false, ..self.replay.clone() };
        plan.test_rules.intervention = intervention;
        let CaseRun { execution, period, .. } = &self.case;
        if !execution.is_final {
            plan.test_rules.cut_short();
            if let Some(operations) = &mut plan.operations {
                operations.retain(|it| it.at < period.end || it.at <= execution.start);
            }
        }
        Change { plan, at: at.min(self.failure.at) }
    }

    /// A series of losses, with the timeout of a test that is cut off.
    fn losing(&self, loss: Loss) -> Intervention {
        let overtime = if self.case.is_named() { OVERTIME_OF_SUITE } else { OVERTIME };
        let cases = self.account.test.cases.iter();
        let longest = cases.map(|case| case.period.end.saturating_sub(case.execution.start)).max();
        let timeout = longest.unwrap_or_default() + overtime;
        let timeout = Some(timeout.min(self.replay.test_options().timeout));
        Intervention { loss: Some(loss), timeout, ..Intervention::default() }
    }

    /// The test is held once the fault has done its damage, which may take the test's own timeout.
    fn hold_start(&self) -> Option<Duration> {
        let (failure, last) = (&self.failure, self.faults.last()?);
        let mut start = last.period().start.max(self.case.execution.start);
        if !failure.traffic.is_refused && !failure.hangs {
            start = start.max(failure.traffic.failed_at().unwrap_or_default());
        }
        // The error of a disk waits for a request.
        if let Some(Fault::Disk(..)) = last.fault {
            let last_write = self.account.test.writes_in(&(Duration::ZERO..failure.at)).last()?;
            start = start.max(last_write.saturating_sub(2 * REACTION_TIME));
        }
        Some(start + REACTION_TIME).filter(|start| *start < failure.at)
    }
}

/// Whether the exchange at index `first` causes a commit, and its sender's next such one is a copy.
fn is_repeated_before(end: Duration, all: &[Exchange], first: usize) -> bool {
    let commits = |index: usize| {
        let Exchange { request, synced_at, reply, .. } = &all[index];
        let replied_at = reply.map_or(request.at, |reply| reply.sent_at);
        let mut during = all[index..].iter().take_while(|other| other.request.at < replied_at);
        synced_at.is_some()
            || during.any(|other| other.request.src == request.dest && other.synced_at.is_some())
    };
    let is_next =
        |&index: &usize| all[index].request.src == all[first].request.src && commits(index);
    commits(first)
        && (first + 1..all.len())
            .find(is_next)
            .is_some_and(|next| all[next].digest == all[first].digest && all[next].request.at < end)
}

#[cfg(test)]
mod tests {
    use glomers_run::requests::samples::{commit, request};

    use super::*;

    #[test]
    fn only_a_committed_copy_before_the_failure_is_a_repetition() {
        let failure = Duration::from_secs(2);
        for (next, expected) in [
            (commit("INCR a", 1), true),
            (commit("INCR a", 3), false),
            (commit("INCR b", 1), false),
            (request("INCR a", 1), false),
        ] {
            let all = [commit("INCR a", 0), next];
            assert_eq!(is_repeated_before(failure, &all, 0), expected, "{:?}", all[1]);
        }
    }
}
