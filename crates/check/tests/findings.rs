//! Findings: their wording, the operations that they cite, and what they must not claim.

use glomers_check::registry::{self, CheckOptions, Keys};
use glomers_check::{History, Mode, Validity, Verdict, check};

use crate::support::lines::sequential;

/// The verdict of a run in which client N talks to node nN.
fn run(checker: &str, lines: &[&str]) -> Verdict {
    let mut verdict = verdict(checker, &sequential(lines));
    verdict.name_nodes(&|client| Some(format!("n{client}")));
    verdict
}

/// `checker` may be followed by a slash and a consistency model.
fn verdict(checker: &str, history: &History) -> Verdict {
    let (checker, model) = checker.split_once('/').unwrap_or((checker, "serializable"));
    let options =
        CheckOptions::of_workload(Keys::None, vec![model.parse().expect("a model")], Mode::Strict);
    check(history, registry::find(checker).expect("a checker").build(&options))
}

fn kinds(verdict: &Verdict) -> Vec<&str> {
    verdict.findings.iter().filter_map(|finding| finding.kind.as_deref()).collect()
}

const SEND_1: &str = r#"0 ok send [[:send "k" [0 1]]]"#;
const SEND_2: &str = r#"0 ok send [[:send "k" [1 2]]]"#;
const SEND_3: &str = r#"0 ok send [[:send "k" [2 3]]]"#;
const POLL_1: &str = r#"1 ok poll [[:poll {"k" [[0 1]]}]]"#;

#[rustfmt::skip]
const EXAMPLES: &[(&str, &[&str])] = &[
    ("broadcast", &["4 ok broadcast 0", "4 ok broadcast 1", "1 ok final []", "2 ok final [0 1]"]),
    ("broadcast", &["0 ok broadcast 0", "1 ok final [0 0 7]"]),
    ("broadcast", &["0 ok broadcast 0", "1 ok read []", "1 timeout final nil", "2 fail final nil"]),
    ("broadcast", &["1 ok read nil", "0 ok broadcast 0", "1 ok final [0]"]),
    ("set-full", &["0 info add 0", "1 ok read [0]", "2 ok read []"]),
    ("pn-counter", &["0 ok add 5", "1 ok final 3", "2 ok final 4"]),
    ("pn-counter", &["0 ok add 5", "3 info add 2", "1 ok final 3"]),
    ("unique-ids", &["0 ok generate [1 nil]", "1 ok generate [1 nil]"]),
    ("register", &["0 ok write 1", "2 ok cas [1 2]", "1 ok read nil"]),
    ("register", &["0 ok write 1", "1 ok cas [3 4]"]),
    ("queue", &["0 ok enqueue [1 2]", "1 ok dequeue 3"]),
    ("kafka", &[SEND_1, SEND_2, SEND_3, POLL_1, "2 ok final-poll [[:poll {}]]"]),
    ("kafka", &[SEND_1, SEND_2, POLL_1, "2 timeout final-poll [[:poll]]"]),
    ("kafka", &[SEND_1, SEND_2, SEND_3, POLL_1, r#"1 ok poll [[:poll {"k" [[2 3]]}]]"#]),
    ("kafka", &[SEND_1, SEND_2, r#"1 ok poll [[:poll {"k" [[1 1] [2 2]]}]]"#]),
    ("kafka", &[r#"1 ok poll [[:poll {"k" nil}]]"#, SEND_1, POLL_1]),
    ("kafka", &[POLL_1, SEND_1]),
    ("rw-register", &["0 ok txn [[:w 9 7] [:w 9 8]]", "1 ok txn [[:r 9 7]]"]),
    ("rw-register", &["0 fail txn [[:w 9 7]]", "1 ok txn [[:r 9 7] [:r 8 0]]"]),
    ("rw-register", &["0 ok txn [[:r 1 nil] [:w 2 1]]", "1 ok txn [[:r 2 nil] [:w 1 1]]"]),
    ("rw-register", &["0 ok txn [[:r 1 nil] [:w 1 1]]", "1 ok txn [[:r 1 nil] [:w 1 2]]"]),
    (
        "rw-register/read-atomic",
        &["0 ok txn [[:w 1 1] [:w 2 1]]", "1 ok txn [[:r 2 nil] [:r 1 1]]"],
    ),
    ("list-append/strict-serializable", &["0 ok txn [[:append 1 5]]", "1 ok txn [[:r 1 nil]]"]),
    ("list-append", &["0 ok txn [[:append 1 5] [:append 1 6]]", "1 ok txn [[:r 1 [6 5]]]"]),
];

#[test]
fn wording() {
    let mut report = String::new();
    for (checker, lines) in EXAMPLES {
        let verdict = run(checker, lines);
        report += &[checker, " is ", &verdict.validity.to_string(), "\n"].concat();
        for finding in verdict.findings {
            let is_cited = |index| finding.operations.contains(index);
            assert!(finding.violating.iter().all(is_cited), "{}", finding.sentence);
            assert!(!finding.sentence.contains("nil") && !finding.sentence.contains("[:"));
            report += &["  ", &finding.sentence, "\n"].concat();
        }
    }
    insta::assert_snapshot!(report);
}

#[test]
fn clients_are_named_if_their_nodes_are_not_known() {
    let (checker, lines) = EXAMPLES[0];
    let mut verdict = verdict(checker, &sequential(lines));
    let before = verdict.clone();
    verdict.name_nodes(&|_| None);
    assert_eq!(verdict, before);
    insta::assert_snapshot!(verdict.findings[0].sentence, @"Value 0 was acknowledged by client 4's node, but is missing from client 1's final read.");
}

#[test]
fn a_finding_cites_the_operation_that_made_the_claim() {
    // The last line of each history is the claim. The lines before it are consistent.
    let writes = ["0 ok txn [[:w 1 1] [:w 2 1]]", "1 ok txn [[:w 1 2] [:w 2 2]]"];
    let appends = ["0 ok txn [[:append 1 5]]", "1 ok txn [[:append 1 6]]"];
    let reads = ["2 ok txn [[:append 1 7]]", "2 ok txn [[:r 1 [5]]]", "2 ok txn [[:r 1 [5 7]]]"];
    let shifted = r#"1 ok poll [[:poll {"k" [[1 1] [2 2]]}]]"#;
    let cases: [(&str, &str, Vec<&str>); 8] = [
        ("kafka", "inconsistent-offsets", vec![SEND_1, SEND_2, shifted]),
        ("kafka", "duplicate", vec![SEND_1, SEND_2, shifted]),
        ("kafka", "unseen", vec![SEND_1, SEND_2, POLL_1, "1 ok final-poll [[:poll {}]]"]),
        (
            "list-append",
            "append-order",
            vec!["0 ok txn [[:append 1 5] [:append 1 6]]", "1 ok txn [[:r 1 [6 5]]]"],
        ),
        (
            "list-append",
            "dirty-update",
            vec!["0 fail txn [[:append 1 5]]", appends[1], "2 ok txn [[:r 1 [5 6]]]"],
        ),
        (
            "list-append",
            "incompatible-order",
            [&appends[..], &reads, &["3 ok txn [[:r 1 [5 6]]]"]].concat(),
        ),
        (
            "list-append",
            "incompatible-order",
            [&appends[..], &reads[..2], &["3 ok txn [[:r 1 [6]]]", "3 ok txn [[:r 1 [5 7]]]"]]
                .concat(),
        ),
        (
            "rw-register/read-atomic",
            "no-read-atomic-order",
            [&writes[..], &["2 ok txn [[:r 1 1] [:r 2 2]]"]].concat(),
        ),
    ];
    for (checker, kind, lines) in cases {
        let verdict = run(checker, &lines);
        let finding = verdict.findings.iter().find(|finding| finding.kind.as_deref() == Some(kind));
        let claim = 2 * lines.len() as u64 - 1;
        assert!(finding.is_some_and(|finding| finding.operations.contains(&claim)), "{verdict:#?}");
    }
}

#[test]
fn a_final_read_that_times_out_proves_no_loss() {
    let (timeout, poll_timeout) = ("1 timeout final nil", "2 timeout final-poll [[:poll]]");
    let skipping = r#"1 ok poll [[:poll {"k" [[1 2]]}]]"#;
    let histories: [(&str, &[&str]); 8] = [
        ("broadcast", &["0 ok broadcast 0", "1 ok read []", timeout]),
        ("broadcast", &["0 ok broadcast 0", "0 ok final [0]", timeout]),
        ("set-full", &["0 ok add 0", "1 ok read []", "1 timeout read nil"]),
        ("pn-counter", &["0 ok add 1", timeout]),
        ("pn-counter", &["0 ok add 1", "0 ok final 1", timeout]),
        ("kafka", &[SEND_1, poll_timeout]),
        ("kafka", &[SEND_1, SEND_2, r#"2 ok final-poll [[:poll {"k" [[0 1]]}]]"#, poll_timeout]),
        // The poll that timed out may have returned the first value, and committed its offset.
        ("kafka", &[SEND_1, SEND_2, "3 timeout poll [[:poll]]", skipping, poll_timeout]),
    ];
    for (checker, lines) in histories {
        let verdict = run(checker, lines);
        assert_eq!(verdict.validity, Validity::Unknown, "{lines:?}");
        assert_eq!(kinds(&verdict), ["no-final-read"], "{lines:?}");
        assert_eq!(verdict.findings[0].operations, [2 * lines.len() as u64 - 1]);
    }
}

#[test]
fn a_final_read_that_times_out_hides_no_proven_loss() {
    let (timeout, poll_timeout) = ("1 timeout final nil", "2 timeout final-poll [[:poll]]");
    let skipping = r#"1 ok poll [[:poll {"k" [[1 2]]}]]"#;
    let histories: [(&str, &str, &[&str]); 4] = [
        ("broadcast", "lost", &["0 ok broadcast 0", "2 ok final []", timeout]),
        ("pn-counter", "wrong-read", &["0 ok add 1", "2 ok final 0", timeout]),
        ("kafka", "unseen", &[SEND_1, "1 ok final-poll [[:poll {}]]", poll_timeout]),
        ("kafka", "lost-write", &[SEND_1, SEND_2, skipping, poll_timeout]),
    ];
    for (checker, kind, lines) in histories {
        let verdict = run(checker, lines);
        assert_eq!((verdict.validity, kinds(&verdict)), (Validity::Invalid, vec![kind]));
    }
}

#[test]
fn null_is_an_empty_list() {
    let histories: [(&str, &[&str]); 5] = [
        ("broadcast", &["1 ok read EMPTY", "0 ok broadcast 0", "1 ok final [0]"]),
        ("broadcast", &["0 ok broadcast 0", "1 ok final EMPTY"]),
        ("set-full", &["1 ok read EMPTY", "0 ok add 0", "1 ok read [0]"]),
        ("set", &["1 ok read EMPTY", "0 ok add 0", "1 ok read [0]"]),
        ("kafka", &[r#"1 ok poll [[:poll {"k" EMPTY}]]"#, SEND_1, POLL_1]),
    ];
    for (checker, lines) in histories {
        let [null, empty] = ["nil", "[]"].map(|empty| {
            let lines: Vec<String> =
                lines.iter().map(|line| line.replace("EMPTY", empty)).collect();
            verdict(checker, &sequential(&lines))
        });
        assert_eq!((null.validity, kinds(&null)), (empty.validity, kinds(&empty)), "{lines:?}");
    }
}

#[test]
fn no_checker_skips_an_unknown_function_or_key() {
    let valid: [(&[&str], &[&str]); 11] = [
        (&["register", "cas-register"], &["0 ok write 1", "0 ok read 1"]),
        (&["mutex"], &["0 ok acquire nil", "0 ok release nil"]),
        (&["set", "set-full"], &["0 ok add 1", "0 ok read [1]"]),
        (&["broadcast"], &["0 ok broadcast 1", "0 ok read [1]"]),
        (&["queue", "unordered-queue", "total-queue"], &["0 ok enqueue 1", "0 ok dequeue 1"]),
        (&["log"], &["0 ok append 1", "0 ok read [1]"]),
        (&["counter", "pn-counter"], &["0 ok add 1", "0 ok final 1"]),
        (&["unique-ids"], &["0 ok generate 1", "0 ok generate 2"]),
        (&["bank"], &["0 ok read {0 5}", "0 ok read {0 5}"]),
        (&["comments"], &["0 ok write 1", "0 ok read [1]"]),
        (&["kafka"], &[SEND_1, POLL_1]),
    ];
    let transactions: [(&[&str], &[&str]); 2] = [
        (&["list-append"], &["0 ok txn [[:append 1 1]]", "0 ok txn [[:r 1 [1]]]"]),
        (
            &[
                "rw-register",
                "multi-register",
                "long-fork",
                "read-committed",
                "monotonic-atomic-view",
                "read-atomic",
                "causal",
            ],
            &["0 ok txn [[:w 1 1]]", "0 ok txn [[:r 1 1]]"],
        ),
    ];
    // These check every operation in the same way, whatever its function.
    let mut covered = vec!["echo", "stats", "exceptions"];
    for (checkers, lines) in valid.iter().chain(&transactions) {
        for &checker in *checkers {
            covered.push(checker);
            assert_eq!(run(checker, lines).validity, Validity::Valid, "{checker}");
            for unknown in ["0 ok frobnicate 1", "0 ok frobnicate nil", "0 info frobnicate nil"] {
                let verdict = run(checker, &[lines, &[unknown][..]].concat());
                assert_eq!(verdict.validity, Validity::Unknown, "{checker}: {unknown}");
            }
            // The same operations, but on two different objects.
            let mut operations = sequential(lines).operations().to_vec();
            for operation in &mut operations {
                operation.extra.push(("key".into(), (operation.index / 2).into()));
            }
            // Steps name their own keys.
            if !lines[0].contains("[[") {
                let verdict = verdict(checker, &History::new(operations));
                assert_eq!(verdict.validity, Validity::Unknown, "{checker} with keys");
            }
        }
    }
    let missing = registry::ALL.iter().find(|entry| !covered.contains(&entry.name));
    assert_eq!(missing.map(|entry| entry.name), None);
}
