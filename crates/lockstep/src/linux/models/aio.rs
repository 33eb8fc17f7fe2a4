//! The contexts of Linux AIO.
//!
//! As on Linux, a context is a ring of events in the program's memory, and its id is the ring's
//! address. Some programs read that ring without a system call.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;

use nix::errno::Errno;

use super::futexes::AddressSpace;
use crate::linux::kernel::Result;
use crate::linux::kernel::arch::page_bytes;
use crate::linux::kernel::copying::copy_rules;
use crate::linux::kernel::memory::Memory;

/// The size of `struct aio_ring` and of `struct io_event`.
const HEADER_BYTES: u64 = 32;
const EVENT_BYTES: u64 = 32;
/// The offsets in the header of the indices of the oldest event and of the next one.
const HEAD_AT: u64 = 8;
const TAIL_AT: u64 = 12;
const MAGIC: u32 = 0xa10a_10a1;

#[derive(Debug, Clone, Default)]
pub(crate) struct Contexts {
    contexts: BTreeMap<ContextId, Context>,
    created: u64,
}

/// The address space and the address of a ring.
pub(crate) type ContextId = (AddressSpace, u64);

#[derive(Debug, Clone)]
pub(crate) struct Context {
    /// Distinguishes it from an earlier context at the same address.
    number: u64,
    address: u64,
    /// The size of the ring, in events. One slot always stays empty.
    slots: u64,
    /// The number of requests that have not completed.
    in_flight: u64,
}

/// A request that has been accepted.
#[derive(Debug)]
pub(crate) struct Completion {
    pub(crate) context: ContextId,
    context_number: u64,
    /// The program's own value for the request, and the request's address.
    data: [u64; 2],
    /// The eventfd that counts the completion.
    counter: Option<OwnedFd>,
}

copy_rules!(Completion { context: same, context_number: same, data: same, counter: nested });

/// The size of a ring for this many requests. Linux doubles their number too.
pub(crate) fn ring_bytes(requests: u64) -> u64 {
    (HEADER_BYTES + (2 * requests + 2) * EVENT_BYTES).next_multiple_of(page_bytes())
}

impl Contexts {
    /// Makes new memory a ring.
    pub(crate) fn create(&mut self, memory: Memory, id: ContextId, bytes: u64) -> Result<()> {
        let slots = (bytes - HEADER_BYTES) / EVENT_BYTES;
        // After the indices and the magic number: the compatible and the incompatible features.
        let header = [0, slots as u32, 0, 0, MAGIC, 1, 0, HEADER_BYTES as u32];
        memory.write(id.1, header.map(u32::to_ne_bytes).as_flattened())?;
        self.created += 1;
        let context = Context { number: self.created, address: id.1, slots, in_flight: 0 };
        self.contexts.insert(id, context);
        Ok(())
    }

    /// Returns the size of its ring.
    pub(crate) fn destroy(&mut self, id: ContextId) -> Result<u64> {
        let context = self.contexts.remove(&id).ok_or(Errno::EINVAL)?;
        Ok(HEADER_BYTES + context.slots * EVENT_BYTES)
    }

    pub(crate) fn get(&mut self, id: ContextId) -> Result<&mut Context> {
        Ok(self.contexts.get_mut(&id).ok_or(Errno::EINVAL)?)
    }

    /// Reserves a slot, for which [`Context::has_room`] must be true.
    pub(crate) fn accept(
        &mut self,
        id: ContextId,
        data: [u64; 2],
        counter: Option<OwnedFd>,
    ) -> Result<Completion> {
        let context = self.get(id)?;
        context.in_flight += 1;
        Ok(Completion { context: id, context_number: context.number, data, counter })
    }

    /// Adds the event of a request to its ring, unless the context has been destroyed.
    pub(crate) fn complete(&mut self, memory: Memory, done: Completion, result: i64) -> Result<()> {
        if let Some(counter) = done.counter {
            nix::unistd::write(counter, &1_u64.to_ne_bytes())?;
        }
        let context = self.contexts.get_mut(&done.context);
        let Some(context) = context.filter(|it| it.number == done.context_number) else {
            return Ok(());
        };
        context.in_flight -= 1;
        let tail = context.index(memory, TAIL_AT)?;
        memory.write_words(context.slot(tail), [done.data[0], done.data[1], result as u64, 0])?;
        memory.write_i32(context.address + TAIL_AT, ((tail + 1) % context.slots) as i32)
    }
}

impl Context {
    /// The number of events that the program has not taken.
    pub(crate) fn event_count(&self, memory: Memory) -> Result<u64> {
        let (head, tail) = (self.index(memory, HEAD_AT)?, self.index(memory, TAIL_AT)?);
        Ok((tail + self.slots - head) % self.slots)
    }

    pub(crate) fn has_room(&self, memory: Memory) -> Result<bool> {
        Ok(self.in_flight + self.event_count(memory)? + 1 < self.slots)
    }

    /// Moves the oldest events to an array.
    pub(crate) fn take_events(&self, memory: Memory, count: u64, array: u64) -> Result<()> {
        let head = self.index(memory, HEAD_AT)?;
        for index in 0..count {
            let event = memory.bytes::<{ EVENT_BYTES as usize }>(self.slot(head + index))?;
            memory.write(array.wrapping_add(index * EVENT_BYTES), &event)?;
        }
        memory.write_i32(self.address + HEAD_AT, ((head + count) % self.slots) as i32)
    }

    fn index(&self, memory: Memory, offset: u64) -> Result<u64> {
        Ok(u64::from(memory.u32(self.address + offset)?) % self.slots)
    }

    fn slot(&self, index: u64) -> u64 {
        self.address + HEADER_BYTES + index % self.slots * EVENT_BYTES
    }
}
