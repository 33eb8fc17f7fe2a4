//! The options and limits of a world.

use std::time::Duration;

use crate::clock::ClockKind;
use crate::network::{Latency, LinkOrder};

/// The options of a world.
#[derive(Debug, Clone, PartialEq)]
pub struct WorldOptions {
    /// The seed of all randomness in the world. In virtual time the same seed gives the same run.
    pub seed: u64,
    /// The clock.
    pub clock: ClockKind,
    /// The latency of links that involve no client.
    pub latency: Latency,
    /// Whether messages between two nodes keep their order.
    pub links: LinkOrder,
    /// In virtual time, a local host takes up to this long to notice a message, so that hosts
    /// interleave differently by seed.
    pub max_scheduling_delay: Duration,
    /// Whether local hosts pass payloads to each other directly, instead of parsing them from JSON.
    /// The run is the same, unless a payload doesn't survive a round trip through JSON.
    pub passes_payloads: bool,
    /// Whether programs under virtual time start 1 to 2 ms apart, and share clocks whose readings
    /// depend on the seed, so that generators which are seeded from a clock differ. Otherwise a
    /// program starts as it is added, and its time of day is exactly the world's.
    pub staggers_starts: bool,
    /// Limits on the resources that nodes can use.
    pub limits: Limits,
}

/// Limits on the memory, disk space, messages and CPU time that nodes can use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The longest line. A longer one is discarded and reported as a violation.
    pub line_bytes: usize,
    /// The maximum number of bytes that may be queued for a node that does not read, or be in
    /// flight to any one host. Further messages to it are dropped, and a violation is reported.
    pub input_bytes: usize,
    /// The maximum number of bytes of stderr kept for a node, over all its starts. The rest is
    /// discarded, with a warning.
    pub log_bytes: u64,
    /// Under virtual time, how many messages that involve no client may be sent per second, besides
    /// an allowance for each client request. More are a [`MessageStorm`](crate::MessageStorm).
    /// `None` scales the limit with the cluster: 5,000 plus 400 per link.
    pub messages_per_s: Option<u64>,
    /// Under virtual time, how much CPU time a program may use without progress before it is
    /// killed. Progress is an answer, or a virtual second outside a busy loop.
    pub cpu_time: Duration,
}

impl WorldOptions {
    /// A world without latency, with the default limits.
    pub fn new(clock: ClockKind, seed: u64) -> Self {
        Self {
            seed,
            clock,
            latency: Latency::NONE,
            links: LinkOrder::Unordered,
            max_scheduling_delay: Duration::from_micros(100),
            passes_payloads: false,
            staggers_starts: false,
            limits: Limits::default(),
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            line_bytes: 16 << 20,
            input_bytes: 16 << 20,
            log_bytes: 64 << 20,
            messages_per_s: Some(300_000),
            cpu_time: Duration::from_secs(10),
        }
    }
}
