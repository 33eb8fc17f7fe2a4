//! A program as a host of a run. Without a supervisor it has no volumes, budget or sockets.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Process;
use crate::internal::host::{Hosting, Miss};
use crate::net::ConnectionId;

impl Hosting for Process {
    fn watches_volumes(&self) -> bool {
        #[cfg(supervisor)]
        return self.tree.watches_volumes();
        #[cfg(not(supervisor))]
        false
    }

    fn record_reply(&mut self) {
        #[cfg(supervisor)]
        self.tree.record_reply();
    }

    fn spin_duration(&self) -> Duration {
        #[cfg(supervisor)]
        return self.tree.spin_duration();
        #[cfg(not(supervisor))]
        Duration::ZERO
    }

    fn take_loopback_pairs(&mut self) -> BTreeMap<ConnectionId, ConnectionId> {
        #[cfg(supervisor)]
        return self.tree.take_loopback_pairs();
        #[cfg(not(supervisor))]
        BTreeMap::new()
    }

    fn take_misses(&mut self) -> Vec<Miss> {
        #[cfg(supervisor)]
        return self.tree.take_misses();
        #[cfg(not(supervisor))]
        Vec::new()
    }
}
