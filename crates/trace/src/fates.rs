//! Connects deliveries and drops to their messages, and decides how long a message is held.

use std::collections::VecDeque;
use std::hash::Hash;
use std::sync::{Arc, Weak};

use glomers_protocol::NodeId;
use glomers_world::{DropReason, HostRole};
use rustc_hash::FxHashMap;

use crate::event::EventKind;
use crate::message::Message;

/// The memory for messages that are no longer in flight, in bytes.
const RECENT_BYTES: usize = 32 << 20;

/// The messages that later records may refer to.
#[derive(Debug, Default)]
pub(crate) struct Fates {
    messages: FxHashMap<u64, Fate>,
    /// Each node and service has its own share of the memory. A host that hangs receives nothing,
    /// so its last messages are still held when it is killed, however busy the others were.
    /// Clients and unknown hosts share the entry `None`.
    recent: FxHashMap<Option<NodeId>, Recent>,
}

#[derive(Debug)]
struct Fate {
    message: Arc<Message>,
    has_ended: bool,
    /// How many deliveries were not revoked.
    deliveries: u32,
}

/// The messages to one receiver that are no longer in flight, the oldest first.
#[derive(Debug, Default)]
struct Recent {
    numbers: VecDeque<u64>,
    bytes: usize,
}

impl Fates {
    pub(crate) fn sent(&mut self, message: &Arc<Message>) {
        let fate = Fate { message: Arc::clone(message), has_ended: false, deliveries: 0 };
        self.messages.insert(message.number, fate);
    }

    /// Records that a copy of a message was delivered, or dropped for a reason.
    pub(crate) fn ended(&mut self, number: u64, dropped: Option<DropReason>) -> Option<EventKind> {
        let fate = self.messages.get_mut(&number)?;
        let message = Arc::clone(&fate.message);
        let is_duplicate = std::mem::replace(&mut fate.has_ended, true);
        let kind = match dropped {
            None => {
                fate.deliveries += 1;
                EventKind::Delivered { message, is_duplicate }
            }
            Some(reason @ (DropReason::Unread | DropReason::InputClosed))
                if fate.deliveries > 0 =>
            {
                fate.deliveries -= 1;
                EventKind::Revoked { message, reason }
            }
            Some(reason) => EventKind::Dropped { message, reason, is_duplicate },
        };
        if !is_duplicate {
            let Message { dest, roles: [_, role], .. } = &*fate.message;
            let is_server = matches!(role, Some(HostRole::Node | HostRole::Service));
            let (receiver, bytes) = (is_server.then(|| dest.clone()), fate.bytes());
            self.retire(receiver, number, bytes);
        }
        Some(kind)
    }

    /// Adds a message to the recent ones of its receiver, and forgets the oldest to make room.
    fn retire(&mut self, receiver: Option<NodeId>, number: u64, bytes: usize) {
        let share = RECENT_BYTES / (self.recent.len() + 1);
        let recent = self.recent.entry(receiver).or_default();
        while recent.bytes > share
            && let Some(oldest) = recent.numbers.pop_front()
        {
            let freed = self.messages.remove(&oldest).map_or(0, |fate| fate.bytes());
            recent.bytes = recent.bytes.saturating_sub(freed);
        }
        recent.numbers.push_back(number);
        recent.bytes += bytes;
    }
}

impl Fate {
    /// The approximate memory use, with the header and the entries in tables.
    fn bytes(&self) -> usize {
        2 * size_of::<Message>() + self.message.body.len()
    }
}

/// A map whose entries each belong to a message, and expire when the reader forgets that message.
#[derive(Debug)]
pub(crate) struct MessageMap<K, V> {
    pub(crate) entries: FxHashMap<K, (Weak<Message>, V)>,
    /// The size at which expired entries are removed.
    limit: usize,
}

impl<K, V> Default for MessageMap<K, V> {
    fn default() -> Self {
        Self { entries: FxHashMap::default(), limit: 0 }
    }
}

impl<K: Hash + Eq, V> MessageMap<K, V> {
    pub(crate) fn insert(&mut self, key: K, message: &Arc<Message>, value: V) {
        if self.entries.len() >= self.limit {
            self.entries.retain(|_, (message, _)| message.strong_count() > 0);
            self.limit = 2 * self.entries.len();
        }
        self.entries.insert(key, (Arc::downgrade(message), value));
    }
}
