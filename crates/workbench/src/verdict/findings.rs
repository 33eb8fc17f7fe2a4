//! The findings of all checkers, sorted by what they mean for the verdict.

use std::collections::BTreeSet;

use glomers_check::{Finding, RemarkKind, Validity, Verdict};

use super::failure::Failure;
use super::tally::Tally;
use super::warnings::Warning;
use crate::text;

/// The maximum number of findings in a verdict.
const MAX_FINDINGS: usize = 50;
/// The maximum length of a sentence in a verdict, in bytes. The longest ones quote a dead node's
/// last output.
pub(super) const MAX_SENTENCE_BYTES: usize = 16 << 10;

/// The overall verdict, accumulated from its parts.
#[derive(Default)]
pub(super) struct Combined {
    pub(super) tally: Tally,
    pub(super) findings: Vec<Finding>,
    pub(super) failure: Failure,
    pub(super) doubts: Vec<Finding>,
    pub(super) warnings: Vec<Warning>,
}

impl Combined {
    /// Combines the named parts of a verdict, in order. An incomplete run is never valid.
    pub(super) fn new(parts: Vec<(&str, Verdict)>, is_incomplete: bool) -> Self {
        let tally = Tally::from_iter(parts.iter().map(|(_, part)| part.validity));
        let mut combined = Self { tally: tally.skipped(is_incomplete.into()), ..Self::default() };
        let validity = combined.tally.validity();
        for (name, mut part) in parts {
            // Maelstrom's verdict is of interest only where it differs.
            part.findings.retain(|finding| finding.upstream_validity() != Some(validity));
            match part.validity {
                Validity::Invalid => {
                    combined.failure.add(name, &part.findings);
                    combined.findings.extend(part.findings);
                }
                Validity::Unknown => combined.doubts.extend(part.findings),
                Validity::Valid => {
                    combined.warnings.extend(part.findings.into_iter().map(Warning::of_finding));
                }
            }
        }
        combined
    }
}

/// A finding, followed by its hint if it has one.
pub(super) fn with_hint(finding: Finding, hint: Option<&str>) -> Vec<Finding> {
    let hint = hint.map(|hint| Finding::new(hint, []).containing(RemarkKind::Hint));
    [finding].into_iter().chain(hint).collect()
}

/// Removes the first finding, and appends the number of further cases if that follows it.
pub(super) fn take_with_count(findings: &mut Vec<Finding>) -> Finding {
    let first = findings.remove(0);
    let is_count =
        |next: &Finding| next.remark == Some(RemarkKind::More) && !next.names_something();
    if !findings.first().is_some_and(is_count) || first.sentence.contains('\n') {
        return first;
    }
    let text = glomers_check::text!("{} {}", first.text(), findings.remove(0).text());
    first.with_text(text)
}

/// Removes duplicate findings, and limits their number and length.
pub(super) fn bounded(findings: Vec<Finding>) -> Vec<Finding> {
    let mut seen = BTreeSet::new();
    let mut kept: Vec<Finding> = Vec::new();
    let mut left_out = 0;
    for finding in findings {
        if kept.len() == MAX_FINDINGS {
            left_out += 1;
            continue;
        }
        let finding = match finding.sentence.len() > MAX_SENTENCE_BYTES {
            true => finding.clone().with_text(text::bounded(finding.sentence, MAX_SENTENCE_BYTES)),
            false => finding,
        };
        if seen.insert(finding.sentence.clone()) {
            kept.push(finding);
        }
    }
    if left_out > 0 {
        kept.push(Finding::new(format!("… and {} more.", text::grouped(left_out)), []));
    }
    kept
}

#[cfg(test)]
mod tests {
    use glomers_check::{Mode, Operation, OperationKind};

    use super::*;
    use crate::plan::Plan;
    use crate::workloads;

    #[test]
    fn findings_are_deduplicated_and_bounded_in_number_and_length() {
        let mut findings: Vec<Finding> = (0..9_184)
            .map(|number| Finding::new(format!("{number} {}", "x".repeat(20_000)), [number]))
            .collect();
        findings.insert(1, findings[0].clone());
        let bounded = bounded(findings);
        assert_eq!(bounded.len(), MAX_FINDINGS + 1);
        assert_eq!(bounded[1].operations, [1]);
        assert!(bounded.iter().all(|finding| finding.sentence.len() < MAX_SENTENCE_BYTES + 100));
        assert_eq!(bounded[MAX_FINDINGS].sentence, "… and 9,134 more.");
    }

    #[test]
    fn maelstroms_verdict_is_omitted_if_it_agrees() {
        let plan = Plan::new("g-counter", 0);
        let definition = workloads::of(&plan).expect("a built-in workload");
        let mut checker = definition.build_checker(&plan.settings, Mode::Strict);
        let read = Operation::invoke(0, "read", ());
        checker.observe(&read);
        checker.observe(&read.completed(OperationKind::Fail, ()).at(1, 1));
        // The checker can't decide, but Maelstrom rejects a run in which no read succeeded.
        let workload = checker.finish();
        let mentions_maelstrom = |stats| {
            let parts = vec![("workload", workload.clone()), ("stats", Verdict::bare(stats))];
            Combined::new(parts, false).doubts.iter().any(|it| it.upstream_validity().is_some())
        };
        assert_eq!([Validity::Valid, Validity::Invalid].map(mentions_maelstrom), [true, false]);
    }
}
