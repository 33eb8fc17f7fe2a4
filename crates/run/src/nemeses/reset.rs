//! Reset: the TCP connections of some nodes are reset.

use glomers_plan::script::Fault;
use glomers_plan::settings::{Setting, SettingKind};

use super::Definition;
use super::targets::Target;

pub(crate) const DEFINITION: Definition = Definition {
    name: "reset",
    doc: "resets the TCP connections of some nodes; needs simulated TCP",
    explanation: "\
Each time, some nodes are chosen at random, and all their open connections are reset, including
those of clients. Both ends get ECONNRESET, and the data in flight is lost. New connections work at
once. Most resets wait up to a second, until a reply is in flight on one of these connections. The
fault needs --cluster or --simulate-tcp.

It finds requests that are retried although they took effect, and replication streams that resume at
the wrong position.",
    settings: &[&NODES],
    build: Some(|settings| {
        Target::generator(settings, &NODES, |nodes| Fault::Reset { nodes, peers: None })
    }),
};

const NODES: Setting = Setting {
    name: "nemesis-reset-nodes",
    doc: "How many nodes lose their connections: one of these is chosen each time; `some` means \
          any number",
    default: "some,one,all",
    kind: SettingKind::Words(Target::WORDS),
};
