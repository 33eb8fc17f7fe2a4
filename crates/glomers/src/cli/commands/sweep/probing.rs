//! Shows the progress of a cluster's probe, and estimates the plan's time from its runs.

use std::num::NonZero;
use std::thread;
use std::time::Duration;

use glomers_plan::Plan;
use glomers_protocol::text::count;
use glomers_search::executor::Executor;
use glomers_search::service::baseline::ProbeError;
use glomers_search::sweep::limits::Limits;
use glomers_search::sweep::probe::{Subject, is_nondeterministic, probe};

use super::SweepArguments;
use super::run::Test;
use crate::cli::settings::Settings;
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::output;
use crate::cli::terminal::search::{RunProgress, rough_time};

/// The result of a probe.
#[derive(Default)]
pub(super) struct Probed {
    pub(super) subject: Subject,
    /// Whether two runs of one plan have differed.
    pub(super) is_nondeterministic: bool,
    /// The mean real time of its runs, if it has shown their progress.
    pub(super) mean_run: Option<Duration>,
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
        Ok(Probed { mean_run: progress.mean_run(), ..probed })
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
        Ok(Probed { subject, is_nondeterministic, mean_run: None })
    }

    /// Prints the size of a service's plan and its estimated time, except for a single seed.
    pub(super) fn announce_plan(&self, test: &Test, mean_run: Option<Duration>) {
        let estimate = test.campaign.estimate().filter(|_| self.seeds.end - self.seeds.start > 1);
        let Some((estimate, mean_run)) = estimate.zip(mean_run) else { return };
        let cpus = thread::available_parallelism().map_or(1, NonZero::get);
        let jobs = self.jobs.map_or(cpus, NonZero::get).min(cpus) as u64;
        let parallel = jobs.saturating_mul(test.shard.count).min(estimate.seeds).max(1);
        let time = mean_run.mul_f64(estimate.runs / parallel as f64).max(Duration::from_secs(1));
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
    }
}
