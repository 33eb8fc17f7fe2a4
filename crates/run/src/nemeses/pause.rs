//! Pause: nodes stop for a while and then continue.

use glomers_plan::script::Fault;
use glomers_plan::settings::{Setting, SettingKind};

use super::Definition;
use super::targets::Target;

pub(crate) const DEFINITION: Definition = Definition {
    name: "pause",
    doc: "pauses some nodes for a while, like a long garbage collection",
    explanation: "\
Each time, some nodes are chosen at random and stopped (SIGSTOP). Later, all of them resume
(SIGCONT) with their memory intact, and receive all the messages that arrived in the meantime. A
node that has not yet replied to init is not paused. For programs under virtual time, half of the
pauses wait up to a second, until a reply is on its way to one of the nodes.

It finds nodes that still act as leader after another has been elected, locks and leases that are
used after they have expired, and timeouts that all fire at once.",
    settings: &[&NODES],
    build: Some(|settings| Target::generator(settings, &NODES, Fault::Pause)),
};

const NODES: Setting = Setting {
    name: "nemesis-pause-nodes",
    doc: "How many nodes are paused: one of these is chosen each time; `some` means any number",
    default: "some,one,minority-third,minority,majority,all",
    kind: SettingKind::Words(Target::WORDS),
};
