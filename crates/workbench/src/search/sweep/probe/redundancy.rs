//! Takes each replica away from a fresh cluster, to find those that it can do without.

use glomers_protocol::NodeId;

use super::failed::FailedProbe;
use super::phases::plan_of;
use super::subject::Subject;
use crate::executor::{ExecuteError, Executor};
use crate::plan::Plan;
use crate::plan::episodes::{Episode, Episodes, Phase};
use crate::plan::redundancy::{Failover, Redundancy};
use crate::run::CheckedPlan;
use crate::search::judge::{LONG_RECOVERY, Run};
use crate::search::sweep::limits::Limits;
use crate::search::sweep::promise::replicas;
use crate::search::sweep::varied;

/// A recovery needs review if it takes this many times as long as a failover.
const SLOW_RECOVERY: u32 = 10;

/// What the cluster of a plan without faults can do, both before and after its upgrades.
pub(super) fn measure(
    plan: Plan,
    limits: &Limits,
    subject: &mut Subject,
    executor: &Executor<'_>,
) -> Result<Redundancy, ExecuteError> {
    let upgraded = varied::upgraded(&plan);
    let before = take_hosts_away(plan, limits, subject, executor)?;
    match upgraded.filter(|_| !before.dispensable.is_empty()) {
        Some(plan) => Ok(before.and(&take_hosts_away(plan, limits, subject, executor)?)),
        None => Ok(before),
    }
}

/// This takes a run of its own, since any other fault may lose a replica.
fn take_hosts_away(
    plan: Plan,
    limits: &Limits,
    subject: &mut Subject,
    executor: &Executor<'_>,
) -> Result<Redundancy, ExecuteError> {
    let replicas = replicas(&plan);
    let recovery = plan.recovery;
    let may_cut = plan.hosts().iter().all(|it| it.kind.is_driver() || it.accepts("partition"));
    let Some(first) = replicas.first().filter(|_| may_cut) else {
        return Ok(Redundancy::default());
    };
    let episodes = Episodes::new(vec![Episode::observing(&first.role, Phase::Routine)], recovery);
    let step = episodes.timeout;

    let mut plan = plan_of(episodes, plan, limits);
    let hosts = plan.hosts().into_iter().filter(|host| !host.kind.is_driver());
    let hosts = hosts.filter(|host| replicas.iter().any(|replica| replica.role == host.role));
    let tried = Vec::from_iter(hosts.map(|host| host.name));
    let nodes = plan.nodes.clone();
    plan.redundancy =
        Redundancy { nodes: nodes.clone(), dispensable: tried.clone(), ..Redundancy::default() };
    plan.time_limit = plan.time_limit.saturating_add(plan.redundancy.time_limit(step));
    let run = Run::execute(CheckedPlan::new(plan)?, executor)?;
    subject.failed_runs.extend(FailedProbe::of_violation(&run, "the absence of each replica"));

    let account = &run.conclusion.facts.account;
    let absences = Vec::from_iter(account.episodes.iter().flat_map(|it| &it.absences));
    let is_dispensable = |host: &NodeId| absences.iter().any(|(absent, _)| absent == host);
    let (dispensable, indispensable): (_, Vec<_>) = tried.into_iter().partition(is_dispensable);
    let longest = absences.iter().map(|(_, pause)| *pause).max();
    let failover = longest.filter(|_| indispensable.is_empty()).map(|length| {
        // A restart may take as long as the first start.
        let allowed = recovery.saturating_add(account.ready);
        Failover { length, max_recovery: allowed.max(SLOW_RECOVERY * length) }
    });
    let timeout = if limits.fixes_recovery { step } else { step.max(LONG_RECOVERY) };
    Ok(Redundancy { nodes, dispensable, indispensable, timeout: Some(timeout), failover })
}
