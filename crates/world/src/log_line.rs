//! The lines that programs log, for observers such as a readiness check.

use glomers_node::{NodeId, Time};

use crate::ids::HostIndex;

/// A line that a program under virtual time has logged.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct LogLine<'a> {
    /// When the program completed the line.
    pub time: Time,
    /// The program's host.
    pub host: HostIndex,
    /// The name of that host.
    pub node: &'a NodeId,
    /// The line without its newline, or the beginning of a very long one. It is untrusted.
    pub text: &'a str,
}
