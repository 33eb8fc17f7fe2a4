//! Lists of findings: their hints, counts and bounds.

use std::collections::BTreeSet;

use glomers_check::{Finding, RemarkKind};

/// The maximum number of findings in a verdict.
const MAX_FINDINGS: usize = 50;
/// The maximum length of a sentence in a verdict, in bytes. The longest ones quote a dead node's
/// last output.
pub(crate) const MAX_SENTENCE_BYTES: usize = 16 << 10;

/// A finding, followed by its hint if it has one.
pub(crate) fn with_hint(finding: Finding, hint: Option<&str>) -> Vec<Finding> {
    let hint = hint.map(|hint| Finding::new(hint, []).containing(RemarkKind::Hint));
    [finding].into_iter().chain(hint).collect()
}

/// Removes the first finding, and appends the number of further cases if that follows it.
pub(crate) fn take_with_count(findings: &mut Vec<Finding>) -> Finding {
    let first = findings.remove(0);
    let is_count =
        |next: &Finding| next.remark == Some(RemarkKind::More) && !next.names_something();
    if !findings.first().is_some_and(is_count) || first.sentence.contains('\n') {
        return first;
    }
    let text = glomers_check::text!("{} {}", first.text(), findings.remove(0).text());
    first.with_text(text)
}

/// Limits the length of a finding.
pub(crate) fn shortened(finding: Finding) -> Finding {
    match finding.sentence.len() > MAX_SENTENCE_BYTES {
        true => {
            finding.clone().with_text(glomers_text::bounded(finding.sentence, MAX_SENTENCE_BYTES))
        }
        false => finding,
    }
}

/// Removes duplicate findings, and limits their number and length.
pub(crate) fn bounded(findings: Vec<Finding>) -> Vec<Finding> {
    let mut seen = BTreeSet::new();
    let mut kept: Vec<Finding> = Vec::new();
    let mut left_out = 0;
    for finding in findings {
        if kept.len() == MAX_FINDINGS {
            left_out += 1;
            continue;
        }
        let finding = shortened(finding);
        if seen.insert(finding.sentence.clone()) {
            kept.push(finding);
        }
    }
    if left_out > 0 {
        kept.push(Finding::new(format!("… and {} more.", glomers_text::grouped(left_out)), []));
    }
    kept
}

#[cfg(test)]
mod tests {

    use super::*;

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
}
