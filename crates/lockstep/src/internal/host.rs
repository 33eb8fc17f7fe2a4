//! A program as one host among the others of a run.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::Program;
use crate::net::{ConnectionId, Network};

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

/// Passes the connections to these ports of `localhost` to the caller, unless the machine serves
/// the port itself.
#[must_use]
pub fn with_published_ports(network: Network, published_ports: Vec<u16>) -> Network {
    Network { published_ports, ..network }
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

/// What a run needs from the [`Process`](crate::Process) of a host.
pub trait Hosting {
    /// Whether it has volumes, and [watches](Features::watches_volumes) them.
    fn watches_volumes(&self) -> bool;

    /// Records that it has printed a reply to a client. That renews its [budget](Program::budget),
    /// unless one of its threads is spinning.
    fn record_reply(&mut self);

    /// For how much virtual time it has always had a spinning thread, as of its last step.
    fn spin_duration(&self) -> Duration;

    /// The [exposed](Features::exposes_loopback) connections that the machine has made to itself
    /// since the last call: the accepting end of each initiating end.
    ///
    /// Call it after [`take_socket_events`](crate::Process::take_socket_events), which has a
    /// `Connect` for each of them. Unlike any other, such a connection is already established.
    fn take_loopback_pairs(&mut self) -> BTreeMap<ConnectionId, ConnectionId>;

    /// Its misses since the last call, without repetitions.
    fn take_misses(&mut self) -> Vec<Miss>;
}
