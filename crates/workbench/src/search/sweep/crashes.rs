//! The seeds of a sweep that crash the nodes which keep their state in files.

use std::time::Duration;

use glomers_node::Random;

use super::aim;
use crate::plan::{KillStorage, Plan};

/// Two seeds in seven are crash tests. The period is coprime to those of the adversary and of
/// stalls, and operator commands have other turns. Added disk errors get the second turn.
const PERIOD: u64 = 7;
const TURNS: [u64; 2] = [2, 6];
pub(super) const KILL: &str = "kill";
const SYNC_FAILURE: &str = "sync-failure";
const ERRORS: [&str; 2] = [SYNC_FAILURE, "write-failure"];
/// The range of the mean time between two kills.
const INTERVAL_MS: (u64, u64) = (1_000, 3_000);

/// Whether a sweep of this plan has crash tests, if its nodes keep files.
pub(super) fn are_wanted(plan: &Plan) -> bool {
    plan.load.adds_faults || ERRORS.into_iter().chain([KILL]).any(|name| plan.has_fault(name))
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
