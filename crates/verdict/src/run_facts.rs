//! What is known of a run besides its history: counts of operations, and the reports of the
//! network, the nodes and the clients.

use glomers_check::{Operation, OperationKind};
use glomers_protocol::NodeId;
use glomers_run::Lateness;
use glomers_workloads::clients::{ReplyLog, is_timeout};
use glomers_world::{ExitReport, NetworkStatistics, Properties, ProtocolViolations};

use crate::ordinary::is_refused;

/// The reports of the network, the nodes and the clients at the end of a run.
#[derive(Debug, Clone, Copy)]
pub struct RunFacts<'a> {
    /// The messages, counted.
    pub network: &'a NetworkStatistics,
    /// Violations of the protocol, the first of each kind and node.
    pub violations: &'a ProtocolViolations,
    /// The results of the nodes' assertions.
    pub properties: &'a Properties,
    /// The nodes that died before they were stopped.
    pub exits: &'a [ExitReport],
    /// The outcomes of the clients' requests.
    pub replies: &'a ReplyLog,
    /// How late the workbench itself woke up.
    pub lateness: &'a Lateness,
    /// Unusual things that nodes did, though they are allowed, in sentences.
    pub notes: &'a [String],
    /// Nodes that failed at something other than answering clients after the first operation, each
    /// with the reason.
    pub failures: &'a [(NodeId, String)],
    /// Why the run never got to its first operation.
    pub not_started: Option<&'a str>,
}

/// Whether an operation sends no request: kafka's clients crash on purpose, and are replaced.
pub(crate) fn asks_nothing(operation: &Operation) -> bool {
    operation.f == "crash"
}

/// Whether a client completes an operation without its node: it crashes, or it rewinds kafka's logs
/// for the final polls.
pub(crate) fn is_local(operation: &Operation) -> bool {
    asks_nothing(operation) || operation.get("seek-to-beginning?").is_some()
}

/// How many operations of clients there were.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OperationCounts {
    /// Invoked.
    pub invoked: u64,
    /// Of these, those that succeeded.
    pub ok: u64,
    /// Those that certainly did nothing.
    pub failed: u64,
    /// Those whose outcome is unknown.
    pub unknown: u64,
    /// Of the failed and the unknown ones, those whose request got no usable reply in time.
    pub timed_out: u64,
    /// Of the failed ones, those whose error is an ordinary result, such as a compare-and-set that
    /// found another value.
    pub refused: u64,
}

impl OperationCounts {
    /// Counts an entry of a history.
    pub fn observe(&mut self, operation: &Operation) {
        if operation.is_client() && !asks_nothing(operation) {
            match operation.kind {
                OperationKind::Invoke => self.invoked += 1,
                OperationKind::Ok => self.ok += 1,
                OperationKind::Fail => self.failed += 1,
                OperationKind::Info => self.unknown += 1,
            }
            self.timed_out += u64::from(is_timeout(operation));
            self.refused += u64::from(is_refused(operation));
        }
    }
}
