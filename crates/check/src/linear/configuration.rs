//! One possible configuration of the object at a point in the history.

use super::automaton::Action;
use super::crashes::{Crashes, Used};
use super::slots::Slots;
use super::trail::{Entry, Placement, Trail};

/// A state, and what the open operations did to reach it.
#[derive(Clone, Debug)]
pub(super) struct Configuration {
    /// The number of the state.
    pub(super) state: u32,
    /// The trail node at the end of the order that leads here.
    pub(super) trail: u32,
    /// The crashed operations that took effect.
    pub(super) used: Used,
    /// The open operations that may end: they took effect, or may have done so unobserved.
    pub(super) settled: Slots,
    /// The open operations whose effect is used up.
    pub(super) spent: Slots,
}

impl Configuration {
    /// The configuration at the start of a history.
    pub(super) fn initial(state: u32) -> Self {
        let (settled, spent) = (Slots::default(), Slots::default());
        Self { state, trail: Trail::BEGINNING, used: Used::default(), settled, spent }
    }

    /// Whether every continuation of `other` is also possible from `self`: the state is the same,
    /// at least the same operations may end or still take effect, and no more crashed operations
    /// are used.
    pub(super) fn dominates(&self, other: &Self, crashes: &Crashes) -> bool {
        self.state == other.state
            && self.settled.includes(&other.settled)
            && other.spent.includes(&self.spent)
            && crashes.at_most(self.used, other.used)
    }

    /// Adds an operation that took effect to the order that leads here.
    pub(super) fn extend(
        &mut self,
        trail: &mut Trail,
        operation: u32,
        action: Action,
        placement: Placement,
    ) {
        let entry = Entry { operation, action: action.number, state: self.state, placement };
        self.trail = trail.push(self.trail, entry);
    }

    /// Frees the slot of an operation that has ended.
    pub(super) fn closed(mut self, slot: u32) -> Self {
        self.settled.remove(slot);
        self.spent.remove(slot);
        self
    }
}
