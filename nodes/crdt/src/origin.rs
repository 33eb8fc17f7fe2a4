//! The writer of a part.

use std::fmt;

use glomers_node::Node;
use serde::{Deserialize, Serialize};

/// One incarnation of one node: the only writer of one part.
///
/// A restarted node generates a new origin from its random stream. With 64 random bits, the chance
/// of a collision among a million incarnations is one in tens of millions.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Origin(String);

impl Origin {
    /// A new origin for this incarnation of the node.
    pub(crate) fn generate(node: &Node) -> Self {
        let start = node.rng().next_u64();
        Self(format!("{}-{start:016x}", node.id()))
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

#[cfg(test)]
impl From<&str> for Origin {
    fn from(name: &str) -> Self {
        Self(name.to_owned())
    }
}
