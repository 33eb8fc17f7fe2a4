//! The runs that a sweep stores: the shortest of each of its first groups.

use std::collections::{BTreeMap, BTreeSet};

use glomers_workbench::internal::{Acceptance, CaseResult, CaseVerdict, Doubt};
use glomers_workbench::search::sweep::SeedResult;

use crate::cli::cluster;
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::execution::seeds::UnstoredRun;
use crate::execution::{Report, Request};
use crate::text::shell;

/// How many failures get a run directory, and how many doubts.
pub(super) const MAX_STORED: usize = 5;
/// The same for the wrong rows of a test program, and for those to review.
const MAX_ROWS: usize = 12;

/// The run of a seed, which knows nothing of the accepted failures.
pub(super) struct Example {
    pub(super) run: UnstoredRun,
    pub(super) has_accepted_case: bool,
}

impl Example {
    /// Stores it with the accepted failures, so that its report, `shrink` and `keep` are about its
    /// other failures. If that changes its verdict on a case, it runs again.
    pub(super) fn store(
        self,
        settings: &Settings,
        acceptance: &Acceptance,
    ) -> Result<Report, CliError> {
        let plan = cluster::with_accepted(self.run.plan().clone(), &acceptance.0)?;
        let argv = shell::with_seeds(&settings.argv, self.run.seed);
        if self.has_accepted_case {
            return Settings { argv, ..settings.clone() }.record(&plan);
        }
        Ok(self.run.store(&Request { argv: &argv, ..settings.request(&plan) })?)
    }
}

/// The best examples so far, each with its rank in the report.
#[derive(Default)]
pub(super) struct Examples {
    failures: BTreeMap<String, ((bool, u64, u64), Example)>,
    /// The first seed of each row of failed cases, and the names of those rows.
    of_rows: Vec<(CaseVerdict, Example)>,
    rows: BTreeSet<(CaseVerdict, String)>,
    /// The only seed of a sweep is stored even without a doubt.
    others: BTreeMap<Option<Doubt>, (u64, Example)>,
}

impl Examples {
    /// Whether the run of a seed shows something. Any sweep has some inconclusive ones.
    pub(super) fn is_notable(result: &SeedResult) -> bool {
        result.failure.is_some() || Doubt::of(result).is_some_and(|it| it != Doubt::Inconclusive)
    }

    pub(super) fn add(&mut self, result: &SeedResult, run: Example) {
        let Self { failures, of_rows, rows, others } = self;
        let own = BTreeSet::from_iter(result.cases.iter().filter_map(CaseResult::row));
        let is_new = |row: &(CaseVerdict, _)| {
            !rows.contains(row) && of_rows.iter().filter(|it| it.0 == row.0).count() < MAX_ROWS
        };
        if let Some(&(verdict, _)) = own.iter().find(|row| is_new(row)) {
            rows.extend(own);
            of_rows.push((verdict, run));
        } else if result.problems.is_empty()
            && own.iter().any(|row| row.0.validity() == result.validity.into())
        {
            // Its rows have their examples.
        } else if let Some(failure) = &result.failure {
            let rank = (failure.is_about_success(), result.operations, result.seed);
            keep_best(failures, failure.identity(), rank, run);
            if failures.len() > MAX_STORED {
                let last = failures.values().map(|(rank, _)| *rank).max();
                failures.retain(|_, (rank, _)| Some(*rank) != last);
            }
        } else {
            keep_best(others, Doubt::of(result), result.operations, run);
            if others.len() > MAX_STORED {
                others.pop_last();
            }
        }
    }

    pub(super) fn by_seed(self) -> BTreeMap<u64, Example> {
        let failures = self.failures.into_values().map(|(_, run)| run);
        let of_rows = self.of_rows.into_iter().map(|(_, run)| run);
        let runs = failures.chain(of_rows).chain(self.others.into_values().map(|(_, run)| run));
        runs.map(|example| (example.run.seed, example)).collect()
    }
}

fn keep_best<K: Ord, R: Ord, T>(best: &mut BTreeMap<K, (R, T)>, key: K, rank: R, run: T) {
    if best.get(&key).is_none_or(|(known, _)| rank < *known) {
        best.insert(key, (rank, run));
    }
}
