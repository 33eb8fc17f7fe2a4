//! `--checks challenge`: what the tasks of challenges 5 and 6 require beyond Maelstrom's checkers.
//!
//! Those checkers do not know which node replied, and allow arbitrarily stale reads. So they accept
//! a node that serves empty logs, and a store that drops or never replicates its writes.

mod commits;
mod logs;
mod registers;

use std::collections::BTreeMap;

use glomers_check::{Finding, FindingKind, Mode, Operation, RemarkKind, Validity, Value, Verdict};
use glomers_plan::Plan;
use glomers_protocol::NodeId;
use glomers_protocol::text::excerpt;
use glomers_text::count;
use glomers_workloads::challenge_checks::is_checked;

use self::commits::Commits;
use self::logs::Logs;
use self::registers::Registers;
use crate::phase::Phase;

/// Checks the requirements of a challenge's task.
pub(crate) struct ChallengeChecks {
    requirements: Vec<Box<dyn Requirement>>,
    /// The operations in progress and their nodes, by thread.
    open: BTreeMap<usize, (Operation, NodeId)>,
}

trait Requirement {
    /// Processes the operations in the order in which they complete.
    fn observe(&mut self, call: &Call<'_>);

    /// Records that `seq-kv` has returned a stale value.
    fn observe_stale_reads(&mut self) {}

    fn judge(&self, problems: &mut Problems);
}

/// A completed operation.
struct Call<'a> {
    node: &'a NodeId,
    invocation: &'a Operation,
    completion: &'a Operation,
}

#[derive(Default)]
struct Problems {
    /// The first finding of each kind, and the keys that have such a finding.
    found: Vec<(FindingKind, Finding, Vec<Value>)>,
    /// Reported only if nothing was found.
    warnings: Vec<Finding>,
}

impl ChallengeChecks {
    /// `None` unless the plan asks for these checks.
    pub(crate) fn new(plan: &Plan, mode: Mode) -> Option<Self> {
        let requirements: Vec<Box<dyn Requirement>> = match plan.workload.as_str() {
            _ if mode == Mode::Compat || !is_checked(plan) => return None,
            "kafka" => vec![Box::<Logs>::default(), Box::<Commits>::default()],
            "txn-rw-register" => vec![Box::<Registers>::default()],
            _ => return None,
        };
        Some(Self { requirements, open: BTreeMap::new() })
    }

    pub(crate) fn observe(&mut self, operation: &Operation, phase: &Phase) {
        let Some(thread) = phase.thread(operation) else { return };
        if operation.is_invoke() {
            self.open.insert(thread, (operation.clone(), phase.node(thread).clone()));
        } else if let Some((invocation, node)) = &self.open.remove(&thread) {
            let call = Call { node, invocation, completion: operation };
            self.requirements.iter_mut().for_each(|requirement| requirement.observe(&call));
        }
    }

    pub(crate) fn observe_stale_reads(&mut self) {
        self.requirements.iter_mut().for_each(|requirement| requirement.observe_stale_reads());
    }

    /// The requirements assume what the workload's checker verifies.
    pub(crate) fn finish(&self) -> Verdict {
        let mut problems = Problems::default();
        self.requirements.iter().for_each(|requirement| requirement.judge(&mut problems));
        problems.into_verdict()
    }
}

impl Call<'_> {
    fn is_final(&self) -> bool {
        self.invocation.get("final?").is_some()
    }
}

impl Problems {
    /// Records a problem with a key. The problems of one kind must be added key by key.
    fn add(&mut self, kind: FindingKind, key: &Value, finding: impl FnOnce() -> Finding) {
        match self.found.iter_mut().find(|(other, ..)| *other == kind) {
            Some((.., keys)) if keys.last() == Some(key) => {}
            Some((.., keys)) => keys.push(key.clone()),
            None => {
                let mut finding = Finding { kind: Some(kind.into()), ..finding() };
                finding.operations.sort_unstable();
                finding.operations.dedup();
                self.found.push((kind, finding, vec![key.clone()]));
            }
        }
    }

    /// Records that a node's final state of a key is unknown.
    fn add_unread(&mut self, node: &NodeId, key: &Value, read: &str) {
        self.add(FindingKind::NoFinalRead, key, || {
            let sentence = format!(
                "{node} did not complete its final {read} of key {}, so the key was not checked.",
                json(key)
            );
            Finding::new(sentence, [])
        });
    }

    fn into_verdict(mut self) -> Verdict {
        let validity_of = |kind: &FindingKind| match kind {
            FindingKind::NoFinalRead => Validity::Unknown,
            _ => Validity::Invalid,
        };
        let validity = Validity::merge(self.found.iter().map(|(kind, ..)| validity_of(kind)));
        let counts = self.found.iter().map(|(kind, _, keys)| (kind.name(), keys.len() as u64));
        let mut verdict = Verdict::new(validity, [("key-counts", Value::record(counts))]);
        self.found.retain(|(kind, ..)| validity_of(kind) == validity);
        // One mistake often causes several kinds. Report the most widespread one.
        let widest = self.found.into_iter().rev().max_by_key(|(.., keys)| keys.len());
        if let Some((_, finding, keys)) = widest {
            verdict.findings.push(finding);
            if keys.len() > 1 {
                let more = format!("This affects {}.", count(keys.len() as u64 - 1, "more key"));
                verdict.findings.push(Finding::new(more, []).containing(RemarkKind::More));
            }
        } else {
            verdict.findings = self.warnings;
        }
        verdict
    }
}

/// A key or a value, as the nodes' messages have it.
fn json(value: &Value) -> String {
    excerpt(value.to_json().as_bytes(), 40)
}

/// The micro-operations of an operation.
fn steps(operation: &Operation) -> impl Iterator<Item = &[Value]> {
    operation.value.as_sequence().unwrap_or_default().iter().filter_map(Value::as_sequence)
}

/// The key and the offset of each message that a kafka operation polled.
fn polled(completion: &Operation) -> impl Iterator<Item = (&Value, i128)> {
    let batches = steps(completion).filter_map(|step| step.get(1)?.as_map()).flatten();
    batches.flat_map(|(key, batch)| {
        let pairs = batch.as_sequence().unwrap_or_default().iter();
        pairs.filter_map(move |pair| Some((key, pair.as_sequence()?.first()?.as_int()?)))
    })
}

#[cfg(test)]
mod tests;
