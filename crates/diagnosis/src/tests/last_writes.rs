//! The default explanation of a wrong result. The stored values here are opaque.

use super::*;

/// Committed offsets in one record of a service.
struct Commits {
    script: Script,
    service: &'static str,
}

impl Commits {
    fn new(service: &'static str) -> Self {
        Self { script: Script::new(), service }
    }

    fn begin(&mut self, node: &str, key: &str) -> u64 {
        self.script.invoke(node, json!({"type": "commit_offsets", "offsets": {key: 4}}))
    }

    fn read(&mut self, node: &str, record: &str) {
        let request = json!({"type": "read", "key": "commits"});
        self.script.rpc(node, self.service, request, json!({"type": "read_ok", "value": record}));
    }

    fn write(&mut self, node: &str, record: &str) {
        let request = json!({"type": "write", "key": "commits", "value": record});
        self.script.rpc(node, self.service, request, json!({"type": "write_ok"}));
    }

    fn commit(&mut self, node: &str, key: &str, read: Option<&str>, written: &str) -> u64 {
        let commit = self.begin(node, key);
        if let Some(record) = read {
            self.read(node, record);
        }
        self.write(node, written);
        self.script.reply(commit, json!({}));
        commit
    }

    /// The trail of a final read at n2 that finds `record`, and lacks a commit of key 7.
    fn explain(mut self, commit: u64, record: &str) -> Trail {
        let request = json!({"type": "list_committed_offsets", "keys": ["7"]});
        let list = self.script.invoke("n2", request);
        self.read("n2", record);
        self.script.reply(list, json!({"offsets": {}}));
        let key = Subject::entry(&"7".into(), &Value::Nil);
        self.script.explain(&Finding::of("wrong-commit", "", [commit, list]).about_all([key]))
    }
}

fn screen(trail: &Trail) -> String {
    format!("{}\n\n{}", trail.conclusions.join("\n"), key_steps(trail).join("\n"))
}

#[test]
fn a_lost_update_is_found_behind_later_writes() {
    let mut commits = Commits::new("lin-kv");
    commits.commit("n0", "5", None, "a");
    let slow = commits.begin("n1", "8");
    commits.read("n1", "a");
    let lost = commits.commit("n0", "7", Some("a"), "b");
    commits.commit("n0", "9", Some("b"), "c");
    commits.write("n1", "d");
    commits.script.reply(slow, json!({}));
    for [read, written] in [["d", "e"], ["e", "f"], ["f", "g"]] {
        commits.commit("n0", "9", Some(read), written);
    }
    let trail = commits.explain(lost, "g");
    assert_eq!(trail.cause_kind(), Some(EvidenceKind::BlindWrite));
    insta::assert_snapshot!(screen(&trail));
}

#[test]
fn a_write_that_is_based_on_the_cited_one_is_not_blamed() {
    let mut commits = Commits::new("lin-kv");
    let cited = commits.commit("n0", "7", None, "a");
    let slow = commits.begin("n1", "8");
    commits.read("n1", "a");
    commits.commit("n0", "9", Some("a"), "b");
    commits.write("n1", "c");
    commits.script.reply(slow, json!({}));
    let trail = commits.explain(cited, "c");
    assert_eq!((trail.cause(), trail.evidence()), (None, &[EvidenceKind::LastWrites][..]));
    insta::assert_snapshot!(screen(&trail));
}

#[test]
fn each_commit_replaces_the_whole_record() {
    let trail = |next: &str| {
        let mut commits = Commits::new("lin-kv");
        let lost = commits.commit("n0", "7", None, "a");
        commits.commit(next, "8", None, "b");
        commits.commit(next, "9", None, "c");
        commits.explain(lost, "c")
    };
    assert_eq!(trail("n1").cause_kind(), Some(EvidenceKind::BlindWrite));
    // A node may remember what it has written.
    assert_eq!(trail("n0").cause(), None);
    insta::assert_snapshot!(screen(&trail("n0")));
}

#[test]
fn an_overwrite_is_only_a_fact_if_its_key_may_belong_to_other_requests() {
    let mut commits = Commits::new("lin-kv");
    let cited = commits.commit("n0", "7", None, "a");
    commits.write("n1", "b");
    let trail = commits.explain(cited, "b");
    assert_eq!((trail.cause(), trail.evidence()), (None, &[EvidenceKind::LastWrites][..]));
    assert!(trail.conclusions[0].contains(r#"n1 wrote "b""#), "{trail}");
}

#[test]
fn a_stale_read_outranks_an_overwrite_that_it_did_not_see() {
    for service in ["seq-kv", "lww-kv"] {
        let mut commits = Commits::new(service);
        commits.commit("n0", "5", None, "a");
        let cited = commits.commit("n0", "7", None, "b");
        commits.commit("n1", "8", None, "c");
        let trail = commits.explain(cited, "a");
        assert_eq!(trail.cause_kind(), Some(EvidenceKind::StaleSeqKv), "{trail}");
        assert_eq!(trail.hint().is_some(), service == "seq-kv");
    }
}

#[test]
fn a_write_follows_the_reply_that_arrived_last() {
    let mut commits = Commits::new("lin-kv");
    commits.commit("n0", "5", None, "a");
    let slow = commits.begin("n1", "8");
    commits.script.pass("n1", "lin-kv", &json!({"type": "read", "key": "commits", "msg_id": 0}));
    let reply = json!({"type": "read_ok", "value": "a", "in_reply_to": 0});
    let late = commits.script.send("lin-kv", "n1", &reply);
    let lost = commits.commit("n0", "7", Some("a"), "b");
    commits.read("n1", "b");
    commits.script.deliver(late);
    commits.write("n1", "c");
    commits.script.reply(slow, json!({}));
    assert_eq!(commits.explain(lost, "c").cause_kind(), Some(EvidenceKind::BlindWrite));
}

/// Commits key 7 under its own name, and then explains a final read at n2 that does `work`.
fn explain_listing(work: impl FnOnce(&mut Script)) -> Trail {
    let mut commits = Commits::new("lin-kv");
    let commit = commits.begin("n0", "7");
    let script = &mut commits.script;
    let write = json!({"type": "write", "key": "commit-7", "value": 4});
    script.rpc("n0", "lin-kv", write, json!({"type": "write_ok"}));
    script.reply(commit, json!({}));

    let list = script.invoke("n2", json!({"type": "list_committed_offsets", "keys": ["7", "8"]}));
    work(script);
    script.reply(list, json!({"offsets": {}}));
    let key = Subject::entry(&"7".into(), &Value::Nil);
    script.explain(&Finding::of("wrong-commit", "", [commit, list]).about_all([key]))
}

fn read_missing(script: &mut Script, service: &str, key: &str) {
    let request = json!({"type": "read", "key": key});
    script.rpc("n2", service, request, json!({"type": "error", "code": 20}));
}

#[test]
fn neither_another_key_nor_a_concurrent_cas_explains_a_query() {
    let trail = explain_listing(|script| {
        read_missing(script, "lin-kv", "commit-8");
        let cas = json!({"type": "cas", "key": "next-7", "from": 1, "to": 2});
        script.rpc("n2", "lin-kv", cas, json!({"type": "cas_ok"}));
    });
    assert!(trail.conclusions[0].contains(r#"did not read key "commit-7""#), "{trail}");
}

#[test]
fn a_read_from_each_service_is_shown() {
    let trail = explain_listing(|script| {
        read_missing(script, "seq-kv", "commit-7");
        let read = json!({"type": "read", "key": "commit-7"});
        script.rpc("n2", "lin-kv", read, json!({"type": "read_ok", "value": 4}));
    });
    assert!(key_steps(&trail).iter().any(|step| step.contains("error 20")), "{trail}");
}
