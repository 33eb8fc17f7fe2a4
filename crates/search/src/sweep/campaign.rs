//! Deals the seeds of a sweep to the strategies that apply. A seed's plan depends only on its
//! number, the options and the probe, so shards agree.
//!
//! The sweep of a service has an `opening`, in which each planned fault has one seed. The periods
//! that follow repeat those faults with other cases and occurrences. `dispatch` runs the seeds.

mod dispatch;
mod opening;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use glomers_check::CompactSort;
use glomers_plan::Plan;
use glomers_run::PlanError;

pub use self::dispatch::{Recorder, RunJob};
pub use self::opening::Estimate;
use self::opening::Opening;
use super::effects::Roster;
use super::grid::{self, Grid};
use super::limits::Limits;
use super::probe::Subject;
use super::promise::{ABSENCES, possible_faults, replicas};
use super::seed::{PROBE, Seed};
use super::setup::{Reason, Setup, relevant_if};
use super::strategies::{STRATEGIES, Strategy};
use super::tried::{PlanSize, ServiceResult, TrialResult};
use super::turn::{Draft, Turn};
use crate::service::trial::{Pass, Trial};

/// A sweep that is ready to run.
#[derive(Debug)]
pub struct Campaign {
    setup: Arc<Setup>,
    members: Vec<Member>,
    opening: Vec<Opening>,
    /// The member and the turn of each later seed. This sequence repeats.
    period: Vec<Slot>,
    /// The seeds that replay the failed runs of the probe. They interrupt the others.
    probe_seeds: Range<u64>,
    first_pass: u64,
    size: PlanSize,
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
        let opening = opening::of(&setup, &members, &period);
        let writes = opening.iter().filter(|seed| seed.pass == Some(Pass::First)).count() as u64;
        let writes = setup.survey().ok().map(|_| writes);
        // The seeds of a challenge are fixed.
        let is_open = setup.limits.strategies.is_empty() && !setup.limits.is_official;
        let failed = if is_open { &setup.subject.failed_runs[..] } else { &[] };
        let is_later = !failed.is_empty() && failed.iter().all(|run| !run.is_urgent);
        let start = if is_later { writes.unwrap_or(period.len() as u64) } else { 0 };
        let probe_seeds = start..start + failed.len() as u64;
        let first_pass = writes.unwrap_or(start) + failed.len() as u64;
        let planned = opening.iter().filter(|seed| seed.pass.is_some()).count();
        let size = size(&setup, &members, (planned + failed.len()) as u64);
        Ok(Self { opening, period, probe_seeds, first_pass, size, members, setup: Arc::new(setup) })
    }

    /// A sweep with all strategies, and without a probe.
    pub fn unprobed(plan: Plan, limits: Limits) -> Self {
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
        let (member, turn) = self.turn(seed);
        let strategy = self.members[member].strategy;
        let draft = (strategy.plan)(&turn);
        let ((plan, variation), cases) = (turn.expand(&draft), turn.cases(&draft));
        let mut service = setup.survey().ok().map(|it| ServiceResult::new(self.size, it));
        let mut planned = None;
        if let (Draft::Planned(index, trial), Some(service)) = (draft, &mut service) {
            service.trial = Some(TrialResult::new(self.first_trial(member) + index, &trial, &plan));
            planned = Some(*trial);
        }
        let seed = Seed::of(setup, seed, plan, variation)?;
        Ok(Seed { strategy: Some(strategy), trial: planned, cases, service, ..seed })
    }

    /// The index of a member's first trial, among all of the sweep.
    fn first_trial(&self, member: usize) -> usize {
        self.members[..member].iter().map(|earlier| earlier.trials.len()).sum()
    }

    /// The unchecked plan of a seed, and its description.
    pub(crate) fn plan(&self, seed: u64) -> (Plan, String) {
        let (member, turn) = self.turn(seed);
        turn.expand(&(self.members[member].strategy.plan)(&turn))
    }

    /// How many earlier seeds are not those of the probe.
    fn position(&self, seed: u64) -> u64 {
        let Range { start, end } = self.probe_seeds;
        if seed < end { seed } else { seed - (end - start) }
    }

    fn opening_of(&self, seed: u64) -> Option<&Opening> {
        let position = usize::try_from(self.position(seed)).ok()?;
        self.opening.get(position).filter(|_| !self.probe_seeds.contains(&seed))
    }

    fn opening_end(&self) -> u64 {
        self.opening.len() as u64 + (self.probe_seeds.end - self.probe_seeds.start)
    }

    /// The index of a seed's strategy among the members, and its turn.
    fn turn(&self, seed: u64) -> (usize, Turn<'_>) {
        let length = self.period.len() as u64;
        let position = self.position(seed).saturating_sub(self.opening.len() as u64);
        let (Slot { member, turn }, cycle) = match self.opening_of(seed) {
            Some(opening) => (opening.slot, 0),
            None => {
                let first_cycle = u64::from(!self.opening.is_empty());
                (self.period[(position % length) as usize], first_cycle + position / length)
            }
        };
        let Member { trials, turns, .. } = &self.members[member];
        let number = cycle.wrapping_mul(*turns as u64).wrapping_add(turn as u64);
        (member, Turn { setup: &self.setup, seed, number, trials })
    }

    /// How many seeds it takes to give each write of a service one fault, and to judge the failed
    /// runs of the probe. A budget that ends sooner gives no verdict.
    pub fn first_pass(&self) -> u64 {
        self.first_pass
    }

    /// How many seeds it takes to run every planned run once.
    pub fn seeds_needed(&self) -> u64 {
        self.size.seeds
    }

    /// How many seeds a sweep with planned faults runs by default: those of its plan, and one round
    /// of the random strategies.
    pub fn default_seeds(&self) -> Option<u64> {
        (self.size.trials > 0).then(|| self.opening_end())
    }

    /// `None` if no faults are planned.
    pub fn estimate(&self) -> Option<Estimate> {
        let PlanSize { trials: faults, seeds, .. } = self.size;
        // To read the data takes one more run for each fault, and some without faults.
        let runs_per_fault = if self.setup.base.reads_state() { 3.0 } else { 1.0 };
        let survey = self.setup.survey().ok().filter(|_| self.setup.selects_cases);
        let cases = survey.map_or(1, |survey| survey.cases.len());
        (faults > 0).then_some(Estimate { faults, seeds, runs_per_fault, cases })
    }

    /// What the probe has learned.
    pub fn subject(&self) -> &Subject {
        &self.setup.subject
    }

    /// Each strategy, with the reason if it gets no seeds.
    pub fn roster(&self) -> Roster {
        let (mut strategies, mut irrelevant) = (Vec::new(), Vec::new());
        for strategy in STRATEGIES {
            let reason = takes_part(strategy, &self.setup).err();
            if let Some(Reason::Irrelevant(_)) = reason {
                irrelevant.push(strategy.name.to_owned());
            }
            strategies.push((strategy.name.to_owned(), reason.map(|it| it.to_string())));
        }
        let left_out = self
            .probe_seeds
            .is_empty()
            .then(|| "one of its runs failed, which --strategy leaves unjudged".to_owned());
        let probe = (!self.subject().failed_runs.is_empty()).then(|| (PROBE.to_owned(), left_out));
        strategies.extend(probe);
        let cases = self.setup.survey().map(|survey| survey.cases.clone()).unwrap_or_default();
        let reads_state = self.setup.base.reads_state();
        let state_file = self.subject().state_file.clone();
        // A user who names the faults knows which are left out.
        let Setup { base, limits, subject, .. } = &*self.setup;
        let mut faults = Vec::new();
        if limits.adds_faults() && !limits.is_official {
            let possible = possible_faults(base, !subject.durable_roles.is_empty());
            faults.extend(possible.into_iter().map(str::to_owned));
            if !replicas(base).is_empty() && subject.redundancy.dispensable.is_empty() {
                faults.push(if subject.redundancy.indispensable.is_empty() {
                    ABSENCES.to_owned()
                } else {
                    format!("{ABSENCES} (the probe saw no failover within --recovery-time)")
                });
            }
        }
        Roster { strategies, irrelevant, faults, state_file, cases, reads_state }
    }

    /// The tables of the planned runs, without results.
    pub fn grids(&self) -> Vec<Grid> {
        let trials = self.members.iter().flat_map(|member| &member.trials);
        self.setup.survey().map(|_| grid::of(trials)).unwrap_or_default()
    }
}

fn takes_part(strategy: &Strategy, setup: &Setup) -> Result<(), Reason> {
    relevant_if(setup.limits.selects(strategy.name), "not selected by --strategy")?;
    (strategy.applies)(setup)
}

fn size(setup: &Setup, members: &[Member], seeds: u64) -> PlanSize {
    let points = setup.survey().into_iter().flat_map(|survey| &survey.points);
    let trials = members.iter().flat_map(|member| &member.trials);
    PlanSize {
        points: BTreeSet::from_iter(points.map(ToString::to_string)).len(),
        first_pass: trials.clone().filter(|trial| trial.pass == Pass::First).count(),
        trials: trials.count(),
        seeds,
    }
}

/// One period of a weighted round robin. In a round, the turns of each member are spread evenly.
/// A member that has run all its trials waits for the others.
fn deal(members: &mut [Member]) -> Vec<Slot> {
    const ROUND_LENGTH: usize = 1 << 16;
    let mut round = Vec::new();
    for (index, &Member { weight, .. }) in members.iter().enumerate() {
        round.extend((0..weight).map(|turn| (turn * ROUND_LENGTH / weight, index)));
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
#[cfg(test)]
mod variation_tests;
