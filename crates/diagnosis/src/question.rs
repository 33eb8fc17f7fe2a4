//! The subject of a diagnosis, as the caller states it.

use glomers_check::{Finding, FindingKind, Operation, Process, Subject, Value, at_quantile};
use glomers_plan::expectation::{Expectation, LONGEST_OUTAGE, quantile};
use glomers_protocol::NodeId;
use glomers_world::journal::Record;
use rustc_hash::FxHashMap;

use crate::carried::CarriedValue;
use crate::values::ClientValue;

/// The kinds of finding that report missing or failed replies.
const LIVENESS: [FindingKind; 4] = [
    FindingKind::Recovery,
    FindingKind::Stats,
    FindingKind::Availability,
    FindingKind::NoFinalRead,
];
/// The kinds of finding that report too many messages.
const FLOODS: [FindingKind; 2] = [FindingKind::TooManyMessages, FindingKind::EndlessExchange];

/// What to explain.
#[derive(Default)]
pub(crate) struct Question {
    /// The kind of the finding. `None` if the user asked about a value or an operation.
    pub(crate) kind: Option<FindingKind>,
    pub(crate) values: Vec<ClientValue>,
    /// The keys that the finding is about.
    pub(crate) keys: Vec<String>,
    /// A literal search for each of `values`.
    pub(crate) searches: Vec<CarriedValue>,
    /// History indices of invocations or completions.
    pub(crate) operations: Vec<u64>,
    /// Those of `operations` whose results are to be explained.
    violating: Vec<u64>,
    /// The indices of the invocations of `operations`.
    invocations: Vec<u64>,
    pub(crate) node: Option<NodeId>,
    pub(crate) limit: Option<Limit>,
    /// The finding's sentence. For a node that exited, it quotes the node's last output.
    pub(crate) sentence: String,
    /// Whether the run has been shrunk, so that the failure needs each of its faults.
    pub(crate) is_shrunk: bool,
}

/// A missed limit that the journal can explain.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Limit {
    /// On the number of messages that nodes and services send.
    Messages,
    /// On the time until a value is on all nodes.
    Spread { quantile: f64, limit_ms: f64 },
    /// On the latency of operations, at a quantile.
    Latency(f64),
    /// On the longest time without a majority that acknowledges writes.
    Outage,
}

impl Question {
    pub(crate) fn of_finding(finding: &Finding) -> Self {
        // No message carries the absence of a value.
        let is_present = |subject: &&Subject| {
            !subject.value.is_nil() && subject.value.as_sequence() != Some(&[])
        };
        let subjects = || finding.subjects.iter().filter(is_present);
        Self {
            kind: finding.kind(),
            values: subjects().map(ClientValue::of_subject).collect(),
            keys: finding
                .subjects
                .iter()
                .filter_map(|it| ClientValue::of_subject(it).key)
                .collect(),
            searches: subjects().map(|subject| CarriedValue::new(&subject.value)).collect(),
            // The adds before a counter's read matter only by their sum.
            operations: match finding.is(FindingKind::WrongRead) {
                true => Vec::from_iter(finding.operations.last().copied()),
                false => finding.operations.clone(),
            },
            violating: match finding.violating.is_empty() {
                true => Vec::from_iter(finding.operations.last().copied()),
                false => finding.violating.clone(),
            },
            invocations: Vec::new(),
            node: finding.node.as_deref().map(NodeId::from),
            sentence: finding.sentence.clone(),
            limit: finding.limit.as_deref().and_then(Limit::parse),
            is_shrunk: false,
        }
    }

    pub(crate) fn of_value(value: &Value) -> Self {
        Self {
            values: vec![ClientValue::of_subject(&Subject { key: None, value: value.clone() })],
            searches: vec![CarriedValue::new(value)],
            ..Self::default()
        }
    }

    pub(crate) fn of_operation(index: u64) -> Self {
        Self { operations: vec![index], violating: vec![index], ..Self::default() }
    }

    /// Asks about the operation whose latency is at a quantile.
    pub(crate) fn choose_by_latency(
        &mut self,
        records: &mut dyn Iterator<Item = Record>,
        quantile: f64,
    ) {
        let mut latencies: Vec<_> =
            glomers_trace::latencies(glomers_trace::operations(records)).collect();
        latencies.sort_unstable();
        self.operations.extend(at_quantile(&latencies, quantile).map(|(_, index)| *index));
    }

    /// Finds the invocation of each operation, so that a reader knows in advance which ones matter.
    pub(crate) fn find_invocations(&mut self, records: &mut dyn Iterator<Item = Record>) {
        let last = self.operations.iter().copied().max().unwrap_or_default();
        let mut open: FxHashMap<u64, u64> = FxHashMap::default();
        for operation in
            glomers_trace::operations(records).take_while(|operation| operation.index <= last)
        {
            let Process::Client(client) = operation.process else { continue };
            if operation.is_invoke() {
                open.insert(client, operation.index);
            }
            if self.operations.contains(&operation.index) {
                self.invocations.extend(open.get(&client));
            }
        }
    }

    /// The finding's sentence, if a node violated one of its own assertions.
    pub(crate) fn assertion(&self) -> Option<&str> {
        (self.kind? == FindingKind::Assertion).then_some(&self.sentence)
    }

    pub(crate) fn is_about(&self, invocation: &Operation) -> bool {
        self.invocations.contains(&invocation.index)
    }

    /// Whether a history index is that of a violating operation.
    pub(crate) fn is_violating(&self, index: u64) -> bool {
        self.violating.contains(&index)
    }

    pub(crate) fn may_be_in(&self, body: &str) -> bool {
        self.searches.iter().any(|search| search.may_be_in(body))
    }

    pub(crate) fn names_something(&self) -> bool {
        !self.values.is_empty() || !self.operations.is_empty() || self.node.is_some()
    }

    pub(crate) fn is_one_of(&self, kinds: &[FindingKind]) -> bool {
        self.kind.is_some_and(|kind| kinds.contains(&kind))
    }

    pub(crate) fn is_about_liveness(&self) -> bool {
        self.is_one_of(&LIVENESS)
    }

    pub(crate) fn is_about_register(&self) -> bool {
        self.is_one_of(&[FindingKind::NotLinearizable])
    }

    /// Whether the test program of a cluster file has failed. Its requests are not in the journal.
    pub(crate) fn is_about_test(&self) -> bool {
        use FindingKind::{CheckFailed, TestConnectionError, TestFailed, TestTimeout};
        self.is_one_of(&[TestFailed, TestConnectionError, TestTimeout, CheckFailed])
    }

    pub(crate) fn is_about_flood(&self) -> bool {
        self.is_one_of(&FLOODS)
    }

    /// Whether it can be answered even if it names nothing.
    pub(crate) fn is_about_run(&self) -> bool {
        self.limit.is_some() || self.is_about_liveness() || self.is_about_flood()
    }
}

impl Limit {
    fn parse(expectation: &str) -> Option<Self> {
        let limit: Expectation = expectation.parse().ok()?;
        let (metric, limit_ms) = (limit.figure(), limit.upper_bound()?);
        Some(if metric.is_of_servers() {
            Self::Messages
        } else if metric.path() == LONGEST_OUTAGE {
            Self::Outage
        } else if let Some(quantile) = metric.stable_latency_quantile() {
            Self::Spread { quantile, limit_ms }
        } else {
            Self::Latency(quantile(metric.latency_quantile()?)?)
        })
    }
}
