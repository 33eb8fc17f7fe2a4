//! Stalls of single threads in the nodes and servers that run in lock step.

use glomers_lockstep::stalls::{Restriction, Search, Site, Stall, StallId, Stalling};

use super::World;
use crate::ids::HostIndex;
use crate::node_files::ASSERTION_FILE;

impl World {
    /// Sets where the threads of the programs that start after this call can stall.
    pub fn set_stalling(&mut self, stalling: Stalling) {
        self.programs.stalling = stalling;
    }

    /// Stalls the next thread of a host that reaches a site. `None` if it is not running.
    pub fn plan_stall(&mut self, host: HostIndex, site: Site) -> Option<StallId> {
        Some(self.hosts[host.slot()].lockstep_mut()?.plan_stall(site))
    }

    /// Lets the supervisor of a host choose sites.
    pub fn search_stalls(&mut self, host: HostIndex, search: Search) {
        if let Some(process) = self.hosts[host.slot()].lockstep_mut() {
            process.search_stalls(search);
        }
    }

    /// The next stall that has begun. It lasts until the caller ends it. Its stack is kept for the
    /// next record of the journal, with which the caller announces it.
    pub fn take_stall(&mut self) -> Option<(HostIndex, Stall)> {
        self.programs.stalls.pop_front().inspect(|(_, stall)| self.records.stack(&stall.frames))
    }

    /// Ends a stall, or cancels one that has not begun.
    pub fn end_stall(&mut self, host: HostIndex, id: StallId) {
        if self.hosts[host.slot()].lockstep_mut().is_some_and(|process| process.end_stall(id)) {
            self.mark_ready(host);
        }
    }

    /// Why a running host can't stall at every kind of site, if that is so.
    pub fn stall_restriction(&self, host: HostIndex) -> Option<Restriction> {
        self.hosts[host.slot()].lockstep()?.stall_restriction()
    }

    /// How often a thread of a running host has taken over from another.
    pub fn thread_switches(&self, host: HostIndex) -> u64 {
        self.hosts[host.slot()].lockstep().map_or(0, |process| process.counters().switches)
    }

    /// The new calls of a [`Search::Census`], also those of a host that has exited since. The
    /// file of assertions is no part of the system under test, so its calls are omitted.
    pub fn take_census(&mut self) -> Vec<(String, u32)> {
        self.programs.census.drain(..).filter(|(call, _)| !call.contains(ASSERTION_FILE)).collect()
    }
}
