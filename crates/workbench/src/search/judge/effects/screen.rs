//! Chooses the suspects among the faults of a batch, by the rules that choose them in single runs.
//! Those rules see only the fault's own part of the run, and the same part of the baseline.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use glomers_protocol::NodeId;

use super::calls::Calls;
use super::usual::Usual;
use super::{Context, FaultedRun, case_at, library, service, stores};
use crate::executor::ExecuteError;
use crate::plan::Plan;
use crate::run::account::Account;
use crate::run::batch::Attempt;
use crate::run::requests::{Exchange, MAX_ENTRIES};
use crate::run::test_host::{CaseRun, TestRecord};
use crate::search::judge::baselines::{Baseline, Baselines, FixedParts};
use crate::search::judge::runs::{Execute, Runs};

pub(crate) struct EffectScreen<'a> {
    baselines: &'a Baselines,
    suite: Arc<Baseline>,
    stores: Vec<NodeId>,
}

/// The parts of a run that all its faults share.
struct Screened<'a> {
    plan: &'a Plan,
    account: &'a Account,
    /// The writes that belong to no request.
    ignored: &'a BTreeSet<String>,
}

impl<'a> EffectScreen<'a> {
    /// `None` if no host has the key `state`.
    pub(crate) fn new(
        plan: &Plan,
        baselines: &'a Baselines,
        execute: Execute<'_>,
    ) -> Result<Option<Self>, ExecuteError> {
        let stores = stores(plan);
        let suite = (!stores.is_empty()).then(|| baselines.of_suite(&mut Runs::new(execute)));
        Ok(suite.transpose()?.map(|suite| Self { baselines, suite, stores }))
    }

    /// Whether the servers also write after they have replied. Such a write can't be attributed to
    /// one of several faults.
    pub(crate) fn has_background_writes(&self) -> bool {
        let usual = Usual::of(&self.suite, &self.suite.parts, &self.stores);
        !usual.background(&usual.calls).is_empty()
    }

    /// The indices of the faults whose effect needs a run of its own.
    pub(crate) fn suspects(&self, plan: &Plan, account: &Account) -> BTreeSet<usize> {
        let usual = Usual::of(&self.suite, &FixedParts::of(&account.exchanges), &self.stores);
        let run = Screened { plan, account, ignored: &usual.ignored };
        let mut suspects = BTreeSet::new();
        for attempts in account.batch.attempts.chunk_by(|one, next| one.execution == next.execution)
        {
            let index = attempts[0].execution;
            let [start, end] = [index, index + 1].map(|index| {
                account.test.cases_of(index).first().map_or(Duration::MAX, |it| it.execution.start)
            });
            let execution = excerpt(account, start..end, account.test.cases_of(index));
            let is_unrecorded = account.requests.get(MAX_ENTRIES - 1).is_some_and(|it| it.at < end);
            let calls = Calls::new(&execution.exchanges, &self.suite.parts, &self.stores);
            let last_stray = usual.background(&calls).last().map(|commit| commit.at());
            let is_suspect = |attempt: &&Attempt| match attempts {
                _ if is_unrecorded => true,
                [_] => self.is_suspect(&run, attempt, &execution, &self.suite),
                _ => last_stray > Some(attempt.start) || self.is_suspect_in_case(&run, attempt),
            };
            let hits = attempts.iter().filter(|attempt| attempt.is_hit);
            suspects.extend(hits.filter(is_suspect).map(|attempt| attempt.fault));
        }
        suspects
    }

    fn is_suspect_in_case(&self, run: &Screened<'_>, attempt: &Attempt) -> bool {
        let excerpts = || {
            let own = attempt.case(run.plan.batch()?, &run.account.test)?;
            let is_same = |it: &&CaseRun| (&it.name, it.occurrence) == (&own.name, own.occurrence);
            let usual = self.suite.account.test.cases.iter().find(is_same)?;
            Some([(run.account, own), (&self.suite.account, usual)].map(|(account, case)| {
                let period = case.likely_period.as_ref().unwrap_or(&case.period).clone();
                excerpt(account, period, std::slice::from_ref(case))
            }))
        };
        excerpts().is_none_or(|[actual, account]| {
            let (parts, bypassed) = (self.suite.parts.clone(), self.suite.bypassed.clone());
            let usual = Baseline { account, idle_from: Duration::MAX, parts, bypassed };
            self.is_suspect(run, attempt, &actual, &usual)
        })
    }

    fn is_suspect(
        &self,
        &Screened { plan, ignored, .. }: &Screened<'_>,
        &Attempt { start, .. }: &Attempt,
        account: &Account,
        baseline: &Baseline,
    ) -> bool {
        let Some(case) = case_at(account, start) else { return false };
        let run = &FaultedRun { plan, account, earlier: &[], faults: &[], recovery: plan.recovery };
        let (stores, baselines) = (self.stores.clone(), self.baselines);
        let context = Context { run, case, start, stores, baseline, baselines };
        let calls = context.calls(account);
        let mut usual = Usual::of(baseline, &FixedParts::of(&account.exchanges), &self.stores);
        usual.ignored.clone_from(ignored);
        library::suspect(&context, &calls).is_some()
            || service::suspect(&context, &calls, &usual).is_some()
    }
}

/// A run with only these cases, and the requests of this period.
fn excerpt(
    Account { exchanges, .. }: &Account,
    period: Range<Duration>,
    cases: &[CaseRun],
) -> Account {
    let index = |time| exchanges.partition_point(|Exchange { request, .. }| request.at < time);
    let start = index(period.start);
    Account {
        exchanges: exchanges[start..index(period.end).max(start)].to_vec(),
        test: TestRecord { cases: cases.to_vec(), ..TestRecord::default() },
        ..Account::default()
    }
}
