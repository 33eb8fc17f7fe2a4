//! Single failed writes and syncs, and a restart that shows what they have left on the disk.

use glomers_run::nemeses::{DISK_ERRORS, KILL};

use super::crashes::crash_test;
use super::{Strategy, selection};
use crate::sweep::limits;
use crate::sweep::setup::{Reason, Setup, require};
use crate::sweep::turn::{Draft, Turn};

pub(super) const STRATEGY: Strategy = Strategy {
    name: limits::DISK_ERRORS,
    weight: 2,
    is_favored: |_| false,
    does: "fails a change of a node's files, and then restarts the node",
    needs: "a node that reads its files after a restart",
    effects: &DISK_ERRORS,
    applies,
    trials: None,
    plan: |turn| selection::plan_or(turn, limits::DISK_ERRORS, at_random),
};

const WRITE: &str = DISK_ERRORS[0];
const SYNC: &str = DISK_ERRORS[1];

fn applies(setup: &Setup) -> Result<(), Reason> {
    setup.has_files_for(&DISK_ERRORS)?;
    require(!variants(setup).is_empty(), "no node syncs its files")
}

/// Each error, and whether the restart follows a power failure. Only that loses the data of a
/// failed sync.
fn variants(setup: &Setup) -> Vec<(&'static str, bool)> {
    let syncs = setup.subject.durable_roles.values().any(|syncs| *syncs);
    let all = [(WRITE, false), (SYNC, true), (WRITE, true), (SYNC, false)].into_iter();
    all.filter(|&(error, _)| setup.allows(error) && (error == WRITE || syncs)).collect()
}

fn at_random(turn: &Turn<'_>) -> Draft {
    let (error, cuts_power) = turn.cycle(&variants(turn.setup));
    let faults = [KILL, error].into_iter().filter(|fault| turn.setup.allows(fault));
    let mut plan = turn.begin(&Vec::from_iter(faults));
    if cuts_power {
        turn.cut_power(&mut plan);
    }
    // Errors bring their own restarts, and need a cluster that is up.
    crash_test(turn, plan, |interval| 3 * interval)
}
