//! Slow: every message to or from some nodes is delayed.

use glomers_plan::script::Fault;
use glomers_plan::settings::{Setting, SettingKind};

use super::Definition;
use super::targets::Target;

pub(crate) const DEFINITION: Definition = Definition {
    name: "slow",
    doc: "makes the links of some nodes slow, in both directions",
    explanation: "\
Each time, some nodes are chosen at random. Every message between one of them and any other node is
delayed by the same amount, so messages on a link keep their order. No message is lost.

It finds timeouts that are too short, and elections and retries that pile up when waiting would have
been enough.",
    settings: &[&NODES, &DELAY],
    build: Some(|settings| {
        let delay = settings.duration(&DELAY);
        Target::generator(settings, &NODES, move |nodes| Fault::Slow { nodes, delay })
    }),
};

const NODES: Setting = Setting {
    name: "nemesis-slow-nodes",
    doc: "How many nodes become slow: one of these is chosen each time; `some` means any number",
    default: "one,minority,majority",
    kind: SettingKind::Words(Target::WORDS),
};

const DELAY: Setting = Setting {
    name: "nemesis-slow-delay",
    doc: "The delay of messages on a slow link, in addition to the latency of every link",
    default: "500",
    kind: SettingKind::Milliseconds,
};
