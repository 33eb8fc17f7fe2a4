//! Finds the rows of the requests that faults have interrupted.

use std::collections::BTreeMap;

use glomers_plan::cluster_file::TEST;
use glomers_protocol::NodeId;
use glomers_trace::interruptions::{Interruption, Progress};
use glomers_trace::rows::{Mark, Row, RowKind, microseconds};

/// A row with its index.
type Indexed = (usize, Row);

/// The row of an interrupted request.
pub(super) struct Hit {
    pub(super) request: Indexed,
    pub(super) lost_at: Option<Progress>,
    /// The test's request that the sender was answering, if it had just one.
    pub(super) within: Option<Indexed>,
}

pub(super) struct HitFinder<'a> {
    interruptions: &'a [Interruption],
    /// By the sequence number of the request.
    hits: BTreeMap<u64, Hit>,
    /// For each host, the number of the test's unanswered requests, and the only one of them.
    unanswered: BTreeMap<NodeId, (usize, Option<Indexed>)>,
}

impl<'a> HitFinder<'a> {
    pub(super) fn new(interruptions: &'a [Interruption]) -> Self {
        Self { interruptions, hits: BTreeMap::new(), unanswered: BTreeMap::new() }
    }

    pub(super) fn observe(&mut self, index: usize, row: &Row) {
        let (Some(host), Some(peer)) = (&row.host, &row.peer) else { return };
        if row.kind == RowKind::Reply && peer.as_str() == TEST {
            let (count, only) = self.unanswered.entry(host.clone()).or_default();
            (*count, *only) = (count.saturating_sub(1), None);
        }
        if row.kind != RowKind::Request || row.mark.is_some_and(Mark::is_absent) {
            return;
        }
        if host.as_str() == TEST {
            let (count, only) = self.unanswered.entry(peer.clone()).or_default();
            (*count, *only) = (*count + 1, (*count == 0).then(|| (index, row.clone())));
        }
        // A row may have several writes, so a write is in the last row that does not follow it.
        for Interruption { request, lost_at, .. } in self.interruptions {
            let is_near = row.time_us >= Some(microseconds(request.time) - 1);
            if is_near && row.sequence <= request.sequence {
                let within = self.unanswered.get(host).and_then(|(_, only)| only.clone());
                let hit = Hit { request: (index, row.clone()), lost_at: *lost_at, within };
                self.hits.insert(request.sequence, hit);
            }
        }
    }

    /// In the order of time.
    pub(super) fn finish(self) -> Vec<Hit> {
        self.hits.into_values().collect()
    }
}
