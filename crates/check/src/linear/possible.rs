//! Objects with more than one possible next state.

use std::collections::BTreeSet;
use std::fmt;

/// The set of states that an object may be in. Use it as the state of a nondeterministic
/// specification or model, where a call can lead to any of several states.
///
/// An order of calls is valid exactly if it leaves at least one possible state, so the checker
/// needs no other change. A call's result can rule states out. A read-only call is therefore not
/// [`Effect::Reads`](super::Effect::Reads) here: leave that hint out.
///
/// A cache that may forget what was put into it at any time:
///
/// ```
/// use glomers_check::linear::{Calls, PossibleStates, Specification};
/// #[derive(Clone, Debug, PartialEq, Eq, Hash)]
/// enum Input { Get, Put(u32) }
/// #[derive(Clone, Debug)]
/// struct Cache;
/// impl Specification for Cache {
///     type State = PossibleStates<Option<u32>>;
///     type Input = Input;
///     type Output = Option<u32>;
///     fn initial(&self) -> Self::State { [None].into() }
///     fn step(
///         &self,
///         states: &Self::State,
///         input: &Input,
///         output: Option<&Option<u32>>,
///     ) -> Option<Self::State> {
///         states.step(|cached| match input {
///             Input::Put(value) => vec![Some(*value)],
///             Input::Get => [*cached, None]
///                 .into_iter()
///                 .filter(|found| output.is_none_or(|seen| seen == found))
///                 .collect(),
///         })
///     }
/// }
/// let answers = |answers: [Option<u32>; 2]| {
///     let mut calls = Calls::new(Cache);
///     calls.interval(1, Input::Put(7), None, 0..=1)?;
///     calls.interval(1, Input::Get, answers[0], 2..=3)?;
///     calls.interval(1, Input::Get, answers[1], 4..=5)?;
///     Ok::<_, glomers_check::linear::Misuse>(calls.decide().is_linearizable())
/// };
/// assert!(answers([Some(7), None])?);
/// // What was forgotten does not come back.
/// assert!(!answers([None, Some(7)])?);
/// # Ok::<(), glomers_check::linear::Misuse>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PossibleStates<S: Ord>(BTreeSet<S>);

impl<S: Ord> PossibleStates<S> {
    /// The states after a call, given the successors of each state. `None` if no state remains: the
    /// call cannot have returned what it did.
    pub fn step<I: IntoIterator<Item = S>>(&self, after: impl FnMut(&S) -> I) -> Option<Self> {
        let states: BTreeSet<S> = self.0.iter().flat_map(after).collect();
        (!states.is_empty()).then_some(Self(states))
    }

    /// The states, in their order.
    pub fn iter(&self) -> impl Iterator<Item = &S> {
        self.0.iter()
    }
}

impl<S: Ord, const N: usize> From<[S; N]> for PossibleStates<S> {
    fn from(states: [S; N]) -> Self {
        Self(states.into())
    }
}

impl<S: Ord> FromIterator<S> for PossibleStates<S> {
    fn from_iter<I: IntoIterator<Item = S>>(states: I) -> Self {
        Self(states.into_iter().collect())
    }
}

impl<S: Ord + fmt::Display> fmt::Display for PossibleStates<S> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, state) in self.iter().enumerate() {
            write!(formatter, "{}{state}", if index == 0 { "" } else { " or " })?;
        }
        Ok(())
    }
}
