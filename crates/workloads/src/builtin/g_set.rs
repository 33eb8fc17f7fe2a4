//! g-set: a grow-only set. In the end every node must return every value.

use super::adds_and_reads::{self, AddAndRead};
use crate::prelude::*;

pub(crate) const DEFINITION: Definition = Definition {
    name: "g-set",
    doc: "A grow-only set: a value that is added on one node must appear on every node.",
    rpcs: &[&ADD, &READ],
    build,
    settings: &[&REPEATED_ADDS],
    checker: registry::named("set-full"),
    keys: Keys::None,
};

const REPEATED_ADDS: Setting = Setting {
    name: "repeated-adds",
    doc: "The share of adds that repeat an earlier value, from 0 to 1",
    default: "0",
    kind: SettingKind::Fraction,
};

const ADD: Rpc = Rpc {
    name: "add",
    doc: "Adds a value to the set. Reply only when the value can no longer be lost.",
    request: &[Field { name: "element", shape: Shape::Any }],
    reply_name: "add_ok",
    reply: &[],
};

const READ: Rpc = Rpc {
    name: "read",
    doc: "Reads all values in the set, each once, in any order.",
    request: &[],
    reply_name: "read_ok",
    reply: &[Field { name: "value", shape: Shape::List(&Shape::Any) }],
};

fn build(plan: &Plan) -> Workload {
    let repeated = plan.settings.fraction(&REPEATED_ADDS);
    let mut count = 0;
    let elements = move |random: &mut Random| {
        // Use no random number if repetition is off, so that existing seeds keep their runs.
        if count > 0 && repeated > 0.0 && random.chance(repeated) {
            return Value::from(random.below(count));
        }
        count += 1;
        Value::from(count - 1)
    };
    let client = AddAndRead { add: &ADD, read: &READ };
    // Maelstrom does not mark these reads as final, so it checks only the very last one.
    let read = OperationRequest::new(0, "read", ());
    let reads = EachThread::new(read.with("final?", true));
    Workload::new(repeat(adds_and_reads::values("add", elements)), client).ending_with(reads)
}
