//! Whether a restarted server becomes ready, and whether a fault explains an exit before that.
//!
//! An ordinary service exits if it can't reach its database at its start, and leaves the restart to
//! its supervisor. A server with a corrupt file exits in the same way, but goes on doing so when
//! nothing else is wrong.

use std::time::Duration;

use glomers_node::Time;
use glomers_world::World;

use super::Cluster;
use super::exits::Circumstances;
use super::host::Host;
use crate::account::Unready;

/// A server without the key `ready` counts as starting for this long.
const UNANNOUNCED_START: Duration = Duration::from_secs(1);

impl Cluster {
    /// Records which restarted servers have become ready. Call it after each turn, because the
    /// listeners of a server are unknown once it has exited.
    pub(crate) fn observe_readiness(&mut self, world: &World) {
        let Some(servers) = &self.real_servers else { return };
        for (index, host) in self.hosts.iter_mut().enumerate() {
            if let (None, Some(process)) = (host.ready_at, host.process)
                && servers.is_ready(index, &world.listeners(process), Duration::MAX)
            {
                let rest = servers.settling_time(index).unwrap_or(UNANNOUNCED_START);
                host.ready_at = Some(world.now() + rest);
            }
        }
    }

    /// The servers that still run without having become ready since their last restart. After an
    /// error of its disk, a server may wait for its next one.
    pub(crate) fn unready_hosts(&self, world: &World) -> Vec<Unready> {
        let unready = |(index, host): (usize, &Host)| {
            if host.ready_at.is_some() || host.disk_state.has_failed_call {
                return None;
            }
            let listeners = world.listeners(self.running_host(world, index)?);
            let uptime = world.now().since(host.started_at);
            self.real_servers.as_ref()?.unready(index, &listeners, uptime)
        };
        self.hosts.iter().enumerate().filter_map(unready).collect()
    }

    /// Whether the host with this index, which has just exited, was in a disturbed start.
    pub(super) fn is_start_disturbed(
        &self,
        world: &World,
        index: usize,
        circumstances: &Circumstances,
    ) -> bool {
        let host = &self.hosts[index];
        if !self.retries_starts || !circumstances.is_after_fault || host.is_ready_at(world.now()) {
            return false;
        }
        if circumstances.disrupted_until.is_some_and(|end| end > host.started_at) {
            return true;
        }
        let mut others = (0..self.hosts.len()).filter(|&other| other != index);
        others.any(|other| self.may_have_waited_for(world, index, other))
    }

    /// Whether a host may have missed `other` at some time since its own start.
    fn may_have_waited_for(&self, world: &World, index: usize, other: usize) -> bool {
        let peer = &self.hosts[other];
        if peer.kind.is_driver() {
            return false;
        }
        let running = self.running_host(world, other);
        let was_available = running.is_some()
            && running != peer.terminated
            && peer.is_ready_at(self.hosts[index].started_at);

        // Two hosts that keep exiting must not excuse each other. The key `needs` has no cycles.
        let has_exited_by_itself = running.is_none() || peer.is_retrying;
        !was_available && (!has_exited_by_itself || self.servers().needs(index, other))
    }
}

impl Host {
    /// Whether its newest process had become ready by this time.
    fn is_ready_at(&self, time: Time) -> bool {
        self.ready_at.is_some_and(|at| at <= time)
    }
}
