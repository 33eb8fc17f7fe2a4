//! Shared code of the workloads that add values and read all of them: broadcast, g-set and the
//! counters.

use crate::prelude::*;

/// Adds of these values and reads, in equal shares.
pub(super) fn values(
    add: &'static str,
    mut value: impl FnMut(&mut Random) -> Value,
) -> impl FnMut(&mut Random) -> (Name, Value) {
    move |random| match random.chance(0.5) {
        true => (add.into(), value(random)),
        false => ("read".into(), Value::Nil),
    }
}

/// At the end every client reads once, marked as final.
pub(super) fn final_reads() -> impl Generator {
    EachThread::new(OperationRequest::new(0, "read", ()).with("final?", true))
}

/// A client that adds the value of an operation, or reads everything.
pub(super) struct AddAndRead {
    /// The request that adds: its name is the operation's, and its one field takes the operation's
    /// value.
    pub(super) add: &'static Rpc,
    /// The request that reads: the one field of its reply is the operation's value.
    pub(super) read: &'static Rpc,
}

impl Client for AddAndRead {
    fn check(&self, f: &str, value: &Value) -> Result<(), String> {
        let Self { add, read } = self;
        let added = &add.request[0].shape;
        if f == read.name || f == add.name && added.fits(value) {
            return Ok(());
        }
        Err(format!("`{} VALUE` with {added}, or `{} nil`", add.name, read.name))
    }

    fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
        let Self { add, read } = *self;
        Box::pin(async move {
            if operation.f == add.name {
                let request = fields([(add.request[0].name, &operation.value)]);
                let result = connection.call(add, &request, DEFAULT_TIMEOUT).await;
                let added = operation.value.clone();
                complete(operation, result.map(|_| added), false)
            } else {
                let result = connection.call(read, &fields([]), DEFAULT_TIMEOUT).await;
                let value = result.map(|mut body| body.remove(read.reply[0].name));
                complete(operation, value.map(Option::unwrap_or_default), true)
            }
        })
    }
}
