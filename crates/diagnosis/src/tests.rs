//! Diagnoses of hand-written journals. `tests/trails` has those of simulated nodes.

mod counters;
mod elections;
mod executions;
mod faults;
mod last_writes;
mod replies;
mod servers;
mod services;
mod values;

use std::time::Duration;

use glomers_check::{Operation, OperationKind, Process, Subject, Value, edn};
use glomers_node::Time;
use glomers_run::operation_record;
use glomers_world::journal::Entry;
use glomers_world::{DropReason, HostRole};
use serde_json::{Value as Json, json};

use crate::*;

/// A journal under construction. Its entries are a millisecond apart.
#[derive(Default)]
struct Script {
    records: Vec<Record>,
    now: Time,
    /// The node and the invocation of each history entry that is one.
    history: Vec<Option<(String, Operation)>>,
}

impl Script {
    /// A run with the nodes n0, n1 and n2, and the key-value services.
    fn new() -> Self {
        let mut script = Self::default();
        for host in ["n0", "n1", "n2", "lin-kv", "seq-kv"] {
            let role = if host.ends_with("kv") { HostRole::Service } else { HostRole::Node };
            script.push(Entry::HostAdded { host: host.into(), role });
        }
        script
    }

    /// Appends an entry, and returns its sequence number.
    fn push(&mut self, entry: Entry) -> u64 {
        let sequence = self.records.len() as u64;
        self.records.push(Record { sequence, time: self.now, entry });
        self.wait(1);
        sequence
    }

    fn wait(&mut self, milliseconds: u64) {
        self.now += Duration::from_millis(milliseconds);
    }

    /// Sends a message that stays in flight, and returns its number.
    fn send(&mut self, src: &str, dest: &str, body: &Json) -> u64 {
        let (message, body) = (self.records.len() as u64, body.to_string().into());
        self.push(Entry::Sent {
            message,
            src: src.into(),
            claimed_src: None,
            dest: dest.into(),
            body,
        })
    }

    fn deliver(&mut self, message: u64) {
        self.push(Entry::Delivered { message });
    }

    /// Sends and delivers a message.
    fn pass(&mut self, src: &str, dest: &str, body: &Json) -> u64 {
        let message = self.send(src, dest, body);
        self.deliver(message);
        message
    }

    fn lose(&mut self, src: &str, dest: &str, body: &Json) {
        let message = self.send(src, dest, body);
        self.push(Entry::Dropped { message, reason: DropReason::Loss });
    }

    /// A request and its reply, both delivered.
    fn rpc(&mut self, src: &str, dest: &str, mut request: Json, mut reply: Json) {
        request["msg_id"] = self.records.len().into();
        reply["in_reply_to"] = request["msg_id"].clone();
        self.pass(src, dest, &request);
        self.pass(dest, src, &reply);
    }

    fn restart(&mut self, node: &str) {
        self.push(Entry::HostKilled { host: node.into() });
        self.push(Entry::HostAdded { host: node.into(), role: HostRole::Node });
    }

    /// Starts a fault, whose entries in the history have the function `f` and this result.
    fn fault(&mut self, f: &str, description: &str, result: &str) -> u64 {
        let rule = self.records.len() as u64;
        self.push(Entry::RuleInstalled { rule, description: description.into() });
        for value in [Value::Nil, edn::read(result).expect("EDN")] {
            let entry = Operation::invoke(0, f.to_owned(), value);
            self.record(Operation { process: Process::Nemesis, ..entry }, None);
        }
        rule
    }

    fn record(&mut self, operation: Operation, node: Option<&str>) -> u64 {
        let operation = operation.at(self.history.len() as u64, self.now.as_ns());
        let mut bytes = Vec::new();
        operation_record::encode(&operation, &mut bytes);
        self.push(Entry::UserRecord(bytes));
        self.history.push(node.map(|node| (node.to_owned(), operation)));
        self.history.len() as u64 - 1
    }

    /// Delivers the request of a new client. The operation's index is also the client's number and
    /// the request's `msg_id`.
    fn invoke(&mut self, node: &str, mut request: Json) -> u64 {
        let (client, f) =
            (self.history.len() as u64, request["type"].as_str().expect("a type").to_owned());
        request["msg_id"] = self.record(Operation::invoke(client, f, ()), Some(node)).into();
        self.pass(&format!("c{client}"), node, &request);
        client
    }

    fn complete(&mut self, index: u64, kind: OperationKind) {
        let (_, invocation) = self.history[index as usize].clone().expect("an invocation");
        self.record(invocation.completed(kind, ()), None);
    }

    /// Replies to an operation. The type is that of a successful reply, unless `reply` has one.
    fn reply(&mut self, index: u64, mut reply: Json) {
        let (node, invocation) = self.history[index as usize].clone().expect("an invocation");
        let is_error = reply["type"] == "error";
        if !is_error {
            reply["type"] = format!("{}_ok", invocation.f).into();
        }
        reply["in_reply_to"] = index.into();
        self.pass(&node, &format!("c{index}"), &reply);
        self.complete(index, if is_error { OperationKind::Fail } else { OperationKind::Ok });
    }

    /// An operation with an immediate reply.
    fn call(&mut self, node: &str, request: Json, reply: Json) -> u64 {
        let index = self.invoke(node, request);
        self.reply(index, reply);
        index
    }

    fn explain(&self, finding: &Finding) -> Trail {
        trail_of_finding(|| self.records.clone(), finding).expect("there is a trail")
    }

    /// The kind of the cause of a finding about these operations.
    fn cause(&self, kind: &'static str, operations: &[u64]) -> Option<EvidenceKind> {
        self.explain(&Finding::of(kind, "", operations)).cause_kind()
    }

    fn of_operation(&self, index: u64) -> Trail {
        Trail::of_operation(|| self.records.clone(), index).expect("the operation exists")
    }
}

fn key_steps(trail: &Trail) -> Vec<String> {
    trail.key_steps(8).iter().map(|step| step.summary().to_string()).collect()
}

/// A finding about some values of one key.
fn about_key(kind: &'static str, operations: &[u64], key: &str, values: &[u64]) -> Finding {
    let subjects = values.iter().map(|value| Subject::entry(&key.into(), &(*value).into()));
    Finding::of(kind, "", operations).about_all(subjects)
}

/// A run in which n1 misses value 77, because its only message is dropped.
fn lost_value() -> (Script, Finding) {
    let mut script = Script::new();
    let write = script.call("n0", json!({"type": "broadcast", "message": 77}), json!({}));
    script.lose("n0", "n1", &json!({"type": "gossip", "values": [77]}));
    for _ in 0..20 {
        script.pass("n0", "n2", &json!({"type": "ping"}));
    }
    let read = script.call("n1", json!({"type": "read"}), json!({"messages": []}));
    (script, Finding::of("lost", "", [write + 1, read]).about(&77.into()))
}

#[test]
fn stored_results_keep_the_cause_the_hint_and_the_key_steps() {
    let (script, finding) = lost_value();
    let trail = script.explain(&finding);
    let stored = Trail::from_value(&trail.to_value()).expect("it is a trail");
    assert!(trail.cause().is_some() && trail.hint().is_some());
    assert_eq!(trail.to_value().get("cause-kind"), Some(&"unreachable".into()));
    assert_eq!((stored.cause(), stored.hint()), (trail.cause(), trail.hint()));
    assert_eq!(stored.key_steps(6), trail.key_steps(6));
    let summaries: Vec<String> =
        stored.key_steps(6).iter().map(|step| step.summary().to_string()).collect();
    assert_eq!(
        summaries,
        [
            "broadcast 77, acknowledged",
            "gossip [77], dropped by the network",
            "read, without value 77"
        ]
    );
    assert_eq!(trail.key_steps(2).len(), 2);
}

#[test]
fn a_journal_beyond_the_budget_has_steps_but_no_cause() {
    let (script, finding) = lost_value();
    let mut question = Question::of_finding(&finding);
    question.find_invocations(&mut script.records.clone().into_iter());
    let run = Recording::read_within(&mut script.records.into_iter(), &question, 5_000);
    assert!(run.transfers.len() < 15, "{} messages were kept", run.transfers.len());
    let case = Case::new(&run, &question);
    let trail = Trail::new(case.subject(), detectors::run(&case), Story::new(&case));
    assert_eq!((trail.cause(), trail.evidence()), (None, &[EvidenceKind::Truncated][..]));
    assert!(trail.steps.last().is_some_and(|step| step.text.contains("read_ok")), "{trail}");
}

#[test]
fn a_message_at_the_end_of_a_truncated_analysis_is_not_called_in_flight() {
    let mut script = Script::new();
    let body = json!({"type": "gossip"});
    let sent = Vec::from_iter((0..100).map(|_| script.send("n0", "n1", &body)));
    sent.into_iter().for_each(|message| script.deliver(message));
    let question = Question::of_finding(&Finding::of("endless-exchange", "", []));
    let run = Recording::read_within(&mut script.records.into_iter(), &question, 5_000);
    let case = Case::new(&run, &question);
    let trail = Trail::new(case.subject(), detectors::run(&case), Story::new(&case)).to_string();
    assert!(trail.contains("n0 → n1") && !trail.contains("in flight"), "{trail}");
}

#[test]
fn a_flood_is_described_by_its_types_and_senders() {
    let mut script = Script::new();
    script.call("n0", json!({"type": "echo", "echo": "a"}), json!({"echo": "a"}));
    for ballot in 0..30 {
        script.pass("n0", "n1", &json!({"type": "outbid", "ballot": ballot}));
        script.pass("n1", "n0", &json!({"type": "refuse"}));
    }
    let trail = script.explain(&Finding::of("endless-exchange", "", []));
    assert_eq!(trail.cause_kind(), Some(EvidenceKind::MessageLoop));
    insta::assert_snapshot!(trail);
}
