//! The checkers of one pass, and how their verdicts become the answer.

use std::path::Path;

use glomers_check::formats::{Layout, Role};
use glomers_check::recognition::{Hints, Types};
use glomers_check::registry::{Entry, Keys};
use glomers_check::{
    Checker, Finding, Guarded, Mode, Operation, Validity, Value, Verdict, ZeroValue,
};
use glomers_verdict::OperationCounts;
use glomers_verdict::decision::{Outcome, decide};
use glomers_verdict::facts::{Check, End, Facts, Part, Policy};
use glomers_verdict::results::{Entry as ResultsEntry, render};
use glomers_workloads::assignment::Assignment;

use super::Answer;
use super::choice::{Choice, Guess};
use super::records::{Records, annotate_first, indices_of};
use super::source::Metadata;

/// A check in progress.
pub(super) struct Examination {
    checked_as: String,
    reason: String,
    /// The checkers that apply to every workload. They are unreliable on a truncated history.
    general: Vec<(Part, Guarded)>,
    pub(super) workload: Guarded,
    coverage: Option<&'static Entry>,
    types: Types,
    records: Records,
    hints: Hints,
    pub(super) zero: Option<ZeroValue>,
    lacks_initial: bool,
    /// Whether the workload's checker is unreliable on a truncated history.
    pub(super) needs_the_end: bool,
    pub(super) needs_sessions: bool,
    /// The facts of the run that still apply, and their results.
    facts: Facts,
    stored: Vec<ResultsEntry>,
    has_dead_node: bool,
    /// The node of each client, if the history is that of a run.
    assignment: Option<Assignment>,
    pub(super) guess: Guess,
    /// Why a violation would prove nothing.
    pub(super) doubt: Option<String>,
    counts: OperationCounts,
}

impl Examination {
    pub(super) fn new(choice: Choice, keys: Keys, metadata: &Metadata, mode: Mode) -> Self {
        let mut facts = metadata.facts.clone();
        let is_other_policy = (mode == Mode::Compat) != (facts.policy == Policy::Maelstrom);
        if is_other_policy || choice.general.is_empty() {
            // The question differs from the run's. Maelstrom requires only that nodes stay alive.
            facts.policy = if mode == Mode::Compat { Policy::Maelstrom } else { Policy::Program };
            facts.checks.retain(|check| match check.part {
                Part::Nodes => mode == Mode::Strict || metadata.has_dead_node,
                Part::Sanitizers | Part::Assertions => mode == Mode::Strict,
                part => part == Part::Input,
            });
        }
        facts.checks.retain(|check| check.part != Part::Workload);
        let guarded = |(name, checker)| (name, Guarded::new(checker));
        Self {
            checked_as: choice.checked_as,
            reason: choice.reason,
            general: choice.general.into_iter().map(guarded).collect(),
            workload: Guarded::new(choice.checker),
            coverage: choice.coverage,
            doubt: None,
            types: Types::new(keys),
            records: Records::default(),
            hints: Hints::default(),
            zero: choice.is_recorded_register.then(|| ZeroValue::new(keys == Keys::InValue)),
            lacks_initial: choice.lacks_initial,
            needs_the_end: choice.needs_the_end,
            needs_sessions: choice.needs_sessions,
            facts,
            stored: stored_entries(&metadata.results),
            has_dead_node: metadata.has_dead_node,
            assignment: metadata.plan.as_ref().map(Assignment::new),
            guess: choice.guess,
            counts: OperationCounts::default(),
        }
    }

    pub(super) fn observe(&mut self, operation: &Operation) {
        self.counts.observe(operation);
        for (_, checker) in &mut self.general {
            checker.observe(operation);
        }
        self.workload.observe(operation);
        if let Some(assignment) = &mut self.assignment {
            assignment.observe(operation);
        }
        self.types.observe(operation);
        self.records.observe(operation);
        self.hints.observe(operation);
        if let Some(zero) = &mut self.zero {
            zero.observe(operation);
        }
    }

    /// Builds the answer. If the guessed kind of history was `refuted`, the workload's verdict is
    /// unknown.
    pub(super) fn finish(
        mut self,
        path: &Path,
        damage: Option<String>,
        refuted: Option<String>,
        layout: Option<&Layout>,
        seed: Option<u64>,
    ) -> Answer {
        // Elle's short form has only completions.
        let OperationCounts { invoked, ok, failed, unknown, .. } = &mut self.counts;
        *invoked = (*ok + *failed + *unknown).max(*invoked);
        let general: Vec<(Part, Verdict)> =
            self.general.into_iter().map(|(name, it)| (name, Box::new(it).finish())).collect();
        let passes = general.iter().all(|(_, verdict)| verdict.validity == Validity::Valid);
        // An element that is missing from a set might still be read in the lost part of the
        // history.
        let is_proven = !self.needs_the_end || (damage.is_none() && self.workload.has_violation());
        let mut workload = match (refuted, self.coverage.filter(|_| passes)) {
            (None, None) => Box::new(self.workload).finish(),
            (None, Some(entry)) => Box::new(entry.require_coverage(self.workload)).finish(),
            (Some(reason), _) => Verdict::unknown(reason),
        };
        workload.name_nodes(&|client| Some(self.assignment.as_ref()?.node_of(client)?.to_string()));
        let has_clients = layout.is_none_or(|layout| layout.field(Role::Process).is_some());
        workload.rename_clients(&|client| match has_clients {
            true => Some((client, format!("client {}", self.records.name_of(client)?))),
            false => Some((client, "a client".to_owned())),
        });
        if let Some(doubt) = self.doubt.filter(|_| workload.validity == Validity::Invalid) {
            let first = workload.findings.first();
            let first =
                first.map(|it| Finding::new(format!("That checker reports: {}", it.sentence), []));
            workload = Verdict::unknown(doubt);
            workload.findings.extend(first);
            workload.findings.extend(std::mem::take(&mut self.types).into_finding());
        }
        let findings = &mut workload.findings;
        findings.retain(|finding| finding.upstream_validity().is_none() || !self.has_dead_node);
        if workload.validity == Validity::Invalid {
            // A changed type may be the cause of all other findings.
            if let Some(note) = self.types.into_finding() {
                annotate_first(findings, note);
            }
            let first = findings.first().filter(|_| self.lacks_initial);
            let hint = first.and_then(|first| self.hints.initial_value(first));
            let keyless = layout.filter(|_| self.guess.lacks_keys());
            findings.extend(hint.or_else(|| Hints::key_field(keyless?)));
        } else if self.counts.unknown > 0 {
            findings.extend(layout.and_then(|layout| self.hints.outcome_field(layout)));
        }

        let (mut facts, mut entries) = (self.facts, Vec::new());
        for (part, verdict) in general {
            // The run's own check knew more, such as which clients crashed on purpose.
            if !facts.has(part) {
                facts.checks.push(Check::of_history(part, &verdict, false));
            }
            entries.push(ResultsEntry::Part(part, verdict.results));
        }
        facts.checks.push(Check::of_history(Part::Workload, &workload, is_proven));
        entries.extend(self.stored);
        entries.push(ResultsEntry::Part(Part::Workload, workload.results));
        if let Some(reason) = damage {
            let reason = format!("{}.", reason.trim_end_matches('.'));
            let notes = [&reason, "Only the earlier operations were checked."];
            let notes = notes.map(|note| Finding::new(note, [])).into();
            facts.checks.push(Check::new(Part::Input, Validity::Unknown, notes));
            facts.end = facts.end.max(End::Early);
        }
        let outcome = decide(&facts);
        let (validity, results) = (outcome.validity, render(entries, &outcome));
        let mut findings = reasons(outcome);
        if validity == Validity::Invalid
            && let Some(first) = findings.first()
            && let Some(note) = self.records.location_of(first).or_else(|| indices_of(first))
        {
            annotate_first(&mut findings, note);
        }
        Answer {
            path: path.to_owned(),
            validity,
            sentence: sentence(validity, self.counts, &self.checked_as, &findings),
            findings,
            results,
            counts: self.counts,
            checked_as: Some(self.checked_as),
            reason: self.reason,
            seed,
        }
    }
}

/// The answer for a run that failed before its first operation, if it did.
pub(super) fn without_operations(path: &Path, metadata: &Metadata) -> Option<Answer> {
    // Runs of earlier versions have only a part of their facts.
    let outcome = metadata
        .facts
        .has(Part::Workload)
        .then(|| decide(&metadata.facts))
        .filter(|it| it.validity == Validity::Invalid)?;
    let (validity, results) =
        (outcome.validity, render(stored_entries(&metadata.results), &outcome));
    let findings = reasons(outcome);
    let unchecked = super::undecided(path, &findings.first()?.sentence, metadata.seed);
    Some(Answer { validity, results, findings, ..unchecked })
}

/// The parts of a run's results that its history does not show.
fn stored_entries(results: &Value) -> Vec<ResultsEntry> {
    let entry = |part: Part| {
        Some(ResultsEntry::Part(
            part,
            results.get(part.key()).filter(|it| it.as_map().is_some())?.clone(),
        ))
    };
    [Part::Nodes, Part::Sanitizers, Part::Assertions, Part::Recovery]
        .into_iter()
        .filter_map(entry)
        .collect()
}

/// All findings. The first is a reason for the verdict.
fn reasons(Outcome { validity, findings, doubts, remarks, .. }: Outcome) -> Vec<Finding> {
    match validity {
        Validity::Invalid => [findings, doubts, remarks].concat(),
        Validity::Unknown | Validity::Valid => [doubts, findings, remarks].concat(),
    }
}

fn sentence(
    validity: Validity,
    counts: OperationCounts,
    checked_as: &str,
    findings: &[Finding],
) -> String {
    let (count, ending) = (counts.invoked, if counts.invoked == 1 { "" } else { "s" });
    match (validity, findings.first()) {
        (Validity::Unknown | Validity::Invalid, Some(finding)) => finding.sentence.clone(),
        (Validity::Valid, _) => {
            format!("No violation in {count} operation{ending}, checked as {checked_as}.")
        }
        (Validity::Unknown | Validity::Invalid, None) => {
            format!(
                "The verdict on {count} operation{ending}, checked as {checked_as}, is {validity}."
            )
        }
    }
}
