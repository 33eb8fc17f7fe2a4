//! Races between the threads of a node, in short and busy runs.

use std::time::Duration;

use glomers_check::AvailabilityGoal;
use glomers_run::nemeses::STALL;
use glomers_world::HAS_SUPERVISOR;

use super::Strategy;
use crate::sweep::promise::{is_accepted, is_consensus};
use crate::sweep::setup::{Reason, Setup, require, unless_ruled_out};
use crate::sweep::swarm::{STALLED_HZ, STALLED_OPERATIONS};
use crate::sweep::turn::{Draft, Turn};

pub(super) const STRATEGY: Strategy = Strategy {
    name: "stalls",
    weight: 3,
    is_favored: |_| false,
    does: "stalls one thread between two instructions, while the others go on",
    needs: "a node whose threads or processes take turns",
    effects: &[STALL],
    applies,
    trials: None,
    plan,
};

/// Nodes that elect a leader need this much more time.
const ELECTION: Duration = Duration::from_secs(4);

fn applies(setup: &Setup) -> Result<(), Reason> {
    if setup.base.has_fault(STALL) {
        return setup.varies_faults();
    }
    unless_ruled_out(setup.limits.stalls_ruled_out_by.as_deref())?;
    require(HAS_SUPERVISOR, "needs the `glomers` program on Linux")?;
    require(is_accepted(&setup.base, STALL), "ruled out by the key `faults`")?;
    setup.has_observed(setup.subject.has_threads, "each node serves its requests on one thread")
}

fn plan(turn: &Turn<'_>) -> Draft {
    let (Setup { base, limits, .. }, mut plan) = (turn.setup, turn.begin(&[STALL]));
    // The targets of a challenge are for runs without stalls, so the other seeds check them.
    if !base.has_fault(STALL) {
        (plan.availability, plan.expectations) = (AvailabilityGoal::None, Vec::new());
    }
    let rate_hz = if limits.swarm.rate { STALLED_HZ.1 } else { base.rate_hz.max(1.0) };
    let wait = if is_consensus(base) && base.nodes.len() > 1 { ELECTION } else { Duration::ZERO };
    turn.shorten(&mut plan, Duration::from_secs_f64((STALLED_OPERATIONS / rate_hz).ceil()) + wait);
    turn.overlap(&mut plan);
    let others = if turn.cycle(&[false, true]) { turn.setup.random_faults() } else { Vec::new() };
    let others = turn.add_some(&mut plan, others);
    turn.finish(plan, others)
}
