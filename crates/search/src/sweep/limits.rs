//! What the options of a sweep leave to its seeds.

use serde::Serialize;

// The strategies that have episodes, by their names for `--strategy`.
pub(super) const RECOVERY: &str = "recovery";
pub(super) const CRASHES: &str = "crashes";
pub(super) const DISK_ERRORS: &str = "disk-errors";
pub(super) const COMMANDS: &str = "commands";

/// The options of a plan that a seed may choose. The others stay as the user set them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Swarm {
    /// The number of nodes, from 1 to the plan's, and at least 2 if there are faults, or 3 for
    /// consensus. The nodes are named `n0`, `n1`, …, as in the official tests.
    pub nodes: bool,
    /// Which of the plan's faults are enabled, always at least one, and their interval. The
    /// interval ranges from a fifth of the plan's to twice the plan's, but is at most a quarter of
    /// the time limit, so that faults begin and end several times.
    pub faults: bool,
    /// The mean latency, from none to twice the plan's (or to 50 ms, where it has none), and its
    /// distribution. A long tail makes requests to services time out, which no fault of the network
    /// does.
    pub latency: bool,
    /// The rate, from a quarter of the plan's to four times the plan's, or to 100 operations per
    /// second if that is more: races need concurrent operations.
    pub rate: bool,
    /// The number of clients, from one to two per node, or up to the plan's if that is more.
    pub clients: bool,
}

impl Swarm {
    /// Everything is varied.
    pub const ALL: Self =
        Self { nodes: true, faults: true, latency: true, rate: true, clients: true };
    /// Nothing is varied: the runs differ only in their seed.
    pub const NONE: Self =
        Self { nodes: false, faults: false, latency: false, rate: false, clients: false };
}

/// What the user has decided. A plan alone can't tell a chosen value from a default.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Limits {
    /// The parts of the load that are open.
    pub swarm: Swarm,
    /// The option that rules out the faults which the plan does not name, if one does.
    pub faults_ruled_out_by: Option<String>,
    /// The same for stalls of threads.
    pub stalls_ruled_out_by: Option<String>,
    /// The same for operator commands.
    pub commands_ruled_out_by: Option<String>,
    /// Whether the time limit is decided.
    pub fixes_length: bool,
    /// Whether the time before the first random fault is.
    pub fixes_delay: bool,
    /// Whether the effect of a kill on unsynced data is.
    pub fixes_storage: bool,
    /// Whether the recovery time is.
    pub fixes_recovery: bool,
    /// Whether the options are those of a challenge's official test.
    pub is_official: bool,
    /// The [work](glomers_world::World::work) after which a seed without a sign of a failure is
    /// abandoned.
    pub max_work: Option<u64>,
    /// The names of the selected strategies. Empty for all.
    pub strategies: Vec<String>,
}

impl Limits {
    /// The seeds choose only what `swarm` lists, and only among the plan's faults.
    pub fn only(swarm: Swarm) -> Self {
        let plan = || Some("the plan".to_owned());
        Self {
            swarm,
            faults_ruled_out_by: plan(),
            stalls_ruled_out_by: plan(),
            commands_ruled_out_by: plan(),
            fixes_length: true,
            fixes_delay: true,
            fixes_storage: true,
            fixes_recovery: true,
            is_official: false,
            max_work: None,
            strategies: Vec::new(),
        }
    }

    pub(super) fn selects(&self, strategy: &str) -> bool {
        self.strategies.is_empty() || self.strategies.iter().any(|name| name == strategy)
    }

    /// The option that rules out episodes, whose faults and length follow from the cluster.
    pub(super) fn episodes_ruled_out_by(&self) -> Option<&str> {
        self.faults_ruled_out_by.as_deref().or(self.fixes_length.then_some("--time-limit"))
    }

    pub(super) fn allows_episodes(&self) -> bool {
        self.episodes_ruled_out_by().is_none()
            && [RECOVERY, CRASHES, DISK_ERRORS, COMMANDS].iter().any(|name| self.selects(name))
    }

    pub(super) fn adds_faults(&self) -> bool {
        self.faults_ruled_out_by.is_none()
    }
}
