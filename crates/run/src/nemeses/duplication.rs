//! Duplication: some messages between nodes arrive twice.

use glomers_check::Value;
use glomers_plan::script::Fault;
use glomers_plan::settings::{Setting, SettingKind};

use super::{Definition, Generated};

pub(crate) const DEFINITION: Definition = Definition {
    name: "duplication",
    doc: "delivers random messages between nodes twice",
    explanation: "\
While this fault is active, some messages between nodes arrive twice. The copy may arrive
immediately, or later, after other messages.

It finds handlers that are not idempotent: increments that are applied twice, votes that are counted
twice, and replies that are matched to the wrong request.",
    settings: &[&PROBABILITY, &LAG],
    build: Some(|settings| {
        let (probability, lag) = (settings.fraction(&PROBABILITY), settings.duration(&LAG));
        Box::new(move |_, _| {
            let strength = [("probability", probability), ("lag-ms", lag.as_secs_f64() * 1e3)];
            Generated {
                fault: Fault::Duplicate { probability, lag },
                request: Value::record(strength),
            }
        })
    }),
};

const PROBABILITY: Setting = Setting {
    name: "nemesis-duplication-probability",
    doc: "The probability that a message is delivered twice",
    default: "0.2",
    kind: SettingKind::Fraction,
};

const LAG: Setting = Setting {
    name: "nemesis-duplication-lag",
    doc: "The maximum delay of the copy",
    default: "1000",
    kind: SettingKind::Milliseconds,
};
