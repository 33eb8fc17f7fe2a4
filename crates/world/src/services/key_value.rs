//! What the key-value services have in common: their requests, the effect of each on its key, and
//! the replies.

use std::cell::RefCell;

use glomers_node::protocol::{Body, Request};
use glomers_node::sans_io::{CoreOptions, NodeCore};
use glomers_node::services::{CasOk, ReadOk, WriteOk};
use glomers_node::{ErrorCode, Json, Node, NodeId, Random, RawValue, Router, RpcError};
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

/// The capacity of a store, as [`Values`] counts it.
pub(super) const LIMIT_BYTES: usize = 64 << 20;

/// A key-value store. It decides which state, past or current, an operation acts on.
pub(super) trait Store: 'static {
    /// Applies a client's operation, and returns the key's value afterwards.
    fn apply(
        &mut self,
        client: &NodeId,
        operation: &Operation,
        random: &mut Random,
    ) -> Result<Json, RpcError>;
}

/// A request to a store.
#[derive(Debug, Clone)]
pub(super) struct Operation {
    pub(super) key: Key,
    pub(super) action: Action,
}

/// The name of a register. Keys are equal if their JSON values are.
pub(super) type Key = Json;

/// The effect of a request on its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Action {
    Read,
    Write(Json),
    CompareAndSet {
        from: Json,
        to: Json,
        /// Whether a key without a value gets the new one.
        creates: bool,
    },
}

/// The value of each key, and their total size in memory.
pub(super) struct Values<V> {
    by_key: FxHashMap<Key, V>,
    bytes: usize,
}

/// A value whose size a [`Values`] counts.
pub(super) trait Weigh {
    /// An upper bound on the bytes of memory that this takes, even if some are shared.
    fn weigh(&self) -> usize;
}

impl<V: Weigh> Values<V> {
    pub(super) fn get(&self, key: &Key) -> Option<&V> {
        self.by_key.get(key)
    }

    pub(super) fn insert(&mut self, key: Key, value: V) -> Option<V> {
        let key_bytes = key.weigh();
        self.bytes += key_bytes + value.weigh();
        let former = self.by_key.insert(key, value);
        if let Some(former) = &former {
            self.bytes -= key_bytes + former.weigh();
        }
        former
    }

    #[cfg(test)]
    pub(super) fn keys(&self) -> impl Iterator<Item = &Key> {
        self.by_key.keys()
    }

    /// Fails if storing the value under the key would exceed the memory limit.
    pub(super) fn admit(&self, key: &Key, value: &impl Weigh) -> Result<(), RpcError> {
        let former_bytes = self.get(key).map_or(0, |former| key.weigh() + former.weigh());
        let added_bytes = (key.weigh() + value.weigh()).saturating_sub(former_bytes);
        if added_bytes == 0 || self.bytes + added_bytes <= LIMIT_BYTES {
            return Ok(());
        }
        let text = format!(
            "the store is full: Glomers keeps at most {} MiB in it, and this would add {} KiB \
             under key {key}",
            LIMIT_BYTES >> 20,
            added_bytes.div_ceil(1 << 10)
        );
        Err(RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, text))
    }
}

impl<V> Default for Values<V> {
    fn default() -> Self {
        Self { by_key: FxHashMap::default(), bytes: 0 }
    }
}

impl Weigh for Json {
    /// Counts the text twice, because objects and arrays keep a separate canonical text.
    fn weigh(&self) -> usize {
        const ENTRY_BYTES: usize = 64;
        2 * self.canonical().len() + ENTRY_BYTES
    }
}

impl Operation {
    /// The key's value after the operation, given its `current` value. If the two are equal, the
    /// operation changes nothing.
    pub(super) fn act_on(&self, current: Option<&Json>) -> Result<Json, RpcError> {
        match (&self.action, current) {
            (Action::Write(value), _) => Ok(value.clone()),
            (Action::Read, Some(current)) => Ok(current.clone()),
            (Action::CompareAndSet { from, to, .. }, Some(current)) if current == from => {
                Ok(to.clone())
            }
            (Action::CompareAndSet { from, .. }, Some(current)) => {
                let text = format!("current value {current} of key {} is not {from}", self.key);
                Err(RpcError::new(ErrorCode::PRECONDITION_FAILED, text))
            }
            (Action::CompareAndSet { to, creates: true, .. }, None) => Ok(to.clone()),
            (Action::Read | Action::CompareAndSet { .. }, None) => Err(self.missing_key()),
        }
    }

    /// The error for a key that does not exist.
    pub(super) fn missing_key(&self) -> RpcError {
        RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, format!("key {} does not exist", self.key))
    }
}

/// A core that answers the requests to a store.
pub(super) fn serve(options: CoreOptions, id: NodeId, store: impl Store) -> NodeCore {
    NodeCore::started(options, id, Vec::new(), |node| {
        Router::new(Server { node, store: RefCell::new(store) })
            .on_from(Server::read)
            .on_from(Server::write)
            .on_from(Server::cas)
    })
}

struct Server<S> {
    node: Node,
    store: RefCell<S>,
}

impl<S: Store> Server<S> {
    async fn read(&self, client: NodeId, request: Read) -> Result<ReadOk, RpcError> {
        let value = self.apply(&client, request.key, Action::Read)?;
        Ok(ReadOk { value: value.to_raw() })
    }

    async fn write(&self, client: NodeId, request: Write) -> Result<WriteOk, RpcError> {
        self.apply(&client, request.key, Action::Write(Json::new(request.value)))?;
        Ok(WriteOk {})
    }

    async fn cas(&self, client: NodeId, request: CompareAndSet) -> Result<CasOk, RpcError> {
        let action = Action::CompareAndSet {
            from: Json::new(request.from),
            to: Json::new(request.to),
            creates: request.create_if_not_exists.is_some_and(|flag| flag.get() != "false"),
        };
        self.apply(&client, request.key, action)?;
        Ok(CasOk {})
    }

    fn apply(&self, client: &NodeId, key: Box<RawValue>, action: Action) -> Result<Json, RpcError> {
        let operation = Operation { key: Key::new(key), action };
        self.store.borrow_mut().apply(client, &operation, &mut self.node.rng())
    }
}

/// Requests as Maelstrom's services accept them: a missing key or value counts as null, since
/// JavaScript omits undefined members. The types in [`glomers_node::services`] are stricter.
#[derive(Clone, Serialize, Deserialize)]
struct Read {
    #[serde(default = "null")]
    key: Box<RawValue>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Write {
    #[serde(default = "null")]
    key: Box<RawValue>,
    #[serde(default = "null")]
    value: Box<RawValue>,
}

#[derive(Clone, Serialize, Deserialize)]
struct CompareAndSet {
    #[serde(default = "null")]
    key: Box<RawValue>,
    #[serde(default = "null")]
    from: Box<RawValue>,
    #[serde(default = "null")]
    to: Box<RawValue>,
    /// Any flag that is neither null nor false is set.
    create_if_not_exists: Option<Box<RawValue>>,
}

fn null() -> Box<RawValue> {
    RawValue::NULL.to_owned()
}

macro_rules! requests {
    ($($name:ident $type:literal $reply:ident),*) => {
        $(
            impl Body for $name {
                const TYPE: &'static str = $type;

                fn copy_payload(&self) -> Option<Self> {
                    Some(self.clone())
                }
            }

            impl Request for $name {
                type Reply = $reply;
            }
        )*
    };
}

requests!(Read "read" ReadOk, Write "write" WriteOk, CompareAndSet "cas" CasOk);

#[cfg(test)]
pub(super) mod testing {
    //! Shorthands for operations and answers.

    use super::*;

    pub(crate) fn json(text: &str) -> Json {
        Json::new(RawValue::from_string(text.to_owned()).expect("the text is JSON"))
    }

    fn on(key: &str, action: Action) -> Operation {
        Operation { key: json(&format!("\"{key}\"")), action }
    }

    pub(crate) fn read(key: &str) -> Operation {
        on(key, Action::Read)
    }

    pub(crate) fn write(key: &str, value: u64) -> Operation {
        on(key, Action::Write(json(&value.to_string())))
    }

    pub(crate) fn cas(key: &str, from: u64, to: u64) -> Operation {
        cas_from(key, from, to, false)
    }

    pub(crate) fn cas_or_create(key: &str, from: u64, to: u64) -> Operation {
        cas_from(key, from, to, true)
    }

    fn cas_from(key: &str, from: u64, to: u64, creates: bool) -> Operation {
        on(
            key,
            Action::CompareAndSet {
                from: json(&from.to_string()),
                to: json(&to.to_string()),
                creates,
            },
        )
    }

    /// The value under the key afterwards, or the error's code.
    pub(crate) type Answer = Result<u64, u64>;

    /// A store with its random stream.
    pub(crate) struct Harness<S> {
        pub(crate) store: S,
        random: Random,
    }

    impl<S: Store> Harness<S> {
        pub(crate) fn new(store: S, seed: u64) -> Self {
            Self { store, random: Random::derive(seed, "store") }
        }

        pub(crate) fn apply(&mut self, client: &str, operation: &Operation) -> Answer {
            match self.store.apply(&client.into(), operation, &mut self.random) {
                Ok(value) => Ok(value.canonical().parse().expect("the tests write integers")),
                Err(error) => Err(error.code.0),
            }
        }
    }
}
