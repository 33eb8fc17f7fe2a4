//! Which hosts keep their state in files, and so are meant to survive a kill.

use std::path::Path;

use glomers_plan::{KillStorage, Kind, Plan};
use glomers_world::World;

use super::host::State;
use super::{Cluster, Hosting};
use crate::account::FileUse;

/// Whether the hosts of a role are meant to survive the plan's kills. `None` if a host is once it
/// has synced a file.
pub(super) fn known(plan: &Plan, role: &str) -> Option<bool> {
    match plan.durable_roles.get(role) {
        Some(_) if plan.nemesis_kill_storage == KillStorage::Kept => Some(true),
        Some(true) => None,
        // A role that never syncs is listed only if the user has asked for power failures.
        listed => plan.load.has_probed_roles.then_some(listed.is_some()),
    }
}

impl Cluster {
    /// Whether a running node has synced a file since its start.
    pub(super) fn has_synced(&self, world: &World, node: usize) -> bool {
        self.hosts[node].storage.has_synced()
            || self.running_host(world, node).is_some_and(|host| world.has_synced(host))
    }

    /// Whether the node has synced a file since its start, or needs no sync to survive a kill.
    pub(crate) fn is_durable(&self, world: &World, node: usize) -> bool {
        self.hosts[node].is_durable.unwrap_or_else(|| self.has_synced(world, node))
    }

    /// Whether that was so for any of its processes.
    pub(crate) fn was_ever_durable(&self, world: &World, node: usize) -> bool {
        let host = &self.hosts[node];
        host.is_durable.unwrap_or_else(|| host.has_synced || self.has_synced(world, node))
    }

    /// How often a running node has changed its files since its start.
    pub(super) fn file_changes(&self, world: &World, node: usize) -> u64 {
        self.running_host(world, node).map_or(0, |process| world.file_changes(process))
    }

    /// Records what a process that is about to be killed has done with its threads and files.
    pub(super) fn remember_process(&mut self, world: &World, node: usize) {
        self.hosts[node].switches_before_kill = Some(self.switches_of(world, node));
        self.hosts[node].has_synced |= self.has_synced(world, node);
        // A restart changes other files than the first start, so its changes prove nothing.
        if self.hosts[node].starts == 1 {
            self.hosts[node].has_written =
                self.file_changes(world, node) > self.hosts[node].startup_file_changes;
        }
        if let Some(process) = self.running_host(world, node).filter(|_| !self.hosts[node].has_read)
        {
            let files = world.files_read(process);
            self.hosts[node].has_read = files.iter().any(|it| !self.is_configuration(node, it));
        }
    }

    fn is_configuration(&self, node: usize, path: &Path) -> bool {
        let kind = self.hosts[node].kind;
        kind != Kind::Node && !kind.is_driver() && self.servers().has_initial_file(node, path)
    }

    /// What each host has done with its files.
    pub(crate) fn file_uses(&self, world: &World) -> Vec<FileUse> {
        (0..self.hosts.len()).map(|node| self.file_use(world, node)).collect()
    }

    fn file_use(&self, world: &World, node: usize) -> FileUse {
        let host = &self.hosts[node];
        if !matches!(self.hosting, Hosting::Lockstep(_)) || host.kind.is_driver() {
            return FileUse::default();
        }
        let process = self.running_host(world, node);
        let mut recovered = process.map(|process| world.recovered_files(process));
        if let Some(files) = &mut recovered {
            files.retain(|file| !self.is_configuration(node, &file.path));
        }
        let mut discarded = match process {
            Some(process) if host.has_written => world.discarded_files(process),
            _ => Vec::new(),
        };
        discarded.retain(|file| !self.is_configuration(node, &file.path));
        let has_exited = process.is_none() && host.state != State::Killed;
        FileUse {
            has_synced: host.has_synced || self.has_synced(world, node),
            has_read: host.has_read,
            has_written: host.has_written,
            has_failed: has_exited || host.has_hung_at_start,
            recovered,
            discarded,
        }
    }
}
