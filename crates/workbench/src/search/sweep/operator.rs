//! The seeds of a sweep that run the operator commands of a cluster file, and their report.

use std::time::Duration;

use glomers_node::Random;

use super::{SeedResult, aim};
use crate::plan::{KillStorage, Plan};
use crate::run::account::CommandTally;
use crate::run::nemeses::{AIMED_AT_COMMANDS, OPERATOR};
use crate::text::{excerpt, grouped, joined};
use crate::verdict::effects::unsuccessful_command;

/// Two seeds in seven have only commands, and faults that are aimed into them. The period is
/// coprime to those of the other kinds of seeds.
const PERIOD: u64 = 7;
const TURNS: [u64; 2] = [0, 3];
/// The fraction of the other seeds that run commands beside their own faults.
const MIXED: f64 = 1.0 / 3.0;
/// The range of the mean pause between commands, which is also the mean length of their faults.
const INTERVAL_MS: (u64, u64) = (300, 1_500);

/// Decides whether the plan's seed runs commands, and removes the fault from the plan.
pub(super) fn choose(plan: &mut Plan, random: &mut Random) -> bool {
    let is_named = plan.has_fault(OPERATOR);
    plan.nemesis.retain(|name| name != OPERATOR);
    let is_chosen = has_turn(plan) || random.chance(MIXED);
    std::mem::take(&mut plan.load.runs_commands) && is_chosen || is_named
}

fn has_turn(plan: &Plan) -> bool {
    TURNS.contains(&(plan.seed % PERIOD))
}

/// If it is the seed's turn, or it has no faults, gives it one that is aimed into the commands, and
/// describes that. Kills have the most moments to choose from, so they get every first turn.
pub(super) fn aim_faults(plan: &mut Plan, random: &mut Random) -> Option<String> {
    let is_allowed = |fault: &&str| match plan.load.adds_faults {
        true if *fault == "partition" && plan.nodes.len() == 1 => false,
        true => plan.cluster.as_ref().is_some_and(|file| !file.spares_servers(fault)),
        false => plan.has_fault(fault),
    };
    let mut faults: Vec<&str> = AIMED_AT_COMMANDS.into_iter().filter(is_allowed).collect();
    if plan.seed % PERIOD == TURNS[0] && faults.contains(&"kill") {
        faults = vec!["kill"];
    }
    let fault = *random.choose(&faults).filter(|_| has_turn(plan) || plan.nemesis.is_empty())?;
    plan.nemesis = vec![fault.to_owned()];
    plan.load.only_command = random.chance(0.5).then(|| random.below(1 << 16) as usize);
    if plan.load.adds_faults {
        let cuts_power = aim::may_cut_power(plan) && random.chance(0.5);
        plan.nemesis_kill_storage =
            if cuts_power { KillStorage::UnsyncedLost } else { KillStorage::Kept };
        plan.load.kills_only_durable = true;
    }
    choose_interval(plan, random);
    Some(aim::describe_added(plan))
}

/// Sets the interval of a seed whose other faults, if any, don't need one.
pub(super) fn choose_interval(plan: &mut Plan, random: &mut Random) {
    let interval_ms = INTERVAL_MS.0 + random.below(INTERVAL_MS.1 - INTERVAL_MS.0);
    let longest = (plan.time_limit / 4).max(Duration::from_millis(1));
    plan.nemesis_interval = Duration::from_millis(interval_ms).min(longest);
}

/// The commands that never succeeded, each as a paragraph, and a line with the counts of all.
pub(super) fn describe(results: &[SeedResult]) -> Option<(String, String)> {
    let tallies = CommandTally::sum(results.iter().flat_map(|run| run.commands.clone()));
    let counts = tallies.iter().map(|CommandTally { name, executions, successes, .. }| {
        format!("{} {} of {}", excerpt(name, 100), grouped(*successes), grouped(*executions))
    });
    let counts = format!("Operator commands that succeeded: {}.\n", joined(counts, ", "));
    let unsuccessful = tallies.iter().filter_map(unsuccessful_command).map(|text| text + "\n\n");
    (!tallies.is_empty()).then(|| (unsuccessful.collect(), counts))
}
