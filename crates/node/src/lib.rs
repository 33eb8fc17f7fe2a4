//! A library for writing Maelstrom and Glomers nodes: typed messages, async handlers, RPC, timers,
//! clients for the built-in services, and in-process tests.
//!
//! A server has one async method per message type, and `main` only calls [`run`]:
//!
//! ```no_run
//! use std::process::ExitCode;
//!
//! use glomers_node::{RawValue, Router, RpcError, messages};
//!
//! messages! {
//!     "echo" struct Echo { echo: Box<RawValue> }
//!         => "echo_ok" struct EchoOk { echo: Box<RawValue> };
//! }
//!
//! struct EchoServer;
//!
//! impl EchoServer {
//!     async fn echo(&self, request: Echo) -> Result<EchoOk, RpcError> {
//!         Ok(EchoOk { echo: request.echo })
//!     }
//! }
//!
//! fn main() -> ExitCode {
//!     // Called when `init` arrives. The library replies with `init_ok` when this returns.
//!     glomers_node::run(|_node| Router::new(EchoServer).on(EchoServer::echo))
//! }
//! ```
//!
//! A test needs neither a process nor a network:
//!
//! ```
//! # use glomers_node::{RawValue, Router, RpcError, messages, testing::Harness};
//! # messages! {
//! #     "echo" struct Echo { echo: Box<RawValue> }
//! #         => "echo_ok" struct EchoOk { echo: Box<RawValue> };
//! # }
//! # struct EchoServer;
//! # impl EchoServer {
//! #     async fn echo(&self, request: Echo) -> Result<EchoOk, RpcError> {
//! #         Ok(EchoOk { echo: request.echo })
//! #     }
//! # }
//! let mut node =
//!     Harness::new("n1", &["n1"], |_node| Router::new(EchoServer).on(EchoServer::echo));
//! let sent = node
//!     .send_line(r#"{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":1,"echo":"hello"}}"#);
//! assert_eq!(
//!     sent,
//!     [r#"{"src":"n1","dest":"c1","body":{"type":"echo_ok","in_reply_to":1,"echo":"hello"}}"#]
//! );
//! ```
//!
//! # Where to find what
//!
//! | to | use |
//! |---|---|
//! | declare messages, handle them, start the node | [`messages!`], [`Router`], [`run`] |
//! | reply with an error | [`RpcError`] with an [`ErrorCode`]; [`Failure`] for any other error |
//! | get the node's id and peers, send messages, generate random numbers | [`Node`] |
//! | send a request to a node or a quorum | [`Node::rpc`] with a [`Retry`], [`Node::rpc_all`] |
//! | wait for a time or a condition | [`Node::sleep`], [`Node::timeout`], [`Notify`], [`Alarm`] |
//! | handle many requests together | [`Batcher`] |
//! | store data in `lin-kv`, `seq-kv` or `lww-kv`, or get a timestamp | [`services`] |
//! | store data on the node's own disk | [`Storage`] |
//! | test a node | [`testing`]; [`assertions`](mod@assertions) state what must hold in every run |
//! | display the node's state in the report | [`Node::show`] |
//! | forward messages unchanged | [`Router::otherwise`], [`Node::rpc_raw`], [`protocol`] |
//!
//! [`sans_io`] is for programs that run nodes, such as a simulator.
//!
//! # Concurrency
//!
//! A node is single-threaded, and keeps its state in `Cell` and `RefCell`. Handlers start in the
//! order in which their messages arrive, and interleave only at `.await`. So don't hold a `RefCell`
//! borrow across an `.await`: another handler that borrows it meanwhile panics. A node is
//! deterministic: the same messages at the same times produce the same output. If a handler panics,
//! the requester receives error 13 and the node continues. Each distinct panic is printed only
//! once, by a wrapper that the library installs around the process's panic hook.
//!
//! # What a handler may await
//!
//! A node runs only when a message arrives or one of its timers is due. So a handler or a
//! [spawned](Node::spawn) task may await
//!
//! - this crate's futures: requests, sleeps, [`Notify`], [`Alarm`], [`Batcher`] and the clients in
//!   [`services`];
//! - futures that other tasks of the same node complete, such as a channel or a join from the
//!   `futures` crate.
//!
//! It must not await a future that is completed from outside the node, such as a Tokio or async-std
//! timer or socket, or another thread. The node would miss the wake-up and keep waiting for its
//! next message. So a wake-up from another thread panics in that thread, and aborts the task with
//! error 13 and an explanation. A task that is polled 100,000 times without time passing is aborted
//! in the same way. A loop that never awaits cannot be interrupted.
//!
//! # Modules, in reading order
//!
//! Start with the API: `node`, `messages`, `router` and `failure`; then `rpc`, `retry`, `attempts`
//! and `rpc_all`; then `sleep`, `notify`, `alarm`, `batcher`, `time`, `random` and `storage`.
//! `node_core` drives them without I/O, using `executor`, `panics`, `timers`, `incoming`,
//! `replies`, `origin`, `outputs` and `shown_state`. `line_core` adds a line-based interface, and
//! `driver` runs that on stdin and stdout.

// `messages!` refers to this crate as `glomers_node`, which must resolve inside the crate too.
extern crate self as glomers_node;

mod alarm;
pub mod assertions;
mod attempts;
mod batcher;
#[cfg(unix)]
mod driver;
mod executor;
mod failure;
mod incoming;
mod line_core;
mod logging;
mod messages;
mod node;
mod node_core;
mod notify;
mod origin;
mod outputs;
mod panics;
mod random;
mod replies;
mod retry;
mod router;
mod rpc;
mod rpc_all;
pub mod sans_io;
pub mod services;
mod shown_state;
mod sleep;
mod storage;
pub mod testing;
mod time;
mod timers;

pub use alarm::Alarm;
pub use batcher::{Answer, Batcher, Job};
#[cfg(unix)]
pub use driver::run;
pub use failure::Failure;
pub use glomers_protocol::{self as protocol, Body, Json, MsgId, RawBody, RawValue, Request};
#[doc(inline)]
pub use glomers_protocol::{ErrorCode, NodeId, RpcError};
pub use incoming::RawReply;
pub use messages::payload;
pub use node::Node;
pub use notify::Notify;
pub use random::Random;
pub use retry::Retry;
pub use router::Router;
pub use rpc::Rpc;
pub use rpc_all::{QuorumError, RpcAll};
pub use serde;
#[doc(no_inline)]
pub use serde_json::json;
pub use sleep::{Elapsed, Sleep};
pub use storage::{Storage, StorageError};
pub use time::Time;
