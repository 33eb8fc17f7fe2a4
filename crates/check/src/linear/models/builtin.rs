//! The built-in models as one type, because the checker is compiled once per type of model.

use std::fmt;

use super::wrapped_monitor::WrappedMonitor;
use super::{Log, MultiRegister, Mutex, Queue, Register, Set};
use crate::Value;
use crate::linear::{Call, Effect, Model, Monitor, Unsuitable};

/// The content of a state or an action, which has the variant of its model.
macro_rules! inner {
    ($variant:path, $value:expr) => {
        match $value {
            $variant(inner) => inner,
            _ => unreachable!("a model gets only its own states and actions"),
        }
    };
}

macro_rules! define_builtin {
    ($($name:ident),*) => {
        /// Behaves exactly like the model that it holds.
        #[derive(Clone, Debug)]
        pub(crate) enum Builtin {
            $($name($name)),*
        }

        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        pub(crate) enum State {
            $($name(<$name as Model>::State)),*
        }

        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        pub(crate) enum Action {
            $($name(<$name as Model>::Action)),*
        }

        impl fmt::Display for State {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self { $(Self::$name(state) => state.fmt(formatter)),* }
            }
        }

        impl Model for Builtin {
            type State = State;
            type Action = Action;

            fn initial(&self) -> State {
                match self { $(Self::$name(it) => State::$name(it.initial())),* }
            }

            fn action(&self, call: &Call<'_>) -> Result<Option<Action>, Unsuitable> {
                match self { $(Self::$name(it) => Ok(it.action(call)?.map(Action::$name))),* }
            }

            fn step(&self, state: &State, action: &Action) -> Option<State> {
                match self { $(Self::$name(it) => {
                    let after = it.step(inner!(State::$name, state), inner!(Action::$name, action));
                    after.map(State::$name)
                })* }
            }

            fn describe_action(&self, action: &Action) -> String {
                match self { $(Self::$name(it) => {
                    it.describe_action(inner!(Action::$name, action))
                })* }
            }

            fn narrate(&self, action: &Action) -> Option<String> {
                match self { $(Self::$name(it) => it.narrate(inner!(Action::$name, action))),* }
            }

            fn key<'a>(&self, action: &'a Action) -> Option<&'a Value> {
                match self { $(Self::$name(it) => it.key(inner!(Action::$name, action))),* }
            }

            fn state_after(&self, action: &Action) -> Option<State> {
                match self { $(Self::$name(it) => {
                    it.state_after(inner!(Action::$name, action)).map(State::$name)
                })* }
            }

            fn enables(&self, earlier: &Action, later: &Action) -> bool {
                match self { $(Self::$name(it) => {
                    it.enables(inner!(Action::$name, earlier), inner!(Action::$name, later))
                })* }
            }

            fn effect(&self, action: &Action) -> Effect {
                match self { $(Self::$name(it) => it.effect(inner!(Action::$name, action))),* }
            }

            fn is_refutable(&self, action: &Action) -> bool {
                match self { $(Self::$name(it) => {
                    it.is_refutable(inner!(Action::$name, action))
                })* }
            }

            fn needs_reads(&self) -> bool {
                match self { $(Self::$name(it) => it.needs_reads()),* }
            }

            fn component(&self, action: &Action) -> Option<u64> {
                match self { $(Self::$name(it) => it.component(inner!(Action::$name, action))),* }
            }

            fn decomposes(&self) -> bool {
                match self { $(Self::$name(it) => it.decomposes()),* }
            }

            fn state_bytes(&self, state: &State) -> usize {
                match self { $(Self::$name(it) => it.state_bytes(inner!(State::$name, state))),* }
            }

            fn monitor(&self) -> Option<Box<dyn Monitor<Action>>> {
                match self { $(Self::$name(it) => Some(Box::new(WrappedMonitor {
                    monitor: it.monitor()?,
                    unwrap: |action| inner!(Action::$name, action),
                    replace: |_, action| Action::$name(action),
                }))),* }
            }
        }
    };
}

define_builtin!(Log, MultiRegister, Mutex, Queue, Register, Set);
