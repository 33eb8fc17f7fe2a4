//! Runs the experiments on the failures of a test program.
//!
//! An experiment is evidence only if it equals the failed run up to its change, the change takes
//! effect, and it does not disturb the case that it observes. Otherwise it has a [`Flaw`].

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use glomers_data::Extent;
use glomers_plan::Plan;
use glomers_plan::cluster_file::TEST;
use glomers_plan::script::Fault;
use glomers_run::account::Account;
use glomers_run::nemeses::KILL;
use glomers_run::requests::bypass::bypassed_stores;
use glomers_run::requests::{Entry, Exchange};
use glomers_run::test_host::{CaseFailure, CaseRun, TEARDOWN, TestRecord};
use glomers_verdict::cases::{CaseVerdict, Cause, Flaw, Reason, Ruling};
use glomers_workloads::test_program::case_name;
use glomers_workloads::test_program::completion::Requests;

use super::baselines::Baselines;
use super::changes::FailedRun;
use super::effects::{Anomaly, FaultedRun, examine, has_embedded_application};
use super::likeness::likeness;
use super::reasoning::{ControlRuns, Disturbance, Experiment, Reaction, Situation, decide};
use super::runs::{Abort, Change, Runs};
use crate::executor::ExecuteError;

/// A failure at an unknown time is compared with this many streaks of failed requests.
const MAX_STREAKS: usize = 8;
/// Few clients give up on a request within this time.
const SHORT_DELAY: Duration = Duration::from_millis(900);

/// The experiments on one failure.
pub(super) struct Experiments<'a, 'r> {
    failed: FailedRun<'a>,
    effect: KnownEffect,
    recovery: Duration,
    baselines: &'a Baselines,
    runs: &'a mut Runs<'r>,
    /// That of the last invalid experiment.
    flaw: Option<Flaw>,
}

/// What the fault behind a failure did to the data.
#[derive(Clone)]
pub(super) enum KnownEffect {
    /// It has not been examined yet.
    Unknown,
    Harmless,
    Anomaly(Rc<Anomaly>),
}

impl KnownEffect {
    pub(super) fn of(anomaly: Option<Anomaly>) -> Self {
        anomaly.map(Rc::new).map_or(Self::Harmless, Self::Anomaly)
    }
}

impl ControlRuns for Experiments<'_, '_> {
    type Error = Abort;

    fn situation(&self) -> Situation {
        let FailedRun { replay, account, case, failure, faults } = &self.failed;
        let in_flight = self.failed.in_flight().map(|index| &account.exchanges[index].request);
        let mut others = case.failures.iter().filter(|other| other.id != failure.id);
        let has_given_up = others.any(CaseFailure::may_be_honest);
        Situation {
            disturbance: match &faults[..] {
                [] => Disturbance::Overlap,
                all if all.iter().all(|it| matches!(it.fault, Some(Fault::Stall { .. }))) => {
                    Disturbance::Stall
                }
                _ => Disturbance::Fault,
            },
            is_final: case.execution.is_final,
            is_check: case.name == case_name::CHECK,
            is_concurrent: replay.concurrency > 1,
            follows_trouble: self.trouble().is_some(),
            retries: !replay.test_rules.habits.is_fragile && !has_given_up,
            is_repeated: self.failed.is_repeated(),
            is_fixture: in_flight.is_some_and(|request| may_be_fixture(request, replay, account)),
            has_failed_request: failure.has_failed_request(),
            may_be_honest: failure.may_be_honest(),
            lacks_message: failure.text.is_empty(),
            is_retried: failure.is_retried,
            is_unfinished: failure.is_unfinished,
            has_polled: failure.traffic.has_polled,
            has_slept: failure.traffic.has_slept,
            is_refused: failure.traffic.is_refused,
            hangs: failure.hangs,
        }
    }

    fn drop_later_faults(&mut self) -> Result<(), Abort> {
        while let [earlier @ .., last] = &self.failed.faults[..]
            && !earlier.is_empty()
            && last.period().start >= self.failed.case.execution.start
        {
            let account = self.run(self.failed.with_faults(earlier.len()))?;
            let Some(case) = self.counterpart(&account) else { break };
            let is_same = |it: &&CaseFailure| likeness(&self.failed.failure, it) == Reaction::Same;
            let Some(failure) = case.failures.iter().find(is_same) else { break };
            (self.failed.case, self.failed.failure) = (case.clone(), failure.clone());
            self.failed.faults.pop();
            self.failed.account = account;
        }
        Ok(())
    }

    fn reaction(&mut self, experiment: Experiment) -> Result<Reaction, Abort> {
        let failed = &self.failed;
        // A hold takes effect in any run that is equal until then, since it precedes the failure.
        let change = match experiment {
            Experiment::WithoutFaults => Some(failed.without_faults()),
            Experiment::HeldAndCutOff => failed.held(self.recovery, true),
            Experiment::OnlyHeld => failed.only_held(self.recovery),
            Experiment::OnlyDelayed => return self.only_delayed(),
            Experiment::Held => return self.held(),
            Experiment::NeverArrived => return self.never_arrived(),
            Experiment::CutOff => return self.cut_off(),
            Experiment::Restarted => return self.restarted(),
            Experiment::OnlyInterrupted { has_arrived } => {
                return self.only_interrupted(has_arrived);
            }
        };
        change.map_or(Ok(Reaction::Impossible), |change| self.observe(change))
    }

    fn effect(&mut self) -> Result<Option<Extent>, Abort> {
        let Some(anomaly) = self.anomaly()? else { return Ok(None) };
        let Anomaly { effect, flaw, .. } = &*anomaly;
        let is_proof = flaw.is_none() && (effect.extent == Extent::Twice || effect.is_acknowledged);
        Ok(is_proof.then_some(effect.extent))
    }

    fn has_anomaly(&mut self) -> Result<bool, Abort> {
        Ok(self.anomaly()?.is_some_and(|anomaly| anomaly.flaw.is_none()))
    }
}

impl<'a, 'r> Experiments<'a, 'r> {
    pub(super) fn new(
        failed: FailedRun<'a>,
        effect: KnownEffect,
        recovery: Duration,
        baselines: &'a Baselines,
        runs: &'a mut Runs<'r>,
    ) -> Self {
        Self { failed, effect, recovery, baselines, runs, flaw: None }
    }

    pub(super) fn conclude(mut self) -> Result<Ruling, ExecuteError> {
        let undecided = Ruling::new(self.failed.failure.id, Reason::Undecided);
        match decide(&mut self).and_then(|reason| self.with_cause(reason)) {
            Ok(ruling) => Ok(ruling),
            Err(Abort::Diverged) => Ok(Ruling { flaw: Some(Flaw::Diverged), ..undecided }),
            Err(Abort::Failed(error)) => Err(error),
        }
    }

    /// A failure that may be a symptom of an anomaly belongs to that anomaly's row.
    fn with_cause(&mut self, reason: Reason) -> Result<Ruling, Abort> {
        use Reason::{
            Arrival, Continued, Lasting, MaybeLeftovers, NoMessage, TimeSensitive, Undecided,
        };
        let is_wrong = reason.verdict() == CaseVerdict::Wrong;
        let mut ruling = Ruling::new(self.failed.failure.id, reason);
        ruling.flaw = self.flaw.filter(|_| reason.verdict() == CaseVerdict::Review);
        let may_be_symptom = matches!(
            reason,
            Arrival | Lasting | Undecided | Continued | MaybeLeftovers | TimeSensitive | NoMessage
        );
        // A case may wait for the work that a worker has lost.
        let is_in_background =
            self.failed.replay.test_rules.aim.as_ref().is_some_and(|it| it.is_background);
        if (may_be_symptom || is_in_background && self.failed.failure.hangs)
            && ruling.flaw != Some(Flaw::NoRestart)
            && let Some(anomaly) = self.anomaly()?
        {
            if !is_wrong {
                (ruling.reason, ruling.flaw) = (Reason::Effect, anomaly.flaw);
            }
            ruling.cause = Some(Cause::Effect(anomaly.effect.clone()));
        } else if let Some(index) = self.failed.in_flight().filter(|_| reason == Arrival) {
            let parts = self.baselines.parts(self.failed.replay, self.runs)?;
            let mut names = parts.names(&self.failed.account.exchanges[..=index]);
            ruling.cause = names.pop().map(Cause::Request);
        }
        Ok(ruling)
    }

    /// The anomaly that precedes the failure. Of several random faults, the last one is examined.
    fn anomaly(&mut self) -> Result<Option<Rc<Anomaly>>, Abort> {
        let FailedRun { account, case, faults, .. } = &self.failed;
        if matches!(self.effect, KnownEffect::Unknown)
            && !faults.is_empty()
            && !case.execution.is_final
        {
            let plan = &self.failed.with_faults(faults.len()).plan;
            let (earlier, faults) = faults.split_at(faults.len() - 1);
            let run = FaultedRun { plan, account, earlier, faults, recovery: self.recovery };
            self.effect = KnownEffect::of(examine(&run, self.baselines, self.runs)?.anomaly);
        }
        let KnownEffect::Anomaly(anomaly) = &self.effect else { return Ok(None) };
        Ok(Some(Rc::clone(anomaly)))
    }

    fn cut_off(&mut self) -> Result<Reaction, Abort> {
        let failure = &self.failed.failure;
        let reaction = match failure.traffic.failed_at().filter(|_| failure.is_located) {
            Some(failed_at) => self.observe(self.failed.cut_off(failed_at))?,
            None => self.cut_off_after_each_streak()?,
        };
        // A test may have one message for errors and wrong answers, which the cut itself causes.
        if reaction == Reaction::Same
            && (self.survives_failed_request()? || self.fails_if_sheltered()?)
        {
            return Ok(self.reject(Flaw::Disturbed));
        }
        Ok(reaction)
    }

    /// Finds the first failed requests after which the failure needs no more answers. They explain
    /// it, unless it may have preceded them.
    fn cut_off_after_each_streak(&mut self) -> Result<Reaction, Abort> {
        self.drop_later_faults()?;
        let FailedRun { case, failure, faults, .. } = &self.failed;
        let last_fault = faults.last().map_or(Duration::ZERO, |fault| fault.period().start);
        let since = last_fault.max(case.period.start);
        let streaks = failure.traffic.streaks.clone();
        for streak in streaks.iter().filter(|it| it.end >= last_fault).take(MAX_STREAKS) {
            if self.fails_without_answers(streak.end)? {
                let needs_earlier_answer = match streak.last_answer.filter(|at| *at > since) {
                    Some(answer) => {
                        self.fails_without_answers(answer)? && !self.fails_without_answers(since)?
                    }
                    None => false,
                };
                return Ok(if needs_earlier_answer { Reaction::Different } else { Reaction::Same });
            }
        }
        Ok(Reaction::Different)
    }

    /// Whether the failure stays the same if the test is cut off at this time. If a case polls
    /// until its deadline, the cut itself may cause that.
    fn fails_without_answers(&mut self, since: Duration) -> Result<bool, Abort> {
        let account = self.run(self.failed.cut_off(since))?;
        let case = self.counterpart(&account);
        let may_have_polled = self.failed.failure.traffic.has_gone_on
            && case.is_some_and(|case| case.traffic.failed_at() > Some(since + TEARDOWN));
        Ok(self.compare(case) == Reaction::Same && !may_have_polled)
    }

    /// Whether the case passes despite its failed request, if that request never arrives.
    fn survives_failed_request(&mut self) -> Result<bool, Abort> {
        let Some(change) = self.failed.never_arrived() else { return Ok(false) };
        let (account, own) = (self.run(change)?, &self.failed.case.traffic.errors);
        let case = self.counterpart(&account);
        Ok(case.is_some_and(|case| !case.has_failed() && case.traffic.errors == *own))
    }

    /// Whether a test that retries fails in the same way, although it has no reason to give up: at
    /// most one of its requests fails, and the others are answered.
    fn fails_if_sheltered(&mut self) -> Result<bool, Abort> {
        if !self.situation().retries {
            return Ok(false);
        }
        for change in Vec::from_iter(self.failed.sheltered(self.recovery)) {
            let start = change.at;
            let account = self.run(change)?;
            let Some(case) = self.counterpart(&account) else { continue };
            let later = Vec::from_iter(case.traffic.streaks.iter().filter(|it| it.end >= start));
            let could_go_on = match later[..] {
                [] => true,
                [only] => only.start == only.end && case.traffic.requests == Requests::SomeFailed,
                _ => false,
            };
            if could_go_on && self.compare(Some(case)) == Reaction::Same {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// A server may close the connections of a held test, and so end the case before its assertion,
    /// or the whole test before its report.
    fn held(&mut self) -> Result<Reaction, Abort> {
        let Some(change) = self.failed.held(self.recovery, false) else {
            return Ok(Reaction::Impossible);
        };
        let (start, account) = (change.at, self.run(change)?);
        let case = self.counterpart(&account);
        let is_disturbed = case.is_none_or(|case| case.traffic.failed_at() > Some(start));
        Ok(match self.compare(case) {
            Reaction::Gone | Reaction::Different if is_disturbed => self.reject(Flaw::Disturbed),
            reaction => reaction,
        })
    }

    fn never_arrived(&mut self) -> Result<Reaction, Abort> {
        let Some(change) = self.failed.never_arrived() else { return Ok(Reaction::Impossible) };
        let (held_at, account) = (change.at, self.run(change)?);
        if !account.hits().any(|fault| fault.start == account.ready + held_at) {
            return Ok(self.reject(Flaw::Missed));
        }
        let case = self.counterpart(&account);
        let reaction = self.compare(case);
        // A case that checks the data after an error still reports that error.
        let holds = matches!(reaction, Reaction::Gone | Reaction::Different)
            && self.has_anomaly()?
            && (reaction == Reaction::Gone || self.reports_only_error(case)?);
        Ok(if holds { Reaction::Passes } else { reaction })
    }

    /// Whether the failures of a case whose request has never arrived need no later answer.
    fn reports_only_error(&mut self, case: Option<&CaseRun>) -> Result<bool, Abort> {
        let failed_at = case.and_then(|case| case.traffic.failed_at());
        let change = failed_at.and_then(|at| self.failed.never_arrived_and_cut_off(at));
        let Some((case, change)) = case.zip(change) else { return Ok(false) };
        let account = self.run(change)?;
        let others = self.counterpart(&account).map_or(&[][..], |other| &other.failures);
        // A later request may now report the error, from another line.
        let recurs = |own: &CaseFailure| others.iter().any(|other| own.is_like(other));
        Ok(case.failures.iter().all(recurs))
    }

    /// A delay in which a request times out is a fault of its own, so a shorter one takes its
    /// place.
    fn only_delayed(&mut self) -> Result<Reaction, Abort> {
        for limit in [Duration::MAX, SHORT_DELAY] {
            let Some(change) = self.failed.only_delayed(limit) else { break };
            let account = self.run(change)?;
            let Some(case) = self.counterpart(&account) else { break };
            if !case.has_failed() {
                return Ok(Reaction::Passes);
            }
            let usual = self.run(self.failed.with_faults(0))?;
            if case.traffic.failed_at().is_none() && connections(&account) <= connections(&usual) {
                // In a loop, the delay may fail the same assertion for another input.
                let is_sibling =
                    |other: &CaseFailure| self.failed.failure.is_of_same_assertion(other);
                let has_sibling = case.failures.iter().any(is_sibling);
                return Ok(if has_sibling { Reaction::Similar } else { self.compare(Some(case)) });
            }
        }
        Ok(Reaction::Impossible)
    }

    fn only_interrupted(&mut self, has_arrived: bool) -> Result<Reaction, Abort> {
        let Some(trouble) = self.trouble().cloned() else { return Ok(Reaction::Impossible) };
        let Some(change) = self.failed.only_interrupted(&trouble, has_arrived) else {
            return Ok(Reaction::Impossible);
        };
        // Many faults interrupt a case at the same request, so the seeds share that run. Only a
        // message that depends on the seed needs another.
        let shared = self.baselines.interrupted(&change.plan, self.runs)?;
        let reaction = match self.after_interruption(&trouble, &shared.test) {
            Ok(Reaction::Similar | Reaction::Different) => {
                let account = self.run(change)?;
                self.after_interruption(&trouble, &account.test)
            }
            reaction => reaction,
        };
        Ok(reaction.unwrap_or_else(|flaw| self.reject(flaw)))
    }

    fn after_interruption(&self, trouble: &CaseRun, test: &TestRecord) -> Result<Reaction, Flaw> {
        let is_same_execution = trouble.execution == self.failed.case.execution;
        let observed = find(test, usize::from(!is_same_execution), &self.failed.case);
        let last_loss = *test.losses.last().ok_or(Flaw::Missed)?;
        // Where the periods of cases overlap, a failure shows which of them has lost the request.
        let has_hit_other =
            is_same_execution && find(test, 0, trouble).is_some_and(CaseRun::has_failed);
        if observed.is_some_and(|case| case.period.start <= last_loss) && !has_hit_other {
            return Err(Flaw::Disturbed);
        }
        Ok(self.compare(observed))
    }

    /// A failure after the restart says nothing about a server that was not restarted.
    fn restarted(&mut self) -> Result<Reaction, Abort> {
        let Some(change) = self.failed.restarted() else { return Ok(self.reject(Flaw::NoRestart)) };
        let reaction = self.observe(change)?;
        let hosts = self.failed.replay.hosts();
        let mut servers = hosts.iter().filter(|host| !host.kind.is_driver());
        let is_complete = servers.all(|host| host.accepts(KILL) && !host.is_volatile);
        Ok(match reaction == Reaction::Passes || is_complete {
            true => reaction,
            false => self.reject(Flaw::NoRestart),
        })
    }

    /// An earlier case that may have left something undone, preferably of the same execution. A
    /// fixture may ignore its errors.
    fn trouble(&self) -> Option<&CaseRun> {
        let (own, cases) = (&self.failed.case, &self.failed.account.test.cases);
        let (listed_before, rest) = cases.split_at(cases.iter().position(|case| case == own)?);
        let is_neighbor = |case: &&CaseRun| case.execution == own.execution;
        let earlier = listed_before.iter().filter(|case| {
            (!case.execution.is_final || self.failed.failure.is_retried && is_neighbor(case))
                && (case.has_failed() || case.is_named() && case.traffic.failed_at().is_some())
        });
        // The order of a report need not be that of the execution.
        let unordered = rest.iter().filter(is_neighbor).filter(|case| {
            case.period == own.period
                && case.name != own.name
                && case.has_failed()
                && !case.execution.is_final
        });
        earlier.chain(unordered).min_by_key(|case| {
            (!is_neighbor(case), case.execution.index, case.is_shared && !case.has_failed())
        })
    }

    fn observe(&mut self, change: Change) -> Result<Reaction, Abort> {
        let account = self.run(change)?;
        Ok(self.compare(self.counterpart(&account)))
    }

    fn run(&mut self, change: Change) -> Result<Arc<Account>, Abort> {
        self.runs.vary(&self.failed.account, change)
    }

    fn reject(&mut self, flaw: Flaw) -> Reaction {
        self.flaw = Some(flaw);
        Reaction::Invalid
    }

    /// The failed case in a replay of its run.
    fn counterpart<'c>(&self, account: &'c Account) -> Option<&'c CaseRun> {
        let (own, mut cases) = (&self.failed.case, account.test.cases.iter());
        let is_check = |case: &CaseRun| case.name == case_name::CHECK;
        let execution = match own.execution.is_final {
            true => cases.rfind(|case| is_check(case) == is_check(own))?.execution,
            false => own.execution,
        };
        find(&account.test, execution.index, own)
    }

    fn compare(&self, other: Option<&CaseRun>) -> Reaction {
        let FailedRun { case, failure, .. } = &self.failed;
        let Some(CaseRun { failures, .. }) = other else { return Reaction::Different };
        let has = |reaction| failures.iter().any(|other| likeness(failure, other) == reaction);
        let is_old = |new| case.failures.iter().any(|old| likeness(old, new) == Reaction::Same);
        if failures.is_empty() {
            Reaction::Passes
        } else if has(Reaction::Same) {
            Reaction::Same
        } else if has(Reaction::Similar) {
            Reaction::Similar
        } else if failures.iter().all(is_old) {
            Reaction::Gone
        } else {
            Reaction::Different
        }
    }
}

/// Whether a request of the test's host may only prepare the data. A planned fault meets none.
fn may_be_fixture(request: &Entry, plan: &Plan, run: &Account) -> bool {
    let encloses = |own: &Exchange| {
        own.request.dest == request.src
            && own.request.at <= request.at
            && own.reply.is_none_or(|reply| request.at < reply.sent_at)
    };
    let is_outside = plan.test_rules.aim.is_none()
        && has_embedded_application(run)
        && !run.exchanges.iter().any(encloses);
    request.src.as_str() == TEST
        && (is_outside || bypassed_stores(&plan.hosts(), &run.exchanges).contains(&request.dest))
}

/// A case in one execution of another run, which may need fewer attempts. A hook or a whole
/// execution is a case only if it fails, so the worst case of the execution may take its place.
fn find<'a>(test: &'a TestRecord, execution: usize, own: &CaseRun) -> Option<&'a CaseRun> {
    let mut cases = test.cases.iter().filter(|case| case.execution.index == execution);
    let worst = cases.clone().max_by_key(|case| case.has_failed());
    let same = cases.rfind(|case| case.name == own.name && case.occurrence <= own.occurrence);
    same.or(worst.filter(|worst| !own.is_named() || !worst.has_failed()))
}

/// On how many connections the test has sent requests. A timeout usually adds one.
fn connections(run: &Account) -> usize {
    let own = run.requests.iter().filter(|request| request.src.as_str() == TEST);
    BTreeSet::from_iter(own.map(|request| request.connection)).len()
}
