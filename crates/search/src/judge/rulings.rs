//! Rules on every open failure of a test program, and on the effect of a planned fault.

use std::sync::Arc;
use std::time::Duration;

use glomers_data::{DataCheck, Gap};
use glomers_plan::Plan;
use glomers_run::CheckedPlan;
use glomers_run::account::Account;
use glomers_run::replay::Replay;
use glomers_run::test_host::{CaseFailure, FailureId};
use glomers_verdict::Conclusion;
use glomers_verdict::cases::{CaseResult, CaseVerdict, Cause, Flaw, Reason, Ruling};
use glomers_verdict::rulings::{is_open, with_acceptance};
use glomers_workloads::test_program::case_name;

use super::baselines::Baselines;
use super::calls::Calls;
use super::changes::FailedRun;
use super::effects::{Anomaly, FaultedRun, examine};
use super::experiments::{Experiments, KnownEffect};
use super::likeness::is_recurrence;
use super::runs::{Abort, Runs};
use crate::executor::ExecuteError;

/// Whether a run has one planned fault, and a store whose data shows its effect. Under random
/// faults, only the effect behind a failure is examined.
pub(super) fn has_visible_effect(plan: &Plan, account: &Account) -> bool {
    plan.test_rules.ends_early && account.hits().next().is_some() && plan.reads_state()
}

/// Adds the rulings to a run. A held test gives the service `recovery` after the faults. Returns
/// how far the data was compared, if the run has one planned fault.
pub(super) fn add_rulings(
    plan: &CheckedPlan,
    run: &mut Conclusion,
    mut recovery: Duration,
    baselines: &Baselines,
    runs: &mut Runs<'_>,
) -> Result<Option<DataCheck>, ExecuteError> {
    let account = Arc::new(run.facts.account.clone());
    let replay = Replay::of_recorded_run(plan, &account.test.history, &run.faults)?;
    let faults = replay.checked().faults();
    let mut effect = KnownEffect::Unknown;
    let (mut check, mut unseen) = (None, None);
    if has_visible_effect(plan, &account) && !faults.is_empty() {
        let faulted = FaultedRun { plan, account: &account, earlier: &[], faults, recovery };
        match examine(&faulted, baselines, runs) {
            Ok(examined) => {
                (check, effect) = (Some(examined.check), KnownEffect::of(examined.anomaly));
                (recovery, unseen) = (examined.recovery, examined.unseen);
            }
            Err(Abort::Failed(error)) => return Err(error),
            Err(Abort::Diverged) => {
                check = Some(DataCheck::omitted(Gap::Diverged));
                let flaw = Flaw::Diverged.sentence();
                run.add_doubt(plan, format!("The fault's effect on the data is unknown. {flaw}"));
            }
        }
    }
    let right_data = check.as_ref().filter(|_| matches!(effect, KnownEffect::Harmless));
    let calls = match faults.first().map(|fault| fault.period().start) {
        Some(start) => Calls::after(start, plan, &account, right_data, baselines, runs)?,
        None => None,
    };
    let is_listed = |failure: &CaseFailure| calls.as_ref().is_some_and(|it| it.lists(failure));
    let mut decided = of_failures(&replay, &account, is_listed, |failed| {
        let failure = failed.failure.clone();
        let experiment =
            || Experiments::new(failed, effect.clone(), recovery, baselines, runs).conclude();
        match &calls {
            _ if failure.is_cut_short => {
                Ok(Ruling { flaw: Some(Flaw::ShortWait), ..Ruling::new(failure.id, Reason::Hangs) })
            }
            Some(calls) => calls.rule_or(&failure, experiment),
            None => experiment(),
        }
    })?;
    if let KnownEffect::Anomaly(anomaly) = &effect
        && !decided.iter().any(|(_, ruling)| matches!(ruling.cause, Some(Cause::Effect(_))))
    {
        decided.push(of_unasserted(anomaly, &account));
    }
    decided.extend(unseen.map(|operation| of_unasserted(&operation, &account)));
    if !decided.is_empty() {
        run.add_rulings(plan, with_acceptance(plan, decided));
    }
    Ok(check)
}

/// Each failure that is open or `is_listed`, with its ruling. Only those that are new get
/// experiments.
fn of_failures<'a>(
    replay: &'a Replay,
    account: &Arc<Account>,
    is_listed: impl Fn(&CaseFailure) -> bool,
    mut examine: impl FnMut(FailedRun<'a>) -> Result<Ruling, ExecuteError>,
) -> Result<Vec<(CaseResult, Ruling)>, ExecuteError> {
    let cases = account.test.cases.iter();
    let all = cases.flat_map(|case| case.failures.iter().map(move |failure| (case, failure)));
    let mut open = Vec::from_iter(
        all.filter(|(_, failure)| is_open(replay.plan(), failure) || is_listed(failure)),
    );
    // The last try after the recovery says more than the earlier ones.
    open.sort_by_key(|(_, failure)| failure.is_retried);

    let mut decided = Vec::<(&CaseFailure, Ruling)>::new();
    for (case, failure) in open {
        let earlier = decided.iter().find(|(earlier, ruling)| {
            // Random faults fail one tolerance in many executions, each with other numbers.
            let depends_on_time = ruling.reason == Reason::TimeSensitive && !failure.is_final;
            is_recurrence(earlier, failure)
                || depends_on_time && earlier.is_of_same_assertion(failure)
        });
        let mut ruling = if let Some((_, earlier)) = earlier {
            earlier.clone()
        } else {
            let mut faults = replay.checked().faults().to_vec();
            faults.retain(|fault| fault.period().start <= failure.at);
            let account = Arc::clone(account);
            let case = case.clone();
            let failure = failure.clone();
            examine(FailedRun { replay: replay.plan(), account, case, failure, faults })?
        };
        // One bug leaves wrong data to all later cases.
        let follows_bug =
            decided.iter().any(|(_, earlier)| earlier.reason.verdict() == CaseVerdict::Wrong);
        if follows_bug
            && ruling.reason == Reason::MaybeLeftovers
            && ruling.flaw != Some(Flaw::NoRestart)
        {
            ruling = Ruling::new(failure.id, Reason::Leftovers);
        }
        let reason = ruling.reason.unless_crashed(failure);
        decided.push((failure, Ruling { failure: failure.id, reason, ..ruling }));
    }
    Ok(decided
        .into_iter()
        .map(|(failure, ruling)| (CaseResult::of_failure(failure), ruling))
        .collect())
}

/// An effect that no assertion has seen becomes one more failure of its execution.
fn of_unasserted(
    Anomaly { effect, flaw, case }: &Anomaly,
    account: &Account,
) -> (CaseResult, Ruling) {
    let operation = case.completion;
    let position = account.test.failures().filter(|other| other.id.operation == operation).count();
    let name = if case.is_shared && !case.has_failed() { case_name::WHOLE } else { &case.name };
    let ruling = Ruling {
        flaw: *flaw,
        cause: Some(Cause::Effect(effect.clone())),
        unseen_in: Some(name.to_owned()),
        ..Ruling::new(FailureId { operation, position }, Reason::Effect)
    };
    (CaseResult::new(name, Reason::Effect), ruling)
}
