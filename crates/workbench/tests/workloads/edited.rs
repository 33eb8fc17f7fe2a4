//! Operations that were written by hand, as in an edited replay.

use std::collections::BTreeSet;

use glomers_node::{Node, RawValue, Router, RpcError, messages};
use glomers_plan::{Plan, WorkloadFile};
use glomers_run::replay::Replay;
use glomers_workbench::Simulation;

const FILE: &str = r#"
name = "accounts"
checker = "register"
operations.read = { request = { type = "get", key = "$key" }, ok = { type = "got", value = "$value" } }
operations.cas = { request = { type = "swap", key = "$key", old = "$from", new = "$to" }, ok = { type = "swapped" } }
"#;

const FUNCTIONS: [&str; 16] = [
    "read",
    "write",
    "cas",
    "delete",
    "add",
    "broadcast",
    "echo",
    "generate",
    "txn",
    "send",
    "poll",
    "assign",
    "subscribe",
    "crash",
    "swap",
    "?",
];

const VALUES: [&str; 18] = [
    "nil",
    "3",
    "\"k\"",
    ":k",
    "[]",
    "[1]",
    "[1 nil]",
    "[1 [2 3]]",
    "[1 2 3]",
    "[\"k\"]",
    "{}",
    "{\"a\" 1}",
    "[[]]",
    "[[:r 1 nil]]",
    "[[:append 1 2] [:r 2 nil]]",
    "[[:w 1 2]]",
    "[[:send \"k\" 1] [:poll]]",
    "[[:send \"k\" 1 2]]",
];

messages! {
    "topology" struct Topology { topology: Box<RawValue> } => "topology_ok" struct TopologyOk {};
}

/// A node that answers all but the set-up of broadcast with an error.
fn refuse(_: Node) -> Router<()> {
    Router::new(()).on(async |(): &(), _: Topology| Ok::<_, RpcError>(TopologyOk {}))
}

/// The replay of a plan with these lines.
fn replay(plan: &Plan, lines: &str) -> String {
    format!("plan {}\n{lines}", serde_json::to_string(plan).expect("a plan is JSON"))
}

#[test]
fn an_operation_is_executed_or_rejected_with_the_valid_forms() {
    let own = Plan { workload_file: Some(WorkloadFile::new(FILE)), ..Plan::new("accounts", 1) };
    let plans = glomers_workloads::names().map(|name| Plan::new(name, 1)).chain([own]);
    for plan in plans {
        let mut accepted = String::new();
        let mut known = BTreeSet::new();
        for (f, value) in FUNCTIONS.iter().flat_map(|f| VALUES.iter().map(move |value| (f, value)))
        {
            let line = format!("at 0s client 0 {f} {value}\n");
            match replay(&plan, &line).parse::<Replay>() {
                Ok(_) => {
                    accepted.push_str(&line);
                    known.insert(*f);
                }
                Err(error) => {
                    let start = format!(
                        "line 2: {} has no operation `{f} {value}`. Write `",
                        plan.workload
                    );
                    assert!(error.to_string().starts_with(&start), "{error}");
                }
            }
        }
        assert!(!known.is_empty() && !known.contains("?"), "{}: {known:?}", plan.workload);
        Simulation::replay(&replay(&plan, &accepted)).run(refuse);
    }
}

#[test]
#[ignore = "full: takes long"]
fn every_generated_operation_can_be_replayed() {
    let settings = [
        ("broadcast", "message-values", "objects"),
        ("g-set", "repeated-adds", "0.5"),
        ("kafka", "max-txn-length", "4"),
        ("kafka", "sub-via", "subscribe"),
        ("lin-kv", "deletes", "0.5"),
    ];
    let plain = glomers_workloads::names().map(|name| (name, None));
    for (name, setting) in
        plain.chain(settings.map(|(name, setting, value)| (name, Some((setting, value)))))
    {
        let simulation = Simulation::new(name).rate_hz(100.0);
        let simulation = match setting {
            Some((setting, value)) => simulation.setting(setting, value),
            None => simulation,
        };
        // Making the replay panics if an operation is refused.
        let replay = simulation.run(refuse).replay;
        let operations = replay.plan().operations.as_ref().map_or(0, Vec::len);
        // Clients that retried without a pause would execute far more.
        assert!((101..10_000).contains(&operations), "{name}: {operations} operations");
        assert_eq!(replay.to_string().parse(), Ok(replay), "{name}");
    }
}
