//! One host of a run: its kind, its state, and what outlasts its processes.

use glomers_node::{Random, Storage, Time};
use glomers_plan::cluster_file::definition::Faults;
use glomers_plan::script::DiskFault;
use glomers_plan::{Kind, PlannedHost};
use glomers_protocol::NodeId;
use glomers_world::HostIndex;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    /// It has not been started yet, or has exited and will not restart by itself.
    Down,
    /// It runs, but has not answered init and the workload's setup.
    Starting,
    Up,
    Paused,
    /// It has exited, and restarts at this time.
    RestartAt(Time),
    /// A fault keeps it down.
    Killed,
}

/// A node's membership status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Membership {
    Member,
    /// It is running, and the members are being asked to add it.
    Joining,
    /// It is running, and was asked to leave.
    Leaving,
    /// It did not agree in time and was stopped; the others are being asked to remove it.
    Stopped,
    /// It has left, or failed to join.
    Gone,
}

/// The faults of a node's disk. They end with the node's process.
#[derive(Debug, Default)]
pub(super) struct DiskState {
    /// The active faults, each with the number of calls that it had no effect on.
    pub(super) faults: Vec<(DiskFault, u64)>,
    pub(super) has_failed_call: bool,
}

pub(super) struct Host {
    pub(super) name: NodeId,
    pub(super) kind: Kind,
    pub(super) state: State,
    /// The random faults that may choose it.
    pub(super) faults: Faults,
    pub(super) membership: Membership,
    /// Its newest process, unless that was killed.
    pub(super) process: Option<HostIndex>,
    /// How many times it was started, and when last.
    pub(super) starts: u64,
    pub(super) started_at: Time,
    /// From when its last restart counts as ready. `None` until its server has announced that.
    pub(super) ready_at: Option<Time>,
    /// Whether its last start has followed an exit of its own, and not a fault.
    pub(super) is_retrying: bool,
    /// The process that a deploy has asked to exit.
    pub(super) terminated: Option<HostIndex>,
    /// How many starts in a row have failed at once.
    pub(super) failed_starts: u32,
    /// The client that sent init to its process. It is kept so that a second answer is noticed.
    pub(super) initiator: Option<HostIndex>,
    /// How many times a kill has wiped its storage.
    pub(super) disk: u64,
    /// The files of a node inside this process.
    pub(super) storage: Storage,
    /// The random stream that decides which data survives a crash.
    pub(super) storage_random: Random,
    /// How far its time of day is ahead of the true one.
    pub(super) clock_offset_ns: i64,
    pub(super) disk_state: DiskState,
    /// Whether a process that was killed had synced a file.
    pub(super) has_synced: bool,
    /// Whether an earlier process has read or mapped a file in its directory.
    pub(super) has_read: bool,
    /// Whether its first process has changed its files more often than `startup_file_changes`.
    pub(super) has_written: bool,
    /// How often it had changed its files before the first operation.
    pub(super) startup_file_changes: u64,
    /// Whether its latest init or setup has timed out.
    pub(super) has_hung_at_start: bool,
    /// Whether it is meant to survive a kill, if that does not depend on its syncs.
    pub(super) is_durable: Option<bool>,
    /// Its switches of threads before the first operation, and from then to its first kill.
    pub(super) startup_switches: u64,
    pub(super) switches_before_kill: Option<u64>,
    /// Grows while a fault of its disk affects a call.
    pub(super) disk_hits: u64,
}

impl Host {
    /// A host that has not been started.
    pub(super) fn new(planned: PlannedHost, seed: u64, membership: Membership) -> Self {
        let PlannedHost { name, kind, faults, .. } = planned;
        Self {
            storage_random: Random::derive(seed, &format!("storage {name}")),
            name,
            kind,
            state: State::Down,
            faults,
            membership,
            process: None,
            starts: 0,
            started_at: Time::ZERO,
            ready_at: Some(Time::ZERO),
            is_retrying: false,
            terminated: None,
            failed_starts: 0,
            initiator: None,
            disk: 0,
            storage: Storage::in_memory(),
            clock_offset_ns: 0,
            disk_state: DiskState::default(),
            has_synced: false,
            has_read: false,
            has_written: false,
            startup_file_changes: 0,
            has_hung_at_start: false,
            is_durable: None,
            startup_switches: 0,
            switches_before_kill: None,
            disk_hits: 0,
        }
    }

    /// Whether it has not left the cluster. It may be dead.
    pub(super) fn is_present(&self) -> bool {
        !matches!(self.membership, Membership::Stopped | Membership::Gone)
    }
}
