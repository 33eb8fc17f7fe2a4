//! Searches that run many plans.
//!
//! - [`executor`]: runs plans under virtual time, and returns their results in order;
//! - [`sweep`]: one test under many seeds;
//! - `judge`: the verdict on a seed, with the control runs that it takes;
//! - `service`: what a probe learns about a service and its test, and the faults to try;
//! - [`exhaustive`]: one run in every possible delivery order;
//! - [`shrink`]: the smallest run that fails like a given one;
//! - `shorter`: shorter versions of a test, in which to find its failure again;
//! - [`run_experiment`]: a failed run with one change, to test its cause;
//! - [`regressions`]: keeps failed runs as regression tests.

pub mod executor;
pub mod exhaustive;
pub mod experiment;
pub mod judge;
pub mod regressions;
pub mod service;
pub(crate) mod shorter;
pub mod shrink;
pub mod sweep;

pub use self::experiment::run_experiment;
