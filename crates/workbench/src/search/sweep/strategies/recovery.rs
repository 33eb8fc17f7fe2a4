//! A second fault at each point of a cluster's recovery from the first.
//!
//! A boot costs more than an episode, so each seed has several.

use super::Strategy;
use crate::plan::episodes::Episodes;
use crate::run::nemeses::ADVERSARY;
use crate::search::sweep::promise;
use crate::search::sweep::setup::{Reason, Setup, require, unless_ruled_out};
use crate::search::sweep::turn::{Draft, Turn};
use crate::text::count;

pub(super) const STRATEGY: Strategy = Strategy {
    name: promise::RECOVERY,
    weight: 6,
    is_favored: |setup| setup.base.host_kind().has_servers(),
    does: "adds a second fault at each step of a node's return, an election or a command",
    needs: "a consensus workload on several nodes, or a `[client]` and a role with several hosts",
    effects: &[],
    applies,
    trials: None,
    plan,
};

/// A seed has the next episodes of the list. Later seeds also repeat some, because a likely fault
/// with other timing is a better bet than an unlikely one.
const NEW_EPISODES: usize = 4;
const MAX_REPEATED: u64 = 2;

fn applies(setup: &Setup) -> Result<(), Reason> {
    require(!setup.base.has_test(), "needs a workload instead of a [test]")?;
    require(!promise::replicas(&setup.base).is_empty(), "needs consensus or replicated servers")?;
    unless_ruled_out(setup.limits.episodes_ruled_out_by())?;
    require(glomers_world::HAS_SUPERVISOR, "needs the `glomers` program on Linux")?;
    require(!setup.episodes.is_empty(), "ruled out by the key `faults`")
}

fn plan(turn: &Turn<'_>) -> Draft {
    let (all, mut plan) = (&turn.setup.episodes, turn.begin(&[ADVERSARY]));
    let seeds = all.len().div_ceil(NEW_EPISODES) as u64;
    let (round, index) = (turn.number / seeds, turn.number % seeds);
    let (earlier, rest) = all.split_at(index as usize * NEW_EPISODES);
    let mut list = Vec::from_iter(rest.iter().take(NEW_EPISODES).cloned());
    let mut random = turn.stream("episodes");
    for _ in 0..MAX_REPEATED.min(index / 2) {
        // Each doubling of the rank halves the probability.
        let bound = 1 << random.below(u64::from(earlier.len().ilog2()) + 1);
        list.push(earlier[random.below(bound) as usize].clone());
    }
    // All kills of a run have the same effect on disks. Each round swaps the two.
    let mut unpowered = plan.clone();
    turn.cut_power(&mut unpowered);
    let syncs = list.iter().all(|it| unpowered.durable_roles.contains_key(&it.role));
    if syncs && round % 2 != index % 2 {
        plan = unpowered;
    }
    let description = count(list.len() as u64, "episode");
    plan.episodes = Episodes::new(list, plan.recovery);
    plan.time_limit = plan.nemesis_delay.saturating_add(plan.episodes.time_limit());
    turn.finish(plan, [description])
}
