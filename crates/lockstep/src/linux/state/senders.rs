//! Records the stack of a thread that sends. The work is not charged to the program's budget.

use super::request::Request;
use super::tree::Tree;
use crate::frames::{Frame, Senders, keep_shared_callers, parse_announcement};
use crate::linux::kernel::Id;
use crate::linux::kernel::arch::Registers;
use crate::linux::net::socket::Inode;

/// A flood of datagrams takes no virtual time, so only the first of a step get a stack.
const MAX_DATAGRAMS: usize = 256;

impl Tree {
    pub(crate) fn read_stacks(&mut self) {
        self.stacks.get_or_insert_default();
    }

    pub(crate) fn take_senders(&mut self) -> Senders {
        self.stacks.as_mut().map(|it| std::mem::take(&mut it.senders)).unwrap_or_default()
    }

    /// The stack of a stopped thread, if stacks are read.
    pub(crate) fn frames(&mut self, id: Id, registers: &Registers) -> Vec<Frame> {
        let Some(stacks) = &mut self.stacks else { return Vec::new() };
        self.budget.exempt(|| stacks.read(&self.tasks, id, registers))
    }

    /// Takes a write to [`STACK_DESCRIPTOR`](crate::frames::STACK_DESCRIPTOR).
    pub(crate) fn announce_stack(&mut self, request: &Request, text: impl FnOnce() -> Vec<u8>) {
        let Some(stacks) = &mut self.stacks else { return };
        let parsed = parse_announcement(&String::from_utf8_lossy(&text()));
        stacks.announced = parsed.map(|(socket, frames)| ((request.id, socket), frames));
    }

    /// Call it when a thread has written to a TCP socket.
    pub(crate) fn record_writer(&mut self, request: &Request, socket: Inode) {
        let (Some(stacks), Some(net)) = (&mut self.stacks, &self.net) else { return };
        let Some(connection) = net.outbound_connection(socket) else { return };
        let frames = match stacks.announced.take() {
            Some((writer, frames)) if writer == (request.id, request.int(0)) => frames,
            _ => self.budget.exempt(|| stacks.read(&self.tasks, request.id, request.position())),
        };
        let earlier = stacks.senders.writes.entry(connection);
        earlier.and_modify(|it| keep_shared_callers(it, &frames)).or_insert(frames);
    }

    /// Call it when a thread has sent a datagram, which has this index if it leaves the machine.
    pub(crate) fn record_datagram_sender(&mut self, request: &Request, index: usize) {
        let (Some(stacks), Some(net)) = (&mut self.stacks, &self.net) else { return };
        if index < net.outgoing_datagrams().min(MAX_DATAGRAMS) {
            let read = || stacks.read(&self.tasks, request.id, request.position());
            let frames = self.budget.exempt(read);
            stacks.senders.datagrams.insert(index, frames);
        }
    }
}
