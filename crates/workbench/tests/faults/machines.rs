//! Faults of clocks, disks and single messages, with nodes inside the process.

use std::time::{Duration, SystemTime};

use glomers_check::{Mode, Operation, OperationKind};
use glomers_node::{ErrorCode, Node, Router, RpcError, messages};
use glomers_plan::{Date, FaultScript, Plan, numbered_nodes};
use glomers_run::cluster::Hosting;
use glomers_run::{CheckedPlan, nemeses};
use glomers_search::executor::{Executor, Job};
use glomers_workbench::Simulation;
use glomers_world::journal::{Entry, JournalReader};
use serde::{Deserialize, Serialize};

use super::{Gossip, simulation};

#[derive(Clone, Serialize, Deserialize)]
struct Generate {}
#[derive(Clone, Serialize, Deserialize)]
struct GenerateOk {
    id: u64,
}
messages! { "generate" Generate => "generate_ok" GenerateOk; }

/// Syncs, and returns the time of day in microseconds as an id.
struct Timestamps(Node);

impl Timestamps {
    fn router(node: Node) -> Router<Self> {
        Router::new(Self(node)).on(Self::generate)
    }

    async fn generate(&self, _: Generate) -> Result<GenerateOk, RpcError> {
        self.0
            .storage()
            .sync()
            .map_err(|_| RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, "no disk"))?;
        let time = self.0.system_time().duration_since(SystemTime::UNIX_EPOCH);
        Ok(GenerateOk { id: time.expect("it is after 1970").as_micros() as u64 })
    }
}

fn timestamps(script: &str) -> Vec<Operation> {
    let simulation = Simulation::new("unique-ids").node_count(1).concurrency(1).rate_hz(20.0);
    simulation
        .time_limit(Duration::from_secs(4))
        .nemesis_script(script)
        .run(Timestamps::router)
        .history
}

/// The successive offsets of a clock from its first one, judging by the ids that it generated.
pub(super) fn clock_offsets_s(history: &[Operation]) -> Vec<i64> {
    let successes = history.iter().filter(|operation| operation.kind == OperationKind::Ok);
    let offset_us =
        |it: &Operation| it.value.as_int().expect("an id") - i128::from(it.time_ns / 1000);
    let offsets_us: Vec<i128> = successes.map(offset_us).collect();
    let in_seconds = |offset_us: &i128| ((offset_us - offsets_us[0]) as f64 / 1e6).round() as i64;
    let mut offsets_s: Vec<i64> = offsets_us.iter().map(in_seconds).collect();
    offsets_s.dedup();
    offsets_s
}

/// The day of the first id, counted from 1970.
pub(super) fn first_day(history: &[Operation]) -> u64 {
    let first = history.iter().find(|operation| operation.is_ok()).expect("an id was generated");
    first.value.as_int().expect("an id") as u64 / 86_400_000_000
}

#[test]
fn a_clock_starts_on_the_date_of_the_plan_and_returns_to_it_after_a_skew() {
    let date: Date = "2040-03-01".parse().expect("a date");
    let plan = Plan {
        nodes: numbered_nodes(1),
        time_limit: Duration::from_secs(4),
        nemesis_script: Some(FaultScript::from_text("at 2s for 1s skew n0 by +1h")),
        rate_hz: 20.0,
        date: Some(date),
        ..Plan::new("unique-ids", 1)
    };
    let (plan, nodes) = (CheckedPlan::new(plan), || Hosting::in_process(Timestamps::router));
    let executor = Executor::new(&nodes, Mode::Strict);
    let run = executor.run(Job::new(&plan.expect("it is valid")).with_history()).expect("it runs");
    assert_eq!(first_day(&run.history), date.unix_time().as_secs() / 86_400);
    assert_eq!(clock_offsets_s(&run.history), [0, 3600, 0]);
}

#[test]
fn the_skews_of_a_clock_add_up_and_end() {
    let history = timestamps("at 500ms for 2s skew n0 by +1h; at 1.5s for 2s skew n0 by -10s");
    assert_eq!(clock_offsets_s(&history), [0, 3600, 3590, -10, 0]);
}

#[test]
fn syncs_fail_from_a_trigger_until_the_fault_ends() {
    let history = timestamps("when n0 syncs 3 times for 1s fail syncs on n0");
    let completions = history.iter().filter(|it| it.is_client() && !it.is_invoke());
    let kinds: Vec<OperationKind> = completions.map(|operation| operation.kind).collect();
    assert_eq!(kinds.iter().position(|kind| *kind == OperationKind::Fail), Some(3));
    assert_eq!(kinds.last(), Some(&OperationKind::Ok));
}

#[test]
fn random_clock_and_disk_faults_replay_from_their_script_and_history() {
    let faults = ["clock", "sync-failure"];
    let random = simulation(&faults, 1).run(Gossip::router);
    assert!(
        random.faults.contains(" by -") && random.faults.contains(" by +"),
        "{}",
        random.faults
    );
    let scripted = simulation(&[], 1).nemesis_script(&random.faults).run(Gossip::router);
    assert_eq!(scripted.faults, random.faults);
    let plan = CheckedPlan::new(Plan { nodes: numbered_nodes(5), ..Plan::new("echo", 1) });
    let recovered = nemeses::script::of_history(&plan.expect("a valid plan"), &random.history);
    assert_eq!(recovered.to_string(), random.faults);
}

#[test]
fn a_script_can_lose_exactly_one_message() {
    let outcome =
        simulation(&[], 1).nemesis_script("at 0s lose message 3 from n1 to n0").run(Gossip::router);
    let (mut sent, mut dropped) = (Vec::new(), Vec::new());
    for record in JournalReader::new(&outcome.journal[..]) {
        match record.expect("the journal is intact").entry {
            Entry::Sent { message, src, dest, .. } if src == "n1" && dest == "n0" => {
                sent.push(message);
            }
            Entry::Dropped { message, .. } => dropped.push(message),
            _ => {}
        }
    }
    assert_eq!(dropped, [sent[2]]);
}

#[test]
fn a_fault_that_cannot_work_is_refused() {
    let hosting = || Hosting::in_process(Gossip::router);
    for (script, reason) in [
        ("at 1s stall syncs on n1", "needs a program under virtual time"),
        (r#"when n1 logs "ready" kill n1"#, "needs a program under virtual time"),
        ("at 1s reset n1", "needs simulated TCP"),
    ] {
        let plan =
            Plan { nemesis_script: Some(FaultScript::from_text(script)), ..Plan::new("echo", 1) };
        let plan = CheckedPlan::new(plan).expect("the plan is valid");
        let result = Executor::new(&hosting, Mode::Strict).run(Job::new(&plan));
        let error = result.err().expect(script).to_string();
        assert!(error.contains(reason), "{error}");
        assert!(nemeses::check_real_time(&plan).is_err(), "{script}");
    }
}
