//! Attacks on the leader, with one tactic after another.
//!
//! These seeds also aim the load. Each node has many clients, so that some are free while others
//! wait for their timeouts. In `lin-kv`, every write has a unique value, and most keys are changed
//! only by `cas`, because a write that timed out can hide a lost update.

use glomers_run::nemeses::adversary::{FAULTS, TACTICS};
use glomers_run::nemeses::{self, ADVERSARY, KILL};

use super::Strategy;
use crate::sweep::promise::is_consensus;
use crate::sweep::setup::{Reason, Setup, relevant_if, require};
use crate::sweep::turn::{Draft, Turn};

pub(super) const STRATEGY: Strategy = Strategy {
    name: "adversary",
    weight: 8,
    is_favored: |setup| is_consensus(&setup.base) && !setup.base.host_kind().has_servers(),
    does: "attacks whichever node leads, with one tactic after another",
    needs: "a workload on several nodes, and a named or promised fault that can be aimed",
    effects: &[],
    applies,
    trials: None,
    plan,
};

/// The random faults that the adversary can use in their place.
const AIMABLE: [&str; 5] = ["partition", "one-way", "slow", "pause", KILL];
/// The adversary only sets clocks back, so this fault also stays a random one.
const CLOCK: &str = "clock";
/// The fraction of seeds that also have random faults, which disturb the adversary's aim.
const MIXED: f64 = 1.0 / 3.0;

fn applies(setup: &Setup) -> Result<(), Reason> {
    if setup.base.has_fault(ADVERSARY) {
        return setup.varies_faults();
    }
    relevant_if(!setup.base.has_test(), "needs a workload instead of a [test]")?;
    relevant_if(setup.base.nodes.len() > 1, "needs several nodes")?;
    setup.allows_any(&AIMABLE)?;
    let reason = match setup.limits.adds_faults() {
        true => "needs --nemesis partition for this workload",
        false => "ruled out by the options of the faults",
    };
    require(AIMABLE.into_iter().any(|fault| may_aim(setup, fault)), reason)
}

/// The options of a random fault, such as its targets, would not hold for the adversary.
fn may_aim(setup: &Setup, fault: &str) -> bool {
    let mut settings = nemeses::find(fault).into_iter().flat_map(|fault| fault.settings);
    setup.random_faults().contains(&fault)
        && !settings.any(|setting| setup.base.settings.names().any(|name| name == setting.name))
}

fn plan(turn: &Turn<'_>) -> Draft {
    let (setup @ Setup { base, limits, .. }, mut plan) = (turn.setup, turn.begin(&[ADVERSARY]));
    let mut aimed = Vec::from_iter(AIMABLE.into_iter().filter(|fault| may_aim(setup, fault)));
    if base.has_fault(ADVERSARY) || limits.adds_faults() {
        aimed.retain(|fault| *fault == KILL);
        aimed.extend(base.settings.words(&FAULTS));
    }
    let (mut others, is_mixed) = (setup.random_faults(), turn.stream("adversary").chance(MIXED));
    others.retain(|fault| is_mixed && !aimed.contains(fault));
    // Real servers may require synchronized clocks.
    let adds_clock = limits.adds_faults() && !base.host_kind().has_servers();
    aimed.extend((adds_clock || may_aim(setup, CLOCK)).then_some(CLOCK));
    aimed.sort_unstable();
    aimed.dedup();
    let tactic = turn.cycle(&base.settings.words(&TACTICS));
    for (setting, words) in [(&FAULTS, aimed.join(",").as_str()), (&TACTICS, tactic)] {
        plan.settings.set(setting, words).expect("these are the setting's words");
    }
    turn.cut_power(&mut plan);
    let others = turn.add_some(&mut plan, others);
    turn.finish(plan, [format!("{ADVERSARY} (tactic {tactic})")].into_iter().chain(others))
}
