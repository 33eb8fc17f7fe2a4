//! Which hosts could have learned of an event. This follows from happens-before alone, whatever the
//! messages mean.

use std::ops::Range;

use glomers_protocol::NodeId;
use rustc_hash::FxHashMap;

use crate::recording::{Recording, Transfer};

/// The hosts that a chain of messages reached from one node, within a period.
pub(crate) struct Reach<'a> {
    /// When each host was first reached.
    reached: FxHashMap<&'a NodeId, u64>,
    /// The messages that hosts sent after they were reached.
    pub(crate) sent: Vec<&'a Transfer>,
}

impl<'a> Reach<'a> {
    pub(crate) fn new(run: &'a Recording, origin: &'a NodeId, period: Range<u64>) -> Self {
        let mut reach = Self { reached: FxHashMap::default(), sent: Vec::new() };
        reach.reached.insert(origin, period.start);
        // A message arrives after it is sent, so one pass in the order of sending is enough.
        for transfer in run.sent_in(period.clone()).iter().filter(|sent| sent.is_internal()) {
            if reach.reached.get(&transfer.src).is_none_or(|at| *at > transfer.sequence()) {
                continue;
            }
            reach.sent.push(transfer);
            if let Some(arrival) = transfer.arrival().filter(|at| at.sequence < period.end) {
                let first = reach.reached.entry(&transfer.dest).or_insert(arrival.sequence);
                *first = arrival.sequence.min(*first);
            }
        }
        reach
    }

    pub(crate) fn includes(&self, host: &NodeId) -> bool {
        self.reached.contains_key(host)
    }

    /// Whether any host other than the origin was reached.
    pub(crate) fn has_spread(&self) -> bool {
        self.reached.len() > 1
    }

    /// The messages that could have informed a host.
    pub(crate) fn sent_to(&self, host: &NodeId) -> Vec<&'a Transfer> {
        self.sent.iter().copied().filter(|sent| sent.dest == *host).collect()
    }
}
