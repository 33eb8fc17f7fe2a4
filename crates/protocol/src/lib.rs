//! The wire format of the Maelstrom protocol.
//!
//! A message is one line of JSON: an *envelope* with a sender, a receiver and a *body*. A body has
//! three reserved keys (`type`, `msg_id`, `in_reply_to`). Its other keys are the *payload*, which
//! maps to a Rust type.
//!
//! The modules, in reading order:
//!
//! - `node_id`: [`NodeId`], the name of a node, a client or a service.
//! - `envelope`: [`Envelope`], borrowed from one line, and [`write_envelope`]. Routing never looks
//!   inside a body.
//! - `msg_id`: [`MsgId`], the id that matches a reply to its request.
//! - `header`: [`Header`], the reserved keys of a body.
//! - `body`: [`Body`] and [`Request`], the traits of typed payloads, with [`write_body`] and
//!   [`decode_body`].
//! - `raw_body`: [`RawBody`], a body that is forwarded unchanged.
//! - `json`: [`Json`], JSON that is compared by value.
//! - `error`: [`ErrorCode`] and [`RpcError`], the body of a reply of type `error`.
//! - [`init`]: the first message to every node; `disconnected`: [`Disconnected`], which reports a
//!   broken connection.
//! - [`members`]: nodes that join and leave.
//! - [`text`]: untrusted text, escaped and shortened for display.
//!
//! Unknown keys, key order and integers of any length are preserved, because a body stays text
//! until its receiver decodes it. All recursion over untrusted text is bounded, so a deeply nested
//! body cannot overflow the stack.
//!
//! ```
//! use glomers_protocol::{Envelope, Header};
//!
//! let line =
//!     r#"{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":7,"echo":18446744073709551616}}"#;
//! let envelope = Envelope::parse(line)?;
//! let header = Header::parse(envelope.body)?;
//! assert_eq!(
//!     (envelope.dest.as_ref(), header.kind.as_ref(), header.msg_id),
//!     ("n1", "echo", Some(7.into()))
//! );
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod body;
mod disconnected;
mod envelope;
mod error;
mod header;
pub mod init;
mod json;
mod json_text;
pub mod members;
mod msg_id;
mod node_id;
mod raw_body;
pub mod text;

pub use body::{Body, BodyError, DecodeError, Request, decode_body, decode_text, write_body};
pub use disconnected::Disconnected;
pub use envelope::{Envelope, EnvelopeError, write_envelope};
pub use error::{ErrorCode, ErrorCodeInfo, RpcError};
pub use header::{Header, HeaderError, RESERVED_KEYS, message_type};
pub use json::Json;
pub use msg_id::MsgId;
pub use node_id::NodeId;
pub use raw_body::RawBody;
/// The unparsed text of a JSON value: the type of [`Envelope::body`].
pub use serde_json::value::RawValue;
