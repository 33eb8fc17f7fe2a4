//! The faults of a single TCP connection. The other connections of its pool keep working.

use glomers_check::Value;
use glomers_plan::script::ConnectionFault;
use glomers_world::{RuleId, Side, World};

use super::rules::Label;

/// Injects the fault, and returns its rule and its result for the history. `None` if there is
/// no such connection.
pub(super) fn begin(fault: ConnectionFault, world: &mut World) -> Option<(RuleId, Value)> {
    let connection = world.connection(fault.number?)?;
    let (client, server) = (&connection.initiator, &connection.acceptor);
    let description = match fault.held {
        None if !world.reset_connection(connection.number) => return None,
        None => format!("one connection from {client} to {server} is reset"),
        Some(Side::Acceptor) => format!("a reply from {server} to {client} is held"),
        Some(_) => format!("a request from {client} to {server} is held"),
    };
    let rule = world.install_rule(Label(description));
    if let Some(side) = fault.held {
        world.hold_connection(connection.number, side, rule);
    }
    let hosts = [client, server].map(|it| (it.as_str().into(), Value::keyword(fault.name())));
    Some((rule, Value::Map(hosts.into_iter().collect())))
}
