//! The typed reader of a journal. Everything that explains, draws or exports a run uses it.
//!
//! [`read`] turns records into [`Event`]s: it decodes operations, finds the origin of the history's
//! clock, and connects each delivery or drop to its [`Message`]. Three analyses build on the
//! events: [`Replies`] pairs replies with requests, [`VectorClocks`] computes happens-before, and
//! [`Connections`] summarizes each TCP connection. `rows` merges the events with the hosts' logs.
//!
//! ```
//! use glomers_trace::Replies;
//! use glomers_world::journal::Record;
//!
//! /// How many requests were answered.
//! fn answered(journal: impl Iterator<Item = Record>) -> usize {
//!     let mut replies = Replies::default();
//!     let pairs = glomers_trace::read(journal).filter_map(|event| replies.observe(&event));
//!     pairs.filter(|reply| reply.is_first).count()
//! }
//! ```
//!
//! # Memory
//!
//! The reader holds the messages in flight, as the network did during the run. The journal does not
//! announce duplicates or revoked deliveries, so the reader also holds the messages that each host
//! received last, about 32 MiB in all. It skips entries about older messages, and a reply to an
//! older request is not paired.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

mod causality;
mod connections;
mod event;
mod fates;
pub mod interruptions;
mod message;
mod reader;
mod replies;
pub mod rows;

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::sync::Arc;

use glomers_check::Operation;
use glomers_run::operation_record;
use glomers_world::journal::Record;

pub use self::causality::{VectorClock, VectorClocks};
pub use self::connections::{ConnectionEnding, ConnectionSummary, Connections};
pub use self::event::{Conflict, Event, EventKind, HostEvent};
pub use self::message::{Message, Position, payload};
pub use self::reader::{Reader, read};
pub use self::replies::{Replies, Reply};

/// The messages of a journal, for callers that don't need their fates. Holds none of them.
pub fn messages(records: impl IntoIterator<Item = Record>) -> impl Iterator<Item = Arc<Message>> {
    Reader::without_fates().events(records).filter_map(|event| match event.kind {
        EventKind::Sent(message) => Some(message),
        _ => None,
    })
}

/// The operations of a journal. Skips those that this version can't decode.
pub fn operations(records: impl IntoIterator<Item = Record>) -> impl Iterator<Item = Operation> {
    records.into_iter().filter_map(|record| operation_record::read(&record)?.ok())
}

/// The latency in nanoseconds and the invocation's index of each successful client operation.
pub fn latencies(
    history: impl IntoIterator<Item = impl Borrow<Operation>>,
) -> impl Iterator<Item = (u64, u64)> {
    let mut open = BTreeMap::new();
    history.into_iter().filter_map(move |operation| {
        let operation = Some(operation.borrow()).filter(|operation| operation.is_client())?;
        if operation.is_invoke() {
            open.insert(operation.process, (operation.time_ns, operation.index));
            return None;
        }
        let (invoked_ns, index) = open.remove(&operation.process)?;
        operation.is_ok().then_some((operation.time_ns.saturating_sub(invoked_ns), index))
    })
}

#[cfg(test)]
mod tests;
