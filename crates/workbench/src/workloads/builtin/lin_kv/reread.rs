//! Ends a seed of a sweep by reading every key at every node.
//!
//! The workload soon stops using a key, and a node may lose its value much later, in a crash or
//! while it catches up. Otherwise no client would notice.

use std::collections::BTreeSet;

use glomers_node::Time;

use crate::workloads::prelude::*;

/// The fraction of the period without faults that the reads get. Nodes recover during the rest.
const SHARE: f64 = 0.2;

pub(super) struct Reread<G> {
    inner: G,
    /// `None` once the reads have begun, or if the plan has none.
    due: Option<Time>,
    /// The keys that an operation may have changed.
    changed: BTreeSet<i128>,
    /// For each node, the keys that are left to read. The last one is next.
    unread: Vec<Vec<i128>>,
}

impl<G> Reread<G> {
    pub(super) fn new(plan: &Plan, inner: G) -> Self {
        let start = Time::ZERO + plan.time_limit.saturating_sub(plan.liveness.mul_f64(SHARE));
        Self {
            inner,
            due: is_planned(plan).then_some(start),
            changed: BTreeSet::new(),
            unread: vec![Vec::new(); plan.endpoints().len()],
        }
    }
}

/// Whether a run of this plan ends with these reads.
pub(super) fn is_planned(plan: &Plan) -> bool {
    plan.load.has_quiet_end && plan.revision >= 5
}

impl<G: Generator> Generator for Reread<G> {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        self.inner.next(context)
    }

    fn next_unpaced(&mut self, context: &Context<'_>) -> Option<OperationRequest> {
        if self.due.take_if(|due| *due <= context.now).is_some() {
            self.unread.fill(self.changed.iter().copied().collect());
        }
        let node_count = self.unread.len();
        self.unread.iter_mut().enumerate().filter(|(_, keys)| !keys.is_empty()).find_map(
            |(node, keys)| {
                let mut threads = (node..context.processes.len()).step_by(node_count);
                let thread = threads.find(|thread| context.free.contains(*thread))?;
                let value = Value::Vector(vec![Value::Int(keys.pop()?), Value::Nil]);
                Some(OperationRequest::new(thread, "read", value))
            },
        )
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        if self.due.is_some() && operation.is_invoke() && operation.f != "read" {
            self.changed.extend(operation.value.as_sequence().and_then(|it| it.first()?.as_int()));
        }
        self.inner.observe(thread, operation);
    }
}
