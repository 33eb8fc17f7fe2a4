//! Deterministic pseudorandom histories of simulated objects.

use std::cell::Cell;
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use glomers_check::{History, Operation, OperationKind, Value};

/// A small random number generator (xorshift64*). These histories need neither a crate nor good
/// statistics.
pub(crate) struct Random(u64);

impl Random {
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_F491_4F6C_DD1D) >> 33) % bound
    }
}

/// Clients that keep an object busy, each running one operation at a time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clients {
    pub(crate) clients: u64,
    pub(crate) operations: u64,
    /// How many operations per thousand have an unknown outcome. A third of these have taken effect
    /// by then, a third take effect much later, and a third never do.
    pub(crate) crashes_per_mille: u64,
    pub(crate) seed: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Moment {
    Begin,
    Effect,
    End,
}

/// An open operation, with its eventual outcome.
struct Underway {
    operation: Operation,
    end: OperationKind,
    client: usize,
}

impl Clients {
    /// Generates the clients' history. `ask` makes an operation for a client, given how many came
    /// before. `perform` applies it at a random moment between its invocation and completion, and
    /// returns the result; `None` if it is refused.
    pub(crate) fn history(
        &self,
        mut ask: impl FnMut(&mut Random, u64, u64) -> Operation,
        mut perform: impl FnMut(&mut Random, &Operation) -> Option<Value>,
    ) -> History {
        let mut random =
            Random(0x2545_F491_4F6C_DD1D ^ self.seed.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let mut names: Vec<u64> = (0..self.clients).collect();
        let (mut underway, mut operations) = (Vec::new(), Vec::new());
        let mut queue = BinaryHeap::new();
        for client in 0..self.clients as usize {
            queue.push(Reverse((random.below(1_000), Moment::Begin, client)));
        }
        while let Some(Reverse((now, moment, number))) = queue.pop() {
            match moment {
                Moment::Begin if underway.len() as u64 == self.operations => {}
                Moment::Begin => {
                    let index = underway.len();
                    let operation = ask(&mut random, names[number], index as u64);
                    operations.push(operation.clone().at(operations.len() as u64, now));
                    let effect = 1 + random.below(1_000);
                    let end = effect + 1 + random.below(1_000);
                    let is_lost = random.below(1_000) < self.crashes_per_mille;
                    let effect = match random.below(3) {
                        1 if is_lost => Some(end + random.below(100_000)),
                        2 if is_lost => None,
                        _ => Some(effect),
                    };
                    queue.extend(
                        effect.map(|effect| Reverse((now + effect, Moment::Effect, index))),
                    );
                    queue.push(Reverse((now + end, Moment::End, index)));
                    let end = if is_lost { OperationKind::Info } else { OperationKind::Ok };
                    underway.push(Underway { operation, end, client: number });
                }
                Moment::Effect => {
                    let Underway { operation, end, .. } = &mut underway[number];
                    let seen = perform(&mut random, operation);
                    if *end == OperationKind::Ok {
                        match seen {
                            Some(seen) => operation.value = seen,
                            None => *end = OperationKind::Fail,
                        }
                    }
                }
                Moment::End => {
                    let Underway { operation, end, client } = &underway[number];
                    let completed = operation.completed(*end, operation.value.clone());
                    operations.push(completed.at(operations.len() as u64, now));
                    if *end == OperationKind::Info {
                        names[*client] += self.clients;
                    }
                    queue.push(Reverse((now + 1, Moment::Begin, *client)));
                }
            }
        }
        History::new(operations)
    }
}

/// Clients that read a register, write it, and compare and set it. It begins at 0.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RegisterClients {
    pub(crate) clients: Clients,
    /// The number of distinct values. With 0, each value is written once.
    pub(crate) values: u64,
    /// How many reads per thousand return a stale value. With 0, the history is linearizable.
    pub(crate) stale_per_mille: u64,
}

impl RegisterClients {
    pub(crate) fn history(&self) -> History {
        let state = Cell::new(0);
        let mut past = VecDeque::from([0]);
        self.clients.history(
            |random, client, number| {
                let mut value =
                    |fresh| if self.values == 0 { fresh } else { random.below(self.values) };
                let (from, to) = (value(state.get()), value(number + 1));
                match random.below(3) {
                    0 => Operation::invoke(client, "read", ()),
                    1 => Operation::invoke(client, "write", to),
                    _ => Operation::invoke(client, "cas", vec![from, to]),
                }
            },
            |random, operation| {
                let before = state.get();
                let after = match (operation.f.as_str(), operation.value.as_sequence()) {
                    ("read", _) => {
                        let is_stale = random.below(1_000) < self.stale_per_mille;
                        return Some(Value::from(if is_stale { past[0] } else { before }));
                    }
                    (_, None) => &operation.value,
                    (_, Some([from, to])) if *from == Value::from(before) => to,
                    _ => return None,
                };
                let after = after.as_int().unwrap_or_default() as u64;
                if after != before {
                    past.push_back(after);
                    past.drain(..past.len().saturating_sub(4));
                    state.set(after);
                }
                Some(operation.value.clone())
            },
        )
    }
}

/// The mix of operations on strings.
#[derive(Clone, Copy)]
pub(crate) struct TextOperations {
    pub(crate) keys: u64,
    /// Reads and puts per thousand operations; the others append.
    pub(crate) gets_per_mille: u64,
    pub(crate) puts_per_mille: u64,
    /// The number of a read that misses the last item, so that the history is not linearizable.
    pub(crate) stale_read: Option<u64>,
}

/// Clients that append to strings, put them and read them, as in tests of key-value stores.
pub(crate) fn texts(clients: &Clients, operations: TextOperations) -> History {
    let mut texts = vec![Vec::<String>::new(); operations.keys as usize];
    let mut reads = 0;
    clients.history(
        |random, client, number| {
            let key = random.below(operations.keys);
            let item = format!("x {client} {number} y");
            let choice = random.below(1000);
            let mut operation = if choice < operations.gets_per_mille {
                Operation::invoke(client, "get", ())
            } else if choice < operations.gets_per_mille + operations.puts_per_mille {
                Operation::invoke(client, "put", item)
            } else {
                Operation::invoke(client, "append", item)
            };
            operation.extra.push(("key".into(), Value::from(key)));
            operation
        },
        |_, operation| {
            let text = &mut texts
                [operation.get("key").and_then(Value::as_int).unwrap_or_default() as usize];
            match (operation.f.as_str(), operation.value.as_str()) {
                ("append", Some(item)) => text.push(item.to_owned()),
                ("put", Some(item)) => *text = vec![item.to_owned()],
                _ => {
                    reads += 1;
                    let is_stale =
                        operations.stale_read.is_some_and(|stale| reads >= stale) && text.len() > 6;
                    let seen = if is_stale { text.len() - 6 } else { text.len() };
                    return Some(Value::from(text[..seen].concat().as_str()));
                }
            }
            Some(operation.value.clone())
        },
    )
}

/// Clients that append to strings and read them: 70% of the operations are appends, to one of ten
/// keys. Linearizable.
pub(crate) fn logs(clients: u64, operations_each: u64) -> History {
    let clients =
        Clients { clients, operations: clients * operations_each, crashes_per_mille: 0, seed: 0 };
    let operations =
        TextOperations { keys: 10, gets_per_mille: 300, puts_per_mille: 0, stale_read: None };
    texts(&clients, operations)
}

/// Clients of a queue, with as many enqueues of distinct values as dequeues. Linearizable.
pub(crate) fn queue(clients: &Clients) -> History {
    let mut queue = VecDeque::new();
    clients.history(
        |random, client, number| match random.below(2) {
            0 => Operation::invoke(client, "enqueue", number),
            _ => Operation::invoke(client, "dequeue", ()),
        },
        |_, operation| {
            if operation.f == "dequeue" {
                return Some(queue.pop_front().unwrap_or(Value::Nil));
            }
            queue.push_back(operation.value.clone());
            Some(operation.value.clone())
        },
    )
}

/// Clients of a set: half of the operations add elements that all differ, the others read.
/// Linearizable.
pub(crate) fn set(clients: &Clients) -> History {
    let mut elements = Vec::new();
    clients.history(
        |random, client, number| match random.below(2) {
            0 => Operation::invoke(client, "add", number),
            _ => Operation::invoke(client, "read", ()),
        },
        |_, operation| {
            if operation.f == "read" {
                return Some(Value::Vector(elements.clone()));
            }
            elements.push(operation.value.clone());
            Some(operation.value.clone())
        },
    )
}
