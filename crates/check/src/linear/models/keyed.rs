//! Many objects of one kind, each under its key.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use rustc_hash::FxHashMap;

use super::wrapped_monitor::WrappedMonitor;
use crate::Value;
use crate::linear::{Call, Effect, Model, Monitor, Unsuitable};

/// A map of objects. An operation names its key under `:key`, besides its value.
///
/// Where operations carry their key as the first item of their value,
/// [`Linearizability::by_key`](crate::linear::Linearizability::by_key) is simpler, and faster.
///
/// ```
/// use glomers_check::linear::{Linearizability, models::{Keyed, Log}};
/// use glomers_check::{History, Validity, check};
/// let history = History::from_edn(
///     r#"{:type :invoke, :process 0, :f :append, :key "x", :value "a"}
///        {:type :ok,     :process 0, :f :append, :key "x", :value "a"}
///        {:type :invoke, :process 0, :f :get, :key "y", :value nil}
///        {:type :ok,     :process 0, :f :get, :key "y", :value "a"}"#,
/// )?;
/// assert_eq!(check(&history, Linearizability::new(Keyed::new(Log))).validity, Validity::Invalid);
/// # Ok::<(), glomers_check::HistoryError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Keyed<M> {
    model: M,
    /// A number for each key seen so far. Hashes would not do, since they can collide.
    numbers: Arc<Mutex<FxHashMap<Value, u64>>>,
}

impl<M> Keyed<M> {
    /// Objects of this model.
    pub fn new(model: M) -> Self {
        Self { model, numbers: Arc::default() }
    }
}

/// The objects that differ from their initial state, sorted by their keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct KeyedState<S>(Vec<(Value, S)>);

impl<S: fmt::Display> fmt::Display for KeyedState<S> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("{")?;
        for (index, (key, state)) in self.0.iter().enumerate() {
            let comma = if index == 0 { "" } else { ", " };
            write!(formatter, "{comma}{key} {state}")?;
        }
        formatter.write_str("}")
    }
}

impl<M: Model> Model for Keyed<M> {
    type State = KeyedState<M::State>;
    type Action = (Value, M::Action);

    fn initial(&self) -> Self::State {
        KeyedState(Vec::new())
    }

    fn action(&self, call: &Call<'_>) -> Result<Option<Self::Action>, Unsuitable> {
        let key = call
            .begin()
            .get("key")
            .ok_or_else(|| Unsuitable::new(call.begin(), "it has no :key"))?;
        Ok(self.model.action(call)?.map(|action| (key.clone(), action)))
    }

    fn step(&self, state: &Self::State, (key, action): &Self::Action) -> Option<Self::State> {
        let initial = self.model.initial();
        let index = state.0.binary_search_by(|(other, _)| other.cmp(key));
        let after = self.model.step(index.map_or(&initial, |index| &state.0[index].1), action)?;
        let mut objects = state.0.clone();
        match index {
            Ok(index) if after == initial => drop(objects.remove(index)),
            Ok(index) => objects[index].1 = after,
            Err(_) if after == initial => {}
            Err(index) => objects.insert(index, (key.clone(), after)),
        }
        Some(KeyedState(objects))
    }

    fn describe_action(&self, (key, action): &Self::Action) -> String {
        format!("{} of {key}", self.model.describe_action(action))
    }

    fn narrate(&self, (_, action): &Self::Action) -> Option<String> {
        self.model.narrate(action)
    }

    fn key<'a>(&self, (key, _): &'a Self::Action) -> Option<&'a Value> {
        Some(key)
    }

    fn state_after(&self, (key, action): &Self::Action) -> Option<Self::State> {
        let after = self.model.state_after(action)?;
        let changed = (after != self.model.initial()).then(|| (key.clone(), after));
        Some(KeyedState(Vec::from_iter(changed)))
    }

    fn effect(&self, (_, action): &Self::Action) -> Effect {
        self.model.effect(action)
    }

    fn is_refutable(&self, (_, action): &Self::Action) -> bool {
        self.model.is_refutable(action)
    }

    fn needs_reads(&self) -> bool {
        self.model.needs_reads()
    }

    fn component(&self, (key, _): &Self::Action) -> Option<u64> {
        let mut numbers = self.numbers.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(&number) = numbers.get(key) {
            return Some(number);
        }
        let number = numbers.len() as u64;
        numbers.insert(key.clone(), number);
        Some(number)
    }

    fn decomposes(&self) -> bool {
        true
    }

    fn state_bytes(&self, state: &Self::State) -> usize {
        let objects = state.0.iter();
        objects.map(|(_, object)| size_of::<Value>() + self.model.state_bytes(object)).sum()
    }

    fn monitor(&self) -> Option<Box<dyn Monitor<Self::Action>>> {
        // Each key is a component, so a monitor sees only one key.
        Some(Box::new(WrappedMonitor {
            monitor: self.model.monitor()?,
            unwrap: |(_, action): &Self::Action| action,
            replace: |(key, _), action| (key.clone(), action),
        }))
    }
}
