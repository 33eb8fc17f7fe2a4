use super::*;
use crate::History;

fn fault(requirement: Requirement, history: &str) -> Option<Malformed> {
    let mut stage = WellFormedness::new(requirement).expect("it requires something");
    let history = History::from_edn(history).expect("a history");
    history.operations().iter().find_map(|operation| stage.observe(operation).err())
}

fn sentence(history: &str) -> String {
    fault(Requirement::Operations, history)
        .map_or("well formed".to_owned(), |fault| fault.to_string())
}

#[test]
fn each_fault_is_reported_with_its_location() {
    insta::assert_snapshot!(sentence(
        "{:index 3 :type :invoke :process 0 :f :read} {:index 3 :type :ok :process 0 :f :read}"
    ), @r#"the entry of index 3 (process 0) comes after that of index 3, so that the order of the entries is in doubt. Sort them by :index; or leave :index out, where they stand in the order of the events"#);
    insta::assert_snapshot!(sentence("{:type :ok :process 0 :f :read :value 1}"), @r#"the entry of index 0 ends an operation of process 0 (:read) that never began. Is the beginning of the history missing?"#);
    insta::assert_snapshot!(sentence(
        "{:type :invoke :process 1 :f :read} {:type :invoke :process 1 :f :read}"
    ), @r#"process 1 begins an operation at index 1, before the one that it began at index 0 has ended. A process does one thing at a time: give each client a process of its own"#);
    insta::assert_snapshot!(sentence(
        "{:type :invoke :process 1 :f :read} {:type :info :process 1 :f :read} {:type :ok :process \
         1 :f :read}"
    ), @r#"process 1 ends an operation at index 2, which had ended with :info at index 1. Record the outcome once: when it is known, or :info when the client gives up"#);
    insta::assert_snapshot!(sentence(
        "{:time 1000000 :type :invoke :process 1 :f :read} {:time 9000000 :type :ok :process 1 :f :read}
         {:time 2000000 :type :invoke :process 2 :f :read}"
    ), @r#"by :time, process 2 began its operation at index 2 7 ms before another operation ended, but the history has that end first. Did the recorder write operations when they had ended? Sort the entries by :time"#);
    insta::assert_snapshot!(sentence(
        "{:type :invoke :process 1 :f :write :value 1} {:type :ok :process 1 :f :read :value 1}"
    ), @r#"process 1 began :write at index 0, and ended :read at index 1: which of them is it?"#);
    insta::assert_snapshot!(sentence(
        "{:type :invoke :process 1 :f :write :value 1} {:type :ok :process 1 :f :write :value 2}"
    ), @r#"process 1 asked for 1 at index 0, and 2, at index 1, is no answer to that: the value differs"#);
    insta::assert_snapshot!(sentence(
        "{:type :invoke :process 1 :f :read :value [1 nil]} {:type :ok :process 1 :f :read :value \
         [2 nil]}"
    ), @r#"process 1 asked for [1 nil] at index 0, and [2 nil], at index 1, is no answer to that: the key differs"#);
    insta::assert_snapshot!(sentence(
        "{:type :invoke :process 1 :f :send :value [[:send :x 1]]} {:type :ok :process 1 :f :send \
         :value [[:send :x [0 2]]]}"
    ), @r#"process 1 asked for [[:send :x 1]] at index 0, and [[:send :x [0 2]]], at index 1, is no answer to that: the message differs"#);
    insta::assert_snapshot!(sentence(
        "{:time 50 :type :invoke :process 1 :f :read} {:time 60 :type :ok :process 1 :f :read}
         {:time 30 :type :invoke :process 2 :f :read} {:time 40 :type :ok :process 2 :f :read}"
    ), @r#"by :time, the operation of process 2 from index 2 to 3 ended 10 ns before another operation began, but the history has the other first. Are these two logs, one after the other? Sort the entries by :time"#);
}

#[test]
fn ordinary_histories_are_well_formed() {
    for history in [
        "{:type :invoke :process 1 :f :write :value 1} {:type :ok :process 1 :f :write :value nil}",
        "{:type :invoke :process 1 :f :write :value 1} {:type :ok :process 1 :f :write :value \
         \"OK\"}",
        "{:type :invoke :process 1 :f :write :value \"a\"} {:type :ok :process 1 :f :write :value \
         \"OK\"}",
        "{:type :invoke :process 1 :f :cas :value [1 2]} {:type :ok :process 1 :f :cas :value \
         true}",
        "{:type :invoke :process 1 :f :read :value [1 nil]} {:type :ok :process 1 :f :read :value \
         [1 7]}",
        "{:type :invoke :process 1 :f :read} {:type :info :process 1 :f :read} {:type :invoke \
         :process 2 :f :read}",
        "{:type :invoke :process 1 :f :read} {:type :info :process 1 :f :read} {:type :invoke \
         :process 1 :f :read}",
        "{:type :info :process :nemesis :f :start} {:type :info :process :nemesis :f :start}",
        "{:type :invoke :process 1 :f :send :value [[:send :x 1]]} {:type :ok :process 1 :f :send \
         :value [[:send :x [0 1]]]}",
        "{:type :invoke :process 1 :f :send :value [[:send :x 1]]} {:type :fail :process 1 :f \
         :send :value [[:send :x 1]]}",
        // Clocks that differ a little between threads.
        "{:time 50 :type :invoke :process 1 :f :read} {:time 60 :type :ok :process 1 :f :read}
         {:time 55 :type :invoke :process 2 :f :read} {:time 70 :type :ok :process 2 :f :read}",
    ] {
        assert_eq!(fault(Requirement::Operations, history), None, "{history}");
    }
}

#[test]
fn a_client_that_continues_after_info_is_a_new_process() {
    let history = History::from_edn(
        "{:type :invoke :process 1 :f :read} {:type :info :process 1 :f :read} {:type :invoke :process 1 :f :read}
         {:type :info :process 1 :f :read} {:type :invoke :process 1 :f :read} {:type :ok :process 1 :f :read}",
    )
    .expect("a history");
    let mut stage = WellFormedness::new(Requirement::Operations).expect("it requires something");
    let processes = history.operations().iter().map(|entry| {
        match stage.observe(entry).map(|entry| entry.process) {
            Ok(Process::Client(number)) => number,
            other => panic!("{other:?}"),
        }
    });
    assert_eq!(processes.collect::<Vec<_>>(), [1, 1, 1_000_001, 1_000_001, 2_000_001, 2_000_001]);
    let remark = stage.into_remark().expect("it tells so");
    assert!(remark.sentence.starts_with("Process 1 goes on at index 2,"), "{}", remark.sentence);
}

#[test]
fn completions_alone_suffice_only_if_there_are_no_invocations() {
    let alone = "{:type :ok :process 1 :f :txn :value []} {:type :ok :process 1 :f :txn :value []}";
    assert_eq!(fault(Requirement::Completions, alone), None);
    assert!(matches!(
        fault(Requirement::Operations, alone),
        Some(Malformed::NoInvocation { index: 0, .. })
    ));
    let mixed = format!("{alone} {{:type :invoke :process 2 :f :txn :value []}}");
    assert!(matches!(
        fault(Requirement::Completions, &mixed),
        Some(Malformed::NoInvocation { index: 0, .. })
    ));
}
