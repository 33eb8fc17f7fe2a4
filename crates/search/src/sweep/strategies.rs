//! The table of strategies. Each seed of a sweep belongs to one.

mod adversary;
mod commands;
mod crashes;
mod disk_errors;
mod outages;
mod overlap;
mod points;
mod random;
mod recovery;
mod selection;
mod stalls;

use std::collections::BTreeMap;

use super::limits::RECOVERY;
use super::setup::{Reason, Setup};
use super::turn::{Draft, Turn};
use crate::service::survey::Survey;
use crate::service::trial::Trial;

/// One way to look for bugs.
#[derive(Debug)]
pub struct Strategy {
    /// Its name for `--strategy`, and in reports.
    pub name: &'static str,
    /// Its share of the seeds, relative to the other strategies that apply.
    pub(super) weight: usize,
    /// Whether it finds most of the bugs in such systems, by `bench/bugs` and `bench/mistakes`.
    is_favored: fn(&Setup) -> bool,
    /// What its seeds do, for the manual.
    pub does: &'static str,
    /// Its condition, for the manual.
    pub needs: &'static str,
    /// A seed is evidence only if it has one of these effects. If there are none, any will do.
    effects: &'static [&'static str],
    pub(super) applies: fn(&Setup) -> Result<(), Reason>,
    /// Lists its planned runs for a service, the likeliest and cheapest first.
    pub(super) trials: Option<fn(&Setup, &Survey) -> Vec<Trial>>,
    pub(super) plan: fn(&Turn<'_>) -> Draft,
}

/// All strategies, in the order of their first seeds.
pub static STRATEGIES: &[Strategy] = &[
    points::STRATEGY,
    outages::STRATEGY,
    overlap::STRATEGY,
    adversary::STRATEGY,
    recovery::STRATEGY,
    random::STRATEGY,
    stalls::STRATEGY,
    crashes::STRATEGY,
    disk_errors::STRATEGY,
    commands::STRATEGY,
];

/// The effect of a seed in which a test program ran concurrently with itself.
pub(super) const OVERLAP: &str = "overlap";

impl Strategy {
    /// Its weight for this system. The selections from a table end their first passes together.
    pub(super) fn weight_in(&self, setup: &Setup) -> usize {
        const FAVOR: usize = 3;
        // Episodes find most of the published bugs of servers.
        let passes = if setup.base.host_kind().has_servers() { 2 } else { 1 };
        match setup.table.selection(self.name) {
            Some(selection) => {
                passes * (selection.first_pass() + usize::from(self.name != RECOVERY))
            }
            None if (self.is_favored)(setup) => self.weight * FAVOR,
            None => self.weight,
        }
    }

    /// Whether a seed with these effects has done what the strategy is for.
    pub(super) fn has_struck(&self, effects: &BTreeMap<String, u64>) -> bool {
        effects.keys().any(|name| match self.effects {
            [] => name != OVERLAP,
            own => own.contains(&name.as_str()),
        })
    }
}
