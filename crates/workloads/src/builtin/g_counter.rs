//! g-counter: a counter that only grows.

use super::counters::{self, DELTA_COUNT, LOWEST_DELTA};
use crate::prelude::*;

pub(crate) const DEFINITION: Definition = Definition {
    name: "g-counter",
    doc: "A grow-only counter: in the end every node must return the sum of all adds.",
    rpcs: &[&counters::ADD, &counters::READ],
    build,
    settings: &[],
    checker: registry::named("pn-counter"),
    keys: Keys::None,
};

fn build(_: &Plan) -> Workload {
    // As in Maelstrom, these are pn-counter's operations without the negative deltas, so there are
    // fewer adds than reads.
    counters::workload(repeat(|random| {
        loop {
            if random.chance(0.5) {
                return ("read".into(), Value::Nil);
            }
            let number = random.below(DELTA_COUNT);
            if number >= LOWEST_DELTA.unsigned_abs() {
                return ("add".into(), counters::delta(number));
            }
        }
    }))
}
