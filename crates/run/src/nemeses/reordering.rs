//! Reordering: messages between nodes are overtaken by later ones.

use glomers_check::Value;
use glomers_plan::script::Fault;
use glomers_plan::settings::{Setting, SettingKind};

use super::{Definition, Generated};

pub(crate) const DEFINITION: Definition = Definition {
    name: "reordering",
    doc: "delays some messages between nodes, so that later ones overtake them",
    explanation: "\
While this fault is active, some messages between nodes are delayed, each by a different amount, so
messages that were sent later arrive first.

It finds nodes that assume that messages arrive in order: a stale value overwrites a newer one, or a
reply to an old request is treated as current.",
    settings: &[&PROBABILITY, &DELAY],
    build: Some(|settings| {
        let (probability, delay) = (settings.fraction(&PROBABILITY), settings.duration(&DELAY));
        Box::new(move |_, _| {
            let strength = [("probability", probability), ("delay-ms", delay.as_secs_f64() * 1e3)];
            Generated {
                fault: Fault::Reorder { probability, delay },
                request: Value::record(strength),
            }
        })
    }),
};

const PROBABILITY: Setting = Setting {
    name: "nemesis-reordering-probability",
    doc: "The probability that a message is delayed",
    default: "0.2",
    kind: SettingKind::Fraction,
};

const DELAY: Setting = Setting {
    name: "nemesis-reordering-delay",
    doc: "The maximum delay",
    default: "1000",
    kind: SettingKind::Milliseconds,
};
