//! Connects the scheduling loop and the caller to the machine's simulated sockets.

use std::net::SocketAddrV4;

use nix::libc;

use super::Tree;
use crate::error::StepError;
use crate::linux::net::stack::Stack;
use crate::linux::supervisor::thread::{Awaited, Park, Resume, State, Wait};
use crate::net::{Arrival, ConnectionError, ConnectionId, SocketEvent};
use crate::outcome::Notice;

impl Tree {
    pub(crate) fn take_socket_events(&mut self) -> Vec<SocketEvent> {
        let Some(stack) = &mut self.net else { return Vec::new() };
        if self.exit.is_some() {
            stack.poll();
        }
        stack.take_events()
    }

    pub(crate) fn listeners(&self) -> Vec<SocketAddrV4> {
        let stack = self.net.as_ref().filter(|_| self.exit.is_none());
        stack.map(Stack::listening_addresses).unwrap_or_default()
    }

    pub(crate) fn accept_connection(
        &mut self,
        local: SocketAddrV4,
        remote: SocketAddrV4,
    ) -> Result<ConnectionId, ConnectionError> {
        let stack = self.net.as_mut().filter(|_| self.exit.is_none());
        let result = stack.ok_or(ConnectionError::Refused)?.accept_connection(local, remote);
        self.notice_exhaustion();
        result
    }

    pub(crate) fn arrive(&mut self, connection: ConnectionId, arrival: Arrival<'_>) {
        if let Some(stack) = &mut self.net {
            stack.arrive(connection, arrival);
        }
    }

    /// The sockets of a program that is known to have a network.
    pub(crate) fn stack(&mut self) -> &mut Stack {
        self.net.as_mut().expect("only a program with a network has simulated sockets")
    }

    /// Whether something has arrived that the program has not had a chance to see.
    pub(super) fn has_socket_news(&self) -> bool {
        self.net.as_ref().is_some_and(|stack| stack.has_news)
    }

    /// Updates the sockets while no thread is ready. Returns whether that made a thread ready.
    pub(super) fn poll_sockets(&mut self) -> Result<bool, StepError> {
        let Some(stack) = &mut self.net else { return Ok(false) };
        stack.poll();
        self.turn += u64::from(std::mem::take(&mut stack.has_news));
        if std::mem::take(&mut stack.has_new_error) {
            self.redispatch_reads();
        }
        self.notice_exhaustion();
        // Trapped writes empty the output pipes, but can't end the step.
        self.streams.check_limit()?;
        Ok(!self.ready.is_empty())
    }

    /// Dispatches the blocked reads again, so that none gets its error directly from the kernel.
    fn redispatch_reads(&mut self) {
        let readers = self.threads.iter().filter_map(|(&id, thread)| match &thread.state {
            State::Parked(Park { wait: Wait::Files(files), deadline_ns, .. })
                if matches!(files[..], [Awaited::Descriptor(_, libc::POLLIN)]) =>
            {
                Some((id, *deadline_ns))
            }
            _ => None,
        });
        for (id, deadline_ns) in readers.collect::<Vec<_>>() {
            self.keep_deadline(id, deadline_ns);
            self.make_ready(id, Resume::Again);
        }
    }

    fn notice_exhaustion(&mut self) {
        if self.net.as_ref().is_some_and(|stack| stack.is_exhausted) {
            self.notice(Notice::TooManyConnections);
        }
    }
}
