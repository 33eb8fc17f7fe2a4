//! Echo: a client sends a message and expects to get that same message back.

use crate::prelude::*;

pub(crate) const DEFINITION: Definition = Definition {
    name: "echo",
    doc: "Every reply must contain the value of its request.",
    rpcs: &[&ECHO],
    build,
    settings: &[],
    checker: registry::named("echo"),
    keys: Keys::None,
};

const ECHO: Rpc = Rpc {
    name: "echo",
    doc: "Sends any JSON value. Reply with `echo_ok` and the same value.",
    request: &[Field { name: "echo", shape: Shape::Any }],
    reply_name: "echo_ok",
    reply: &[Field { name: "echo", shape: Shape::Any }],
};

fn build(_: &Plan) -> Workload {
    let generator =
        repeat(|random| ("echo".into(), Value::from(format!("Please echo {}", random.below(128)))));
    Workload::new(generator, EchoClient)
}

struct EchoClient;

impl Client for EchoClient {
    fn check(&self, f: &str, _: &Value) -> Result<(), String> {
        if f == "echo" { Ok(()) } else { Err("`echo VALUE`".to_owned()) }
    }

    fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
        Box::pin(async move {
            let request = fields([("echo", &operation.value)]);
            let result = connection.call(&ECHO, &request, DEFAULT_TIMEOUT).await;
            complete(operation, result, false)
        })
    }
}
