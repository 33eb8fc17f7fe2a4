//! What a sweep has learned about a service and its test, and how a seed judges that test.

use std::time::Duration;

use glomers_protocol::NodeId;
use serde::{Deserialize, Serialize};

/// What the seeds of a sweep are planned from.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Survey {
    /// How long one execution takes without faults.
    pub(crate) duration: Duration,
    /// In the order of their first occurrence.
    pub(crate) points: Vec<Point>,
    /// Why executions never overlap, if that is so.
    pub(crate) no_overlap: Option<String>,
}

/// One kind of request or sync, at which a fault can be aimed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Point {
    pub(crate) kind: PointKind,
    pub(crate) src: NodeId,
    pub(crate) dest: NodeId,
    /// The first words of the request's [shape](crate::run::requests).
    pub(crate) words: String,
    /// Some of its occurrences: the count of their trigger, and their time. There is at least one.
    pub(crate) occurrences: Vec<(u64, Duration)>,
    pub(crate) is_answered: bool,
    pub(crate) causes_sync: bool,
    /// The host whose kill it follows, if it occurs only during recovery.
    pub(crate) after_kill_of: Option<NodeId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum PointKind {
    Request,
    Datagram,
    /// A sync of the receiver, after the request.
    Sync,
}

/// A rule that a sweep adds to those of a cluster file's `[test]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TestRule {
    /// An execution may fail at a request that a fault breaks, but one must pass after recovery.
    Lenient,
    /// The test is known not to retry a lost request.
    Fragile,
    /// The fault may outlast the test's retries and deadlines.
    Outage,
    /// The test is known to fail while this outage lasts.
    GivesUp,
    /// A failed execution is known to leave nothing behind that makes later ones fail.
    Independent,
    /// The run only observes, and ends without recovery and check.
    Probe,
}

impl TestRule {
    /// Its key in the completions of a history.
    pub(crate) fn key(self) -> &'static str {
        match self {
            Self::Lenient => "lenient?",
            Self::Fragile => "fragile?",
            Self::Outage => "outage?",
            Self::GivesUp => "gives-up?",
            Self::Independent => "independent?",
            Self::Probe => "probe?",
        }
    }
}
