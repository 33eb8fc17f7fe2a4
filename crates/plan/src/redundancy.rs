//! Which nodes a cluster can do without, as a sweep has measured it before any other fault.

use std::cmp::max_by_key;
use std::time::Duration;

use glomers_protocol::NodeId;
use serde::{Deserialize, Serialize};

/// What a cluster must be able to do again after its faults. The default requires nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Redundancy {
    /// The nodes of the measured cluster. The next two lists say nothing about another one.
    pub nodes: Vec<NodeId>,
    /// The cluster served writes without any one of these.
    pub dispensable: Vec<NodeId>,
    /// It served none without one of these, such as a fixed primary.
    pub indispensable: Vec<NodeId>,
    /// How long a replica may take to recover, and then to take over. `None` in the probe, which
    /// requires nothing.
    pub timeout: Option<Duration>,
    /// `None` unless every replica is dispensable.
    pub failover: Option<Failover>,
}

/// How fast a cluster replaces a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failover {
    /// The longest pause between two writes while a node was away.
    pub length: Duration,
    /// A longer recovery from a fault needs review.
    pub max_recovery: Duration,
}

impl Redundancy {
    pub fn is_unknown(&self) -> bool {
        self.nodes.is_empty()
    }

    /// Whether a run with these nodes takes some of them away.
    pub fn applies_to(&self, nodes: &[NodeId]) -> bool {
        self.nodes == nodes && !self.dispensable.is_empty()
    }

    /// What two clusters with the same nodes can both do.
    pub fn and(mut self, other: &Self) -> Self {
        let needed = self.dispensable.extract_if(.., |node| !other.dispensable.contains(node));
        self.indispensable.extend(needed);
        let failovers = self.failover.zip(other.failover);
        self.failover = failovers.map(|(own, other)| max_by_key(own, other, |it| it.max_recovery));
        self
    }

    /// The time that this takes at most, if each step waits for `step`.
    pub fn time_limit(&self, step: Duration) -> Duration {
        // An absence and the return take four steps, and one node is away twice.
        let count = self.dispensable.len() + self.indispensable.len() + 2;
        let waits = self.timeout.unwrap_or_default().saturating_mul(2);
        step.saturating_mul(4 * count as u32).saturating_add(waits)
    }
}
