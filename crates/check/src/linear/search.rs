//! The search over the history of one component, for everything that no monitor decides.
//!
//! Two searches follow the history as it grows. The first goes [depth first](DepthFirst), and often
//! finds an order at once. When it gives up, the [`Frontier`] continues from an earlier point. If
//! that fails, the frontier restarts from the beginning, with a greater width each time, until it
//! decides.

use super::automaton::{Action, Automaton};
use super::budget::{Allowance, Budget};
use super::counterexample::Counterexample;
use super::delayed_events::Event;
use super::depth_first::DepthFirst;
use super::frontier::{Frontier, Limits, Stop, Width};
use super::recording::Recording;
use crate::Interrupt;

/// Advice for a search that gave up.
const ADVICE: &str = ". Its cost grows with the number of concurrent and crashed operations. \
    Record a shorter history, use fewer clients, or give each operation a key so that keys are \
    checked separately";

/// The outcome of a search. Actions have type `A` and states type `S`.
#[derive(Clone, Debug)]
pub(super) enum Outcome<A, S> {
    /// An order fits.
    Linearizable,
    /// No order fits.
    Violated(Box<Counterexample<A, S>>),
    /// The search gave up, for this reason.
    GaveUp(String),
}

impl<A, S> Outcome<A, S> {
    /// Sort key of outcomes: violations in history order, then undecided outcomes.
    pub(super) fn rank(&self) -> (u8, Option<u64>) {
        match self {
            Self::Violated(found) => (0, found.operation.span.end_index),
            Self::GaveUp(_) => (1, None),
            Self::Linearizable => (2, None),
        }
    }

    /// The same outcome with actions and states of other types.
    pub(super) fn map<B, T>(
        self,
        action: impl Fn(A) -> B,
        state: impl Fn(S) -> T,
    ) -> Outcome<B, T> {
        match self {
            Self::Linearizable => Outcome::Linearizable,
            Self::Violated(found) => Outcome::Violated(Box::new(found.map(action, state))),
            Self::GaveUp(reason) => Outcome::GaveUp(reason),
        }
    }
}

/// Follows one history, and remembers it for the next search.
#[derive(Debug)]
pub(super) struct Search {
    allowance: Allowance,
    interrupt: Interrupt,
    recording: Recording,
    stage: Stage,
    /// How many events it has followed.
    followed: usize,
    /// How much memory it holds.
    held_bytes: usize,
    /// Why the frontier stopped before the end of the history.
    stopped: Option<Stop>,
}

#[derive(Debug)]
enum Stage {
    DepthFirst(Box<DepthFirst>),
    Frontier(Box<Frontier>),
}

impl Search {
    /// A search that begins with this history.
    pub(super) fn new(
        recording: Recording,
        automaton: &mut dyn Automaton,
        allowance: Allowance,
        interrupt: Interrupt,
    ) -> Self {
        let stage = match allowance.budget().depth_first_steps {
            0 => Stage::frontier(Width::EXACT, automaton, &allowance, &interrupt),
            steps => {
                Stage::DepthFirst(Box::new(DepthFirst::new(automaton, steps, interrupt.clone())))
            }
        };
        let mut search = Self {
            allowance,
            interrupt,
            recording,
            stage,
            followed: 0,
            held_bytes: 0,
            stopped: None,
        };
        search.advance(automaton);
        search
    }

    /// Processes the next event.
    pub(super) fn follow(&mut self, event: &Event<Action>, automaton: &mut dyn Automaton) {
        self.recording.push(event);
        self.advance(automaton);
    }

    /// Whether a violation is certain, whatever follows.
    pub(super) fn is_violated(&self) -> bool {
        self.stopped == Some(Stop::Violation)
    }

    fn advance(&mut self, automaton: &mut dyn Automaton) {
        while self.stopped.is_none() && self.followed < self.recording.events().len() {
            let memory_bytes = self.allowance.bytes_left() + self.held_bytes;
            let (steps, next_width) = match &mut self.stage {
                Stage::DepthFirst(search) => {
                    let before = search.steps();
                    let has_order =
                        search.advance(&self.recording, memory_bytes, automaton).is_ok();
                    self.followed = self.recording.events().len();
                    (search.steps() - before, (!has_order).then_some(Width::NARROW))
                }
                Stage::Frontier(frontier) => {
                    let before = frontier.steps();
                    let steps = before.saturating_add(self.allowance.steps_left());
                    frontier.set_limits(Limits { steps, memory_bytes });
                    let event = self.recording.events()[self.followed];
                    let next_width = match frontier.follow(event, &self.recording, automaton) {
                        Ok(()) => {
                            self.followed += 1;
                            None
                        }
                        Err(Stop::Lost) => Some(frontier.next_width()),
                        Err(stop) => {
                            self.stopped = Some(stop);
                            None
                        }
                    };
                    (frontier.steps() - before, next_width)
                }
            };
            self.allowance.use_steps(steps);
            if let Some(width) = next_width {
                self.restart_frontier(width, automaton);
            }
            let bytes = match &self.stage {
                Stage::DepthFirst(search) => search.bytes(automaton),
                Stage::Frontier(frontier) => frontier.bytes(automaton),
            };
            self.allowance.hold_bytes(self.held_bytes, bytes);
            self.held_bytes = bytes;
        }
    }

    /// Starts a frontier: well before the point where the depth-first search gave up, or else at
    /// the beginning.
    fn restart_frontier(&mut self, width: Width, automaton: &mut dyn Automaton) {
        let frontier = Stage::frontier(width, automaton, &self.allowance, &self.interrupt);
        let former = std::mem::replace(&mut self.stage, frontier);
        self.followed = 0;
        if let (Stage::DepthFirst(search), Stage::Frontier(frontier)) = (former, &mut self.stage)
            && let Some(waypoint) = search.into_waypoint(&self.recording)
        {
            self.followed = waypoint.at;
            frontier.resume_from(waypoint);
        }
    }

    /// The outcome at the end of the history. `budget` limits the work of describing a violation.
    pub(super) fn finish(self, automaton: &mut dyn Automaton, budget: Budget) -> Outcome<u32, u32> {
        match self.stopped {
            None => Outcome::Linearizable,
            Some(Stop::Violation) => {
                let found =
                    Counterexample::find(&self.recording, automaton, budget, self.interrupt);
                Outcome::Violated(Box::new(found.unwrap_or_else(|_| {
                    let Stage::Frontier(frontier) = &self.stage else {
                        unreachable!("only a frontier proves a violation")
                    };
                    let ending = frontier.open().next().expect("an operation could not end");
                    Counterexample::at(ending.operation, &self.recording)
                })))
            }
            Some(stop) => Outcome::GaveUp(match stop {
                Stop::Steps => {
                    format!(
                        "the checker reached its limit of {} steps{ADVICE}",
                        self.allowance.budget().steps
                    )
                }
                Stop::Memory => {
                    let mebibytes = self.allowance.budget().memory_bytes >> 20;
                    format!("the checker needed more than {mebibytes} MiB{ADVICE}")
                }
                Stop::Interrupted | Stop::Lost | Stop::Violation => "it was interrupted".to_owned(),
            }),
        }
    }
}

impl Stage {
    fn frontier(
        width: Width,
        automaton: &mut dyn Automaton,
        allowance: &Allowance,
        interrupt: &Interrupt,
    ) -> Self {
        let limits =
            Limits { steps: allowance.steps_left(), memory_bytes: allowance.budget().memory_bytes };
        Self::Frontier(Box::new(Frontier::new(automaton, width, limits, interrupt.clone(), None)))
    }
}
