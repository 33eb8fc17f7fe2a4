//! Counters with a wrong total.

use super::*;

fn add(script: &mut Script, node: &str, delta: i64, work: impl FnOnce(&mut Script)) {
    let index = script.invoke(node, json!({"type": "add", "delta": delta}));
    work(script);
    script.reply(index, json!({}));
}

fn cause_of_read(mut script: Script, node: &str, value: i64) -> Option<EvidenceKind> {
    let read = script.invoke(node, json!({"type": "read"}));
    script.rpc(
        node,
        "lin-kv",
        json!({"type": "read", "key": "sum"}),
        json!({"type": "read_ok", "value": value}),
    );
    script.reply(read, json!({"value": value}));
    script.cause("wrong-read", &[read])
}

#[test]
fn an_ignored_cas_is_not_an_overwrite() {
    let mut script = Script::new();
    add(&mut script, "n0", 5, |script| script.cas_sum("n0", "lin-kv", [0, 5], true));
    add(&mut script, "n1", 7, |script| script.cas_sum("n1", "lin-kv", [0, 7], false));
    assert_eq!(cause_of_read(script, "n2", 5), Some(EvidenceKind::IgnoredCas));
}

#[test]
fn a_cas_that_is_retried_with_a_stale_target_was_not_ignored() {
    let mut script = Script::new();
    add(&mut script, "n0", 5, |script| script.cas_sum("n0", "lin-kv", [0, 5], true));
    add(&mut script, "n1", 7, |script| {
        script.cas_sum("n1", "lin-kv", [0, 7], false);
        script.cas_sum("n1", "lin-kv", [5, 7], true);
    });
    assert_ne!(cause_of_read(script, "n2", 7), Some(EvidenceKind::IgnoredCas));
}

#[test]
fn a_write_is_blind_only_if_its_node_missed_the_old_value() {
    let cause = |seen| {
        let mut script = Script::new();
        add(&mut script, "n0", 5, |script| script.write_sum("n0", "lin-kv", 5));
        add(&mut script, "n1", 7, |script| {
            script.read_sum("n1", "lin-kv", seen);
            script.write_sum("n1", "lin-kv", 7);
        });
        cause_of_read(script, "n2", 7)
    };
    assert_eq!(cause(None), Some(EvidenceKind::BlindWrite));
    assert_eq!(cause(Some(5)), Some(EvidenceKind::UnbalancedWrites));
}

#[test]
fn an_overwrite_that_its_writer_makes_up_for_is_not_the_cause() {
    let mut script = Script::new();
    add(&mut script, "n0", 5, |script| script.write_sum("n0", "lin-kv", 5));
    add(&mut script, "n1", 7, |script| {
        script.write_sum("n1", "lin-kv", 7);
        script.write_sum("n1", "lin-kv", 12);
    });
    add(&mut script, "n0", 3, |_| {});
    assert_eq!(cause_of_read(script, "n2", 12), Some(EvidenceKind::UnbalancedWrites));
}

#[test]
fn a_subtotal_that_no_node_reads_is_not_called_unwritten() {
    let mut script = Script::new();
    add(&mut script, "n0", 5, |script| script.write_sum("n0", "lin-kv", 5));
    let write = json!({"type": "write", "key": "own", "value": 7});
    let ok = json!({"type": "write_ok"});
    add(&mut script, "n1", 7, |script| script.rpc("n1", "lin-kv", write, ok));
    let read = script.invoke("n2", json!({"type": "read"}));
    script.read_sum("n2", "lin-kv", Some(5));
    script.reply(read, json!({"value": 5}));
    let trail = script.explain(&Finding::of("wrong-read", "", [read]));
    assert!(trail.conclusions[0].contains(r#"key "own" in lin-kv, which no node"#), "{trail}");
}

#[test]
fn a_sum_that_is_reset_at_a_restart_was_not_only_in_memory() {
    let mut script = Script::new();
    add(&mut script, "n0", 5, |script| script.write_sum("n0", "lin-kv", 5));
    script.restart("n0");
    script.write_sum("n0", "lin-kv", 0);
    assert_eq!(cause_of_read(script, "n0", 0), Some(EvidenceKind::BlindWrite));
}

/// Adds 5, 2 and -3 at n0, which sends these payloads to n1 so many times each.
fn cause_of_copies(messages: &[(Json, usize)], read: i64) -> Option<EvidenceKind> {
    let mut script = Script::new();
    for delta in [5, 2, -3] {
        add(&mut script, "n0", delta, |_| {});
    }
    for (payload, copies) in messages {
        let message = script.send("n0", "n1", &json!({"type": "more", "adds": payload}));
        (0..*copies).for_each(|_| script.deliver(message));
    }
    let read = script.call("n1", json!({"type": "read"}), json!({"value": read}));
    script.cause("wrong-read", &[read])
}

#[test]
fn extra_copies_are_blamed_only_if_they_add_up_to_the_error() {
    let resent = [(json!({"id": 9, "delta": 5}), 1), (json!({"id": 9, "delta": 5}), 1)];
    assert_eq!(cause_of_copies(&resent, 4 + 5), Some(EvidenceKind::DuplicateDelivery));
    assert_eq!(cause_of_copies(&resent, 4 + 2), None);
    assert_eq!(cause_of_copies(&resent, 4 + 9), None, "an id is not an amount");
    let batches = [(json!([{"delta": -3}, {"delta": 2}]), 3), (json!([{"delta": 5}]), 2)];
    assert_eq!(cause_of_copies(&batches, 4 + 3), Some(EvidenceKind::DuplicateDelivery));
}

#[test]
fn subtotals_that_are_merged_by_their_maximum() {
    let parts = [(json!({"n0": 7, "n1": 0}), 1), (json!({"n0": 4, "n1": 0, "n9": 100}), 1)];
    assert_eq!(cause_of_copies(&parts, 7), Some(EvidenceKind::MergedByMaximum));
    assert_eq!(cause_of_copies(&parts, 8), None);
}

#[test]
fn an_add_whose_only_message_is_dropped() {
    let mut script = Script::new();
    add(&mut script, "n0", 5, |script| {
        script.lose("n0", "n1", &json!({"type": "more", "data": "NQ=="}));
    });
    add(&mut script, "n0", 2, |script| {
        script.pass("n0", "n1", &json!({"type": "more", "data": "Mg=="}));
    });
    assert_eq!(cause_of_read(script, "n1", 2), Some(EvidenceKind::Dropped));
}

#[test]
fn an_overtaken_reply_is_blamed_only_if_the_read_lacks_its_number() {
    let cause = |order: [usize; 2], returned: u64| {
        let mut script = Script::new();
        add(&mut script, "n0", 4, |script| script.write_key("n0", "n0", 4));
        add(&mut script, "n2", 3, |script| script.write_key("n2", "n2", 3));
        let read = script.invoke("n1", json!({"type": "read"}));
        let replies = [("n0", 4), ("n2", 3)].map(|(key, value)| {
            script.pass("n1", "lin-kv", &json!({"type": "read", "key": key, "msg_id": value}));
            let reply = json!({"type": "read_ok", "value": value, "in_reply_to": value});
            script.send("lin-kv", "n1", &reply)
        });
        for index in order {
            script.deliver(replies[index]);
        }
        script.reply(read, json!({"value": returned}));
        script.cause("wrong-read", &[read])
    };
    assert_eq!(cause([1, 0], 3), Some(EvidenceKind::Reordered));
    assert_eq!((cause([0, 1], 3), cause([1, 0], 4)), (None, None));
}

#[test]
fn an_overwrite_of_an_encoded_sum_is_reported_as_a_fact() {
    let mut script = Script::new();
    let ok = json!({"type": "write_ok"});
    for (node, delta, sum) in [("n0", 5, "NQ=="), ("n1", 7, "Nw=="), ("n1", 1, "OA==")] {
        let write = json!({"type": "write", "key": "sum", "value": sum});
        add(&mut script, node, delta, |script| script.rpc(node, "seq-kv", write, ok.clone()));
    }
    let read = script.invoke("n2", json!({"type": "read"}));
    let found = json!({"type": "read_ok", "value": "OA=="});
    script.rpc("n2", "seq-kv", json!({"type": "read", "key": "sum"}), found);
    script.reply(read, json!({"value": 8}));
    let trail = script.explain(&Finding::of("wrong-read", "", [read]));
    assert_eq!((trail.cause(), trail.evidence()[0]), (None, EvidenceKind::LastWrites));
    assert!(trail.conclusions[0].contains(r#"replacing "NQ==" from n0"#), "{trail}");
}
