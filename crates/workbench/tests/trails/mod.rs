//! Simulated nodes with one known mistake each. Every test checks the kind of the cause, and that
//! no claim becomes false if the nodes encode their messages; snapshots hold the wording.
//!
//! - `sets`, `registers`, `counters`, `logs`, `transactions`: mistakes in each kind of data.
//! - `requests`: requests that fail or never complete.
//! - `late`: a late message, from the random fault to its step in the trail.
//! - `limits`: nodes that send too many messages, or too slowly.
//! - `encodings`: the property that guards all of them.
//!
//! Mistakes that the node library prevents, such as a reply to the wrong client, are tested on
//! hand-written journals in the `diagnosis` module.

mod counters;
mod encodings;
mod late;
mod limits;
mod logs;
mod registers;
mod requests;
mod sets;
mod transactions;

use std::time::Duration;

use glomers_check::Validity;
use glomers_diagnosis::EvidenceKind;
use glomers_node::{Node, Router};
use glomers_plan::{Plan, numbered_nodes};
use glomers_workbench::{Outcome, Simulation};

/// Runs these operations and faults on three nodes.
fn run<S: 'static>(
    workload: &str,
    script: &str,
    start: impl Fn(Node) -> Router<S> + 'static,
) -> Outcome {
    run_plan(&plan(workload), script, start)
}

fn plan(workload: &str) -> Plan {
    let mut plan = Plan::new(workload, 1);
    plan.nodes = numbered_nodes(3);
    plan.concurrency = 3;
    plan.time_limit = Duration::from_secs(10);
    plan.recovery = Duration::from_secs(1);
    plan
}

fn run_plan<S: 'static>(
    plan: &Plan,
    script: &str,
    start: impl Fn(Node) -> Router<S> + 'static,
) -> Outcome {
    let json = serde_json::to_string(plan).expect("a plan is JSON");
    Simulation::replay(&format!("plan {json}\n{script}")).run(start)
}

/// Checks the cause of an invalid run and the encoding property, and returns the trail as text.
#[track_caller]
fn explained(outcome: &Outcome, cause: impl Into<Option<EvidenceKind>>) -> String {
    assert_eq!(outcome.validity, Validity::Invalid, "{}", outcome.sentence);
    let trail = outcome.trail().expect("the finding names something");
    assert_eq!(trail.cause_kind(), cause.into(), "{}\n{trail}", outcome.sentence);
    encodings::assert_no_false_claim(
        &outcome.journal,
        outcome.headline.as_ref().expect("a headline"),
    );
    let key_steps = trail.key_steps(6).into_iter().map(|step| {
        let route = step.route().map(|route| format!("{route}  ")).unwrap_or_default();
        format!("  {route}{}\n", step.summary())
    });
    format!("{trail}\nKey steps:\n{}", key_steps.collect::<String>())
}
