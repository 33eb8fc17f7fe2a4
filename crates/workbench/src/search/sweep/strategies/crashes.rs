//! Kills of the nodes that keep their state in files.

use std::time::Duration;

use super::{Strategy, selection};
use crate::plan::Plan;
use crate::run::nemeses::{KILL, STALL};
use crate::search::sweep::limits;
use crate::search::sweep::promise::{is_accepted, is_consensus};
use crate::search::sweep::setup::Setup;
use crate::search::sweep::turn::{Draft, POWER_FAILURE, Turn, describe_faults};

pub(super) const STRATEGY: Strategy = Strategy {
    name: limits::CRASHES,
    weight: 2,
    is_favored: |_| false,
    does: "kills nodes or cuts their power, while they work, start, stop or are idle",
    needs: "a node that reads its files after a restart",
    effects: &[KILL, POWER_FAILURE],
    applies: |setup| setup.has_files_for(&[KILL]),
    trials: None,
    plan: |turn| selection::plan_or(turn, limits::CRASHES, at_random),
};

/// The range of the mean time between two kills.
const INTERVAL_MS: (u64, u64) = (1_000, 3_000);

fn at_random(turn: &Turn<'_>) -> Draft {
    let mut plan = turn.begin(&[KILL]);
    if turn.cycle(&[true, false]) {
        turn.cut_power(&mut plan);
    }
    // A thread can then stall between two instructions, while another saves its half-done work.
    let Setup { limits, subject, .. } = turn.setup;
    let may_stall = limits.stalls_ruled_out_by.is_none() && is_accepted(&plan, STALL);
    plan.stalls_threads |= may_stall && subject.has_threads && turn.cycle(&[false, true, false]);
    // A single node needs no election.
    let is_quick = plan.nodes.len() == 1 || plan.has_test();
    crash_test(turn, plan, |interval| if is_quick { interval / 4 } else { interval })
}

/// Finishes the plan of a crash test. `pace` scales the usual time between kills.
pub(super) fn crash_test(
    turn: &Turn<'_>,
    mut plan: Plan,
    pace: impl Fn(Duration) -> Duration,
) -> Draft {
    plan.load.is_crash_test = true;
    plan.load.is_aimed = is_consensus(&plan);
    plan.load.kills_only_durable = turn.setup.limits.adds_faults();
    let interval = pace(turn.interval(&plan, INTERVAL_MS));
    turn.set_interval(&mut plan, interval);
    let faults = format!("crash test with {}", describe_faults(&plan));
    turn.finish(plan, [faults])
}
