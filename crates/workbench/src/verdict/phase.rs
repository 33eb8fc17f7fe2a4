//! The conditions under which an operation runs: its node, the faults, and whether it is final.

use std::time::Duration;

use glomers_check::{Operation, Process};
use glomers_node::Time;
use glomers_protocol::NodeId;

use crate::plan::Plan;
use crate::workloads::assignment::Assignment;

/// The state of a run at the latest entry of its history.
#[derive(Debug)]
pub(super) struct Phase {
    pub(super) assignment: Assignment,
    concurrency: u64,
    pub(super) active_faults: usize,
    /// When a fault last began or ended; `None` before the first fault.
    pub(super) fault_changed_at: Option<Time>,
    /// Whether the final operations have begun.
    pub(super) is_final: bool,
}

impl Phase {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            assignment: Assignment::new(plan),
            concurrency: plan.concurrency as u64,
            active_faults: 0,
            fault_changed_at: None,
            is_final: false,
        }
    }

    pub(super) fn observe(&mut self, operation: &Operation) {
        self.assignment.observe(operation);
    }

    pub(super) fn observe_fault(&mut self, at: Time, has_begun: bool) {
        self.active_faults = match has_begun {
            true => self.active_faults + 1,
            false => self.active_faults.saturating_sub(1),
        };
        self.fault_changed_at = Some(at);
    }

    /// The thread of a client's operation; `None` for the nemesis.
    pub(super) fn thread(&self, operation: &Operation) -> Option<usize> {
        match operation.process {
            Process::Client(process) => Some((process % self.concurrency) as usize),
            Process::Nemesis => None,
        }
    }

    /// The node to which a thread sends its requests.
    pub(super) fn node(&self, thread: usize) -> &NodeId {
        self.assignment.node(thread)
    }

    /// How long no fault has been active at `time_ns`.
    pub(super) fn fault_free_for(&self, time_ns: u64) -> Duration {
        let since_ns = self.fault_changed_at.map_or(0, Time::as_ns);
        match self.active_faults {
            0 => Duration::from_nanos(time_ns.saturating_sub(since_ns)),
            _ => Duration::ZERO,
        }
    }
}
