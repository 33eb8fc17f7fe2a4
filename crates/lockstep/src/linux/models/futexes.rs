//! The queues of futexes. The supervisor keeps them, so no thread waits for another in the kernel.

use std::sync::OnceLock;

use nix::errno::Errno;

use crate::linux::kernel::copying::{Copyable, Refusal, Saved, Saver, copy_rules, wrapped};
use crate::linux::kernel::memory::SMALLEST_PAGE_BYTES;
use crate::linux::kernel::{Id, Tid, procfs};

/// Identifies an address space. Threads share one, and so do processes after `vfork`.
pub(crate) type AddressSpace = u32;

/// The mask of a waiter that any wake-up matches.
pub(crate) const ANY: u32 = u32::MAX;

/// The waiting threads, in order of arrival.
#[derive(Debug, Default)]
pub(crate) struct Futexes(Vec<Waiter>);

impl Copyable for Futexes {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        Ok(wrapped(self.0.save(saver)?, Futexes))
    }
}

#[derive(Debug)]
struct Waiter {
    thread: Id,
    word: Word,
    mask: u32,
}

copy_rules!(Waiter { thread: same, word: nested, mask: same });

/// A futex word. As in the kernel, a shared one is identified by the file and the position behind
/// its address, so processes may map it anywhere.
#[derive(Debug, Clone)]
pub(crate) struct Word {
    space: AddressSpace,
    address: u64,
    /// A thread in whose mappings a shared word can be looked up; `None` for a private word.
    mapped_by: Option<Tid>,
    /// The lookup is slow, so it is made only on demand.
    location: OnceLock<Option<((u64, u64), u64)>>,
}

copy_rules!(Word {
    space: same,
    address: same,
    mapped_by: translated(|old, restorer| old.map(|tid| restorer.tid(tid)).transpose()),
    location: default,
});

impl Word {
    pub(crate) fn new(
        space: AddressSpace,
        address: u64,
        shared_by: Option<Tid>,
    ) -> nix::Result<Word> {
        let word = Word { space, address, mapped_by: shared_by, location: OnceLock::new() };
        if address.is_multiple_of(4) { Ok(word) } else { Err(Errno::EINVAL) }
    }

    fn is(&self, other: &Word) -> bool {
        if self.mapped_by.is_some() != other.mapped_by.is_some() {
            return false;
        }
        if (self.space, self.address) == (other.space, other.address) {
            // Another file may have been mapped there since.
            let known = self.location.get().copied().flatten();
            return known.is_none_or(|known| other.locate().is_none_or(|it| it == known));
        }
        self.address % SMALLEST_PAGE_BYTES == other.address % SMALLEST_PAGE_BYTES
            && self.locate().is_some_and(|it| Some(it) == other.locate())
    }

    /// The file and the position of a word in shared memory, as they were at the first lookup.
    pub(crate) fn locate(&self) -> Option<((u64, u64), u64)> {
        let tid = self.mapped_by?;
        *self.location.get_or_init(|| {
            let mappings = procfs::mappings(tid).ok()?;
            let found =
                mappings.iter().find(|it| it.is_shared && it.range.contains(&self.address))?;
            Some((found.file, found.offset + (self.address - found.range.start)))
        })
    }
}

impl Futexes {
    pub(crate) fn enqueue(&mut self, thread: Id, word: Word, mask: u32) {
        self.0.push(Waiter { thread, word, mask });
    }

    /// Removes a thread whose wait has ended for another reason.
    pub(crate) fn remove(&mut self, thread: Id) {
        self.0.retain(|waiter| waiter.thread != thread);
    }

    /// Removes and returns up to `limit` waiters whose masks overlap this one, oldest first.
    pub(crate) fn dequeue(&mut self, word: &Word, mask: u32, limit: usize) -> Vec<Id> {
        let matching = self.0.extract_if(.., |it| it.mask & mask != 0 && it.word.is(word));
        matching.take(limit).map(|waiter| waiter.thread).collect()
    }

    /// Moves up to `limit` waiters to the end of another word's queue, and returns how many.
    pub(crate) fn requeue(&mut self, from: &Word, to: &Word, limit: usize) -> usize {
        // The thread that named the word may end before the waiters wake.
        to.locate();
        let moved: Vec<_> = self.0.extract_if(.., |it| it.word.is(from)).take(limit).collect();
        let count = moved.len();
        self.0.extend(moved.into_iter().map(|waiter| Waiter { word: to.clone(), ..waiter }));
        count
    }

    /// The threads whose words are known to be in a shared mapping, oldest first.
    pub(crate) fn waiters_in_shared_memory(&self) -> impl Iterator<Item = Id> {
        let shared = self.0.iter().filter(|it| matches!(it.word.location.get(), Some(Some(_))));
        shared.map(|waiter| waiter.thread)
    }

    /// The addresses of the private words on which threads wait, oldest first, up to a limit.
    pub(crate) fn private_addresses(&self, space: AddressSpace, limit: usize) -> Vec<u64> {
        let words = self.0.iter().map(|waiter| &waiter.word);
        let private = words.filter(|word| word.space == space && word.mapped_by.is_none());
        private.map(|word| word.address).take(limit).collect()
    }
}
