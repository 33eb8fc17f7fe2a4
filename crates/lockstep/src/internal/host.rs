//! A program as one host among the others of a run.

use std::net::SocketAddr;

use crate::Program;

/// Behavior that a [`Program`] lacks by default.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Features {
    /// Each read of the time-stamp counter advances it by a small, seeded step.
    pub has_ticking_counter: bool,
    /// A Java thread waits while its hot code is compiled.
    pub awaits_java_compiler: bool,
    /// What another machine does in a volume is [news](crate::Process::has_news).
    pub watches_volumes: bool,
    /// A thread is preempted later, and its pauses grow more slowly. A loop that really waits then
    /// costs more real time.
    pub allows_long_computations: bool,
    /// The caller carries the data of a TCP connection within the machine, if both ends belong to
    /// one process or it begins with an HTTP request. See [`Hosting::take_loopback_pairs`].
    pub exposes_loopback: bool,
    /// If a thread keeps waiting with deadlines that have passed, its waits grow from 1 µs to 1 ms.
    pub has_growing_overtime: bool,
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
