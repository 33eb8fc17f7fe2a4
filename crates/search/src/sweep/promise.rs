//! What a system promises to survive, by its checker and its cluster file. A sweep adds no other
//! fault of the network.

use glomers_check::AvailabilityGoal;
use glomers_plan::settings::SettingKind;
use glomers_plan::{HostKind, Kind, Plan, PlannedHost};
use glomers_run::nemeses::{self, KILL, OPERATOR, STALL};

/// What reports call a kill that loses unsynced data.
pub(super) const POWER_FAILURE: &str = "power failure";
/// One that keeps a random part of that data.
pub(super) const TORN_POWER_FAILURE: &str = "torn power failure";
/// What reports call the check for lost replicas.
pub(super) const ABSENCES: &str = "the absence of each replica";

/// Maelstrom never duplicates messages, so that fault must be named.
const OF_MESSAGES: [&str; 5] = ["partition", "one-way", "loss", "reordering", "pause"];
/// A test program has further default faults in every command.
const OF_SERVICES: [&str; 2] = ["slow", "loss"];

/// Whether the checker requires an order of all operations, which takes consensus or one primary.
pub(super) fn is_consensus(plan: &Plan) -> bool {
    let Ok(workload) = glomers_workloads::of(plan) else { return false };
    let settings = workload.settings.iter().filter(|it| matches!(it.kind, SettingKind::Models));
    let mut models = settings.flat_map(|it| plan.settings.models(it));
    workload.checker.is_linear()
        || matches!(workload.checker.name, "list-append" | "counter" | "comments")
        || models.any(|it| it.implied().iter().any(|it| it.name() == "snapshot-isolation"))
}

/// The random faults that the system must survive even if no option names them.
///
/// Servers meet all that their cluster file allows. Nodes that only have to converge get none,
/// because they may be written for a reliable network, as in challenge 3b.
pub(super) fn default_faults(plan: &Plan) -> Vec<&'static str> {
    let mut faults = match plan.host_kind() {
        HostKind::Program if plan.nodes.len() < 2 || !is_consensus(plan) => return Vec::new(),
        HostKind::ServersWithTest => OF_SERVICES.to_vec(),
        _ => OF_MESSAGES.into_iter().chain(plan.has_tcp().then_some("reset")).collect(),
    };
    let hosts = plan.hosts();
    faults.retain(|&fault| match fault {
        // These act on the whole network.
        "loss" | "reordering" => {
            hosts.iter().all(|it| it.accepts(fault) || matches!(it.kind, Kind::Client { .. }))
        }
        "partition" | "one-way" => hosts.iter().filter(|it| it.accepts(fault)).count() > 1,
        _ => is_accepted(plan, fault),
    });
    faults
}

/// The faults that could affect a plan's hosts, whether they promise to survive them or not, by
/// their names in reports. Stalls and commands are left to the strategies of those names.
pub(super) fn possible_faults(plan: &Plan, has_files: bool) -> Vec<&'static str> {
    let has_links = plan.nodes.len() > 1 || plan.has_tcp();
    let mut faults = nemeses::all();
    faults.extend(nemeses::MACHINE_FAULTS.iter().map(|fault| fault.name));
    faults.retain(|&fault| match fault {
        STALL | OPERATOR => false,
        KILL | "pause" | "clock" => true,
        "reset" => plan.has_tcp(),
        "sync-failure" | "sync-stall" | "write-failure" => has_files,
        _ => has_links,
    });
    if has_files {
        faults.extend([POWER_FAILURE, TORN_POWER_FAILURE]);
    }
    faults
}

/// One host of each role whose hosts must be able to replace each other.
pub(super) fn replicas(plan: &Plan) -> Vec<PlannedHost> {
    let is_replicated = match plan.host_kind() {
        HostKind::Program => is_consensus(plan),
        kind => kind == HostKind::ServersWithClients,
    };
    let mut hosts = plan.hosts();
    hosts.retain(|host| is_replicated && !host.kind.is_driver());
    hosts
        .chunk_by(|one, other| one.role == other.role)
        .filter_map(|it| it.get(1).cloned())
        .collect()
}

/// Whether a fault may choose one of the hosts under test.
pub(super) fn is_accepted(plan: &Plan, fault: &str) -> bool {
    plan.hosts().iter().any(|host| !host.kind.is_driver() && host.accepts(fault))
}

/// Whether the verdict depends on metrics of the whole run, which further faults would spoil.
pub(super) fn has_targets(plan: &Plan) -> bool {
    plan.availability != AvailabilityGoal::None || !plan.expectations.is_empty()
}
