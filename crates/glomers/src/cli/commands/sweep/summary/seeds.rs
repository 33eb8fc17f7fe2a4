//! Turns the results of a sweep's seeds into the result of the sweep.

use std::collections::BTreeMap;
use std::ops::Range;

use glomers_platform::shell;
use glomers_search::sweep::cases::CaseTable;
use glomers_search::sweep::coverage::PlanCoverage;
use glomers_search::sweep::effects::{Effects, Roster};
use glomers_search::sweep::grid::Grid;
use glomers_search::sweep::{Finding, Findings, Group, Report, SeedResult};
use glomers_store::sweep::{Coverage, NotableSeed, Sweep};

use crate::cli::commands::sweep::suspects::Suspects;
use crate::cli::commands::sweep::totals;

/// The seeds that a sweep has run, or that were merged from its files.
#[derive(Default)]
pub(crate) struct Seeds<'a> {
    pub(crate) range: Range<u64>,
    pub(crate) report: Report,
    /// How many of the results were read from the file of `--out`.
    pub(crate) reused: usize,
    /// The sweep's command line, if this version can replay its seeds.
    pub(crate) argv: Option<&'a [String]>,
    /// Paragraphs on the accepted failures, which the results no longer have.
    pub(crate) acceptance_notes: Option<String>,
    /// Whether two runs of one plan have differed in the probe.
    pub(crate) is_nondeterministic: bool,
    pub(crate) is_verbose: bool,
}

impl Seeds<'_> {
    pub(super) fn sweep(&self, roster: Roster, grids: Vec<Grid>) -> Sweep {
        let findings = self.report.findings();
        let service_verdict = totals::verdict(&self.report, &findings);
        Sweep {
            title: format!("seeds {:?}", self.range),
            validity: self.report.tally().validity(),
            is_of_service: service_verdict.is_some(),
            verdict: service_verdict.unwrap_or_else(|| self.report.summary()),
            seeds: self.notable(&findings),
            findings,
            steps: BTreeMap::new(),
            coverage: self.coverage(roster, grids),
        }
    }

    /// The suspects that have no verdict.
    pub(super) fn suspects(&self) -> impl Iterator<Item = Suspects<'_>> {
        self.report.unjudged().map(|of| Suspects { of, command: self.command(of.seed) })
    }

    fn notable(&self, findings: &Findings) -> BTreeMap<u64, NotableSeed> {
        let describe = |result: &SeedResult| NotableSeed {
            seed: result.seed,
            sentence: result.message().to_owned(),
            variation: result.variation.clone(),
            faults: result.faults.clone(),
            command: self.command(result.seed).unwrap_or_default(),
        };
        let listed = findings.iter().filter_map(Finding::group).flat_map(Group::listed);
        let results = listed.filter_map(|seed| self.report.result(seed));
        results.map(|result| (result.seed, describe(result))).collect()
    }

    fn coverage(&self, roster: Roster, mut grids: Vec<Grid>) -> Coverage {
        let planned = self.report.plan_coverage();
        let results = self.report.with_partial_results();
        grids.iter_mut().for_each(|grid| grid.fill(&results));
        Coverage {
            tried: planned.as_ref().map(|planned| planned.total() + "."),
            not_judged: planned.iter().flat_map(PlanCoverage::not_judged).collect(),
            ignored: planned.iter().flat_map(PlanCoverage::ignored).collect(),
            grids,
            cases: CaseTable::new(&roster, &results),
            effects: Effects::new(roster, self.report.results()),
        }
    }

    /// The command line that runs only this seed.
    fn command(&self, seed: u64) -> Option<String> {
        Some(shell::command_line(&shell::with_seeds(self.argv?, seed)))
    }
}
