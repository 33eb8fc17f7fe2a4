//! Kill: nodes are killed and restarted, and lose what they kept in memory.

use glomers_plan::script::Fault;
use glomers_plan::settings::{Setting, SettingKind};

use super::Definition;
use super::targets::Target;

pub(crate) const DEFINITION: Definition = Definition {
    name: "kill",
    doc: "kills some nodes and restarts them; their in-memory state is lost",
    explanation: "\
Each time, some nodes are chosen at random and killed. Later, all dead nodes are restarted and
receive init again. Their memory is lost, but their files remain, unless --nemesis-kill-storage says
otherwise. Messages that they already sent are still delivered. Messages that arrive while a node is
down are lost. Under virtual time, some kills of a program land between two calls that change a file
or send data.

It finds data that was acknowledged but kept only in memory, and IDs and counters that restart from
the beginning.",
    settings: &[&NODES],
    build: Some(|settings| Target::generator(settings, &NODES, Fault::Kill)),
};

const NODES: Setting = Setting {
    name: "nemesis-kill-nodes",
    doc: "How many nodes are killed: one of these is chosen each time; `some` means any number",
    default: "some,one,minority-third,minority,majority,all",
    kind: SettingKind::Words(Target::WORDS),
};
