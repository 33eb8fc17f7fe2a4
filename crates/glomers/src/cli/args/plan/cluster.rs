//! The parts of a plan that its cluster file decides.

use std::time::Duration;

use glomers_plan::{ClusterFile, Plan};
use glomers_run::cluster::LINK_FAULTS;

use crate::cli::args::sources::{Sources, warn};
use crate::cli::cluster::NODE_FAULTS;

/// The default faults for a test program: those that any deployed service meets.
const TEST_FAULTS: [&str; 4] = ["reset", "kill", "pause", "partition"];

/// Gives a plan its file, with the nodes and the workload that the file has.
pub(super) fn apply(file: &ClusterFile, plan: &mut Plan, sources: &Sources) {
    let overrule = |options: &[&str], reason: &str| {
        for option in options.iter().filter(|option| sources.has(option)) {
            warn(&format!("--{option} has no effect, because the cluster file {reason}"));
        }
    };
    plan.cluster = Some(file.clone());
    if let Some(nodes) = file.nodes() {
        overrule(&["node-count", "node", "nodes", "nodes-file"], "names its hosts");
        plan.nodes = nodes;
    }
    if let Some(workload) = file.workload() {
        overrule(&["workload", "workload-file"], "has a [test]");
        (plan.workload, plan.workload_file) = (workload.to_owned(), None);
        apply_test_defaults(plan, sources);
    }
    // `reset` and `slow` can also act on the test or a client alone.
    let needs_server = |fault: &str| {
        NODE_FAULTS.contains(&fault)
            || (LINK_FAULTS.contains(&fault) && !matches!(fault, "reset" | "slow"))
    };
    for fault in plan.nemesis.extract_if(.., |it| needs_server(it) && file.spares_servers(it)) {
        if sources.has("nemesis") {
            warn(&format!("--nemesis {fault} has no effect, because no host's `faults` allows it"));
        }
    }
}

/// An execution of a test costs far more than a request, so a run has few, and frequent faults.
fn apply_test_defaults(plan: &mut Plan, sources: &Sources) {
    if !sources.has("time-limit") {
        plan.time_limit = Duration::from_secs(5);
    }
    if !sources.has("rate") {
        plan.rate_hz = 1.0;
    }
    if !sources.has("latency") {
        plan.latency.mean_ms = 2.0;
    }
    if !sources.has("nemesis-interval") {
        plan.nemesis_interval = Duration::from_millis(500);
    }
    if !sources.has("nemesis") && plan.nemesis_script.is_none() {
        plan.nemesis = TEST_FAULTS.map(str::to_owned).into();
    }
}
