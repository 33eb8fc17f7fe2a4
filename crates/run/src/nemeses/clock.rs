//! Clock: the time of day of some nodes jumps, and later jumps back.

use std::time::Duration;

use glomers_check::Value;
use glomers_plan::script::Fault;
use glomers_plan::settings::{Setting, SettingKind};

use super::targets::Target;
use super::{Definition, Generated};

pub(crate) const DEFINITION: Definition = Definition {
    name: "clock",
    doc: "sets the time of day of some nodes ahead or back; needs virtual time",
    explanation: "\
Each time, some nodes are chosen at random, and their time of day jumps ahead or back by a random
amount. Small and large jumps are equally likely. The clocks stay skewed, even across a restart,
until they jump back to the true time. Monotonic clocks never jump.

It finds last-write-wins updates that are lost, IDs and timestamps that repeat or decrease, and
leases and timeouts that are measured with the time of day.",
    settings: &[&NODES, &SKEW],
    build: Some(|settings| {
        let kinds = Target::of(settings, &NODES);
        let longest = settings.duration(&SKEW).clamp(Duration::from_millis(1), MAX_SKEW);
        Box::new(move |nodes, random| {
            let (_, indices) = Target::choose(&kinds, nodes.len(), random);
            let nodes = indices.into_iter().map(|index| nodes[index].clone()).collect();
            // From the upper half of the limit, halved up to 11 times.
            let longest_ms = longest.as_millis() as u64;
            let size_ms = (longest_ms - random.below(longest_ms / 2 + 1)) >> random.below(12);
            let offset_ms = size_ms.max(1) as i64 * if random.chance(0.5) { 1 } else { -1 };
            Generated {
                fault: Fault::Skew { nodes, offset_ns: offset_ms * 1_000_000 },
                request: Value::record([(OFFSET_KEY, offset_ms)]),
            }
        })
    }),
};

/// The key of the offset in the history's request.
pub(super) const OFFSET_KEY: &str = "offset-ms";
/// The longest time that a script can contain.
const MAX_SKEW: Duration = Duration::from_secs(24 * 3600);

const NODES: Setting = Setting {
    name: "nemesis-clock-nodes",
    doc: "How many clocks jump: one of these is chosen each time; `some` means any number",
    default: "some,one,minority,majority",
    kind: SettingKind::Words(Target::WORDS),
};

const SKEW: Setting = Setting {
    name: "nemesis-clock-skew",
    doc: "The largest jump of a clock, up to a day",
    default: "300000",
    kind: SettingKind::Milliseconds,
};
