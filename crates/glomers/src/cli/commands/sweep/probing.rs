//! Shows the progress of a cluster's probe, and estimates the plan's time from its runs.

use std::any::Any;
use std::num::NonZero;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use glomers_protocol::text::count;
use glomers_workbench::executor::{Executor, Nodes};
use glomers_workbench::internal::{Limits, ProbeError, Subject, is_nondeterministic, probe};
use glomers_workbench::plan::Plan;
use glomers_workbench::run::RunError;
use glomers_workbench::run::cluster::Hosting;

use super::SweepArguments;
use super::run::Test;
use crate::cli::settings::Settings;
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::output;
use crate::cli::terminal::search::{SearchProgress, rough_time};
use crate::platform::clock::Stopwatch;
use crate::platform::signals;
use crate::store::run_directory::manifest::NodeProgram;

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
            output::note("Probing the test, first without faults");
        }
        let progress = SearchProgress::new("sweep", "probe run", None, false);
        let runs = Arc::new(Mutex::new(FinishedRuns { progress, count: 0, time: Duration::ZERO }));
        let nodes = TimedNodes { program: &settings.program, runs };
        let executor = Executor::parallel(&nodes, settings.mode, self.jobs);
        let probed = self.probe_with(plan, limits, &executor.until(signals::cancel()))?;
        let runs = nodes.runs.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(Probed { mean_run: runs.time.checked_div(runs.count), ..probed })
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
        output::note(&format!(
            "Planned {} in {}: about {} with {}{}, and more for each finding.",
            count(estimate.faults as u64, "fault"),
            count(estimate.seeds, "seed"),
            rough_time(time),
            count(jobs, "job"),
            if test.shard.count > 1 { " per shard" } else { "" },
        ));
    }
}

struct FinishedRuns {
    progress: SearchProgress,
    count: u32,
    time: Duration,
}

struct TimedNodes<'a> {
    program: &'a NodeProgram,
    runs: Arc<Mutex<FinishedRuns>>,
}

impl Nodes for TimedNodes<'_> {
    fn host(&self, plan: &Plan) -> Result<(Hosting, Box<dyn Any>), RunError> {
        let (hosting, guard) = self.program.host(plan)?;
        let timer = RunTimer { stopwatch: Stopwatch::start(), runs: Arc::clone(&self.runs) };
        Ok((hosting, Box::new((guard, timer))))
    }
}

/// Counts its run when it is dropped.
struct RunTimer {
    stopwatch: Stopwatch,
    runs: Arc<Mutex<FinishedRuns>>,
}

impl Drop for RunTimer {
    fn drop(&mut self) {
        let mut runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner);
        let FinishedRuns { progress, count, time } = &mut *runs;
        *count += 1;
        *time += self.stopwatch.elapsed();
        progress.show(u64::from(*count));
    }
}
