//! The plan of a run: the command-line options, with defaults filled in.
//!
//! A [`Plan`] is plain data, which knows workloads and random faults only by name.
//! `glomers_run::CheckedPlan` validates it against them.
//!
//! - [`settings`]: the options that belong to a workload or a fault;
//! - [`script`]: faults with their times;
//! - [`expectation`]: limits for the metrics of a run;
//! - [`Date`]: when a run begins;
//! - [`document`]: TOML input files and their errors; `project`: the files around a test;
//! - [`ClusterFile`]: real servers and their client; [`HostKind`]: what the hosts run;
//! - [`stored`]: reads the plans of earlier versions.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

pub mod cluster_file;
mod date;
pub mod document;
pub mod episodes;
pub mod expectation;
pub mod hosts;
mod operations;
pub mod project;
pub mod redundancy;
mod schedule;
pub mod script;
pub mod settings;
pub mod stored;
pub mod test;
mod workload_file;

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_check::AvailabilityGoal;
use glomers_node::sans_io::CrashLoss;
use glomers_protocol::NodeId;
use glomers_world::{
    ClockKind, DeliveryOrder, Latency, Limits, LinkOrder, MachineModel, WorldOptions,
};
use serde::{Deserialize, Serialize};

pub use self::cluster_file::ClusterFile;
pub use self::date::{Date, DateError};
use self::episodes::Episodes;
use self::expectation::Expectation;
pub use self::hosts::{HostKind, Kind, OperatorCommand, PlannedHost};
pub use self::operations::PlannedOperation;
use self::redundancy::Redundancy;
pub use self::schedule::{PlannedDelay, Schedule};
pub use self::script::FaultScript;
use self::settings::Settings;
use self::test::TestPlan;
pub use self::workload_file::WorkloadFile;

/// For one seed in this many, in-process nodes parse each other's messages from JSON, as programs
/// do. For the other seeds they receive the payloads directly, which is faster.
const JSON_INTERVAL: u64 = 8;

/// Everything that determines a simulation: equal plans, seed included, give byte-identical runs.
///
/// There are two exceptions. In real time, a plan does not determine the interleaving. Under
/// virtual time, CPU time can end a run or a challenge's search, and a run that it changes in any
/// other way has a warning.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The workload's name, one of `glomers_workloads::names` or that of the file.
    pub workload: String,
    /// The file that describes the workload, unless the workload is built in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workload_file: Option<WorkloadFile>,
    /// The nodes, in the order of their ids.
    pub nodes: Vec<NodeId>,
    /// The real servers that the nodes run, instead of a program that speaks the protocol.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<ClusterFile>,
    /// The values with which the hosts start, by the names of the cluster file's keys `vary`. The
    /// other settings have their defaults.
    #[serde(default, skip_serializing_if = "is_default")]
    pub varied: BTreeMap<String, String>,
    /// Whether the TCP connections of ordinary nodes go through the simulated network, under
    /// virtual time. Those of a cluster's servers always do.
    #[serde(default, skip_serializing_if = "is_default")]
    pub simulates_tcp: bool,
    /// The number of concurrent clients. Client `i` talks to node `i` modulo the number of nodes.
    pub concurrency: usize,
    /// The mean rate over all clients, in operations per second. At zero, no operations are
    /// invoked.
    pub rate_hz: f64,
    /// How long operations are invoked. Those in progress at the end may still complete.
    pub time_limit: Duration,
    /// The latency of messages that involve no client.
    pub latency: Latency,
    /// Whether messages between two nodes keep their order.
    #[serde(default, skip_serializing_if = "is_default")]
    pub links: LinkOrder,
    /// How the delivery order of messages between nodes is chosen, under virtual time.
    #[serde(default, skip_serializing_if = "is_default")]
    pub schedule: Schedule,
    /// Explicit delays of messages between nodes, which override the latency and the schedule. A
    /// message on a link without an entry arrives almost immediately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delays: Option<Vec<PlannedDelay>>,
    /// The faults to inject, by name, one of `glomers_run::nemeses::names`.
    pub nemesis: Vec<String>,
    /// The mean pause between two actions of the nemesis.
    pub nemesis_interval: Duration,
    /// How long after the first operation the first random fault may begin.
    #[serde(default)]
    pub nemesis_delay: Duration,
    /// The faults to inject at given times, in addition to the random ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nemesis_script: Option<FaultScript>,
    /// Whether programs run as they do with the fault `stall`, even if no thread stalls. A replay
    /// keeps this from its run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stalls_threads: bool,
    /// Whether `seq-kv` answers from the oldest state that it may, instead of a random one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_stalest_reads: bool,
    /// How a sweep judges the test of a cluster file.
    #[serde(default, skip_serializing_if = "is_default")]
    pub test_rules: TestPlan,
    /// The roles whose hosts a sweep has seen keep their state in files, and whether each syncs
    /// them. The role of a program that speaks the protocol has an empty name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub durable_roles: BTreeMap<String, bool>,
    /// The attacks on recoveries that a sweep has planned for the adversary.
    #[serde(default, skip_serializing_if = "is_default")]
    pub episodes: Episodes,
    /// The nodes without which the cluster must serve again after the episodes, and how long a
    /// recovery may take.
    #[serde(default, skip_serializing_if = "is_default")]
    pub redundancy: Redundancy,
    /// Which data in a node's storage survives a kill.
    #[serde(default)]
    pub nemesis_kill_storage: KillStorage,
    /// The operations to invoke, instead of randomly generated ones. The workload's final
    /// operations still run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operations: Option<Vec<PlannedOperation>>,
    /// The fraction of operations that must succeed.
    pub availability: AvailabilityGoal,
    /// How long the nodes may recover after the faults, before a workload's final operations.
    pub recovery: Duration,
    /// How long before the time limit the faults end. If no operation is answered after
    /// that, the nodes did not recover and the run is invalid. At zero the faults last to the end.
    #[serde(default, skip_serializing_if = "is_default")]
    pub liveness: Duration,
    /// Whether the run ends at the first violation that its checkers see during the run.
    pub fail_fast: bool,
    /// The limits on metrics.
    pub expectations: Vec<Expectation>,
    /// The options of the workload and of the faults.
    pub settings: Settings,
    /// The random seed. It determines the generated operations, the faults and the network's
    /// delays, each through its own stream. In simulation it determines the whole run. With real
    /// processes, the operating system's scheduling decides which client is free, and therefore
    /// which client gets an operation and how many operations there are.
    pub seed: u64,
    /// Under virtual time, how many messages the nodes may send each other per second, besides an
    /// allowance for each client request. By default, the limit scales with the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message_limit: Option<u64>,
    /// Under virtual time, how much CPU time a node's program may use per second. The default is
    /// 10 s. A program that is starting gets six times as much.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_limit: Option<Duration>,
    /// Under virtual time, when the run begins. The default is the start of 2026.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub date: Option<Date>,
    /// How the load differs from Maelstrom's. Only sweeps change it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub load: Load,
    /// The [revision](Plan::REVISION) under which the plan was recorded. It is only a label: every
    /// plan runs under the current rules.
    #[serde(default, skip_serializing_if = "is_default")]
    pub revision: u32,
}

/// Changes to a workload's operations that expose more bugs. The default is Maelstrom's load.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Load {
    /// Whether most operations go to the node that the adversary is attacking, and every change of
    /// a register has a unique value.
    pub is_aimed: bool,
    /// Whether the rate rises to thousands of operations per second in short bursts.
    pub has_bursts: bool,
    /// Whether the rate drops soon after the faults have ended; see [`Plan::liveness`].
    #[serde(skip_serializing_if = "is_default")]
    pub has_quiet_end: bool,
    /// Whether all clients share a few registers, and favor a node while one of its threads stalls.
    #[serde(skip_serializing_if = "is_default")]
    pub is_contended: bool,
    /// Whether a sweep has planned the operations and faults, which therefore suit other seeds too.
    #[serde(skip_serializing_if = "is_default")]
    pub is_planned: bool,
    /// Whether random kills spare the nodes that are not known to survive one.
    #[serde(skip_serializing_if = "is_default")]
    pub kills_only_durable: bool,
    /// Whether random kills also follow stalls and interrupt recoveries, and syncs fail one by one.
    #[serde(skip_serializing_if = "is_default")]
    pub is_crash_test: bool,
    /// Whether a sweep gives the nodes more time before it reports that they did not recover.
    #[serde(skip_serializing_if = "is_default")]
    pub waits_for_recovery: bool,
    /// The index of the only command that the fault `operator` runs, modulo their number.
    #[serde(skip_serializing_if = "is_default")]
    pub only_command: Option<usize>,
    /// Whether only the [`Plan::durable_roles`] count as durable, and not every node that syncs.
    #[serde(skip_serializing_if = "is_default")]
    pub has_probed_roles: bool,
    /// Whether `lin-kv` writes some keys only once, and ends by reading every key at every node.
    #[serde(skip_serializing_if = "is_default")]
    pub rereads: bool,
    /// Whether it reads them again late in the period without faults, instead of ending early.
    #[serde(skip_serializing_if = "is_default")]
    pub has_full_calm: bool,
    /// The index of the only node that random kills choose, modulo the number of those they may.
    #[serde(skip_serializing_if = "is_default")]
    pub only_victim: Option<usize>,
}

impl Plan {
    /// The revision of the simulation's rules. It increases with each change that would alter a
    /// stored replay.
    pub const REVISION: u32 = 9;

    /// The default plan of `glomers test -w <workload>`: five nodes with one client each, and five
    /// operations per second for a minute.
    pub fn new(workload: &str, seed: u64) -> Self {
        Self {
            workload: workload.to_owned(),
            workload_file: None,
            nodes: (1..=5).map(|number| NodeId::from(format!("n{number}"))).collect(),
            cluster: None,
            varied: BTreeMap::new(),
            simulates_tcp: false,
            concurrency: 5,
            rate_hz: 5.0,
            time_limit: Duration::from_secs(60),
            latency: Latency::NONE,
            links: LinkOrder::Unordered,
            schedule: Schedule::Random,
            delays: None,
            nemesis: Vec::new(),
            nemesis_interval: Duration::from_secs(10),
            nemesis_delay: Duration::ZERO,
            nemesis_script: None,
            stalls_threads: false,
            has_stalest_reads: false,
            test_rules: TestPlan::default(),
            durable_roles: BTreeMap::new(),
            episodes: Episodes::default(),
            redundancy: Redundancy::default(),
            nemesis_kill_storage: KillStorage::Kept,
            operations: None,
            availability: AvailabilityGoal::None,
            recovery: Duration::from_secs(10),
            liveness: Duration::ZERO,
            fail_fast: false,
            expectations: Vec::new(),
            settings: Settings::default(),
            seed,
            message_limit: None,
            cpu_limit: None,
            date: None,
            load: Load::default(),
            revision: Self::REVISION,
        }
    }

    /// The options of the world that runs this plan.
    pub fn world_options(&self, clock: ClockKind) -> WorldOptions {
        let defaults = Limits::default();
        WorldOptions {
            staggers_starts: true,
            limits: Limits {
                messages_per_s: self.message_limit,
                cpu_time: self.cpu_limit.unwrap_or(defaults.cpu_time),
                ..defaults
            },
            latency: self.latency,
            links: self.links,
            passes_payloads: clock == ClockKind::Virtual
                && !self.seed.is_multiple_of(JSON_INTERVAL),
            ..WorldOptions::new(clock, self.seed)
        }
    }

    /// The machine on which each program runs under virtual time.
    pub fn machine_model(&self) -> MachineModel {
        self.cluster.as_ref().map_or(MachineModel::Private, ClusterFile::machine_model)
    }

    /// How the delays of messages between nodes are chosen, from the first operation on.
    pub fn delivery_order(&self) -> DeliveryOrder {
        match &self.delays {
            Some(delays) => {
                DeliveryOrder::Given(delays.iter().map(|delay| delay.0.clone()).collect())
            }
            None => self.schedule.order(self.seed, self.latency),
        }
    }

    /// Whether the nodes' TCP connections go through the simulated network.
    pub fn has_tcp(&self) -> bool {
        self.simulates_tcp || self.host_kind().has_servers()
    }

    /// Whether it names this random fault.
    pub fn has_fault(&self, name: &str) -> bool {
        self.nemesis.iter().any(|named| named == name)
    }

    /// Whether any fault is to be injected.
    pub fn has_faults(&self) -> bool {
        !self.nemesis.is_empty() || self.nemesis_script.is_some()
    }

    /// Whether a host has the key `state`.
    pub fn reads_state(&self) -> bool {
        self.hosts().iter().any(|host| host.has_state)
    }
}

/// Default values are not serialized.
fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Which of a node's stored data survives a kill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KillStorage {
    /// Everything, as when a process is killed on a machine that keeps running.
    #[default]
    Kept,
    /// Synced data, as when the machine loses power.
    UnsyncedLost,
    /// Synced data and part of the rest: an append may be half written.
    Torn,
    /// Nothing, as when the disk is replaced.
    Lost,
}

impl KillStorage {
    /// The corresponding loss for an in-memory storage.
    pub fn loss(self) -> CrashLoss {
        match self {
            Self::Kept => CrashLoss::Nothing,
            Self::UnsyncedLost => CrashLoss::Unsynced,
            Self::Torn => CrashLoss::Torn,
            Self::Lost => CrashLoss::Everything,
        }
    }
}

/// `n0`, `n1`, … as `--node-count` names them.
pub fn numbered_nodes(count: usize) -> Vec<NodeId> {
    (0..count).map(|number| NodeId::from(format!("n{number}"))).collect()
}

/// Why a node name is invalid, or `None` if it is valid.
pub fn name_problem(node: &NodeId) -> Option<&'static str> {
    let name = node.as_str();
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "-_.".contains(character);
    if name.is_empty() || !name.chars().all(is_plain) {
        Some(
            "may contain only letters, digits, `-`, `_` and `.`, because the node's log is named \
             after it",
        )
    } else if name.starts_with('.') {
        Some("starts with a dot, so the node's log would be a hidden file")
    } else if name.len() > 100 {
        Some("is longer than 100 bytes")
    } else if node.is_client() {
        Some("looks like a client's name (`c` followed by digits)")
    } else if name == glomers_world::NETWORK || glomers_world::services::find(name).is_some() {
        Some("is the name of a built-in service")
    } else {
        None
    }
}

/// How many clients: a number, or a multiple of the number of nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Concurrency {
    /// `10`: the total number.
    Total(usize),
    /// `2n`: the number per node.
    PerNode(usize),
}

impl Concurrency {
    /// The number of clients for this many nodes.
    pub fn clients(self, node_count: usize) -> usize {
        match self {
            Self::Total(count) => count,
            Self::PerNode(count) => count.saturating_mul(node_count),
        }
    }
}

impl std::str::FromStr for Concurrency {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let digits = text.strip_suffix('n');
        match digits.unwrap_or(text).parse::<usize>() {
            Ok(count @ 1..=100_000) if digits.is_some() => Ok(Self::PerNode(count)),
            Ok(count @ 1..=100_000) => Ok(Self::Total(count)),
            _ => Err("expected a number of clients such as 10, or a number per node such as 2n"
                .to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrency_is_a_number_or_a_multiple_of_the_nodes() {
        assert_eq!("10".parse(), Ok(Concurrency::Total(10)));
        assert_eq!("2n".parse(), Ok(Concurrency::PerNode(2)));
        assert_eq!("4n".parse::<Concurrency>().expect("valid").clients(3), 12);
        for wrong in ["", "n", "0", "0n", "-1", "2m", "1.5n", "99999999999999999999"] {
            assert!(wrong.parse::<Concurrency>().is_err(), "{wrong:?} was accepted");
        }
    }
}
