//! Workloads, faults, clients and checkers for the nodes of a distributed system. A node's own
//! tests use this crate, and the `glomers` program is built on it.
//!
//! - To test a node, start with [`Simulation`].
//! - To write a workload, start with [`workloads`] and import [`workloads::prelude`].
//!
//! # Modules, in reading order
//!
//! Each module uses only the modules above it.
//!
//! 1. [`plan`]: the options of a run, as data.
//! 2. [`stored`]: reads the plans of earlier versions.
//! 3. [`workloads`]: the operations that clients invoke, and the messages that they send.
//! 4. [`run`]: validates a plan, and runs it with its nodes, clients and faults.
//! 5. [`trace`]: the typed reader of a run's journal.
//! 6. [`diagnosis`]: explains a finding from the trace.
//! 7. [`verdict`]: judges a run by its operations and messages.
//! 8. [`executor`]: runs many plans under virtual time, and returns their results in order.
//! 9. [`search`]: sweeps, shrinking and the other searches that use the executor.
//! 10. [`regressions`]: keeps failed runs as regression tests.
//! 11. [`simulation`]: the API for a node's own tests.
//!
//! This crate knows nothing about terminals, web pages or run directories.

pub mod diagnosis;
pub mod executor;
pub mod internal;
pub mod plan;
pub mod regressions;
pub mod run;
pub mod search;
mod similarity;
pub mod simulation;
pub mod stored;
mod text;
pub mod trace;
pub mod verdict;
pub mod workloads;

pub use glomers_check::{
    AvailabilityGoal, Mode, Operation, OperationKind, Process, Validity, Value,
};
pub use glomers_world::{LatencyDistribution, LinkOrder};
pub use simulation::{Outcome, Simulation, seeds};

// The tutorial of the node library ends in a simulation, so its listings are tested here.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/src/rust.md")]
struct NodesInRust;
