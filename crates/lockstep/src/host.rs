//! A program as one host among the others of a run.

use std::net::SocketAddr;

use crate::Program;

/// Behavior that a [`Program`] lacks by default.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Features {
    /// A thread is preempted later, and its pauses grow more slowly. A loop that really waits then
    /// costs more real time.
    pub allows_long_computations: bool,
    /// The caller carries the data of a TCP connection within the machine, if both ends belong to
    /// one process or it begins with an HTTP request. See
    /// [`take_loopback_pairs`](crate::Process::take_loopback_pairs).
    pub exposes_loopback: bool,
}

impl Features {
    /// Replaces the features of a program.
    #[must_use]
    pub fn apply_to(self, program: Program) -> Program {
        Program { features: self, ..program }
    }
}

/// An attempt to reach a server that has failed before any traffic left the machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Miss {
    /// The name server does not know this name.
    UnknownName(String),
    /// Nothing listens on this port of a loopback address.
    ClosedPort(u16),
    /// No machine has this address.
    NoRoute(SocketAddr),
}
