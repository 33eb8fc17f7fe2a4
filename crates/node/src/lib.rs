//! Write nodes for Maelstrom and Glomers: typed messages, async handlers, RPC, timers, clients of
//! the built-in services, and tests that need no workbench.
//!
//! A server has one async method for each type of message. [`run`] is the whole of `main`:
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
//!     // Called once init has come; the library answers init_ok when this returns.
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
//! # What a node needs, and when
//!
//! | to | use |
//! |---|---|
//! | declare messages, answer them, start the node | [`messages!`], [`Router`], [`run`] |
//! | refuse a request | [`RpcError`] with an [`ErrorCode`]; [`Failure`] for any other error |
//! | know its name and its peers, send, draw random numbers | [`Node`], which the server keeps |
//! | ask another node, or a quorum | [`Node::rpc`] with a [`Retry`], [`Node::rpc_all`] |
//! | wait for a time or a condition | [`Node::sleep`], [`Node::timeout`], [`Notify`], [`Alarm`] |
//! | handle many requests together | [`Batcher`] |
//! | keep data in `lin-kv`, `seq-kv` or `lww-kv`, or take a timestamp | [`services`] |
//! | keep data on its own disk | [`Storage`] |
//! | be tested | [`testing`]; [`assertions`](mod@assertions) say what must hold in every run |
//! | forward messages unchanged | [`Router::otherwise`], [`Node::rpc_raw`], [`protocol`] |
//!
//! [`sans_io`] is for programs that run nodes, such as a simulator.
//!
//! # Concurrency
//!
//! A node is single-threaded, and keeps its state in `Cell` and `RefCell`. Handlers start in the
//! order in which their messages arrive, and interleave only where they await. The same messages at
//! the same times give the same run.
//!
//! # What a handler may await
//!
//! A node runs only when a message arrives or one of its timers is due. So a handler or a
//! [spawned](Node::spawn) task may await
//!
//! - this crate's futures: requests, sleeps, [`Notify`], [`Alarm`], [`Batcher`] and the clients of
//!   [`services`];
//! - futures that other tasks of the same node complete, such as a channel or a join of the
//!   `futures` crate.
//!
//! It must not await a future that something else completes: a timer or a socket of Tokio or
//! async-std, or another thread. The node would not notice, and wait for its next message. A
//! wake-up from another thread therefore panics in that thread, and ends the task with code 13 and
//! an explanation. A task that is polled 100,000 times in one step, in which no time passes, is
//! ended in the same way. A loop that never awaits cannot be interrupted.
//!
//! # For readers of the source
//!
//! The API comes first: `node`, `messages`, `router`, `failure`; then `rpc`, `retry`, `attempts`
//! and `rpc_all`; then `sleep`, `notify`, `alarm`, `batcher`, `time`, `random` and `storage`.
//! `node_core` drives all of it without I/O, on top of `executor`, `timers`, `incoming`, `replies`,
//! `origin` and `outputs`. `line_core` wraps the core in lines of text, and `driver` runs that on
//! stdin and stdout.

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
mod released;
mod replies;
mod retry;
mod router;
mod rpc;
mod rpc_all;
pub mod sans_io;
pub mod services;
mod sleep;
mod storage;
pub mod testing;
mod time;
mod timers;

// The items that node authors use, shown on the front page of the documentation.
pub use alarm::Alarm;
pub use batcher::Batcher;
#[cfg(unix)]
pub use driver::run;
// Documented in `sans_io` and `protocol`, or where a method returns them.
#[cfg(unix)]
#[doc(hidden)]
pub use driver::run_core;
pub use failure::Failure;
pub use glomers_protocol::{self as protocol, RawValue};
#[doc(inline)]
pub use glomers_protocol::{ErrorCode, NodeId, RpcError};
pub use node::Node;
pub use notify::Notify;
pub use random::Random;
pub use retry::Retry;
pub use router::Router;
pub use rpc::Rpc;
pub use rpc_all::{QuorumError, RpcAll};
pub use sleep::Elapsed;
pub use storage::{Storage, StorageError};
pub use time::Time;
#[doc(hidden)]
pub use {
    attempts::Attempts,
    batcher::{Answer, Job},
    glomers_protocol::{Body, Json, MsgId, RawBody, Request},
    incoming::{RawReply, SentBody},
    line_core::LineCore,
    logging::{init_logging, log_to},
    messages::payload,
    node_core::{CoreOptions, Input, NodeCore},
    outputs::{Output, Outputs},
    rpc::RawRpc,
    serde,
    sleep::Sleep,
    storage::CrashLoss,
};
