//! Applies the accepted failures to finished results. No seed's plan depends on them, so results
//! stay usable when the user accepts more.

use std::fmt::Write as _;

use glomers_check::{Finding, FindingKind, Validity};
use glomers_plan::cluster_file::accepted::Accepted;
use glomers_text::{count, excerpt};
use glomers_verdict::Failure;
use glomers_verdict::cases::acceptance::Tracing;
use glomers_verdict::cases::{CaseResult, Reason, acceptance};
use glomers_verdict::facts::Part;
use glomers_workloads::test_program::case_name;

use super::problems::Problem;
use super::{Results, SeedResult};

const MAX_LISTED: usize = 5;
const TITLE_CHARS: usize = 60;

/// The entries of a cluster's accepted file.
#[derive(Debug, Clone, Default)]
pub struct Acceptance(pub Vec<Accepted>);

impl Acceptance {
    /// The result with the verdict that its other failures call for.
    pub fn filter(&self, result: &SeedResult) -> SeedResult {
        result.clone().accept(&self.0, result.tracing())
    }

    /// Filters all results. Returns paragraphs on what their report can no longer show.
    pub fn apply_to(&self, results: &mut Results) -> String {
        let notes = self.describe_servers(results) + &self.describe_unused(results);
        results.by_seed.values_mut().for_each(|result| *result = self.filter(result));
        notes
    }

    fn describe_servers(&self, results: &Results) -> String {
        let is_accepted = |problem| self.0.iter().any(|entry| covers_problem(entry, problem));
        match results.by_seed.values().filter(|it| it.problems.iter().any(is_accepted)).count() {
            0 => String::new(),
            seeds => format!(
                "In {}, a server had an accepted failure. A run usually ends there, so it tests \
                 less.\n\n",
                count(seeds as u64, "run")
            ),
        }
    }

    fn describe_unused(&self, results: &Results) -> String {
        let is_used = |entry| results.by_seed.values().any(|result| result.needs(entry));
        let unused = Vec::from_iter(self.0.iter().filter(|entry| !is_used(entry)));
        if unused.is_empty() {
            return String::new();
        }
        let entries = count(unused.len() as u64, "accepted failure");
        let mut text = format!("{entries} matched nothing in this sweep:\n");
        for entry in unused.iter().take(MAX_LISTED) {
            let _ = writeln!(text, "  {}", excerpt(entry.title(), TITLE_CHARS));
        }
        if unused.len() > MAX_LISTED {
            let _ = writeln!(text, "  and {} more", unused.len() - MAX_LISTED);
        }
        text + "\n"
    }
}

fn covers_problem(entry: &Accepted, problem: &Problem) -> bool {
    problem.server.as_ref().is_some_and(|message| entry.covers_server(message))
}

impl SeedResult {
    pub(super) fn tracing(&self) -> Tracing {
        match self.trial() {
            Some(trial) if !trial.is_repeated => Tracing::Done,
            _ => Tracing::Unreliable,
        }
    }

    fn needs(&self, entry: &Accepted) -> bool {
        let effects = self.cases.iter().filter_map(CaseResult::effect);
        let mut names = effects.flat_map(|effect| effect.names().chain(effect.remains.clone()));
        self.cases
            .iter()
            .any(|case| acceptance::covers(entry, case, case.reason.verdict(), self.tracing()))
            || names.any(|name| entry.covers_data(&name))
            || self.problems.iter().any(|problem| covers_problem(entry, problem))
    }

    /// The result without the failures that these entries cover.
    pub(crate) fn accept(mut self, entries: &[Accepted], tracing: Tracing) -> Self {
        let sizes = |result: &Self| (result.allowed_failures.len(), result.problems.len());
        let (before, is_explained) = (sizes(&self), !self.has_unlisted_problem());
        for case in &mut self.cases {
            if acceptance::apply(entries.iter(), case, case.reason.verdict(), tracing) {
                (case.reason, case.flaw) = (Reason::Accepted, None);
                self.allowed_failures.push(case.outcome());
            }
        }
        self.problems.retain(|it| !entries.iter().any(|entry| covers_problem(entry, it)));
        if sizes(&self) != before && is_explained {
            self.decide_again();
        }
        self
    }

    /// The results of earlier versions have a server's failure only in their verdict.
    fn has_unlisted_problem(&self) -> bool {
        use FindingKind::{CheckFailed, TestConnectionError, TestFailed, TestTimeout};
        let is_of_case =
            |kind| matches!(kind, CheckFailed | TestConnectionError | TestFailed | TestTimeout);
        self.problems.is_empty() && !self.failure.iter().flat_map(Failure::kinds).all(is_of_case)
    }

    fn decide_again(&mut self) {
        let problems = self.problems.iter().map(|problem| {
            let mut failure = Failure::of(&problem.kinds);
            if let (Some(_), Some(kind)) = (&problem.server, problem.kinds.first()) {
                failure = failure_of(Part::Nodes, kind, &problem.sentence);
            }
            (problem.validity(), failure, problem.sentence.clone())
        });
        let cases = self.cases.iter().filter(|case| case.counts()).map(|case| {
            let (kind, sentence) = match case.case.as_str() {
                case_name::CHECK => {
                    (FindingKind::CheckFailed, format!("The check {}", case.outcome()))
                }
                _ => (FindingKind::TestFailed, format!("The test {}", case.outcome())),
            };
            // A limit of virtual time may have caused a wrong answer.
            let validity = case.reason.verdict().validity().min(self.validity.into());
            (validity, failure_of(Part::Workload, kind.name(), &sentence), sentence)
        });
        let worst = problems.chain(cases).rev().max_by_key(|(validity, ..)| *validity);
        let (validity, failure, sentence) = worst.unwrap_or_else(|| {
            (Validity::Valid, Failure::default(), "All its failures are accepted.".to_owned())
        });
        (self.validity, self.sentence) = (validity.into(), sentence);
        self.failure = (validity == Validity::Invalid).then_some(failure);
        self.symptom = self.failure.as_ref().and_then(|failure| failure.symptom.clone());
        self.tested_too_little &= validity == Validity::Unknown;
    }
}

fn failure_of(part: Part, kind: &str, sentence: &str) -> Failure {
    let mut failure = Failure::default();
    failure.add(part, &[Finding::of(kind.to_owned(), sentence, [])]);
    failure
}
