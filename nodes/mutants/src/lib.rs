//! The example nodes, each with one realistic bug, to measure how soon a sweep finds it.
//!
//! A bug is a patch beside its node: `nodes/broadcast/mutants/lost-retry.patch`. The build script
//! applies each to a copy of the node's sources, which becomes a module of this crate.
//! `README.md` has the command that sweeps them all.
//!
//! To add a bug, change the node, write a sentence and the output of
//! `git diff --relative=nodes/lin-kv` to a file in its `mutants` folder, and undo the change.

use glomers_node::{Node, Random, Router};
use glomers_workbench::Simulation;
use glomers_workbench::plan::KillStorage;
use glomers_workbench::run::nemeses;
use glomers_workbench::search::sweep::SeedResult;

/// A node, with or without a bug.
pub struct Subject {
    /// The node, which is also the name of its workload.
    pub node: &'static str,
    /// The name of the patch, or `original`.
    pub name: &'static str,
    /// The bug in a sentence.
    pub bug: &'static str,
    /// Runs one seed of the sweep.
    pub run: fn(u64) -> SeedResult,
}

/// Builds a [`Subject`] from a module. Each kind of node has its own constructor.
macro_rules! subject {
    (@start broadcast $module:ident $seed:ident) => {
        |node| $module::BroadcastServer::router(node, $module::Settings::LOW_LATENCY)
    };
    (@start kafka $module:ident $seed:ident) => {
        $module::Broker::router
    };
    (@start lin_kv $module:ident $seed:ident) => {{
        // Small limits make batching and snapshots matter in a short run, and each can hide the
        // other's bugs, so the seed chooses them.
        let mut random = Random::derive($seed, "tuning");
        let mut tuning = $module::raft::Tuning::DEFAULT;
        if random.chance(0.5) {
            tuning.max_entries = 1;
        } else {
            (tuning.snapshot_at, tuning.kept_entries) = (8, 2);
        }
        move |node| $module::LinKvServer::tuned_router(node, tuning)
    }};
    (@start txn_list_append $module:ident $seed:ident) => {
        $module::ListServer::router
    };
    ($kind:ident $module:ident, $node:expr, $name:expr, $bug:expr) => {
        Subject {
            node: $node,
            name: $name,
            bug: $bug,
            run: |seed| run($node, seed, subject!(@start $kind $module seed)),
        }
    };
}

/// The nodes without a patch.
pub const ORIGINALS: &[Subject] = &[
    subject!(broadcast broadcast, "broadcast", "original", ""),
    subject!(kafka kafka, "kafka", "original", ""),
    subject!(lin_kv lin_kv, "lin-kv", "original", ""),
    subject!(txn_list_append txn_list_append, "txn-list-append", "original", ""),
];

include!(concat!(env!("OUT_DIR"), "/mutants.rs"));

/// One seed of a sweep with the adversary and every random fault, in which kills tear writes.
fn run<S: 'static>(
    workload: &str,
    seed: u64,
    start: impl Fn(Node) -> Router<S> + Clone + Send + Sync + 'static,
) -> SeedResult {
    let faults = [nemeses::all(), vec![nemeses::ADVERSARY]].concat();
    let simulation = Simulation::under_stress(workload, &faults).kill_storage(KillStorage::Torn);
    simulation.swarm(seed..seed + 1, start).results()[0].clone()
}
