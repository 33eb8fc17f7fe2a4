//! Compares what stores hold after a fault with what they hold without it. All of it is pure
//! functions of the lines that the command `state` prints.
//!
//! In reading order:
//!
//! - `records` and [`values`]: the format of the data; [`data_name`]: its tables and fields;
//! - [`reading`]: the data at one time, and how two readings differ;
//! - [`noise`]: what varies without faults; [`comparison`]: the differences that remain;
//! - [`Difference`] and [`DataCheck`]: what a comparison has found, and what it has left out;
//! - [`Effect`]: what the differences say about an operation.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

pub mod comparison;
pub mod data_name;
pub mod effect;
pub mod noise;
mod outcome;
pub mod reading;
pub mod records;
pub mod values;

pub use self::effect::{Effect, Extent, Write, WriteOutcome};
pub use self::outcome::{DataCheck, Deviation, Difference, Gap, IgnoredData, Variation};
