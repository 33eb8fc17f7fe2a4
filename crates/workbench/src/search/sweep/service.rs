//! Plans the seeds of a service's sweep from what its test does without faults, as Filibuster does
//! (Meiklejohn et al., 2021).
//!
//! - `trial`: one planned fault, as a script; `schedule`: all trials, and the seed of each;
//! - `survey`: the runs that find the points, and how the test behaves;
//! - `inquiry`: the further runs that decide whether the service is to blame for a failure;
//! - `coverage`: what was tried; `grid`: the result of each trial.

pub(crate) mod coverage;
pub(crate) mod grid;
pub(super) mod inquiry;
pub(crate) mod schedule;
pub(crate) mod survey;
mod trial;
