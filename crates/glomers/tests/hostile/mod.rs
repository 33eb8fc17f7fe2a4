//! Nodes that break the rules: nothing that they do hangs the workbench, grows it without bound, or
//! outlives it.
//!
//! - `kinds`: every kind, with its verdict and its bounds.
//! - `sentences`: detailed checks of some kinds.
//! - `kills`: the workbench itself is killed.

mod kills;
mod kinds;
mod sentences;
