//! The effects that may come before the end of one operation.

use super::{Frontier, Stop, Width};
use crate::linear::Effect;
use crate::linear::automaton::{Action, Automaton};
use crate::linear::configuration::Configuration;
use crate::linear::pending::{Open, Pending, Untried};
use crate::linear::trail::Placement;

impl Frontier {
    /// Applies pending operations in every order that may matter, until the ending operation has
    /// taken effect.
    pub(super) fn explore(
        &mut self,
        ending: &Open,
        automaton: &mut dyn Automaton,
    ) -> Result<(), Stop> {
        if self.width == Width::NARROW && self.pending.crashes.group_count() > 0 {
            let count = self.work.len();
            self.explore_with(0, ending, automaton)?;
            if self.next.len() > 0 {
                self.is_truncated = true;
                return Ok(());
            }
            self.work.truncate(count);
        }
        self.explore_with(self.pending.crashes.group_count(), ending, automaton)
    }

    /// Explores using only the first `crashed_groups` groups of crashed operations.
    fn explore_with(
        &mut self,
        crashed_groups: usize,
        ending: &Open,
        automaton: &mut dyn Automaton,
    ) -> Result<(), Stop> {
        let concerned = Concerned::by(ending.action, &self.pending);
        self.seen.clear();
        for configuration in &self.work {
            self.seen.insert(configuration.clone(), &self.pending.crashes);
        }
        let mut untried = Untried::default();
        let mut done = 0;
        while done < self.work.len() {
            if self.next.len() >= self.width.work() {
                self.is_truncated = true;
                break;
            }
            let from = self.work[done].clone();
            done += 1;
            self.charge(automaton)?;
            if let Some(mut after) = self.pending.after_end(&from, automaton) {
                self.extend_trail(&from, &mut after, ending.operation, ending.action);
                self.next.insert(after, &self.pending.crashes);
            }
            self.reached.clear();
            untried.restart();
            while let Some(open) = self.pending.next_open(&from, &mut untried) {
                if concerned.includes(open.action)
                    && let Some(mut after) = self.pending.after_open(&from, open, automaton)
                {
                    self.extend_trail(&from, &mut after, open.operation, open.action);
                    self.note_reached(open.action, after.state);
                    self.advance_to(after, ending);
                }
            }
            // Overwrites come last, because they are skipped if another action reaches the same
            // state.
            for overwriting in [false, true] {
                for group in 0..crashed_groups {
                    let action = self.pending.crashes.action(group);
                    if action.overwrites() == overwriting && concerned.includes(action) {
                        self.try_crashed(&from, group, ending, automaton);
                    }
                }
            }
        }
        Ok(())
    }

    /// Lets one of a group of crashed operations take effect.
    fn try_crashed(
        &mut self,
        from: &Configuration,
        group: usize,
        ending: &Open,
        automaton: &mut dyn Automaton,
    ) {
        let action = self.pending.crashes.action(group);
        let is_reached = |state| self.reached.contains(&state);
        if action.overwrites() && automaton.step(from.state, action.number).is_some_and(is_reached)
        {
            return;
        }
        let Some((operation, mut after)) = self.pending.after_crashed(from, group, automaton)
        else {
            return;
        };
        self.extend_trail(from, &mut after, operation, action);
        self.note_reached(action, after.state);
        self.advance_to(after, ending);
    }

    /// Remembers that an action which sets the state leads to this one.
    fn note_reached(&mut self, action: Action, state: u32) {
        if action.effect == Effect::Sets {
            self.reached.push(state);
        }
    }

    /// Keeps the result of an effect: in the next frontier if the ending read can now end, or else
    /// as more work.
    fn advance_to(&mut self, after: Configuration, ending: &Open) {
        if ending.action.reads() && after.settled.contains(ending.slot) {
            self.next.insert(after.closed(ending.slot), &self.pending.crashes);
        } else if self.work.len() >= self.width.work() {
            self.is_truncated = true;
        } else if self.seen.insert(after.clone(), &self.pending.crashes) {
            self.work.push(after);
        }
    }

    /// Adds an operation to the order that leads to a configuration, and the reads that it made
    /// possible.
    fn extend_trail(
        &mut self,
        from: &Configuration,
        after: &mut Configuration,
        operation: u32,
        action: Action,
    ) {
        let Some(trail) = &mut self.trail else { return };
        // If every order leads to a new state, as with a log, no comparison accounts for this work.
        self.steps += 1;
        let placement = if action.overwrites() { Placement::Overwriting } else { Placement::Last };
        after.extend(trail, operation, action, placement);
        for open in self.pending.open().filter(|open| open.action.reads()) {
            if after.settled.contains(open.slot) && !from.settled.contains(open.slot) {
                after.extend(trail, open.operation, open.action, Placement::Last);
            }
        }
    }

    /// Counts a step, and those of the comparisons since the last one.
    fn charge(&mut self, automaton: &dyn Automaton) -> Result<(), Stop> {
        self.steps += 1 + self.seen.take_comparisons() + self.next.take_comparisons();
        if self.interrupt.is_raised() {
            Err(Stop::Interrupted)
        } else if self.steps > self.limits.steps {
            Err(Stop::Steps)
        } else if self.bytes(automaton) > self.limits.memory_bytes {
            Err(Stop::Memory)
        } else {
            Ok(())
        }
    }
}

/// Which components of the state matter to the end of an operation.
#[derive(Clone, Copy)]
enum Concerned {
    All,
    Only(u64),
}

impl Concerned {
    fn by(ending: Action, pending: &Pending) -> Self {
        // Reads count too: one may have to come between the effects on two components.
        match ending.component {
            Some(component) if pending.all_name_components() => Self::Only(component),
            _ => Self::All,
        }
    }

    fn includes(self, action: Action) -> bool {
        match self {
            Self::All => true,
            Self::Only(component) => action.component == Some(component),
        }
    }
}
