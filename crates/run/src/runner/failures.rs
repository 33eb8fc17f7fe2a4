//! Notices the failures of nodes during a run, and reports them to the observer.

use std::mem;
use std::time::Duration;

use glomers_plan::Kind;
use glomers_protocol::NodeId;
use glomers_workloads::clients::ReplyLog;
use glomers_world::{Deviation, ViolationKind};

use super::Runner;
use crate::preparation::why_not_ready;
use crate::{Ending, Event};

/// A workload's own timeout may be as short as ordinary work.
const MIN_WAIT: Duration = Duration::from_secs(1);

impl Runner<'_> {
    /// Kills a node that has left a request unanswered, if it has only spun during the whole wait.
    /// That ends the run. Real servers are exempt, because their clients print the replies.
    pub(super) fn kill_if_spinning(&mut self, node: &NodeId) {
        let is_node = self.cluster.kind_of(node) == Some(Kind::Node);
        let Some(host) = self.world.find(node).filter(|_| is_node) else { return };
        let min_duration = min_blocking_spin(&self.cluster.replies().borrow());

        if self.world.kill_if_spinning_for(host, min_duration) {
            self.report_violations();
        }
    }

    /// Records the restarted nodes that failed to initialize, and advances membership changes.
    pub(super) fn process_preparations(&mut self) {
        while let Some((node, preparation)) = self.cluster.preparation(&mut self.world) {
            if let Some(reason) = why_not_ready(&node, &preparation, &self.cluster, &mut self.world)
            {
                self.failures.push((node, format!("After a restart or join: {reason}")));
            }
        }
        for failure in self.cluster.settle_changes(&mut self.world) {
            if !self.failures.contains(&failure) {
                self.failures.push(failure);
            }
        }
    }

    pub(super) fn report_violations(&mut self) {
        let violations = self.world.protocol_violations().kept();
        for (index, violation) in violations.iter().enumerate().skip(self.reported_violations) {
            // Only the first violation of each kind is an event. The journal and the verdict's
            // count cover the others.
            let kind = mem::discriminant(&violation.kind);
            let is_new =
                !violations[..index].iter().any(|earlier| mem::discriminant(&earlier.kind) == kind);
            if is_new && !violation.kind.is_warning() {
                self.observer.event(&Event::ProtocolViolation { text: &format!("{violation:#}") });
            }
            let node = violation.node.clone();
            let ending = match violation.kind {
                ViolationKind::CpuLimit { limit } => Some(Ending::CpuLimit { node, limit }),
                ref kind if kind.is_loop() => Some(Ending::EndlessLoop { node }),
                _ => None,
            };
            self.exceeded = self.exceeded.take().or(ending);
        }
        self.reported_violations = violations.len();
        let mut limits = self.world.model_limits().iter();
        if let Some(limit) = limits.find(|limit| limit.deviation == Deviation::Killed) {
            self.exceeded.get_or_insert_with(|| Ending::Overloaded { node: limit.node.clone() });
        }
    }

    pub(super) fn report_assertions(&mut self) {
        let violations = self.world.properties().violations();
        for violation in &violations[self.reported_assertions..] {
            self.observer.event(&Event::AssertionViolated { text: &violation.sentence });
        }
        self.reported_assertions = violations.len();
    }
}

/// For how long a node must spin before the spin counts as the cause of a timeout: the longest wait
/// of a request that has timed out. A shorter spin may be work that ends.
fn min_blocking_spin(replies: &ReplyLog) -> Duration {
    let wait = replies.requests().iter().map(|it| it.timeout).fold(MIN_WAIT, Duration::max);
    // A loop that the request itself starts is shorter than the wait, by the time of its delivery.
    wait.mul_f64(0.99)
}
