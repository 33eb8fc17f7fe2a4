//! A model as searches see it: an automaton whose states and actions are numbers.
//!
//! Searches see only this view of a model, so they are compiled once rather than once per model.

use rustc_hash::FxHashMap;

use super::delayed_events::Begun;
use super::{Effect, Model};

/// The transitions of one object. Each is computed once and cached.
pub(super) trait Automaton {
    /// The state before anything happened.
    fn initial(&mut self) -> u32;

    /// The state after an action, or `None` if the action is impossible in this state.
    fn step(&mut self, state: u32, action: u32) -> Option<u32>;

    /// How many states are known.
    fn state_count(&self) -> usize;

    /// Approximate memory used by the states and their transitions.
    fn bytes(&self) -> usize;

    /// Drops all states but these, and renumbers them in place.
    fn forget_all_but(&mut self, states: &mut dyn Iterator<Item = &mut u32>);
}

/// An action: its number, and the hints of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Action {
    pub(super) number: u32,
    pub(super) effect: Effect,
    pub(super) component: Option<u64>,
}

impl Action {
    /// Whether it never changes the state.
    pub(super) fn reads(self) -> bool {
        self.effect == Effect::Reads
    }

    /// Whether it is always possible, and always leaves the same state.
    pub(super) fn overwrites(self) -> bool {
        self.effect == Effect::Overwrites
    }
}

/// A model with numbers for its states and actions.
#[derive(Debug)]
pub(super) struct Numbered<M: Model> {
    model: M,
    states: Vec<M::State>,
    state_numbers: FxHashMap<M::State, u32>,
    actions: Vec<M::Action>,
    numbered_actions: FxHashMap<M::Action, Action>,
    steps: Steps,
    /// Approximate memory used by the states.
    state_bytes: usize,
}

/// Memory per state beyond its two copies: its number in a map, and some transitions.
const STATE_OVERHEAD_BYTES: usize = 96;

impl<M: Model> Numbered<M> {
    pub(super) fn new(model: M) -> Self {
        Self {
            model,
            states: Vec::new(),
            state_numbers: FxHashMap::default(),
            actions: Vec::new(),
            numbered_actions: FxHashMap::default(),
            steps: Steps::default(),
            state_bytes: 0,
        }
    }

    pub(super) fn state(&self, number: u32) -> &M::State {
        &self.states[number as usize]
    }

    pub(super) fn action(&self, number: u32) -> &M::Action {
        &self.actions[number as usize]
    }

    /// Replaces the operation's action with its number.
    pub(super) fn number_operation(&mut self, operation: Begun<M::Action>) -> Begun<Action> {
        operation.map(|action| self.number_action(action))
    }

    /// The number of an action. A new action gets the next number.
    pub(super) fn number_action(&mut self, action: M::Action) -> Action {
        if let Some(&known) = self.numbered_actions.get(&action) {
            return known;
        }
        let number = u32::try_from(self.actions.len())
            .expect("fewer than 2^32 different actions fit in memory");
        let (effect, component) = (self.model.effect(&action), self.model.component(&action));
        let new = Action { number, effect, component };
        self.actions.push(action.clone());
        self.numbered_actions.insert(action, new);
        new
    }

    fn number_state(&mut self, state: M::State) -> u32 {
        if let Some(&number) = self.state_numbers.get(&state) {
            return number;
        }
        let number = u32::try_from(self.states.len()).ok().filter(|&number| number < IMPOSSIBLE);
        let number = number.expect("fewer than 2^32 different states fit in memory");
        self.state_bytes += 2 * self.model.state_bytes(&state) + STATE_OVERHEAD_BYTES;
        self.states.push(state.clone());
        self.state_numbers.insert(state, number);
        number
    }

    #[cold]
    fn expand(&mut self, state: u32, action: u32) -> u32 {
        let after = self.model.step(&self.states[state as usize], &self.actions[action as usize]);
        let after = after.map_or(IMPOSSIBLE, |state| self.number_state(state));
        self.steps.insert(state, action, after);
        after
    }
}

impl<M: Model> Automaton for Numbered<M> {
    fn initial(&mut self) -> u32 {
        self.number_state(self.model.initial())
    }

    fn step(&mut self, state: u32, action: u32) -> Option<u32> {
        let after = self.steps.get(state, action).unwrap_or_else(|| self.expand(state, action));
        (after != IMPOSSIBLE).then_some(after)
    }

    fn state_count(&self) -> usize {
        self.states.len()
    }

    fn bytes(&self) -> usize {
        self.state_bytes + self.steps.bytes()
    }

    fn forget_all_but(&mut self, states: &mut dyn Iterator<Item = &mut u32>) {
        let old = std::mem::take(&mut self.states);
        self.state_numbers = FxHashMap::default();
        self.steps = Steps::default();
        self.state_bytes = 0;
        for number in states {
            *number = self.number_state(old[*number as usize].clone());
        }
    }
}

/// Marks an impossible transition.
const IMPOSSIBLE: u32 = u32::MAX - 1;

/// Marks a transition that has not been computed.
const UNKNOWN: u32 = u32::MAX;

/// The cached transitions. Those from the first states are in a table; those from later states, of
/// which there may be millions, are in a map.
#[derive(Debug, Default)]
struct Steps {
    /// By action, then by the state before it.
    table: Vec<Vec<u32>>,
    map: FxHashMap<(u32, u32), u32>,
}

const TABLE_STATES: u32 = 256;

/// Memory per transition in the map.
const STEP_BYTES: usize = 24;

impl Steps {
    fn get(&self, state: u32, action: u32) -> Option<u32> {
        if state < TABLE_STATES {
            let after = self.table.get(action as usize)?.get(state as usize).copied();
            after.filter(|&after| after != UNKNOWN)
        } else {
            self.map.get(&(state, action)).copied()
        }
    }

    fn insert(&mut self, state: u32, action: u32, after: u32) {
        if state >= TABLE_STATES {
            self.map.insert((state, action), after);
            return;
        }
        let (state, action) = (state as usize, action as usize);
        if self.table.len() <= action {
            self.table.resize_with(action + 1, Vec::new);
        }
        let row = &mut self.table[action];
        if row.len() <= state {
            row.resize(state + 1, UNKNOWN);
        }
        row[state] = after;
    }

    fn bytes(&self) -> usize {
        self.map.len() * STEP_BYTES
    }
}
