//! The results of all seeds of a sweep, and its verdict.
//!
//! - `grouping`: the results as findings;
//! - `details`: the paragraphs above the verdict.

mod details;
mod grouping;

use std::borrow::Cow;
use std::{fmt, thread};

use glomers_check::Validity;
use glomers_text::{count, grouped};
use glomers_verdict::cases::checker::grouped_messages;
use glomers_verdict::effects::Untested;
use glomers_verdict::{Tally, headline};

pub use self::details::Unit;
use super::backlog::UnfinishedSeed;
use super::coverage::PlanCoverage;
use super::{Goals, SeedResult, Verdict};

/// The outcome of a sweep. [`Report::findings`] lists what it has found.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Report {
    results: Vec<SeedResult>,
    unfinished: Vec<UnfinishedSeed>,
    goals: Goals,
    /// The number of planned seeds without a result.
    skipped: u64,
}

impl Report {
    /// The report on these results, which are sorted by seed.
    pub(super) fn new(
        results: Vec<SeedResult>,
        unfinished: Vec<UnfinishedSeed>,
        goals: Goals,
    ) -> Self {
        Self { results, unfinished, goals, skipped: 0 }
    }

    /// Records that this many planned seeds have no result. Such a sweep is not valid.
    #[must_use]
    pub fn with_skipped(self, skipped: u64) -> Self {
        Self { skipped, ..self }
    }

    /// The results, by seed.
    pub fn results(&self) -> &[SeedResult] {
        &self.results
    }

    /// The result of a seed, if it has one.
    pub fn result(&self, seed: u64) -> Option<&SeedResult> {
        let index = self.results.binary_search_by_key(&seed, |result| result.seed).ok()?;
        Some(&self.results[index])
    }

    /// The results, and then those of the faults that abandoned batches have cleared.
    pub fn with_partial_results(&self) -> Cow<'_, [SeedResult]> {
        let mut all = Cow::from(self.results());
        self.partial_results().for_each(|result| all.to_mut().push(result.clone()));
        all
    }

    fn partial_results(&self) -> impl Iterator<Item = &SeedResult> {
        self.unfinished.iter().flat_map(|seed| &seed.cleared)
    }

    /// The seeds that were abandoned with suspects. Each keeps the sweep from being valid.
    pub fn unjudged(&self) -> impl Iterator<Item = &UnfinishedSeed> {
        self.unfinished.iter().filter(|seed| !seed.suspects.is_empty())
    }

    /// The nodes' assertions that must hold in at least one run, and whether they did.
    pub fn goals(&self) -> &Goals {
        &self.goals
    }

    /// The seeds, counted by result.
    pub fn tally(&self) -> Tally {
        let mut tally = Tally::default().skipped(self.skipped.max(self.unjudged().count() as u64));
        let is_untested = self.untested().is_some();
        for result in &self.results {
            match result.tested_too_little || is_untested && result.validity == Verdict::Valid {
                true => tally.inconclusive += 1,
                false => tally.add(result.validity.into()),
            }
        }
        tally
    }

    /// Faults miss in some seeds of any sweep. But if all valid seeds tested nothing, they count as
    /// inconclusive, for this reason.
    fn untested(&self) -> Option<Untested> {
        let mut decided = self.results.iter().filter(|run| run.validity != Verdict::Unknown);
        let is_tested = decided.clone().any(|run| run.untested.is_none());
        decided.find(|run| run.validity == Verdict::Valid && !is_tested)?.untested
    }

    /// The verdict on all runs; see [`Tally::validity`].
    pub fn verdict(&self) -> Verdict {
        self.tally().validity().into()
    }

    /// The verdict and the counts, in one line. A pass says how much of its plan it covers.
    pub fn summary(&self) -> String {
        let (tally, seeds) = (self.tally(), self.results.len() as u64);
        let seeds = count(seeds.saturating_add(tally.skipped), "seed");
        let coverage = self.plan_coverage().filter(|coverage| !coverage.is_empty());
        let counts = match &coverage {
            Some(coverage) if tally.validity() == Validity::Valid => {
                let others = match tally.inconclusive {
                    0 => String::new(),
                    seeds => format!(", {} inconclusive", grouped(seeds)),
                };
                format!("{} valid{others}; {}", grouped(tally.valid), coverage.fraction())
            }
            _ => tally.to_string(),
        };
        let comparisons =
            coverage.and_then(|it| it.describe_comparisons(&count(it.counts().0 as u64, "fault")));
        let comparisons = comparisons.map(|text| format!("; {text}")).unwrap_or_default();
        format!("{} {seeds}: {counts}{comparisons}", headline(tally.validity()))
    }

    /// What a sweep with planned faults has tried.
    pub fn plan_coverage(&self) -> Option<PlanCoverage<'_>> {
        PlanCoverage::of(self.results.iter().chain(self.partial_results()))
    }

    /// The messages of the test program's failures that a fault explains, with their counts.
    pub fn allowed_messages(&self) -> Vec<(&str, u64)> {
        grouped_messages(
            self.results.iter().flat_map(|run| &run.allowed_failures).map(String::as_str),
        )
    }

    /// The exits that a disk error or SIGTERM has excused, with their counts.
    pub fn excused_exits(&self) -> Vec<(&str, u64)> {
        grouped_messages(self.results.iter().flat_map(|run| &run.excused_exits).map(String::as_str))
    }

    /// Returns the report if no run is invalid.
    ///
    /// # Panics
    /// If one is, with all failures and the command that replays the shortest.
    #[track_caller]
    pub fn assert_none_invalid(&self) -> &Self {
        let findings = self.findings();
        let Some((_, group)) = findings.failures().next() else { return self };
        let package =
            std::env::var("CARGO_PKG_NAME").map(|name| format!(" -p {name}")).unwrap_or_default();
        let test = thread::current().name().unwrap_or_default().to_owned();
        panic!(
            "{self}\nTo replay seed {seed} alone:\n  GLOMERS_FIRST_SEED={seed} GLOMERS_SEEDS=1 \
             cargo test{package} {test} -- --exact\n",
            seed = group.example
        );
    }
}

/// The rows, the [details](Report::details), and then the [summary](Report::summary).
impl fmt::Display for Report {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let findings = self.findings();
        for (number, row) in findings.rows().filter(|(_, row)| !row.is_of_server()) {
            writeln!(formatter, "{}", row.paragraph(number))?;
        }
        writeln!(formatter, "{}{}", self.details(&findings, Unit::Seed), self.summary())
    }
}
