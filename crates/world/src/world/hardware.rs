//! The clocks, CPUs and disks of nodes under virtual time, and their faults.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use glomers_lockstep::data_files::{DiscardedFile, RecoveredFile};
use glomers_lockstep::{Process, Program, SyncMode};

use crate::host::{Engine, Host};
use crate::ids::HostIndex;
use crate::lockstep::Surroundings;
use crate::machine::MachineModel;
use crate::world::World;

impl World {
    /// Selects the machine of the programs that are started in lock step after this call.
    pub fn set_machine_model(&mut self, model: MachineModel) {
        self.programs.machine = model;
    }

    /// Sets the time of day at virtual time zero, as the time since 1970, for the hosts that are
    /// added after this call. The default is 2026-01-01T00:00:00Z. Only for virtual time.
    pub fn set_date(&mut self, unix_time: Duration) {
        let unix_time_ns = i64::try_from(unix_time.as_nanos()).unwrap_or(i64::MAX);
        self.date_shift_ns = unix_time_ns.saturating_sub_unsigned(Program::new("").unix_start_ns());
    }

    /// Sets how the disk of a program in lock step handles syncs.
    pub fn set_sync_mode(&mut self, host: HostIndex, mode: SyncMode) {
        self.change_process(host, |process| process.set_sync_mode(mode));
    }

    /// Sets how far the time of day of a local host or a program in lock step is ahead of the true
    /// one, or behind it if negative. Its monotonic clocks are unaffected.
    pub fn set_clock_offset_ns(&mut self, host: HostIndex, offset_ns: i64) {
        if let Host::Local(core) = &mut self.hosts[host.slot()] {
            core.set_clock_offset_ns(self.date_shift_ns.saturating_add(offset_ns));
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

    /// Makes one write of a program in lock step to its own files fail: the one at this position
    /// from now on, counted from 1. 0 cancels that.
    pub fn fail_write(&mut self, host: HostIndex, position: u32) {
        if let Some(process) = self.hosts[host.slot()].lockstep_mut() {
            process.fail_write(position);
        }
    }

    /// How many of its writes have failed in that way, even if it has exited since.
    pub fn failed_writes(&self, host: HostIndex) -> u64 {
        self.programs.failed_writes.get(&host).copied().unwrap_or(0)
    }

    /// The files in its directory from which a running program in lock step has read data.
    pub fn files_read(&self, host: HostIndex) -> BTreeSet<PathBuf> {
        self.hosts[host.slot()].lockstep().map(Process::files_read).unwrap_or_default()
    }

    /// Replaces [`Limits::cpu_time`](crate::Limits::cpu_time) for one program under virtual time.
    pub fn set_cpu_limit(&mut self, host: HostIndex, limit: Duration) {
        if let Some(program) = self.hosts[host.slot()].program_mut()
            && let Engine::Stepped(stepped) = &mut program.engine
        {
            stepped.set_cpu_limit(limit);
        }
    }

    /// Changes a process, and steps it, since one of its waits may have ended.
    fn change_process(&mut self, host: HostIndex, change: impl FnOnce(&mut Process)) {
        if let Some(process) = self.hosts[host.slot()].lockstep_mut() {
            change(process);
            self.mark_ready(host);
        }
    }

    /// The files from which a running program in lock step has restored its state.
    pub fn recovered_files(&self, host: HostIndex) -> Vec<RecoveredFile> {
        self.hosts[host.slot()].lockstep().map(Process::recovered_files).unwrap_or_default()
    }

    /// The files of an earlier process whose data a running program in lock step has discarded.
    pub fn discarded_files(&self, host: HostIndex) -> Vec<DiscardedFile> {
        self.hosts[host.slot()].lockstep().map(Process::discarded_files).unwrap_or_default()
    }

    /// How often a running program in lock step has created or changed one of its own files.
    pub fn file_changes(&self, host: HostIndex) -> u64 {
        self.hosts[host.slot()].lockstep().map_or(0, Process::file_changes)
    }

    /// What the programs that are started in lock step from now on have in common.
    pub fn surroundings(&mut self) -> &mut Surroundings {
        &mut self.programs.surroundings
    }

    /// Resumes a program that was paused for `duration`, as if its clocks had stood still.
    pub fn thaw(&mut self, host: HostIndex, duration: Duration) {
        if let Some(program) = self.hosts[host.slot()].program_mut()
            && let Engine::Stepped(stepped) = &mut program.engine
        {
            stepped.skip_time(duration);
        }
        self.resume(host);
    }

    /// Sets whether the next creation, rename, removal or resize of a file fails on a host.
    pub fn fail_change(&mut self, host: HostIndex, fails: bool) {
        if let Some(process) = self.hosts[host.slot()].lockstep_mut() {
            process.fail_change(fails);
        }
    }
}
