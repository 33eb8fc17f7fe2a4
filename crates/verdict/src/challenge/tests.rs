use glomers_check::{OperationKind, edn};
use glomers_plan::numbered_nodes;
use glomers_run::registry::find_setting;

use super::*;

/// The kind of the finding on a history of two nodes, or `valid`. Each line is an operation: its
/// node, outcome, function and value. `final` is the outcome of a successful final read.
/// The line `stale` stands for a stale read of `seq-kv`.
fn check(workload: &str, lines: &[&str]) -> String {
    let mut plan = Plan { nodes: numbered_nodes(2), concurrency: 2, ..Plan::new(workload, 1) };
    let setting = find_setting("checks", &plan).expect("the workload has it");
    plan.settings.set(setting, "challenge").expect("a valid value");
    let mut checks = ChallengeChecks::new(&plan, Mode::Strict).expect("they are on");
    for (index, line) in (0..).step_by(2).zip(lines) {
        if *line == "stale" {
            checks.observe_stale_reads();
            continue;
        }
        let [node, outcome, f, value] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let value = edn::read(value).expect("valid EDN");
        let argument = if value.as_map().is_some() { vec!["k"].into() } else { value.clone() };
        let mut invocation = Operation::invoke(u64::from(node == "n1"), f, argument).at(index, 0);
        let mark = if f == "assign" { "seek-to-beginning?" } else { "final?" };
        invocation.extra.extend((outcome == "final").then(|| (mark.into(), true.into())));
        let kind = OperationKind::from_name(outcome).unwrap_or(OperationKind::Ok);
        let completion = Operation { kind, value, ..invocation.clone() }.at(index + 1, 0);
        for operation in [invocation, completion] {
            checks.observe(&operation, &Phase::new(&plan));
        }
    }
    let verdict = checks.finish();
    match verdict.validity {
        Validity::Invalid => verdict.findings[0].kind().expect("it has one").to_string(),
        validity => validity.to_string(),
    }
}

#[test]
fn only_a_later_acknowledged_write_on_the_same_node_must_win() {
    for (first, second, expected) in [
        ("n0 ok", "n0 ok", "missing-write"),
        ("n0 ok", "n1 ok", "valid"),
        ("n0 ok", "n0 info", "valid"),
        ("n0 info", "n0 ok", "valid"),
    ] {
        let writes = [format!("{first} txn [[:w 0 1]]"), format!("{second} txn [[:w 0 2]]")];
        let lines = [&writes[0], &writes[1], "n0 final txn [[:r 0 1]]", "n1 final txn [[:r 0 1]]"];
        assert_eq!(check("txn-rw-register", &lines), expected, "{lines:?}");
    }
}

#[test]
fn a_write_must_win_over_the_value_that_its_transaction_read() {
    for (second, expected) in [
        ("n1 ok txn [[:r 0 1] [:w 0 2]]", "missing-write"),
        ("n1 ok txn [[:r 0 nil] [:w 0 2]]", "valid"),
        ("n1 info txn [[:r 0 1] [:w 0 2]]", "valid"),
    ] {
        let reads = ["n0 final txn [[:r 0 1]]", "n1 final txn [[:r 0 1]]"];
        let lines = ["n0 ok txn [[:w 0 1]]", second, reads[0], reads[1]];
        assert_eq!(check("txn-rw-register", &lines), expected, "{second}");
    }
}

#[test]
fn a_key_without_a_final_read_on_one_node_is_unknown() {
    let lines = ["n0 ok txn [[:w 0 1]]", "n0 final txn [[:r 0 1]]", "n1 final txn [[:r 1 nil]]"];
    assert_eq!(check("txn-rw-register", &lines), "unknown");
}

#[test]
fn a_message_is_missing_only_if_a_poll_proves_it() {
    for (poll, expected) in [
        (r#"n1 ok poll [[:poll {"k" [[4 7]]}]]"#, "valid"),
        (r#"n1 ok poll [[:poll {"k" [[5 8]]}]]"#, "missing-write"),
        (r#"n1 ok poll [[:poll {"k" []}]]"#, "missing-write"),
        (r#"n1 ok poll [[:poll {"k" [[3 6]]}]]"#, "unknown"),
        ("n1 info poll [[:poll]]", "unknown"),
    ] {
        let lines = [r#"n0 ok send [[:send "k" [4 7]]]"#, r#"n1 final assign ["k"]"#, poll];
        assert_eq!(check("kafka", &lines), expected, "{poll}");
    }
}

#[test]
fn a_node_may_list_the_highest_commit_or_the_latest() {
    let judge = |last: &str, listed: u64| {
        let commits = [1, 5].map(|it| format!(r#"n0 ok poll [[:poll {{"k" [[{it} 0]]}}]]"#));
        let list = format!(r#"n1 final list_committed_offsets {{"k" {listed}}}"#);
        check("kafka", &[&commits[0], &commits[1], r#"n1 ok assign ["k"]"#, last, &list])
    };
    let verdicts = [1, 3, 4, 5].map(|it| judge(r#"n1 ok poll [[:poll {"k" [[3 0]]}]]"#, it));
    assert_eq!(verdicts, ["wrong-commit", "valid", "wrong-commit", "valid"]);
    assert_eq!(judge("n1 info poll [[:poll]]", 4), "valid", "that poll may have committed 4");
}

#[test]
fn seq_kv_may_apply_a_repeated_commit_in_the_past() {
    let judge = |offsets: [u64; 3], more: &[&str]| {
        let [a, b, c] = offsets.map(|it| format!(r#"n0 ok poll [[:poll {{"k" [[{it} 0]]}}]]"#));
        let lines = [&a, &b, &c, r#"n1 final list_committed_offsets {"k" 3}"#];
        check("kafka", &[&lines, more].concat())
    };
    assert_eq!(judge([5, 3, 5], &["stale"]), "valid");
    assert_eq!(judge([5, 3, 4], &["stale"]), "wrong-commit");
    assert_eq!(judge([5, 3, 5], &[]), "wrong-commit");
}
