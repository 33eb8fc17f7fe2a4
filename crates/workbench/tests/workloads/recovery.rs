//! Nodes that fail for good, and nodes that are only slow.

use std::cell::Cell;
use std::future::pending;
use std::time::Duration;

use glomers_check::Validity;
use glomers_node::{ErrorCode, Node, Router, RpcError, Time, messages};
use glomers_workbench::{Outcome, Simulation};

use super::kinds;

messages! {
    "echo" struct Echo { echo: String } => "echo_ok" struct EchoOk { echo: String };
    "add" struct Add { delta: i64 } => "add_ok" struct AddOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { value: i64 };
}

/// What a node does with each request from some time on.
#[derive(Clone, Copy)]
enum Symptom {
    Hangs,
    Fails(ErrorCode),
    /// Replies after the client's timeout of five seconds.
    IsSlow,
}

struct Server {
    node: Node,
    /// The symptom, and the second at which it starts.
    illness: Option<(Symptom, u64)>,
    total: &'static Cell<i64>,
}

impl Server {
    async fn suffer(&self) -> Result<(), RpcError> {
        let has_started = |second| self.node.now() >= Time::ZERO + Duration::from_secs(second);
        match self.illness.filter(|(_, second)| has_started(*second)) {
            None => {}
            Some((Symptom::Hangs, _)) => pending::<()>().await,
            Some((Symptom::Fails(code), _)) => return Err(RpcError::new(code, "no quorum")),
            Some((Symptom::IsSlow, _)) => self.node.sleep(Duration::from_secs(6)).await,
        }
        Ok(())
    }

    async fn echo(&self, Echo { echo }: Echo) -> Result<EchoOk, RpcError> {
        self.suffer().await.map(|()| EchoOk { echo })
    }

    async fn add(&self, Add { delta }: Add) -> Result<AddOk, RpcError> {
        self.suffer().await?;
        self.total.set(self.total.get() + delta);
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        self.suffer().await.map(|()| ReadOk { value: self.total.get() })
    }
}

/// Runs two nodes for 20 seconds, of which those in `sick` develop a symptom.
fn run(simulation: Simulation, sick: &'static [&str], illness: (Symptom, u64)) -> Outcome {
    let total: &'static Cell<i64> = Box::leak(Box::default());
    let simulation = simulation.node_count(2).rate_hz(20.0).time_limit(Duration::from_secs(20));
    simulation.run(move |node| {
        let illness = sick.contains(&node.id().as_str()).then_some(illness);
        Router::new(Server { node, illness, total })
            .on(Server::echo)
            .on(Server::add)
            .on(Server::read)
    })
}

fn partitioned(workload: &str) -> Simulation {
    Simulation::new(workload).nemesis_script("at 2s for 2s cut n0 from n1")
}

const BOTH: &[&str] = &["n0", "n1"];

#[test]
fn nodes_that_fail_for_good_after_a_fault_are_invalid() {
    let unavailable = Symptom::Fails(ErrorCode::TEMPORARILY_UNAVAILABLE);
    let outcomes = [
        run(partitioned("echo"), BOTH, (Symptom::Hangs, 3)),
        run(partitioned("echo"), BOTH, (unavailable, 3)),
        run(partitioned("echo"), BOTH, (Symptom::Fails(ErrorCode::TIMEOUT), 3)),
        run(partitioned("g-counter"), BOTH, (Symptom::Hangs, 3)),
        run(partitioned("g-counter"), &["n1"], (Symptom::Hangs, 3)),
        run(Simulation::new("echo"), &["n1"], (Symptom::Hangs, 3)),
    ];
    for outcome in &outcomes {
        assert_eq!(kinds(outcome), ["recovery"], "{}", outcome.sentence);
    }
    let blamed = outcomes.each_ref().map(|outcome| outcome.headline.as_ref()?.node.as_deref());
    assert_eq!(blamed, [None, None, None, None, Some("n1"), Some("n1")]);
    let sentences = outcomes.map(|outcome| outcome.sentence).join("\n");
    insta::assert_snapshot!(sentences.replace(|next: char| next.is_ascii_digit(), "#"));
}

#[test]
fn refusals_prove_nothing_unless_every_node_was_asked() {
    let illness = (Symptom::Fails(ErrorCode::TEMPORARILY_UNAVAILABLE), 3);
    let replay = run(partitioned("echo"), &[], illness).replay.to_string();
    let to_both = replay.replacen("plan {", r#"plan {"liveness":{"secs":10,"nanos":0},"#, 1);
    let to_n0: Vec<&str> = to_both.lines().filter(|line| !line.contains(" client 1 ")).collect();
    let verdicts = [&to_n0.join("\n"), &to_both]
        .map(|replay| run(Simulation::replay(replay), BOTH, illness).validity);
    assert_eq!(verdicts, [Validity::Unknown, Validity::Invalid]);
}

#[test]
fn slow_nodes_and_late_failures_prove_nothing() {
    let slow = run(partitioned("g-counter"), &["n1"], (Symptom::IsSlow, 3));
    let only_final_reads = run(Simulation::new("g-counter"), BOTH, (Symptom::Hangs, 25));
    for outcome in [slow, only_final_reads] {
        assert_eq!(outcome.validity, Validity::Unknown, "{}", outcome.sentence);
        assert_eq!(outcome.headline.and_then(|it| it.kind).as_deref(), Some("no-final-read"));
    }
    run(partitioned("echo"), BOTH, (Symptom::Hangs, 19)).assert_valid();
    run(partitioned("echo"), &[], (Symptom::Hangs, 0)).assert_valid();
}

/// The verdict on three nodes that all develop a symptom at 21 s. The probe is said to have seen
/// them serve without n1, but not without the `indispensable` ones. The run ends at 40 s.
fn without_n1(script: &str, indispensable: &str, symptom: Symptom) -> Vec<String> {
    let simulation = Simulation::new("echo").node_count(3).nemesis_script(script).rate_hz(20.0);
    let run = |simulation: Simulation, illness| {
        let total: &'static Cell<i64> = Box::leak(Box::default());
        simulation.run(move |node| Router::new(Server { node, illness, total }).on(Server::echo))
    };
    let illness = Some((symptom, 21));
    let replay = run(simulation.time_limit(Duration::from_secs(40)), illness).replay.to_string();
    let plan = format!(
        r#"plan {{"redundancy":{{"nodes":["n0","n1","n2"],"dispensable":["n1"],
        "indispensable":[{indispensable}],"timeout":{{"secs":10,"nanos":0}}}},"#
    );
    let replay = replay.replacen("plan {", &plan.replace('\n', ""), 1);
    kinds(&run(Simulation::replay(&replay), illness)).iter().map(ToString::to_string).collect()
}

#[test]
fn redundancy_is_lost_only_if_nothing_else_explains_an_outage() {
    const CUT: &str = "at 20s for 20s cut n1 from n0, n2";
    assert_eq!(without_n1(CUT, "", Symptom::Hangs), ["lost-redundancy"]);
    for (excuse, script, indispensable, symptom) in [
        ("slow writes", CUT, "", Symptom::IsSlow),
        ("n1 may have replaced the primary", CUT, r#""n0""#, Symptom::Hangs),
        ("another node", "at 20s for 20s cut n2 from n0, n1", "", Symptom::Hangs),
        ("a short absence", "at 32s for 8s cut n1 from n0, n2", "", Symptom::Hangs),
        ("a recent fault", &format!("at 14s for 1s pause n0; {CUT}"), "", Symptom::Hangs),
        ("a second fault", &format!("{CUT}; at 22s for 18s pause n0"), "", Symptom::Hangs),
    ] {
        assert!(without_n1(script, indispensable, symptom).is_empty(), "{excuse}");
    }
}

#[test]
fn a_run_without_operations_is_not_valid() {
    let outcome = Simulation::new("echo").rate_hz(0.0).run(|_| Router::new(()));
    assert_eq!(outcome.validity, Validity::Unknown);
}
