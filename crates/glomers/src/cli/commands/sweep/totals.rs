//! The last line of a service's sweep, which counts findings and faults instead of seeds.

use glomers_check::Validity;
use glomers_protocol::text::{count, grouped};
use glomers_search::sweep::{Finding, Findings, Report};
use glomers_verdict::headline;

/// `Analysis invalid! 1 bug; stopped after 3 of 69 faults`. `None` unless the sweep has tried a
/// planned fault of a service.
pub(super) fn verdict(report: &Report, findings: &Findings) -> Option<String> {
    let coverage = report.plan_coverage()?;
    let (tried, planned) = coverage.counts();
    if coverage.has_episodes() || tried == 0 {
        return None;
    }

    let tally = report.tally();
    let found = describe(findings);
    let verb = match (found.is_empty(), tally.skipped) {
        (true, 0) => "Tried",
        (true, _) => "Stopped after",
        (false, 0) => "; tried",
        (false, _) => "; stopped after",
    };
    let tried = grouped(tried as u64);
    let planned = count(planned as u64, "fault");
    let mut line = format!("{} {found}{verb} {tried} of {planned}", headline(tally.validity()));

    // Without a finding, this number says how much the verdict is worth.
    if let Some(comparisons) = coverage.describe_comparisons(&tried).filter(|_| found.is_empty()) {
        line += &format!("; {comparisons}");
    }
    Some(line)
}

/// `2 bugs, 1 finding to review`. Empty if no finding counts.
fn describe(findings: &Findings) -> String {
    let mut bugs = 0;
    let mut to_review = 0;
    let mut undecided_runs = 0;
    for finding in findings.ranked() {
        match (finding.validity(), finding) {
            (Validity::Invalid, _) => bugs += 1,
            (Validity::Unknown, Finding::Row { .. }) => to_review += 1,
            (Validity::Unknown, _) => undecided_runs += finding.count(),
            (Validity::Valid, _) => {}
        }
    }

    let mut parts = Vec::new();
    if bugs > 0 {
        parts.push(count(bugs, "bug"));
    }
    if to_review > 0 {
        parts.push(format!("{} to review", count(to_review, "finding")));
    }
    if undecided_runs > 0 {
        parts.push(count(undecided_runs, "undecided run"));
    }
    parts.join(", ")
}
