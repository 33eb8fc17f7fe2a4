//! What the start and the end of a host do to connections, and resets as a fault.

use glomers_lockstep::net::ConnectionError;

use super::Stack;
use super::machines::MachineIndex;
use super::stream::{EndState, Stream};
use crate::connection::{Connection, ConnectionEvent, ResetCause, Side};
use crate::ids::HostIndex;
use crate::network::RuleId;

impl Stack<'_> {
    /// Puts a new host on the machine of its name. `loses_power` says whether a kill of that host
    /// is a power failure.
    pub(crate) fn attach(&mut self, host: HostIndex, loses_power: bool) {
        let Some(index) = self.transport.machines.named(&self.network.endpoint(host).id) else {
            return;
        };
        let machine = &mut self.transport.machines[index];
        (machine.host, machine.loses_power) = (Some(host), loses_power);
        if std::mem::take(&mut machine.is_off) {
            self.retry_all(None);
        }
    }

    /// Takes a host that has ended off its machine. Its sockets are closed as by `close`, unless it
    /// was killed by a power failure, which its peers don't notice.
    pub(crate) fn detach(&mut self, host: HostIndex, is_killed: bool) {
        let Some(index) = self.transport.machines.running(host) else { return };
        let is_off = is_killed && self.transport.machines[index].loses_power;
        self.update_ends_at(index, |stack, stream, side| {
            let state = stream.end(side).state;
            if is_off && state != EndState::Unopened {
                stream.reset_cause.get_or_insert(ResetCause::HostEnded(side));
                stack.forget(stream, side);
            } else if stream.end(side).socket().is_some() {
                // Unread data, or data that arrives later, resets the connection.
                stream.reset_cause.get_or_insert(ResetCause::HostEnded(side));
            }
        });
        self.collect(host);
        // A process outside the supervisor's reach may have kept a socket open.
        self.update_ends_at(index, |stack, stream, side| {
            if stream.end(side).socket().is_some() {
                stack.abort(stream, side, ResetCause::HostEnded(side));
            }
        });
        let served_ports = self.served_ports(index);
        let machine = &mut self.transport.machines[index];
        (machine.host, machine.is_off, machine.served_ports) = (None, is_off, served_ports);
    }

    /// Applies `change` to each end of a connection that is on this machine.
    fn update_ends_at(
        &mut self,
        machine: MachineIndex,
        mut change: impl FnMut(&mut Self, &mut Stream, Side),
    ) {
        self.update_all(|stack, stream| {
            for side in Side::BOTH {
                if stream.end(side).machine == machine {
                    change(stack, stream, side);
                }
            }
        });
    }

    pub(crate) fn connection(&self, number: u64) -> Option<Connection> {
        Some(self.transport.streams.get(&number)?.connection.clone())
    }

    pub(crate) fn hold_until(&mut self, number: u64, from: Side, rule: RuleId) {
        self.update(number, |_, stream| stream.queue(from).holder = Some(rule));
    }

    /// Resets the selected connections at both ends at once, and returns their number. Spares those
    /// that are not yet established.
    pub(crate) fn reset(&mut self, mut select: impl FnMut(&Connection) -> bool) -> usize {
        let mut count = 0;
        self.update_all(|stack, stream| {
            let is_open = |side: &Side| matches!(stream.end(*side).state, EndState::Open(..));
            if !Side::BOTH.iter().any(is_open) || !select(&stream.connection) {
                return;
            }
            for side in Side::BOTH {
                let error = ConnectionError::Reset;
                stack.with_socket(stream, side, |process, id| process.fail_connection(id, error));
                stack.set_state(stream, side, EndState::Forgotten);
            }
            stack.record(stream, ConnectionEvent::Reset { cause: ResetCause::Fault });
            stream.has_recorded_failure = true;
            count += 1;
        });
        count
    }
}
