//! Planned faults that share one boot of a service.
//!
//! An interrupted case shifts the count of every later request, and most runners report their cases
//! only at the end. So a fault is aimed by its position in the test's usual sequence of requests.

use std::time::Duration;

use glomers_protocol::NodeId;
use serde::{Deserialize, Serialize};

/// The run executes the test until each fault has met its case, or has missed for good.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Batch {
    pub(crate) sequence: Sequence,
    pub(crate) faults: Vec<BatchFault>,
    /// The time for recovery between two executions. A control run that waits longer at its end
    /// must keep it, or it would differ from the batch before that wait.
    pub(crate) pause: Duration,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct BatchFault {
    /// Its triggers and times count from the target.
    pub(crate) script: String,
    /// `None` for the start of an execution.
    pub(crate) target: Option<Target>,
}

/// The requests that the test sends in one execution without faults. A *position* is the number of
/// those that it has sent.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Sequence {
    pub(crate) names: Vec<String>,
    /// The index of each request's name.
    pub(crate) requests: Vec<usize>,
    /// The index of each request that begins a *section*: a case, or the time between two cases.
    pub(crate) section_starts: Vec<usize>,
}

/// One occurrence of a request, which need not be the test's own.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Target {
    pub(crate) src: NodeId,
    pub(crate) dest: NodeId,
    pub(crate) words: String,
    /// The request that precedes it on its connection, if that matters.
    pub(crate) after: Option<String>,
    /// From this position on, it follows `skip` requests like it.
    pub(crate) position: usize,
    pub(crate) skip: usize,
    /// The case of that position's section.
    pub(crate) case: Option<String>,
    /// Whether its receiver syncs before the reply.
    pub(crate) is_commit: bool,
    /// For the point of a sync, how many other syncs the request causes first.
    pub(crate) earlier_syncs: u64,
}

impl Batch {
    /// The case at which the fault with this index is aimed.
    pub(crate) fn case_of(&self, fault: usize) -> Option<&str> {
        self.faults[fault].target.as_ref()?.case.as_deref()
    }
}

impl Sequence {
    /// The section of the last request before a position.
    pub(crate) fn section_at(&self, position: usize) -> usize {
        self.section_starts.partition_point(|start| *start < position).saturating_sub(1)
    }
}
