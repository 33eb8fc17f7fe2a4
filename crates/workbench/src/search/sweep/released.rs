//! Sweeps of a bare plan, as programs for earlier versions start them. Such a plan has the settings
//! of its sweep in its own fields, which only this file reads.

use std::mem::take;
use std::ops::ControlFlow;

use super::campaign::Campaign;
use super::limits::{Limits, Swarm};
use super::probe::Subject;
use super::seed::Seed;
use super::{SeedResult, promise};
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::{KillStorage, Plan};
use crate::run::PlanError;
use crate::run::nemeses::adversary::FAULTS;
use crate::run::nemeses::{ADVERSARY, KILL};
use crate::search::judge::{Policy, Run, judge};
use crate::verdict::Conclusion;

fn campaign(plan: &Plan, swarm: Swarm) -> Campaign {
    let (has_targets, mut plan) = (promise::has_targets(plan), plan.clone());
    let (load, mut limits) = (&mut plan.load, Limits::only(swarm));
    let has_threads = take(&mut load.stalls_some_seeds);
    limits.stalls_ruled_out_by.take_if(|_| has_threads);
    limits.faults_ruled_out_by.take_if(|_| take(&mut load.adds_faults) && !has_targets);
    limits.commands_ruled_out_by.take_if(|_| take(&mut load.runs_commands) && !has_targets);
    limits.fixes_length = !take(&mut load.grows_with_seed);
    limits.fixes_storage = !take(&mut load.adds_power_failures);
    limits.fixes_recovery = !load.waits_for_recovery;
    let (durable_roles, survey) = (take(&mut plan.durable_roles), plan.survey.take());
    let subject = Subject { has_threads, durable_roles, survey, ..Subject::default() };
    Campaign::new(plan, limits, subject).expect("every fault has a strategy")
}

/// A seed's variation of a plan, and a description of it. Each choice has its own random stream, so
/// fixing one does not change the others. Whatever `swarm` says, a plan with faults and without
/// final operations is extended by ten fault-free seconds, in which the nodes must recover. Unless
/// nothing is varied, the run ends at its first violation.
pub fn vary(plan: &Plan, swarm: Swarm, seed: u64) -> (Plan, String) {
    campaign(plan, swarm).plan(seed)
}

/// Runs each seed's [variation](vary) of a plan, and passes the results to `see` in the order of
/// the seeds, until it breaks.
///
/// # Errors
/// As [`Executor::for_each`].
pub fn sweep(
    executor: &Executor<'_>,
    plan: &Plan,
    swarm: Swarm,
    seeds: impl IntoIterator<Item = u64>,
    see: impl FnMut(SeedResult) -> ControlFlow<()>,
) -> Result<(), ExecuteError> {
    campaign(plan, swarm).run(executor, seeds, see)
}

impl Seed {
    /// The seed's [variation](vary) of a plan.
    ///
    /// # Errors
    /// If the plan is invalid.
    pub fn new(plan: &Plan, swarm: Swarm, seed: u64) -> Result<Self, PlanError> {
        campaign(plan, swarm).seed(seed)
    }

    /// Calls `run` until a run decides the seed, and returns that one. Most seeds need only one.
    ///
    /// # Errors
    /// As [`Executor::run`].
    pub fn settle<T>(
        self,
        executor: &Executor<'_>,
        run: impl Fn(&Self) -> Result<(SeedResult, T), ExecuteError>,
        conclusion: fn(&T) -> &Conclusion,
    ) -> Result<(SeedResult, T), ExecuteError> {
        let (result, decisive) = self.decide(|seed| {
            executor.check()?;
            let (result, record) = run(&seed)?;
            let conclusion = conclusion(&record).clone();
            Ok(Run { plan: seed.plan, conclusion, record: (result.behaviour, record) })
        })?;
        Ok((result, decisive.record))
    }

    /// Runs a job of its plan.
    ///
    /// # Errors
    /// As [`Executor::run`].
    pub fn run(
        &self,
        job: Job<'_>,
        executor: &Executor<'_>,
    ) -> Result<(SeedResult, Conclusion), ExecuteError> {
        let Run { plan, conclusion, record: behavior } = self.execute(job, executor)?;
        let (first, policy) = (Run { plan, conclusion, record: () }, Policy::of(&self.plan));
        let judged = judge(first, policy.for_one_run(), &|plan| Run::execute(plan, executor))?;
        Ok((
            SeedResult { behaviour: behavior, ..self.result(&judged) },
            judged.into_run().conclusion,
        ))
    }
}

/// The plan with the adversary and the faults that a sweep adds, or `None` if it has faults
/// already, has a single node, is not a consensus workload, or sets limits that faults would break.
///
/// If the adversary kills a node, which it does only to nodes that sync files, unsynced data is
/// lost, unless a host is `volatile`. It also sets clocks back, except those of real servers, which
/// may require synchronized clocks.
pub fn with_default_faults(plan: &Plan) -> Option<Plan> {
    let is_replicated = plan.nodes.len() > 1 && promise::is_consensus(plan);
    if !is_replicated || plan.has_faults() || promise::has_targets(plan) {
        return None;
    }
    let faults = [ADVERSARY].into_iter().chain(promise::default_faults(plan));
    let mut plan = Plan { nemesis: faults.map(str::to_owned).collect(), ..plan.clone() };
    if !plan.host_kind().has_servers() {
        let allowed = format!("{},clock", FAULTS.default);
        plan.settings.set(&FAULTS, &allowed).expect("these are the setting's words");
    }
    if !plan.hosts().iter().any(|host| host.is_volatile && host.accepts(KILL)) {
        plan.nemesis_kill_storage = KillStorage::UnsyncedLost;
    }
    Some(plan)
}

#[cfg(test)]
mod tests;
