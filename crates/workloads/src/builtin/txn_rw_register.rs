//! txn-rw-register: transactions over registers, which are written and read.

use crate::challenge_checks;
use crate::prelude::*;
use crate::transactions::{self, READ_REQUEST};

pub(crate) const DEFINITION: Definition = Definition {
    name: "txn-rw-register",
    doc: "Transactions that read and write registers.",
    rpcs: &[&TXN],
    build: |plan| {
        challenge_checks::with_final_reads(
            transactions::workload(plan, &TXN, "w"),
            plan,
            read,
            Some(write),
        )
    },
    settings: &[
        &transactions::CONSISTENCY_MODELS,
        &transactions::KEY_COUNT,
        &transactions::MAX_TXN_LENGTH,
        &transactions::MAX_WRITES_PER_KEY,
        &challenge_checks::CHECKS,
    ],
    checker: registry::named("rw-register"),
    keys: Keys::None,
};

const TXN: Rpc = Rpc {
    name: "txn",
    doc: "Executes a transaction: micro-operations `[f, key, value]`, in order. `[\"r\", key, \
        null]` reads the value of a key: the reply has the value in place of `null`, which stays \
        if the key does not exist. `[\"w\", key, value]` sets the value, and the reply repeats it.",
    request: &[Field { name: "txn", shape: Shape::List(&Shape::Either(&[READ_REQUEST, WRITE])) }],
    reply_name: "txn_ok",
    reply: &[Field { name: "txn", shape: Shape::List(&Shape::Either(&[READ_REPLY, WRITE])) }],
};

const READ_REPLY: Shape = Shape::Tuple(&[Shape::Word("r"), Shape::Any, Shape::Any]);
const WRITE: Shape = Shape::Tuple(&[Shape::Word("w"), Shape::Any, Shape::Any]);

/// A transaction that reads these keys.
fn read(keys: &[Value]) -> (&'static str, Value) {
    let step = |key: &Value| Value::Vector(vec![Value::keyword("r"), key.clone(), Value::Nil]);
    (TXN.name, Value::Vector(keys.iter().map(step).collect()))
}

fn write(key: Value) -> (&'static str, Value) {
    (TXN.name, Value::Vector(vec![Value::Vector(vec![Value::keyword("w"), key, Value::Int(1)])]))
}
