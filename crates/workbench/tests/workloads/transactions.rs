//! txn-list-append and txn-rw-register.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::Validity;
use glomers_node::{Node, Router, RpcError, messages};
use glomers_verdict::WarningKind;
use glomers_workbench::{Outcome, Simulation};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{assert_caught, busy, kinds, warning_kinds};

#[derive(Clone, Serialize, Deserialize)]
struct Txn {
    txn: Vec<(String, u64, Value)>,
}
#[derive(Clone, Serialize, Deserialize)]
struct TxnOk {
    txn: Vec<(String, u64, Value)>,
}

messages! {
    "txn" Txn => "txn_ok" TxnOk;
}

#[derive(Clone, Copy, PartialEq)]
enum Behavior {
    Correct,
    /// Lets other transactions run between two micro-operations.
    Pauses,
    /// Omits the first micro-operation from its reply.
    Omits,
    /// Keeps only the first write to each key.
    DropsWrites,
    /// Each node has its own state, and sends nothing.
    Isolated,
    /// Each node has its own state, but sends messages.
    Chatty,
}

type State = Rc<RefCell<BTreeMap<u64, Value>>>;

struct Server {
    node: Node,
    behavior: Behavior,
    state: State,
}

impl Server {
    async fn txn(&self, request: Txn) -> Result<TxnOk, RpcError> {
        let mut txn = request.txn;
        if self.behavior == Behavior::Chatty {
            self.node.lin_kv().write("heartbeat", 0).await?;
        }
        let mut own = BTreeMap::new();
        for (f, key, value) in &mut txn {
            if self.behavior == Behavior::Pauses {
                self.node.sleep(Duration::from_millis(3)).await;
            }
            let mut state = self.state.borrow_mut();
            match f.as_str() {
                "r" => *value = own.get(key).or(state.get(key)).cloned().unwrap_or(Value::Null),
                "w" if self.behavior == Behavior::DropsWrites => {
                    own.insert(*key, value.clone());
                    state.entry(*key).or_insert_with(|| value.clone());
                }
                "w" => drop(state.insert(*key, value.clone())),
                _ => match state.entry(*key).or_insert_with(|| json!([])) {
                    Value::Array(list) => list.push(value.clone()),
                    other => panic!("{other} is not a list"),
                },
            }
        }
        if self.behavior == Behavior::Omits && txn.len() == 4 {
            txn.remove(0);
        }
        Ok(TxnOk { txn })
    }
}

fn run(simulation: &Simulation, behavior: Behavior) -> Outcome {
    let state = State::default();
    simulation.run(move |node| {
        let is_shared = !matches!(behavior, Behavior::Isolated | Behavior::Chatty);
        let state = if is_shared { Rc::clone(&state) } else { State::default() };
        Router::new(Server { node, behavior, state }).on(Server::txn)
    })
}

#[test]
fn fail_fast_ends_soon_after_an_anomaly_and_only_then() {
    for workload in ["txn-list-append", "txn-rw-register"] {
        let simulation = busy(workload, 11).time_limit(Duration::from_secs(10)).fail_fast();
        let [whole, short] = [Behavior::Correct, Behavior::Isolated].map(|it| run(&simulation, it));
        assert_eq!((whole.validity, short.validity), (Validity::Valid, Validity::Invalid));
        assert!(3 * short.history.len() < whole.history.len(), "{}", short.history.len());
    }
}

#[test]
fn serial_execution_is_strict_serializable() {
    for workload in ["txn-list-append", "txn-rw-register"] {
        run(&busy(workload, 11), Behavior::Correct).assert_valid();
    }
}

#[test]
fn interleaved_transactions_are_caught() {
    assert_caught(&run(&busy("txn-list-append", 12), Behavior::Pauses), &["transaction"]);
}

#[test]
fn a_weaker_level_can_be_chosen() {
    let lenient = busy("txn-rw-register", 13).setting("consistency-models", "read-uncommitted");
    run(&lenient, Behavior::Correct).assert_valid();
}

#[test]
fn a_reply_that_omits_a_micro_operation_is_caught() {
    for workload in ["txn-list-append", "txn-rw-register"] {
        run(&busy(workload, 14), Behavior::Omits).assert_invalid("reply-mismatch");
    }
}

#[test]
fn invisible_writes_get_a_warning_that_an_expectation_can_forbid() {
    let lenient = busy("txn-rw-register", 16).setting("consistency-models", "read-uncommitted");
    let strict =
        lenient.clone().expect("warnings.no-replication=0").expect("warnings.writes-not-read=0");
    assert_eq!(warning_kinds(run(&strict, Behavior::Correct).assert_valid()), []);
    for (behavior, kind) in [
        (Behavior::DropsWrites, WarningKind::WritesNotRead),
        (Behavior::Isolated, WarningKind::NoReplication),
        (Behavior::Chatty, WarningKind::NoReplication),
    ] {
        assert_eq!(warning_kinds(run(&lenient, behavior).assert_valid()), [kind]);
        let limit = format!("limit: warnings.{}=0", kind.name());
        assert_eq!(kinds(&run(&strict, behavior)), [limit]);
    }
    // Writes can't cross a partition that lasts for the whole run.
    run(&strict.nemesis_script("at 0s cut n0 from n1, n2"), Behavior::Chatty).assert_valid();
}

#[test]
fn a_limit_on_a_missing_metric_makes_a_run_unknown() {
    let lenient = busy("txn-rw-register", 16).setting("consistency-models", "read-uncommitted");
    for (limit, words) in [("workload.lost<5", "no metric"), ("warnings.typo=0", "`typo`")] {
        let limited = lenient.clone().expect(limit);
        let outcome = run(&limited, Behavior::Correct);
        assert_eq!(outcome.validity, Validity::Unknown);
        assert!(outcome.sentence.contains(words), "{}", outcome.sentence);
        let missed = run(&limited.expect("stats.ok-count<1"), Behavior::Correct);
        assert_eq!(kinds(&missed), ["limit: stats.ok-count<1"]);
    }
}

#[test]
fn options_shape_the_transactions() {
    let simulation = busy("txn-list-append", 15)
        .setting("max-txn-length", "1")
        .setting("key-count", "2")
        .setting("max-writes-per-key", "1000");
    let outcome = run(&simulation, Behavior::Correct);
    let invoked = outcome.history.iter().filter(|operation| operation.is_invoke());
    let lengths_and_keys = invoked.filter_map(|operation| match operation.value.as_sequence()? {
        [single] => single.as_sequence()?.get(1)?.as_int(),
        _ => panic!("{} does not have exactly one micro-operation", operation.value),
    });
    assert_eq!(lengths_and_keys.collect::<std::collections::BTreeSet<_>>().len(), 2);
}
