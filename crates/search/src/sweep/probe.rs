//! The short runs before a sweep, which find out what a system has. Their seeds are fixed, so every
//! shard learns the same.
//!
//! - `subject`: the result; `failed`: the runs that were not valid;
//! - `sample`: the run that shows whether runs repeat;
//! - `phases`: the points at which episodes attack; `roles`: what each role must survive there;
//! - `redundancy`: the replicas that a cluster can do without;
//! - `survey`: the runs of a [service](crate::service) and its test program.

mod failed;
mod phases;
mod redundancy;
pub(super) mod roles;
mod sample;
mod subject;
pub(super) mod survey;

use std::time::Duration;

use glomers_check::Operation;
use glomers_plan::script::{Fault, Statement};
use glomers_plan::{FaultScript, KillStorage, Load, Plan};
use glomers_run::CheckedPlan;
use glomers_run::nemeses::{DISK_ERRORS, KILL, STALL};
use glomers_world::HAS_SUPERVISOR;

use self::failed::FailedProbe;
use self::sample::{Sample, is_broken};
#[cfg(test)]
pub(super) use self::subject::PhasePoints;
pub use self::subject::Subject;
use super::limits::Limits;
use super::varied;
use crate::executor::{ExecuteError, Executor, Finished, Job};
use crate::judge::{Run, without_faults};
use crate::service::baseline::{ProbeError, baseline};

/// A node has threads if they take turns this often during a few operations. The helper threads of
/// an event loop don't.
const MIN_SWITCHES: u64 = 5;
/// A run is repeated with the next length if too few operations succeed, as during an election.
const LENGTHS_S: [u64; 3] = [3, 12, 48];
const MIN_SUCCESSES: usize = 4;
/// The rate for every three nodes.
const RATE_HZ: f64 = 4.0;

/// Learns what the strategies that `limits` allow need to know about the system of a plan.
///
/// # Errors
/// [`ProbeError`].
pub fn probe(plan: &Plan, limits: &Limits, executor: &Executor<'_>) -> Result<Subject, ProbeError> {
    let plan = &varied::for_probe(plan, limits);
    let names_crashes = DISK_ERRORS.into_iter().chain([KILL]).any(|it| plan.has_fault(it));
    let restarts = limits.adds_faults() || limits.swarm.faults && names_crashes;
    let may_stall = limits.stalls_ruled_out_by.is_none() || plan.has_fault(STALL);
    Ok(match baseline(plan, executor)? {
        _ if !HAS_SUPERVISOR => Subject::default(),
        Some((length, run)) => {
            let (mut plan, rollbacks) = (plan.clone(), run.plan.test_rules.rollbacks.clone());
            plan.test_rules.rollbacks.clone_from(&rollbacks);
            Subject {
                test_length: Some(length),
                rollbacks,
                sample: Some(Sample::of(&run)),
                ..survey::survey(&plan, &run.conclusion, limits, restarts, executor)?
            }
        }
        None if restarts || may_stall => {
            let mut subject = watch_workload(plan, restarts, executor)?;
            if limits.allows_episodes() {
                subject.phases =
                    phases::survey(without_faults(plan), limits, &mut subject, executor)?;
            }
            // The seeds of a challenge are fixed.
            if limits.allows_episodes() && !limits.is_official {
                subject.redundancy =
                    redundancy::measure(without_faults(plan), limits, &mut subject, executor)?;
            }
            subject
        }
        None => Subject::default(),
    })
}

/// Whether the first run of a probe differs when it is executed again. If the probe needed no run,
/// two short ones are compared.
///
/// # Errors
/// If a run can't be executed.
pub fn is_nondeterministic(
    plan: &Plan,
    subject: &Subject,
    executor: &Executor<'_>,
) -> Result<bool, ExecuteError> {
    match &subject.sample {
        _ if !HAS_SUPERVISOR => Ok(false),
        Some(sample) => sample.varies(executor),
        None => {
            let light = CheckedPlan::new(light_load(plan, Duration::from_secs(LENGTHS_S[0])))?;
            Sample::of(&Run::execute(light, executor)?).varies(executor)
        }
    }
}

/// Lets the hosts serve a light load, and if it `restarts` them, does so again afterward.
fn watch_workload(
    plan: &Plan,
    restarts: bool,
    executor: &Executor<'_>,
) -> Result<Subject, ExecuteError> {
    let (hosts, mut subject) = (plan.hosts(), Subject::default());
    let victims = hosts.iter().enumerate().filter(|(_, host)| restarts && host.accepts(KILL));
    let names = Vec::from_iter(victims.clone().map(|(_, host)| host.name.clone()));
    for uptime in LENGTHS_S.map(Duration::from_secs) {
        let mut light = light_load(plan, uptime);
        if !names.is_empty() {
            let downtime = Some(Duration::from_millis(1));
            let kill = Statement::at(uptime, downtime, Fault::Kill(names.clone()));
            light.nemesis_script = Some(FaultScript::new([kill]));
            light.time_limit = 2 * uptime;
        }
        let light = CheckedPlan::new(light)?;
        let Finished { conclusion, history } = executor.run(Job::new(&light).with_history())?;
        let run = Run { plan: light, conclusion, record: history };
        subject.sample.get_or_insert_with(|| Sample::of(&run));
        let account = &run.conclusion.facts.account;
        subject.has_threads |= account.thread_switches >= MIN_SWITCHES;
        let has_served = successes(&run).filter(|at| *at <= uptime).count() >= MIN_SUCCESSES;
        let has_served_again = successes(&run).any(|at| at > uptime);
        let is_last_try = LENGTHS_S.last() == Some(&uptime.as_secs());
        for (index, host) in victims.clone() {
            let Some(mut used) = account.file_uses.get(index).cloned() else { continue };
            // A server that hangs at its restart may never get to read its files.
            let is_unready = account.unready.iter().any(|it| it.host == host.name);
            if has_served && !has_served_again && is_last_try {
                used.has_failed |= is_unready || used.has_synced;
            }
            subject.add_restart(&host.role, &used, uptime);
        }
        // A node without files need not survive its restart.
        let is_promised = !names.is_empty()
            && victims.clone().all(|(_, host)| subject.survives_kills(plan, host));
        let failed = match is_promised {
            true => FailedProbe::of_violation(&run, "a restart of all nodes"),
            false => violation_before(uptime, &run),
        };
        // The load of the probe may have more clients than the options allow.
        subject.failed_runs.extend(failed.filter(|_| run.plan.concurrency <= plan.concurrency));
        // A node may read its files only when it serves again.
        let is_recovering = (subject.has_syncs
            || account.file_uses.iter().any(|it| it.has_written))
            && subject.durable_roles.is_empty()
            && !has_served_again;
        subject.is_uncertain = !has_served || is_recovering;
        if !subject.is_uncertain || is_broken(&run) {
            break;
        }
    }
    Ok(subject)
}

fn light_load(plan: &Plan, time_limit: Duration) -> Plan {
    Plan {
        concurrency: plan.nodes.len(),
        rate_hz: RATE_HZ * plan.nodes.len().div_ceil(3) as f64,
        time_limit,
        recovery: Duration::ZERO,
        nemesis_kill_storage: KillStorage::Kept,
        // Otherwise Go's runtime would get a single thread.
        stalls_threads: true,
        fail_fast: false,
        load: Load::default(),
        seed: 0,
        ..without_faults(plan)
    }
}

/// The run until `end`, without faults, if the operations until then prove a violation.
fn violation_before(end: Duration, run: &Run<Vec<Operation>>) -> Option<FailedProbe> {
    let last = run.conclusion.headline.as_ref()?.operations.iter().max()?;
    let last = run.record.iter().find(|operation| operation.index == *last)?;
    let is_early = Duration::from_nanos(last.time_ns) < end && last.get("final?").is_none();
    Some(FailedProbe::of_violation(run, "a light load").filter(|_| is_early)?.until(end))
}

/// The times at which operations succeeded.
fn successes(run: &Run<Vec<Operation>>) -> impl Iterator<Item = Duration> {
    run.record.iter().filter(|it| it.is_ok()).map(|it| Duration::from_nanos(it.time_ns))
}
