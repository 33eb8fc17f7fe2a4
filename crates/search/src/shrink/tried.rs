//! The outcome of a run that a shrink tried, and the operations involved in its failure.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use glomers_check::{Finding, Operation, OperationKind, Process, Subject, Value};
use glomers_plan::{FaultScript, Plan};
use glomers_verdict::{Conclusion, Failure};
use glomers_world::LinkDelay;

/// The outcome of one run, with hints for finding a smaller one.
#[derive(Debug, Clone, Default)]
pub struct TriedRun {
    pub(super) failure: Option<Failure>,
    /// The delay of each message between nodes, if known.
    pub(super) delays: Option<Vec<LinkDelay>>,
    /// Whether the run is inconclusive, so that correct nodes may fail it too.
    pub(super) is_inconclusive: bool,
    /// The weakest isolation levels that the transactions violate. One bug can cause many kinds of
    /// anomaly.
    pub(super) broken_levels: Option<Value>,
    pub(super) suspects: Suspects,
    /// What it has cost, with its control runs.
    pub(super) work: u64,
    pub(super) sentence: String,
    pub(super) history: Vec<Operation>,
    /// The injected faults, if they are known.
    pub(super) faults: Option<FaultScript>,
}

impl TriedRun {
    /// The outcome of a run of this plan.
    pub fn new(plan: &Plan, conclusion: Conclusion, history: &[Operation]) -> Self {
        let finding = conclusion.all_findings().find(|finding| finding.kind.is_some());
        let finding = finding.filter(|_| conclusion.failure.is_some());
        let suspects = finding.map(|finding| Suspects::of(finding, history, plan.concurrency));
        let workload = conclusion.results.get("workload");
        Self {
            suspects: suspects.unwrap_or_default(),
            is_inconclusive: conclusion.is_inconclusive(),
            broken_levels: workload.and_then(|results| results.get("not")).cloned(),
            work: conclusion.facts.account.work,
            sentence: conclusion.sentence.clone(),
            history: if conclusion.failure.is_some() { history.to_vec() } else { Vec::new() },
            faults: Some(conclusion.faults.clone()),
            failure: conclusion.failure,
            delays: conclusion.delays,
        }
    }

    /// How it failed, if it did.
    pub fn failure(&self) -> Option<&Failure> {
        self.failure.as_ref()
    }

    /// The verdict in one sentence.
    pub fn sentence(&self) -> &str {
        &self.sentence
    }

    /// Its operations, if it failed.
    pub fn history(&self) -> &[Operation] {
        &self.history
    }

    /// Whether it fails for the same reason as another run.
    pub(super) fn fails_like(&self, other: &Self) -> bool {
        let (Some(failure), Some(expected)) = (self.failure(), other.failure()) else {
            return false;
        };
        let breaks_same_levels = failure.is_from_workload()
            && self.broken_levels.is_some()
            && self.broken_levels == other.broken_levels;
        (expected.is_shown_by(failure) || breaks_same_levels)
            && (other.is_inconclusive || !self.is_inconclusive)
    }
}

/// An operation by its client's thread and its index among the operations of that thread.
pub(super) type OperationId = (usize, usize);

/// The operations involved in a finding. They often suffice for the failure, which saves removing
/// thousands of others one by one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Suspects {
    /// The operations that the finding names, and those that wrote the values that it names.
    pub(super) named: BTreeSet<OperationId>,
    /// When each of the named operations was in progress.
    pub(super) periods: Vec<Range<Duration>>,
    /// All operations on the same keys, up to the last named one.
    pub(super) related: BTreeSet<OperationId>,
    /// All operations on the same keys: a transaction's effects may become visible only later.
    pub(super) same_keys: BTreeSet<OperationId>,
    /// All operations that definitely failed.
    pub(super) failed: BTreeSet<OperationId>,
    /// All reads.
    pub(super) reads: BTreeSet<OperationId>,
}

impl Suspects {
    fn of(finding: &Finding, history: &[Operation], concurrency: usize) -> Self {
        let mut operations: Vec<(OperationId, &Operation)> = Vec::new();
        let (mut named, mut failed) = (BTreeSet::new(), BTreeSet::new());
        let mut periods: BTreeMap<OperationId, Range<Duration>> = BTreeMap::new();
        // How many operations each thread has begun; the last of them may be in progress.
        let mut begun: BTreeMap<usize, usize> = BTreeMap::new();
        for operation in history {
            let Process::Client(process) = operation.process else { continue };
            let thread = (process % concurrency.max(1) as u64) as usize;
            let count = begun.entry(thread).or_default();
            if operation.kind == OperationKind::Invoke {
                *count += 1;
                operations.push(((thread, *count - 1), operation));
            } else if operation.kind == OperationKind::Fail {
                failed.insert((thread, count.saturating_sub(1)));
            }
            let (id, time) =
                ((thread, count.saturating_sub(1)), Duration::from_nanos(operation.time_ns));
            periods.entry(id).and_modify(|period| period.end = time).or_insert(time..Duration::MAX);
            let writes = |subject: &Subject| {
                operation.kind == OperationKind::Invoke && writes(&operation.value, subject)
            };
            if finding.operations.contains(&operation.index) || finding.subjects.iter().any(writes)
            {
                named.insert(id);
            }
        }
        if named.is_empty() {
            return Self::default();
        }
        let is_named = |(id, _): &&(OperationId, &Operation)| named.contains(id);
        let keys: Vec<&Value> = operations
            .iter()
            .filter(is_named)
            .flat_map(|(_, operation)| keys(&operation.value))
            .collect();
        let until = operations.iter().rposition(|id| is_named(&id)).map_or(0, |last| last + 1);
        let is_related = |(id, operation): &&(OperationId, &Operation)| {
            named.contains(id)
                || keys.is_empty()
                || self::keys(&operation.value).any(|key| keys.contains(&key))
        };
        let related = |operations: &[(OperationId, &Operation)]| -> BTreeSet<OperationId> {
            operations.iter().filter(is_related).map(|(id, _)| *id).collect()
        };
        let (until_last, same_keys) = (related(&operations[..until]), related(&operations));
        let reads = operations.iter().filter(|(_, operation)| &*operation.f == "read");
        let reads = reads.map(|(id, _)| *id).collect();
        let periods = named.iter().filter_map(|id| periods.remove(id)).collect();
        Self { named, periods, related: until_last, same_keys, failed, reads }
    }
}

/// Whether an argument writes the subject's value, under the subject's key if it has one.
fn writes(argument: &Value, subject: &Subject) -> bool {
    let Subject { key, value } = subject;
    let Some(key) = key else { return argument == value };
    let Some(items) = argument.as_sequence() else { return false };
    let contains_value =
        |item: &Value| item == value || item.as_sequence().is_some_and(|pair| pair.contains(value));
    let is_entry = items
        .iter()
        .position(|item| item == key)
        .is_some_and(|key| items[key + 1..].iter().any(contains_value));
    is_entry || items.iter().any(|item| writes(item, subject))
}

/// The keys of an argument such as `[5 nil]` or `[[:append 5 1] [:r 6 nil]]`.
fn keys(argument: &Value) -> Box<dyn Iterator<Item = &Value> + '_> {
    match argument.as_sequence() {
        Some([Value::Keyword(_), key, ..]) => Box::new([key].into_iter()),
        Some([Value::Vector(_) | Value::List(_), ..]) => {
            Box::new(argument.as_sequence().into_iter().flatten().flat_map(keys))
        }
        Some([key, _]) => Box::new([key].into_iter()),
        _ => Box::new(std::iter::empty()),
    }
}

#[cfg(test)]
mod tests {
    use glomers_check::edn;

    use super::*;

    /// Operations of two threads, one after the other, each acknowledged at once.
    fn history(operations: &[(u64, &str, &str)]) -> Vec<Operation> {
        let entries = operations.iter().flat_map(|(process, f, value)| {
            let begin = Operation::invoke(*process, *f, edn::read(value).expect("valid EDN"));
            let end = begin.clone().completed(OperationKind::Ok, Value::Nil);
            [begin, end]
        });
        entries.zip(0..).map(|(operation, index)| Operation { index, ..operation }).collect()
    }

    #[track_caller]
    fn check(
        operations: &[(u64, &str, &str)],
        finding: &Finding,
        named: &[OperationId],
        related: &[OperationId],
    ) {
        let suspects = Suspects::of(finding, &history(operations), 2);
        assert_eq!(suspects.named.iter().copied().collect::<Vec<_>>(), named);
        assert_eq!(suspects.related.iter().copied().collect::<Vec<_>>(), related);
    }

    #[test]
    fn a_register_failure_suspects_the_operations_on_its_key() {
        let operations = [
            (0, "write", "[1 5]"),
            (1, "write", "[2 5]"),
            // The thread's first process has crashed, and it continues with a new one.
            (3, "cas", "[1 [5 6]]"),
            (0, "read", "[1 nil]"),
            (0, "read", "[1 nil]"),
        ];
        // The finding names one operation by its completion and the other by its invocation.
        let finding = Finding::of("nonlinearizable", "It fits in no order.", [5, 6]);
        check(&operations, &finding, &[(0, 1), (1, 1)], &[(0, 0), (0, 1), (1, 1)]);
    }

    #[test]
    fn the_writer_of_a_value_is_suspected() {
        let operations = [(0, "add", "1"), (1, "add", "2"), (0, "add", "3"), (1, "read", "nil")];
        let lost = Finding::of("lost", "2 is lost.", []).about(&2_u64.into());
        check(&operations, &lost, &[(1, 0)], &[(0, 0), (1, 0)]);
        let sent = [
            (0, "send", "[[:send \"9\" 1]]"),
            (1, "send", "[[:send \"8\" 1]]"),
            (0, "poll", "[[:poll]]"),
        ];
        let twice = Finding::of("duplicate", "It is there twice.", [])
            .about_all([Subject::entry(&"9".into(), &1_u64.into())]);
        check(&sent, &twice, &[(0, 0)], &[(0, 0)]);
    }

    #[test]
    fn failed_operations_and_reads_are_told_apart() {
        let mut history =
            history(&[(0, "write", "[1 5]"), (1, "cas", "[1 [4 6]]"), (0, "read", "1")]);
        history[3].kind = OperationKind::Fail;
        let suspects = Suspects::of(&Finding::of("stale", "It is stale.", [1]), &history, 2);
        assert_eq!((suspects.failed, suspects.reads), ([(1, 0)].into(), [(0, 1)].into()));
    }

    #[test]
    fn a_total_has_no_suspects() {
        let finding = Finding::of("wrong-read", "The total is wrong.", []);
        assert_eq!(Suspects::of(&finding, &history(&[(0, "add", "1")]), 2), Suspects::default());
    }
}
