//! Decides whether the service is to blame for a seed that is not valid.
//!
//! Long outages and overlap also fail tests of correct services. What a test tolerates can't be
//! read from its output, so the seed runs again with one change. Each change is made at most once.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_check::Validity;

use super::coverage::{PlanSize, ServiceResult, TrialResult};
use super::trial::{self, Action, DOWNTIME, Outage, Trial};
use super::{schedule, survey};
use crate::executor::{ExecuteError, Executor};
use crate::plan::service::TestRule;
use crate::plan::span::Span;
use crate::plan::{FaultScript, KillStorage, Plan};
use crate::run::requests::Entry;
use crate::search::controls::Choices;
use crate::search::judge::Ruling;
use crate::search::sweep::swarm::{Swarm, vary};
use crate::verdict::Conclusion;
use crate::verdict::facts::Execution;
use crate::workloads::test_program::ALLOWED_FAILURES;

/// The recovery time after an outage grows by this much for a first run. Before a failure counts,
/// it grows by the second, and by twice the outage, as an unbounded backoff needs.
const GRACE: Duration = Duration::from_secs(10);
const LONG_GRACE: Duration = Duration::from_secs(120);

/// One seed of a planned sweep.
#[derive(Debug, Clone)]
pub(in crate::search::sweep) struct Inquiry {
    /// The options of the trial, or the whole plan of a random seed.
    base: Plan,
    trial: Option<Trial>,
    random_variation: String,
    /// How long an execution takes without faults.
    duration: Duration,
    /// The steps that were considered.
    steps: BTreeSet<Step>,
    pub(in crate::search::sweep) result: ServiceResult,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Aim,
    Serialize,
    KeepPower,
    ExtendOutage,
    Wait,
    Restart,
}

impl Inquiry {
    /// `None` unless the plan has a survey.
    pub(in crate::search::sweep) fn new(plan: &Plan, swarm: Swarm, seed: u64) -> Option<Self> {
        let survey = plan.survey.as_ref()?;
        let trials = schedule::trials(plan, survey);
        let chosen = schedule::of_seed(&trials, survey, seed);
        let (base, random_variation) = match chosen {
            Some(_) => (Plan { seed, survey: None, ..plan.clone() }, String::new()),
            None => vary(&schedule::random_plan(plan, survey, seed), swarm, seed),
        };
        let describe = |(index, trial): &(usize, Trial)| TrialResult {
            index: *index,
            fault: trial.action.to_string(),
            point: trial.point.as_ref().map(ToString::to_string),
            outage: match &trial.action {
                Action::Outage { kind, hosts, lasts } => {
                    let lasts = if *kind == Outage::Flap { DOWNTIME } else { *lasts };
                    Some((survey::role(&plan.hosts(), &hosts[0]).to_owned(), lasts.as_secs()))
                }
                _ => None,
            },
            is_reached: true,
        };
        let result = ServiceResult {
            size: PlanSize {
                points: survey.points.len(),
                trials: trials.len(),
                seeds: schedule::seeds_for(trials.len()),
            },
            trial: chosen.as_ref().map(describe),
            no_overlap: survey.no_overlap.clone(),
            ..ServiceResult::default()
        };
        Some(Self {
            base,
            trial: chosen.map(|it| it.1),
            random_variation,
            duration: survey.duration,
            steps: BTreeSet::new(),
            result,
        })
    }

    /// The next run, and its description.
    pub(in crate::search::sweep) fn plan(&self) -> (Plan, String) {
        let Some(trial) = &self.trial else {
            let overlap = if self.base.concurrency > 1 { ", concurrent executions" } else { "" };
            return (self.base.clone(), self.random_variation.clone() + overlap);
        };
        let mut plan = trial.plan(&self.base);
        if let Some(lasts) = trial.outage() {
            plan.recovery +=
                if self.steps.contains(&Step::Wait) { LONG_GRACE + 2 * lasts } else { GRACE };
        }
        if self.steps.contains(&Step::KeepPower) {
            plan.nemesis_kill_storage = KillStorage::Kept;
        }
        (plan, trial.to_string())
    }

    /// The choices of the next run for which the judge may excuse it. An outage has its own wait.
    pub(in crate::search::sweep) fn choices(&self) -> Choices {
        let is_outage = self.trial.as_ref().and_then(Trial::outage).is_some();
        Choices {
            wait: self.base.load.waits_for_recovery && !is_outage,
            overlap: self.result.no_overlap.is_none().then_some(self.duration),
        }
    }

    /// Returns whether the seed needs another run instead of this one.
    pub(in crate::search::sweep) fn reconsider(
        &mut self,
        ruling: Ruling,
        run: &Conclusion,
        executor: &Executor<'_>,
    ) -> Result<bool, ExecuteError> {
        let (plan, _) = self.plan();
        let is_missed = run.facts.account.has_missed_trigger();
        let lacks_fault =
            plan.nemesis.iter().any(|name| run.facts.account.hits().all(|it| it.name != *name));
        if let Some(trial) = &mut self.result.trial {
            trial.is_reached = !is_missed
                && !lacks_fault
                && !self.steps.contains(&Step::KeepPower)
                && !self.steps.contains(&Step::Serialize);
        }
        self.result.has_overlap = has_overlap(&run.facts.executions);
        if run.validity == Validity::Valid {
            return Ok(is_missed && self.steps.insert(Step::Aim) && self.aim(run).is_some());
        }
        // The overlap was not the reason.
        self.result.no_overlap.take_if(|_| self.steps.contains(&Step::Serialize));
        if ruling == Ruling::Overlap && self.steps.insert(Step::Serialize) {
            return Ok(self.serialize(run));
        }
        if plan.concurrency > 1 && self.result.no_overlap.is_none() {
            let note = "If the test must never run beside itself, add --concurrency 1.";
            self.result.note = Some(note.to_owned());
        }
        let unpowered = self.trial.as_ref().and_then(Trial::unpowered).cloned();
        let is_beyond_model = run.validity == Validity::Unknown && !run.facts.limits.is_empty();
        if unpowered.is_some() && is_beyond_model && self.steps.insert(Step::KeepPower) {
            self.result.note = Some(run.sentence.clone());
            return Ok(true);
        }
        if self.reconsider_outage(&plan, run, executor)? {
            return Ok(true);
        }
        if let Some(host) = unpowered
            && let control = (Plan { nemesis_kill_storage: KillStorage::Kept, ..plan })
            && survey::run(control, executor)?.validity == Validity::Valid
        {
            self.result.note = Some(format!(
                "This needs a power failure, which loses unsynced data and closes no connection. \
                 If {host} need not survive one, set `volatile = true` in [host.{}].",
                survey::role(&self.base.hosts(), &host)
            ));
        }
        Ok(false)
    }

    /// Aims at an occurrence of the point in this seed, which may be on other hosts.
    fn aim(&mut self, run: &Conclusion) -> Option<()> {
        let (trial, hosts) = (self.trial.as_mut()?, self.base.hosts());
        let old = trial.point.as_mut()?;
        let words = |entry: &Entry| {
            if entry.has_words(&old.words) { old.words.clone() } else { entry.shape.clone() }
        };
        let points = survey::points(&hosts, &run.facts.account.requests, Duration::MAX, words);
        match points.into_iter().find(|new| survey::covers(&hosts, old, new)) {
            Some(new) => {
                (old.src, old.dest, old.occurrences, trial.occurrence) =
                    (new.src, new.dest, new.occurrences, 0);
            }
            None => trial.point = trial.outage().map(|_| None)?,
        }
        Some(())
    }

    /// A test may own its data, so that it fails beside itself only now and then.
    fn serialize(&mut self, run: &Conclusion) -> bool {
        self.result.no_overlap = Some(survey::fails_beside_itself(run));
        match &mut self.trial {
            Some(trial) => trial.action = Action::Overlap(1),
            None => self.base.concurrency = 1,
        }
        true
    }

    fn reconsider_outage(
        &mut self,
        plan: &Plan,
        run: &Conclusion,
        executor: &Executor<'_>,
    ) -> Result<bool, ExecuteError> {
        let (account, executions) = (&run.facts.account, &run.facts.executions);
        let Some((trial, outage)) =
            self.trial.as_mut().filter(|it| it.outage().is_some()).zip(account.faults.last())
        else {
            return Ok(false);
        };
        let disturbed = executions.iter().find(|it| !it.is_ok && it.start <= outage.end);
        // A test that fails after the outage may have given up during it, as a suite does.
        if let Some(failed) = disturbed.filter(|it| it.end > outage.end)
            && self.steps.insert(Step::ExtendOutage)
            && gives_up(trial.clone(), failed, &self.base, executor)?
        {
            return Ok(self.base.test_rules.insert(TestRule::GivesUp));
        }
        let has_waited = account.ended >= account.ready + plan.time_limit + plan.recovery;
        if has_waited && self.steps.insert(Step::Wait) {
            return Ok(true);
        }
        let has_given_up =
            run.results.get("workload").is_some_and(|it| it.get(ALLOWED_FAILURES).is_some());
        if run.validity == Validity::Invalid || !has_given_up || !self.steps.insert(Step::Restart) {
            return Ok(false);
        }
        // A restart cures a service that is stuck, but not what an unfinished test has left behind.
        if survey::run(with_restart(plan), executor)?.validity == Validity::Valid {
            self.base.test_rules.insert(TestRule::Independent);
        } else {
            trial.point = None;
        }
        Ok(true)
    }
}

fn has_overlap(executions: &[Execution]) -> bool {
    executions.windows(2).any(|pair| pair[1].start < pair[0].end)
}

/// Whether the test also fails by itself if the outage continues.
fn gives_up(
    mut trial: Trial,
    failed: &Execution,
    base: &Plan,
    executor: &Executor<'_>,
) -> Result<bool, ExecuteError> {
    let timeout = base.test_options().timeout;
    if let Action::Outage { lasts, .. } = &mut trial.action {
        *lasts = (10 * failed.end.saturating_sub(failed.start))
            .min(timeout)
            .min(*lasts + 5 * LONG_GRACE)
            .max(*lasts);
    }
    let mut plan = trial.plan(base);
    plan.test_rules.insert(TestRule::Probe);
    let facts = survey::run(plan, executor)?.facts;
    let healed = facts.account.faults.last().map(|outage| outage.end);
    Ok(facts
        .executions
        .iter()
        .any(|it| !it.is_ok && Some(it.end) <= healed && it.end < it.start + timeout))
}

/// The same run, in which the hosts restart after the outage.
fn with_restart(plan: &Plan) -> Plan {
    let hosts: Vec<_> =
        plan.hosts().into_iter().filter(|it| it.accepts("kill")).map(|it| it.name).collect();
    let mut script = plan.nemesis_script.as_ref().map_or("", FaultScript::text).to_owned();
    if !hosts.is_empty() {
        script += &format!(
            "at {} for {} kill {}\n",
            Span(plan.time_limit),
            Span(DOWNTIME),
            trial::list(&hosts)
        );
    }
    Plan {
        nemesis_script: Some(FaultScript::new(script)),
        time_limit: plan.time_limit + 2 * DOWNTIME,
        ..plan.clone()
    }
}
