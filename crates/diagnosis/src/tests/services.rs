//! Nodes that keep their data in a service.

use super::*;

impl Script {
    /// Reads the key `sum` from a service. `None` is a missing key.
    pub(super) fn read_sum(&mut self, node: &str, service: &str, value: Option<i64>) {
        let found = value.map(|value| json!({"type": "read_ok", "value": value}));
        let reply = found.unwrap_or_else(|| json!({"type": "error", "code": 20}));
        self.rpc(node, service, json!({"type": "read", "key": "sum"}), reply);
    }

    pub(super) fn write_sum(&mut self, node: &str, service: &str, value: i64) {
        let request = json!({"type": "write", "key": "sum", "value": value});
        self.rpc(node, service, request, json!({"type": "write_ok"}));
    }

    pub(super) fn cas_sum(&mut self, node: &str, service: &str, [from, to]: [i64; 2], is_ok: bool) {
        let reply =
            if is_ok { json!({"type": "cas_ok"}) } else { json!({"type": "error", "code": 22}) };
        self.rpc(
            node,
            service,
            json!({"type": "cas", "key": "sum", "from": from, "to": to}),
            reply,
        );
    }
}

/// Whether the last access of an operation is reported as stale, after these changes to `seq-kv`.
fn is_stale(changes: impl Fn(&mut Script), access: impl Fn(&mut Script)) -> bool {
    let mut script = Script::new();
    changes(&mut script);
    let read = script.invoke("n1", json!({"type": "read"}));
    access(&mut script);
    script.reply(read, json!({"value": 3}));
    script.of_operation(read).evidence().contains(&EvidenceKind::StaleSeqKv)
}

#[test]
fn a_stale_reply_is_recognized_by_the_changes_before_it() {
    let changes = |script: &mut Script| {
        script.cas_sum("n0", "seq-kv", [0, 3], true);
        script.cas_sum("n0", "seq-kv", [3, 5], true);
    };
    let read = |value| move |script: &mut Script| script.read_sum("n1", "seq-kv", value);
    assert!(is_stale(changes, read(Some(3))) && is_stale(changes, read(None)));
    assert!(!is_stale(changes, read(Some(5))) && !is_stale(|_| {}, read(None)));
    // A `cas` that changes nothing may also act on a stale state.
    assert!(is_stale(changes, |script| script.cas_sum("n1", "seq-kv", [3, 3], true)));
}

#[test]
fn after_a_write_of_a_former_value_the_latest_value_is_unknown() {
    let after = |values: &'static [i64], read| {
        is_stale(
            |script| values.iter().for_each(|value| script.write_sum("n0", "seq-kv", *value)),
            |script| script.read_sum("n1", "seq-kv", Some(read)),
        )
    };
    assert!(after(&[1, 2], 1) && !after(&[1, 2, 1], 2));
}

/// The cause if a `cas` from 3 to 5 is executed as a write over `found`.
fn cause_of_split(found: u64, service_key: &str, rival: Option<Json>) -> Option<EvidenceKind> {
    let mut script = Script::new();
    let write = |value: u64| json!({"type": "write", "key": service_key, "value": value});
    let cas = script.invoke("n1", json!({"type": "cas", "key": 1, "from": 3, "to": 5}));
    let _open = rival.map(|request| script.invoke("n1", request));
    script.rpc("n2", "lin-kv", write(found), json!({"type": "write_ok"}));
    script.rpc("n1", "lin-kv", write(5), json!({"type": "write_ok"}));
    script.reply(cas, json!({}));
    script.cause("not-linearizable", &[cas])
}

#[test]
fn only_a_cas_that_overwrote_another_value_is_split() {
    assert_eq!(cause_of_split(4, "key-1", None), Some(EvidenceKind::SplitCas));
    assert_eq!(cause_of_split(3, "key-1", None), None, "it found what it expected");
    assert_eq!(cause_of_split(4, "key-2", None), None, "the write was for another key");
    let write = json!({"type": "write", "key": 1, "value": 5});
    assert_eq!(cause_of_split(4, "key-1", Some(write)), None, "the write may be another client's");
}

#[test]
fn a_failed_write_is_blamed_only_if_it_was_forwarded() {
    let cause = |is_forwarded: bool| {
        let mut script = Script::new();
        let write = |value: u64| json!({"type": "write", "key": 0, "value": value});
        script.call("n0", write(8), json!({}));
        script.call("n0", write(7), json!({}));
        let failed = script.invoke("n1", write(8));
        if is_forwarded {
            script.pass("n1", "n0", &write(8));
        }
        let read = script.call("n0", json!({"type": "read", "key": 0}), json!({"value": 8}));
        script.reply(failed, json!({"type": "error", "code": 11}));
        script.cause("not-linearizable", &[read])
    };
    assert_eq!((cause(true), cause(false)), (Some(EvidenceKind::FailedWriteVisible), None));
}

#[test]
fn a_refused_write_is_not_blamed_for_a_cas_that_should_have_failed() {
    let mut script = Script::new();
    let refused = script.invoke("n1", json!({"type": "write", "key": 0, "value": 4}));
    script.reply(refused, json!({"type": "error", "code": 11}));
    let cas = script.call("n0", json!({"type": "cas", "key": 0, "from": 4, "to": 0}), json!({}));
    assert_ne!(script.cause("not-linearizable", &[cas]), Some(EvidenceKind::FailedWriteVisible));
}

#[test]
fn a_read_of_an_aborted_write() {
    let mut script = Script::new();
    let txn = |f: &str, value: Json| json!({"type": "txn", "txn": [[f, "9", value]]});
    let write = script.invoke("n0", txn("w", json!(7)));
    let read = script.call("n0", txn("r", Json::Null), txn("r", json!(7)));
    script.reply(write, json!({"type": "error", "code": 30}));
    let trail = script.explain(&about_key("G1a", &[write, read], "9", &[7]));
    assert_eq!(trail.cause_kind(), Some(EvidenceKind::FailedWriteVisible));
    assert_eq!(trail.hint(), None, "the read came first, so the abort may have been clean");
}

impl Script {
    /// Reads a key from `lin-kv` that does not exist.
    fn miss_key(&mut self, node: &str, key: &str) {
        let reply = json!({"type": "error", "code": 20});
        self.rpc(node, "lin-kv", json!({"type": "read", "key": key}), reply);
    }

    pub(super) fn write_key(&mut self, node: &str, key: &str, value: u64) {
        let request = json!({"type": "write", "key": key, "value": value});
        self.rpc(node, "lin-kv", request, json!({"type": "write_ok"}));
    }
}

#[test]
fn an_overwrite_during_two_sends_is_blamed_only_if_it_has_their_offset() {
    let cause = |key, number| {
        let mut script = Script::new();
        let sends = [("n0", 11), ("n1", 12)].map(|(node, value)| {
            let send = script.invoke(node, json!({"type": "send", "key": "21", "msg": value}));
            script.miss_key(node, key);
            send
        });
        for (node, send) in ["n0", "n1"].into_iter().zip(sends) {
            script.write_key(node, key, number);
            script.reply(send, json!({"offset": 5}));
        }
        script.explain(&about_key("inconsistent-offsets", &sends, "21", &[11, 12])).cause_kind()
    };
    assert_eq!(cause("21/next", 6), Some(EvidenceKind::BlindWrite));
    assert_eq!(cause("15/committed", 11), None);
}

#[test]
fn a_poll_that_overtakes_a_write_is_blamed_only_if_it_missed_that_key() {
    let cause = |missed| {
        let mut script = Script::new();
        let send = script.invoke("n0", json!({"type": "send", "key": "21", "msg": 11}));
        let poll = script.invoke("n1", json!({"type": "poll", "offsets": {"21": 5}}));
        script.miss_key("n1", missed);
        script.reply(poll, json!({"msgs": {"21": [[6, 12]]}}));
        script.write_key("n0", "21/5", 11);
        script.reply(send, json!({"offset": 5}));
        script.explain(&about_key("lost-write", &[send, poll], "21", &[11])).cause_kind()
    };
    assert_eq!((cause("21/5"), cause("15/5")), (Some(EvidenceKind::InFlight), None));
}

#[test]
fn a_stale_read_is_blamed_only_if_it_predates_the_missing_value() {
    let trail = |seen| {
        let mut script = Script::new();
        let write = script.invoke("n0", json!({"type": "broadcast", "message": 77}));
        script.write_sum("n0", "seq-kv", 77);
        script.reply(write, json!({}));
        script.cas_sum("n2", "seq-kv", [77, 78], true);
        let read = script.invoke("n1", json!({"type": "read"}));
        script.read_sum("n1", "seq-kv", seen);
        script.reply(read, json!({"messages": []}));
        script.explain(&Finding::of("lost", "", [write, read]).about(&77.into()))
    };
    assert_eq!(trail(None).cause_kind(), Some(EvidenceKind::StaleSeqKv));
    let later = trail(Some(77));
    assert_eq!((later.cause(), later.evidence()), (None, &[EvidenceKind::StaleSeqKv][..]));
}

#[test]
fn a_dirty_write_is_blamed_on_a_service_only_if_its_writes_interleaved() {
    let cause = |values_of_8: [u64; 2]| {
        let mut script = Script::new();
        let parts = |value| json!([["w", 7, value], ["w", 8, value]]);
        let txns = [1, 2].map(|it| script.invoke("n0", json!({"type": "txn", "txn": parts(it)})));
        for (key, values) in [("7", [1, 2]), ("8", values_of_8)] {
            for value in values {
                script.write_key("n0", key, value);
            }
        }
        for txn in txns {
            script.reply(txn, json!({}));
        }
        let last = [(7, 2), (8, 1)].map(|(key, value)| Subject::entry(&key.into(), &value.into()));
        script.explain(&Finding::of("G0", "", txns).about_all(last)).cause_kind()
    };
    assert_eq!((cause([2, 1]), cause([1, 2])), (Some(EvidenceKind::InterleavedWrites), None));
}

#[test]
fn a_read_of_a_key_does_not_forward_a_read_without_one() {
    let mut script = Script::new();
    let read = script.invoke("n0", json!({"type": "read"}));
    script.read_sum("n0", "seq-kv", Some(4));
    script.complete(read, OperationKind::Fail);
    assert_eq!(script.of_operation(read).evidence(), [EvidenceKind::NoReply]);
}
