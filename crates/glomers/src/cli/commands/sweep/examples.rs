//! The runs that a sweep stores: the shortest of each of its first groups.
//!
//! The first run of each row or failure is stored at once, since the sweep may be killed. It is
//! deleted at the end if the report has a better example.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use glomers_platform::{shell, signals};
use glomers_search::sweep::SeedResult;
use glomers_search::sweep::acceptance::Acceptance;
use glomers_search::sweep::doubts::Doubt;
use glomers_search::sweep::rows::CaseRow;
use glomers_store::run_directory::RunDirectory;
use glomers_store::{DeleteError, Store};
use glomers_verdict::cases::CaseVerdict;

use crate::cli::cluster;
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::execution::seeds::UnstoredRun;
use crate::execution::{Report, Request, TestError};

/// How many failures get a run directory, and how many doubts.
pub(super) const MAX_STORED: usize = 5;
/// The same for the wrong rows of a test program, and for those to review.
const MAX_ROWS: usize = 12;

/// The run of a seed.
pub(super) enum Example {
    /// `run` knows nothing of the accepted failures.
    Unstored {
        run: Box<UnstoredRun>,
        has_accepted_case: bool,
    },
    Stored(Box<Report>),
}

impl Example {
    /// Makes it the store's latest run. It is stored with the accepted failures, so that its
    /// report, `shrink` and `keep` are about its other failures. If that changes its verdict on a
    /// case, it runs again.
    pub(super) fn store(
        self,
        settings: &Settings,
        acceptance: &Acceptance,
    ) -> Result<Report, CliError> {
        match self {
            Self::Stored(report) => {
                if let Some(directory) = RunDirectory::at(&report.directory) {
                    directory.relink().map_err(TestError::from)?;
                }
                Ok(*report)
            }
            Self::Unstored { run, has_accepted_case } => {
                let plan = cluster::with_accepted(run.plan().clone(), &acceptance.0)?;
                let seed = run.seed;
                let argv = shell::with_seeds(&settings.argv, run.seed);
                let report = match has_accepted_case {
                    true => Settings { argv, ..settings.clone() }.record(&plan)?,
                    false => run.store(&Request { argv: &argv, ..settings.request(&plan) })?,
                };
                // The plan of a planned fault has the seed of the probe.
                Ok(Report { seed, ..report })
            }
        }
    }

    pub(super) fn is_stored(&self) -> bool {
        matches!(self, Self::Stored(_))
    }
}

/// The runs of the best examples so far, and those that are already stored.
#[derive(Default)]
pub(super) struct Examples {
    selection: Selection,
    runs: BTreeMap<u64, Example>,
}

impl Examples {
    /// Whether a seed has a failure or a row.
    pub(super) fn is_finding(result: &SeedResult) -> bool {
        result.failure.is_some() || result.cases.iter().any(|case| CaseRow::alone(case).is_some())
    }

    /// Whether the run of a seed shows something. Any sweep has some inconclusive ones.
    pub(super) fn is_notable(result: &SeedResult) -> bool {
        result.failure.is_some() || Doubt::of(result).is_some_and(|it| it != Doubt::Inconclusive)
    }

    /// Returns whether the seed is the first example of a row or a failure.
    pub(super) fn add(&mut self, result: &SeedResult, run: Option<Example>) -> bool {
        let is_first = self.selection.add(result);
        self.runs.extend(run.map(|run| (result.seed, run)));
        self.runs.retain(|seed, run| run.is_stored() || self.selection.contains(*seed));
        is_first
    }

    /// Stores the run of a seed, and returns its path as text.
    pub(super) fn store_now(
        &mut self,
        seed: u64,
        settings: &Settings,
        acceptance: &Acceptance,
    ) -> Result<Option<String>, CliError> {
        let Some(run) = self.runs.remove(&seed) else { return Ok(None) };
        let runs_again = matches!(run, Example::Unstored { has_accepted_case: true, .. });
        let report = run.store(settings, acceptance)?;
        if runs_again && signals::cancel().is_canceled() {
            return Ok(None);
        }
        let path = shell::path(&report.directory);
        self.runs.insert(seed, Example::Stored(Box::new(report)));
        Ok(Some(path))
    }

    /// Where the run of a seed is stored, if it is.
    pub(super) fn directory(&self, seed: u64) -> Option<&Path> {
        match self.runs.get(&seed)? {
            Example::Stored(report) => Some(&report.directory),
            Example::Unstored { .. } => None,
        }
    }

    /// The runs that were stored when they were found.
    pub(super) fn into_stored(mut self) -> BTreeMap<u64, Example> {
        self.runs.retain(|_, run| run.is_stored());
        self.runs
    }

    /// Passes the best examples to `store_runs`, and then deletes the runs that they replace. An
    /// interrupted sweep keeps its stored runs instead.
    pub(super) fn finish(
        self,
        store: &Path,
        store_runs: impl FnOnce(BTreeMap<u64, Example>) -> Result<(), CliError>,
    ) -> Result<(), CliError> {
        let is_interrupted = signals::cancel().is_canceled();
        let (best, replaced): (BTreeMap<_, _>, _) =
            self.runs.into_iter().partition(|(seed, run)| {
                if is_interrupted { run.is_stored() } else { self.selection.contains(*seed) }
            });
        store_runs(best)?;
        for (seed, run) in replaced {
            if let Example::Stored(report) = run
                && !signals::cancel().is_canceled()
                && let Err(error) = delete(store, &report.directory)
            {
                output::note(&format!("warning: can't delete the run of seed {seed}: {error}"));
            }
        }
        Ok(())
    }
}

fn delete(store: &Path, directory: &Path) -> Result<(), DeleteError> {
    let store = Store::open(store)?;
    store.runs().iter().filter(|run| run.directory == directory).try_for_each(|it| store.delete(it))
}

/// The seeds of the best examples. Results may arrive in any order.
#[derive(Default)]
struct Selection {
    /// The lowest seed of each row of failed cases.
    rows: BTreeMap<(CaseVerdict, String), u64>,
    failures: BTreeMap<String, Rank>,
    /// The only seed of a sweep is stored even without a doubt.
    others: BTreeMap<Option<(Doubt, String)>, Rank>,
}

/// The order of examples in the report.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_about_success: bool,
    operations: u64,
    seed: u64,
}

impl Selection {
    /// As [`Examples::add`].
    fn add(&mut self, result: &SeedResult) -> bool {
        let SeedResult { seed, operations, .. } = *result;
        let own = BTreeSet::from_iter(result.cases.iter().filter_map(CaseRow::alone));
        if own.iter().any(|row| self.improves(row, seed)) {
            let known = self.rows.len();
            own.into_iter().for_each(|row| keep_least(&mut self.rows, row, seed));
            return self.rows.len() > known;
        }
        let is_explained = own.iter().any(|row| row.0.validity() == result.validity.into());
        if is_explained && result.problems.is_empty() {
            return false;
        }
        let rank = Rank { is_about_success: false, operations, seed };
        let Some(failure) = &result.failure else {
            let identity = Doubt::of(result).map(|doubt| doubt.identity(result));
            keep_least(&mut self.others, identity, rank);
            if self.others.len() > MAX_STORED {
                self.others.pop_last();
            }
            return false;
        };
        let is_new = !self.failures.contains_key(&failure.identity());
        let rank = Rank { is_about_success: failure.is_about_success(), ..rank };
        keep_least(&mut self.failures, failure.identity(), rank);
        if self.failures.len() > MAX_STORED {
            let last = self.failures.values().copied().max();
            self.failures.retain(|_, rank| Some(*rank) != last);
        }
        is_new && self.contains(seed)
    }

    /// Whether a seed should become the example of a row.
    fn improves(&self, row: &(CaseVerdict, String), seed: u64) -> bool {
        if let Some(known) = self.rows.get(row) {
            return seed < *known;
        }
        let similar = self.rows.iter().filter(|((verdict, _), _)| *verdict == row.0);
        BTreeSet::from_iter(similar.map(|(_, seed)| seed)).len() < MAX_ROWS
    }

    fn contains(&self, seed: u64) -> bool {
        self.rows.values().any(|it| *it == seed)
            || self.failures.values().chain(self.others.values()).any(|rank| rank.seed == seed)
    }
}

fn keep_least<K: Ord, V: Ord + Copy>(map: &mut BTreeMap<K, V>, key: K, value: V) {
    map.entry(key).and_modify(|known| *known = value.min(*known)).or_insert(value);
}
