//! Compares what stores hold after a fault with what they hold without it. All of it is pure
//! functions of the lines that the command `state` prints.
//!
//! In reading order:
//!
//! - `records`, `formats` and [`values`]: the data; [`schema`]: what a database says about it;
//! - [`patterns`] and [`data_name`]: the names of its tables and fields;
//! - [`reading`]: the data at one time, and how two readings differ;
//! - [`noise`]: what varies without faults;
//! - [`comparison`]: the differences that remain, and the self-test of that comparison;
//! - [`Difference`] and [`DataCheck`]: what a comparison has found, and what it has left out;
//! - [`Effect`]: what the differences say about an operation.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

pub mod comparison;
pub mod data_name;
pub mod effect;
mod formats;
pub mod noise;
mod outcome;
pub mod patterns;
pub mod reading;
mod records;
pub mod schema;
pub mod values;

pub use self::effect::{CommonDefect, Effect, Extent, Site, Write, WriteOutcome};
pub use self::outcome::{DataCheck, Deviation, Difference, Gap, IgnoredData, SelfTest, Variation};
