//! Keys, missing values and deletes mean what their recorders mean.

use super::with_files;
use crate::support::Ended;

/// Checks consecutive operations, which `;` separates. Each is a function and its other fields.
fn check(operations: &str, options: &str) -> Ended {
    let record = |(time, operation): (usize, &str)| {
        let (call, end) = (10 * time, 10 * time + 5);
        format!("{{:client 0 :call {call} :return {end} :op :{}}}\n", operation.trim())
    };
    let text: String = operations.split(';').enumerate().map(record).collect();
    with_files(&[("h.edn", &text)]).glomers(format!("check h.edn {options}"))
}

#[test]
fn every_checker_of_one_object_checks_each_key() {
    for (checker, [update, read], [five, six]) in [
        ("register", ["write", "read"], ["5", "6"]),
        ("counter", ["add", "read"], ["5", "6"]),
        ("set", ["add", "read"], ["[5]", "[6]"]),
        ("set-full", ["add", "read"], ["[5]", "[6]"]),
        ("broadcast", ["broadcast", "read"], ["[5]", "[6]"]),
        ("unordered-queue", ["enqueue", "dequeue"], ["5", "6"]),
        ("total-queue", ["enqueue", "dequeue"], ["5", "6"]),
    ] {
        for (first, second, code) in [(five, six, 0), (six, five, 1)] {
            let operations = [
                (update, 1, "5", "5"),
                (update, 2, "6", "6"),
                (read, 1, "nil", first),
                (read, 2, "nil", second),
            ];
            let [mut beside, mut pairs, mut both] = [const { String::new() }; 3];
            for (f, key, argument, result) in operations {
                for (kind, value) in [("invoke", argument), ("ok", result)] {
                    let head = format!(":process 0 :type :{kind} :f :{f} :final? {}", f == read);
                    beside += &format!("{{{head} :key {key} :value {value}}}\n");
                    pairs += &format!("{{{head} :value [{key} {value}]}}\n");
                    both += &format!("{{{head} :key {key} :value [{key} {value}]}}\n");
                }
            }
            for text in [beside, pairs, both] {
                let ended = with_files(&[("h.edn", &text)])
                    .glomers(format!("check h.edn --checker {checker}"));
                ended.expect_code(code).expect_said(&["of each key"]);
            }
        }
    }
}

#[test]
fn the_checker_of_a_workload_takes_keys_from_their_own_field() {
    for (value, code) in [(1, 0), (2, 1)] {
        let history =
            format!("write :key 1 :value 1; write :key 2 :value 2; read :key 1 :value {value}");
        check(&history, "--workload lin-kv").expect_code(code);
    }
}

#[test]
fn any_field_can_be_named_as_the_key() {
    let history = "write :path 1 :value 1; write :path 2 :value 2; read :path 1 :value 1";
    check(history, "").expect_code(1).expect_said(&["add --fields key=path"]);
    check(history, "--fields key=path").expect_code(0);
    check(&history.replace(":path", ":key 0 :path"), "--fields key=path").expect_code(0);
}

#[test]
fn an_operation_without_a_key_is_named() {
    for key in ["", ":key nil"] {
        let history = format!("write :key 1 :value 1; write {key} :value 2; read :key 1 :value 2");
        check(&history, "").expect_code(2).expect_said(&["Operation 2 has no key"]);
        check(&history, "--fields ignore=key").expect_code(0);
    }
}

#[test]
fn a_missing_value_may_read_as_its_zero_value() {
    let zero = "write :value 1; delete; read :value 0";
    for (history, options, code) in [
        (r#"write :value "a"; delete; read :value """#, "", 0),
        (r#"write :value "a"; read :value ""; delete"#, "", 1),
        (r#"read :value nil; write :value "a"; delete; read :value """#, "", 1),
        (zero, "", 2),
        (zero, "--initial 0", 0),
        (zero, "--initial nil", 1),
        ("write :value 1; delete; read :value nil", "--initial 0", 0),
        ("read :value nil; add :value 1; read :value 1", "--checker counter", 0),
        ("add :value 1; read :value nil", "--checker counter", 1),
    ] {
        check(history, options).expect_code(code);
    }
}

#[test]
fn a_delete_that_finds_nothing_is_a_read() {
    check("write :value 1; delete :found true; delete :found false", "").expect_code(0);
    check("write :value 1; delete :found false", "").expect_code(1);
    // This recorder sets the field only in reads.
    let unset = "write :value 1 :found false; delete :found false; read :found false";
    check(unset, "").expect_code(0);
}

#[test]
fn an_anomaly_needs_no_invocations() {
    for (write, [one, two]) in [("append", ["[1]", "[2]"]), ("w", ["1", "2"])] {
        for (seen, code, said) in [(two, 1, "operations  2"), ("nil", 2, "models serializable")] {
            let text = format!(
                "{{:process 0 :type :ok :value [[:{write} :a 1] [:r :b {seen}]]}}
                 {{:process 1 :type :ok :value [[:{write} :b 2] [:r :a {one}]]}}"
            );
            with_files(&[("h.edn", &text)])
                .glomers("check h.edn")
                .expect_code(code)
                .expect_said(&[said]);
        }
    }
}

/// A history of consecutive operations, each with its function, its argument and its result.
fn consecutive(operations: &[[&str; 3]]) -> String {
    let mut text = String::new();
    for [f, argument, result] in operations {
        text += &format!("{{:process 0 :type :invoke :f :{f} :value {argument}}}\n");
        text += &format!("{{:process 0 :type :ok :f :{f} :value {result}}}\n");
    }
    text
}

fn check_text(text: &str, options: &str) -> Ended {
    with_files(&[("h.edn", text)]).glomers(format!("check h.edn {options}"))
}

#[test]
fn transactions_in_pairs_are_checked_by_key() {
    let history = |seen: &str| {
        consecutive(&[
            ["txn", "[7 [[:w 1 3] [:w 2 4]]]", "[7 [[:w 1 3] [:w 2 4]]]"],
            ["write", "[8 [[:w 1 3]]]", "[8 [[:w 1 3]]]"],
            ["read", "[8 [[:r 1 nil] [:r 2 nil]]]", "[8 [[:r 1 3] [:r 2 nil]]]"],
            ["txn", "[7 [[:r 1 nil] [:r 2 nil]]]", &format!("[7 [[:r 1 3] [:r 2 {seen}]]]")],
        ])
    };
    for options in ["", "--checker multi-register", "--workload txn-rw-register"] {
        check_text(&history("4"), options).expect_code(0).expect_said(&["of each key"]);
        check_text(&history("nil"), options).expect_code(1).expect_said(&["Key 7"]);
    }
}

#[test]
fn a_transaction_of_two_steps_is_not_a_pair() {
    let write = ["txn", "[[:w 1 3] [:w 2 4]]", "[[:w 1 3] [:w 2 4]]"];
    let read = ["txn", "[[:r 2 nil] [:r 1 nil]]", "[[:r 2 nil] [:r 1 3]]"];
    let keyed = ["txn", "[7 [[:w 1 3]]]", "[7 [[:w 1 3]]]"];
    for options in ["", "--checker multi-register"] {
        check_text(&consecutive(&[write, read]), options).expect_code(1);
        check_text(&consecutive(&[keyed, write]), options)
            .expect_code(2)
            .expect_said(&["Operation 2 is not a [key, transaction] pair"]);
    }
}

#[test]
fn a_field_named_key_does_not_split_transactions() {
    let text = "{:process 0 :type :invoke :f :txn :key 1 :value [[:w 1 3]]}
                {:process 0 :type :ok :f :txn :key 1 :value [[:w 1 3]]}
                {:process 0 :type :invoke :f :txn :key 2 :value [[:r 1 nil]]}
                {:process 0 :type :ok :f :txn :key 2 :value [[:r 1 nil]]}";
    for options in ["", "--checker multi-register"] {
        check_text(text, options).expect_code(1);
    }
}

#[test]
fn a_drain_selects_the_total_queue_even_after_many_operations() {
    let mut operations = vec![["dequeue", "nil", "nil"]; 600];
    operations.extend([["enqueue", "1", "1"], ["enqueue", "2", "2"]]);
    for (drained, code) in [("[2 1]", 0), ("[2]", 1)] {
        let text = consecutive(&operations) + &consecutive(&[["drain", "nil", drained]]);
        check_text(&text, "").expect_code(code).expect_said(&["total-queue"]);
    }
}

#[test]
fn a_write_replaces_a_log() {
    for (seen, code) in [("[2 3]", 0), ("[1 2 3]", 1)] {
        let updates = [["append", "1", "1"], ["write", "2", "2"], ["append", "3", "3"]];
        let text = consecutive(&updates) + &consecutive(&[["read", "nil", seen]]);
        for options in ["", "--checker log"] {
            check_text(&text, options).expect_code(code);
        }
    }
}
