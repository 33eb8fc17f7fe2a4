//! Workloads, faults, clients and checkers for the nodes of a distributed system. A node's own
//! tests use this crate, and the `glomers` program is built on it.
//!
//! - To test a node, start with [`Simulation`].
//! - To write a workload, start with [`workloads`] and import [`workloads::prelude`].
//!
//! The other modules are the crates below this one, which have the types of a simulation's options
//! and results.

pub mod simulation;
pub mod workloads;

pub use glomers_check::{
    AvailabilityGoal, Mode, Operation, OperationKind, Process, Validity, Value,
};
pub use glomers_plan as plan;
pub use glomers_run as run;
pub use glomers_search as search;
pub use glomers_verdict as verdict;
pub use glomers_world::{LatencyDistribution, LinkOrder};
pub use simulation::{Outcome, Simulation, seeds};

// The tutorial of the node library ends in a simulation, so its listings are tested here.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/src/rust.md")]
struct NodesInRust;
