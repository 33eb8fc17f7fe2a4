//! Counts the operations that succeeded, failed or had an unknown outcome.

use std::collections::BTreeMap;

use crate::{
    Checker, Finding, FindingKind, Mode, Name, Operation, OperationKind, Requirement, Validity,
    Value, Verdict,
};

/// Counts the completions of client operations, in total and by function.
///
/// A function without a successful operation makes the verdict invalid: a test in which nothing
/// worked proves nothing. Functions that are not meant to succeed (a client that crashes on
/// purpose) are exempt.
///
/// Strict mode also allows for bad luck: a function counts as working if 1 to 100 of its operations
/// were [refused](Operation::is_refused), such as compare-and-sets that all found another value.
///
/// Constant memory, constant time per operation. Keys and meaning are those of Jepsen's
/// `checker/stats`, as Maelstrom uses it.
///
/// ```
/// use glomers_check::{History, Operation, OperationKind, Stats, Validity, check};
/// let read = Operation::invoke(0, "read", ());
/// let history = History::new(vec![read.clone(), read.completed(OperationKind::Info, ())]);
/// let verdict = check(&history, Stats::default());
/// assert_eq!(verdict.validity, Validity::Invalid);
/// assert_eq!(verdict.results.get("info-count").unwrap().as_int(), Some(1));
/// ```
#[derive(Clone, Debug, Default)]
pub struct Stats {
    mode: Mode,
    all: Counts,
    by_f: BTreeMap<Name, Counts>,
}

/// Whether operations of this function are meant to succeed. Two Kafka functions always end unknown
/// by design: one crashes the client, and one fetches debug information.
pub fn is_meant_to_succeed(f: &str) -> bool {
    !matches!(f, "crash" | "debug-topic-partitions")
}

/// The most operations that may all be refused by chance. A hundred compare-and-sets over five
/// values are all refused once in billions of runs.
const MAX_UNLUCKY: u64 = 100;

/// Counts of completions by outcome.
#[derive(Clone, Debug, Default)]
pub(crate) struct Counts {
    pub(crate) ok: u64,
    fail: u64,
    info: u64,
    /// Failed operations that timed out.
    timed_out_fail: u64,
    /// Operations of unknown outcome that timed out.
    timed_out_info: u64,
    /// Failed operations that were refused because of the current state.
    refused: u64,
    /// The completion index of the first unsuccessful operation.
    pub(crate) first_failure: Option<u64>,
    /// The reason of the first unsuccessful operation that has one.
    pub(crate) first_reason: Option<String>,
}

impl Counts {
    pub(crate) fn ended(&self) -> u64 {
        self.ok + self.fail + self.info
    }

    /// Counts the entry if it is a completion.
    pub(crate) fn count(&mut self, operation: &Operation) {
        let timed_out = u64::from(operation.has_timed_out());
        if !operation.is_invoke() && !operation.is_ok() {
            self.first_failure.get_or_insert(operation.index);
            if self.first_reason.is_none() {
                self.first_reason = reason(operation);
            }
        }
        match operation.kind {
            OperationKind::Invoke => {}
            OperationKind::Ok => self.ok += 1,
            OperationKind::Fail => {
                self.fail += 1;
                self.timed_out_fail += timed_out;
                self.refused += u64::from(operation.is_refused());
            }
            OperationKind::Info => {
                self.info += 1;
                self.timed_out_info += timed_out;
            }
        }
    }

    /// Summarizes the unsuccessful operations, such as `3 failed, 1 timed out`.
    fn describe_failures(&self) -> String {
        let ends = [
            (self.fail - self.timed_out_fail, "failed"),
            (self.timed_out_fail + self.timed_out_info, "timed out"),
            (self.info - self.timed_out_info, "had an unknown outcome"),
        ];
        let ends = ends.into_iter().filter(|(count, _)| *count > 0);
        let mut text =
            ends.map(|(count, how)| format!("{count} {how}")).collect::<Vec<_>>().join(", ");
        if let Some(reason) = &self.first_reason {
            text.push_str(&format!(". {reason}"));
        }
        text
    }

    fn entries(&self) -> [(&'static str, Value); 4] {
        [
            ("count", self.ended().into()),
            ("ok-count", self.ok.into()),
            ("fail-count", self.fail.into()),
            ("info-count", self.info.into()),
        ]
    }
}

/// Why an operation did not succeed, as a sentence without the final period.
fn reason(operation: &Operation) -> Option<String> {
    if let Some(exception) = operation.exception() {
        return Some(format!("The first reply was malformed: {}", exception.trim_end_matches('.')));
    }
    match operation.error.as_ref()?.as_sequence()? {
        [Value::Keyword(name), Value::String(words)] if words.is_empty() => {
            Some(format!("The first error was {name}"))
        }
        [Value::Keyword(name), Value::String(words)] => {
            Some(format!("The first error was {name}: \"{words}\""))
        }
        _ => None,
    }
}

impl Stats {
    /// A checker in this mode.
    pub fn new(mode: Mode) -> Self {
        Self { mode, ..Self::default() }
    }

    /// Whether a function with these counts works.
    fn is_working(&self, counts: &Counts) -> bool {
        counts.ok > 0 || (self.mode == Mode::Strict && (1..=MAX_UNLUCKY).contains(&counts.refused))
    }

    /// Valid if every function that is meant to succeed works.
    pub(crate) fn validity(&self) -> Validity {
        Validity::from(self.unsuccessful().next().is_none())
    }

    /// The functions that should have succeeded and did not, and their counts.
    fn unsuccessful(&self) -> impl Iterator<Item = (&Name, &Counts)> {
        self.by_f.iter().filter(|(f, counts)| !self.is_working(counts) && is_meant_to_succeed(f))
    }
}

impl Checker for Stats {
    fn observe(&mut self, operation: &Operation) {
        if operation.is_invoke() || !operation.is_client() {
            return;
        }
        self.all.count(operation);
        match self.by_f.get_mut(operation.f.as_str()) {
            Some(counts) => counts.count(operation),
            None => self.by_f.entry(operation.f.clone()).or_default().count(operation),
        }
    }

    fn requirement(&self) -> Requirement {
        Requirement::Entries
    }

    fn finish(self: Box<Self>) -> Verdict {
        let mut by_f = Vec::new();
        for (f, counts) in &self.by_f {
            let part = Verdict::new(Validity::from(self.is_working(counts)), counts.entries());
            by_f.push((Value::Keyword(f.clone()), part.results));
        }
        let finding = |(f, counts): (&Name, &Counts)| {
            let first: Vec<u64> = counts.first_failure.into_iter().collect();
            Finding::of(
                FindingKind::Stats,
                format!("No `{f}` succeeded: {}.", counts.describe_failures()),
                first,
            )
        };
        let findings: Vec<Finding> = self.unsuccessful().map(finding).collect();
        let validity = Validity::from(findings.is_empty());
        let entries = self.all.entries().into_iter().chain([("by-f", Value::Map(by_f))]);
        Verdict { findings, ..Verdict::new(validity, entries) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{History, check};

    #[test]
    fn a_few_refusals_are_valid_in_strict_mode_but_many_are_not() {
        let judge = |mode, refused: usize| {
            let cas = Operation::invoke(0, "cas", ());
            let error =
                Value::Vector(vec![Value::keyword("precondition-failed"), "expected 1".into()]);
            let ended = cas.completed(OperationKind::Fail, ()).with_error(error);
            let history = std::iter::repeat_n([cas, ended], refused).flatten().collect();
            check(&History::new(history), Stats::new(mode)).validity
        };
        assert_eq!(judge(Mode::Strict, 3), Validity::Valid);
        assert_eq!(judge(Mode::Compat, 3), Validity::Invalid);
        assert_eq!(judge(Mode::Strict, 101), Validity::Invalid);
    }

    #[test]
    fn timeouts_are_reported_as_timeouts() {
        let read = Operation::invoke(0, "read", ());
        let ended = |kind, error: Option<Value>| {
            [read.clone(), Operation { error, ..read.clone().completed(kind, ()) }]
        };
        let timed_out = || Some(Value::keyword("net-timeout"));
        let sentence = |ends: Vec<[Operation; 2]>| {
            let history = History::new(ends.into_iter().flatten().collect());
            check(&history, Stats::default()).findings.remove(0).sentence
        };
        let info = || ended(OperationKind::Info, timed_out());
        assert_eq!(sentence(vec![info()]), "No `read` succeeded: 1 timed out.");
        assert_eq!(
            sentence(vec![
                ended(OperationKind::Fail, timed_out()),
                ended(OperationKind::Fail, None)
            ]),
            "No `read` succeeded: 1 failed, 1 timed out."
        );
        assert_eq!(
            sentence(vec![info(), ended(OperationKind::Info, None)]),
            "No `read` succeeded: 1 timed out, 1 had an unknown outcome."
        );
        let mut wrong = ended(OperationKind::Info, None);
        let exception = Value::record([("message", "a wrong reply\n`value` is missing.")]);
        let exception = Value::record([("via", Value::Vector(vec![exception]))]);
        wrong[1].extra.push(("exception".into(), exception));
        assert_eq!(
            sentence(vec![wrong]),
            "No `read` succeeded: 1 had an unknown outcome. The first reply was malformed: `value` \
             is missing."
        );
    }
}
