//! The result of a run: how it ended, or why it could not be executed.

use std::time::Duration;

use glomers_plan::FaultScript;
use glomers_protocol::NodeId;
use glomers_workloads::clients::ReplyLog;
use glomers_world::{ExitReport, JournalError, MessageStorm, SpawnError, World};

use crate::PlanError;
use crate::lateness::Lateness;

/// How a run ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ending {
    /// All operations were invoked and completed.
    Complete,
    /// A signal interrupted the run.
    Interrupted {
        /// The signal's number.
        signal: u8,
    },
    /// A node failed before the first operation.
    NotStarted {
        /// The node.
        node: NodeId,
        /// How it failed.
        reason: String,
    },
    /// The run was certain to be invalid: a checker found a violation and the plan has `fail_fast`,
    /// or a node died in real time.
    FailedFast,
    /// The nodes exceeded the plan's message limit.
    MessageStorm(Box<MessageStorm>),
    /// Under virtual time, a node exceeded the plan's CPU limit, and was killed.
    CpuLimit {
        /// The node.
        node: NodeId,
        /// The CPU time that it may use without progress.
        limit: Duration,
    },
    /// Under virtual time, a node was killed in an endless loop.
    EndlessLoop {
        /// The node.
        node: NodeId,
    },
    /// Virtual time could not run a node any further, for example because it got too little CPU
    /// time. The node is not at fault.
    Overloaded {
        /// The node.
        node: NodeId,
    },
}

impl Ending {
    /// Whether the run was cut short. Its history may then lack operations that a complete run
    /// would have.
    pub fn is_early(&self) -> bool {
        !matches!(self, Self::Complete | Self::NotStarted { .. })
    }
}

/// A run that has ended.
pub struct Ended {
    /// How the run ended.
    pub ending: Ending,
    /// The outcomes of the clients' requests.
    pub replies: ReplyLog,
    /// How late the workbench itself woke up.
    pub lateness: Lateness,
    /// Nodes that failed to restart or to take part in a membership change, each with the reason.
    pub failures: Vec<(NodeId, String)>,
    /// The nodes that exited on their own.
    pub exits: Vec<ExitReport>,
    /// The injected faults, as a script that replays them.
    pub faults: FaultScript,
    /// The world, with its counters and protocol violations.
    pub world: World,
}

/// Why a run could not be executed.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The plan is invalid.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// A process could not be started.
    #[error(transparent)]
    Spawn(#[from] SpawnError),
    /// The journal can't be written, for example because the disk is full.
    #[error(transparent)]
    Journal(#[from] JournalError),
}
