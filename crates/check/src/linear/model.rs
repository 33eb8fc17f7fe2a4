//! Sequential models of objects.

use std::fmt::{Debug, Display};
use std::hash::Hash;

use super::monitor::Monitor;
use crate::{Operation, Value};

/// A sequential object: states, and what may happen in each.
///
/// A linearizability checker asks whether the operations of a concurrent history can be put in a
/// sequence, each between its beginning and its end, that this object permits. Only
/// [`initial`](Model::initial), [`action`](Model::action) and [`step`](Model::step) decide that.
/// The other methods are hints that make the checker faster. A false hint causes wrong verdicts:
/// [`assert_hints`](crate::linear::assert_hints) tests them.
///
/// ```
/// use glomers_check::linear::{Call, Linearizability, Model, Unsuitable};
/// use glomers_check::{History, Validity, check};
///
/// /// A counter that is increased by one and says its new value.
/// #[derive(Clone, Debug)]
/// struct Counter;
///
/// impl Model for Counter {
///     type State = i128;
///     type Action = Option<i128>; // The value that was returned, if that is known.
///
///     fn initial(&self) -> i128 { 0 }
///
///     fn action(&self, call: &Call<'_>) -> Result<Option<Option<i128>>, Unsuitable> {
///         match call {
///             Call::Ok { end, .. } => Ok(Some(end.value.as_int())),
///             Call::Fail { .. } => Ok(None),
///             Call::Unknown { .. } => Ok(Some(None)),
///         }
///     }
///
///     fn step(&self, state: &i128, action: &Option<i128>) -> Option<i128> {
///         let next = state + 1;
///         action.is_none_or(|returned| returned == next).then_some(next)
///     }
///
///     fn describe_action(&self, action: &Option<i128>) -> String {
///         format!("increase to {action:?}")
///     }
/// }
///
/// let history = History::from_edn(
///     "{:type :invoke, :process 0, :f :increase, :value nil}
///      {:type :ok, :process 0, :f :increase, :value 2}",
/// )?;
/// assert_eq!(check(&history, Linearizability::new(Counter)).validity, Validity::Invalid);
/// # Ok::<(), glomers_check::HistoryError>(())
/// ```
pub trait Model: Clone + Debug + Send {
    /// The object's state.
    type State: Clone + Debug + Display + Eq + Hash + Send;

    /// One operation's request and observed result. Equal actions are interchangeable.
    type Action: Clone + Debug + Eq + Hash + Send + 'static;

    /// The state before anything happened.
    fn initial(&self) -> Self::State;

    /// The action of an operation, or `None` if it neither changes nor observes anything.
    ///
    /// # Errors
    /// The object does not support the operation. The verdict will be `unknown` and name it.
    fn action(&self, call: &Call<'_>) -> Result<Option<Self::Action>, Unsuitable>;

    /// The state after an action, or `None` if the action cannot happen in this state.
    fn step(&self, state: &Self::State, action: &Self::Action) -> Option<Self::State>;

    /// The action in words, for a counterexample.
    fn describe_action(&self, action: &Self::Action) -> String;

    /// The action in the past tense, with JSON values: `read null`. If it is given, findings use it
    /// instead of the description.
    fn narrate(&self, _action: &Self::Action) -> Option<String> {
        None
    }

    /// The key that the action concerns, if the object is a map of independent objects.
    fn key<'a>(&self, _action: &'a Self::Action) -> Option<&'a Value> {
        None
    }

    /// The state that an action leaves if it [sets](Effect::Sets) or overwrites the state, and
    /// otherwise `None`. It makes witnesses smaller.
    fn state_after(&self, action: &Self::Action) -> Option<Self::State> {
        let sets = matches!(self.effect(action), Effect::Overwrites | Effect::Sets);
        sets.then(|| self.step(&self.initial(), action))?
    }

    /// Whether `earlier` can be the source of what `later` observed. A witness cites such actions.
    fn enables(&self, earlier: &Self::Action, later: &Self::Action) -> bool {
        let initial = self.initial();
        let after = self.state_after(earlier).or_else(|| self.step(&initial, earlier));
        after.is_some_and(|after| self.step(&after, later).is_some())
            && self.step(&initial, later).is_none()
    }

    /// The action's effect, which must hold in every state. If the object
    /// [decomposes](Model::decomposes), it must hold in every state that the actions of its
    /// component can reach.
    fn effect(&self, _action: &Self::Action) -> Effect {
        Effect::Changes
    }

    /// Whether the action is impossible in some state, as a read is.
    fn is_refutable(&self, action: &Self::Action) -> bool {
        self.effect(action) != Effect::Overwrites
    }

    /// Whether the verdict is `unknown` if no successful action is [refutable](Self::is_refutable).
    /// Such a history is linearizable by definition.
    fn needs_reads(&self) -> bool {
        false
    }

    /// The component of the state that the action looks at and changes, such as the number of a
    /// map's key. `None` if it may concern all of them. Actions on different components must not
    /// influence each other.
    fn component(&self, _action: &Self::Action) -> Option<u64> {
        None
    }

    /// Whether every action concerns one component, so that [`component`](Model::component) is
    /// never `None`. Each component is then decided separately: linearizability is local.
    fn decomposes(&self) -> bool {
        false
    }

    /// Approximate size of a state in bytes, excluding shared parts. Used to bound a search's
    /// memory.
    fn state_bytes(&self, _state: &Self::State) -> usize {
        size_of::<Self::State>()
    }

    /// A procedure that decides certain histories of this object without a search. If the object
    /// [decomposes](Model::decomposes), it is asked about one component at a time.
    fn monitor(&self) -> Option<Box<dyn Monitor<Self::Action>>> {
        None
    }
}

/// The effect of an action on the state. Each claim must hold in every state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// It leaves the state as it was, as a read does.
    Reads,
    /// It is always possible, and the state after it does not depend on the state before, as after
    /// a blind write.
    Overwrites,
    /// Where it is possible, the state after it does not depend on the state before, as after a
    /// compare-and-set.
    Sets,
    /// Anything else, as an increment or an append.
    Changes,
}

/// One operation of a history, with its outcome.
#[derive(Clone, Copy, Debug)]
pub enum Call<'a> {
    /// The operation took effect.
    Ok {
        /// The invocation.
        begin: &'a Operation,
        /// The completion.
        end: &'a Operation,
    },
    /// The operation did not take effect. Its error may reveal what it saw.
    Fail {
        /// The invocation.
        begin: &'a Operation,
        /// The completion.
        end: &'a Operation,
    },
    /// Its outcome is unknown: it may have happened, may still happen, or never will.
    Unknown {
        /// The invocation.
        begin: &'a Operation,
    },
}

impl<'a> Call<'a> {
    /// The operation's invocation.
    pub fn begin(&self) -> &'a Operation {
        match self {
            Self::Ok { begin, .. } | Self::Fail { begin, .. } | Self::Unknown { begin } => begin,
        }
    }
}

/// An operation that the model does not support.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("Operation {index} cannot be checked: {reason}.")]
pub struct Unsuitable {
    /// The index of its invocation.
    pub index: u64,
    /// What was expected.
    pub reason: String,
}

impl Unsuitable {
    /// Creates the error for the operation with this invocation.
    pub fn new(begin: &Operation, reason: impl Into<String>) -> Self {
        Self { index: begin.index, reason: reason.into() }
    }

    /// The error for an unknown function. `supported` says which ones the object has.
    pub(crate) fn function(begin: &Operation, supported: &str) -> Self {
        let function = &begin.f;
        let reason = format!(
            "{supported}, but not {function}. If it is one of these under another name, add \
             --functions {function}=NAME"
        );
        Self::new(begin, reason)
    }
}
