//! A depth-first search for one valid order.
//!
//! With crashed operations or many open ones, there may be far too many configurations to track
//! even though an order is easy to find. This search follows one configuration from event to event,
//! applies as few effects as possible, tries crashed operations last, and backtracks at a dead end.
//! Dead ends are remembered by event, so nothing is tried twice. Old choices are dropped when they
//! take too much memory.
//!
//! It can only prove that an order exists. If it finds none within its limits, the frontier
//! decides. Rules 1 to 5 and 8 of the [`frontier`](super::frontier) apply here too.

use rustc_hash::FxHashMap;

use super::automaton::Automaton;
use super::configuration::Configuration;
use super::pending::{Open, Pending, Untried};
use super::recording::{Mark, Recording};
use super::slots::Slots;
use crate::Interrupt;

/// No order was found within the limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct GaveUp;

/// Extra steps allowed per event.
const STEPS_PER_EVENT: u64 = 4;

/// The base steps are granted again for every this many open operations: the frontier would take
/// much longer.
const OPEN_PER_STEP_GRANT: u64 = 64;

/// The most configurations to generate for one completion. Crashed operations lead from each to
/// many more.
const WORK_PER_COMPLETION: usize = 128;

/// After this many steps without new progress, the search backtracks over several choices at once,
/// because the wrong one may be far back. The step count and the jump both double each time.
const STEPS_TO_JUMP: u64 = 2_000;

/// How many events the next search goes back when this one gives up. The wrong choice is rarely
/// further back.
const EVENTS_TO_GO_BACK: usize = 2_000;

/// A point in the middle of a history that a valid order reaches.
#[derive(Debug)]
pub(super) struct Waypoint {
    /// The number of events before it.
    pub(super) at: usize,
    /// How many operations have begun.
    pub(super) begun: u32,
    pub(super) pending: Pending,
    pub(super) configuration: Configuration,
}

/// The search, at one point of the history.
#[derive(Debug)]
pub(super) struct DepthFirst {
    interrupt: Interrupt,
    /// The step limit, not counting the extra steps per event.
    base_steps: u64,
    steps: u64,
    /// The number of events before the current configuration.
    at: usize,
    current: Configuration,
    pending: Pending,
    /// How many operations have begun.
    begun: u32,
    /// The number and the slot of each operation that has ended, in order.
    ended: Vec<(u32, u32)>,
    /// The most operations that were open at once.
    most_open: usize,
    /// The stack of completions at which there was a choice.
    choices: Vec<Choice>,
    /// By event: the configurations after it that were dead ends.
    failed: FxHashMap<usize, Vec<Configuration>>,
    failed_count: usize,
    /// The furthest event reached, the step of that progress or of the last jump, and the number of
    /// jumps since.
    farthest: usize,
    farthest_step: u64,
    jumps: u32,
}

/// A completion that several orders of effects may precede. They are generated lazily.
#[derive(Debug)]
struct Choice {
    /// The number of the event.
    event: usize,
    /// The configurations reachable before the completion, in the order in which they are tried.
    work: Vec<Configuration>,
    /// How many endings were tried: two per configuration, see [`DepthFirst::last_end`].
    ends: usize,
    /// How many configurations were extended with every open operation, and the operations left for
    /// the next one.
    continued: usize,
    untried: Untried,
    /// How many configurations were extended with crashed operations.
    crashed: usize,
}

impl DepthFirst {
    pub(super) fn new(
        automaton: &mut dyn Automaton,
        base_steps: u64,
        interrupt: Interrupt,
    ) -> Self {
        Self {
            interrupt,
            base_steps,
            steps: 0,
            at: 0,
            current: Configuration::initial(automaton.initial()),
            pending: Pending::new(),
            begun: 0,
            ended: Vec::new(),
            most_open: 0,
            choices: Vec::new(),
            failed: FxHashMap::default(),
            failed_count: 0,
            farthest: 0,
            farthest_step: 0,
            jumps: 0,
        }
    }

    /// How many steps it has taken.
    pub(super) fn steps(&self) -> u64 {
        self.steps
    }

    /// Approximate memory in use.
    pub(super) fn bytes(&self, automaton: &dyn Automaton) -> usize {
        let failed = self.failed_count * (size_of::<Configuration>() + 32);
        self.choice_bytes() + failed + automaton.bytes() + self.pending.crashes.bytes()
    }

    fn choice_bytes(&self) -> usize {
        let choice =
            size_of::<Choice>() + size_of::<Configuration>() + Slots::heap_bytes(self.most_open);
        self.choices.len() * choice
    }

    fn is_out_of_steps(&self, recording: &Recording) -> bool {
        let base_steps =
            self.base_steps.saturating_mul(1 + self.most_open as u64 / OPEN_PER_STEP_GRANT);
        self.steps > base_steps.saturating_add(STEPS_PER_EVENT * recording.events().len() as u64)
    }

    /// Finds an order of all events that are recorded so far.
    pub(super) fn advance(
        &mut self,
        recording: &Recording,
        memory_bytes: usize,
        automaton: &mut dyn Automaton,
    ) -> Result<(), GaveUp> {
        while self.at < recording.events().len() {
            if self.choice_bytes() > memory_bytes / 2 {
                self.choices.drain(..self.choices.len() / 2);
            }
            if self.is_out_of_steps(recording)
                || self.bytes(automaton) > memory_bytes
                || self.interrupt.is_raised()
            {
                return Err(GaveUp);
            }
            match recording.events()[self.at] {
                Mark::Begin => self.begin(recording, automaton),
                Mark::End => self.end(recording, automaton)?,
            }
        }
        Ok(())
    }

    fn begin(&mut self, recording: &Recording, automaton: &mut dyn Automaton) {
        let operation = recording.operation(self.begun);
        let slot = self.pending.begin(self.begun, operation);
        self.most_open = self.most_open.max(self.pending.open_count());
        if let Some(slot) = slot.filter(|_| operation.action.reads())
            && automaton.step(self.current.state, operation.action.number).is_some()
        {
            self.current.settled.insert(slot);
        }
        self.begun += 1;
        self.at += 1;
    }

    /// Completes the open operation with the earliest end, or backtracks.
    fn end(&mut self, recording: &Recording, automaton: &mut dyn Automaton) -> Result<(), GaveUp> {
        self.steps += 1;
        let Open { slot, action, .. } = self.pending.front();
        if self.current.settled.contains(slot)
            && (action.reads() || self.current.spent.contains(slot))
        {
            let closed = self.current.clone().closed(slot);
            if self.has_failed(self.at, &closed) {
                return self.go_back(recording, automaton);
            }
            self.advance_to(closed);
            return Ok(());
        }
        self.steps += 1;
        let choice = Choice {
            event: self.at,
            work: vec![self.current.clone()],
            ends: 0,
            continued: 0,
            untried: Untried::default(),
            crashed: 0,
        };
        self.choose(choice, recording, automaton)
    }

    /// Tries the next configuration of a choice, or goes back to the choice before if none is left.
    fn choose(
        &mut self,
        mut choice: Choice,
        recording: &Recording,
        automaton: &mut dyn Automaton,
    ) -> Result<(), GaveUp> {
        loop {
            while choice.ends == 2 * choice.work.len() {
                if !self.expand(&mut choice, automaton) {
                    return self.go_back(recording, automaton);
                }
                if self.is_out_of_steps(recording) {
                    return Err(GaveUp);
                }
            }
            choice.ends += 1;
            if let Some(next) = self.last_end(&choice, automaton)
                && !self.has_failed(choice.event, &next)
            {
                self.choices.push(choice);
                self.advance_to(next);
                return Ok(());
            }
        }
    }

    /// The configuration after the ending that was tried last. Each is tried first without applying
    /// the operation, if it is already settled, and then with it. `None` if it cannot end that way.
    fn last_end(
        &mut self,
        choice: &Choice,
        automaton: &mut dyn Automaton,
    ) -> Option<Configuration> {
        let from = &choice.work[(choice.ends - 1) / 2];
        if choice.ends.is_multiple_of(2) {
            return self.pending.after_end(from, automaton);
        }
        let Open { slot, .. } = self.pending.front();
        from.settled.contains(slot).then(|| from.clone().closed(slot))
    }

    /// Advances past the next completion.
    fn advance_to(&mut self, closed: Configuration) {
        let Open { operation, slot, .. } = self.pending.end();
        self.ended.push((operation, slot));
        self.current = closed;
        self.at += 1;
        if self.at > self.farthest {
            (self.farthest, self.farthest_step, self.jumps) = (self.at, self.steps, 0);
        }
    }

    /// Backtracks from a dead end to the last choice, or further.
    fn go_back(
        &mut self,
        recording: &Recording,
        automaton: &mut dyn Automaton,
    ) -> Result<(), GaveUp> {
        let mut choice = self.choices.pop().ok_or(GaveUp)?;
        self.undo_until(choice.event, recording);
        if let Some(failed) = self.last_end(&choice, automaton) {
            self.failed.entry(choice.event).or_default().push(failed);
            self.failed_count += 1;
        }
        if self.steps - self.farthest_step >= STEPS_TO_JUMP << self.jumps {
            self.jumps = (self.jumps + 1).min(20);
            self.farthest_step = self.steps;
            self.choices.truncate(self.choices.len().saturating_sub(1 << self.jumps).max(1));
            choice = self.choices.pop().ok_or(GaveUp)?;
            self.undo_until(choice.event, recording);
        }
        self.choose(choice, recording, automaton)
    }

    /// The last choice that is far enough from where the search gave up.
    pub(super) fn into_waypoint(mut self, recording: &Recording) -> Option<Waypoint> {
        let last = self.farthest.checked_sub(EVENTS_TO_GO_BACK)?;
        self.choices.truncate(self.choices.partition_point(|choice| choice.event <= last));
        let Choice { event, work, .. } = self.choices.pop()?;
        self.undo_until(event, recording);
        let Self { at, begun, pending, .. } = self;
        Some(Waypoint { at, begun, pending, configuration: work.into_iter().next()? })
    }

    /// Undoes the events back to this one.
    fn undo_until(&mut self, event: usize, recording: &Recording) {
        while self.at > event {
            self.at -= 1;
            self.steps += 1;
            if recording.events()[self.at] == Mark::End {
                let (number, slot) =
                    self.ended.pop().expect("every earlier completion was recorded");
                self.pending.undo_end(number, recording.operation(number), slot);
            } else {
                self.begun -= 1;
                self.pending.undo_begin(recording.operation(self.begun));
            }
        }
    }

    /// Whether a configuration after this event is a known dead end.
    fn has_failed(&mut self, event: usize, closed: &Configuration) -> bool {
        let Some(failed) = self.failed.get(&event) else { return false };
        self.steps += failed.len() as u64;
        failed.iter().any(|failed| failed.dominates(closed, &self.pending.crashes))
    }

    /// Generates more configurations for a choice; false if there are no more. Crashed operations
    /// come last.
    fn expand(&mut self, choice: &mut Choice, automaton: &mut dyn Automaton) -> bool {
        self.steps += 1;
        let ending = self.pending.front();
        // A read ends as soon as it can.
        let ends_here =
            |from: &Configuration| ending.action.reads() && from.settled.contains(ending.slot);
        if let Some(from) = choice.work.get(choice.continued) {
            let next = if ends_here(from) {
                None
            } else {
                self.pending.next_open(from, &mut choice.untried)
            };
            if let Some(open) = next {
                if let Some(after) = self.pending.after_open(from, open, automaton) {
                    self.consider(choice, after);
                }
            } else {
                choice.continued += 1;
                choice.untried.restart();
            }
            return true;
        }
        let Some(from) = choice.work.get(choice.crashed).cloned() else { return false };
        if choice.work.len() > WORK_PER_COMPLETION {
            return false;
        }
        choice.crashed += 1;
        if !ends_here(&from) {
            for group in 0..self.pending.crashes.group_count() {
                if let Some((_, after)) = self.pending.after_crashed(&from, group, automaton) {
                    self.consider(choice, after);
                }
            }
        }
        true
    }

    /// Adds a configuration to the work list, unless another one dominates it.
    fn consider(&mut self, choice: &mut Choice, after: Configuration) {
        self.steps += 1 + choice.work.len() as u64;
        if !choice.work.iter().any(|known| known.dominates(&after, &self.pending.crashes)) {
            choice.work.push(after);
        }
    }
}
