//! Which hosts keep their state in files, and so are meant to survive a kill.

use std::fs::DirEntry;
use std::path::Path;

use glomers_world::World;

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

    /// What the current process of each host has done with its directory.
    pub(crate) fn file_uses(&self, world: &World) -> Vec<FileUse> {
        (0..self.hosts.len()).map(|node| self.file_use(world, node).unwrap_or_default()).collect()
    }

    fn file_use(&self, world: &World, node: usize) -> Option<FileUse> {
        let Hosting::Lockstep(specification) = &self.hosting else { return None };
        let (host, process) = (&self.hosts[node], self.running_host(world, node)?);
        let is_configuration =
            |path: &Path| host.kind != Kind::Node && self.servers().has_initial_file(node, path);
        if host.kind.is_driver() {
            None
        } else if world.has_synced(process) {
            Some(FileUse::Syncs)
        } else if !world.files_read(process).iter().all(|path| is_configuration(path)) {
            Some(FileUse::Reads)
        } else {
            let is_used = |it: DirEntry| it.metadata().is_ok_and(|it| it.is_dir() || it.len() > 0);
            let entries = specification(&host.name, host.disk).directory.read_dir().ok()?;
            entries.flatten().any(is_used).then_some(FileUse::HasFiles)
        }
    }
}
