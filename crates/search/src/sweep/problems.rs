//! What is wrong with a seed besides its test cases. Once some of its failures are accepted, the
//! others decide its verdict.

use std::collections::BTreeSet;
use std::path::Path;

use glomers_check::{Finding, FindingKind, Validity};
use glomers_run::test_host::Assertion;
use glomers_text::similarity::pattern;
use glomers_text::{Template, bounded};
use glomers_verdict::Conclusion;
use glomers_verdict::cases::CaseResult;
use glomers_verdict::decision::decide;
use glomers_verdict::facts::{Check, End, Part, Policy};
use serde::{Deserialize, Serialize};

const MAX_SENTENCE_BYTES: usize = 1200;

/// One reason why a seed is not valid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// Its kinds in a [`Failure`](glomers_verdict::Failure). Without any, it is only a doubt.
    pub(super) kinds: Vec<String>,
    pub(super) sentence: String,
    /// What identifies it, if it is a server's exit or assertion. No other can be accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) server: Option<Template>,
}

impl Problem {
    fn new(kinds: Vec<String>, text: &str) -> Self {
        let sentence = text.lines().next().unwrap_or_default().to_owned();
        Self { kinds, sentence: bounded(sentence, MAX_SENTENCE_BYTES), server: None }
    }

    fn of_server(finding: &Finding) -> Option<Self> {
        let kind = finding.kind.as_deref().filter(|kind| is_of_server(kind))?;
        let server = if finding.is(FindingKind::Assertion) {
            Template::from(kind.to_owned())
        } else {
            // Exits with one status may differ only in the last line that they quote.
            let mut lines = finding.sentence.lines();
            let first = lines.next()?;
            let last = lines.next_back().filter(|last| !first.contains(last.trim()));
            let text = [first, last.unwrap_or_default()].join("\n");
            Assertion::new(&text, Path::new("")).literal().without_numbers()
        };
        Some(Self { server: Some(server), ..Self::new(vec![kind.to_owned()], &finding.sentence) })
    }

    pub(super) fn validity(&self) -> Validity {
        if self.kinds.is_empty() { Validity::Unknown } else { Validity::Invalid }
    }
}

fn is_of_server(kind: &str) -> bool {
    use FindingKind::{Assertion, NodeExited, NodeKilled};
    matches!(FindingKind::from_name(kind), Assertion | NodeExited | NodeKilled)
}

/// The failures of a cluster's servers, and then the worst of its other problems.
pub(super) fn of(run: &Conclusion, cases: &[CaseResult]) -> Vec<Problem> {
    if run.validity == Validity::Valid
        || !matches!(run.facts.policy, Policy::Servers | Policy::Test)
    {
        return Vec::new();
    }
    let mut facts = run.facts.clone();
    if cases.iter().any(CaseResult::counts) {
        facts.checks.retain(|check| !reports_cases(check));
    }
    let outcome = decide(&facts);
    let mut problems = Vec::from_iter(outcome.findings.iter().filter_map(Problem::of_server));
    // Of the replicas that have exited alike, only the first has its log quoted.
    let mut seen = BTreeSet::new();
    problems.retain(|it| seen.insert((it.kinds.clone(), pattern(&it.sentence))));

    let mut kinds = outcome.failure.signs().to_vec();
    kinds.retain(|kind| !is_of_server(kind));
    let other = match kinds.is_empty() {
        true => outcome.doubts.first(),
        false => first_other(&outcome.findings),
    };
    if other.is_some() || !kinds.is_empty() || facts.end == End::Interrupted {
        problems.push(Problem::new(kinds, other.map_or(&run.sentence, |it| &it.sentence)));
    }
    problems
}

/// A finding of the test's checker that has no kind is about the test's host.
fn reports_cases(check: &Check) -> bool {
    check.part == Part::Workload && check.findings.first().is_none_or(|it| it.kind.is_some())
}

fn first_other(findings: &[Finding]) -> Option<&Finding> {
    findings.iter().find(|finding| finding.kind.as_deref().is_some_and(|it| !is_of_server(it)))
}
