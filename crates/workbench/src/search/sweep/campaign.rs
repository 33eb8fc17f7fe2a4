//! Deals the seeds of a sweep to the strategies that apply. A seed's plan depends only on its
//! number, the options and the probe, so shards agree.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use glomers_check::internal::CompactSort;

use super::coverage::{PlanSize, ServiceResult, TrialResult};
use super::effects::Roster;
use super::grid::{self, Grid};
use super::limits::Limits;
use super::probe::Subject;
use super::seed::{PROBE, Seed};
use super::setup::{Reason, Setup, require};
use super::strategies::{STRATEGIES, Strategy};
use super::turn::{Draft, Turn};
use super::{Behavior, SeedResult};
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::Plan;
use crate::plan::service::Survey;
use crate::run::{CheckedPlan, PlanError};
use crate::search::judge::Run;
use crate::search::trial::Trial;
use crate::verdict::Conclusion;

/// Runs the job of a seed.
pub type RunJob<'a> = &'a mut dyn FnMut(Job<'_>, &Executor<'_>) -> Result<Conclusion, ExecuteError>;

/// A sweep that is ready to run.
#[derive(Debug)]
pub struct Campaign {
    setup: Arc<Setup>,
    members: Vec<Member>,
    /// The member and the turn of each seed. This sequence repeats.
    period: Vec<Slot>,
    /// The seeds that replay the failed runs of the probe. They interrupt that sequence.
    probe_seeds: Range<u64>,
    first_pass: u64,
}

#[derive(Debug, Clone, Copy)]
struct Slot {
    member: usize,
    turn: usize,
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
        let period = deal(&mut members);
        let writes = setup.survey().ok().map(|survey| seeds_for_writes(survey, &members, &period));
        // The seeds of a challenge are fixed.
        let is_open = setup.limits.strategies.is_empty() && !setup.limits.is_official;
        let failed = if is_open { &setup.subject.failed_runs[..] } else { &[] };
        let is_later = !failed.is_empty() && failed.iter().all(|run| !run.is_urgent);
        let start = if is_later { writes.unwrap_or(period.len() as u64) } else { 0 };
        let probe_seeds = start..start + failed.len() as u64;
        let first_pass = writes.unwrap_or(start) + failed.len() as u64;
        Ok(Self { period, probe_seeds, first_pass, members, setup: Arc::new(setup) })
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
        let setup = &self.setup;
        if self.probe_seeds.contains(&seed) {
            let run = &setup.subject.failed_runs[(seed - self.probe_seeds.start) as usize];
            return Seed::of(setup, seed, run.plan(&setup.base), run.description.clone());
        }
        let (member, draft) = self.draft(seed);
        let (plan, variation) = self.expand(seed, &draft);
        let mut service = setup.survey().ok().map(|it| ServiceResult::new(self.size(), it));
        let mut planned = None;
        if let (Draft::Planned(index, trial), Some(service)) = (draft, &mut service) {
            let earlier: usize = self.members[..member].iter().map(|it| it.trials.len()).sum();
            service.trial = Some(TrialResult::new(earlier + index, &trial, &plan));
            planned = Some(*trial);
        }
        let strategy = Some(self.members[member].strategy);
        Ok(Seed { strategy, trial: planned, service, ..Seed::of(setup, seed, plan, variation)? })
    }

    /// The unchecked plan of a seed, and its description.
    pub(crate) fn plan(&self, seed: u64) -> (Plan, String) {
        self.expand(seed, &self.draft(seed).1)
    }

    /// The index of a seed's strategy among the members, and what it chooses.
    fn draft(&self, seed: u64) -> (usize, Draft) {
        let length = self.period.len() as u64;
        let Range { start, end } = self.probe_seeds;
        let position = if seed < end { seed } else { seed - (end - start) };
        let Slot { member, turn } = self.period[(position % length) as usize];
        let Member { strategy, trials, turns, .. } = &self.members[member];
        let number = position / length * *turns as u64 + turn as u64;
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
            let execute =
                |plan: &CheckedPlan, run: RunJob<'_>| Ok((run(Job::new(plan), executor)?, ()));
            Ok(self.run_seed(seed, execute)?.0)
        };
        executor.for_each(seeds, run, see)
    }

    /// Judges one seed, and also returns the run that has its verdict. For each plan that this
    /// takes, `execute` makes a job, passes it to its second argument, and adds its own record.
    ///
    /// # Errors
    /// As [`Executor::run`].
    pub fn run_seed<T>(
        &self,
        seed: u64,
        execute: impl Fn(&CheckedPlan, RunJob<'_>) -> Result<(Conclusion, T), ExecuteError>,
    ) -> Result<(SeedResult, Run<T>), ExecuteError> {
        self.seed(seed)?.decide(|seed| {
            let mut behavior = Behavior::default();
            let (conclusion, record) = execute(&seed.plan, &mut |job, executor| {
                let run = seed.execute(job, executor)?;
                behavior = run.record;
                Ok(run.conclusion)
            })?;
            Ok(Run { plan: seed.plan, conclusion, record: (behavior, record) })
        })
    }

    /// How many seeds it takes to give each write of a service one fault, and to judge the failed
    /// runs of the probe. A budget that ends sooner gives no verdict.
    pub fn first_pass(&self) -> u64 {
        self.first_pass
    }

    /// How many seeds it takes to run every planned run once.
    pub fn seeds_needed(&self) -> u64 {
        let last = self.period.iter().rposition(|it| !self.members[it.member].trials.is_empty());
        last.map_or(0, |last| last as u64 + 1) + (self.probe_seeds.end - self.probe_seeds.start)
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
        let left_out = self
            .probe_seeds
            .is_empty()
            .then(|| "had a failure, which --strategy leaves unjudged".to_owned());
        let probe = (!self.subject().failed_runs.is_empty()).then(|| (PROBE.to_owned(), left_out));
        let strategies = STRATEGIES.iter().map(entry).chain(probe).collect();
        let cases = self.setup.survey().map(|survey| survey.cases.clone()).unwrap_or_default();
        let reads_state = self.setup.base.hosts().iter().any(|host| host.has_state);
        Roster { strategies, cases, reads_state, state_file: self.subject().state_file.clone() }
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

/// How many seeds it takes until each write has had one fault.
fn seeds_for_writes(survey: &Survey, members: &[Member], period: &[Slot]) -> u64 {
    let (mut seen, mut seeds) = (BTreeSet::new(), 0);
    for (count, slot) in (1..).zip(period) {
        let trial = members[slot.member].trials.get(slot.turn).filter(|it| it.outage().is_none());
        if let Some(point) = trial.and_then(|trial| trial.point.as_ref())
            && survey.is_write(point)
            && seen.insert(point.to_string())
        {
            seeds = count;
        }
    }
    seeds
}

/// One period of a weighted round robin. In a round, the turns of each member are spread evenly.
/// A member that has run all its trials waits for the others.
fn deal(members: &mut [Member]) -> Vec<Slot> {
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
                period.push(Slot { member: index, turn: *turns });
                *turns += 1;
            }
        }
    }
    period
}

#[cfg(test)]
mod tests;
