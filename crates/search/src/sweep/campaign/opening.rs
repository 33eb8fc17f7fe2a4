//! The first seeds of a service's sweep, which have each planned fault once.

use glomers_check::CompactSort;

use super::{Member, Slot};
use crate::service::trial::Pass;
use crate::sweep::setup::Setup;

/// One of those seeds.
#[derive(Debug)]
pub(super) struct Opening {
    pub(super) slot: Slot,
    /// `None` for a random seed.
    pub(super) pass: Option<Pass>,
}

/// The size of a service's plan.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Estimate {
    /// The number of planned faults.
    pub faults: usize,
    /// This many seeds have them all.
    pub seeds: u64,
    /// The mean number of runs for a fault without a finding.
    pub runs_per_fault: f64,
    /// A fault runs one of this many parts of the suite.
    pub cases: usize,
}

/// The passes follow each other. Within one, the strategies take turns by their weights. One round
/// of the random strategies comes last, since their seeds are much longer.
pub(super) fn of(setup: &Setup, members: &[Member], period: &[Slot]) -> Vec<Opening> {
    if setup.survey().is_err() {
        return Vec::new();
    }
    let mut seeds = Vec::new();
    for &slot in period {
        let Member { trials, weight, .. } = &members[slot.member];
        let pass = trials.get(slot.turn).map(|trial| trial.pass);
        if pass.is_some() || slot.turn < *weight {
            seeds.push(Opening { slot, pass });
        }
    }
    seeds.compact_sort_by_key(|seed| (seed.pass.is_none(), seed.pass));
    seeds
}
