//! Judges the periods without a successful write, by what the probe of a sweep has measured.
//!
//! A cluster has lost its redundancy if it needs a node that it did not need in the probe, and
//! still needs all that it did. A recovery needs review if it takes far longer than a failover.
//!
//! All evidence is in the history, so a shrink can't remove the waits that make a finding sound.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::Duration;

use glomers_check::{Finding, FindingKind, Operation, Value};
use glomers_node::Time;
use glomers_plan::Plan;
use glomers_plan::redundancy::Redundancy;
use glomers_protocol::NodeId;
use glomers_text::excerpt;
use glomers_workloads::clients::ReplyLog;

use crate::phase::Phase;

/// After this long, the requests from before an outage no longer matter.
const SETTLING: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct WriteOutages {
    redundancy: Redundancy,
    endpoints: Vec<NodeId>,
    state: State,
    /// The nodes whose latest absence was an outage, if no other fault has followed.
    needed: BTreeSet<NodeId>,
    /// The absences that are a violation, unless their writes were only slow.
    violations: Vec<(NodeId, Outage)>,
    slow_recoveries: Vec<Outage>,
}

#[derive(Debug)]
enum State {
    /// No fault is active, and a write has succeeded since the last one.
    Serving,
    /// No write has succeeded since then.
    Recovering(Outage),
    /// The only active fault has just begun, after this long without any.
    Beginning(Duration),
    /// That fault cuts off one node.
    Absence {
        node: NodeId,
        calm: Duration,
        outage: Outage,
    },
    OtherFaults,
}

/// A period without a successful write.
#[derive(Debug, Clone)]
struct Outage {
    start: Time,
    /// When a write last failed.
    end: Time,
    /// It counts once a write has failed at every node that is present, this long after the start.
    /// A correct follower may refuse all writes.
    min_length: Duration,
    /// The history indices of the first such write at each node.
    failures: BTreeMap<NodeId, u64>,
    /// That of the first write which failed after [`SETTLING`].
    first_failure: Option<u64>,
}

impl WriteOutages {
    /// `None` unless a probe has measured the plan's cluster.
    pub(super) fn new(plan: &Plan) -> Option<Self> {
        let mut redundancy = plan.redundancy.clone();
        if !redundancy.applies_to(&plan.nodes) {
            redundancy.dispensable.clear();
        }
        redundancy.timeout.is_some().then(|| Self {
            redundancy,
            endpoints: plan.endpoints(),
            state: State::Serving,
            needed: BTreeSet::new(),
            violations: Vec::new(),
            slow_recoveries: Vec::new(),
        })
    }

    /// A fault begins or ends. `phase` does not know that yet.
    pub(super) fn observe_fault(&mut self, at: Time, has_begun: bool, phase: &Phase) {
        let next = match (has_begun, phase.active_faults, self.redundancy.failover) {
            (true, 0, _) => State::Beginning(phase.fault_free_for(at.as_ns())),
            (false, 1, Some(failover)) => State::Recovering(Outage::new(at, failover.max_recovery)),
            (false, 1, None) => State::Serving,
            _ => State::OtherFaults,
        };
        match mem::replace(&mut self.state, next) {
            State::Serving => {}
            State::Recovering(outage) => self.end_recovery(outage),
            State::Absence { node, calm, outage } => self.end_absence(node, calm, outage),
            State::Beginning(_) | State::OtherFaults => self.needed.clear(),
        }
    }

    pub(super) fn observe_nemesis(&mut self, entry: &Operation) {
        let State::Beginning(calm) = self.state else { return };
        let Some(node) = isolated_node(&entry.value, &self.redundancy.nodes) else { return };
        let min_length = match self.redundancy.timeout {
            Some(timeout) if self.redundancy.dispensable.contains(node) => timeout,
            _ => SETTLING,
        };
        let outage = Outage::new(Time::from_ns(entry.time_ns), min_length);
        self.state = State::Absence { node: node.clone(), calm, outage };
    }

    pub(super) fn observe_success(&mut self, write: &Operation, node: &NodeId) {
        match &mut self.state {
            // A node that needs no quorum may go on accepting the writes of its own client.
            State::Absence { node: absent, .. } if absent == node => {}
            State::Absence { outage, .. } => {
                *outage = Outage::new(Time::from_ns(write.time_ns), outage.min_length);
            }
            State::Recovering(outage) => {
                let outage = outage.clone();
                self.end_recovery(outage);
                self.state = State::Serving;
            }
            _ => {}
        }
    }

    pub(super) fn observe_failure(&mut self, write: &Operation, node: &NodeId) {
        let (State::Recovering(outage) | State::Absence { outage, .. }) = &mut self.state else {
            return;
        };
        outage.end = Time::from_ns(write.time_ns);
        if outage.length() >= SETTLING {
            outage.first_failure.get_or_insert(write.index);
        }
        if outage.length() >= outage.min_length {
            outage.failures.entry(node.clone()).or_insert(write.index);
        }
    }

    /// The finding if the cluster has come to need a dispensable node.
    pub(super) fn lost_redundancy(&self, replies: &ReplyLog) -> Option<Finding> {
        let (node, outage) = self.violations.iter().find(|(_, it)| !it.was_only_slow(replies))?;
        let name = excerpt(node.as_str(), 80);
        let sentence = format!(
            "The nodes no longer serve writes without {name}, as they did before any fault. No \
             write succeeded at another node from {:.3} s to {:.3} s, while only {name} was cut \
             off. Before that, no fault had been active for at least {} s. Look for a lost replica \
             among the other nodes.",
            seconds(outage.start),
            seconds(outage.end),
            outage.min_length.as_secs(),
        );
        Some(Finding::of(FindingKind::LostRedundancy, sentence, outage.witnesses()))
    }

    /// The doubt if a recovery has taken far longer than a failover.
    pub(super) fn slow_recovery(&self, replies: &ReplyLog) -> Option<Finding> {
        let current = match &self.state {
            State::Recovering(outage) if self.is_total(outage, None) => Some(outage),
            _ => None,
        };
        let mut outages = self.slow_recoveries.iter().chain(current);
        let outage = outages.find(|outage| !outage.was_only_slow(replies))?;
        let sentence = format!(
            "A recovery needs review: no write succeeded for {:.1} s after the faults had ended at \
             {:.3} s, although a failover took only {:.1} s in the probe. If that is expected, \
             raise --recovery-time.",
            outage.length().as_secs_f64(),
            seconds(outage.start),
            self.redundancy.failover?.length.as_secs_f64(),
        );
        Some(Finding::of(FindingKind::SlowRecovery, sentence, outage.witnesses()))
    }

    fn end_recovery(&mut self, outage: Outage) {
        if self.is_total(&outage, None) {
            self.slow_recoveries.push(outage);
        }
    }

    fn end_absence(&mut self, node: NodeId, calm: Duration, mut outage: Outage) {
        outage.failures.remove(&node);
        if !self.is_total(&outage, Some(&node)) {
            self.needed.remove(&node);
            return;
        }

        // If a former primary is no longer needed, this node may have taken its role.
        let Redundancy { dispensable, indispensable, .. } = &self.redundancy;
        let needs_all_others = indispensable.iter().all(|it| self.needed.contains(it));
        if dispensable.contains(&node) && needs_all_others && calm >= outage.min_length {
            self.violations.push((node.clone(), outage));
        }
        self.needed.insert(node);
    }

    /// Whether writes have failed at every node but the absent one.
    fn is_total(&self, outage: &Outage, absent: Option<&NodeId>) -> bool {
        let mut present = self.endpoints.iter().filter(|node| Some(*node) != absent);
        !outage.failures.is_empty() && present.all(|node| outage.failures.contains_key(node))
    }
}

impl Outage {
    fn new(start: Time, min_length: Duration) -> Self {
        Self { start, end: start, min_length, failures: BTreeMap::new(), first_failure: None }
    }

    fn length(&self) -> Duration {
        self.end.since(self.start)
    }

    fn witnesses(&self) -> Vec<u64> {
        self.failures.values().copied().collect()
    }

    /// Whether the nodes served writes meanwhile, but after their timeouts.
    fn was_only_slow(&self, replies: &ReplyLog) -> bool {
        let Some((first, last)) = self.first_failure.zip(self.failures.values().max()) else {
            return false;
        };
        replies.late_replies(first..*last).any(|reply| !reply.is_refusal && reply.kind != "read")
    }
}

/// The node that an entry of the nemesis cuts off from all other nodes, if it cuts nothing else.
fn isolated_node<'a>(entry: &Value, nodes: &'a [NodeId]) -> Option<&'a NodeId> {
    let [word, Value::Map(links)] = entry.as_sequence()? else { return None };
    let is = |value: &Value, node: &NodeId| value.as_str() == Some(node.as_str());
    let is_cut = |src: &NodeId, dest: &NodeId| {
        let mut sources = links.iter().filter(|(it, _)| is(it, dest)).flat_map(|it| members(&it.1));
        src == dest || sources.any(|it| is(it, src))
    };
    let is_isolated = |node: &&NodeId| {
        nodes.iter().all(|other| is_cut(node, other) && is_cut(other, node))
            && links.iter().all(|(dest, all)| is(dest, node) || members(all).all(|it| is(it, node)))
    };
    // Of two nodes, each is cut off if the other is.
    let mut isolated = nodes.iter().filter(is_isolated);
    let node = isolated.next();
    let other = isolated.next();
    node.filter(|_| other.is_none() && word.as_keyword() == Some("isolated"))
}

fn members(set: &Value) -> impl Iterator<Item = &Value> {
    match set {
        Value::Set(members) => members.iter(),
        _ => [].iter(),
    }
}

fn seconds(time: Time) -> f64 {
    time.since(Time::ZERO).as_secs_f64()
}

#[cfg(test)]
mod tests {
    use glomers_workloads::clients::LateReply;

    use super::*;

    #[test]
    fn a_write_at_the_absent_node_does_not_end_an_outage() {
        let nodes = Vec::from(["a", "b"].map(NodeId::from));
        let at = |second: u64| Operation {
            index: second,
            time_ns: second * 1_000_000_000,
            ..Operation::invoke(0, "write", 1)
        };
        for (writer, is_lost) in [(&nodes[0], true), (&nodes[1], false)] {
            let (node, outage) = (nodes[0].clone(), Outage::new(Time::ZERO, SETTLING));
            let mut outages = WriteOutages {
                redundancy: Redundancy { dispensable: nodes.clone(), ..Redundancy::default() },
                endpoints: nodes.clone(),
                state: State::Absence { node, calm: SETTLING, outage },
                needed: BTreeSet::new(),
                violations: Vec::new(),
                slow_recoveries: Vec::new(),
            };
            outages.observe_success(&at(8), writer);
            outages.observe_failure(&at(9), &nodes[1]);

            let State::Absence { node, calm, outage } =
                mem::replace(&mut outages.state, State::Serving)
            else {
                panic!("no fault has ended");
            };
            outages.end_absence(node, calm, outage);
            assert_eq!(
                outages.lost_redundancy(&ReplyLog::default()).is_some(),
                is_lost,
                "{writer}"
            );
        }
    }

    #[test]
    fn only_a_late_write_excuses_an_outage() {
        let outage = Outage {
            first_failure: Some(10),
            failures: BTreeMap::from([("a".into(), 20)]),
            ..Outage::new(Time::ZERO, SETTLING)
        };
        for (entry, kind, is_refusal, expected) in [
            (15, "write", false, true),
            (15, "write", true, false),
            (15, "read", false, false),
            (5, "write", false, false),
        ] {
            let reply = LateReply { node: "a".into(), kind, is_refusal };
            let replies = ReplyLog::with_late_replies(entry, vec![reply.clone()]);
            assert_eq!(outage.was_only_slow(&replies), expected, "{reply:?} at entry {entry}");
        }
    }
}
