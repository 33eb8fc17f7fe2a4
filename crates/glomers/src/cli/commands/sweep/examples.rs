//! The runs that a sweep stores: the shortest of each of its first groups.

use std::collections::{BTreeMap, BTreeSet};

use glomers_workbench::internal::{CaseResult, CaseVerdict, Doubt};
use glomers_workbench::search::sweep::SeedResult;

use crate::execution::seeds::UnstoredRun;

/// How many failures get a run directory, and how many doubts.
pub(super) const MAX_STORED: usize = 5;
/// The same for the wrong rows of a test program, and for those to review.
const MAX_ROWS: usize = 12;

/// The best examples so far, each with its rank in the report.
#[derive(Default)]
pub(super) struct Examples {
    failures: BTreeMap<String, ((bool, u64, u64), UnstoredRun)>,
    /// The first seed of each row of failed cases, and what those rows have in common.
    of_rows: Vec<UnstoredRun>,
    rows: BTreeSet<(CaseVerdict, String)>,
    /// The only seed of a sweep is stored even without a doubt.
    others: BTreeMap<Option<Doubt>, (u64, UnstoredRun)>,
}

impl Examples {
    /// Whether the run of a seed shows something. Any sweep has some inconclusive ones.
    pub(super) fn is_notable(result: &SeedResult) -> bool {
        result.failure.is_some() || Doubt::of(result).is_some_and(|it| it != Doubt::Inconclusive)
    }

    pub(super) fn add(&mut self, result: &SeedResult, run: UnstoredRun) {
        let Self { failures, of_rows, rows, others } = self;
        let own = BTreeSet::from_iter(result.cases.iter().filter_map(CaseResult::row));
        let is_new = |row: &(CaseVerdict, _)| {
            !rows.contains(row) && rows.iter().filter(|it| it.0 == row.0).count() < MAX_ROWS
        };
        if own.iter().any(is_new) {
            rows.extend(own);
            of_rows.push(run);
        } else if own.iter().any(|row| row.0.validity() == result.validity.into()) {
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

    pub(super) fn by_seed(self) -> BTreeMap<u64, UnstoredRun> {
        let failures = self.failures.into_values().map(|(_, run)| run);
        let runs =
            failures.chain(self.of_rows).chain(self.others.into_values().map(|(_, run)| run));
        runs.map(|run| (run.seed, run)).collect()
    }
}

fn keep_best<K: Ord, R: Ord, T>(best: &mut BTreeMap<K, (R, T)>, key: K, rank: R, run: T) {
    if best.get(&key).is_none_or(|(known, _)| rank < *known) {
        best.insert(key, (rank, run));
    }
}
