//! The second Gossip Glomers challenge: unique ids, generated without coordination.
//!
//! Each id begins with the node's unique name and ends with a counter. That is not enough: a
//! restarted node keeps its name but counts from zero again, and this node stores nothing that
//! would reveal the restart. So each start generates 64 random bits, which go between the name and
//! the count:
//!
//! ```text
//! n2-1q4wx0t8fkz3m-2s
//! ┬─ ┬──────────── ┬─
//! │  │             └ the hundredth id of this start: the count, from 0, to base 36
//! │  └ this start: 64 random bits to base 36
//! └ the node
//! ```
//!
//! Within one start, ids differ by their count; between nodes, by the name. Between two starts of
//! one node they differ unless both generated the same 64 bits. For a thousand starts of a node,
//! that chance is one in 3.7 × 10¹³. Nodes send each other no messages, so network faults don't
//! matter.

mod server;

pub use server::{Generate, GenerateOk, UniqueIdServer};
