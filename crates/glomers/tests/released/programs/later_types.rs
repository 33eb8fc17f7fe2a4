//! Uses of the types of 4ed5946 whose fields or signatures have since changed.

use std::{panic, thread};

use glomers_check::formats::{Format, Reader};
use glomers_check::{Checker, Comments, Finding, Mode, Validity, Value};
use glomers_workbench::trail::Trail;

#[test]
fn a_finding_is_copied_with_another_sentence() {
    let original = Finding::new("A value is lost.", [3]).about(&Value::from(7_u64));
    let copy = Finding { sentence: "A value is missing.".to_owned(), ..original.clone() };
    assert_eq!(copy.text().to_string(), "A value is missing.");
    assert_eq!((copy.operations, copy.subjects), (original.operations, original.subjects));
}

#[test]
fn a_trail_is_copied_with_another_subject() {
    let stored = r#"{"subject": "value 7", "steps": [], "left-out": 0, "conclusions": [],
        "hint": ["Retry."]}"#;
    let original: Trail = serde_json::from_str(stored).unwrap();
    let copy = Trail { subject: "the value".to_owned(), ..original };
    assert_eq!(copy.to_string(), "What happened to the value:\n  hint: Retry.\n");
}

#[test]
fn the_comments_checker_is_shared_between_threads_and_is_unwind_safe() {
    let history = "{:type :invoke, :process 0, :f :write, :value 1}
        {:type :ok, :process 0, :f :write, :value 1}
        {:type :invoke, :process 0, :f :read, :value nil}
        {:type :ok, :process 0, :f :read, :value []}";
    let mut checker = Comments::new(Mode::Strict);
    for operation in Reader::with_format(history.as_bytes(), Format::Edn) {
        checker.observe(&operation.unwrap());
    }
    thread::scope(|scope| scope.spawn(|| checker.requirement()).join().unwrap());
    let verdict = panic::catch_unwind(|| Box::new(checker).finish()).unwrap();
    assert_eq!(verdict.validity, Validity::Invalid);
}

#[cfg(feature = "nodes")]
#[test]
fn a_broadcast_replica_takes_gossip_by_value_or_through_a_pointer() {
    use std::rc::Rc;

    use broadcast::{Life, Replica, Settings, Store};
    use glomers_node::{NodeId, RawValue, Time};

    let ids = ["n1", "n2"].map(NodeId::from);
    let settings = Settings::from_arguments([""; 0]).unwrap();
    let replica = |index: usize| Replica::new(&ids[index], &ids, Life::new(index as u64), settings);
    let mut sender = replica(0);
    sender.broadcast(RawValue::from_string("7".to_owned()).unwrap().into());
    let (_, gossip) = sender.poll(Time::ZERO).remove(0);
    let shared = &Rc::new(gossip.clone());

    let (mut by_value, mut by_pointer, mut store) = (replica(1), replica(1), Store::default());
    store.join(gossip.news.clone());
    by_value.receive(Time::ZERO, &ids[0], gossip);
    by_pointer.receive(Time::ZERO, &ids[0], shared);
    for messages in [by_value.messages(), by_pointer.messages(), store.messages()] {
        assert_eq!(messages, sender.messages());
    }
}
