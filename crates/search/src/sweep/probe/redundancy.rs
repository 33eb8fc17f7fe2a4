//! Takes each replica away from a fresh cluster, to find those that it can do without.

use std::time::Duration;

use glomers_plan::Plan;
use glomers_plan::episodes::{Episode, Episodes, Phase};
use glomers_plan::redundancy::{Failover, Redundancy};
use glomers_protocol::NodeId;
use glomers_run::CheckedPlan;

use super::failed::FailedProbe;
use super::phases::plan_of;
use super::subject::Subject;
use crate::executor::{ExecuteError, Executor};
use crate::judge::{LONG_RECOVERY, Run};
use crate::sweep::limits::Limits;
use crate::sweep::promise::{ABSENCES, replicas};
use crate::sweep::varied;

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

/// This takes runs of its own, since any other fault may lose a replica. So may an absence, and a
/// host therefore counts as needed only if it was the first to be away.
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

    let plan = plan_of(episodes, plan, limits);
    let hosts = plan.hosts().into_iter().filter(|host| !host.kind.is_driver());
    let hosts = hosts.filter(|host| replicas.iter().any(|replica| replica.role == host.role));
    let hosts = Vec::from_iter(hosts.map(|host| host.name));

    let (mut undecided, mut indispensable) = (hosts.clone(), Vec::new());
    let (mut longest_pause, mut start_length) = (None, Duration::ZERO);
    while let Some(first) = undecided.first().cloned() {
        let run =
            Run::execute(CheckedPlan::new(with_absences(&plan, &undecided, step))?, executor)?;
        if undecided == hosts {
            subject.failed_runs.extend(FailedProbe::of_violation(&run, ABSENCES));
        }

        let account = &run.conclusion.facts.account;
        start_length = start_length.max(account.ready);
        for (absent, pause) in account.episodes.iter().flat_map(|it| &it.absences) {
            undecided.retain(|host| host != absent);
            longest_pause = longest_pause.max(Some(*pause));
        }
        if undecided.first() == Some(&first) {
            indispensable.push(undecided.remove(0));
        }
    }

    let failover = longest_pause.filter(|_| indispensable.is_empty()).map(|length| {
        // A restart may take as long as the first start.
        let allowed = recovery.saturating_add(start_length);
        Failover { length, max_recovery: allowed.max(SLOW_RECOVERY * length) }
    });
    let dispensable = hosts.into_iter().filter(|host| !indispensable.contains(host)).collect();
    let timeout = Some(if limits.fixes_recovery { step } else { step.max(LONG_RECOVERY) });
    Ok(Redundancy { nodes: plan.nodes, dispensable, indispensable, timeout, failover })
}

/// The plan that takes these hosts away in turn, and requires nothing.
fn with_absences(plan: &Plan, hosts: &[NodeId], step: Duration) -> Plan {
    let (nodes, dispensable) = (plan.nodes.clone(), hosts.to_vec());
    let redundancy = Redundancy { nodes, dispensable, ..Redundancy::default() };
    let time_limit = plan.time_limit.saturating_add(redundancy.time_limit(step));
    Plan { redundancy, time_limit, ..plan.clone() }
}
