//! Shows the progress of a cluster's probe, and estimates the plan's time from its runs.

use std::num::NonZero;
use std::thread;
use std::time::Duration;

use glomers_plan::Plan;
use glomers_protocol::text::count;
use glomers_search::executor::{ExecuteError, Executor};
use glomers_search::service::baseline::ProbeError;
use glomers_search::sweep::campaign::Estimate;
use glomers_search::sweep::limits::Limits;
use glomers_search::sweep::probe::{Subject, is_nondeterministic, probe};

use super::SweepArguments;
use super::run::Test;
use crate::cli::settings::Settings;
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::output;
use crate::cli::terminal::search::{RunProgress, rough_time};
use crate::execution::caches;

/// The result of a probe.
#[derive(Default)]
pub(super) struct Probed {
    pub(super) subject: Subject,
    /// Whether two runs of one plan have differed.
    pub(super) is_nondeterministic: bool,
    /// The real times of its runs, if it has shown their progress.
    pub(super) durations: Vec<Duration>,
}

impl SweepArguments {
    pub(super) fn probe(
        &self,
        plan: &Plan,
        limits: &Limits,
        settings: &Settings,
    ) -> Result<Probed, ProbeError> {
        if self.quiet || plan.cluster.is_none() {
            let _bar = (!self.quiet)
                .then(|| Bar::new("sweep", None, "probing for threads, files and requests"));
            return self.probe_with(plan, limits, &settings.executor(self.jobs));
        }
        if plan.has_test() {
            output::note("Running the test to find its requests, first without faults");
        }
        let stage = if plan.has_test() { "finding the test's requests" } else { "probing" };
        let progress = RunProgress::of_stage("sweep", stage);
        let probed =
            self.probe_with(plan, limits, &progress.watch(settings.executor(self.jobs)))?;
        Ok(Probed { durations: progress.durations(), ..probed })
    }

    fn probe_with(
        &self,
        plan: &Plan,
        limits: &Limits,
        executor: &Executor<'_>,
    ) -> Result<Probed, ProbeError> {
        let subject = probe(plan, limits, executor)?;
        // For a single seed, the check would be a large part of the time.
        let is_nondeterministic =
            self.seeds.end - self.seeds.start > 1 && is_nondeterministic(plan, &subject, executor)?;
        if let Some(ledger) = caches::ledger().filter(|_| is_nondeterministic) {
            ledger.spoil("two runs of one plan have differed, which a cache would hide".to_owned());
            return Err(ExecuteError::SpoiledCache.into());
        }
        Ok(Probed { subject, is_nondeterministic, durations: Vec::new() })
    }

    /// Prints the size of a service's plan and its estimated time, except for a single seed.
    /// Returns the time per seed.
    pub(super) fn announce_plan(&self, test: &Test, durations: Vec<Duration>) -> Option<Duration> {
        let estimate = test.campaign.estimate().filter(|_| self.seeds.end - self.seeds.start > 1);
        let (estimate, per_fault) =
            estimate.and_then(|it| Some((it, time_per_fault(&it, durations)?)))?;
        let cpus = thread::available_parallelism().map_or(1, NonZero::get);
        let jobs = self.jobs.map_or(cpus, NonZero::get).min(cpus) as u64;
        let parallel = jobs.saturating_mul(test.shard.count).min(estimate.seeds).max(1);
        let time =
            per_fault.mul_f64(estimate.faults as f64 / parallel as f64).max(Duration::from_secs(1));
        let mut size = count(estimate.faults as u64, "fault");
        if self.shows_seeds(&test.plan) {
            size += &format!(" in {}", count(estimate.seeds, "seed"));
        }
        output::note(&format!(
            "Planned {size}: about {} with {}{}, and more for each finding.",
            rough_time(time),
            count(jobs, "job"),
            if test.shard.count > 1 { " per shard" } else { "" },
        ));
        Some(per_fault.div_f64(jobs as f64))
    }
}

/// `durations` are those of the probe's runs, which execute the whole suite.
fn time_per_fault(estimate: &Estimate, mut durations: Vec<Duration>) -> Option<Duration> {
    /// With copies, a fault takes about this many of the probe's quick runs.
    const QUICK_RUNS: f64 = 1.5;
    /// In a suite with more cases, most of a run's time is that of the other cases.
    const FEW_CASES: f64 = 20.0;
    let share = (FEW_CASES / estimate.cases as f64).min(1.0);
    if caches::ledger().is_some() {
        // The slow runs have booted, and the quickest may have ended at its first lost request.
        durations.sort();
        return Some(durations.get(1)?.mul_f64(QUICK_RUNS * share));
    }
    let mean = durations.iter().sum::<Duration>().checked_div(durations.len() as u32)?;
    Some(mean.mul_f64(estimate.runs_per_fault))
}
