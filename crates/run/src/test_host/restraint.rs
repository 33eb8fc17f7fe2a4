//! Loses the test's requests, for an experiment.

use std::cell::RefCell;
use std::ops::Range;

use glomers_node::Time;
use glomers_plan::Plan;
use glomers_plan::cluster_file::TEST;
use glomers_plan::test::Loss;
use glomers_protocol::NodeId;
use glomers_world::{Partition, RuleId, World};

use super::contact::{Contact, DATAGRAMS};

#[derive(Default)]
pub(super) struct Restraint {
    /// When the test is to be cut off.
    cut_due: Option<Time>,
    /// The indices of the writes that are still to be lost.
    lost: Range<usize>,
    /// When the test has lost a request.
    pub(super) losses: Vec<Time>,
    /// Datagrams have no connection to reset, so these links are cut.
    links: Vec<(NodeId, NodeId)>,
    cut: Option<RuleId>,
}

impl Restraint {
    pub(super) fn new(plan: &Plan, origin: Time) -> Self {
        let links = plan.nodes.iter().map(|node| (TEST.into(), node.clone())).collect();
        let mut restraint = Self { links, ..Self::default() };
        match plan.test_rules.intervention.loss {
            Some(Loss::Write(index)) => restraint.lost = index..index + 1,
            Some(Loss::WritesFrom(index)) => restraint.lost = index..usize::MAX,
            Some(Loss::After(at)) => restraint.cut_due = Some(origin + at),
            None => {}
        }
        restraint
    }

    /// When it must [`act`](Self::act) at the latest.
    pub(super) fn due(&self) -> Option<Time> {
        self.cut_due
    }

    /// Call it after each turn.
    pub(super) fn act(&mut self, world: &mut World, contact: &RefCell<Contact>) {
        if let Some(due) = self.cut_due.take_if(|due| *due <= world.now()) {
            self.lost = contact.borrow().writes.partition_point(|(at, _)| *at < due)..usize::MAX;
            let waiting: Vec<u64> = contact.borrow().waiting().collect();
            waiting.into_iter().for_each(|connection| self.lose(connection, world));
        }
        let write = |index: usize| contact.borrow().writes.get(index).copied();
        while let Some((_, connection)) = self.lost.clone().next().and_then(write) {
            self.lost.start += 1;
            self.lose(connection, world);
        }
    }

    fn lose(&mut self, connection: u64, world: &mut World) {
        self.losses.push(world.now());
        if connection != DATAGRAMS {
            world.reset_connection(connection);
        } else if self.cut.is_none() {
            self.cut = Some(world.install_rule(Partition::directed(self.links.clone())));
        }
    }

    /// Ends the losses, if they have begun, because no execution is in progress anymore.
    pub(super) fn reconnect(&mut self, world: &mut World) {
        if !self.losses.is_empty() {
            self.lost = 0..0;
        }
        if let Some(rule) = self.cut.take() {
            world.remove_rule(rule);
        }
    }
}
