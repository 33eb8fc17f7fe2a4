//! What the runner knows that a history does not show: what each fault really did, and which exits
//! were followed by a restart. Times count from the start of the first host.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use glomers_plan::episodes::Outcome;
use glomers_protocol::NodeId;
use glomers_world::data_files::{DiscardedFile, RecoveredFile};
use serde::{Deserialize, Serialize};

use crate::requests::{Entry, Exchange};
use crate::test_host::TestRecord;

/// A start has failed if the host exits with an error within this time.
const START_PERIOD: Duration = Duration::from_millis(100);

/// The runner's part of the facts of a run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Account {
    /// When the first operation could start.
    pub ready: Duration,
    pub ended: Duration,
    /// Whether the plan asked for faults.
    pub has_planned_faults: bool,
    /// The injected faults, in the order in which they began.
    pub faults: Vec<InjectedFault>,
    /// The statements of the script that did not happen in full.
    pub omissions: Vec<(String, Omission)>,
    /// Whether threads could stall anywhere, and not only for a kill or a script's call.
    pub stalls_threads: bool,
    /// A sentence on the kinds of stalls that were impossible.
    pub stall_restriction: Option<String>,
    /// The most switches between the threads of one host, from the first operation on.
    pub thread_switches: u64,
    pub restarts: Vec<Restart>,
    /// The exits that a disk error or SIGTERM has excused, each as a sentence with its last line.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub excused_exits: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<CommandTally>,
    /// Whether the run has a test program that never reached a server.
    pub is_test_isolated: bool,
    #[serde(skip)]
    pub work: u64,
    /// The trace hash at the last moment that does not depend on the recovery time.
    #[serde(skip)]
    pub hash_before_recovery: u64,
    /// Whether the run has reached its final operations, after the whole recovery time.
    #[serde(skip)]
    pub has_waited: bool,
    #[serde(skip)]
    pub logs: Logs,
    /// For each host, as of the end of the run.
    #[serde(skip)]
    pub file_uses: Vec<FileUse>,
    /// As of the end of the run.
    #[serde(skip)]
    pub unready: Vec<Unready>,
    /// In the run of a test program, the requests and syncs before the final operations.
    #[serde(skip)]
    pub requests: Vec<Entry>,
    /// What became of those requests.
    #[serde(skip)]
    pub exchanges: Vec<Exchange>,
    #[serde(skip)]
    pub snapshots: Vec<Snapshot>,
    /// When too many requests have ended the wait for those.
    #[serde(skip)]
    pub wait_cut_short_at: Option<Duration>,
    #[serde(skip)]
    pub test: TestRecord,
    /// What became of each episode that has begun.
    #[serde(skip)]
    pub episodes: Vec<Outcome>,
}

/// The log of each host that is a process, and its length before the run.
pub type Logs = Vec<(NodeId, PathBuf, u64)>;

/// The data of one store at one time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Snapshot {
    pub host: NodeId,
    /// As planned, counted from the first operation.
    pub at: Duration,
    /// The time on the host's clock at its end.
    pub unix_time: Duration,
    /// Sorted.
    pub lines: Result<Arc<[String]>, StateError>,
}

/// Why a snapshot has no data. It displays as the rest of a sentence about the command `state`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StateError {
    #[error(
        "prints more than 50,000 lines or 16 MiB. Leave out the tables that never change. For a \
         built-in server, list them in the key `state-exclude` of its host."
    )]
    TooLarge,
    /// With the last line of its output.
    #[error("fails without any fault: {}", .0.as_deref().unwrap_or("it prints nothing."))]
    Failed(Option<String>),
}

/// What a supervised host has done with its own files.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FileUse {
    /// Whether any of its processes has synced one.
    pub has_synced: bool,
    /// Whether a process that was killed had read or mapped one.
    pub has_read: bool,
    /// Whether a process that was killed had changed one while it served operations.
    pub has_written: bool,
    /// Whether the host has exited by itself and is still down, or has hung at its start.
    pub has_failed: bool,
    /// Those that its current process has recovered, other than its configuration. `None` if the
    /// host is down.
    pub recovered: Option<Vec<RecoveredFile>>,
    /// Those that its current process has discarded. Empty unless it `has_written`.
    pub discarded: Vec<DiscardedFile>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct InjectedFault {
    /// Its name for `--nemesis`.
    pub name: String,
    pub start: Duration,
    pub end: Duration,
    pub effect: Effect,
    /// Whether an operation was in progress while it was active.
    pub overlaps_operation: bool,
}

/// What a fault did, or why it did nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    Hit,
    NoTraffic,
    NoConnection,
    NoSync,
    NoWrite,
    /// It chose no link and no host, or only hosts that were down or starting.
    NoTarget,
}

/// The part of a statement that was left out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Omission {
    /// This node never did what the statement waited for.
    NotTriggered(NodeId),
    /// The time limit came before its start.
    TooLate,
    /// No thread reached the site of this stall.
    NotReached,
    /// The host of this command was down, or still executed it.
    NotRun,
    /// The time limit ended it after this time.
    CutShort(Duration),
    /// These nodes were down or starting when it began, or restarted before its end.
    Spared(Vec<NodeId>),
}

/// An exit of a server with the key `restart`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restart {
    pub host: NodeId,
    pub started: Duration,
    pub exited: Duration,
    /// How long after the exit the next start was due.
    pub delay: Duration,
    /// The exit status. `None` if a signal killed it.
    pub code: Option<i32>,
    /// The rest of a sentence that begins with the host.
    pub description: String,
}

/// A server that runs, but has not become ready since its last restart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unready {
    pub host: NodeId,
    pub uptime: Duration,
    /// Its key `ready.timeout`.
    pub timeout: Duration,
    /// What it lacks, as a clause.
    pub problem: String,
    pub last_line: Option<String>,
}

/// The executions of an operator command, in a run or in a sweep.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandTally {
    pub name: String,
    pub executions: u64,
    pub successes: u64,
    /// The first execution that failed by itself.
    pub failure: Option<CommandFailure>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandFailure {
    pub node: NodeId,
    /// Its last lines.
    pub output: Vec<String>,
}

impl CommandTally {
    /// One tally for each name, in alphabetical order.
    pub fn sum(tallies: impl Iterator<Item = Self>) -> Vec<Self> {
        let mut sums: Vec<Self> = Vec::new();
        for tally in tallies {
            match sums.binary_search_by(|sum| sum.name.cmp(&tally.name)) {
                Ok(index) => {
                    let sum = &mut sums[index];
                    sum.executions = sum.executions.saturating_add(tally.executions);
                    sum.successes = sum.successes.saturating_add(tally.successes);
                    sum.failure = sum.failure.take().or(tally.failure);
                }
                Err(index) => sums.insert(index, tally),
            }
        }
        sums
    }
}

impl Account {
    /// The number of stalls that looked for races.
    pub fn stalls(&self) -> u64 {
        self.faults.iter().filter(|it| self.stalls_threads && it.name == "stall").count() as u64
    }

    /// Whether a statement of the script waited in vain.
    pub fn has_missed_trigger(&self) -> bool {
        self.omissions.iter().any(|it| matches!(it.1, Omission::NotTriggered(_)))
    }

    /// The faults that affected something.
    pub fn hits(&self) -> impl Iterator<Item = &InjectedFault> {
        self.faults.iter().filter(|fault| fault.effect == Effect::Hit)
    }
}

impl Restart {
    pub fn is_failure(&self) -> bool {
        self.code != Some(0)
    }

    pub fn uptime(&self) -> Duration {
        self.exited.saturating_sub(self.started)
    }

    pub fn is_failed_start(&self) -> bool {
        self.is_failure() && self.uptime() < START_PERIOD
    }
}
