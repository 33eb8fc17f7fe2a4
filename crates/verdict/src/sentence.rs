//! The verdict in one sentence.

use glomers_check::{Finding, RemarkKind, Validity};
use glomers_plan::Plan;
use glomers_text::{bounded, count, grouped};

use crate::facts::{End, Facts, Policy};
use crate::findings::take_with_count;
use crate::run_facts::OperationCounts;

/// The maximum length of the line that the sentence quotes.
const MAX_BYTES: usize = 1200;

/// Removes and returns the finding that the verdict's sentence quotes. Text that the sentence omits
/// stays in `findings` as a remark.
pub(crate) fn take_headline(findings: &mut Vec<Finding>) -> Option<Finding> {
    if findings.is_empty() {
        return None;
    }
    let headline = take_with_count(findings);
    let is_shortened = first_line(&headline).len() > MAX_BYTES;
    let omitted = if is_shortened { Some(headline.text()) } else { headline.text().split_line().1 };
    if let Some(text) = omitted {
        findings.insert(0, Finding::remark(text, []).containing(RemarkKind::Details));
    }
    Some(headline)
}

fn first_line(finding: &Finding) -> &str {
    finding.sentence.lines().next().unwrap_or_default()
}

/// The verdict in one sentence. It quotes the first line of the headline.
pub(crate) fn verdict(
    plan: &Plan,
    facts: &Facts,
    validity: Validity,
    counts: OperationCounts,
    headline: Option<&Finding>,
) -> String {
    let nodes = count(plan.nodes.len() as u64, "node");
    let noun = if facts.policy == Policy::Test { "execution" } else { "operation" };
    let operations =
        format!("{} on {nodes}", count(counts.invoked, &format!("{} {noun}", plan.workload)));
    let some_ok = || format!("{operations}, {} of them ok", grouped(counts.ok));
    let is_interrupted = facts.end == End::Interrupted;
    let verdict = match (validity, headline) {
        (_, Some(headline)) => bounded(first_line(headline).to_owned(), MAX_BYTES),
        (_, None) if counts.invoked == 0 && is_interrupted => {
            return "The run was interrupted before any operation completed.".to_owned();
        }
        (_, None) if counts.invoked == 0 => {
            format!("No operation was invoked on {nodes}, so nothing was checked.")
        }
        (Validity::Valid | Validity::Unknown, None) if counts.ok == counts.invoked => {
            format!("{operations}, all of them ok.")
        }
        (Validity::Valid, None) => format!("{}, and no violation was found.", some_ok()),
        (Validity::Unknown | Validity::Invalid, None) => format!("{}.", some_ok()),
    };
    if is_interrupted { format!("The run was interrupted. Until then: {verdict}") } else { verdict }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_headline_is_removed_and_its_details_are_kept() {
        let died = Finding::new("Node n1 died.\nIt said:\n  help", []).of_node("n1");
        let mut findings = vec![died.clone(), Finding::new("More.", [])];
        assert_eq!(take_headline(&mut findings), Some(died));
        let details = Finding::new("It said:\n  help", []).containing(RemarkKind::Details);
        assert_eq!(findings, [details, Finding::new("More.", [])]);

        let long = Finding::new("x".repeat(MAX_BYTES + 1), [7]);
        let mut findings = vec![long.clone()];
        assert_eq!(take_headline(&mut findings).as_ref(), Some(&long));
        assert_eq!((findings[0].sentence.as_str(), findings.len()), (long.sentence.as_str(), 1));
        assert_eq!(take_headline(&mut Vec::new()), None);
    }
}
