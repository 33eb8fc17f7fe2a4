//! The clocks and disks of nodes under virtual time, and their faults.

use glomers_lockstep::{Notice, Process, SyncMode};

use crate::host::Host;
use crate::ids::HostIndex;
use crate::machine::MachineModel;
use crate::violation::ViolationKind;
use crate::world::World;

impl World {
    /// Selects the machine of the programs that are started in lock step after this call.
    pub fn set_machine_model(&mut self, model: MachineModel) {
        self.programs.machine = model;
    }

    /// Sets how the disk of a program in lock step handles syncs.
    pub fn set_sync_mode(&mut self, host: HostIndex, mode: SyncMode) {
        self.change_process(host, |process| process.set_sync_mode(mode));
    }

    /// Sets how far the time of day of a local host or a program in lock step is ahead of the true
    /// one, or behind it if negative. Its monotonic clocks are unaffected.
    pub fn set_clock_offset_ns(&mut self, host: HostIndex, offset_ns: i64) {
        if let Host::Local(core) = &mut self.hosts[host.slot()] {
            core.set_clock_offset_ns(offset_ns);
        }
        self.change_process(host, |process| process.set_clock_offset_ns(offset_ns));
    }

    /// How many syncs a program in lock step has begun; 0 for other hosts.
    pub fn sync_count(&self, host: HostIndex) -> u64 {
        self.hosts[host.slot()].lockstep().map_or(0, |process| process.counters().syncs)
    }

    /// How many of those syncs have not returned yet.
    pub fn pending_syncs(&self, host: HostIndex) -> usize {
        self.hosts[host.slot()].lockstep().map_or(0, Process::pending_syncs)
    }

    /// Records a [warning](ViolationKind::Blocked) for each program that is blocked in a system
    /// call that virtual time does not control, and [another](ViolationKind::TrafficNotCarried) for
    /// each whose traffic the simulated network could not carry.
    pub fn report_blocked_programs(&mut self) {
        for host in (0..).map(HostIndex).take(self.hosts.len()) {
            let process = self.hosts[host.slot()].lockstep();
            let call = process.and_then(Process::uncontrolled_call);
            let reason = process
                .into_iter()
                .flat_map(Process::notices)
                .find(|notice| matches!(notice, Notice::LostDatagram | Notice::TooManyConnections))
                .map(Notice::to_string);
            if let Some(call) = call {
                self.violation(host, ViolationKind::Blocked { call });
            }
            if let Some(reason) = reason {
                self.violation(host, ViolationKind::TrafficNotCarried { reason });
            }
        }
    }

    /// Changes a process, and steps it, since one of its waits may have ended.
    fn change_process(&mut self, host: HostIndex, change: impl FnOnce(&mut Process)) {
        if let Some(process) = self.hosts[host.slot()].lockstep_mut() {
            change(process);
            self.mark_ready(host);
        }
    }
}
