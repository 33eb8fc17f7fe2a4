use std::cell::Cell;

use super::*;
use crate::node_core::{CoreOptions, Input, NodeCore};
use crate::outputs::Outputs;
use crate::testing::{Cluster, Harness};
use crate::{Node, Random, Router, RpcError, Time, messages};

messages! {
    "look" struct Look { value: u64 } => "look_ok" struct LookOk {};
}

struct Watcher {
    looks: Cell<u64>,
}

impl Watcher {
    fn router(_: Node) -> Router<Self> {
        Router::new(Self { looks: Cell::new(0) }).on(Self::look)
    }

    async fn look(&self, request: Look) -> Result<LookOk, RpcError> {
        self.looks.set(self.looks.get() + 1);
        crate::assert_sometimes!(request.value > 5, "a large value is seen");
        crate::assert_always!(request.value < 10, "values are small", &request);
        if request.value == 11 {
            crate::assert_unreachable!("eleven comes");
        }
        if request.value == 12 {
            crate::assert_reachable!("twelve comes");
        }
        Ok(LookOk {})
    }
}

fn step(core: &mut NodeCore, body: &str) -> Vec<Assertion> {
    let body = serde_json::from_str(body).expect("it is JSON");
    core.step(Time::ZERO, Input::Message { src: "c1", dest: "n1", body }, &mut Outputs::new());
    core.take_assertions()
}

const INIT: &str = r#"{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}"#;

fn watcher() -> NodeCore {
    NodeCore::new(CoreOptions::new(Random::derive(0, "n1")), Watcher::router)
}

fn look(core: &mut NodeCore, value: u64) -> Vec<String> {
    let reports = step(core, &format!(r#"{{"type":"look","msg_id":2,"value":{value}}}"#));
    reports
        .iter()
        .map(|assertion| format!("{} {}", assertion.message, assertion.condition))
        .collect()
}

#[test]
fn a_node_declares_its_assertions_and_reports_each_value_once() {
    let mut core = watcher();
    let listed = step(&mut core, INIT);
    let find = |message| {
        let found = listed.iter().find(|assertion| assertion.message == message);
        found.unwrap_or_else(|| panic!("{message:?} is not among {listed:?}"))
    };
    assert!(
        !find("twelve comes").hit
            && find("twelve comes").must_hit
            && !find("eleven comes").must_hit
    );
    let place = &find("values are small").location;
    assert!(place.file.ends_with("assertions/tests.rs") && place.begin_line > 20, "{place:?}");
    assert!(place.function.contains("Watcher::look"), "{place:?}");

    assert_eq!(look(&mut core, 1), ["a large value is seen false", "values are small true"]);
    assert_eq!(look(&mut core, 2), [""; 0]);
    assert_eq!(
        look(&mut core, 11),
        ["a large value is seen true", "values are small false", "eleven comes false"]
    );
    assert_eq!(look(&mut core, 12), ["twelve comes true"]);
    // Each node tracks its reports separately.
    let mut other = watcher();
    step(&mut other, INIT);
    assert_eq!(look(&mut other, 2), ["a large value is seen false", "values are small true"]);
}

#[test]
fn only_the_assertions_of_the_servers_crate_are_listed() {
    let listed = |server: &str| {
        let mut reports = Reports::default();
        reports.swap();
        report_catalog_of(server);
        reports.swap();
        reports.take().len()
    };
    assert!(
        listed("glomers_node::Anything") > 0
            && listed("other::Wrapper<glomers_node::Anything>") > 0
    );
    assert_eq!((listed("()"), listed("node::Server"), listed("u64")), (0, 0, 0));
}

#[test]
fn the_format_is_that_of_the_sdks() {
    let mut core = watcher();
    step(&mut core, INIT);
    let reports = step(&mut core, r#"{"type":"look","msg_id":2,"value":70}"#);
    let violated =
        reports.iter().find(|assertion| assertion.is_violated()).expect("70 is not small");
    let mut json = serde_json::to_value(violated).expect("it is JSON");
    for (key, expected) in
        [("begin_line", true), ("begin_column", true), ("file", false), ("function", false)]
    {
        let value = json["location"].as_object_mut().expect("a place").remove(key).expect(key);
        assert_eq!(value.is_number(), expected, "{key}: {value}");
    }
    let expected = serde_json::json!({
        "hit": true, "must_hit": true, "assert_type": "always", "display_type": "Always",
        "condition": false,
        "message": "values are small", "id": "values are small", "details": {"value": 70},
        "location": {"class": "glomers_node::assertions::tests"},
    });
    assert_eq!(json, expected);
}

#[test]
#[should_panic(expected = "n1: \"values are small\" was false at ")]
fn a_violation_fails_a_test_with_a_node_fed_by_hand() {
    let mut harness = Harness::new("n1", &["n1"], Watcher::router);
    harness.send_line(r#"{"src":"c1","dest":"n1","body":{"type":"look","msg_id":1,"value":10}}"#);
}

#[test]
#[should_panic(expected = "n2: \"values are small\" was false at ")]
fn a_violation_fails_a_test_with_a_cluster() {
    let mut cluster = Cluster::new(&["n1", "n2"], Watcher::router);
    let _ = cluster.call("n2", Look { value: 10 });
}

/// A node that asserts that all nodes look at the same value, and shows the last one.
fn agreeing(node: Node) -> Router<Node> {
    async fn look(node: &Node, request: Look) -> Result<LookOk, RpcError> {
        crate::assert_same!("key", request.value, "one value");
        node.show(&crate::json!({"value": 0}));
        node.show(&crate::json!({"value": request.value}));
        Ok(LookOk {})
    }
    Router::new(node).on(look)
}

#[test]
#[should_panic(expected = r#"key "key", n1 reported 1 at 0.000 s, but n2 reported 2 at 1.000 s"#)]
fn a_cluster_compares_values_across_nodes_and_restarts() {
    let mut cluster = Cluster::new(&["n1", "n2"], agreeing);
    for node in ["n1", "n2"] {
        cluster.call(node, Look { value: 1 }).expect("it replies");
    }
    cluster.restart("n2", agreeing);
    cluster.advance(std::time::Duration::from_secs(1));
    let _ = cluster.call("n2", Look { value: 2 });
}

#[test]
#[should_panic(expected = r#"Node n1 violated "one value""#)]
fn a_harness_compares_the_values_of_its_node() {
    let mut harness = Harness::new("n1", &["n1"], agreeing);
    for value in [1, 2] {
        let _ = harness.ask(&Look { value });
    }
}

#[test]
fn only_the_last_state_of_a_step_is_reported_and_only_if_it_changed() {
    let options = CoreOptions::new(Random::derive(0, "test"));
    let mut core = NodeCore::started(options, "n1".into(), Vec::new(), agreeing);
    let states = [3, 3, 4].map(|value| {
        let body = format!(r#"{{"type":"look","msg_id":1,"value":{value}}}"#);
        let body = serde_json::from_str(&body).expect("it is JSON");
        core.step(Time::ZERO, Input::Message { src: "c1", dest: "n1", body }, &mut Outputs::new());
        let states = core.take_reports().into_iter().filter_map(|report| match report {
            Report::State(state) => Some(state.get().to_owned()),
            _ => None,
        });
        states.collect::<String>()
    });
    assert_eq!(states, [r#"{"value":3}"#, "", r#"{"value":4}"#]);
}
