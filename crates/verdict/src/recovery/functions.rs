//! Whether a cluster serves each function again after its faults. Servers that return reads may
//! still hang on every write.

use std::collections::BTreeMap;
use std::ops::Range;

use glomers_check::{CompactSort, Finding, FindingKind, Name, Operation};
use glomers_protocol::NodeId;
use glomers_protocol::text::node_or_host;
use glomers_text::{count, excerpt};
use glomers_workloads::clients::ReplyLog;

use super::{MIN_FAILED, seconds};

/// The outcomes of each function at each node.
#[derive(Debug, Default)]
pub(super) struct Functions(BTreeMap<Name, BTreeMap<NodeId, Outcomes>>);

#[derive(Debug, Default)]
struct Outcomes {
    last_served_ns: Option<u64>,
    /// The counted failures since a fault last began or ended.
    failures: Vec<Failure>,
    /// The requests without a reply since then that began too early to be counted.
    early_timeouts: u64,
}

#[derive(Debug, Clone, Copy)]
struct Failure {
    index: u64,
    time_ns: u64,
    /// Whether the client gave up waiting. Otherwise the server has refused the request.
    is_unanswered: bool,
}

/// A function that has not been served since the faults ended.
#[derive(Debug)]
pub(super) struct Lapse<'a> {
    function: &'a Name,
    /// The node that hangs on it. `None` if it fails at all nodes.
    node: Option<&'a NodeId>,
    last_served_ns: u64,
    healed_ns: u64,
    failures: Vec<Failure>,
}

impl Functions {
    pub(super) fn observe_fault(&mut self) {
        for outcomes in self.0.values_mut().flat_map(BTreeMap::values_mut) {
            outcomes.failures.clear();
            outcomes.early_timeouts = 0;
        }
    }

    pub(super) fn observe_served(&mut self, operation: &Operation, node: &NodeId) {
        self.outcomes(operation, node).last_served_ns = Some(operation.time_ns);
    }

    pub(super) fn observe_failure(
        &mut self,
        failed: &Operation,
        node: &NodeId,
        is_unanswered: bool,
    ) {
        let failure = Failure { index: failed.index, time_ns: failed.time_ns, is_unanswered };
        self.outcomes(failed, node).failures.push(failure);
    }

    pub(super) fn observe_early_timeout(&mut self, failed: &Operation, node: &NodeId) {
        self.outcomes(failed, node).early_timeouts += 1;
    }

    /// Each function that was served before `healed_ns`, and has since only failed: at all nodes,
    /// or without a reply at one. A correct follower may refuse a function.
    pub(super) fn lapses(&self, healed_ns: u64, node_count: usize) -> Vec<Lapse<'_>> {
        let mut lapses = Vec::new();
        for (function, nodes) in &self.0 {
            let has_failed_everywhere =
                nodes.values().filter(|it| !it.failures.is_empty()).count() == node_count;
            if has_failed_everywhere {
                let lapse = Lapse::new(function, None, nodes.values(), healed_ns);
                lapses.extend(lapse.filter(Lapse::is_proven));
            }
            for (node, outcomes) in nodes {
                if outcomes.is_hang() {
                    lapses.extend(Lapse::new(
                        function,
                        Some(node),
                        [outcomes].into_iter(),
                        healed_ns,
                    ));
                }
            }
        }
        lapses
    }

    /// Whether late replies contradict a lapse: one that was served, or for a node that seems to
    /// hang, more than a rare refusal.
    pub(super) fn is_only_slow(&self, lapse: &Lapse<'_>, replies: &ReplyLog) -> bool {
        let may_be_own = replies.late_replies(lapse.entries()).filter(|reply| {
            let is_of_other_node = lapse.node.is_some_and(|node| *node != reply.node);
            let is_of_other_function =
                self.0.keys().any(|other| other != lapse.function && *other == reply.kind);
            !is_of_other_node && !is_of_other_function
        });
        let (refused, served): (Vec<_>, Vec<_>) = may_be_own.partition(|reply| reply.is_refusal);

        let unanswered = lapse.failures.len().saturating_sub(refused.len());
        let is_refusing = !refused.is_empty() && !are_rare(refused.len() as u64, unanswered as u64);
        !served.is_empty() || lapse.node.is_some() && is_refusing
    }

    fn outcomes(&mut self, operation: &Operation, node: &NodeId) -> &mut Outcomes {
        self.0.entry(operation.f.clone()).or_default().entry(node.clone()).or_default()
    }
}

impl Outcomes {
    /// Whether its requests get no reply. A rare error, such as a reset, does not excuse that.
    fn is_hang(&self) -> bool {
        let refused = self.failures.iter().filter(|failure| !failure.is_unanswered).count() as u64;
        let unanswered = self.failures.len() as u64 - refused;
        match refused {
            0 => unanswered > 0 && unanswered + self.early_timeouts >= MIN_FAILED,
            _ => are_rare(refused, unanswered),
        }
    }
}

/// Whether this many refusals are too few to excuse that many requests without a reply.
fn are_rare(refused: u64, unanswered: u64) -> bool {
    unanswered >= MIN_FAILED * (1 + refused)
}

impl<'a> Lapse<'a> {
    /// `None` unless these outcomes show one.
    fn new<'b>(
        function: &'a Name,
        node: Option<&'a NodeId>,
        outcomes: impl Iterator<Item = &'b Outcomes> + Clone,
        healed_ns: u64,
    ) -> Option<Self> {
        let last_served_ns = outcomes.clone().filter_map(|it| it.last_served_ns).max()?;
        let mut failures = Vec::from_iter(outcomes.flat_map(|it| it.failures.iter().copied()));
        failures.compact_sort_by_key(|failure| failure.index);
        let is_lapse = last_served_ns < healed_ns && !failures.is_empty();
        is_lapse.then_some(Self { function, node, last_served_ns, healed_ns, failures })
    }

    /// Otherwise too few requests were counted, and it is only a reason to wait longer.
    pub(super) fn is_proven(&self) -> bool {
        self.failures.len() as u64 >= MIN_FAILED
    }

    /// The part of the history from its first failure to its last.
    fn entries(&self) -> Range<u64> {
        self.failures[0].index..self.last_failure().index
    }

    pub(super) fn last_failure_ns(&self) -> u64 {
        self.last_failure().time_ns
    }

    /// The finding if its last failure is too early to prove anything.
    pub(super) fn doubt(&self) -> Finding {
        let sentence = format!(
            "Recovery could not be checked: `{}` still failed at {}, and was not tried again.",
            excerpt(self.function, 80),
            seconds(self.last_failure_ns())
        );
        Finding::of(FindingKind::Recovery, sentence, [])
    }

    pub(super) fn finding(&self) -> Finding {
        let function = excerpt(self.function, 80);
        let served = seconds(self.last_served_ns);
        let healed = seconds(self.healed_ns);
        let requests = count(self.failures.len() as u64, "such request");
        let witness = [self.last_failure().index];
        let Some(node) = self.node else {
            let sentence = format!(
                "The nodes did not recover: they last served `{function}` at {served}. The last \
                 fault ended at {healed}, but their last {requests} failed."
            );
            return Finding::of(FindingKind::Recovery, sentence, witness);
        };
        let unanswered = self.failures.iter().filter(|failure| failure.is_unanswered).count();
        let share = if unanswered < self.failures.len() {
            format!("{unanswered} of ")
        } else {
            String::new()
        };
        let sentence = format!(
            "{} {} did not recover: it last served `{function}` at {served}. The last fault \
             ended at {healed}, but it never replied to {share}its last {requests}.",
            node_or_host(node.as_str()),
            excerpt(node.as_str(), 80)
        );
        Finding::of(FindingKind::Recovery, sentence, witness).of_node(node.as_str())
    }

    fn last_failure(&self) -> Failure {
        self.failures[self.failures.len() - 1]
    }
}

#[cfg(test)]
mod tests {
    use glomers_workloads::clients::LateReply;

    use super::*;

    /// The lapses after these outcomes of writes, such as `aS`: at node `a`, one was served.
    /// `R` is a refusal, `T` a timeout and `E` an early one. The faults end at the `|`.
    fn lapses(outcomes: &str) -> Vec<&'static str> {
        let (mut functions, mut healed_ns) = (Functions::default(), 0);
        for (time_ns, word) in (0..).zip(outcomes.split(' ')) {
            let (node, outcome) = word.split_at(1);
            let write = Operation { time_ns, index: time_ns, ..Operation::invoke(0, "write", 1) };
            match outcome {
                "" => {
                    functions.observe_fault();
                    healed_ns = time_ns;
                }
                "S" => functions.observe_served(&write, &node.into()),
                "E" => functions.observe_early_timeout(&write, &node.into()),
                _ => functions.observe_failure(&write, &node.into(), outcome == "T"),
            }
        }
        let name = |lapse: &Lapse<'_>| match lapse.node {
            _ if !lapse.is_proven() => "doubt",
            Some(_) => "one",
            None => "all",
        };
        functions.lapses(healed_ns, 2).iter().map(name).collect()
    }

    #[test]
    fn only_late_replies_of_the_same_node_and_function_excuse_a_hang() {
        let mut functions = Functions::default();
        let at = |index, f| Operation { time_ns: index, index, ..Operation::invoke(0, f, 1) };
        functions.observe_served(&at(0, "read"), &"a".into());
        functions.observe_served(&at(1, "write"), &"a".into());
        for index in 10..20 {
            functions.observe_failure(&at(index, "write"), &"a".into(), true);
        }

        let [lapse] = &functions.lapses(5, 2)[..] else { panic!("one node hangs") };
        for (node, kind, is_refusal, times, expected) in [
            ("a", "write", false, 1, true),
            ("a", "read", false, 1, false),
            ("b", "write", false, 1, false),
            ("a", "write", true, 1, false),
            ("a", "write", true, 8, true),
        ] {
            let reply = LateReply { node: node.into(), kind, is_refusal };
            let replies = ReplyLog::with_late_replies(11, vec![reply.clone(); times]);
            assert_eq!(functions.is_only_slow(lapse, &replies), expected, "{times} of {reply:?}");
        }
    }

    #[test]
    fn a_function_must_fail_everywhere_or_hang_at_one_node() {
        for (outcomes, expected) in [
            ("aS | aR bR aR", &["all"][..]),
            ("aS bS | aS bT bT bT", &["one"]),
            ("aS bS | aS bT bT bT bR bT bT bT", &["one"]),
            ("aS bS | aS bE bE bT", &["doubt"]),
            ("aS bS bE bE | aS bT", &[]),
            ("aS bS | aS bE bE bE", &[]),
            // A follower refuses writes.
            ("aS bS | bR bR bR", &[]),
            ("aS bS | bT bR bT bT", &[]),
            // The evidence is too little, or contradicted.
            ("aS | aR bR", &[]),
            ("aS bS | aS aT aT aT bR", &[]),
            ("aS bS aT aT aT bT | aT", &[]),
            // It never worked, so the faults are not to blame.
            ("| aR bR aR", &[]),
            ("aS | bT bT bT", &[]),
        ] {
            assert_eq!(lapses(outcomes), expected, "{outcomes}");
        }
    }
}
