//! Gives a copy of the program its simulated sockets.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;

use super::Stack;
use crate::linux::kernel::copying::{Refusal, require};
use crate::linux::net::socket::{Inode, Phase, State};
use crate::linux::net::wire;

impl Stack {
    /// The near and the far end of each wire.
    pub(crate) fn pairs(&self) -> Result<Vec<[Inode; 2]>, Refusal> {
        let mut pairs = Vec::new();
        for connection in self.connections.values() {
            // The data that waits for it can't be read without accepting it.
            let refusal = || Refusal::new("it has not accepted a connection");
            pairs.push([connection.socket.ok_or_else(refusal)?, connection.wire.inode()?]);
        }
        for (&inode, socket) in &self.sockets {
            if let State::Rejected { wire, .. } = &socket.state {
                pairs.push([inode, wire.inode()?]);
            }
        }
        Ok(pairs)
    }

    /// Takes over the open sockets of a copy, which have no names yet.
    pub(crate) fn adopt(&mut self, open: &BTreeMap<Inode, &OwnedFd>) -> Result<(), Refusal> {
        for (&inode, &near) in open {
            let Some(socket) = self.sockets.get(&inode) else { continue };
            self.wiring.track(near)?;
            if socket.is_listening() {
                wire::listen(near, inode)?;
            } else if let Some(socket) = self.udp.get_mut(&inode) {
                require(socket.may_send && !socket.is_refused(), "a UDP socket has an error")?;
                socket.attach(near, inode)?;
            }
        }
        for (&id, connection) in &self.connections {
            assert!(!matches!(connection.phase, Phase::Deferred(_)), "it has been accepted");
            self.wiring.watch(&connection.wire, id)?;
        }
        Ok(())
    }
}
