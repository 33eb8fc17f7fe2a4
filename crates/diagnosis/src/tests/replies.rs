//! Operations without a reply, and nodes that exit.

use glomers_workloads::clients::TIMED_OUT;

use super::*;

fn echo(script: &mut Script, node: &str) -> u64 {
    script.invoke(node, json!({"type": "echo", "echo": "a"}))
}

#[test]
fn a_reply_to_the_wrong_client_or_with_the_wrong_id() {
    let mut trails = String::new();
    for (client, id) in [("c4", json!(0)), ("c0", json!("0")), ("c0", Json::Null)] {
        let mut script = Script::new();
        let index = echo(&mut script, "n0");
        script.pass("n0", client, &json!({"type": "echo_ok", "in_reply_to": id}));
        script.complete(index, OperationKind::Info);
        let trail = script.of_operation(index);
        assert_eq!(trail.cause_kind(), Some(EvidenceKind::MisaddressedReply), "{trail}");
        trails.push_str(&trail.to_string());
    }
    insta::assert_snapshot!(trails);
}

#[test]
fn a_late_reply_and_a_request_to_a_dead_node() {
    let mut script = Script::new();
    let late = echo(&mut script, "n0");
    script.complete(late, OperationKind::Info);
    script.send("n0", "c0", &json!({"type": "echo_ok", "in_reply_to": late}));
    let lost = script.record(Operation::invoke(9, "echo", ()), Some("n1"));
    let message = script.send("c9", "n1", &json!({"type": "echo", "msg_id": 1}));
    script.push(Entry::Dropped { message, reason: DropReason::DeadHost });
    script.complete(lost, OperationKind::Info);
    let trails = [late, lost].map(|index| script.of_operation(index));
    assert!(trails.iter().all(|trail| trail.cause_kind() == Some(EvidenceKind::NoReply)));
    insta::assert_snapshot!(format!("{}{}", trails[0], trails[1]));
    assert_eq!(Trail::of_operation(|| script.records.clone(), 10_000), None);
}

#[test]
fn a_reply_after_the_timeout_is_not_shown_as_the_outcome() {
    for mut reply in [json!({"type": "echo_ok"}), json!({"type": "error", "code": 11})] {
        let mut script = Script::new();
        let index = echo(&mut script, "n0");
        let ended = Operation::invoke(0, "echo", ()).completed(OperationKind::Info, ());
        script.record(ended.with_error(Value::keyword(TIMED_OUT)), None);
        reply["in_reply_to"] = index.into();
        script.pass("n0", "c0", &reply);

        let trail = script.of_operation(index);
        let summary = format!("{:?}", trail.steps[0]);
        assert!(summary.contains("timed out before the reply"), "{summary}");
    }
}

#[test]
fn an_operation_without_a_request_is_not_given_another_one() {
    let mut script = Script::new();
    let silent = script.record(Operation::invoke(9, "assign", ()), Some("n0"));
    script.complete(silent, OperationKind::Ok);
    let other = echo(&mut script, "n0");
    assert_eq!(script.of_operation(silent).steps, []);
    assert_eq!(script.of_operation(other).steps.len(), 1);
}

#[test]
fn a_reply_that_a_follower_does_not_relay() {
    let mut script = Script::new();
    let read = json!({"type": "read", "key": 3});
    let index = script.invoke("n1", read.clone());
    script.rpc("n1", "n0", read, json!({"type": "read_ok", "value": 4}));
    script.complete(index, OperationKind::Info);
    assert_eq!(script.cause("stats", &[index]), Some(EvidenceKind::ReplyNotRelayed));
    assert_eq!(script.cause("G1b", &[index]), None, "a timeout does not explain an anomaly");
}

#[test]
fn an_outage_is_blamed_on_a_follower_only_if_it_never_relays() {
    let cause = |relays_later: bool| {
        let mut script = Script::new();
        let write = json!({"type": "write", "key": 3, "value": 4});
        let refused = script.call("n1", write.clone(), json!({"type": "error", "code": 11}));
        for relays in [false, relays_later] {
            let index = script.invoke("n1", write.clone());
            script.rpc("n1", "n0", write.clone(), json!({"type": "write_ok"}));
            if relays {
                script.reply(index, json!({}));
            } else {
                script.complete(index, OperationKind::Info);
            }
        }
        let mut finding = Finding::of("limit", "", [refused]);
        finding.limit = Some("availability.longest-outage<5".to_owned());
        script.explain(&finding).cause_kind()
    };
    assert_eq!(cause(false), Some(EvidenceKind::ReplyNotRelayed));
    assert_eq!(cause(true), Some(EvidenceKind::NoRecovery));
}

#[test]
fn a_deadlock_is_distinguished_from_a_handler_that_never_replies() {
    let cause = |pause_ms| {
        let mut script = Script::new();
        let first = echo(&mut script, "n0");
        script.pass("n0", "n1", &json!({"type": "copy", "msg_id": 1}));
        script.wait(pause_ms);
        let second = echo(&mut script, "n1");
        script.pass("n1", "n0", &json!({"type": "copy", "msg_id": 1}));
        script.wait(5_000);
        script.complete(first, OperationKind::Info);
        script.complete(second, OperationKind::Info);
        script.explain(&Finding::of("stats", "", [first]))
    };
    assert_eq!(cause(0).cause_kind(), Some(EvidenceKind::WaitCycle));
    assert_eq!(cause(300).evidence(), [EvidenceKind::NoReply]);
    assert!(
        cause(300).conclusions[0].ends_with("the node sent 1 `copy` request to n1 (unanswered).")
    );
}

#[test]
fn a_silent_node_is_described_by_its_most_frequent_messages() {
    let mut script = Script::new();
    let add = script.invoke("n0", json!({"type": "add", "delta": 1}));
    script.pass("n0", "n1", &json!({"type": "ping"}));
    for _ in 0..30 {
        script.cas_sum("n0", "lin-kv", [0, 1], false);
        script.read_sum("n0", "lin-kv", Some(4));
        script.read_sum("n1", "lin-kv", Some(4));
    }
    script.complete(add, OperationKind::Info);
    script.cas_sum("n0", "lin-kv", [0, 1], false);
    let trail = script.explain(&Finding::of("recovery", "", [add]));
    assert_eq!((trail.cause(), trail.evidence()[0]), (None, EvidenceKind::NoReply));
    insta::assert_snapshot!(format!("{}\n{}", trail.conclusions[0], key_steps(&trail).join("\n")));
}

#[test]
fn a_node_that_sends_nothing_may_still_await_an_earlier_reply() {
    let sentence = |is_answered: bool| {
        let mut script = Script::new();
        script.pass("n0", "n1", &json!({"type": "copy", "msg_id": 1}));
        if is_answered {
            script.pass("n1", "n0", &json!({"type": "copy_ok", "in_reply_to": 1}));
        }
        let index = echo(&mut script, "n0");
        script.complete(index, OperationKind::Info);
        script.explain(&Finding::of("stats", "", [index])).conclusions.remove(0)
    };
    assert!(sentence(true).ends_with("the node sent nothing."));
    assert!(sentence(false).ends_with("a `copy` to n1 at 0.005 s, still had no reply."));
}

fn exit_of_n0(mut script: Script, output: &str) -> Option<EvidenceKind> {
    script.push(Entry::ProcessExited { host: "n0".into(), status: "exited with status 1".into() });
    script.explain(&Finding::of("node-exited", output, []).of_node("n0")).cause_kind()
}

#[test]
fn an_exit_on_a_reply_to_a_message_without_an_id() {
    let cause = |output| {
        let mut script = Script::new();
        script.pass("n0", "n1", &json!({"type": "gossip"}));
        script.pass("n1", "n0", &json!({"type": "gossip_ok", "in_reply_to": 0}));
        exit_of_n0(script, output)
    };
    assert_eq!(cause("No handler for gossip_ok"), Some(EvidenceKind::UnexpectedReply));
    assert_eq!(cause("concurrent map writes"), None);
}

#[test]
fn a_dropped_heartbeat_explains_an_exit_only_if_the_output_reports_a_timeout() {
    let cause = |output| {
        let mut script = Script::new();
        for msg_id in 1..=10 {
            script.lose("n0", "n1", &json!({"type": "heartbeat", "msg_id": msg_id}));
            script.wait(98);
        }
        exit_of_n0(script, output)
    };
    assert_eq!(cause("Error: RPC request Timed Out"), Some(EvidenceKind::UncaughtTimeout));
    assert_eq!(cause("panic: index out of range [-1]"), None);
}

#[test]
fn nodes_that_refuse_requests_after_a_fault() {
    let mut script = Script::new();
    script.push(Entry::RuleInstalled { rule: 1, description: "all messages are lost".into() });
    script.push(Entry::RuleRemoved { rule: 1 });
    for term in 0..3 {
        let refusal = json!({"type": "error", "code": 11, "text": "no leader"});
        script.call("n0", json!({"type": "read", "key": 1}), refusal);
        let vote = json!({"type": "vote", "term": term});
        script.rpc("n0", "n1", vote, json!({"type": "vote_ok", "granted": false}));
    }
    let trail = script.explain(&Finding::of("recovery", "", []));
    assert_eq!(trail.cause_kind(), Some(EvidenceKind::NoRecovery));
    insta::assert_snapshot!(trail);
}
