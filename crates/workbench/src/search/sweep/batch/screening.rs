//! What one boot shows about each of its faults. It can clear a fault, but never convict one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_check::Validity;

use crate::plan::batch::Batch;
use crate::plan::cases::{CaseResult, Reason};
use crate::plan::cluster_file::TEST;
use crate::plan::service::TestRule;
use crate::run::CheckedPlan;
use crate::run::account::Account;
use crate::run::batch::Attempt;
use crate::run::nemeses::Fault;
use crate::run::test_host::{CaseFailure, CaseRun};
use crate::search::judge::validity_without_cases;
use crate::search::sweep::seed::Scope;
use crate::verdict::Conclusion;

/// A case is first assumed to depend on one of this many faults before it.
pub(super) const NEAREST_FAULTS: usize = 4;

/// Faults are known by their indices in the boot. One without a status needs another boot.
pub(super) struct Screening {
    pub(super) statuses: BTreeMap<usize, Status>,
    /// Whether a server has failed, or a case long after its fault. That clears no fault.
    pub(super) has_lasting_failure: bool,
}

pub(super) enum Status {
    /// Its case has passed or was interrupted, and the service has recovered by itself.
    Cleared(Option<CaseResult>),
    /// The same, if these failures of its case only report a failed request. The case got further
    /// answers, but they may be those of its teardown.
    MaybeInterrupted(Vec<CaseResult>),
    Suspect(Scope),
    /// It is one of several faults before the failure of a case that had none.
    Entangled,
    /// Its request may occur only after a fresh boot.
    Unreachable,
}

struct Boot<'a> {
    plan: &'a CheckedPlan,
    batch: &'a Batch,
    account: &'a Account,
}

/// `by_effect` has the faults whose commits differ from the usual ones.
pub(super) fn screen(
    plan: &CheckedPlan,
    run: &Conclusion,
    by_effect: &BTreeSet<usize>,
) -> Screening {
    let (account, batch) = (&run.facts.account, plan.batch().expect("it is the run of a batch"));
    let boot = Boot { plan, batch, account };
    let has_lasting_failure =
        validity_without_cases(run) != Validity::Valid || boot.has_failure_without_fault();
    let unreachable = account.batch.unreachable.iter();
    let mut statuses = BTreeMap::from_iter(unreachable.map(|&fault| (fault, Status::Unreachable)));
    for (index, attempt) in account.batch.attempts.iter().enumerate() {
        let next = account.batch.attempts.get(index + 1).map_or(Duration::MAX, |next| next.start);
        let has_effect = by_effect.contains(&attempt.fault).then_some(Status::Suspect(Scope::Case));
        let is_clear = attempt.is_hit && !has_lasting_failure && !boot.is_hidden(attempt, next);
        let own = attempt.case(batch, &account.test).into_iter().flat_map(counted);
        let failures = Vec::from_iter(own.map(|failure| failure.result.clone()));
        if let Some(status) = boot.suspicion(attempt, next).or(has_effect) {
            statuses.insert(attempt.fault, status);
        } else if is_clear {
            statuses.entry(attempt.fault).or_insert(match failures.is_empty() {
                true => Status::Cleared(boot.outcome(attempt)),
                false => Status::MaybeInterrupted(failures),
            });
        } else if !failures.is_empty() {
            statuses.insert(attempt.fault, Status::Suspect(Scope::Case));
        }
    }
    Screening { statuses, has_lasting_failure }
}

/// The cases with a failure that counts, in the executions that have had this fault.
pub(super) fn failed_cases(Account { batch, test, .. }: &Account, fault: usize) -> Vec<String> {
    let own = batch.attempts.iter().filter(|attempt| attempt.fault == fault);
    let cases = own.flat_map(|attempt| test.cases_of(attempt.execution));
    cases.filter(|case| counted(case).next().is_some()).map(|case| case.name.clone()).collect()
}

fn counted(case: &CaseRun) -> impl Iterator<Item = &CaseFailure> {
    case.failures.iter().filter(|failure| failure.result.counts())
}

impl Boot<'_> {
    /// Whether an execution has failed before its first fault.
    fn has_failure_without_fault(&self) -> bool {
        self.account.test.cases.iter().any(|case| {
            let first = self.account.batch.attempts_in(case.execution.index).first();
            counted(case).any(|failure| first.is_none_or(|attempt| failure.at < attempt.start))
        })
    }

    /// `next` is the start of the next fault.
    fn suspicion(&self, attempt: &Attempt, next: Duration) -> Option<Status> {
        let Account { batch, test, .. } = self.account;
        let (cases, neighbors) =
            (test.cases_of(attempt.execution), batch.attempts_in(attempt.execution));
        let own = attempt.case(self.batch, test);
        let mut failed = cases.iter().filter(|case| counted(case).any(|it| attempt.start <= it.at));
        let farthest =
            neighbors.iter().filter(|it| it.start > attempt.start).nth(NEAREST_FAULTS - 1);
        let is_near = |case: &CaseRun| farthest.is_none_or(|it| case.period.end <= it.start);
        if failed.clone().any(|case| is_near(case) && !self.has_fault(case)) {
            let is_alone = neighbors.len() == 1;
            return Some(if is_alone { Status::Suspect(Scope::Suite) } else { Status::Entangled });
        }
        // The failed request of a neighbor must not excuse this case.
        let has_own_excuse = |failure: &CaseFailure| {
            let streak = failure.traffic.streaks.last();
            streak.is_none_or(|streak| streak.start < next && attempt.start <= streak.end)
        };
        let has_ended_run = cases.is_empty() && next == Duration::MAX;
        let is_suspect = has_ended_run
            || failed.any(|case| {
                self.is_aimed_at(attempt, case)
                    && !(Some(case) == own && self.may_have_given_up(case))
            })
            || own.is_some_and(|case| !case.failures.iter().all(has_own_excuse))
            || attempt.is_hit && self.has_aftermath(attempt, next);
        is_suspect.then_some(Status::Suspect(Scope::Case))
    }

    /// Whether the failures of a case may report a failed request that it has not sent again. After
    /// a retry, the same message might be about a wrong answer.
    fn may_have_given_up(&self, case: &CaseRun) -> bool {
        let exchanges = self.account.exchanges.iter();
        let Some(failed_at) = case.traffic.failed_at() else { return false };
        let own = exchanges
            .filter(|it| case.period.contains(&it.request.at) && it.request.src.as_str() == TEST);
        let (earlier, later): (Vec<_>, Vec<_>) = own.partition(|it| it.request.at < failed_at);
        earlier
            .last()
            .is_some_and(|failed| later.iter().all(|it| it.request.name != failed.request.name))
            && counted(case).all(CaseFailure::may_be_honest)
    }

    /// Whether this case has met a fault that was aimed at it.
    fn has_fault(&self, case: &CaseRun) -> bool {
        let attempts = self.account.batch.attempts_in(case.execution.index).iter();
        let mut during = attempts.filter(|attempt| case.may_run_at(attempt.start));
        during.any(|attempt| self.is_aimed_at(attempt, case))
    }

    fn is_aimed_at(&self, attempt: &Attempt, case: &CaseRun) -> bool {
        self.batch.case_of(attempt.fault).map_or(case.is_shared, |name| name == case.name)
    }

    /// Whether a later case was interrupted too, although only one connection was reset. The next
    /// reset might repair a server that is stuck with a broken connection.
    fn has_aftermath(&self, attempt: &Attempt, next: Duration) -> bool {
        let mut statements = self.plan.batch_faults()[attempt.fault].iter();
        let is_later = |case: &&CaseRun| {
            attempt.start < case.period.start && case.period.end < next && !self.has_fault(case)
        };
        statements.all(|it| it.lasts.is_none() && matches!(it.fault, Some(Fault::Connection(_))))
            && next < Duration::MAX
            && !self.plan.test_rules.contains(&TestRule::NoRecovery)
            && self.account.test.cases.iter().filter(is_later).any(CaseRun::has_failed)
    }

    /// Whether a host has survived the fault, but has crashed before its case has passed again.
    fn is_hidden(&self, attempt: &Attempt, next: Duration) -> bool {
        let Account { restarts, ready, test, .. } = self.account;
        let exits = restarts.iter().map(|it| (it.exited.saturating_sub(*ready), &it.host));
        let own = exits.clone().filter(|(at, _)| (attempt.start..next).contains(at));
        let own = BTreeSet::from_iter(own.map(|(_, host)| host));
        let mut later = exits.filter(|(at, host)| *at >= next && !own.contains(host));
        let Some((crash, _)) = later.next() else { return false };
        let name = attempt.case(self.batch, test).map(|case| &case.name);
        !test.cases.iter().any(|case| {
            case.execution.index > attempt.execution
                && case.period.end <= crash
                && name.is_none_or(|name| case.name == *name)
                && !case.has_failed()
        })
    }

    /// What became of the fault's case, if one was running.
    fn outcome(&self, attempt: &Attempt) -> Option<CaseResult> {
        let test = &self.account.test;
        let running = test.cases_of(attempt.execution).iter();
        let running = running.filter(|case| case.may_run_at(attempt.start));
        let own = attempt.case(self.batch, test);
        let case = own.or_else(|| running.max_by_key(|case| case.has_failed()))?;
        let name = own.map_or(CaseResult::WHOLE, |case| &case.name);
        Some(match case.failures.first() {
            Some(failure) => CaseResult { assertion: None, ..failure.result.clone() },
            None => CaseResult::new(name, Reason::Passed),
        })
    }
}
