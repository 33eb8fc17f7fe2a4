//! Linearizability: each operation appears to take effect atomically, at some point between its
//! invocation and its completion.
//!
//! [`Calls`] decides it for calls in your own types, given a sequential [`Specification`] of the
//! object. For a [`History`](crate::History), the [`registry`](crate::registry) has checkers for
//! common objects. Definition: Maurice Herlihy and Jeannette Wing, *Linearizability: A Correctness
//! Condition for Concurrent Objects*, TOPLAS 12(3), 1990.
//!
//! An operation that succeeded took effect between its beginning and its end. One that failed never
//! did. One whose outcome is unknown took effect at any moment after its beginning, or never.
//! Operations of different keys are independent, so each key is checked separately.
//!
//! If a call can leave the object in one of several states, use [`PossibleStates`].
//!
//! # How it is decided
//!
//! Deciding linearizability is NP-complete in general, and easy in most cases that occur:
//!
//! 1. A monitor decides registers, logs and queues whose values are all different, and every set,
//!    in time proportional to the history's size, up to sorting.
//! 2. Everything else goes to a depth-first search over the events, which finds an order quickly if
//!    there is one.
//! 3. If that gives up, another search tracks all possible configurations, or only the most
//!    promising ones, widening if they die out. Its time is linear in the length of the history,
//!    and in the worst case exponential in the number of operations that overlap or have crashed.
//!
//! A finding cites a few operations that prove the violation. The results have a valid order of the
//! preceding operations, if one was found.
//!
//! A [`Budget`] limits time and memory of the whole check. It counts steps, not seconds, so that a
//! verdict does not depend on the machine. The verdict is `unknown` if the budget runs out or an
//! [`Interrupt`](crate::Interrupt) is raised.
//!
//! # In reading order
//!
//! `checker` feeds the `object_checker` of each key, which buffers events until their outcomes are
//! known (`delayed_events`) and passes them to the `component` of the state that they concern. A
//! component is decided by a `monitor` or by a `search`: first `depth_first`, then the `frontier`
//! of `configuration`s. Both work on the `pending` operations, where `twins` groups those with the
//! same action, and see a model as an `automaton` of numbers. `finish` decides the remaining
//! components in parallel, `witness` selects the operations to cite, `explain` produces the
//! findings, and `maelstrom` produces Maelstrom's results.

pub mod models;

mod antichain;
mod automaton;
mod budget;
mod calls;
mod checker;
mod component;
mod configuration;
mod counterexample;
mod crashes;
mod delayed_events;
mod depth_first;
mod distinct;
mod explain;
mod finish;
mod frontier;
mod hints;
mod maelstrom;
mod model;
mod monitor;
mod object_checker;
mod pending;
mod possible;
mod recording;
mod search;
mod slots;
mod trail;
mod twins;
mod witness;

pub use budget::Budget;
pub use calls::{Calls, Linearized, Misuse, Specification, TypedCall, Violation};
pub use checker::Linearizability;
pub use distinct::{DistinctAction, DistinctRegister, WrittenTwice};
pub use hints::assert_hints;
pub use model::{Call, Effect, Model, Unsuitable};
pub use models::RegisterAction;
pub use monitor::{Monitor, Timed};
pub use possible::PossibleStates;
