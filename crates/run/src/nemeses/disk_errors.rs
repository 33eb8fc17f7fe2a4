//! Single failed syncs or writes. A fault that lasts seconds fails the retries too, and so hides
//! what a program does when one call fails and the next succeeds.
//!
//! One node gets a few such errors, and is then restarted, which shows what they have left on its
//! disk. The restart is never omitted, because a correct server may stay read-only until then.

use std::time::Duration;

use glomers_node::{Random, Time};
use glomers_plan::Plan;
use glomers_plan::script::Fault;
use glomers_protocol::NodeId;

use super::Generated;
use super::targets::Target;

/// How long an error waits for its call, and the longest pause or downtime after it.
const MAX_WAIT: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_millis(400);
/// The probability that an error is its node's last one before the restart.
const LAST: f64 = 0.3;

pub(super) struct DiskErrors {
    /// The node that has had an error since its last restart.
    damaged: Option<NodeId>,
    may_restart: bool,
    /// A later error could not be followed by its restart before the faults end.
    latest: Time,
}

impl DiskErrors {
    pub(super) fn new(plan: &Plan) -> Self {
        let reserved = plan.liveness + MAX_WAIT + 2 * MAX_PAUSE;
        let latest = Time::ZERO + plan.time_limit.saturating_sub(reserved);
        Self { damaged: None, may_restart: plan.has_fault("kill"), latest }
    }

    /// The next fault: `error` on one node, or the restart. `None` if it is too late for both.
    pub(super) fn next(
        &mut self,
        mut error: Generated,
        killable: &[NodeId],
        now: Time,
        random: &mut Random,
    ) -> Option<Generated> {
        let is_late = now > self.latest;
        if let Some(node) = self.damaged.take_if(|_| is_late || random.chance(LAST))
            && self.may_restart
            && killable.contains(&node)
        {
            return Some(Generated {
                fault: Fault::Kill(vec![node]),
                request: Target::One.to_value(),
            });
        }
        if let Fault::Disk(_, nodes) = &mut error.fault {
            *nodes = Vec::from_iter(self.damaged.as_ref().or(random.choose(nodes)).cloned());
        }
        (!is_late).then_some(error)
    }

    /// Records that this fault has hit a call, and returns whether it ends with that.
    pub(super) fn observe_hit(&mut self, fault: &Fault) -> bool {
        let Fault::Disk(_, nodes) = fault else { return false };
        self.damaged = nodes.first().cloned();
        true
    }

    /// The time until the next step, after a step that has begun this fault or none.
    pub(super) fn pause(begun: Option<&Fault>, random: &mut Random) -> Duration {
        match begun {
            Some(Fault::Disk(..)) => MAX_WAIT,
            _ => MAX_PAUSE.mul_f64(random.f64()),
        }
    }
}
