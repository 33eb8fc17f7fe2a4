//! The index and the role of a host.

use serde::{Deserialize, Serialize};

/// Identifies a host for the lifetime of the world. A restarted node is a new host with the same
/// name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostIndex(pub(crate) u32);

impl HostIndex {
    pub(crate) fn slot(self) -> usize {
        self.0 as usize
    }
}

/// The role of a host in the network. It decides which links have latency and which faults apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum HostRole {
    /// A node under test: `n0`.
    Node,
    /// A client, such as `c3`. Its links have no latency, as if it ran on its node's machine.
    Client,
    /// A service of the workbench: `lin-kv`. Its links have latency, and no partition cuts them.
    Service,
}
