//! A second fault during a cluster's recovery from the first, and aimed faults of the network.

use super::{Strategy, selection};
use crate::sweep::limits::RECOVERY;
use crate::sweep::promise;
use crate::sweep::setup::{Reason, Setup, relevant_if, require, unless_ruled_out};
use crate::sweep::turn::{Draft, Turn};

pub(super) const STRATEGY: Strategy = Strategy {
    name: RECOVERY,
    weight: 6,
    is_favored: |_| false,
    does: "adds a fault at each step of a node's return or an election, and loses or delays sends",
    needs: "a consensus workload on several nodes, or servers with a `[client]`",
    effects: &[],
    applies,
    trials: None,
    plan,
};

fn applies(setup: &Setup) -> Result<(), Reason> {
    relevant_if(!setup.base.has_test(), "needs a workload instead of a [test]")?;
    if setup.table.selection(RECOVERY).is_some() {
        return Ok(());
    }
    relevant_if(
        !promise::replicas(&setup.base).is_empty(),
        "needs consensus or replicated servers",
    )?;
    unless_ruled_out(setup.limits.episodes_ruled_out_by())?;
    require(glomers_world::HAS_SUPERVISOR, "needs the `glomers` program on Linux")?;
    unless_ruled_out(Some("the key `faults`"))
}

fn plan(turn: &Turn<'_>) -> Draft {
    selection::plan(turn, turn.setup.table.selection(RECOVERY).expect("the strategy applies"))
}
