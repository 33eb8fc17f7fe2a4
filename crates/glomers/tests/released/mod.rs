//! What earlier versions stored still opens, and their documented command lines still work, as
//! `stability.md` promises.
//!
//! - `stores`: runs, sweeps, replays and the disks of nodes.
//! - `command_lines`: command lines with their exit statuses, options, and the names that scripts
//!   read.
//!
//! Versions are named by their commits. Fix a failure here in the program, not in the test. Only a
//! result that was wrong may change.

#![expect(clippy::unwrap_used, reason = "a helper that fails has failed its test")]

mod command_lines;
mod stores;
