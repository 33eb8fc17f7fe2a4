//! Loss: some messages between nodes are lost.

use glomers_check::Value;
use glomers_plan::script::Fault;
use glomers_plan::settings::{Setting, SettingKind};

use super::{Definition, Generated};

pub(crate) const DEFINITION: Definition = Definition {
    name: "loss",
    doc: "drops random messages between nodes",
    explanation: "\
While this fault is active, every message between nodes is lost with the same probability.

It finds nodes that send a message only once. A message that must arrive needs an acknowledgment, a
timeout, and a retry that is harmless if the first attempt did arrive.",
    settings: &[&PROBABILITY],
    build: Some(|settings| {
        let probability = settings.fraction(&PROBABILITY);
        Box::new(move |_, _| Generated {
            fault: Fault::Lose { probability },
            request: Value::record([("probability", probability)]),
        })
    }),
};

const PROBABILITY: Setting = Setting {
    name: "nemesis-loss-probability",
    doc: "The probability that a message is lost",
    default: "0.2",
    kind: SettingKind::Fraction,
};
