//! The seeds of a sweep that crash the nodes which keep their state in files.
//!
//! Such a node syncs a file, or reads one that it has written. A log is never read.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_node::Random;

use super::aim;
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::span::Span;
use crate::plan::{FaultScript, KillStorage, Plan};
use crate::run::CheckedPlan;
use crate::run::account::FileUse;

/// Two seeds in seven are crash tests. The period is coprime to those of the adversary and of
/// stalls, and operator commands have other turns. Added disk errors get the second turn.
const PERIOD: u64 = 7;
const TURNS: [u64; 2] = [2, 6];
const KILL: &str = "kill";
const SYNC_FAILURE: &str = "sync-failure";
const ERRORS: [&str; 2] = [SYNC_FAILURE, "write-failure"];
/// The range of the mean time between two kills.
const INTERVAL_MS: (u64, u64) = (1_000, 3_000);
/// How long a restarted node gets to read its files.
const RECOVERY: Duration = Duration::from_secs(2);

/// Whether a sweep of this plan has crash tests, if its nodes keep files.
pub(super) fn are_wanted(plan: &Plan) -> bool {
    plan.load.adds_faults || ERRORS.into_iter().chain([KILL]).any(|name| plan.has_fault(name))
}

/// The value of [`Plan::durable_roles`], from the uses of files in a trial without faults. If those
/// leave a doubt, the trial is repeated with a restart.
pub(super) fn durable_roles(
    trial: &Plan,
    uses: &[FileUse],
    executor: &Executor<'_>,
) -> Result<BTreeMap<String, bool>, ExecuteError> {
    let hosts = trial.hosts();
    let mut by_role: BTreeMap<&str, FileUse> = BTreeMap::new();
    let mut add = |uses: &[FileUse]| {
        for (host, used) in hosts.iter().zip(uses).filter(|(host, _)| host.accepts(KILL)) {
            by_role.entry(&host.role).and_modify(|it| *it = (*it).max(*used)).or_insert(*used);
        }
        let doubtful = hosts.iter().filter(|it| by_role.get(&*it.role) == Some(&FileUse::HasFiles));
        doubtful
            .filter(|it| it.accepts(KILL))
            .map(|it| it.name.as_str())
            .collect::<Vec<_>>()
            .join(", ")
    };
    let doubtful = add(uses);
    if !doubtful.is_empty() {
        let script = format!("at {} for 1ms kill {doubtful}", Span(trial.time_limit));
        let restart = CheckedPlan::new(Plan {
            nemesis_script: Some(FaultScript::new(script)),
            nemesis_kill_storage: KillStorage::Kept,
            time_limit: trial.time_limit + RECOVERY,
            fail_fast: false,
            ..trial.clone()
        })?;
        add(&executor.run(Job::new(&restart))?.conclusion.facts.account.file_uses);
    }
    let durable = by_role.into_iter().filter(|(_, used)| *used >= FileUse::Reads);
    Ok(durable.map(|(role, used)| (role.to_owned(), used == FileUse::Syncs)).collect())
}

/// If it is the seed's turn, replaces its faults with those of a crash test, and describes them.
pub(super) fn choose(plan: &mut Plan, random: &mut Random) -> Option<String> {
    if plan.durable_roles.is_empty() || !TURNS.contains(&(plan.seed % PERIOD)) || !are_wanted(plan)
    {
        return None;
    }
    let (adds_faults, syncs) = (plan.load.adds_faults, plan.durable_roles.values().any(|it| *it));
    let errors = ERRORS.into_iter().filter(|name| match adds_faults {
        true => syncs || *name != SYNC_FAILURE,
        false => plan.has_fault(name),
    });
    let error = random.choose(&errors.collect::<Vec<_>>()).copied();
    let error = error.filter(|_| !adds_faults || plan.seed % PERIOD == TURNS[1]);
    let kill = (adds_faults || plan.has_fault(KILL)).then_some(KILL);
    plan.nemesis = kill.into_iter().chain(error).map(str::to_owned).collect();
    if adds_faults {
        // Only these workloads have power failures by default.
        let cuts_power = aim::is_consensus(plan) && aim::may_cut_power(plan) && random.chance(0.5);
        plan.nemesis_kill_storage =
            if cuts_power { KillStorage::UnsyncedLost } else { KillStorage::Kept };
    }
    (plan.load.is_crash_test, plan.load.kills_only_durable) = (true, adds_faults);
    let interval_ms = INTERVAL_MS.0 + random.below(INTERVAL_MS.1 - INTERVAL_MS.0);
    let interval = Duration::from_millis(interval_ms).min(plan.time_limit / 4);
    let interval = match (error, plan.nodes.len()) {
        // Errors bring their own restarts, and need a cluster that is up.
        (Some(_), _) => 3 * interval,
        // A single node needs no election.
        (None, 1) => interval / 4,
        (None, _) => interval,
    };
    plan.nemesis_interval = interval.max(Duration::from_millis(1));
    Some(format!("crash test with {}", aim::describe_added(plan)))
}
