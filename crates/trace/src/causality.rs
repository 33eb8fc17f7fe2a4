//! Happens-before, as vector clocks.

use std::collections::BTreeMap;

use glomers_protocol::NodeId;
use rustc_hash::FxHashMap;

use crate::event::{Event, EventKind};
use crate::fates::MessageMap;

/// For each host, how many of its events happened before an event, including the event itself. One
/// event happened before another if its clock is nowhere greater.
pub type VectorClock = BTreeMap<NodeId, u64>;

/// Assigns a vector clock to each event of a host.
#[derive(Debug, Default)]
pub struct VectorClocks {
    hosts: FxHashMap<NodeId, VectorClock>,
    /// The sender's clock, by the number of the message.
    messages: MessageMap<u64, VectorClock>,
}

impl VectorClocks {
    /// Processes the next event, and returns its clock. `None` if it has no [host](Event::host).
    /// The caller may skip any event that neither sends nor delivers a message.
    pub fn observe(&mut self, event: &Event) -> Option<&VectorClock> {
        let host = event.host()?;
        let clock = self.hosts.entry(host.clone()).or_default();
        *clock.entry(host.clone()).or_default() += 1;
        match &event.kind {
            EventKind::Sent(message) => {
                self.messages.insert(message.number, message, clock.clone());
            }
            EventKind::Delivered { message, .. } => {
                let sent = self.messages.entries.get(&message.number);
                for (host, count) in sent.into_iter().flat_map(|(_, clock)| clock) {
                    let known = clock.entry(host.clone()).or_default();
                    *known = (*known).max(*count);
                }
            }
            _ => {}
        }
        Some(clock)
    }
}
