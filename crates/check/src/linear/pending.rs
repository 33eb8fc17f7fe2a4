//! The operations that may take effect at one point of a history: those that are open, and those
//! that crashed.

use std::cmp::Reverse;
use std::collections::VecDeque;

use super::automaton::{Action, Automaton};
use super::configuration::Configuration;
use super::crashes::Crashes;
use super::delayed_events::{Begun, EventNumber};
use super::slots::Slots;
use super::twins::Twins;

/// An operation that is open.
#[derive(Clone, Copy, Debug)]
pub(super) struct Open {
    /// When it ends.
    pub(super) end: EventNumber,
    /// The number of the operation, in the order in which operations begin.
    pub(super) operation: u32,
    pub(super) action: Action,
    pub(super) slot: u32,
}

/// All pending operations, and what their effects lead to.
#[derive(Debug)]
pub(super) struct Pending {
    /// Indexed by slot. A free slot holds a stale operation.
    operations: Vec<Open>,
    /// The slots of the open operations, earliest end first.
    order: VecDeque<u32>,
    taken_slots: Slots,
    /// The open operations that overwrite whatever was there.
    overwriting: Slots,
    /// The open operations that may change the state.
    changes: Twins,
    /// Those that only read.
    reads: Twins,
    /// How many open operations name no component of the state.
    without_component: usize,
    pub(super) crashes: Crashes,
    /// By state, the open reads that it permits.
    permitted_reads: Vec<PermittedReads>,
    /// Incremented whenever the open reads change.
    reads_version: u64,
}

#[derive(Clone, Debug, Default)]
struct PermittedReads {
    /// The `reads_version` for which the slots were computed.
    version: u64,
    slots: Slots,
}

/// The open operations that are still to be tried as the next one that takes effect.
#[derive(Debug, Default)]
pub(super) struct Untried {
    /// Their slots, latest end first.
    slots: Vec<u32>,
    /// Whether `slots` has been filled, which happens on first use.
    is_known: bool,
}

impl Untried {
    /// Resets for another configuration.
    pub(super) fn restart(&mut self) {
        self.is_known = false;
    }
}

impl Pending {
    pub(super) fn new() -> Self {
        Self {
            operations: Vec::new(),
            order: VecDeque::new(),
            taken_slots: Slots::default(),
            overwriting: Slots::default(),
            changes: Twins::default(),
            reads: Twins::default(),
            without_component: 0,
            crashes: Crashes::new(),
            permitted_reads: Vec::new(),
            reads_version: 1,
        }
    }

    /// The open operations, earliest end first.
    pub(super) fn open(&self) -> impl Iterator<Item = &Open> {
        self.order.iter().map(|&slot| &self.operations[slot as usize])
    }

    /// How many operations are open.
    pub(super) fn open_count(&self) -> usize {
        self.order.len()
    }

    /// The operation that ends first.
    pub(super) fn front(&self) -> Open {
        self.operations[self.order[0] as usize]
    }

    /// Whether every operation, open or crashed, names the component of the state that it concerns.
    pub(super) fn all_name_components(&self) -> bool {
        self.without_component == 0 && self.crashes.all_name_components()
    }

    /// An operation begins. Returns its slot, unless it crashed.
    pub(super) fn begin(&mut self, number: u32, operation: &Begun<Action>) -> Option<u32> {
        let action = operation.action;
        let Some(end) = operation.end else {
            // A crashed read changes nothing, and what it saw is not known.
            if !action.reads() {
                self.crashes.add(action, number);
            }
            return None;
        };
        // The slot depends only on the events, so it is the same whenever a search returns here.
        let slot = self.taken_slots.first_absent();
        self.insert(Open { end, operation: number, action, slot });
        Some(slot)
    }

    /// Undoes the last beginning.
    pub(super) fn undo_begin(&mut self, operation: &Begun<Action>) {
        if let Some(end) = operation.end {
            self.remove(self.position_of(end));
        } else if !operation.action.reads() {
            self.crashes.remove_last(operation.action);
        }
    }

    /// Completes the open operation with the earliest end.
    pub(super) fn end(&mut self) -> Open {
        self.remove(0)
    }

    /// Undoes the end of an operation.
    pub(super) fn undo_end(&mut self, number: u32, operation: &Begun<Action>, slot: u32) {
        let end = operation.end.expect("the operation ended");
        self.insert(Open { end, operation: number, action: operation.action, slot });
    }

    /// The position in `order` for an operation that ends at `end`.
    fn position_of(&self, end: EventNumber) -> usize {
        self.order.partition_point(|&slot| self.operations[slot as usize].end < end)
    }

    fn insert(&mut self, new: Open) {
        let Open { end, action, slot, .. } = new;
        self.order.insert(self.position_of(end), slot);
        if self.operations.len() <= slot as usize {
            self.operations.resize(slot as usize + 1, new);
        }
        self.operations[slot as usize] = new;
        self.taken_slots.insert(slot);
        self.without_component += usize::from(action.component.is_none());
        if action.overwrites() {
            self.overwriting.insert(slot);
        }
        if action.reads() {
            self.reads.insert(action.number, slot, end);
            self.reads_version += 1;
        } else {
            self.changes.insert(action.number, slot, end);
        }
    }

    fn remove(&mut self, position: usize) -> Open {
        let slot = self.order.remove(position).expect("the position belongs to an open operation");
        let operation = self.operations[slot as usize];
        let action = operation.action;
        self.taken_slots.remove(slot);
        self.without_component -= usize::from(action.component.is_none());
        self.overwriting.remove(slot);
        if action.reads() {
            self.reads.remove(action.number, slot);
            self.reads_version += 1;
        } else {
            self.changes.remove(action.number, slot);
        }
        operation
    }

    /// The next open operation, in order of their ends, to try before the front operation takes
    /// effect and ends. Among operations with the same action, only the first that has not taken
    /// effect is tried.
    pub(super) fn next_open(&self, from: &Configuration, untried: &mut Untried) -> Option<Open> {
        let Untried { slots, is_known } = untried;
        if !std::mem::replace(is_known, true) {
            let ending = self.order[0];
            slots.clear();
            slots.extend(self.changes.first_outside(&from.spent).filter(|slot| *slot != ending));
            slots.sort_unstable_by_key(|slot| Reverse(self.operations[*slot as usize].end));
        }
        slots.pop().map(|slot| self.operations[slot as usize])
    }

    /// The configuration after an open operation has taken effect. `None` if it cannot.
    pub(super) fn after_open(
        &mut self,
        from: &Configuration,
        open: Open,
        automaton: &mut dyn Automaton,
    ) -> Option<Configuration> {
        let mut after = Configuration {
            state: automaton.step(from.state, open.action.number)?,
            ..from.clone()
        };
        after.settled.insert(open.slot);
        after.spent.insert(open.slot);
        self.settle(&mut after, open.action, automaton);
        Some(after)
    }

    /// The configuration after the front operation takes effect and ends. `None` if it cannot, or
    /// if it is a read.
    pub(super) fn after_end(
        &mut self,
        from: &Configuration,
        automaton: &mut dyn Automaton,
    ) -> Option<Configuration> {
        let Open { action, slot, .. } = self.front();
        if action.reads() {
            return None;
        }
        let mut after =
            Configuration { state: automaton.step(from.state, action.number)?, ..from.clone() };
        self.settle(&mut after, action, automaton);
        Some(after.closed(slot))
    }

    /// The configuration after one of a group of crashed operations has taken effect, and the
    /// number of that operation. `None` if it cannot, or if it need not be tried: an open one with
    /// the same action has not taken effect.
    pub(super) fn after_crashed(
        &mut self,
        from: &Configuration,
        group: usize,
        automaton: &mut dyn Automaton,
    ) -> Option<(u32, Configuration)> {
        let action = self.crashes.action(group);
        if !self.changes.are_all_in(action.number, &from.spent) {
            return None;
        }
        let state = automaton.step(from.state, action.number)?;
        let (operation, used) = self.crashes.use_one(from.used, group)?;
        let mut after = Configuration { state, used, ..from.clone() };
        self.settle(&mut after, action, automaton);
        Some((operation, after))
    }

    /// Settles the open operations that may end once this action has led to this configuration.
    fn settle(&mut self, after: &mut Configuration, action: Action, automaton: &mut dyn Automaton) {
        if action.overwrites() {
            after.settled.insert_all(&self.overwriting);
        }
        let index = after.state as usize;
        if self.permitted_reads.len() <= index {
            self.permitted_reads.resize_with(index + 1, PermittedReads::default);
        }
        let permitted = &mut self.permitted_reads[index];
        if permitted.version != self.reads_version {
            permitted.version = self.reads_version;
            permitted.slots = Slots::default();
            for (action, slots) in self.reads.iter() {
                if automaton.step(after.state, action).is_some() {
                    slots.for_each(|slot| permitted.slots.insert(slot));
                }
            }
        }
        after.settled.insert_all(&permitted.slots);
    }

    /// Clears the per-state cache after states were renumbered.
    pub(super) fn forget_states(&mut self) {
        self.permitted_reads.clear();
    }
}
