//! Deals the seeds of a sweep to the strategies that apply. A seed's plan depends only on its
//! number, the options and the probe, so shards agree.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use glomers_check::internal::CompactSort;

use super::SeedResult;
use super::coverage::{PlanSize, ServiceResult, TrialResult};
use super::effects::Roster;
use super::grid::{self, Grid};
use super::limits::Limits;
use super::probe::Subject;
use super::seed::Seed;
use super::setup::{Reason, Setup, require};
use super::strategies::{STRATEGIES, Strategy};
use super::turn::{Draft, Turn};
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::Plan;
use crate::run::{CheckedPlan, PlanError};
use crate::search::trial::Trial;

/// A sweep that is ready to run.
#[derive(Debug)]
pub struct Campaign {
    setup: Arc<Setup>,
    members: Vec<Member>,
    /// The member and the turn of each seed. This sequence repeats.
    period: Vec<(usize, usize)>,
}

/// A strategy that applies.
#[derive(Debug)]
struct Member {
    strategy: &'static Strategy,
    weight: usize,
    trials: Vec<Trial>,
    /// Its number of seeds in one period.
    turns: usize,
}

impl Campaign {
    /// The sweep of a plan, whose system is the `subject` of a probe.
    ///
    /// # Errors
    /// If no selected strategy applies, the first of them and the reason.
    pub fn new(plan: Plan, limits: Limits, subject: Subject) -> Result<Self, String> {
        let setup = Setup::new(plan, limits, subject);
        let member = |strategy: &'static Strategy| {
            let trials = strategy.trials.zip(setup.survey().ok());
            let trials = trials.map(|(list, survey)| list(&setup, survey)).unwrap_or_default();
            Member { strategy, weight: strategy.weight_in(&setup), trials, turns: 0 }
        };
        let applicable = STRATEGIES.iter().filter(|it| takes_part(it, &setup).is_ok());
        let mut members: Vec<Member> = applicable.map(member).collect();
        if members.is_empty() {
            let mut selected = STRATEGIES.iter().filter(|it| setup.limits.selects(it.name));
            let describe = |it: &Strategy| {
                Some(format!("`{}` does not apply: {}", it.name, (it.applies)(&setup).err()?))
            };
            return Err(selected.find_map(describe).unwrap_or_default());
        }
        Ok(Self { period: deal(&mut members), members, setup: Arc::new(setup) })
    }

    /// A sweep with all strategies, and without a probe.
    pub(crate) fn unprobed(plan: Plan, limits: Limits) -> Self {
        Self::new(plan, limits, Subject::default()).expect("every fault has a strategy")
    }

    /// The first run of a seed.
    ///
    /// # Errors
    /// If the plan is invalid.
    pub fn seed(&self, seed: u64) -> Result<Seed, PlanError> {
        let (setup, (member, draft)) = (&self.setup, self.draft(seed));
        let (plan, variation) = self.expand(seed, &draft);
        let mut service = setup.survey().ok().map(|it| ServiceResult::new(self.size(), it));
        let mut planned = None;
        if let (Draft::Planned(index, trial), Some(service)) = (draft, &mut service) {
            let earlier: usize = self.members[..member].iter().map(|it| it.trials.len()).sum();
            service.trial = Some(TrialResult::new(earlier + index, &trial, &plan));
            planned = Some(*trial);
        }
        Ok(Seed {
            setup: Arc::clone(setup),
            strategy: self.members[member].strategy,
            plan: CheckedPlan::new(plan)?,
            variation,
            trial: planned,
            service,
            changes: Vec::new(),
            max_work: setup.limits.max_work,
        })
    }

    /// The unchecked plan of a seed, and its description.
    pub(crate) fn plan(&self, seed: u64) -> (Plan, String) {
        self.expand(seed, &self.draft(seed).1)
    }

    /// The index of a seed's strategy among the members, and what it chooses.
    fn draft(&self, seed: u64) -> (usize, Draft) {
        let length = self.period.len() as u64;
        let (member, turn) = self.period[(seed % length) as usize];
        let Member { strategy, trials, turns, .. } = &self.members[member];
        let number = seed / length * *turns as u64 + turn as u64;
        (member, (strategy.plan)(&Turn { setup: &self.setup, seed, number, trials }))
    }

    fn expand(&self, seed: u64, draft: &Draft) -> (Plan, String) {
        match draft {
            Draft::Random(plan, variation) => (Plan::clone(plan), variation.clone()),
            Draft::Planned(_, trial) => (self.setup.plan_of(trial, seed), trial.to_string()),
        }
    }

    /// Runs these seeds, and passes the results to `see` in their order, until it breaks.
    ///
    /// # Errors
    /// As [`Executor::for_each`].
    pub fn run(
        &self,
        executor: &Executor<'_>,
        seeds: impl IntoIterator<Item = u64>,
        see: impl FnMut(SeedResult) -> ControlFlow<()>,
    ) -> Result<(), ExecuteError> {
        let run = |seed, executor: &Executor<'_>| {
            let once = |seed: &Seed| seed.run(Job::new(seed.plan()), executor);
            Ok(self.seed(seed)?.settle(executor, once, |conclusion| conclusion)?.0)
        };
        executor.for_each(seeds, run, see)
    }

    /// How many seeds it takes to run every planned run once.
    pub fn seeds_needed(&self) -> u64 {
        let last = self.period.iter().rposition(|it| !self.members[it.0].trials.is_empty());
        last.map_or(0, |last| last as u64 + 1)
    }

    fn size(&self) -> PlanSize {
        PlanSize {
            points: self.setup.survey().map_or(0, |survey| {
                BTreeSet::from_iter(survey.points.iter().map(ToString::to_string)).len()
            }),
            trials: self.members.iter().map(|it| it.trials.len()).sum(),
            seeds: self.seeds_needed(),
        }
    }

    /// What the probe has learned.
    pub fn subject(&self) -> &Subject {
        &self.setup.subject
    }

    /// Each strategy, with the reason if it gets no seeds.
    pub fn roster(&self) -> Roster {
        let entry = |it: &Strategy| (it.name.to_owned(), takes_part(it, &self.setup).err());
        let strategies = STRATEGIES.iter().map(entry).collect();
        let cases = self.setup.survey().map(|survey| survey.cases.clone()).unwrap_or_default();
        Roster { strategies, cases, state_file: self.subject().state_file.clone() }
    }

    /// The tables of the planned runs, without results.
    pub fn grids(&self) -> Vec<Grid> {
        let trials = self.members.iter().flat_map(|member| &member.trials);
        self.setup.survey().map(|_| grid::of(trials)).unwrap_or_default()
    }
}

fn takes_part(strategy: &Strategy, setup: &Setup) -> Result<(), Reason> {
    require(setup.limits.selects(strategy.name), "not selected by --strategy")?;
    (strategy.applies)(setup)
}

/// One period of a weighted round robin. In a round, the turns of each member are spread evenly.
/// A member that has run all its trials waits for the others.
fn deal(members: &mut [Member]) -> Vec<(usize, usize)> {
    /// A long plan gets a larger share, so that it does not take more rounds than this.
    const MAX_ROUNDS: usize = 3;
    const ROUND_LENGTH: usize = 1 << 16;
    let is_long = members.iter().any(|it| it.trials.len() > it.weight);
    let mut round = Vec::new();
    for (index, Member { weight, trials, .. }) in members.iter().enumerate() {
        let weight = trials.len().div_ceil(MAX_ROUNDS).max(*weight);
        // A random seed costs as much as several of the likeliest faults.
        let delay = if is_long && trials.is_empty() { ROUND_LENGTH / 2 } else { 0 };
        round.extend(
            (0..weight).map(|turn| (delay + turn * (ROUND_LENGTH - delay) / weight, index)),
        );
    }
    round.compact_sort_by_key(|slot| *slot);
    let mut period = Vec::new();
    while members.iter().any(|it| it.turns < it.trials.len().max(1)) {
        for &(_, index) in &round {
            let Member { trials, turns, .. } = &mut members[index];
            if trials.is_empty() || *turns < trials.len() {
                period.push((index, *turns));
                *turns += 1;
            }
        }
    }
    period
}

#[cfg(test)]
mod tests;
