//! Ends a message storm.

use crate::ids::{HostIndex, HostRole};
use crate::traffic::{MessageStorm, Traffic};
use crate::violation::ViolationKind;
use crate::world::World;

impl World {
    /// The messages between nodes, and between nodes and services, by type and by sender.
    pub fn traffic(&self) -> Traffic {
        self.records.traffic.total()
    }

    /// The latest message storm, if the nodes have exceeded a limit such as
    /// [`Limits::messages_per_s`](crate::Limits::messages_per_s). The turn after the one that
    /// detects a storm kills all nodes.
    pub fn message_storm(&self) -> Option<&MessageStorm> {
        self.storm.as_ref()
    }

    pub(crate) fn detect_storm(&mut self) {
        let storm = self.records.traffic.take_storm(self.clock.now(), self.clock.kind());
        let Some(storm) = storm else { return };
        if let Some(host) = storm.traffic.senders.first().and_then(|(node, _)| self.find(node)) {
            let message_count = storm.message_count;
            self.violation(host, ViolationKind::EndlessExchange { message_count });
        }
        (self.storm, self.is_storm_active) = (Some(storm), true);
    }

    /// Kills all nodes if the caller keeps turning the world after a storm.
    pub(crate) fn end_storm(&mut self) {
        if !std::mem::take(&mut self.is_storm_active) {
            return;
        }
        for host in (0..).map(HostIndex).take(self.hosts.len()) {
            if self.network.endpoint(host).role == HostRole::Node {
                self.kill(host);
            }
        }
    }
}
