//! The faults of a single TCP connection. The other connections of its pool keep working.

use std::fmt;

use glomers_check::Value;
use glomers_world::{RuleId, Side, World};

use super::rules::Label;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ConnectionFault {
    /// The side whose data waits until the fault ends. `None` for a reset.
    pub(crate) held: Option<Side>,
    /// `None` for the connection of a trigger that has not occurred yet.
    pub(crate) number: Option<u64>,
}

impl ConnectionFault {
    pub(super) fn name(self) -> &'static str {
        if self.held.is_some() { "hold" } else { "reset" }
    }

    /// Injects the fault, and returns its rule and its result for the history. `None` if there is
    /// no such connection.
    pub(super) fn begin(self, world: &mut World) -> Option<(RuleId, Value)> {
        let connection = world.connection(self.number?)?;
        let (client, server) = (&connection.initiator, &connection.acceptor);
        let description = match self.held {
            None if !world.reset_connection(connection.number) => return None,
            None => format!("one connection from {client} to {server} is reset"),
            Some(Side::Acceptor) => format!("a reply from {server} to {client} is held"),
            Some(_) => format!("a request from {client} to {server} is held"),
        };
        let rule = world.install_rule(Label(description));
        if let Some(side) = self.held {
            world.hold_connection(connection.number, side, rule);
        }
        let hosts = [client, server].map(|it| (it.as_str().into(), Value::keyword(self.name())));
        Some((rule, Value::Map(hosts.into_iter().collect())))
    }
}

impl fmt::Display for ConnectionFault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let action = match self.held {
            None => "reset",
            Some(Side::Acceptor) => "hold replies on",
            Some(_) => "hold requests on",
        };
        match self.number {
            Some(number) => write!(formatter, "{action} connection {number}"),
            None => write!(formatter, "{action} this connection"),
        }
    }
}
