//! Which messages reach a node that was restarted while they were in flight.
//!
//! Peers address a node by name, so their messages reach whichever process has that name on
//! arrival, as datagrams do. Clients and services talk to one process, as over a connection, so
//! their messages are lost with it.

use super::{Arrival, Network};
use crate::ids::{HostIndex, HostRole};

impl Network {
    /// The host at which a message arrives. If that host is dead, the message is dropped. Of the
    /// messages in flight to a killed node, only those from its peers reach its successor.
    pub(super) fn current_receiver(&self, arrival: &Arrival) -> HostIndex {
        let (src, dest) = (self.endpoints.get(arrival.src), self.endpoints.get(arrival.dest));
        let reaches_successor = src.role == HostRole::Node && src.first != dest.first;
        if reaches_successor { self.endpoints.current_host_named(dest.host) } else { dest.host }
    }

    /// The host to which a message for the name of `named` goes. A service replies to the host that
    /// sent the request, even if that host has been replaced since.
    pub(super) fn reply_target(&self, named: HostIndex, requester: Option<HostIndex>) -> HostIndex {
        let has_that_name =
            |host: &HostIndex| self.endpoints.get(*host).first == self.endpoints.get(named).first;
        requester.filter(has_that_name).unwrap_or(named)
    }
}
