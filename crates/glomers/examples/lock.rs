//! The `glomers` program with a custom workload: locks that one client holds at a time.
//!
//! `cargo run --example lock -- test -w lock --bin ./lock` runs it. All other commands support it
//! too.

use std::collections::BTreeMap;
use std::process::ExitCode;

use glomers::workbench::workloads::prelude::*;

fn main() -> ExitCode {
    glomers::main_with([&LOCK])
}

static LOCK: Definition = Definition {
    name: "lock",
    doc: "Locks, each of which one client holds at a time.",
    rpcs: &[&ACQUIRE, &RELEASE],
    build,
    settings: &[&LOCK_COUNT],
    checker: registry::named("mutex"),
    keys: Keys::InValue,
};

const ACQUIRE: Rpc = Rpc {
    name: "acquire",
    doc: "Acquires a lock. Reply with error 22 if another client holds it.",
    request: &[Field { name: "lock", shape: Shape::Integer }],
    reply_name: "acquire_ok",
    reply: &[],
};

const RELEASE: Rpc = Rpc {
    name: "release",
    doc: "Releases a lock. Reply with error 22 if the client does not hold it.",
    request: &[Field { name: "lock", shape: Shape::Integer }],
    reply_name: "release_ok",
    reply: &[],
};

const LOCK_COUNT: Setting =
    Setting { name: "lock-count", doc: "Number of locks", default: "2", kind: SettingKind::Count };

fn build(plan: &Plan) -> Workload {
    let lock_count = plan.settings.count(&LOCK_COUNT) as u64;
    Workload::new(Turns { lock_count, held: BTreeMap::new() }, LockClient)
}

/// Each client tries to acquire a lock until it succeeds, and then releases it.
struct Turns {
    lock_count: u64,
    /// The lock that each client holds.
    held: BTreeMap<usize, Value>,
}

impl Generator for Turns {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        let Some(client) = context.free.pick(context.random) else { return Next::WhenFree };
        let (f, lock) = match self.held.get(&client) {
            Some(lock) => ("release", lock.clone()),
            None => ("acquire", Value::from(context.random.below(self.lock_count))),
        };
        Next::Operation(OperationRequest::new(client, f, vec![lock, Value::Nil]))
    }

    fn observe(&mut self, client: usize, operation: &Operation) {
        let Some([lock, _]) = operation.value.as_sequence() else { return };
        match (&*operation.f, operation.kind) {
            ("acquire", OperationKind::Ok) => _ = self.held.insert(client, lock.clone()),
            ("release", _) => _ = self.held.remove(&client),
            _ => {}
        }
    }
}

struct LockClient;

impl Client for LockClient {
    fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
        Box::pin(async move {
            let Some([lock, _]) = operation.value.as_sequence() else {
                panic!("{operation} names no lock")
            };
            let rpc = if operation.f == "acquire" { &ACQUIRE } else { &RELEASE };
            let reply = connection.call(rpc, &fields([("lock", lock)]), DEFAULT_TIMEOUT).await;
            let value = operation.value.clone();
            complete(operation, reply.map(|_| value), false)
        })
    }
}
