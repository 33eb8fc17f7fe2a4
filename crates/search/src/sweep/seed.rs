//! Runs one seed, has it [judged](crate::judge), and describes what it has tried.

mod isolation;

use std::collections::BTreeMap;
use std::sync::Arc;

use glomers_check::Validity;
use glomers_data::{DataCheck, Gap};
use glomers_plan::hosts::role;
use glomers_plan::{KillStorage, Plan};
use glomers_run::nemeses::KILL;
use glomers_run::{CheckedPlan, PlanError};
use glomers_verdict::Conclusion;
use glomers_verdict::effects::Untested;

use super::probe::survey::fails_beside_itself;
use super::promise::is_consensus;
use super::setup::Setup;
use super::strategies::{OVERLAP, Strategy};
use super::swarm::has_final_operations;
use super::tried::ServiceResult;
use super::turn::fault_name;
use super::{SeedResult, Verdict};
use crate::executor::ExecuteError;
use crate::judge::{Judged, Policy, Replacement, Run, judge_with};
use crate::service::templates::learn_templates;
use crate::service::trial::Trial;

/// What reports call the strategy of a seed that replays a run of the probe.
pub(super) const PROBE: &str = "probe";

/// One seed of a sweep, for callers that record its run.
#[derive(Debug, Clone)]
pub struct Seed {
    pub(super) setup: Arc<Setup>,
    /// The plan has another one if it replays a run of the probe.
    pub(super) number: u64,
    pub(super) strategy: Option<&'static Strategy>,
    pub(super) plan: CheckedPlan,
    pub(super) variation: String,
    pub(super) trial: Option<Trial>,
    /// One of these cases should run alone.
    pub(super) cases: Vec<String>,
    pub(super) service: Option<ServiceResult>,
    pub(super) max_work: Option<u64>,
}

impl Seed {
    /// The plan of its next run.
    pub fn plan(&self) -> &CheckedPlan {
        &self.plan
    }

    /// A seed without a strategy.
    pub(super) fn of(
        setup: &Arc<Setup>,
        number: u64,
        plan: Plan,
        variation: String,
    ) -> Result<Self, PlanError> {
        Ok(Self {
            setup: Arc::clone(setup),
            number,
            strategy: None,
            plan: CheckedPlan::new(plan)?,
            variation,
            trial: None,
            cases: Vec::new(),
            service: None,
            max_work: setup.limits.max_work,
        })
    }

    /// The same seed with another run. That decides whether a failure counts, so it has to finish.
    pub(super) fn with_plan(&self, plan: CheckedPlan) -> Self {
        Self { plan, max_work: None, ..self.clone() }
    }

    fn strategy_name(&self) -> &'static str {
        self.strategy.map_or(PROBE, |strategy| strategy.name)
    }

    /// Calls `execute` with each plan that its verdict needs. Most seeds need only their own.
    pub(super) fn decide<T>(
        mut self,
        execute: impl Fn(Self) -> Result<Run<T>, ExecuteError>,
    ) -> Result<(SeedResult, Run<T>), ExecuteError> {
        if glomers_world::HAS_SUPERVISOR && !self.cases.is_empty() {
            let suite = self.clone();
            self.isolate(&|plan| Ok(execute(suite.with_plan(plan))?.conclusion.facts.account))?;
        }
        let first = execute(self.clone())?;
        let control = |plan| execute(self.with_plan(plan));
        let baselines = Some(&self.setup.baselines);
        let judged = judge_with(first, Policy::of(&self.plan), baselines, &control)?;
        let mut result = self.result(&judged);
        let run = judged.into_run();
        let Run { plan, conclusion, .. } = &run;
        if result.validity != Verdict::Valid {
            let mut passes_with = None;
            for nemesis_kill_storage in self.milder_kills(plan, conclusion) {
                let milder = Plan { nemesis_kill_storage, ..Plan::clone(plan) };
                if control(CheckedPlan::new(milder)?)?.conclusion.validity != Validity::Valid {
                    break;
                }
                passes_with = Some(nemesis_kill_storage);
            }
            result.hint = self.hint(plan, passes_with).or(result.hint);
            let rerun = |plan| Ok(control(plan)?.conclusion);
            learn_templates(&mut result.cases, plan, &rerun)?;
        }
        Ok((result, run))
    }

    /// The verdict, and what the seed has tried.
    pub(super) fn result<T>(&self, judged: &Judged<T>) -> SeedResult {
        let Run { plan, conclusion: run, .. } = judged.run();
        let actual = self.trial.as_ref().map(|trial| trial.describe(&run.facts));
        let mut result = SeedResult {
            variation: actual.unwrap_or_else(|| self.variation.clone()),
            strategy: self.strategy_name().to_owned(),
            effects: effects(plan, run),
            ..SeedResult::of(
                self.number,
                judged,
                self.strategy.is_some() && !self.variation.is_empty(),
            )
        };
        if self.setup.survey().is_ok() {
            // The coverage says what was left out.
            (result.omission, result.succeeded_under_faults) = (None, None);
        }
        let Some(strategy) = self.strategy else { return result };
        if let Some(service) = &self.service {
            let is_blind = self.setup.survey().is_ok_and(|survey| survey.has_constant_state);
            add_coverage(&mut result, service.clone(), judged, is_blind);
        }
        if !plan.episodes.is_empty() {
            self.add_episodes(&mut result, run);
        }
        if plan.has_faults() && !strategy.has_struck(&result.effects) {
            let has_others = run.facts.account.hits().next().is_some();
            result.untested = result.untested.or(has_others.then_some(Untested::Strategy));
        }
        // A challenge may be solved without any message that its partitions could drop.
        result.untested.take_if(|_| self.setup.limits.is_official);
        result
    }

    /// What could replace the power failures that the sweep has chosen, the mildest first. Such a
    /// run explains a failure, and never excuses it. Consensus has to survive them anyway.
    fn milder_kills(&self, plan: &Plan, run: &Conclusion) -> Vec<KillStorage> {
        let base = &self.setup.base;
        let is_useful = ![base.nemesis_kill_storage, KillStorage::Kept]
            .contains(&plan.nemesis_kill_storage)
            && !is_consensus(base)
            && run.validity != Validity::Valid
            && run.facts.account.hits().any(|fault| fault.name == KILL);
        match plan.nemesis_kill_storage {
            _ if !is_useful => Vec::new(),
            KillStorage::Torn => vec![KillStorage::Kept, KillStorage::UnsyncedLost],
            _ => vec![KillStorage::Kept],
        }
    }

    /// Adds the coverage, and describes the episode in which a failure has appeared.
    fn add_episodes(&self, result: &mut SeedResult, run: &Conclusion) {
        let (Setup { table, subject, .. }, plan) = (&*self.setup, &self.plan);
        let outcomes = &run.facts.account.episodes;
        result.episodes = Some(table.result(subject, &plan.episodes.list, outcomes));
        let witness = run.all_findings().find(|finding| finding.kind.is_some());
        let end = witness.and_then(|finding| finding.operations.iter().max());
        let index = outcomes.iter().rposition(|it| end.is_none_or(|end| it.after_index < *end));
        // A final read does not show which episode has lost its data.
        let is_dated = end.is_none() || !has_final_operations(plan);
        if let Some(index) = index.filter(|_| run.failure.is_some() && is_dated) {
            let episode = plan.episodes.list[index].as_executed(&outcomes[index]);
            result.variation += &format!(". The last one before the failure: {episode}.");
        }
    }

    /// How to rule out the choice that a failure may need.
    fn hint(&self, plan: &Plan, passes_with: Option<KillStorage>) -> Option<String> {
        if passes_with == Some(KillStorage::UnsyncedLost) {
            let hint = "the seed passes with power failures that tear no write. If the system need \
                        not survive torn writes, add --nemesis-kill-storage unsynced-lost.";
            return Some(hint.to_owned());
        }
        if passes_with.is_none() {
            let has_overlap = Policy::of(plan).has_chosen_overlap(plan);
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

/// `is_blind` says that no key `state` shows any change.
fn add_coverage<T>(
    result: &mut SeedResult,
    mut service: ServiceResult,
    judged: &Judged<T>,
    is_blind: bool,
) {
    let Run { plan, conclusion, .. } = judged.run();
    let account = &conclusion.facts.account;
    let clash = match judged.replacement() {
        Some(Replacement::NoOverlap(sentence)) => Some(sentence),
        _ => None,
    };
    service.has_overlap = result.effects.contains_key(OVERLAP);
    if let Some(trial) = &mut service.trial {
        let has_fired = match trial.is_repeated {
            true => account.hits().next().is_some(),
            false => !account.has_missed_trigger(),
        };
        trial.is_reached = has_fired
            && plan.nemesis.iter().all(|name| account.hits().any(|it| it.name == *name))
            && clash.is_none();
        trial.data = trial.is_reached.then(|| match judged.data() {
            _ if !plan.reads_state() => DataCheck::omitted(Gap::NoState),
            _ if is_blind => DataCheck::omitted(Gap::ConstantState),
            check => check.cloned().unwrap_or_else(|| DataCheck::omitted(Gap::NoReference)),
        });
        result.variation.extend(clash.map(|_| ", run one after another"));
    } else if plan.concurrency > 1 {
        result.variation += ", concurrent executions";
    }
    // If the test also fails alone, the overlap was not the reason.
    if let Some(sentence) = clash.filter(|_| result.validity == Verdict::Valid) {
        service.no_overlap = Some(fails_beside_itself(sentence));
    }
    result.service = Some(service);
}

/// How often each kind of fault has affected something.
fn effects(plan: &Plan, Conclusion { facts, .. }: &Conclusion) -> BTreeMap<String, u64> {
    let faults = facts.account.hits().map(|fault| fault_name(plan, &fault.name));
    let overlaps = facts.executions.windows(2).filter(|pair| pair[1].start < pair[0].end);
    let mut effects = BTreeMap::new();
    for name in faults.chain(overlaps.map(|_| OVERLAP)) {
        *effects.entry(name.to_owned()).or_default() += 1;
    }
    effects
}
