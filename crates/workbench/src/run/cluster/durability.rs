//! Which hosts keep their state in files, and so are meant to survive a kill.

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
        if let Some(files) = recovered.as_mut().filter(|_| host.kind != Kind::Node) {
            files.retain(|file| !self.servers().has_initial_file(node, &file.path));
        }
        FileUse { has_synced: host.has_synced || self.has_synced(world, node), recovered }
    }
}
