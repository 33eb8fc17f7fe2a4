//! Holds the test's concurrent requests and releases them one at a time, for an experiment.

use std::cell::RefCell;

use glomers_node::Time;
use glomers_plan::Plan;
use glomers_plan::test::Release;
use glomers_world::{Rule, RuleId, Side, World};

use super::contact::Contact;

pub(super) struct Turnstile {
    release: Option<Release>,
    origin: Time,
    /// How many of the test's writes it has seen.
    seen_writes: usize,
    /// The connections that have had a held request, in their order.
    connections: Vec<u64>,
    /// The rules that end at these times.
    pending: Vec<(Time, RuleId)>,
}

/// It affects no message by itself, but a connection is held until it is removed.
struct HeldRequest;

impl Rule for HeldRequest {
    fn name(&self) -> &'static str {
        "hold"
    }

    fn description(&self) -> String {
        "a request of the test is held".to_owned()
    }
}

impl Turnstile {
    pub(super) fn new(plan: &Plan, origin: Time) -> Self {
        let release = plan.test_rules.intervention.release.clone();
        Self { release, origin, seen_writes: 0, connections: Vec::new(), pending: Vec::new() }
    }

    /// When it must [`act`](Self::act) at the latest.
    pub(super) fn due(&self) -> Option<Time> {
        self.pending.iter().map(|(at, _)| *at).min()
    }

    /// Call it after each turn.
    pub(super) fn act(&mut self, world: &mut World, contact: &RefCell<Contact>) {
        let Some(Release { from, ports, times }) = &self.release else { return };
        let writes = contact.borrow().writes[self.seen_writes..].to_vec();
        self.seen_writes += writes.len();
        for (_, number) in writes.into_iter().filter(|(at, _)| *at >= self.origin + *from) {
            let is_held = world.connection(number).is_some_and(|it| ports.contains(&it.port));
            if is_held && !self.connections.contains(&number) {
                let rule = world.install_rule(HeldRequest);
                world.hold_connection(number, Side::Initiator, rule);
                self.pending
                    .extend(times.get(&self.connections.len()).map(|at| (self.origin + *at, rule)));
                self.connections.push(number);
            }
        }

        let now = world.now();
        for (_, rule) in self.pending.extract_if(.., |(at, _)| *at <= now) {
            world.remove_rule(rule);
        }
    }
}
