//! The conditions under which an operation runs: its node, the faults, and whether it is final.

use std::time::Duration;

use glomers_check::{Operation, Process};
use glomers_node::Time;
use glomers_plan::Plan;
use glomers_protocol::NodeId;
use glomers_workloads::assignment::Assignment;

/// The state of a run at the latest entry of its history.
#[derive(Debug)]
pub(crate) struct Phase {
    pub(crate) assignment: Assignment,
    concurrency: u64,
    pub(crate) active_faults: usize,
    /// When a fault last began or ended; `None` before the first fault.
    pub(crate) fault_changed_at: Option<Time>,
    /// Whether the final operations have begun.
    pub(crate) is_final: bool,
}

impl Phase {
    pub(crate) fn new(plan: &Plan) -> Self {
        Self {
            assignment: Assignment::new(plan),
            concurrency: plan.concurrency as u64,
            active_faults: 0,
            fault_changed_at: None,
            is_final: false,
        }
    }

    pub(crate) fn observe(&mut self, operation: &Operation) {
        self.assignment.observe(operation);
    }

    pub(crate) fn observe_fault(&mut self, at: Time, has_begun: bool) {
        self.active_faults = match has_begun {
            true => self.active_faults + 1,
            false => self.active_faults.saturating_sub(1),
        };
        self.fault_changed_at = Some(at);
    }

    /// The thread of a client's operation; `None` for the nemesis.
    pub(crate) fn thread(&self, operation: &Operation) -> Option<usize> {
        match operation.process {
            Process::Client(process) => Some((process % self.concurrency) as usize),
            Process::Nemesis => None,
        }
    }

    /// The node to which a thread sends its requests.
    pub(crate) fn node(&self, thread: usize) -> &NodeId {
        self.assignment.node(thread)
    }

    /// How long no fault has been active at `time_ns`.
    pub(crate) fn fault_free_for(&self, time_ns: u64) -> Duration {
        let since_ns = self.fault_changed_at.map_or(0, Time::as_ns);
        match self.active_faults {
            0 => Duration::from_nanos(time_ns.saturating_sub(since_ns)),
            _ => Duration::ZERO,
        }
    }
}
