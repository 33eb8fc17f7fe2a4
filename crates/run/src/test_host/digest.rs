//! A running hash of the traffic between all hosts, which shows how long two runs are equal.
//!
//! The trace hash can't show that, because it also covers what an experiment tells the launcher.

use std::cell::RefCell;
use std::hash::{Hash, Hasher};
use std::rc::Rc;
use std::time::Duration;

use glomers_world::{Payload, World};
use rustc_hash::FxHasher;

/// For each time with traffic, the hash of the times, hosts and sizes of all writes so far.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrafficDigest(Vec<(Duration, u64)>);

impl TrafficDigest {
    /// Watches the traffic from now on.
    pub(super) fn watch(world: &mut World) -> Rc<RefCell<Self>> {
        let digest = Rc::<RefCell<Self>>::default();
        let (shared, start, mut hasher) = (Rc::clone(&digest), world.now(), FxHasher::default());
        world.watch_payloads(move |&Payload { time, src, dest, data, .. }| {
            let at = time.since(start);
            (at, src, dest, data.len()).hash(&mut hasher);
            let Self(hashes) = &mut *shared.borrow_mut();
            hashes.pop_if(|(last, _)| *last == at);
            hashes.push((at, hasher.finish()));
        });
        digest
    }

    /// The hash of the traffic before this time, if there was any.
    pub fn before(&self, time: Duration) -> Option<u64> {
        let count = self.0.partition_point(|(at, _)| *at < time);
        self.0[..count].last().map(|&(_, hash)| hash)
    }
}
