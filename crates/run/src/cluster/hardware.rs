//! The faults of the nodes' clocks, threads and disks.

use glomers_plan::script::DiskFault;
use glomers_world::{SyncMode, World};

use super::host::DiskState;
use super::{Cluster, Hosting};

/// How the nodes of a run are hosted, as far as faults are concerned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NodeKind {
    RealTime,
    /// Programs under virtual time, whose system calls are intercepted.
    Supervised,
    /// Programs that a web page runs.
    InPage,
    /// Node cores inside this process.
    InProcess,
}

impl Cluster {
    pub(crate) fn node_kind(&self) -> NodeKind {
        match self.hosting {
            Hosting::Processes(_) => NodeKind::RealTime,
            Hosting::Lockstep(_) if cfg!(target_os = "wasi") => NodeKind::InPage,
            Hosting::Lockstep(_) => NodeKind::Supervised,
            Hosting::Stepped(_) | Hosting::InProcess(_) => NodeKind::InProcess,
        }
    }

    /// Moves a node's time of day. The offset outlasts restarts.
    pub(crate) fn shift_clock(&mut self, world: &mut World, node: usize, by_ns: i64) {
        let server = &mut self.hosts[node];
        server.clock_offset_ns = server.clock_offset_ns.saturating_add(by_ns);
        if let Some(host) = server.process {
            world.set_clock_offset_ns(host, server.clock_offset_ns);
        }
    }

    /// Excludes the thread switches and the file changes so far from those of the operations.
    pub(crate) fn end_startup(&mut self, world: &World) {
        for node in 0..self.hosts.len() {
            self.hosts[node].startup_switches = self.switches_of(world, node);
            self.hosts[node].startup_file_changes = self.file_changes(world, node);
        }
    }

    /// The most switches between the threads of one host under test, until its first kill.
    pub(crate) fn thread_switches(&self, world: &World) -> u64 {
        let tested = (0..self.hosts.len()).filter(|&node| !self.hosts[node].kind.is_driver());
        tested.map(|node| self.switches_of(world, node)).max().unwrap_or(0)
    }

    pub(super) fn switches_of(&self, world: &World, node: usize) -> u64 {
        let host = &self.hosts[node];
        let all = host.process.map_or(0, |process| world.thread_switches(process));
        host.switches_before_kill.unwrap_or(all.saturating_sub(host.startup_switches))
    }

    /// A sentence on the first running host that can't stall at every kind of site.
    pub(crate) fn stall_restriction(&self, world: &World) -> Option<String> {
        self.hosts.iter().find_map(|host| {
            let reason = world.stall_restriction(host.process?)?;
            Some(format!("Races in {} may be missed: {reason}.", host.name))
        })
    }

    /// How many syncs a node has begun. The count may start over when the node is killed.
    pub(crate) fn sync_count(&self, world: &World, node: usize) -> u64 {
        let server = &self.hosts[node];
        server.storage.sync_count() + server.process.map_or(0, |host| world.sync_count(host))
    }

    /// Begins a fault of a running node's disk, unless it is already active.
    pub(crate) fn break_disk(&mut self, world: &mut World, node: usize, fault: DiskFault) {
        let pending = self.hosts[node].process.map_or(0, |host| world.pending_syncs(host));
        // A stall also holds up the syncs in progress.
        let unaffected = self.call_count(world, node, fault)
            - if fault == DiskFault::Stall { pending as u64 } else { 0 };
        if self.unaffected_calls(node, fault).is_none() {
            self.hosts[node].disk_state.faults.push((fault, unaffected));
            self.update_disk(world, node);
            match (fault, self.hosts[node].process) {
                (DiskFault::Write(position), Some(host)) => world.fail_write(host, position),
                (DiskFault::Change, Some(host)) => world.fail_change(host, true),
                _ => {}
            }
        }
    }

    /// The count of the calls by which a fault's hits are noticed.
    fn call_count(&self, world: &World, node: usize, fault: DiskFault) -> u64 {
        match (fault, self.hosts[node].process) {
            (DiskFault::Write(_) | DiskFault::Change, process) => {
                process.map_or(0, |host| world.failed_writes(host))
            }
            _ => self.sync_count(world, node),
        }
    }

    /// Whether an active fault of a node's disk has affected a call. `None` if it is not active.
    pub(crate) fn has_hit_call(
        &self,
        world: &World,
        node: usize,
        fault: DiskFault,
    ) -> Option<bool> {
        let unaffected = self.unaffected_calls(node, fault)?;
        Some(self.call_count(world, node, fault) > unaffected)
    }

    /// Ends a fault of a node's disk.
    pub(crate) fn repair_disk(&mut self, world: &mut World, node: usize, fault: DiskFault) {
        self.hosts[node].disk_state.faults.retain(|(active, _)| *active != fault);
        self.update_disk(world, node);
        match (fault, self.hosts[node].process) {
            (DiskFault::Write(_), Some(host)) => world.fail_write(host, 0),
            (DiskFault::Change, Some(host)) => world.fail_change(host, false),
            _ => {}
        }
    }

    /// Records which nodes have had a call stall or fail. Call it after each turn.
    pub(crate) fn observe_disks(&mut self, world: &World) {
        for node in 0..self.hosts.len() {
            for (fault, _) in self.hosts[node].disk_state.faults.clone() {
                if self.has_hit_call(world, node, fault) == Some(true) {
                    self.hosts[node].disk_hits += 1;
                    self.hosts[node].disk_state.has_failed_call |= fault != DiskFault::Stall;
                }
            }
        }
    }

    /// A number that grows while a fault of a node's disk affects a call. It outlasts restarts.
    pub(crate) fn disk_hits(&self, node: usize) -> u64 {
        self.hosts[node].disk_hits
    }

    /// Gives a node whose process has ended a working disk.
    pub(super) fn reset_disk(&mut self, node: usize) {
        let server = &mut self.hosts[node];
        server.disk_state = DiskState::default();
        server.storage.fail_syncs(false);
    }

    fn unaffected_calls(&self, node: usize, fault: DiskFault) -> Option<u64> {
        let mut faults = self.hosts[node].disk_state.faults.iter();
        faults.find(|(active, _)| *active == fault).map(|&(_, count)| count)
    }

    fn update_disk(&mut self, world: &mut World, node: usize) {
        let is_active = |fault| self.unaffected_calls(node, fault).is_some();
        let mode = match [DiskFault::Stall, DiskFault::Failure].map(is_active) {
            [true, _] => SyncMode::Stalled,
            [_, true] => SyncMode::Failing,
            _ => SyncMode::Working,
        };
        let server = &self.hosts[node];
        server.storage.fail_syncs(mode == SyncMode::Failing);
        if let Some(host) = server.process {
            world.set_sync_mode(host, mode);
        }
    }
}
