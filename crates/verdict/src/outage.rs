//! The metric `availability.longest-outage`.
//!
//! An outage is a period in which fewer than a majority of the nodes acknowledge a write. It counts
//! only once writes have failed on too many nodes for a majority, so an idle cluster has none. A
//! write is any operation other than `read`.

use glomers_check::{Operation, Value};
use glomers_plan::Plan;
use glomers_plan::expectation::LONGEST_OUTAGE;
use glomers_protocol::NodeId;

use crate::phase::Phase;
use crate::results::add_entry;

/// The key of the details in `:availability`.
const DETAILS: &str = "outage";

/// Measures the longest outage of a run.
#[derive(Debug)]
pub(crate) struct Outages {
    nodes: Vec<NodeRecord>,
    longest: Outage,
}

#[derive(Debug)]
struct NodeRecord {
    id: NodeId,
    acknowledged_ns: u64,
    /// The history index of the first write that has failed since then.
    first_failure: Option<u64>,
}

#[derive(Debug, Default)]
struct Outage {
    start_ns: u64,
    length_ns: u64,
    /// The first failed write of each node that had one.
    failures: Vec<u64>,
}

impl Outages {
    /// `None` unless the plan has a limit on the metric.
    pub(crate) fn new(plan: &Plan) -> Option<Self> {
        let record =
            |id: &NodeId| NodeRecord { id: id.clone(), acknowledged_ns: 0, first_failure: None };
        plan.expectations.iter().any(|limit| limit.figure().path() == LONGEST_OUTAGE).then(|| {
            Self {
                nodes: plan.endpoints().iter().map(record).collect(),
                longest: Outage::default(),
            }
        })
    }

    pub(crate) fn observe(&mut self, operation: &Operation, phase: &Phase) {
        let is_write = !operation.is_invoke() && operation.f != "read";
        let Some(thread) = phase.thread(operation).filter(|_| is_write) else { return };
        let id = phase.node(thread);
        let Some(index) = self.nodes.iter().position(|node| node.id == *id) else { return };
        if !operation.is_ok() && !operation.is_refused() {
            self.nodes[index].first_failure.get_or_insert(operation.index);
        }
        self.measure(operation.time_ns);
        if operation.is_ok() {
            let node = &mut self.nodes[index];
            (node.acknowledged_ns, node.first_failure) = (operation.time_ns, None);
        }
    }

    /// Updates the longest outage with the one that is in progress.
    fn measure(&mut self, now_ns: u64) {
        // This many nodes without an acknowledgment leave no majority.
        let blocking = self.nodes.len() - self.nodes.len() / 2;
        let mut failing: Vec<(u64, u64)> = self
            .nodes
            .iter()
            .filter_map(|node| Some((node.acknowledged_ns, node.first_failure?)))
            .collect();
        failing.sort_unstable();
        let Some(&(start_ns, _)) = failing.get(blocking - 1) else { return };
        let length_ns = now_ns.saturating_sub(start_ns);
        if length_ns > self.longest.length_ns {
            let failures = failing[..blocking].iter().map(|(_, index)| *index).collect();
            self.longest = Outage { start_ns, length_ns, failures };
        }
    }

    /// Adds the metric and its details to `:availability`. Times are in milliseconds.
    pub(crate) fn add_to(&self, availability: &mut Value) {
        let Outage { start_ns, length_ns, failures } = &self.longest;
        add_entry(availability, LONGEST_OUTAGE[1], length_ns / 1_000_000);
        if *length_ns > 0 {
            let details = [
                ("start", Value::from(start_ns / 1_000_000)),
                ("failures", failures.clone().into()),
            ];
            add_entry(availability, DETAILS, Value::record(details));
        }
    }
}

/// The longest outage in the results: a sentence, and the history indices of its first failures.
pub(crate) fn describe(results: &Value) -> Option<(String, Vec<u64>)> {
    let availability = results.get("availability")?;
    let details = availability.get(DETAILS)?;
    let seconds = |milliseconds: &Value| Some(milliseconds.as_int()? as f64 / 1e3);
    let start = seconds(details.get("start")?)?;
    let length = seconds(availability.get(LONGEST_OUTAGE[1])?)?;
    let failures = details.get("failures")?.as_sequence()?.iter();
    let failures = failures.filter_map(|index| u64::try_from(index.as_int()?).ok());
    let sentence = format!(
        "The cluster had a downtime of {length:.1} s: from {start:.3} s to {:.3} s, no majority of \
         the nodes acknowledged writes.",
        start + length
    );
    Some((sentence, failures.collect()))
}
