//! `seq-kv`: sequentially consistent registers.
//!
//! All states form one sequence, and no client sees it run backward. But a client may observe a
//! past state of the whole store. Only an operation that would change the observed state must act
//! on the newest one. So even a write may act in the past, if it writes the value that was there.

use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::hash::BuildHasher;
use std::rc::Rc;

use glomers_node::sans_io::{CoreOptions, NodeCore};
use glomers_node::{Json, NodeId, Random, RpcError};
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::Definition;
use super::key_value::{self, Key, LIMIT_BYTES, Operation, Store, Values, Weigh};

pub(crate) const DEFINITION: Definition = Definition {
    name: "seq-kv",
    doc: "a sequentially consistent key-value store: reads may be stale, but never go back in time",
    build: |options, id| build(options, id, false, Rc::default()),
};

/// The stalest store answers this many of a client's requests for a key from the past, unless
/// something changes. A node that polls must see the newest state in the end.
const MAX_STALE_REPEATS: u32 = 3;

/// How many states are observable, including the newest.
const STATE_COUNT: usize = 32;
/// The memory limit for past values. Beyond it, fewer states are observable, which is still
/// sequentially consistent.
const PAST_LIMIT_BYTES: usize = LIMIT_BYTES / 4;
/// The maximum number of tracked clients. If more appear while nothing changes, all clients see the
/// newest state from then on.
const CLIENT_LIMIT: usize = 1 << 14;

/// What a store shares with its world.
#[derive(Debug, Default)]
pub(crate) struct StaleReads {
    /// Whether a request has acted on a value that had been replaced.
    pub(crate) have_occurred: Cell<bool>,
    /// Once this is set, every request acts on the newest state.
    pub(crate) have_ended: Cell<bool>,
}

/// The stalest store always chooses the oldest state that it may.
pub(super) fn build(
    options: CoreOptions,
    id: NodeId,
    is_stalest: bool,
    stale_reads: Rc<StaleReads>,
) -> NodeCore {
    let repeats = is_stalest.then(BTreeMap::new);
    key_value::serve(options, id, SeqKv { repeats, stale_reads, ..SeqKv::default() })
}

/// The newest state, and an undo log that leads to earlier ones. The past costs one entry per
/// state, however many keys there are.
///
/// States are numbered by the changes that led to them, from 0.
#[derive(Default)]
struct SeqKv {
    values: Values<Json>,
    /// The last changes, oldest first; each leads from one state to the next.
    changes: VecDeque<Change>,
    /// The memory that the changes take.
    change_bytes: usize,
    newest: u64,
    /// The last state that each client observed. A client may be missing if it has seen nothing
    /// newer than the oldest state.
    shown: FxHashMap<NodeId, u64>,
    /// In the stalest store, the number of requests since the last change, by the hash of their
    /// client and key.
    repeats: Option<BTreeMap<u64, u32>>,
    stale_reads: Rc<StaleReads>,
}

/// The step from one state to the next.
struct Change {
    key: Key,
    /// The key's previous value.
    former: Option<Json>,
}

impl SeqKv {
    fn oldest(&self) -> u64 {
        self.newest - self.changes.len() as u64
    }

    /// The value of a key in one of the observable states.
    fn value_at(&self, state: u64, key: &Key) -> Option<&Json> {
        let later_changes = self.changes.range((state - self.oldest()) as usize..);
        match later_changes.into_iter().find(|change| change.key == *key) {
            Some(change) => change.former.as_ref(),
            None => self.values.get(key),
        }
    }

    fn choose_state(&mut self, client: &NodeId, key: &Key, random: &mut Random) -> u64 {
        if self.stale_reads.have_ended.get() {
            return self.newest;
        }
        let earliest = self.shown.get(client).copied().unwrap_or_default().max(self.oldest());
        let Some(repeats) = self.repeats.as_mut().filter(|repeats| repeats.len() < CLIENT_LIMIT)
        else {
            return earliest + random.below(self.newest - earliest + 1);
        };
        let count = repeats.entry(FxBuildHasher.hash_one((client, key))).or_default();
        *count = count.saturating_add(1);
        if *count > MAX_STALE_REPEATS { self.newest } else { earliest }
    }

    fn change(&mut self, key: &Key, value: Json) {
        let former = self.values.insert(key.clone(), value);
        if self.changes.len() + 1 == STATE_COUNT {
            self.forget_oldest();
        }
        let change = Change { key: key.clone(), former };
        self.change_bytes += change.weigh();
        self.changes.push_back(change);
        self.newest += 1;
        self.repeats.iter_mut().for_each(BTreeMap::clear);
        while self.change_bytes > PAST_LIMIT_BYTES {
            self.forget_oldest();
        }
        if self.newest.is_multiple_of(STATE_COUNT as u64) {
            // A client that has seen nothing newer than the oldest state may observe any state.
            let oldest = self.oldest();
            self.shown.retain(|_, shown| *shown > oldest);
        }
    }

    fn forget_oldest(&mut self) {
        if let Some(change) = self.changes.pop_front() {
            self.change_bytes -= change.weigh();
        }
    }

    /// Records the state that a client observed.
    fn show(&mut self, client: &NodeId, state: u64) {
        if self.shown.len() >= CLIENT_LIMIT && !self.shown.contains_key(client) {
            self.changes.clear();
            self.change_bytes = 0;
            self.shown.clear();
        }
        self.shown.insert(client.clone(), state);
    }
}

impl Weigh for Change {
    fn weigh(&self) -> usize {
        self.key.weigh() + self.former.as_ref().map_or(0, Weigh::weigh)
    }
}

impl Store for SeqKv {
    fn apply(
        &mut self,
        client: &NodeId,
        operation: &Operation,
        random: &mut Random,
    ) -> Result<Json, RpcError> {
        let state = self.choose_state(client, &operation.key, random);
        let before = self.value_at(state, &operation.key);
        let result = operation.act_on(before);
        let changes_nothing = match &result {
            Ok(afterwards) => before == Some(afterwards),
            Err(_) => true,
        };
        if changes_nothing {
            if state < self.newest && before != self.values.get(&operation.key) {
                self.stale_reads.have_occurred.set(true);
            }
            self.show(client, state);
            return result;
        }
        let newest = self.values.get(&operation.key);
        let result = operation.act_on(newest);
        if let Ok(afterwards) = &result
            && newest != Some(afterwards)
        {
            self.values.admit(&operation.key, afterwards)?;
            self.change(&operation.key, afterwards.clone());
        }
        self.show(client, self.newest);
        result
    }
}

#[cfg(test)]
mod tests;
