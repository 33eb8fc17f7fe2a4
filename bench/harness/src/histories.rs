//! Deterministic histories of simulated systems, from the generators of the checkers' own tests.

#[expect(dead_code, reason = "the crate's tests use the rest")]
#[path = "../../../crates/check/tests/support/clients.rs"]
mod objects;
#[path = "../../../crates/check/tests/support/transactions.rs"]
mod transactions;

use glomers_check::{History, Operation, OperationKind, Process, Value};

/// A linearizable register: how many clients, operations and different values (0: each is written
/// once), and how many of a thousand operations end with an unknown outcome.
pub(crate) fn register(
    clients: u64,
    operations: u64,
    values: u64,
    crashes_per_mille: u64,
) -> History {
    stale_register(clients, operations, values, crashes_per_mille, 0)
}

/// Like `register`, with a given number of stale reads per thousand.
pub(crate) fn stale_register(
    clients: u64,
    operations: u64,
    values: u64,
    crashes_per_mille: u64,
    stale_per_mille: u64,
) -> History {
    let clients = objects::Clients { clients, operations, crashes_per_mille, seed: 1 };
    objects::RegisterClients { clients, values, stale_per_mille }.history()
}

/// Linearizable texts: operations, clients, keys; gets, puts and crashes per thousand; and the
/// number of the first stale read, if any.
pub(crate) fn texts(
    (operations, clients, keys, gets_per_mille, puts_per_mille, crashes_per_mille, stale_read): (
        u64,
        u64,
        u64,
        u64,
        u64,
        u64,
        Option<u64>,
    ),
) -> History {
    let clients = objects::Clients { clients, operations, crashes_per_mille, seed: 1 };
    objects::texts(
        &clients,
        objects::TextOperations { keys, gets_per_mille, puts_per_mille, stale_read },
    )
}

/// A linearizable queue.
pub(crate) fn queue(clients: u64, operations: u64) -> History {
    objects::queue(&objects::Clients { clients, operations, crashes_per_mille: 0, seed: 1 })
}

/// A linearizable set.
pub(crate) fn adds_and_reads(clients: u64, operations: u64, crashes_per_mille: u64) -> History {
    objects::set(&objects::Clients { clients, operations, crashes_per_mille, seed: 1 })
}

/// Strictly serializable transactions that append to lists.
pub(crate) fn lists(transactions: usize) -> History {
    History::new(transactions::Workload::new(transactions::Data::Lists, transactions).history())
}

/// Like `lists`, but one read in five is stale.
pub(crate) fn stale_lists(transactions: usize) -> History {
    let workload = transactions::Workload::new(transactions::Data::Lists, transactions);
    History::new(transactions::Workload { stale_percent: 20, ..workload }.history())
}

/// Like `lists`, with registers.
pub(crate) fn registers(transactions: usize) -> History {
    History::new(transactions::Workload::new(transactions::Data::Registers, transactions).history())
}

/// Ids that all differ, each generated after the one before.
pub(crate) fn ids(operations: u64) -> History {
    in_turn((0..operations).map(|number| {
        let id = Value::from(number.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        (Operation::invoke(number % 10, "generate", ()), id)
    }))
}

/// Additions to a counter, and a final read by each of ten clients.
pub(crate) fn counter(operations: u64) -> History {
    let additions = (0..operations).map(|number| {
        let amount = Value::from(number as i64 % 10 - 5);
        (Operation::invoke(number % 10, "add", amount.clone()), amount)
    });
    let sum: i64 = (0..operations).map(|number| number as i64 % 10 - 5).sum();
    let reads = (0..10).map(|client| {
        let mut read = Operation::invoke(client, "read", ());
        read.extra.push(("final?".into(), Value::Bool(true)));
        (read, Value::from(sum))
    });
    in_turn(additions.chain(reads))
}

/// Elements added to a set, and a final read by each of ten clients.
pub(crate) fn set(operations: u64) -> History {
    let adds = (0..operations).map(|number| {
        let element = Value::from(number);
        (Operation::invoke(number % 10, "add", element.clone()), element)
    });
    let all = Value::Vector((0..operations).map(Value::from).collect());
    let reads = (0..10).map(|client| (Operation::invoke(client, "read", ()), all.clone()));
    in_turn(adds.chain(reads))
}

/// Ten clients send to their own keys in turn, and each polls the messages since its last poll.
pub(crate) fn logs(operations: u64) -> History {
    const KEYS: usize = 100;
    let (mut logs, mut next) = (vec![Vec::new(); KEYS], vec![0; KEYS]);
    in_turn((0..operations).map(|number| {
        let (round, client) = (number as usize / 10, number as usize % 10);
        let key = (round / 2 * 10 + client) % KEYS;
        let (log, name) = (&mut logs[key], Value::from(key.to_string()));
        let step = |step: Vec<Value>| Value::Vector(vec![Value::Vector(step)]);
        if round.is_multiple_of(2) {
            let message = Value::from(log.len());
            let placed =
                Value::Vector(vec![Value::from(log.len() as u64 * 9_000_000_000), message.clone()]);
            log.push(placed.clone());
            let send = |value: Value| step(vec![Value::keyword("send"), name.clone(), value]);
            return (Operation::invoke(client as u64, "send", send(message)), send(placed));
        }
        let first = std::mem::replace(&mut next[key], log.len());
        let batch = Value::Map(vec![(name, Value::Vector(log[first..].to_vec()))]);
        let poll = Operation::invoke(client as u64, "poll", step(vec![Value::keyword("poll")]));
        (poll, step(vec![Value::keyword("poll"), batch]))
    }))
}

/// Concurrent enqueues of three different values, followed by three dequeues.
pub(crate) fn enqueued_at_once(clients: u64) -> History {
    let enqueues = (0..clients).map(|client| Operation::invoke(client, "enqueue", client % 3));
    at_once(enqueues, (0..3).map(|item| (Operation::invoke(0, "dequeue", ()), Value::from(item))))
}

/// Concurrent writes of five different values, followed by a read. Optionally, every other write is
/// a compare-and-set.
pub(crate) fn written_at_once(clients: u64, has_cas: bool) -> History {
    let mut value = 0;
    let mut writes: Vec<Operation> = (0..clients)
        .map(|client| {
            let before = std::mem::replace(&mut value, client * 7 % 5);
            match has_cas && client % 2 == 1 {
                true => Operation::invoke(client, "cas", vec![before, value]),
                false => Operation::invoke(client, "write", value),
            }
        })
        .collect();
    // They complete in a different order than they took effect.
    if has_cas {
        writes.sort_by_key(|write| match write.process {
            Process::Client(client) => client.wrapping_mul(0x9E37_79B9_7F4A_7C15),
            Process::Nemesis => 0,
        });
    }
    at_once(
        writes.into_iter(),
        std::iter::once((Operation::invoke(0, "read", ()), Value::from(value))),
    )
}

/// Concurrent adds of 1, 2 or 3, followed by a read of the sum.
pub(crate) fn added_at_once(clients: u64) -> History {
    let sum: u64 = (0..clients).map(|client| 1 + client % 3).sum();
    let additions = (0..clients).map(|client| Operation::invoke(client, "add", 1 + client % 3));
    at_once(additions, std::iter::once((Operation::invoke(0, "read", ()), Value::from(sum))))
}

/// A counter with ten clients that add -1, 0 or 1, and ten that read it meanwhile.
pub(crate) fn sums(operations: u64) -> History {
    let mut sum = 0;
    let entries = (0..operations / 2).flat_map(|number| {
        let amount = number as i64 % 3 - 1;
        sum += amount;
        let add = Operation::invoke(number % 10, "add", amount);
        let read = Operation::invoke(10 + number % 10, "read", ());
        let seen = read.completed(OperationKind::Ok, sum);
        [add.clone(), read, seen, add.completed(OperationKind::Ok, amount)]
    });
    entries.zip(0..).map(|(entry, index)| entry.at(index, index * 1_000)).collect()
}

/// Registers that are each written, read and written again.
pub(crate) fn registers_by_key(keys: u64) -> History {
    in_turn((0..keys).flat_map(|key| {
        let pair = |value: Value| Value::Vector(vec![Value::from(key), value]);
        let operation = |f, asked: Value, found: Value| {
            (Operation::invoke(key % 10, f, pair(asked)), pair(found))
        };
        [
            operation("write", 1.into(), 1.into()),
            operation("read", Value::Nil, 1.into()),
            operation("write", 2.into(), 2.into()),
        ]
    }))
}

/// Concurrent operations, followed by sequential ones.
fn at_once(
    operations: impl Iterator<Item = Operation>,
    then: impl Iterator<Item = (Operation, Value)>,
) -> History {
    let begins: Vec<Operation> = operations.collect();
    let ends = begins.iter().map(|begin| begin.completed(OperationKind::Ok, begin.value.clone()));
    let then =
        then.flat_map(|(begin, found)| [begin.clone(), begin.completed(OperationKind::Ok, found)]);
    let entries = begins.iter().cloned().chain(ends).chain(then);
    entries.zip(0..).map(|(entry, index)| entry.at(index, index * 1_000)).collect()
}

/// Sequential operations, each with its result.
fn in_turn(operations: impl Iterator<Item = (Operation, Value)>) -> History {
    let entries = operations
        .flat_map(|(begin, value)| [begin.clone(), begin.completed(OperationKind::Ok, value)]);
    entries.enumerate().map(|(index, entry)| entry.at(index as u64, index as u64 * 1_000)).collect()
}
