//! A node's view of all journals, and the state derived from it.

use std::collections::BTreeMap;
use std::rc::Rc;

use glomers_node::{NodeId, RawValue};

use crate::entry::{Append, Entry, JournalTail, Progress};
use crate::log::{Location, Log};

/// The maximum number of messages per key in one reply.
const MAX_MESSAGES_PER_KEY: usize = 1024;

/// The most entries in a tail. A node that lacks more reads the journal itself.
const MAX_ENTRIES_PER_TAIL: u64 = 128;

/// A node's view of all journals, and the state derived from it: the logs, how far they are final,
/// and the next offsets. It does no I/O, and all its data comes from entries that are in `lin-kv`.
#[derive(Debug)]
pub(crate) struct Replica {
    /// The index of the node's own journal.
    own: usize,
    journals: Vec<Journal>,
    logs: BTreeMap<String, Log>,
    committed: BTreeMap<String, u64>,
    /// The `seen` of the entry that is being written. While that entry may still get its slot, the
    /// node must promise no more than this.
    undecided: Option<Progress>,
}

/// One journal, as far as the node has read it.
#[derive(Debug)]
struct Journal {
    entries: Vec<Rc<Entry>>,
    /// Later entries hold only offsets above those in this much of the other journals.
    promise: Progress,
    /// One more than the last slot that holds messages.
    messages_end: u64,
    /// How much of this node's journal the owner last reported to have read.
    owner_has_read: u64,
}

/// The messages and commits for one entry.
#[derive(Debug, Default)]
pub(crate) struct Content {
    pub(crate) messages: Vec<(String, Box<RawValue>)>,
    pub(crate) commits: BTreeMap<String, u64>,
}

impl Replica {
    /// Knows nothing and promises nothing, until [`settle`](Self::settle) is called.
    pub(crate) fn new(own: usize, journal_count: usize) -> Self {
        let nothing = vec![0; journal_count];
        let journal = || Journal {
            entries: Vec::new(),
            promise: nothing.clone(),
            messages_end: 0,
            owner_has_read: 0,
        };
        Self {
            own,
            journals: (0..journal_count).map(|_| journal()).collect(),
            logs: BTreeMap::new(),
            committed: BTreeMap::new(),
            undecided: Some(nothing.clone()),
        }
    }

    /// How much of every journal is known.
    pub(crate) fn read(&self) -> Progress {
        self.journals.iter().map(|journal| journal.entries.len() as u64).collect()
    }

    /// How many entries of a journal are known: the slot that comes next.
    pub(crate) fn next_slot(&self, journal: usize) -> u64 {
        self.journals[journal].entries.len() as u64
    }

    pub(crate) fn entries(&self, journal: usize, slots: std::ops::Range<u64>) -> &[Rc<Entry>] {
        &self.journals[journal].entries[slots.start as usize..slots.end as usize]
    }

    /// Applies the entry of a slot. Ignores an entry that is already known or out of order.
    pub(crate) fn apply(&mut self, journal: usize, slot: u64, entry: Entry) {
        if slot != self.next_slot(journal) {
            return;
        }
        for (position, Append(key, offset, _)) in entry.appends.iter().enumerate() {
            let log = self.logs.entry(key.clone()).or_default();
            log.insert(*offset, Location { journal, slot, position });
        }
        for (key, offset) in &entry.commits {
            let committed = self.committed.entry(key.clone()).or_default();
            *committed = (*committed).max(*offset);
        }
        let location = &mut self.journals[journal];
        if !entry.appends.is_empty() {
            location.messages_end = slot + 1;
        }
        raise(&mut location.promise, &entry.seen);
        location.entries.push(Rc::new(entry));
    }

    /// The entry that holds this content, with offsets above all that are known. Until
    /// [`settle`](Self::settle) is called, the node promises no more than this entry does.
    pub(crate) fn draft(&mut self, author: &NodeId, life: u64, content: &Content) -> Entry {
        let seen = self.read();
        self.undecided = Some(seen.clone());
        let mut entry = Entry::without_content(author.clone(), life, seen);
        let mut ends: BTreeMap<&str, u64> = BTreeMap::new();
        for (key, message) in &content.messages {
            let end = ends.entry(key).or_insert_with(|| self.logs.get(key).map_or(0, Log::end));
            let offset = self.first_own_offset(*end);
            *end = offset + 1;
            entry.appends.push(Append(key.clone(), offset, message.clone()));
        }
        entry.commits.clone_from(&content.commits);
        entry
    }

    /// Records that the entry being written has got its slot, or never will.
    pub(crate) fn settle(&mut self) {
        self.undecided = None;
    }

    /// Applies another node's tail. Returns `false` if entries before it are missing.
    pub(crate) fn learn(&mut self, author: usize, tail: JournalTail<Entry>) -> bool {
        self.journals[author].owner_has_read = tail.read.get(self.own).copied().unwrap_or(0);
        let end = tail.first + tail.entries.len() as u64;
        for (slot, entry) in (tail.first..).zip(tail.entries) {
            self.apply(author, slot, entry);
        }
        let is_complete = self.next_slot(author) >= end;
        if is_complete {
            raise(&mut self.journals[author].promise, &tail.promise);
        }
        is_complete
    }

    /// This node's tail: the entries that other nodes may lack, and its promise.
    pub(crate) fn tail(&self, number: u64) -> JournalTail<&Entry> {
        let entries = &self.journals[self.own].entries;
        let end = entries.len() as u64;
        let others = self.journals.iter().enumerate().filter(|(journal, _)| *journal != self.own);
        let read_by_all = others.map(|(_, journal)| journal.owner_has_read).min().unwrap_or(end);
        let first = read_by_all.clamp(end.saturating_sub(MAX_ENTRIES_PER_TAIL), end);
        JournalTail {
            number,
            read: self.read(),
            promise: self.promise(self.own),
            first,
            entries: entries[first as usize..].iter().map(|entry| &**entry).collect(),
        }
    }

    /// The promise of a journal's owner.
    pub(crate) fn promise(&self, journal: usize) -> Progress {
        if journal == self.own {
            self.undecided.clone().unwrap_or_else(|| self.read())
        } else {
            self.journals[journal].promise.clone()
        }
    }

    /// Whether any messages are not yet covered by the promise of this journal's owner.
    pub(crate) fn is_awaited(&self, journal: usize) -> bool {
        let promise = &self.journals[journal].promise;
        let mut others = self.journals.iter().enumerate().filter(|(other, _)| *other != journal);
        others.any(|(other, messages)| promise[other] < messages.messages_end)
    }

    /// The journals that the node must read before it writes again: another node closed its past,
    /// with a promise that covers unread entries.
    pub(crate) fn journals_to_read(&self) -> Vec<usize> {
        let seen = &self.journals[self.own].promise;
        (0..self.journals.len())
            .filter(|journal| *journal != self.own && seen[*journal] > self.next_slot(*journal))
            .collect()
    }

    /// The final messages of a key from an offset on.
    pub(crate) fn poll(&mut self, key: &str, first: u64) -> Vec<(u64, Box<RawValue>)> {
        let stable: Progress =
            (0..self.journals.len()).map(|journal| self.stable_end(journal)).collect();
        let Some(log) = self.logs.get_mut(key) else { return Vec::new() };
        let places = log.final_from(first, |location| location.slot < stable[location.journal]);
        let message = |location: Location| {
            let entry = &self.journals[location.journal].entries[location.slot as usize];
            entry.appends[location.position].2.clone()
        };
        places
            .take(MAX_MESSAGES_PER_KEY)
            .map(|(offset, location)| (offset, message(location)))
            .collect()
    }

    /// The highest offset of a key that was committed.
    pub(crate) fn committed(&self, key: &str) -> Option<u64> {
        self.committed.get(key).copied()
    }

    /// The slot up to which the promises of all other nodes cover this journal.
    fn stable_end(&self, journal: usize) -> u64 {
        let others = (0..self.journals.len()).filter(|other| *other != journal);
        let promised = others.map(|other| match &self.undecided {
            Some(undecided) if other == self.own => undecided[journal],
            None if other == self.own => self.next_slot(journal),
            _ => self.journals[other].promise[journal],
        });
        promised.min().unwrap_or(u64::MAX)
    }

    /// The first offset from `end` on that this node owns. Each node has its own residue modulo the
    /// node count.
    fn first_own_offset(&self, end: u64) -> u64 {
        let count = self.journals.len() as u64;
        end + (self.own as u64 + count - end % count) % count
    }
}

/// Sets `progress` to the element-wise maximum of the two.
fn raise(progress: &mut Progress, other: &Progress) {
    for (here, there) in progress.iter_mut().zip(other) {
        *here = (*here).max(*there);
    }
}

#[cfg(test)]
mod tests;
