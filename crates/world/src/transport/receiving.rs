//! Hands a segment that has arrived to its socket.

use std::net::SocketAddrV4;

use glomers_lockstep::Process;
use glomers_lockstep::net::ConnectionError;

use super::Stack;
use super::stream::{EndState, Payload, Stream};
use crate::connection::{ConnectionEvent, ResetCause, Side};
use crate::ids::HostIndex;
use crate::note::NoteKind;

impl Stack<'_> {
    /// Handles a segment at the end `side`. Returns the segment if that end drops it, so that it
    /// must be retransmitted.
    pub(super) fn receive(
        &mut self,
        stream: &mut Stream,
        side: Side,
        payload: Payload,
    ) -> Result<(), Payload> {
        let from = side.peer();
        stream.end_mut(side).hear(self.now);
        match (payload, stream.end(side).state) {
            (Payload::Syn, _) => return self.accept(stream),
            (Payload::SynAck, EndState::Connecting(host, id)) => {
                self.set_state(stream, side, EndState::Open(host, id));
                self.record(stream, ConnectionEvent::Established);
                self.with_socket(stream, side, Process::complete_connect);
                self.restart_keep_alive(stream, side);
            }
            (Payload::Refusal, EndState::Connecting(..)) => {
                self.fail(stream, side, ConnectionError::Refused, ConnectionEvent::Refused);
            }
            (Payload::Data(data), EndState::Open(..)) => {
                if stream.queue(from).unanswered_since.is_none() {
                    stream.end_mut(from).hear(self.now);
                }
                self.record(stream, ConnectionEvent::Delivered { from, bytes: data.len() as u32 });
                self.with_socket(stream, side, |process, id| process.deliver(id, &data));
            }
            (Payload::WindowUpdate(bytes), EndState::Open(..)) => {
                self.with_socket(stream, side, |process, id| process.acknowledge(id, bytes));
            }
            (Payload::Fin, EndState::Open(..)) => {
                self.with_socket(stream, side, Process::deliver_shutdown);
            }
            (Payload::Reset, state @ (EndState::Connecting(..) | EndState::Open(..))) => {
                let is_open = matches!(state, EndState::Open(..));
                let error = if is_open { ConnectionError::Reset } else { ConnectionError::Refused };
                let cause = stream.reset_cause.unwrap_or(ResetCause::Aborted(from));
                self.fail(stream, side, error, ConnectionEvent::Reset { cause });
            }
            (Payload::Data(_), EndState::Closed)
            | (Payload::SynAck | Payload::Data(_) | Payload::Fin, EndState::Forgotten) => {
                self.send_reset(stream, side);
            }
            // The end may have timed out on a closed window, of which its peer learns only now.
            (Payload::WindowUpdate(_), EndState::Forgotten)
                if stream.end(side).tuning.user_timeout.is_some() =>
            {
                self.send_reset(stream, side);
            }
            _ => {}
        }
        Ok(())
    }

    /// Handles the SYN. A listener with a full backlog drops it.
    fn accept(&mut self, stream: &mut Stream) -> Result<(), Payload> {
        let (end, remote) = (stream.end(Side::Acceptor), stream.end(Side::Initiator).address);
        let local = end.address;
        let outcome = self.transport.machines[end.machine].host.and_then(|host| {
            let process = self.hosts[host.slot()].lockstep_mut()?;
            Some((host, process.accept_connection(local, remote)))
        });
        match outcome {
            Some((host, Ok(id))) => {
                self.set_state(stream, Side::Acceptor, EndState::Open(host, id));
                self.transport.woken.push(host);
                self.send(stream, Side::Acceptor, Payload::SynAck);
            }
            Some((_, Err(ConnectionError::TimedOut))) => return Err(Payload::Syn),
            Some((host, Err(_))) => {
                self.note_loopback_listener(host, local);
                self.send(stream, Side::Acceptor, Payload::Refusal);
            }
            None => self.send(stream, Side::Acceptor, Payload::Refusal),
        }
        Ok(())
    }

    /// Explains why `host` refused a connection to `local`, if it listens on the same port of
    /// another address. All its other addresses are loopback addresses.
    fn note_loopback_listener(&mut self, host: HostIndex, local: SocketAddrV4) {
        let listeners = self.hosts[host.slot()].lockstep().map(Process::listeners);
        let is_loopback = |other: &SocketAddrV4| {
            other.port() == local.port() && *other != local && !other.ip().is_unspecified()
        };
        if let Some(address) = listeners.into_iter().flatten().find(is_loopback) {
            let kind = NoteKind::LoopbackListener { address };
            self.records.note(self.now, self.network.endpoint(host), kind);
        }
    }

    /// Ends one end's socket with an error, and records `event`.
    pub(super) fn fail(
        &mut self,
        stream: &mut Stream,
        side: Side,
        error: ConnectionError,
        event: ConnectionEvent,
    ) {
        self.with_socket(stream, side, |process, id| process.fail_connection(id, error));
        self.forget(stream, side);
        self.record(stream, event);
        stream.has_recorded_failure = true;
    }
}
