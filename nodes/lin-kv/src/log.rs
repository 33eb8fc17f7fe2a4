//! The log and the rest of the paper's persistent state, kept both in memory and on disk.

use std::collections::BTreeMap;

use glomers_node::{NodeId, Random, Storage, StorageError};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::store::{Change, Store};

/// An entry of the log.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Entry {
    /// The term of the leader that put it into the log.
    pub term: u64,
    /// The command for the state machine.
    pub command: Command,
}

/// What an entry does once it is committed.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// Nothing. A new leader appends it to commit the entries of earlier terms (§8).
    NoOp,
    /// The new membership, which takes effect as soon as the entry is in the log.
    Members(Members),
    /// Changes a register.
    Change(Change),
}

/// The servers of the cluster. Voting members have the id of their disk. Members with `None`
/// receive the log but don't count in a majority yet.
pub type Members = BTreeMap<NodeId, Option<u64>>;

/// The state machine, and the last entry that it includes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Snapshot {
    /// The index of that entry.
    pub last_included_index: u64,
    /// The term of that entry.
    pub last_included_term: u64,
    /// The members, as of that entry.
    pub members: Members,
    /// The registers.
    pub store: Store,
}

/// The persistent state of Figure 2. Methods write their changes at once, but only
/// [`sync`](Self::sync) makes them durable. Sync before reporting a change to another server.
///
/// One file holds it all, one record a line, so that the disk cannot keep a later write and lose an
/// earlier one.
#[derive(Debug)]
pub(crate) struct PersistentState {
    storage: Storage,
    /// The promises for which the sync is skipped.
    careless: &'static [Promise],
    /// A random id, generated when the disk was empty. A server whose disk was replaced has
    /// forgotten its promises, and gets a new id.
    pub(crate) disk_id: u64,
    pub(crate) current_term: u64,
    pub(crate) voted_for: Option<NodeId>,
    pub(crate) log: Log,
}

/// The entries that are still kept. The first entry of all has index 1.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Log {
    /// Index and term of the last entry that was discarded; 0 and 0 if none was.
    base: (u64, u64),
    entries: Vec<Entry>,
}

/// A statement to other servers that must be durable before it is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Promise {
    /// A vote for a candidate.
    Vote,
    /// An acknowledgement of log entries.
    Entries,
}

/// A line of the file.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Record {
    /// The complete state. Always the first line.
    State {
        disk_id: u64,
        current_term: u64,
        voted_for: Option<NodeId>,
        log: Log,
        snapshot: Snapshot,
    },
    /// The current term, and the vote in that term.
    Vote { current_term: u64, voted_for: Option<NodeId> },
    /// An entry. It replaces all entries at this index and above.
    Entry { index: u64, entry: Entry },
}

/// Why the persistent state can't be read or written.
#[derive(Debug, Error)]
pub(crate) enum DiskError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(
        "line {line} of {FILE} in the node's storage is damaged: entry {index} does not continue \
         the log"
    )]
    Gap { line: usize, index: u64 },
}

const FILE: &str = "raft.jsonl";

impl PersistentState {
    /// Loads the state and the newest snapshot from disk.
    pub(crate) fn load(
        storage: Storage,
        random: &mut Random,
        careless: &'static [Promise],
    ) -> Result<(Self, Snapshot), DiskError> {
        let records: Vec<Record> = storage.read_lines(FILE)?;
        // 52 bits, which every JSON parser reads exactly.
        let disk_id = random.next_u64() >> 12;
        let mut state = Self {
            storage,
            careless,
            disk_id,
            current_term: 0,
            voted_for: None,
            log: Log::default(),
        };
        let mut snapshot = Snapshot::default();
        for (number, record) in records.into_iter().enumerate() {
            match record {
                Record::State { disk_id, current_term, voted_for, log, snapshot: newest } => {
                    (state.disk_id, state.current_term, state.voted_for) =
                        (disk_id, current_term, voted_for);
                    (state.log, snapshot) = (log, newest);
                }
                Record::Vote { current_term, voted_for } => {
                    (state.current_term, state.voted_for) = (current_term, voted_for);
                }
                Record::Entry { index, entry } => {
                    if index <= state.log.base.0 || index > state.log.last_index() + 1 {
                        return Err(DiskError::Gap { line: number + 1, index });
                    }
                    state.log.put(index, entry);
                }
            }
        }
        state.save(&snapshot)?;
        state.sync(Promise::Entries)?;
        Ok((state, snapshot))
    }

    /// Replaces the file's contents with the complete state.
    pub(crate) fn save(&mut self, snapshot: &Snapshot) -> Result<(), DiskError> {
        let Self { disk_id, current_term, .. } = *self;
        let (voted_for, log, snapshot) =
            (self.voted_for.clone(), self.log.clone(), snapshot.clone());
        let state = Record::State { disk_id, current_term, voted_for, log, snapshot };
        Ok(self.storage.replace_lines(FILE, &[state])?)
    }

    /// Enters a term, or votes in it.
    pub(crate) fn vote(&mut self, term: u64, voted_for: Option<NodeId>) -> Result<(), DiskError> {
        (self.current_term, self.voted_for) = (term, voted_for.clone());
        Ok(self.storage.append_lines(FILE, &[Record::Vote { current_term: term, voted_for }])?)
    }

    /// Puts an entry at this index, replacing all entries from there on.
    pub(crate) fn put(&mut self, index: u64, entry: Entry) -> Result<(), DiskError> {
        self.log.put(index, entry.clone());
        Ok(self.storage.append_lines(FILE, &[Record::Entry { index, entry }])?)
    }

    /// Makes all writes durable, before a promise is made.
    pub(crate) fn sync(&self, promise: Promise) -> Result<(), DiskError> {
        if !self.careless.contains(&promise) {
            self.storage.sync()?;
        }
        Ok(())
    }
}

impl Log {
    /// The empty log of a server whose entries were all replaced by a snapshot.
    pub(crate) fn after(snapshot: &Snapshot) -> Self {
        Self {
            base: (snapshot.last_included_index, snapshot.last_included_term),
            entries: Vec::new(),
        }
    }

    pub(crate) fn last_index(&self) -> u64 {
        self.base.0 + self.entries.len() as u64
    }

    pub(crate) fn last_term(&self) -> u64 {
        self.entries.last().map_or(self.base.1, |entry| entry.term)
    }

    /// The term of the entry at this index; `None` if the entry is missing or was discarded.
    pub(crate) fn term_at(&self, index: u64) -> Option<u64> {
        if index == self.base.0 {
            Some(self.base.1)
        } else {
            self.get(index).map(|entry| entry.term)
        }
    }

    pub(crate) fn get(&self, index: u64) -> Option<&Entry> {
        self.entries.get(index.checked_sub(self.base.0 + 1)? as usize)
    }

    /// The entries from this index on; `None` if some of them have been discarded.
    pub(crate) fn from(&self, index: u64) -> Option<&[Entry]> {
        self.entries.get(index.checked_sub(self.base.0 + 1)? as usize..)
    }

    /// The index of the last entry that was discarded.
    pub(crate) fn discarded_up_to(&self) -> u64 {
        self.base.0
    }

    /// Discards the entries up to this index.
    pub(crate) fn discard_up_to(&mut self, index: u64) {
        if let Some(term) = self.term_at(index) {
            self.entries.drain(..(index - self.base.0) as usize);
            self.base = (index, term);
        }
    }

    fn put(&mut self, index: u64, entry: Entry) {
        self.entries.truncate((index - self.base.0 - 1) as usize);
        self.entries.push(entry);
    }
}
