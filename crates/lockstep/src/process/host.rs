//! A program as a host of a run. Without a supervisor it has no volumes, budget or sockets.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Process;
use crate::calls::{Call, Reply};
use crate::host::Miss;
#[cfg(supervisor)]
use crate::imp::Tree;
use crate::net::ConnectionId;

impl Process {
    /// Whether it has volumes. What another machine does in them is [news](Self::has_news).
    pub fn has_volumes(&self) -> bool {
        #[cfg(supervisor)]
        return self.tree.get().is_some_and(Tree::has_volumes);
        #[cfg(not(supervisor))]
        false
    }

    /// Records that it has printed a reply to a client. That renews its
    /// [budget](crate::Program::budget), unless one of its threads is spinning.
    pub fn record_reply(&mut self) {
        #[cfg(supervisor)]
        self.tree.get_mut().into_iter().for_each(Tree::record_reply);
    }

    /// For how much virtual time it has always had a spinning thread, as of its last step.
    pub fn spin_duration(&self) -> Duration {
        self.view.spin_duration
    }

    /// The exposed connections that the machine has made to itself
    /// since the last call: the accepting end of each initiating end.
    ///
    /// Call it after [`take_socket_events`](Self::take_socket_events), which has a
    /// `Connect` for each of them. Unlike any other, such a connection is already established.
    pub fn take_loopback_pairs(&mut self) -> BTreeMap<ConnectionId, ConnectionId> {
        match self.take(Call::TakeLoopbackPairs) {
            Reply::LoopbackPairs(taken) => taken,
            _ => BTreeMap::new(),
        }
    }

    /// Its misses since the last call, without repetitions.
    pub fn take_misses(&mut self) -> Vec<Miss> {
        match self.take(Call::TakeMisses) {
            Reply::Misses(taken) => taken,
            _ => Vec::new(),
        }
    }
}
