//! Whether enough operations succeeded for a verdict to be meaningful.
//!
//! A log that refuses nine messages out of ten keeps the tenth in perfect order, and a store that
//! answers every read with null never contradicts itself. Such histories pass the checker although
//! the node is broken.

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::{
    AvailabilityGoal, Finding, FindingKind, Name, Operation, OperationKind, Validity, Value,
    Verdict, is_meant_to_succeed, text,
};
use glomers_protocol::ErrorCode;
use glomers_text::grouped;
use glomers_workloads::clients::{is_malformed, is_timeout};

use crate::facts::Starvation;
use crate::ordinary::UNCONDITIONAL;
use crate::run_facts::is_local;

/// Fewer operations of a function may all have failed by bad luck.
const MIN_COMPLETED: u64 = 20;
/// If a smaller share of a function's operations succeeds, the run proves nothing about it. For
/// comparison, a fifth succeeds if only the leader of five nodes answers.
const MIN_SHARE: f64 = 0.15;

/// Fewer operations of a function than this may all have hit a fault.
const FEW: u64 = 5;
/// The minimum number of operations for judging a function, or a whole run.
pub(crate) const ENOUGH: u64 = 10;
/// More than `FEW` may all have hit a fault too, unless the other functions' failure rate puts the
/// probability of that below this.
const UNLIKELY: f64 = 0.001;
/// If a greater share of the replies is malformed, the run has no verdict.
const MAX_MALFORMED: f64 = 0.1;
/// With fewer empty reads of written keys than this, the reads may just have come too early.
const MIN_READS: u64 = 10;

/// Counts of successful and failed operations.
#[derive(Debug, Default)]
pub(crate) struct Successes {
    /// The operations by function.
    by_f: BTreeMap<Name, Outcomes>,
    /// The number of operations with a malformed reply, and the index of the first.
    malformed: u64,
    first_malformed: Option<u64>,
    /// The keys that acknowledged transactions have written.
    written: BTreeSet<Value>,
    /// The reads in transactions that returned something, and those that returned nothing although
    /// the key had been written.
    nonempty_reads: u64,
    empty_reads: u64,
}

#[derive(Debug, Default)]
struct Outcomes {
    ok: u64,
    refused: u64,
    /// The refused operations whose error was `temporarily-unavailable`.
    unavailable: u64,
    other: u64,
    /// The operations in `other` that timed out.
    timed_out: u64,
    /// The completion index of the first refused operation.
    first_refused: Option<u64>,
}

/// The completed operations, split by whether their function ever worked.
pub(crate) struct Attempts {
    /// The number of operations of each function that never did.
    pub(crate) futile: Vec<u64>,
    /// The operations of the other functions, and those of them that succeeded.
    pub(crate) others: u64,
    pub(crate) ok: u64,
}

impl Outcomes {
    fn completed(&self) -> u64 {
        self.ok + self.refused + self.other
    }
}

impl Successes {
    pub(crate) fn observe(&mut self, operation: &Operation) {
        if operation.f == "txn" && operation.is_ok() {
            self.observe_transaction(operation);
        }
        if operation.is_invoke() || !operation.is_client() || is_local(operation) {
            return;
        }
        if is_malformed(operation) {
            self.malformed += 1;
            self.first_malformed.get_or_insert(operation.index);
        }
        let outcomes = self.by_f.entry(operation.f.clone()).or_default();
        match operation.kind {
            OperationKind::Ok => outcomes.ok += 1,
            OperationKind::Fail if !is_timeout(operation) => {
                outcomes.refused += 1;
                outcomes.unavailable +=
                    u64::from(operation.error_name() == ErrorCode::TEMPORARILY_UNAVAILABLE.name());
                outcomes.first_refused.get_or_insert(operation.index);
            }
            _ => {
                outcomes.other += 1;
                outcomes.timed_out += u64::from(is_timeout(operation));
            }
        }
    }

    fn observe_transaction(&mut self, transaction: &Operation) {
        let steps = transaction.value.as_sequence().unwrap_or_default();
        let steps = steps.iter().filter_map(|step| match step.as_sequence()? {
            [f, key, value] => Some((f.as_keyword()? == "r", key, value)),
            _ => None,
        });
        for (is_read, key, value) in steps {
            let is_nothing = value.is_nil() || value.as_sequence().is_some_and(<[Value]>::is_empty);
            match (is_read, is_nothing) {
                (true, true) => self.empty_reads += u64::from(self.written.contains(key)),
                (true, false) => self.nonempty_reads += 1,
                (false, _) => drop(self.written.insert(key.clone())),
            }
        }
    }

    /// Whether a function never succeeded, and an outage can't explain that: nodes returned other
    /// errors than `temporarily-unavailable`, or the function kept failing while others succeeded.
    fn has_broken_function(&self) -> bool {
        let has_success = self.by_f.values().any(|outcomes| outcomes.ok > 0);
        self.by_f.values().filter(|outcomes| outcomes.ok == 0).any(|outcomes| {
            let tried = outcomes.refused + outcomes.other;
            tried > outcomes.unavailable + outcomes.timed_out || (has_success && tried >= ENOUGH)
        })
    }

    /// The outcomes of the functions that `stats` accepts as working, and those of the others.
    fn split(&self, stats: &Verdict) -> (Vec<&Outcomes>, Vec<&Outcomes>) {
        let (mut working, mut silent) = (Vec::new(), Vec::new());
        for (f, outcomes) in self.by_f.iter().filter(|(f, _)| is_meant_to_succeed(f)) {
            let validity = stats.results.get("by-f").and_then(|by_f| by_f.get(f)?.get("valid?"));
            let works = outcomes.ok > 0 || validity == Some(&Value::Bool(true));
            if works { working.push(outcomes) } else { silent.push(outcomes) }
        }
        (working, silent)
    }

    pub(crate) fn attempts(&self, stats: &Verdict) -> Attempts {
        let (working, silent) = self.split(stats);
        Attempts {
            futile: silent.into_iter().map(Outcomes::completed).collect(),
            ok: working.iter().map(|outcomes| outcomes.ok).sum(),
            others: working.into_iter().map(Outcomes::completed).sum(),
        }
    }

    /// Why the functions without a success had none. A correct node that is cut off can't answer,
    /// or answers that it is temporarily unavailable.
    pub(crate) fn starvation(&self, stats: &Verdict, has_faults: bool) -> Starvation {
        let (working, silent) = self.split(stats);
        let (mut failed, mut completed) = (0, 0);
        for outcomes in &working {
            failed += outcomes.unavailable + outcomes.other;
            completed += outcomes.completed();
        }
        // Laplace's rule of succession: no failure in three tries does not mean a probability of
        // zero.
        let probability = (failed + 1) as f64 / (completed + 2) as f64;
        let is_bad_luck = !working.is_empty()
            && silent.iter().all(|outcomes| {
                let tried = outcomes.refused + outcomes.other;
                let is_likely = tried < FEW || probability.powf(tried as f64) >= UNLIKELY;
                outcomes.refused == outcomes.unavailable && is_likely
            });
        match has_faults {
            _ if stats.validity != Validity::Invalid => Starvation::Unexplained,
            true if is_bad_luck => Starvation::BadLuck,
            true if !self.has_broken_function() => Starvation::Unexplained,
            _ => Starvation::BrokenFunction,
        }
    }

    /// Why the run proves nothing: no operation succeeded, no read returned anything, or many
    /// replies were malformed. Without an availability goal, also that hardly any operation
    /// succeeded, or that nearly all operations of a function were rejected without a fault.
    pub(crate) fn doubts(&self, goal: AvailabilityGoal, has_faults: bool) -> Vec<Finding> {
        let mut doubts = Vec::new();
        if !self.by_f.is_empty() && self.by_f.values().all(|outcomes| outcomes.ok == 0) {
            let first = self.by_f.values().filter_map(|outcomes| outcomes.first_refused).min();
            let text = text!("No operation succeeded, so nothing was checked.");
            return vec![Finding::of(FindingKind::NothingSucceeded, text, first.as_slice())];
        }
        let completed: u64 = self.by_f.values().map(Outcomes::completed).sum();
        if self.malformed as f64 > MAX_MALFORMED * completed as f64 {
            let text = text!(
                "{} of {} operations got a malformed reply, which is too many for a verdict.",
                grouped(self.malformed),
                grouped(completed)
            );
            doubts.push(Finding::of(
                FindingKind::MalformedReplies,
                text,
                self.first_malformed.as_slice(),
            ));
        }
        if self.nonempty_reads == 0 && self.empty_reads >= MIN_READS {
            let text = text!(
                "No read returned a value, although {} of them read keys that had been written. \
                 Such a run proves nothing.",
                grouped(self.empty_reads)
            );
            doubts.push(Finding::of(FindingKind::NothingRead, text, []));
        }
        if goal != AvailabilityGoal::None {
            return doubts;
        }
        if !has_faults {
            self.doubt_refusals(&mut doubts);
        }
        let ok: u64 = self.by_f.values().map(|outcomes| outcomes.ok).sum();
        let is_scarce = ok < FEW && (ok as f64) < MIN_SHARE * completed as f64;
        if doubts.is_empty() && completed >= MIN_COMPLETED && is_scarce {
            let text = text!(
                "Only {ok} of {} operations succeeded, which is too few for a verdict.",
                grouped(completed)
            );
            doubts.push(Finding::of(FindingKind::MostlyRefused, text, []));
        }
        doubts
    }

    fn doubt_refusals(&self, doubts: &mut Vec<Finding>) {
        for (f, Outcomes { ok, refused, other, first_refused, .. }) in &self.by_f {
            let completed = ok + refused + other;
            let is_refused = *refused as f64 >= (1.0 - MIN_SHARE) * completed as f64;
            // Conditional requests may rightly be refused because of a node's state.
            if completed < MIN_COMPLETED || !is_refused || !UNCONDITIONAL.contains(&f.as_str()) {
                continue;
            }
            let text = text!(
                "Only {} of {} `{f}` operations succeeded, and no fault was injected: the nodes \
                 rejected {}. That leaves too few for a verdict.",
                grouped(*ok),
                grouped(completed),
                grouped(*refused)
            );
            doubts.push(Finding::of(FindingKind::MostlyRefused, text, first_refused.as_slice()));
        }
    }
}

#[cfg(test)]
mod tests {
    use glomers_workloads::clients::TIMED_OUT;

    use super::*;

    /// The doubts where this many of 100 sends succeed.
    fn judge(ok: usize, goal: AvailabilityGoal) -> Vec<Finding> {
        let mut successes = Successes::default();
        let send = Operation::invoke(0, "send", ());
        for number in 0..100 {
            let error =
                Value::Vector(vec![Value::keyword("precondition-failed"), "expected null".into()]);
            successes.observe(&match number < ok {
                true => send.clone().completed(OperationKind::Ok, ()),
                false => send.clone().completed(OperationKind::Fail, ()).with_error(error),
            });
        }
        successes.doubts(goal, false)
    }

    #[test]
    fn faults_excuse_a_function_without_a_success() {
        let judge = |silent: usize, error: Value| {
            let mut successes = Successes::default();
            let read = Operation::invoke(0, "read", ()).completed(OperationKind::Ok, ());
            (0..10).for_each(|_| successes.observe(&read));
            let write = Operation::invoke(0, "write", ()).completed(OperationKind::Fail, ());
            let write = write.with_error(error);
            (0..silent).for_each(|_| successes.observe(&write));
            successes.starvation(&Verdict::bare(Validity::Invalid), true)
        };
        let refusal = |name| Value::Vector(vec![Value::keyword(name), "".into()]);
        assert_eq!(judge(4, Value::keyword(TIMED_OUT)), Starvation::BadLuck);
        assert_eq!(judge(5, Value::keyword(TIMED_OUT)), Starvation::Unexplained);
        assert_eq!(judge(1, refusal("temporarily-unavailable")), Starvation::BadLuck);
        // If half of the reads fail, five failed writes may be bad luck.
        let mut successes = Successes::default();
        for (f, kind) in [
            ("read", OperationKind::Ok),
            ("read", OperationKind::Info),
            ("write", OperationKind::Info),
        ] {
            let operation = Operation::invoke(0, f, ()).completed(kind, ());
            (0..5).for_each(|_| successes.observe(&operation));
        }
        assert_eq!(
            successes.starvation(&Verdict::bare(Validity::Invalid), true),
            Starvation::BadLuck
        );
        assert_eq!(judge(1, refusal("not-supported")), Starvation::BrokenFunction);
    }

    #[test]
    fn a_run_in_which_nothing_succeeded_has_no_verdict() {
        let judge = |outcomes: &[OperationKind]| {
            let mut successes = Successes::default();
            let read = Operation::invoke(0, "read", ());
            outcomes.iter().for_each(|&kind| successes.observe(&read.clone().completed(kind, ())));
            successes.doubts(AvailabilityGoal::None, true).len()
        };
        assert_eq!(judge(&[OperationKind::Fail; 8]), 1);
        assert_eq!(judge(&[OperationKind::Fail, OperationKind::Ok]), 0);
        let of_165 = |ok| {
            judge(&[vec![OperationKind::Ok; ok], vec![OperationKind::Info; 165 - ok]].concat())
        };
        assert_eq!([4, 5].map(of_165), [1, 0]);
        assert_eq!(judge(&[]), 0);
    }

    #[test]
    fn many_malformed_replies_make_the_verdict_unknown() {
        let judge = |malformed: usize| {
            let mut successes = Successes::default();
            let invoked = Operation::invoke(0, "poll", ());
            let exception = Value::record([("type", Value::keyword("malformed-rpc-response"))]);
            let exception = Value::record([("via", Value::Vector(vec![exception]))]);
            let mut failed = invoked.clone().completed(OperationKind::Info, ());
            failed.extra.push(("exception".into(), exception));
            let ok = invoked.completed(OperationKind::Ok, ());
            (0..100).for_each(|number| {
                successes.observe(if number < malformed { &failed } else { &ok });
            });
            successes.doubts(AvailabilityGoal::None, true).len()
        };
        assert_eq!(judge(10), 0);
        assert_eq!(judge(11), 1);
    }

    #[test]
    fn reads_that_are_always_empty_make_the_verdict_unknown() {
        let judge = |read: Value| {
            let step =
                |f: &str, value: Value| Value::Vector(vec![Value::keyword(f), 7.into(), value]);
            let steps = Value::Vector(vec![step("w", 1.into()), step("r", read)]);
            let transaction = Operation::invoke(0, "txn", ()).completed(OperationKind::Ok, steps);
            let mut successes = Successes::default();
            (0..20).for_each(|_| successes.observe(&transaction));
            successes.doubts(AvailabilityGoal::Total, true).len()
        };
        assert_eq!(judge(Value::Nil), 1);
        assert_eq!(judge(Value::Vector(Vec::new())), 1);
        assert_eq!(judge(1.into()), 0);
    }

    #[test]
    fn rejecting_nearly_everything_makes_the_verdict_unknown() {
        let doubts = judge(10, AvailabilityGoal::None);
        assert_eq!(doubts.len(), 1);
        assert!(doubts[0].sentence.starts_with("Only 10 of 100 `send` operations succeeded"));
        assert_eq!(judge(20, AvailabilityGoal::None).len(), 0);
        assert_eq!(judge(10, AvailabilityGoal::Fraction(0.05)).len(), 0);
    }
}
