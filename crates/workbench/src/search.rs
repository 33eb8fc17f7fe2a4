//! Searches that run many plans, each on an [`Executor`](crate::executor::Executor).
//!
//! - [`sweep`]: one test under many seeds;
//! - `judge`: the verdict on a seed, with the control runs that it takes;
//! - `service`: what a probe learns about a service and its test, and the faults to try;
//! - [`exhaustive`]: one run in every possible delivery order;
//! - [`shrink`]: the smallest run that fails like a given one;
//! - `shorter`: shorter versions of a test, in which to find its failure again;
//! - [`run_experiment`]: a failed run with one change, to test its cause.

pub mod exhaustive;
pub(crate) mod experiment;
pub(crate) mod judge;
pub(crate) mod service;
pub(crate) mod shorter;
pub mod shrink;
pub mod sweep;

pub use self::experiment::run_experiment;
