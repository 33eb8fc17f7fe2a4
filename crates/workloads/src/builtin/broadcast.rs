//! broadcast: every message must reach every node.

mod topology;

use self::topology::TOPOLOGY_SETTING;
use super::adds_and_reads::{self, AddAndRead};
use crate::prelude::*;

pub(crate) const DEFINITION: Definition = Definition {
    name: "broadcast",
    doc: "Every value that is broadcast to one node must reach every node.",
    rpcs: &[&TOPOLOGY, &BROADCAST, &READ],
    build,
    settings: &[&TOPOLOGY_SETTING, &MESSAGE_VALUES],
    checker: registry::named("broadcast"),
    keys: Keys::None,
};

const MESSAGE_VALUES: Setting = Setting {
    name: "message-values",
    doc: "The values to broadcast: integers, or objects with several fields",
    default: "integers",
    kind: SettingKind::Word(&["integers", "objects"]),
};

const TOPOLOGY: Rpc = Rpc {
    name: "topology",
    doc: "Suggests a topology before the first operation, as a map from every node to its \
        neighbors. A node may ignore it and send to any other node.",
    request: &[Field { name: "topology", shape: Shape::Object(&Shape::List(&Shape::Any)) }],
    reply_name: "topology_ok",
    reply: &[],
};

const BROADCAST: Rpc = Rpc {
    name: "broadcast",
    doc: "Asks a node to deliver a value to all nodes. Reply only when the value can no longer be \
        lost.",
    request: &[Field { name: "message", shape: Shape::Any }],
    reply_name: "broadcast_ok",
    reply: &[],
};

const READ: Rpc = Rpc {
    name: "read",
    doc: "Reads all values that the node has received, each once, in any order.",
    request: &[],
    reply_name: "read_ok",
    reply: &[Field { name: "messages", shape: Shape::List(&Shape::Any) }],
};

fn build(plan: &Plan) -> Workload {
    let neighbors = topology::neighbors(plan.settings.text(&TOPOLOGY_SETTING), &plan.nodes);
    let topology = neighbors.into_iter().map(|(node, neighbors)| {
        let neighbors = neighbors.iter().map(|neighbor| Value::from(neighbor.as_str()));
        (Value::from(node.as_str()), Value::Vector(neighbors.collect()))
    });
    let payload = fields([("topology", &Value::Map(topology.collect()))]);
    let client = AddAndRead { add: &BROADCAST, read: &READ };
    let has_objects = plan.settings.text(&MESSAGE_VALUES) == "objects";
    let mut next = 0_u64;
    let messages = move |_: &mut Random| {
        next += 1;
        if has_objects { object(next - 1) } else { Value::from(next - 1) }
    };
    let mut workload = Workload::new(repeat(adds_and_reads::values("broadcast", messages)), client)
        .ending_with(adds_and_reads::final_reads());
    workload.set_up = Some(SetUp { rpc: &TOPOLOGY, payload });
    workload
}

/// A message that survives only if a node treats messages as arbitrary JSON. The keys are
/// deliberately unsorted: some libraries sort them, and the message must still count as the same.
fn object(number: u64) -> Value {
    let text = format!("Message {number}: \"naïve\"\n");
    let entries = [
        ("text", Value::from(text)),
        ("id", Value::from(number)),
        ("tags", Value::Vector(vec![Value::from(number % 3), Value::Nil, Value::Bool(true)])),
    ];
    Value::Map(entries.into_iter().map(|(key, value)| (Value::from(key), value)).collect())
}
