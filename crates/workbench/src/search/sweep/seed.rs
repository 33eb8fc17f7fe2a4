//! Runs one seed until the [judge](crate::search::judge) has ruled on it.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::coverage::ServiceResult;
use super::episodes::EpisodeCoverage;
use super::probe::survey::{fails_beside_itself, may_clash};
use super::promise::is_consensus;
use super::setup::Setup;
use super::strategies::{OVERLAP, Strategy};
use super::turn::fault_name;
use super::{Behavior, SeedResult, Verdict, cases};
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::Plan;
use crate::plan::cases::CaseResult;
use crate::run::{CheckedPlan, PlanError};
use crate::search::controls::{Choices, Settled};
use crate::search::judge::{Change, Ruling};
use crate::search::points::role;
use crate::search::trial::{Action, Trial};
use crate::verdict::Conclusion;
use crate::verdict::effects::Untested;

/// One seed of a sweep, for callers that record its run.
#[doc(hidden)]
#[derive(Debug, Clone)]
pub struct Seed {
    pub(super) setup: Arc<Setup>,
    pub(super) strategy: &'static Strategy,
    pub(super) plan: CheckedPlan,
    pub(super) variation: String,
    pub(super) trial: Option<Trial>,
    pub(super) service: Option<ServiceResult>,
    /// The changes that the judge has ordered so far.
    pub(super) changes: Vec<Change>,
    pub(super) max_work: Option<u64>,
}

impl Seed {
    /// The plan of its next run.
    pub fn plan(&self) -> &CheckedPlan {
        &self.plan
    }

    /// Calls `run` until a run decides the seed, and returns that one. Most seeds need only one.
    ///
    /// # Errors
    /// As [`Executor::run`].
    pub fn settle<T>(
        mut self,
        executor: &Executor<'_>,
        run: impl Fn(&Self) -> Result<(SeedResult, T), ExecuteError>,
        conclusion: fn(&T) -> &Conclusion,
    ) -> Result<(SeedResult, T), ExecuteError> {
        loop {
            let run_plan = |plan: &CheckedPlan| {
                // A control run decides whether a failure counts, so it has to finish.
                let max_work = self.max_work.filter(|_| **plan == *self.plan);
                run(&Self { plan: plan.clone(), max_work, ..self.clone() })
            };
            let Settled { ruling, needs_power, rulings, run: (mut result, record), .. } =
                self.choices().settle(&self.plan, run_plan, |(_, record)| conclusion(record))?;
            if self.has_clashed(ruling, conclusion(&record)) {
                if result.validity == Verdict::Valid {
                    result.sentence = self
                        .setup
                        .survey()
                        .ok()
                        .and_then(|it| it.no_overlap.clone())
                        .unwrap_or_default();
                }
                (result.validity, result.tested_too_little) = (Verdict::Unknown, false);
                result.cases = vec![CaseResult::of_overlap()];
                return Ok((result, record));
            }
            if let Ruling::Again(change) = ruling
                && self.amend(change, conclusion(&record))?
            {
                executor.check()?;
                continue;
            }
            cases::apply(&mut result, &rulings, &self.plan, conclusion(&record));
            result.recovered_slowly = ruling == Ruling::Waited && result.validity == Verdict::Valid;
            if result.validity != Verdict::Valid {
                result.hint = self.hint(needs_power).or(result.hint);
            }
            return Ok((result, record));
        }
    }

    /// Runs a job of its plan.
    ///
    /// # Errors
    /// As [`Executor::run`].
    pub fn run(
        &self,
        mut job: Job<'_>,
        executor: &Executor<'_>,
    ) -> Result<(SeedResult, Conclusion), ExecuteError> {
        let (plan, behavior) = (&self.plan, Behavior::watch(job.world()));
        let run = executor.run(job.within(self.max_work))?.conclusion;
        let mut result = SeedResult {
            variation: self.variation.clone(),
            behaviour: behavior.take(),
            strategy: self.strategy.name.to_owned(),
            effects: effects(plan, &run),
            ..SeedResult::of(plan.seed, &run, !self.variation.is_empty())
        };
        if let Some(service) = &self.service {
            self.add_coverage(&mut result, service.clone(), &run);
        }
        if !plan.episodes.is_empty() {
            self.add_episodes(&mut result, &run);
        }
        if plan.has_faults() && !self.strategy.has_struck(&result.effects) {
            let has_others = run.facts.account.hits().next().is_some();
            result.untested = result.untested.or(has_others.then_some(Untested::Strategy));
        }
        // A challenge may be solved without any message that its partitions could drop.
        result.untested.take_if(|_| self.setup.limits.is_official);
        Ok((result, run))
    }

    /// Whether the test has failed under overlap, here or in the probe, and that needs review.
    fn has_clashed(&self, ruling: Ruling, run: &Conclusion) -> bool {
        let is_known =
            self.plan.concurrency > 1 && self.setup.survey().is_ok_and(|it| it.has_clash);
        run.failure.is_none()
            && (is_known
                || ruling == Ruling::Again(Change::Serialize) && !may_clash(&self.plan, run))
    }

    /// What the sweep has chosen itself, so that it may be to blame for a failure.
    fn choices(&self) -> Choices<'_> {
        let Setup { base, limits, .. } = &*self.setup;
        let survey = self.setup.survey().ok().filter(|it| it.no_overlap.is_none() || it.has_clash);
        Choices {
            overlap: survey.filter(|_| limits.swarm.clients).map(|it| it.duration),
            // Consensus has to survive power failures, so its report needs no such control.
            power: self.plan.nemesis_kill_storage != base.nemesis_kill_storage
                && !is_consensus(base),
            trial: self.trial.as_ref(),
            changes: &self.changes,
            applies_rulings: true,
            ..Choices::of(&self.plan)
        }
    }

    /// Changes the plan as the judge orders after this run. Returns whether that is possible.
    fn amend(&mut self, change: Change, run: &Conclusion) -> Result<bool, PlanError> {
        let mut plan = self.plan.clone().into_plan();
        match (change, &mut self.trial) {
            (Change::Serialize, trial) => {
                self.service.get_or_insert_default().no_overlap = Some(fails_beside_itself(run));
                plan.concurrency = 1;
                trial.iter_mut().for_each(|trial| trial.action = Action::Overlap(1));
            }
            (Change::Aim, Some(trial)) => {
                if trial.retarget(&plan.hosts(), &run.facts.account.requests).is_none() {
                    return Ok(false);
                }
            }
            (Change::Aim, None) => return Ok(false),
        }
        if let Some(trial) = &self.trial {
            plan = self.setup.plan_of(trial, plan.seed);
            self.variation = trial.to_string();
        }
        self.plan = CheckedPlan::new(plan)?;
        self.changes.push(change);
        Ok(true)
    }

    fn add_coverage(&self, result: &mut SeedResult, mut service: ServiceResult, run: &Conclusion) {
        let (account, is_serialized) =
            (&run.facts.account, self.changes.contains(&Change::Serialize));
        service.has_overlap = result.effects.contains_key(OVERLAP);
        if let Some(trial) = &mut service.trial {
            trial.is_reached = !account.has_missed_trigger()
                && self.plan.nemesis.iter().all(|name| account.hits().any(|it| it.name == *name))
                && !is_serialized;
        } else if self.plan.concurrency > 1 {
            result.variation += ", concurrent executions";
        }
        // The overlap was not the reason.
        service.no_overlap.take_if(|_| is_serialized && result.validity != Verdict::Valid);
        // The coverage says what was left out.
        (result.service, result.omission) = (Some(service), None);
        result.succeeded_under_faults = None;
    }

    /// Adds the coverage, and describes the episode in which a failure has appeared.
    fn add_episodes(&self, result: &mut SeedResult, run: &Conclusion) {
        let (Setup { episodes, subject, .. }, plan) = (&*self.setup, &self.plan);
        let outcomes = &run.facts.account.episodes;
        result.episodes = Some(EpisodeCoverage::new(episodes, subject, plan, outcomes));
        let witness = run.all_findings().find(|finding| finding.kind.is_some());
        let end = witness.and_then(|finding| finding.operations.iter().max());
        let index = outcomes.iter().rposition(|it| end.is_none_or(|end| it.after_index < *end));
        if let Some(index) = index.filter(|_| run.failure.is_some()) {
            let episode = plan.episodes.list[index].as_executed(&outcomes[index]);
            result.variation += &format!(". The last one before the failure: {episode}.");
        }
    }

    /// How to rule out the choice that a failure may need.
    fn hint(&self, needs_power: bool) -> Option<String> {
        if !needs_power {
            let has_overlap = self.plan.concurrency > 1 && self.choices().overlap.is_some();
            let hint = "if the test must never run concurrently with itself, add --concurrency 1.";
            return has_overlap.then(|| hint.to_owned());
        }
        let hosts = self.plan.hosts();
        let planned = self.trial.as_ref().and_then(Trial::unpowered).map(|it| role(&hosts, it));
        let roles = Vec::from_iter(self.plan.durable_roles.keys().map(String::as_str));
        let remedy = match (planned, roles.as_slice()) {
            (Some(role), _) | (_, &[role]) if !self.plan.drivers().is_empty() => {
                format!("set `volatile = true` in [host.{role}]")
            }
            _ => "add --nemesis-kill-storage kept".to_owned(),
        };
        Some(format!(
            "the seed passes with kills instead of power failures, which lose unsynced data and \
             close no connection. If the system need not survive those, {remedy}."
        ))
    }
}

/// How often each kind of fault has affected something.
fn effects(plan: &Plan, run: &Conclusion) -> BTreeMap<String, u64> {
    let faults = run.facts.account.hits().map(|fault| fault_name(plan, &fault.name));
    let overlaps = run.facts.executions.windows(2).filter(|pair| pair[1].start < pair[0].end);
    let mut effects = BTreeMap::new();
    for name in faults.chain(overlaps.map(|_| OVERLAP)) {
        *effects.entry(name.to_owned()).or_default() += 1;
    }
    effects
}
