//! Following values through messages, and mistakes in the values themselves.

use super::*;

/// Broadcasts 0 to 4 at n0, which sends each to n1 in the payload that `encode` returns.
fn broadcasts(encode: impl Fn(u64) -> Json) -> Script {
    let mut script = Script::new();
    for value in 0..5 {
        script.call("n0", json!({"type": "broadcast", "message": value}), json!({}));
        let mut body = encode(value);
        body["type"] = "gossip".into();
        script.pass("n0", "n1", &body);
    }
    script.call("n1", json!({"type": "read"}), json!({"messages": [0, 1, 2, 3, 4]}));
    script
}

/// How many messages provably carry value 1.
fn carriers_of_1(script: &Script) -> usize {
    Trail::of_value(script.records.clone(), &1.into())
        .claims()
        .iter()
        .filter(|claim| matches!(claim, Claim::Carries { .. }))
        .count()
}

#[test]
fn a_value_is_followed_under_any_name_and_a_counter_is_not_mistaken_for_it() {
    assert_eq!(carriers_of_1(&broadcasts(|value| json!({"seq": value}))), 1);
    assert_eq!(carriers_of_1(&broadcasts(|value| json!({"value": 1, "all": [value]}))), 1);
    assert_eq!(carriers_of_1(&broadcasts(|value| json!({"pair": [1, value]}))), 1);
    assert_eq!(carriers_of_1(&broadcasts(|value| json!({"set": {value.to_string(): true}}))), 1);
}

#[test]
fn a_value_that_arrives_invisibly_proves_the_encoding_opaque() {
    assert_eq!(carriers_of_1(&broadcasts(|value| json!({"data": format!("#{value}")}))), 0);
    let mixed = |value| if value < 4 { json!({"all": [value]}) } else { json!({"data": "NA=="}) };
    assert_eq!(carriers_of_1(&broadcasts(mixed)), 0);
}

#[test]
fn a_value_that_no_message_contains() {
    let trail = Trail::of_value(broadcasts(|_| json!({})).records, &10.into());
    assert_eq!((&trail.steps[..], trail.evidence()), (&[][..], &[EvidenceKind::NotFound][..]));
}

#[test]
fn a_missing_value_is_not_said_to_be_unsent_if_an_unreadable_message_may_have_it() {
    let cause = |payload: Json| {
        let mut script = broadcasts(|value| json!({"all": [value]}));
        let write = script.call("n0", json!({"type": "broadcast", "message": 77}), json!({}));
        script.pass("n0", "n1", &json!({"type": "sync", "data": payload}));
        let read = script.call("n1", json!({"type": "read"}), json!({"messages": [0, 1, 2, 3, 4]}));
        script.explain(&Finding::of("lost", "", [write, read]).about(&77.into())).cause_kind()
    };
    assert_eq!((cause(json!([])), cause(json!("Nzc="))), (Some(EvidenceKind::NotForwarded), None));
}

#[test]
fn a_node_that_receives_messages_and_returns_nothing_from_them() {
    let mut script = Script::new();
    let write = script.call("n0", json!({"type": "broadcast", "message": 77}), json!({}));
    script.pass("n0", "n1", &json!({"type": "gossip", "values": [77]}));
    let read = script.call("n1", json!({"type": "read"}), json!({"messages": []}));
    let trail = script.explain(&Finding::of("lost", "", [write, read]).about(&77.into()));
    assert_eq!(trail.cause_kind(), Some(EvidenceKind::NeverLearned));
}

#[test]
fn a_value_that_is_overtaken_by_the_next_one() {
    let cause = |is_overtaken: bool| {
        let mut script = Script::new();
        let entry =
            |kind: &str, key: &str, value: u64| json!({"type": kind, "key": key, "value": value});
        let copies = [("x", 70), ("x", 80), ("y", 70)].map(|(key, value)| {
            script.call("n0", entry("write", key, value), json!({}));
            script.send("n0", "n1", &entry("copy", key, value))
        });
        for index in if is_overtaken { [1, 0, 2] } else { [0, 1, 2] } {
            script.deliver(copies[index]);
        }
        let read = script.call("n1", json!({"type": "read", "key": "x"}), json!({"value": 70}));
        let trail = script.explain(&Finding::of("not-linearizable", "", [read]));
        let y = copies[2];
        let is_of_y =
            |claim: &Claim| matches!(claim, Claim::Carries { message, .. } if *message == y);
        assert!(!trail.claims().iter().any(is_of_y), "a value is not found under another key");
        trail.cause_kind()
    };
    assert_eq!((cause(true), cause(false)), (Some(EvidenceKind::Reordered), None));
}

#[test]
fn a_read_that_returns_a_value_is_not_said_to_lack_it() {
    let mut script = Script::new();
    script.call("n0", json!({"type": "write", "key": 0, "value": 7}), json!({}));
    let read = script.call("n1", json!({"type": "read", "key": 0}), json!({"value": 7}));
    assert_eq!(script.cause("not-linearizable", &[read]), None);
}

fn send(value: u64) -> Json {
    json!({"type": "send", "key": "9", "msg": value})
}

#[test]
fn a_request_that_is_forwarded_twice() {
    let mut script = Script::new();
    let write = script.invoke("n1", send(6));
    for _ in 0..2 {
        script.pass("n1", "n2", &json!({"type": "append", "key": "9", "msg": 6}));
    }
    script.reply(write, json!({"offset": 1}));
    let trail = script.explain(&about_key("duplicate", &[], "9", &[6]));
    assert_eq!(trail.cause_kind(), Some(EvidenceKind::DuplicateDelivery));
}

#[test]
fn two_updates_that_overlap_at_one_node() {
    let cause = |overlaps: bool| {
        let mut script = Script::new();
        let first = script.invoke("n0", send(12));
        let second = overlaps.then(|| script.invoke("n0", send(13)));
        script.reply(first, json!({"offset": 4}));
        let second = second.unwrap_or_else(|| script.invoke("n0", send(13)));
        script.reply(second, json!({"offset": 4}));
        script
            .explain(&about_key("inconsistent-offsets", &[first, second], "9", &[12, 13]))
            .cause_kind()
    };
    assert_eq!((cause(true), cause(false)), (Some(EvidenceKind::ConcurrentUpdates), None));
}

#[test]
fn polls_that_disagree_with_sends_in_one_way() {
    let cause = |records: Json| {
        let mut script = Script::new();
        script.call("n0", send(12), json!({"offset": 1}));
        script.call("n0", send(13), json!({"offset": 2}));
        let poll = script.call(
            "n0",
            json!({"type": "poll", "offsets": {}}),
            json!({"msgs": {"9": records}}),
        );
        script.cause("inconsistent-offsets", &[poll])
    };
    assert_eq!(cause(json!([[0, 12], [1, 13]])), Some(EvidenceKind::ShiftedOffsets));
    assert_eq!(cause(json!([[12, 1], [13, 2]])), Some(EvidenceKind::ShiftedOffsets));
    assert_eq!(cause(json!([[1, 12], [1, 13]])), None);
}

#[test]
fn polls_that_start_after_the_requested_offset() {
    let cause = |offset: u64| {
        let mut script = Script::new();
        script.call("n0", send(12), json!({"offset": 0}));
        script.call("n0", send(13), json!({"offset": 1}));
        for offset in [0, offset] {
            let request = json!({"type": "poll", "offsets": {"9": offset}});
            script.call("n0", request, json!({"msgs": {"9": [[1, 13]]}}));
        }
        script.explain(&about_key("lost-write", &[], "9", &[12])).cause_kind()
    };
    assert_eq!((cause(0), cause(1)), (Some(EvidenceKind::ExclusivePoll), None));
}

#[test]
fn a_long_reply_is_quoted_from_the_key_that_matters() {
    let mut script = Script::new();
    let logs: serde_json::Map<String, Json> =
        (10..40).map(|key| (key.to_string(), json!([[0, key]]))).collect();
    let poll = script.call("n0", json!({"type": "poll", "offsets": {}}), json!({"msgs": logs}));
    let trail = script.explain(&about_key("poll-skip", &[poll], "35", &[35]));
    assert!(trail.steps[1].text.contains(r#"…"35":[[0,35]]"#), "{trail}");
}

#[test]
fn zero_is_blamed_only_if_no_read_reports_a_missing_key() {
    let cause = |other: Json| {
        let mut script = Script::new();
        let txn = |key: u64, value: Json| json!({"type": "txn", "txn": [["r", key, value]]});
        let read = script.call("n0", txn(8, Json::Null), txn(8, json!(0)));
        script.call("n0", txn(9, Json::Null), txn(9, other));
        script.cause("unwritten-read", &[read])
    };
    assert_eq!((cause(json!(0)), cause(Json::Null)), (Some(EvidenceKind::ZeroValue), None));
}

#[test]
fn a_list_that_begins_with_zeros_is_not_blamed_on_duplicate_delivery() {
    let cause = |list: Json| {
        let mut script = Script::new();
        let read = script.call("n0", json!({"type": "read"}), json!({"messages": list}));
        script.explain(&Finding::of("duplicated", "", [read]).about(&0.into())).cause_kind()
    };
    assert_eq!(cause(json!([0, 0, 0, 0, 1, 2])), Some(EvidenceKind::ZeroPadding));
    assert_eq!(cause(json!([0, 0, 1, 1, 2, 2])), None);
}

#[test]
fn ids_that_are_generated_twice() {
    let explain = |id: Json, node: &str, between: fn(&mut Script)| {
        let mut script = Script::new();
        script.call("n0", json!({"type": "generate"}), json!({"id": id}));
        between(&mut script);
        script.call(node, json!({"type": "generate"}), json!({"id": id}));
        let trail =
            Trail::of_value(script.records, &Value::from_json(&id.to_string()).expect("JSON"));
        assert_eq!(trail.cause_kind(), Some(EvidenceKind::DuplicateId));
        format!("{}\n  {}\n", trail.conclusions[0], trail.hint().expect("there is a hint"))
    };
    let sentences = [
        explain(json!("12-5"), "n2", |_| {}),
        explain(json!("n0-1"), "n0", |script| script.restart("n0")),
        explain(json!(1_u64 << 53), "n0", |_| {}),
        explain(json!("n0-1"), "n0", |_| {}),
        explain(json!("n0-1"), "n0", |script| script.wait(2_000)),
    ];
    insta::assert_snapshot!(sentences.concat());
}

#[test]
fn only_the_violating_poll_is_explained() {
    let mut script = Script::new();
    let send = json!({"type": "send", "key": "k", "msg": 7});
    let send = script.call("n1", send, json!({"offset": 1}));
    let poll = |script: &mut Script, from: u64, record: Json| {
        let request = json!({"type": "poll", "offsets": {"k": from}});
        script.call("n0", request, json!({"msgs": {"k": [record]}}))
    };
    let correct = poll(&mut script, 0, json!([0, 6]));
    script.pass("n1", "n0", &json!({"type": "news"}));
    let skipping = poll(&mut script, 1, json!([2, 8]));
    let cause = |violating| {
        let finding = about_key("poll-skip", &[send, skipping, correct], "k", &[7]);
        script.explain(&Finding { violating: vec![violating], ..finding }).cause_kind()
    };
    assert_eq!((cause(skipping), cause(correct)), (None, Some(EvidenceKind::Unreachable)));
}

#[test]
fn a_poll_does_not_miss_a_value_before_its_offset() {
    let cause = |from: u64| {
        let mut script = Script::new();
        let send = json!({"type": "send", "key": "k", "msg": 7});
        let send = script.call("n1", send, json!({"offset": 1}));
        let poll = json!({"type": "poll", "offsets": {"k": from}});
        let poll = script.call("n0", poll, json!({"msgs": {"k": [[from, 8], [5, 9]]}}));
        script.explain(&about_key("poll-skip", &[send, poll], "k", &[7])).cause_kind()
    };
    assert_eq!((cause(0), cause(2)), (Some(EvidenceKind::Unreachable), None));
}
