//! unique-ids: nodes invent identifiers, and no two may be the same.

use crate::prelude::*;

pub(crate) const DEFINITION: Definition = Definition {
    name: "unique-ids",
    doc: "Nodes generate ids, and no two may be equal.",
    rpcs: &[&GENERATE],
    build,
    settings: &[],
    checker: registry::named("unique-ids"),
    keys: Keys::None,
};

const GENERATE: Rpc = Rpc {
    name: "generate",
    doc: "Generates a new id, which may be any JSON value. No node may ever return the same id \
        again, not even during a partition.",
    request: &[],
    reply_name: "generate_ok",
    reply: &[Field { name: "id", shape: Shape::Any }],
};

fn build(_: &Plan) -> Workload {
    Workload::new(repeat(|_| ("generate".into(), Value::Nil)), UniqueIdsClient)
}

struct UniqueIdsClient;

impl Client for UniqueIdsClient {
    fn check(&self, f: &str, _: &Value) -> Result<(), String> {
        if f == "generate" { Ok(()) } else { Err("`generate nil`".to_owned()) }
    }

    fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
        Box::pin(async move {
            let result = connection.call(&GENERATE, &fields([]), DEFAULT_TIMEOUT).await;
            complete(operation, result.map(|mut body| body.remove("id").unwrap_or_default()), false)
        })
    }

    fn is_reusable(&self) -> bool {
        true
    }
}
