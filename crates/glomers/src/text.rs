//! Human-readable text: lines that fit a terminal, and commands for Docker.

pub(crate) mod docker;
pub(crate) mod markdown;
pub(crate) mod wrap;
