//! Histories that are truncated or malformed, and files that are not histories.

use std::fs;

use glomers_check::Validity;
use proptest::prelude::*;

use super::{reads, with_files};

#[test]
fn a_truncated_history_is_unknown_unless_it_is_already_invalid() {
    let broken = format!("{}{{:type :invoke, :proc", reads("1"));
    let hopeless = format!("{}{{:type :invoke, :proc", reads("2"));
    let sandbox = with_files(&[("broken.edn", &broken), ("hopeless.edn", &hopeless)]);
    sandbox
        .glomers("check broken.edn")
        .expect_code(2)
        .expect_said(&["line 5", "Only the earlier operations were checked."]);
    sandbox
        .glomers("check hopeless.edn")
        .expect_code(1)
        .expect_said(&["client 0 read 2", "line 5"]);
}

#[test]
fn a_value_missing_from_a_truncated_history_is_not_lost() {
    let lost = "{:type :invoke, :process 0, :f :broadcast, :value 1} {:type :ok, :process 0, :f :broadcast, :value 1}
        {:type :invoke, :process 0, :f :read, :value nil} {:type :ok, :process 0, :f :read, :value []}";
    let unseen = "{:type :invoke, :process 0, :f :send, :value [[:send \"k\" 1]]} {:type :ok, :process 0, :f :send, :value [[:send \"k\" [0 1]]]}
        {:type :invoke, :process 0, :f :poll, :value [[:poll]]} {:type :ok, :process 0, :f :poll, :value [[:poll {}]]}";
    for history in [lost, unseen] {
        let broken = format!("{history}\n{{:type :invoke, :proc");
        let sandbox = with_files(&[("whole.edn", history), ("broken.edn", &broken)]);
        sandbox.glomers("check whole.edn").expect_code(1);
        let broken = sandbox.glomers("check broken.edn");
        broken.expect_code(2).expect_said(&["Only the earlier operations were checked."]);
    }
}

#[test]
fn malformed_histories_are_named_by_line_and_reason() {
    let long_key = "x".repeat(100_000);
    let deep = "[".repeat(100_000);
    let cases: [(&str, &str); 12] = [
        ("", "is empty"),
        ("\n\n", "is empty"),
        ("once upon a time", "format is not recognized"),
        ("[]", "no operation"),
        ("{:process 0, :f :read}", ":type is missing"),
        (
            "{:type :ok, :process 0, :f :read}\n{:type :odd, :process 0, :f :read}",
            "Line 2 of the history",
        ),
        ("{\"type\": \"ok\", \"process\": }", "not JSON"),
        ("[{:type :ok, :process 0, :f :read} ", "truncated"),
        ("3 :ok :read 5\n3 :ok :read [", "line 2"),
        ("r 1 1\nr 1\n", "Line 2 of the history"),
        (&long_key, "format is not recognized"),
        (&deep, "line 1"),
    ];
    for (text, reason) in cases {
        let ended = with_files(&[("history", text)]).glomers("check history");
        ended.expect_code(2).expect_said(&[reason]);
        assert!(ended.stdout.len() < 2_000, "a sentence of {} bytes", ended.stdout.len());
    }
}

#[test]
fn the_largest_index_and_unsupported_operations_do_not_crash() {
    let sandbox = with_files(&[
        (
            "largest.edn",
            "{:index 18446744073709551612, :type :invoke, :process 0, :f :write, :value 1}\n\
             {:type :ok, :process 0, :f :write, :value 1}\n\
             {:type :invoke, :process 0, :f :read}\n\
             {:type :ok, :process 0, :f :read, :value 1}",
        ),
        ("strange.edn", "{:type :invoke, :process 0, :f :dance, :value 1}"),
    ]);
    for (line, code, said) in [
        ("largest.edn", 0, &[][..]),
        ("strange.edn", 2, &["dance", "--workload", "--checker"]),
        ("largest.edn --consistency-models serializable", 2, &["register", "has no effect"]),
    ] {
        sandbox.glomers(format!("check {line}")).expect_code(code).expect_said(said);
    }
}

#[test]
fn text_from_nodes_cannot_control_the_terminal() {
    let history = "{:type :invoke, :process 0, :f :echo, :value \"a\"}
        {:type :ok, :process 0, :f :echo, :value {:type \"echo_ok\", :echo \"\u{1b}[2J\"}}";
    let sandbox = with_files(&[("history.edn", history)]);
    for format in ["human", "junit"] {
        let ended = sandbox.glomers(format!("check history.edn --format {format}"));
        assert!(!ended.expect_code(1).stdout.contains('\u{1b}'), "{}", ended.stdout);
    }
}

/// The result of checking a file with these bytes.
fn answer(bytes: &[u8]) -> Validity {
    let directory = tempfile::tempdir().expect("a scratch directory");
    let path = directory.path().join("history");
    fs::write(&path, bytes).expect("writable");
    let question = glomers_report::check::Question {
        workload: None,
        checker: None,
        models: Vec::new(),
        version_orders: None,
        initial: None,
        has_initial_transaction: false,
        mode: glomers_check::Mode::Strict,
    };
    let watch = glomers_report::check::Watch::default();
    let source = glomers_report::check::Source::open(&path, &watch).expect("it is there");
    let answers = [glomers_report::check::check(&path, source, &question, &watch)];
    let _ = glomers_report::check::report::human(&answers);
    let cases = answers.iter().map(|answer| glomers_report::junit::Case {
        name: "history",
        class: "history",
        validity: answer.validity,
        sentence: &answer.sentence,
        findings: &answer.findings,
        output: "",
        time: None,
    });
    glomers_report::junit::report("random histories", cases).expect("XML");
    answers[0].validity
}

proptest! {
    #[test]
    fn random_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..400)) {
        prop_assert_ne!(answer(&bytes), Validity::Invalid);
    }

    #[test]
    fn random_pieces_of_histories_never_panic(
        pieces in prop::collection::vec(prop::sample::select(vec![
            "{", "}", "[", "]", "(", "#jepsen.history.Op", ":type", ":invoke", ":ok", ":process",
            " 0", ":f", ":txn", ":value", "[[:r 1 nil]]",
            "[[:append 1 2]]", "\"", "\\", ";", "\n", ",", "nil", "w 1 2\n", "-----\n",
            "3 :ok :read", "{:type :invoke, :process 0, :f :txn, :value ",
        ]), 0..40)
    ) {
        answer(pieces.concat().as_bytes());
    }

    #[test]
    fn a_valid_history_cut_anywhere_is_never_invalid(
        cut in 0_usize..400,
        damage in any::<Option<(u16, u8)>>(),
    ) {
        let mut bytes = reads("1").repeat(2).into_bytes();
        bytes.truncate(cut);
        if let (Some((index, byte)), false) = (damage, bytes.is_empty()) {
            let index = usize::from(index) % bytes.len();
            bytes[index] = byte;
            answer(&bytes);
        } else {
            prop_assert_ne!(answer(&bytes), Validity::Invalid);
        }
    }
}
