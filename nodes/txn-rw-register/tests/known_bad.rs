//! Buggy servers, each of which the workbench must detect.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use glomers_check::txn::weak::Level;
use glomers_check::{Finding, History, WeakIsolation, check};
use glomers_node::{ErrorCode, Node, RawValue, Router, RpcError};
use glomers_workbench::{Outcome, Simulation, Validity};
use txn_rw_register::{Function, Txn, TxnOk};

use crate::caught::assert_caught;

/// A single node that interleaves concurrent transactions.
struct Buggy {
    node: Node,
    bug: Bug,
    registers: RefCell<BTreeMap<String, Box<RawValue>>>,
}

#[derive(Clone, Copy)]
enum Bug {
    /// Makes each write visible to all transactions at once, and continues.
    WritesAtOnce,
    /// Like `WritesAtOnce`, but occasionally aborts a transaction without undoing its writes.
    KeepsWhatWasAborted,
    /// Buffers its writes until the end, and then applies them one by one.
    EndsOneByOne,
}

impl Buggy {
    fn router(node: Node, bug: Bug) -> Router<Self> {
        Router::new(Self { node, bug, registers: RefCell::default() }).on(Self::txn)
    }

    async fn txn(&self, mut request: Txn) -> Result<TxnOk, RpcError> {
        let mut later = BTreeMap::new();
        for (function, key, value) in &mut request.txn {
            match (function, self.bug) {
                (Function::Read, _) => {
                    let own = later.get(key.get()).cloned();
                    let current = || self.registers.borrow().get(key.get()).cloned();
                    *value = own.or_else(current).unwrap_or_else(|| RawValue::NULL.to_owned());
                }
                (Function::Write, Bug::EndsOneByOne) => {
                    later.insert(key.get().to_owned(), value.clone());
                }
                (Function::Write, _) => self.write(key.get().to_owned(), value.clone()).await,
            }
        }
        for (key, value) in later {
            self.write(key, value).await;
        }
        if matches!(self.bug, Bug::KeepsWhatWasAborted) && self.node.rng().chance(0.1) {
            return Err(RpcError::new(
                ErrorCode::TXN_CONFLICT,
                "conflict with another transaction",
            ));
        }
        Ok(TxnOk { txn: request.txn })
    }

    async fn write(&self, key: String, value: Box<RawValue>) {
        self.registers.borrow_mut().insert(key, value);
        self.node.sleep(Duration::from_millis(1)).await;
    }
}

fn run(bug: Bug, models: &str) -> Outcome {
    Simulation::new("txn-rw-register")
        .node_count(1)
        .concurrency(10)
        .rate_hz(1000.0)
        .time_limit(Duration::from_secs(2))
        .setting("consistency-models", models)
        .run(move |node| Buggy::router(node, bug))
}

/// What a checker of this level finds.
fn findings(outcome: &Outcome, level: Level) -> Vec<Finding> {
    let verdict = check(&History::new(outcome.history.clone()), WeakIsolation::new(level));
    assert_eq!(verdict.validity, Validity::Invalid);
    verdict.findings
}

#[test]
fn reading_what_a_transaction_wrote_in_passing_is_caught() {
    let outcome = run(Bug::WritesAtOnce, "read-committed");
    assert_caught(&outcome, "G1b");
    assert!(!findings(&outcome, Level::MonotonicAtomicView)[0].operations.is_empty());
}

#[test]
fn reading_what_was_aborted_is_caught() {
    let outcome = run(Bug::KeepsWhatWasAborted, "read-committed");
    assert_caught(&outcome, "G1a");
}

#[test]
fn seeing_half_a_transaction_is_caught() {
    let outcome = run(Bug::EndsOneByOne, "read-uncommitted");
    assert!(findings(&outcome, Level::ReadAtomic)[0].operations.len() > 1);
}
