//! The attempts to reach a server that have left no trace in the traffic.

use std::collections::VecDeque;

use glomers_lockstep::host::Miss;
use glomers_lockstep::net::Port;
use glomers_node::{NodeId, Time};

use super::Stack;
use super::machines::MachineIndex;
use crate::ids::HostIndex;

/// Only the latest misses are kept.
const MAX_MISSES: usize = 1_000;

pub(super) type Misses = VecDeque<(Time, MachineIndex, Miss)>;

impl Stack<'_> {
    pub(super) fn record_miss(&mut self, host: HostIndex, miss: Miss) {
        let Some(machine) = self.transport.machines.running(host) else { return };
        if self.transport.misses.len() == MAX_MISSES {
            self.transport.misses.pop_front();
        }
        self.transport.misses.push_back((self.now, machine, miss));
    }

    /// A port that its machine has served since then is left out: the program was waiting for it.
    pub(crate) fn misses(&self) -> Vec<(Time, NodeId, Miss)> {
        let is_lasting = |(_, machine, miss): &&(Time, MachineIndex, Miss)| match miss {
            Miss::ClosedPort(port) => !self.served_ports(*machine).contains_key(&Port::Tcp(*port)),
            Miss::UnknownName(_) | Miss::NoRoute(_) => true,
        };
        let lasting = self.transport.misses.iter().filter(is_lasting).cloned();
        let name = |machine| self.transport.machines[machine].name.clone();
        lasting.map(|(at, machine, miss)| (at, name(machine), miss)).collect()
    }
}
