//! Kills of the nodes that keep their state in files.

use std::time::Duration;

use glomers_plan::Plan;
use glomers_run::nemeses::{self, KILL, STALL};

use super::{Strategy, selection};
use crate::sweep::limits;
use crate::sweep::promise::{POWER_FAILURE, TORN_POWER_FAILURE, is_accepted, is_consensus};
use crate::sweep::setup::Setup;
use crate::sweep::turn::{Draft, Turn, describe_faults};

pub(super) const STRATEGY: Strategy = Strategy {
    name: limits::CRASHES,
    weight: 2,
    is_favored: |_| false,
    does: "kills nodes or cuts their power, while they work, start, stop or are idle",
    needs: "a node that reads its files after a restart",
    effects: &[KILL, POWER_FAILURE, TORN_POWER_FAILURE],
    applies: |setup| setup.has_files_for(&[KILL]),
    trials: None,
    plan,
};

/// The range of the mean time between two kills.
const INTERVAL_MS: (u64, u64) = (1_000, 3_000);
/// The third of every four turns is a crash loop.
const LOOP_PERIOD: u64 = 4;
const LOOP_TURN: u64 = 2;
/// This has room for 30 to 70 kills.
const LOOP_LENGTH: Duration = Duration::from_secs(40);

fn plan(turn: &Turn<'_>) -> Draft {
    if !has_loops(turn.setup) {
        return selection::plan_or(turn, limits::CRASHES, at_random);
    }
    let round = turn.number / LOOP_PERIOD;
    let index = turn.number % LOOP_PERIOD;
    if index == LOOP_TURN {
        return crash_loop(&Turn { number: round, ..*turn });
    }
    let loops = round + u64::from(index > LOOP_TURN);
    selection::plan_or(&Turn { number: turn.number - loops, ..*turn }, limits::CRASHES, at_random)
}

/// Whether the victims and the pace of kills are open. The seeds of a challenge are fixed.
fn has_loops(Setup { base, limits, .. }: &Setup) -> bool {
    let mut settings = nemeses::find(KILL).into_iter().flat_map(|kill| kill.settings);
    let has_targets = settings.any(|setting| base.settings.names().any(|it| it == setting.name));
    limits.adds_faults()
        && limits.swarm.faults
        && !(limits.is_official || has_targets || base.has_test())
}

/// Kills one node again and again, without waiting for the cluster. Some bugs need a crash in the
/// repair of an earlier one, and these kills cost a fifth as much as those of episodes.
fn crash_loop(turn: &Turn<'_>) -> Draft {
    let mut plan = Plan { time_limit: turn.setup.base.time_limit, ..turn.begin(&[KILL]) };
    turn.shorten(&mut plan, LOOP_LENGTH);
    if turn.cycle(&[true, true, false]) {
        turn.cut_power_with(&mut plan, true);
    }
    plan.load.only_victim = Some(turn.number as usize);
    crash_test(turn, plan, |interval| interval / 4)
}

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
    let victim = if plan.load.only_victim.is_some() { " of one node" } else { "" };
    let faults = format!("crash test{victim} with {}", describe_faults(&plan));
    turn.finish(plan, [faults])
}
