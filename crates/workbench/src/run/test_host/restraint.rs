//! What an experiment does to the test itself: holds it, or loses its requests.

use std::cell::RefCell;
use std::ops::Range;
use std::time::Duration;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_world::internal::{reset_connection, thaw};
use glomers_world::{Partition, RuleId, World};

use super::contact::{CLOCK_ERROR, Contact, DATAGRAMS};
use crate::plan::Plan;
use crate::plan::cluster_file::TEST;
use crate::plan::service::TestRule;

#[derive(Default)]
pub(super) struct Restraint {
    /// When the test stands still.
    hold: Option<Range<Time>>,
    /// Whether its clocks keep running meanwhile.
    has_running_clocks: bool,
    /// The next end of that period.
    hold_due: Option<Time>,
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
        for rule in &plan.test_rules {
            match *rule {
                TestRule::Held(at, lasts) => {
                    restraint.hold = Some(origin + at..origin + at + lasts);
                    restraint.hold_due = Some(origin + at);
                }
                TestRule::LosesWrite(index) => {
                    restraint.lost = index as usize..(index as usize).saturating_add(1);
                }
                TestRule::ClocksRun => restraint.has_running_clocks = true,
                TestRule::StaysCutOff => restraint.lost.end = usize::MAX,
                TestRule::CutOff(at) => restraint.cut_due = Some(origin + at),
                _ => {}
            }
        }
        restraint
    }

    /// When it must [`act`](Self::act) at the latest.
    pub(super) fn due(&self) -> Option<Time> {
        self.hold_due.into_iter().chain(self.cut_due).min()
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
        let Some(due) = self.hold_due.take_if(|due| *due <= world.now()) else { return };
        let Some((hold, host)) = self.hold.as_ref().zip(world.find(&TEST.into())) else { return };
        if due < hold.end {
            world.pause(host);
            self.hold_due = Some(hold.end);
        } else {
            thaw(world, host, self.lost_time(hold));
        }
    }

    fn lose(&mut self, connection: u64, world: &mut World) {
        self.losses.push(world.now());
        if connection != DATAGRAMS {
            reset_connection(world, connection);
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

    /// The time at which the test's own clock was this much before what it is `now`.
    pub(super) fn before(&self, now: Time, offset: Duration) -> Time {
        let hold =
            self.hold.as_ref().filter(|it| it.end <= now && now + CLOCK_ERROR < it.end + offset);
        let offset = offset + hold.map_or(Duration::ZERO, |hold| self.lost_time(hold));
        Time::ZERO + now.since(Time::ZERO).saturating_sub(offset)
    }

    /// How far the hold sets the test's clocks back.
    fn lost_time(&self, hold: &Range<Time>) -> Duration {
        if self.has_running_clocks { Duration::ZERO } else { hold.end.since(hold.start) }
    }

    pub(super) fn released_at(&self) -> Time {
        self.hold.as_ref().map_or(Time::ZERO, |hold| hold.end)
    }
}
