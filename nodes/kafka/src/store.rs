//! The layout of the journals in `lin-kv`.

use std::time::Duration;

use glomers_node::services::KeyValue;
use glomers_node::{ErrorCode, Node, NodeId, Retry, RpcError};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::entry::{Entry, JournalTail};

/// The number of entries in a volume.
pub(crate) const ENTRIES_PER_VOLUME: u64 = 64;

/// The pause before retrying after an unexpected error.
const PAUSE: Duration = Duration::from_millis(100);

/// The journals in `lin-kv`: a register for each slot, one for each full volume, and one for each
/// tail.
///
/// Requests are retried forever. A node must know the outcome of one write before it starts
/// another, so giving up would not help.
#[derive(Debug, Clone)]
pub(crate) struct Store {
    node: Node,
    registers: KeyValue,
}

impl Store {
    pub(crate) fn new(node: &Node) -> Self {
        Self { node: node.clone(), registers: node.lin_kv().retry(Retry::forever()) }
    }

    /// Writes an entry into an empty slot. Returns `false` if the slot is taken, possibly by an
    /// earlier attempt of this call.
    pub(crate) async fn claim(&self, journal: &NodeId, slot: u64, entry: &Entry) -> bool {
        loop {
            // No slot ever holds null, so the comparison fails if the slot is taken.
            match self.registers.cas_or_create(slot_key(journal, slot), (), entry).await {
                Ok(()) => return true,
                Err(error) if error.code == ErrorCode::PRECONDITION_FAILED => return false,
                // An attempt may have succeeded; one more finds out whether the slot is taken.
                Err(error) if error.code == ErrorCode::TIMEOUT => {}
                Err(error) => self.back_off(&error).await,
            }
        }
    }

    /// The entry in a slot, if there is one.
    pub(crate) async fn entry(&self, journal: &NodeId, slot: u64) -> Option<Entry> {
        self.read(slot_key(journal, slot)).await
    }

    /// All entries of a volume, if it has been written.
    pub(crate) async fn volume(&self, journal: &NodeId, volume: u64) -> Option<Vec<Entry>> {
        self.read(volume_key(journal, volume)).await
    }

    /// Writes a volume. Every writer would write the same value.
    pub(crate) async fn write_volume(
        &self,
        journal: &NodeId,
        volume: u64,
        entries: &[impl Serialize],
    ) {
        self.write(volume_key(journal, volume), entries).await;
    }

    pub(crate) async fn tail(&self, author: &NodeId) -> Option<JournalTail<Entry>> {
        self.read(tail_key(author)).await
    }

    pub(crate) async fn write_tail(&self, author: &NodeId, tail: &impl Serialize) {
        self.write(tail_key(author), tail).await;
    }

    async fn read<V: DeserializeOwned>(&self, key: String) -> Option<V> {
        loop {
            match self.registers.read(&key).await {
                Ok(value) => return Some(value),
                Err(error) if error.code == ErrorCode::KEY_DOES_NOT_EXIST => return None,
                Err(error) => self.back_off(&error).await,
            }
        }
    }

    async fn write(&self, key: String, value: &(impl Serialize + ?Sized)) {
        while let Err(error) = self.registers.write(&key, value).await {
            self.back_off(&error).await;
        }
    }

    async fn back_off(&self, error: &RpcError) {
        tracing::warn!("{}: lin-kv returned {error}; retrying", self.node.id());
        self.node.sleep(PAUSE).await;
    }
}

fn slot_key(journal: &NodeId, slot: u64) -> String {
    format!("journal/{journal}/{slot}")
}

fn volume_key(journal: &NodeId, volume: u64) -> String {
    format!("volume/{journal}/{volume}")
}

fn tail_key(author: &NodeId) -> String {
    format!("tail/{author}")
}
