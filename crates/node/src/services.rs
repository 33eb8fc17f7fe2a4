//! Clients for the services that Maelstrom and Glomers provide to every node.
//!
//! - `lin-kv` ([`Node::lin_kv`]): linearizable registers.
//! - `seq-kv` ([`Node::seq_kv`]): sequentially consistent registers. A read may be stale, but a
//!   node never sees an older state than it has seen before.
//! - `lww-kv` ([`Node::lww_kv`]): eventually consistent registers. The last write wins, and
//!   replicas may disagree until they converge.
//! - `lin-tso` ([`Node::lin_tso`]): a timestamp oracle, which returns increasing integers.
//!
//! The messages are those of Maelstrom's services (`doc/services.md`). To implement such a service
//! yourself, use the types `Read`, `Write`, `Cas` and `Ts`, and their replies.
//!
//! ```
//! use glomers_node::{ErrorCode, Node, RpcError};
//!
//! /// Adds to a counter that all nodes share, even if they update it concurrently.
//! async fn add(node: &Node, delta: u64) -> Result<u64, RpcError> {
//!     let counters = node.lin_kv();
//!     loop {
//!         let former: u64 = counters.read_or("total", 0).await?;
//!         match counters.cas_or_create("total", former, former + delta).await {
//!             Ok(()) => return Ok(former + delta),
//!             Err(error) if error.code == ErrorCode::PRECONDITION_FAILED => {}
//!             Err(error) => return Err(error),
//!         }
//!     }
//! }
//! ```

use std::time::Duration;

use glomers_protocol::{ErrorCode, RawValue, Request, RpcError};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::to_raw_value;

use crate::{Node, Retry, Rpc, messages};

impl Node {
    /// The linearizable key-value store.
    pub fn lin_kv(&self) -> KeyValue {
        KeyValue::new(self, "lin-kv")
    }

    /// The sequentially consistent key-value store.
    pub fn seq_kv(&self) -> KeyValue {
        KeyValue::new(self, "seq-kv")
    }

    /// The last-write-wins key-value store.
    pub fn lww_kv(&self) -> KeyValue {
        KeyValue::new(self, "lww-kv")
    }

    /// The linearizable timestamp oracle.
    pub fn lin_tso(&self) -> TimestampOracle {
        TimestampOracle { service: Service::new(self, "lin-tso") }
    }
}

/// A client for a key-value service. Keys and values can be any JSON.
#[derive(Debug, Clone)]
pub struct KeyValue {
    service: Service,
}

impl KeyValue {
    fn new(node: &Node, name: &'static str) -> Self {
        Self { service: Service::new(node, name) }
    }

    /// Sets how long each attempt waits for its reply. The default is one second.
    #[must_use]
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.service.timeout = timeout;
        self
    }

    /// Retries after a timeout: see [`Retry`]. A write may then take effect twice. If a
    /// compare-and-set is rejected after an earlier attempt timed out, it fails with a timeout
    /// (code 0), because the earlier attempt may have succeeded. To find out, read the key or try
    /// the compare-and-set again.
    #[must_use]
    pub fn retry(mut self, retry: Retry) -> Self {
        self.service.retry = retry;
        self
    }

    /// Reads the value of a key.
    ///
    /// # Errors
    /// [`ErrorCode::KEY_DOES_NOT_EXIST`] if the key is missing, [`ErrorCode::CRASH`] if the value
    /// is not a `V`, or any RPC error.
    pub async fn read<V: DeserializeOwned>(&self, key: impl Serialize) -> Result<V, RpcError> {
        let reply = self.service.rpc(Read { key: raw(&key)? }).read_only().await?;
        serde_json::from_str(reply.value.get()).map_err(|error| {
            let text = format!(
                "{} returned {}, which does not match the expected type: {error}",
                self.service.name, reply.value
            );
            RpcError::new(ErrorCode::CRASH, text)
        })
    }

    /// Reads the value of a key, or returns `default` if the key is missing.
    ///
    /// # Errors
    /// Like [`read`](Self::read), except that a missing key is not an error.
    pub async fn read_or<V: DeserializeOwned>(
        &self,
        key: impl Serialize,
        default: V,
    ) -> Result<V, RpcError> {
        match self.read(key).await {
            Err(error) if error.code == ErrorCode::KEY_DOES_NOT_EXIST => Ok(default),
            result => result,
        }
    }

    /// Writes the value of a key, replacing any existing value.
    ///
    /// # Errors
    /// Any RPC error.
    pub async fn write(&self, key: impl Serialize, value: impl Serialize) -> Result<(), RpcError> {
        self.service.rpc(Write { key: raw(&key)?, value: raw(&value)? }).await.map(|WriteOk {}| ())
    }

    /// Compare-and-set: replaces the key's value with `to` if it equals `from`.
    ///
    /// # Errors
    /// [`ErrorCode::PRECONDITION_FAILED`] if the value is not `from`,
    /// [`ErrorCode::KEY_DOES_NOT_EXIST`] if the key is missing, or any RPC error.
    pub async fn cas(
        &self,
        key: impl Serialize,
        from: impl Serialize,
        to: impl Serialize,
    ) -> Result<(), RpcError> {
        self.compare_and_set(raw(&key)?, raw(&from)?, raw(&to)?, false).await
    }

    /// Like [`cas`](Self::cas), but writes `to` if the key is missing. `lww-kv` does not support
    /// this.
    ///
    /// # Errors
    /// [`ErrorCode::PRECONDITION_FAILED`] if the value is not `from`, or any RPC error.
    pub async fn cas_or_create(
        &self,
        key: impl Serialize,
        from: impl Serialize,
        to: impl Serialize,
    ) -> Result<(), RpcError> {
        self.compare_and_set(raw(&key)?, raw(&from)?, raw(&to)?, true).await
    }

    async fn compare_and_set(
        &self,
        key: Box<RawValue>,
        from: Box<RawValue>,
        to: Box<RawValue>,
        create_if_not_exists: bool,
    ) -> Result<(), RpcError> {
        self.service.rpc(Cas { key, from, to, create_if_not_exists }).await.map(|CasOk {}| ())
    }
}

/// A client for `lin-tso`.
#[derive(Debug, Clone)]
pub struct TimestampOracle {
    service: Service,
}

impl TimestampOracle {
    /// Sets how long each attempt waits for its reply. The default is one second.
    #[must_use]
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.service.timeout = timeout;
        self
    }

    /// Retries after a timeout. At worst this leaves a gap in the timestamps.
    #[must_use]
    pub fn retry(mut self, retry: Retry) -> Self {
        self.service.retry = retry;
        self
    }

    /// Returns a timestamp greater than all that were issued before this call.
    ///
    /// # Errors
    /// Any RPC error.
    pub async fn ts(&self) -> Result<u64, RpcError> {
        // A lost timestamp only leaves a gap, which is harmless.
        self.service.rpc(Ts {}).read_only().await.map(|reply| reply.ts)
    }
}

#[derive(Debug, Clone)]
struct Service {
    node: Node,
    name: &'static str,
    timeout: Duration,
    retry: Retry,
}

impl Service {
    fn new(node: &Node, name: &'static str) -> Self {
        Self { node: node.clone(), name, timeout: Duration::from_secs(1), retry: Retry::times(0) }
    }

    fn rpc<R: Request>(&self, request: R) -> Rpc<R> {
        self.node.rpc(self.name, request).timeout(self.timeout).retry(self.retry)
    }
}

/// A key or value that can't be serialized is never sent, so the error is definite.
fn raw(value: &impl Serialize) -> Result<Box<RawValue>, RpcError> {
    to_raw_value(value)
        .map_err(|error| RpcError::new(ErrorCode::MALFORMED_REQUEST, error.to_string()))
}

messages! {
    /// Reads the value of a key.
    "read" pub struct Read {
        /// Any JSON.
        pub key: Box<RawValue>,
    } =>
    /// The reply to [`Read`].
    "read_ok" pub struct ReadOk {
        /// The key's value.
        pub value: Box<RawValue>,
    };

    /// Writes the value of a key.
    "write" pub struct Write {
        /// Any JSON.
        pub key: Box<RawValue>,
        /// Any JSON.
        pub value: Box<RawValue>,
    } =>
    /// The reply to [`Write`].
    "write_ok" pub struct WriteOk {};

    /// Replaces the value of a key if it equals the expected value.
    "cas" pub struct Cas {
        /// Any JSON.
        pub key: Box<RawValue>,
        /// The expected value.
        pub from: Box<RawValue>,
        /// The new value.
        pub to: Box<RawValue>,
        /// Whether to create a missing key instead of failing. Omitted from the message if false.
        #[serde(default, skip_serializing_if = "is_false")]
        pub create_if_not_exists: bool,
    } =>
    /// The reply to [`Cas`].
    "cas_ok" pub struct CasOk {};

    /// Requests a timestamp.
    "ts" pub struct Ts {} =>
    /// The reply to [`Ts`].
    "ts_ok" pub struct TsOk {
        /// The timestamp. The first is 0.
        pub ts: u64,
    };
}

fn is_false(flag: &bool) -> bool {
    !*flag
}

#[cfg(test)]
mod tests;
