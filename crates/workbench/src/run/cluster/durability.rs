//! Which hosts keep their state in files, and so are meant to survive a kill.

use std::path::Path;

use glomers_world::World;
use glomers_world::internal::recovered_files;

use super::{Cluster, Hosting};
use crate::plan::Kind;
use crate::run::account::FileUse;

impl Cluster {
    /// Whether a running node has synced a file since its start.
    pub(super) fn has_synced(&self, world: &World, node: usize) -> bool {
        self.hosts[node].storage.has_synced()
            || self.running_host(world, node).is_some_and(|host| world.has_synced(host))
    }

    /// Whether the node has synced a file since its start, or needs no sync to survive a kill.
    pub(crate) fn is_durable(&self, world: &World, node: usize) -> bool {
        self.hosts[node].keeps_files || self.has_synced(world, node)
    }

    /// Whether that was so for any of its processes.
    pub(crate) fn was_ever_durable(&self, world: &World, node: usize) -> bool {
        self.hosts[node].has_synced || self.is_durable(world, node)
    }

    /// Records what a process that is about to be killed has done with its files.
    pub(super) fn remember_file_use(&mut self, world: &World, node: usize) {
        self.hosts[node].has_synced |= self.has_synced(world, node);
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
        let mut recovered = self.running_host(world, node).map(|it| recovered_files(world, it));
        if let Some(files) = &mut recovered {
            files.retain(|file| !self.is_configuration(node, &file.path));
        }
        let has_synced = host.has_synced || self.has_synced(world, node);
        FileUse { has_synced, has_read: host.has_read, recovered }
    }
}
