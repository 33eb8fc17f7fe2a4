//! The first seeds of a service's sweep, which have each planned fault once, mostly in batches.

use glomers_check::internal::CompactSort;

use super::{Member, Slot};
use crate::search::sweep::batch::packing::{Pack, pack};
use crate::search::sweep::setup::Setup;
use crate::search::trial::Pass;

/// What an execution and a restart cost, relative to a whole run, by `bench/services`.
const EXECUTION_COST: f64 = 0.3;
const RESTART_COST: f64 = 0.12;

/// One of those seeds.
#[derive(Debug)]
pub(super) struct Opening {
    /// That of its first trial, if it has any.
    pub(super) slot: Slot,
    /// Empty for a random seed.
    pub(super) pack: Pack,
    /// `None` for a random seed.
    pub(super) pass: Option<Pass>,
}

/// The size of a service's plan.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Estimate {
    /// The number of planned faults.
    pub faults: usize,
    /// This many seeds have them all.
    pub seeds: u64,
    /// Their cost without any suspects, in mean runs of the probe.
    pub runs: f64,
}

impl Opening {
    /// In mean runs of the probe.
    pub(super) fn cost(&self, member: &Member) -> f64 {
        let restarts = self.pack.trials.iter().map(|&it| member.trials[it].restarted().len());
        1.0 + EXECUTION_COST * self.pack.executions() as f64
            + RESTART_COST * restarts.sum::<usize>() as f64
    }
}

/// The passes follow each other, and within one, the strategies take turns. One round of the random
/// strategies comes last, since each of their seeds costs as much as a batch.
pub(super) fn of(setup: &Setup, members: &[Member]) -> Vec<Opening> {
    let Ok(survey) = setup.survey() else { return Vec::new() };
    let mut ranked = Vec::new();
    for (member, Member { trials, weight, .. }) in members.iter().enumerate() {
        let planned = pack(trials, &setup.base, survey).into_iter().map(|pack| {
            let turn = pack.trials[0];
            Opening { slot: Slot { member, turn }, pass: Some(trials[turn].pass), pack }
        });
        let random = (0..*weight).filter(|_| trials.is_empty()).map(|turn| Opening {
            slot: Slot { member, turn },
            pack: Pack::default(),
            pass: None,
        });
        let (mut pass, mut round) = (None, 0);
        for seed in planned.chain(random) {
            round = if pass.replace(seed.pass) == Some(seed.pass) { round + 1 } else { 0 };
            ranked.push(((seed.pass.is_none(), seed.pass, round), seed));
        }
    }
    ranked.compact_sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, seed)| seed).collect()
}
