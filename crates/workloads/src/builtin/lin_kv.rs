//! lin-kv: a key-value store in which every operation takes effect at one moment between its
//! request and its reply.

mod reread;
mod unique;

use std::collections::BTreeSet;
use std::time::Duration;

use self::reread::Reread;
use self::unique::UniqueValues;
use crate::challenge_checks;
use crate::prelude::*;

pub(crate) const DEFINITION: Definition = Definition {
    name: "lin-kv",
    doc: "A linearizable key-value store: reads, writes and compare-and-sets of single keys.",
    rpcs: &[&READ, &WRITE, &CAS, &DELETE],
    build,
    settings: &[&DELETES, &challenge_checks::CHECKS],
    checker: registry::named("register"),
    keys: Keys::InValue,
};

const KEY: Field = Field { name: "key", shape: Shape::Any };

const READ: Rpc = Rpc {
    name: "read",
    doc: "Reads the value of a key. Reply with error 20 if the key does not exist.",
    request: &[KEY],
    reply_name: "read_ok",
    reply: &[Field { name: "value", shape: Shape::Any }],
};

const WRITE: Rpc = Rpc {
    name: "write",
    doc: "Sets the value of a key, whether or not it exists.",
    request: &[KEY, Field { name: "value", shape: Shape::Any }],
    reply_name: "write_ok",
    reply: &[],
};

const CAS: Rpc = Rpc {
    name: "cas",
    doc: "Atomically replaces the value of a key with `to` if it is `from`. Reply with error 20 \
        if the key does not exist, and with error 22 if it has another value.",
    request: &[
        KEY,
        Field { name: "from", shape: Shape::Any },
        Field { name: "to", shape: Shape::Any },
    ],
    reply_name: "cas_ok",
    reply: &[],
};

const DELETE: Rpc = Rpc {
    name: "delete",
    doc: "Deletes a key, whether or not it exists. Only sent with `--deletes`.",
    request: &[KEY],
    reply_name: "delete_ok",
    reply: &[],
};

const DELETES: Setting = Setting {
    name: "deletes",
    doc: "The share of writes that delete the key instead, from 0 to 1",
    default: "0",
    kind: SettingKind::Fraction,
};

/// A key is replaced by a new one once this many processes have used it, because each process with
/// an unknown outcome makes it harder to check.
const PROCESSES_PER_KEY: usize = 20;

/// With `--checks challenge`, a key is also replaced after this many operations. A run without
/// faults would otherwise have one key, and hardly any operations on a missing key.
const OPERATIONS_PER_KEY: usize = 200;

/// There are few values, so that a compare-and-set has a chance to succeed.
const VALUES: u64 = 5;

fn build(plan: &Plan) -> Workload {
    let timeout_ms = (10.0 * plan.latency.mean_ms).max(1000.0);
    let client = KeyValueClient { timeout: Duration::from_secs_f64(timeout_ms / 1e3) };
    let deletes = plan.settings.fraction(&DELETES);
    let generator: Box<dyn Generator> = if plan.load.is_aimed || plan.load.is_contended {
        let values = UniqueValues::new(deletes);
        Box::new(values.with_short_lived_keys(!plan.load.is_aimed))
    } else {
        let limit =
            if challenge_checks::is_checked(plan) { OPERATIONS_PER_KEY } else { usize::MAX };
        Box::new(Registers::new(plan, deletes, limit))
    };
    match reread::is_planned(plan) {
        true => Workload::new(Reread::new(plan, deletes, generator), client),
        false => Workload::new(generator, client),
    }
}

/// Groups of threads, each at work on one key at a time: half of a group reads, the others write
/// and compare-and-set.
struct Registers {
    groups: Vec<Group>,
    group_size: usize,
    /// Whether there are too few threads for a reader and a writer at each node, so that every
    /// thread does both.
    is_mixed: bool,
    next_key: u64,
    /// The share of the writes that delete.
    deletes: f64,
    /// The number of operations after which a key is replaced.
    max_operations: usize,
}

/// A group's current key, and the processes and operations that have used it.
#[derive(Default)]
struct Group {
    key: u64,
    processes: BTreeSet<u64>,
    operations: usize,
}

impl Registers {
    /// A group has two threads per node, so that every node is read from and written to. With fewer
    /// threads, all form one group.
    fn new(plan: &Plan, deletes: f64, max_operations: usize) -> Self {
        let (thread_count, node_count) = (plan.concurrency, plan.endpoints().len());
        let group_size = (2 * node_count).min(thread_count);
        let group_count = thread_count / group_size;
        let groups = (0..group_count as u64).map(|key| Group { key, ..Group::default() });
        let is_mixed = thread_count < 2 * node_count;
        Self {
            groups: groups.collect(),
            group_size,
            is_mixed,
            next_key: group_count as u64,
            deletes,
            max_operations,
        }
    }

    /// The group of a thread, and its index in that group. Threads that are left over join the last
    /// group.
    fn position(&self, thread: usize) -> (usize, usize) {
        let group = (thread / self.group_size).min(self.groups.len() - 1);
        (group, thread - group * self.group_size)
    }
}

impl Generator for Registers {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        let Some(thread) = context.free.pick(context.random) else { return Next::WhenFree };
        let (group, index) = self.position(thread);
        let process = context.processes[thread];
        let limit = PROCESSES_PER_KEY.max(2 * self.group_size);
        let group = &mut self.groups[group];
        group.processes.insert(process);
        if group.processes.len() > limit || group.operations == self.max_operations {
            *group = Group { key: self.next_key, processes: [process].into(), operations: 0 };
            self.next_key += 1;
        }
        group.operations += 1;
        let key = Value::from(group.key);
        // Half of the operations are reads; the others write once for every two compare-and-sets.
        let reads =
            if self.is_mixed { context.random.chance(0.5) } else { index < self.group_size / 2 };
        let (f, argument) = if reads {
            ("read", Value::Nil)
        } else if context.random.below(3) == 0 {
            // Use no random number if deletes are off, so that existing seeds keep their runs.
            match self.deletes > 0.0 && context.random.chance(self.deletes) {
                true => ("delete", Value::Nil),
                false => ("write", random_value(context.random)),
            }
        } else {
            ("cas", Value::Vector(vec![random_value(context.random), random_value(context.random)]))
        };
        Next::Operation(OperationRequest::new(thread, f, Value::Vector(vec![key, argument])))
    }

    fn observe(&mut self, _: usize, _: &Operation) {}
}

fn random_value(random: &mut Random) -> Value {
    Value::from(random.below(VALUES))
}

struct KeyValueClient {
    timeout: Duration,
}

impl Client for KeyValueClient {
    fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
        let timeout = self.timeout;
        Box::pin(async move {
            let result = request(&connection, &operation, timeout).await;
            let is_read = operation.f == "read";
            complete(operation, result, is_read)
        })
    }

    fn check(&self, f: &str, value: &Value) -> Result<(), String> {
        let forms =
            "`read [KEY nil]`, `write [KEY VALUE]`, `cas [KEY [FROM TO]]` or `delete [KEY nil]`";
        Access::parse(f, value).map(drop).ok_or_else(|| forms.to_owned())
    }

    fn is_reusable(&self) -> bool {
        true
    }
}

/// What an operation does to its key.
enum Access<'a> {
    Read,
    Write(&'a Value),
    CompareAndSet { from: &'a Value, to: &'a Value },
    Delete,
}

impl<'a> Access<'a> {
    /// The key and the access. `None` if the operation is of another form.
    fn parse(f: &str, value: &'a Value) -> Option<(&'a Value, Self)> {
        let [key, argument] = value.as_sequence()? else { return None };
        let access = match (f, argument.as_sequence()) {
            ("read", _) => Self::Read,
            ("write", _) => Self::Write(argument),
            ("cas", Some([from, to])) => Self::CompareAndSet { from, to },
            ("delete", _) => Self::Delete,
            _ => return None,
        };
        Some((key, access))
    }
}

async fn request(
    connection: &Connection,
    operation: &Operation,
    timeout: Duration,
) -> Result<Value, RequestFailure> {
    let Some((key, access)) = Access::parse(&operation.f, &operation.value) else {
        panic!("`check` refuses {operation}")
    };
    let (rpc, payload) = match access {
        Access::Read => {
            let mut body = connection.call(&READ, &fields([("key", key)]), timeout).await?;
            return Ok(Value::Vector(vec![key.clone(), body.remove("value").unwrap_or_default()]));
        }
        Access::Write(value) => (&WRITE, fields([("key", key), ("value", value)])),
        Access::CompareAndSet { from, to } => {
            (&CAS, fields([("key", key), ("from", from), ("to", to)]))
        }
        Access::Delete => (&DELETE, fields([("key", key)])),
    };
    connection.call(rpc, &payload, timeout).await?;
    Ok(operation.value.clone())
}
