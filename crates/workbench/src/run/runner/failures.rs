//! Notices the failures of nodes during a run, and reports them to the observer.

use std::mem;

use glomers_protocol::NodeId;
use glomers_world::{Deviation, ViolationKind};

use super::Runner;
use crate::plan::Kind;
use crate::run::preparation::why_not_ready;
use crate::run::{Ending, Event};

impl Runner<'_> {
    /// Kills a node that has left a request unanswered, if it has only spun since it last printed.
    /// That ends the run. Real servers are exempt, because their clients print the replies.
    pub(super) fn kill_if_spinning(&mut self, node: &NodeId) {
        if self.cluster.kind_of(node) == Some(Kind::Node)
            && let Some(host) = self.world.find(node)
            && self.world.kill_if_spinning(host)
        {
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
