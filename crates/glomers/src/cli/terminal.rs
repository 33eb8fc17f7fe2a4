//! Everything that the program prints.
//!
//! - [`output`] is the only writer of stdout and stderr; [`workflow`] guards it on GitHub;
//! - [`bar`], [`progress`] and [`search`] show progress;
//! - [`verdict`] prints the result of one run, and [`results`] those of several.

#[cfg_attr(not(unix), path = "terminal/no_bar.rs")]
pub(super) mod bar;
pub(super) mod output;
pub(super) mod progress;
pub(super) mod results;
pub(super) mod search;
pub(super) mod verdict;
mod workflow;
