//! A checker that was only inferred rejects no history whose values don't fit its model.

use crate::support::Sandbox;

/// For each checker, a wrong history that fits it, and correct ones of other models. An operation
/// is `F ARGUMENT > RESULT`, or `F ARGUMENT` if it returns its argument.
const HISTORIES: &[(&str, &str, &[&str])] = &[
    (
        "register",
        "write 1; read nil > 2",
        &[
            "write 1; read nil > #{1}",
            "write 1; read nil > 1.0",
            "write :a > :stored; write :b > :exists; read nil > :a",
            "write 1; cas [2 3] > 1; read nil > 1",
            "write :a; cas [1 :b]; read nil > :b",
            "write 1; read nil > {:value 1 :version 1}",
            "write 1; read nil > 1; delete nil; read nil > :not-found",
            "write {:x 1}; write {:y 2}; read nil > {:x 1 :y 2}",
            "write [1 5]; write [2 6]; read 1 > [1 5]; read 2 > [2 6]",
        ],
    ),
    ("register", "write :a; write :b; read 0 > :a", &[]),
    ("register", "write :a > :done; write :b > :done; read nil > :a", &[]),
    ("set-full", "add 1; read nil > [1]; read nil > []", &["add [1 2 3]; read nil > [1 2 3]"]),
    ("broadcast", "broadcast 1; read nil > [2]", &["broadcast 1; read nil > [{:id 1}]"]),
    ("pn-counter", "add 1; read nil > 2", &["add 1; add 2 > false; read nil > 1"]),
    (
        "queue",
        "enqueue 1; dequeue nil > 2",
        &[
            "enqueue 1; enqueue 2; dequeue nil > [1 2]",
            "enqueue 1; dequeue nil > {:job 1}",
            "enqueue 1; dequeue nil > 1; enqueue 2 > :full; dequeue nil",
        ],
    ),
    (
        "log",
        "append 1; read nil > [2]",
        &[
            "append 1; read nil > [[0 1]]",
            "append 1; append 2; read nil > 2",
            "append 1; append 2; read 1 > [2]",
        ],
    ),
    (
        "mutex",
        "acquire nil; acquire nil",
        &["acquire :a; acquire :b", "acquire nil > :ok; acquire nil > :busy"],
    ),
    ("unique-ids", "generate nil > 1; generate nil > 1", &["generate :a > 1; generate :b > 1"]),
    ("echo", "echo 1 > {:echo 2}", &["echo 1 > {:reply 1}"]),
    (
        "bank",
        "read nil > {0 5 1 5}; transfer {:from 0 :to 1 :amount 1}; read nil > {0 4 1 5}",
        &["transfer {:from 0 :to 1 :amount 1}; read 0 > {0 4}; read 1 > {1 6}"],
    ),
    (
        "rw-register",
        "txn [[:w 1 1]]; txn [[:r 1 nil]] > [[:r 1 2]]",
        &["txn [[:w 1 1]]; txn [[:r 1 nil]] > [[:r 1 {:value 1}]]"],
    ),
    (
        "list-append",
        "txn [[:append 1 1]]; txn [[:r 1 nil]] > [[:r 1 [2]]]",
        &[r#"txn [[:append 1 1]]; txn [[:r 1 nil]] > [[:r 1 ["1"]]]"#],
    ),
    (
        "kafka",
        "send [[:send 1 7]] > [[:send 1 [0 7]]]; poll [[:poll]] > [[:poll {1 [[0 8]]}]]",
        &[r#"send [[:send 1 7]] > [[:send 1 [0 7]]]; poll [[:poll]] > [[:poll {1 [[0 "7"]]}]]"#],
    ),
];

fn edn(operations: &str) -> String {
    let entries = operations.split("; ").enumerate().flat_map(|(process, operation)| {
        let (f, values) = operation.split_once(' ').expect("it has an argument");
        let (argument, result) = values.split_once(" > ").unwrap_or((values, values));
        [("invoke", argument), ("ok", result)].map(|(kind, value)| {
            format!("{{:process {process} :type :{kind} :f :{f} :value {value} :final? true}}\n")
        })
    });
    entries.collect()
}

#[test]
fn a_history_of_another_shape_is_unknown_until_the_checker_is_named() {
    let (sandbox, mut mistakes) = (Sandbox::new(), Vec::new());
    for (checker, wrong, others) in HISTORIES {
        let option = format!("--checker {checker}");
        let mut check = |history, options: &str, code, said: &str| {
            sandbox.write("history.edn", edn(history));
            let ended = sandbox.glomers(format!("check history.edn {options}"));
            if ended.code != Some(code) || !ended.stdout.contains(said) {
                mistakes.push(format!("{history} {options}\n{}", ended.stdout));
            }
        };
        check(wrong, "", 1, "");
        for other in *others {
            check(other, "", 2, &option);
            check(other, "", 2, "That checker reports: ");
            check(other, &option, 1, "");
        }
    }
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

#[test]
fn a_guess_is_part_of_the_verdict_with_the_strictest_model_that_accepts_the_history() {
    let stale =
        "txn [[:append 1 1]]; txn [[:r 1 nil]] > [[:r 1 []]]; txn [[:r 1 nil]] > [[:r 1 [1]]]";
    let sandbox = Sandbox::new();
    let check = |options: &str| sandbox.glomers(format!("check history.edn {options}"));
    for (history, option) in [
        ("enqueue 1; enqueue 2; dequeue nil > 2; dequeue nil > 1", "--checker total-queue"),
        (stale, "--consistency-models strong-session-serializable"),
    ] {
        sandbox.write("history.edn", edn(history));
        let said = format!("was guessed. The history is valid with `{option}`.");
        check("").expect_code(1).expect_said(&[&said]);
        check(option).expect_code(0);
    }
    check("--consistency-models strict-serializable").expect_said(&["was guessed.\n"]);
    sandbox.write("history.edn", edn("enqueue 1; dequeue nil > 2"));
    check("").expect_code(1).expect_said(&["The checker (queue) was guessed.\n"]);
    assert!(!check("--checker queue").expect_code(1).stdout.contains("guessed"));
}
