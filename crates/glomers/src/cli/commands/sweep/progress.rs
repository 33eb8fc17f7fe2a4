//! What a sweep prints while its seeds run.

use std::slice;
use std::time::Duration;

use glomers_platform::clock::Stopwatch;
use glomers_protocol::text::escape;
use glomers_search::executor::Executor;
use glomers_search::sweep::SeedResult;
use glomers_search::sweep::rows::CaseRow;

use super::budget::Budget;
use crate::cli::error::CliError;
use crate::cli::terminal::output;
use crate::cli::terminal::search::{RunProgress, SearchProgress, Totals};

pub(super) struct Progress {
    counter: Counter,
    /// The number of seeds, unless there is a budget.
    total: Option<u64>,
    budget: Option<Budget>,
    /// The expected time per seed.
    pace: Option<Duration>,
    stopwatch: Stopwatch,
    is_quiet: bool,
}

enum Counter {
    Seeds(SearchProgress),
    /// For a service, whose seeds only number its faults.
    Faults {
        runs: RunProgress,
        /// The results that were announced. Several may have one cause.
        announced: Vec<SeedResult>,
        findings: u64,
    },
}

impl Progress {
    /// `workload` is the name of the bar that counts seeds. Without it, faults are counted.
    pub(super) fn new(
        workload: Option<&str>,
        seeds: u64,
        budget: Option<Budget>,
        pace: Option<Duration>,
        is_quiet: bool,
    ) -> Self {
        let total = budget.is_none().then_some(seeds);
        let counter = if let Some(workload) = workload {
            Counter::Seeds(SearchProgress::new(workload, "seed", total, is_quiet))
        } else {
            let runs = RunProgress::new("sweep", total, is_quiet);
            runs.update(Totals { left: budget.map(Budget::left), ..Totals::default() });
            Counter::Faults { runs, announced: Vec::new(), findings: 0 }
        };
        Self { counter, total, budget, pace, stopwatch: Stopwatch::start(), is_quiet }
    }

    /// The executor for the seeds.
    pub(super) fn watch<'a>(&self, executor: Executor<'a>) -> Executor<'a> {
        match &self.counter {
            Counter::Seeds(_) => executor,
            Counter::Faults { runs, .. } => runs.watch(executor),
        }
    }

    /// Shows that this many seeds have results, and that this many of them are invalid.
    pub(super) fn show(&mut self, done: u64, invalid: u64) {
        let left = self.budget.map(Budget::left);
        let estimate = self.estimate(done);
        match &mut self.counter {
            Counter::Seeds(seeds) => seeds.show_with(done, invalid, left),
            Counter::Faults { runs, findings, .. } => {
                runs.update(Totals { done, findings: *findings, left: left.or(estimate) });
            }
        }
    }

    /// The time of the remaining seeds. The first ones start each case and read its data, so their
    /// pace only gradually replaces the expected one.
    fn estimate(&self, done: u64) -> Option<Duration> {
        const EXPECTED_SEEDS: u32 = 64;
        let (time, seeds) =
            self.pace.map_or((Duration::ZERO, 0), |it| (it * EXPECTED_SEEDS, EXPECTED_SEEDS));
        let per_seed =
            (time + self.stopwatch.elapsed()).as_secs_f64() / (u64::from(seeds) + done) as f64;
        Duration::try_from_secs_f64(per_seed * self.total?.saturating_sub(done) as f64).ok()
    }

    /// Prints a result that has a new row or a new failure.
    pub(super) fn announce(&mut self, result: &SeedResult) {
        let line = match &mut self.counter {
            Counter::Seeds(_) => format!("seed {}: {}", result.seed, result.sentence),
            Counter::Faults { announced, findings, .. } => {
                announced.push(result.clone());
                *findings = CaseRow::of(announced).len() as u64;
                let rows = CaseRow::of(slice::from_ref(result));
                let effect = rows.into_iter().find(CaseRow::has_effect);
                let headline = effect.map_or_else(|| result.sentence.clone(), |row| row.headline());
                format!("Finding: {headline}")
            }
        };
        self.note(&escape(&line));
    }

    /// Prints where the run of the seed that was just announced is stored.
    pub(super) fn announce_stored(&self, seed: u64, path: &str) {
        self.note(&match self.counter {
            Counter::Seeds(_) => format!("seed {seed}: stored in {path}"),
            Counter::Faults { .. } => format!("Its run is stored in {path}"),
        });
    }

    /// Warns that this run could not be stored.
    pub(super) fn warn_unstored(&self, seed: u64, error: &CliError) {
        output::note(&match self.counter {
            Counter::Seeds(_) => format!("warning: seed {seed} is not stored: {error}"),
            Counter::Faults { .. } => format!("warning: the finding's run is not stored: {error}"),
        });
    }

    fn note(&self, line: &str) {
        if !self.is_quiet {
            output::note(line);
        }
    }
}
