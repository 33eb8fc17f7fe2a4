//! The warnings that accompany the verdict, and how Maelstrom's clients treat errors.

use std::time::Duration;

use glomers_check::{Mode, OperationKind, Validity};
use glomers_node::{ErrorCode, Node, NodeId, Router, RpcError, messages};
use glomers_verdict::WarningKind;
use glomers_workbench::{Outcome, Simulation};
use serde::{Deserialize, Serialize};

use super::{busy, warning_kinds};

#[derive(Clone, Serialize, Deserialize)]
struct Read {}
#[derive(Clone, Serialize, Deserialize)]
struct ReadOk {
    value: u64,
}
#[derive(Clone, Serialize, Deserialize)]
struct Add {
    delta: i64,
}
#[derive(Clone, Serialize, Deserialize)]
struct AddOk {}

messages! {
    "read" Read => "read_ok" ReadOk;
    "add" Add => "add_ok" AddOk;
}

messages! {
    "echo" struct Echo { echo: String } => "echo_ok" struct EchoOk { echo: String };
    "outbid" struct Outbid { ballot: u64 };
}

/// A counter that answers adds with an error of this code.
struct Counter(ErrorCode);

impl Counter {
    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: 0 })
    }

    async fn add(&self, _: Add) -> Result<AddOk, RpcError> {
        assert!(self.0 != ErrorCode::CRASH, "no room for an addition");
        Err(RpcError::new(self.0, "not now"))
    }
}

fn run(code: ErrorCode, mode: Mode) -> Outcome {
    let simulation = busy("g-counter", 1).time_limit(Duration::from_secs(2)).mode(mode);
    simulation.run(move |_| Router::new(Counter(code)).on(Counter::read).on(Counter::add))
}

fn ends_of_adds(outcome: &Outcome) -> Vec<OperationKind> {
    let ends =
        outcome.history.iter().filter(|operation| operation.f == "add" && !operation.is_invoke());
    let mut kinds: Vec<OperationKind> = ends.map(|operation| operation.kind).collect();
    kinds.dedup();
    kinds
}

#[test]
fn maelstroms_counter_clients_treat_a_definite_error_as_an_exception() {
    assert_eq!(
        ends_of_adds(&run(ErrorCode::TEMPORARILY_UNAVAILABLE, Mode::Strict)),
        [OperationKind::Fail]
    );
    let outcome = run(ErrorCode::TEMPORARILY_UNAVAILABLE, Mode::Compat);
    assert_eq!(ends_of_adds(&outcome), [OperationKind::Info]);
    let exceptions = outcome.results.get("exceptions").expect("Maelstrom has that part");
    assert!(exceptions.to_string().contains("clojure.lang.ExceptionInfo"), "{exceptions}");
}

#[test]
fn a_panicking_handler_gets_a_warning_with_its_message() {
    let outcome = run(ErrorCode::CRASH, Mode::Strict);
    assert_eq!(outcome.validity, Validity::Invalid, "no add succeeded");
    let crash = outcome.warnings.iter().find(|warning| warning.kind == WarningKind::Crash);
    let sentence = &crash.expect("the handler panicked").sentence;
    assert!(
        sentence.contains("error 13 (crash)") && sentence.contains("no room for an addition"),
        "{sentence}"
    );
    assert!(
        outcome
            .results
            .get("warnings")
            .expect("there are some")
            .to_string()
            .contains(":kind :crash")
    );
}

#[test]
fn a_partition_of_one_node_gets_a_warning() {
    let simulation =
        busy("g-counter", 2).node_count(1).nemesis(&["partition"], Duration::from_secs(1));
    let outcome = simulation
        .run(|_| Router::new(Counter(ErrorCode::ABORT)).on(Counter::read).on(Counter::add));
    let idle = outcome.warnings.iter().find(|warning| warning.kind == WarningKind::IdleFault);
    assert!(idle.is_some_and(|idle| idle.sentence.contains("affected no node and no link")));
}

#[test]
fn thousands_of_messages_per_operation_get_a_warning_with_their_type_and_senders() {
    let run = |last_ballot: u64| {
        let echo = async |node: &Node, Echo { echo }| {
            node.send(node.peers()[0].clone(), &Outbid { ballot: 0 });
            Ok::<_, RpcError>(EchoOk { echo })
        };
        let outbid = async move |node: &Node, src: NodeId, Outbid { ballot }| {
            if ballot < last_ballot {
                node.sleep(Duration::from_micros(100)).await;
                node.send(src, &Outbid { ballot: ballot + 1 });
            }
        };
        let simulation = Simulation::new("echo").node_count(2).time_limit(Duration::from_secs(1));
        let simulation = simulation.message_limit(100_000);
        simulation.run(move |node| Router::new(node).on(echo).on_notice(outbid))
    };
    assert_eq!(warning_kinds(run(10).assert_valid()), []);
    let outcome = run(3_000);
    assert_eq!(warning_kinds(outcome.assert_valid()), [WarningKind::ManyMessages]);
    for part in ["`outbid`", "n0", "n1"] {
        assert!(outcome.warnings[0].sentence.contains(part), "{:?}", outcome.warnings);
    }
}

#[derive(Clone, Serialize, Deserialize)]
struct Query {}
#[derive(Clone, Serialize, Deserialize)]
struct BareError {}

messages! {
    "generate" Query => "error" BareError;
}

#[test]
fn an_error_without_a_code_is_not_reported_as_a_timeout() {
    let reply = async |(): &(), _: Query| Ok::<_, RpcError>(BareError {});
    let simulation = Simulation::new("unique-ids").time_limit(Duration::from_secs(1));
    let outcome = simulation.run(move |_| Router::new(()).on(reply));
    let completion = outcome.history.last().expect("there are operations");
    assert_eq!(completion.kind, OperationKind::Info);
    assert_eq!(completion.error_name(), Some("missing-code"));
    assert_eq!(warning_kinds(&outcome), [WarningKind::ErrorReply]);
    assert!(outcome.warnings[0].sentence.contains("without a `code`"), "{:?}", outcome.warnings);
}
