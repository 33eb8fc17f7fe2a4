//! Faults at random times. This strategy also runs the sweeps that have no faults, or fixed ones.

use super::Strategy;
use crate::sweep::setup::{Reason, Setup, require};
use crate::sweep::turn::{Draft, Turn};

pub(super) const STRATEGY: Strategy = Strategy {
    name: "random",
    weight: 3,
    is_favored: |_| false,
    does: "injects some of the named or promised faults at random times",
    needs: "nothing; without such faults, it varies only the load",
    effects: &[],
    applies,
    trials: None,
    plan,
};

fn applies(setup: &Setup) -> Result<(), Reason> {
    // Every seed has at least one of the faults that the options name.
    let has_work = setup.base.nemesis.is_empty() || !setup.random_faults().is_empty();
    require(has_work || setup.varies_faults().is_err(), "ruled out by --nemesis")
}

fn plan(turn: &Turn<'_>) -> Draft {
    let (setup, mut plan) = (turn.setup, turn.begin(&[]));
    if setup.varies_faults().is_err() {
        plan.nemesis.clone_from(&setup.base.nemesis);
        return turn.finish(plan, None);
    }
    if turn.cycle(&[true, true, false]) {
        turn.overlap(&mut plan);
    }
    let faults = turn.add_some(&mut plan, setup.random_faults());
    turn.finish(plan, faults)
}
