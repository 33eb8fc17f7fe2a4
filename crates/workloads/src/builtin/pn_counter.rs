//! pn-counter: a counter that goes up and down.

use super::adds_and_reads;
use super::counters::{self, DELTA_COUNT};
use crate::prelude::*;

pub(crate) const DEFINITION: Definition = Definition {
    name: "pn-counter",
    doc: "A counter that goes up and down: in the end every node must return the sum of all adds.",
    rpcs: &[&counters::ADD, &counters::READ],
    build,
    settings: &[],
    checker: registry::named("pn-counter"),
    keys: Keys::None,
};

fn build(_: &Plan) -> Workload {
    let delta = |random: &mut Random| counters::delta(random.below(DELTA_COUNT));
    counters::workload(repeat(adds_and_reads::values("add", delta)))
}
