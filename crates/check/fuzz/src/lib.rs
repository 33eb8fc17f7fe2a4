//! What the fuzz targets share: any small history, and every checker.
//!
//! - [`histories`] builds operations from the fuzzer's bytes, both realistic and malformed ones.
//! - [`checkers`] lists every checker of the crate, each with a small budget.

#[path = "../../tests/support/every_checker.rs"]
pub mod checkers;
pub mod histories;
