//! Runs the test program of a cluster file without faults, before `test` or `sweep` injects any.

use std::num::NonZero;
use std::ops::ControlFlow;
use std::time::Duration;

use glomers_check::Validity;
use glomers_workbench::executor::Job;
use glomers_workbench::plan::{ClusterFile, Plan};
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::verdict::Conclusion;
use glomers_workbench::workloads;

use super::args::Sources;
use super::error::CliError;
use super::exit::ExitStatus;
use super::settings::Settings;
use super::terminal::results::RunResults;
use super::terminal::verdict::{self, Detail, Format};

/// The duration of the test is rounded up to a multiple of this.
const STEP_MS: u64 = 100;

/// Returns the plan, with defaults that fit the duration of its test, and that test's run. If it
/// does not pass, reports it instead, and returns the status with which the command must end.
pub(super) fn run(
    plan: CheckedPlan,
    settings: &Settings,
    sources: &Sources,
    format: Format,
) -> Result<ControlFlow<ExitStatus, (CheckedPlan, Option<Conclusion>)>, CliError> {
    // The constant keeps this code out of the playground's download.
    let Some(mut baseline) = workloads::baseline(&plan).filter(|_| glomers_world::HAS_SUPERVISOR)
    else {
        return Ok(ControlFlow::Continue((plan, None)));
    };
    loop {
        // A fixed seed gives every shard of a sweep, and every rerun of one seed, the same plan.
        let checked = CheckedPlan::new(baseline.clone())?.with_seed(0);
        let run = settings.executor(NonZero::new(1)).run(Job::new(&checked).with_history())?;
        if run.conclusion.validity != Validity::Valid {
            return report(&checked, settings, format).map(ControlFlow::Break);
        }
        let first = run.history.iter().find(|operation| operation.is_ok());
        let steps = first.map_or(0, |operation| operation.time_ns) / (STEP_MS * 1_000_000) + 1;
        let duration = Duration::from_millis(steps * STEP_MS);
        let runs_twice = baseline.operations.as_ref().is_some_and(|planned| planned.len() > 1);
        if duration <= baseline.time_limit || !runs_twice {
            let fitted = fit(plan.into_plan(), duration, sources);
            return Ok(ControlFlow::Continue((CheckedPlan::new(fitted)?, Some(run.conclusion))));
        }
        // The second execution had no time to start.
        baseline.time_limit = duration;
    }
}

/// Makes the faults last for a whole execution of this duration.
fn fit(mut plan: Plan, duration: Duration, sources: &Sources) -> Plan {
    if sources.has("time-limit") {
        return plan;
    }
    // A test that doesn't retry may never succeed under faults, so it first gets time without them.
    if !sources.has("nemesis-delay")
        && plan.cluster.as_ref().is_some_and(ClusterFile::repeats_failing_test)
    {
        // A sweep may double the latency.
        plan.nemesis_delay = 2 * duration;
    }
    plan.time_limit = plan.nemesis_delay + plan.time_limit.max(duration);
    plan
}

fn report(plan: &CheckedPlan, settings: &Settings, format: Format) -> Result<ExitStatus, CliError> {
    let (report, mut results) = (settings.record(plan)?, RunResults::default());
    results.add("the test without faults", &report);
    verdict::print_one_of(&report, format, Detail::Screen, true)?;
    results.publish("glomers test", format)?;
    Ok(verdict::exit_status(&report).worst(ExitStatus::of(Validity::Unknown)))
}
