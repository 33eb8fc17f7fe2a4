//! Reports the result of a sweep or an exhaustive search, in each `--format`.
//!
//! - `seeds`: the result of a sweep's seeds; `runs`: the runs that it stores;
//! - `details`: the paragraphs above the last screen, which `ending` renders;
//! - `results` and `junit`: the machine-readable formats.

mod details;
mod junit;
mod results;
mod runs;
mod seeds;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use glomers_check::{CompactSort, Validity};
use glomers_platform::shell;
use glomers_report::relations;
use glomers_run::CheckedPlan;
use glomers_search::exhaustive::Orders;
use glomers_search::sweep::effects::Roster;
use glomers_search::sweep::grid::Grid;
use glomers_search::sweep::{Finding, Findings, Group};
use glomers_store::rows::LatestRows;
use glomers_store::sweep::{Coverage, Sweep};

pub(crate) use self::seeds::Seeds;
use super::ending::Ending;
use crate::cli::args::store::DEFAULT_STORE;
use crate::cli::error::CliError;
use crate::cli::terminal::output;
use crate::cli::terminal::results::github;
use crate::cli::terminal::verdict::Format;
use crate::execution::Report;

/// A search that has ended, with its result and its stored runs.
pub(crate) struct Summary<'a> {
    workload: &'a str,
    search: Search<'a>,
    sweep: Sweep,
    stored: Vec<Report>,
    /// How to accept its rows.
    accept: Option<String>,
}

enum Search<'a> {
    Seeds(Seeds<'a>),
    Orders(&'a Orders),
}

impl<'a> Summary<'a> {
    /// `roster` and `grids` have the strategies and the faults that the sweep has planned.
    pub(crate) fn of_seeds(
        workload: &'a str,
        seeds: Seeds<'a>,
        roster: Roster,
        grids: Vec<Grid>,
    ) -> Self {
        let sweep = seeds.sweep(roster, grids);
        Self { workload, search: Search::Seeds(seeds), sweep, stored: Vec::new(), accept: None }
    }

    pub(super) fn of_orders(plan: &'a CheckedPlan, orders: &'a Orders) -> Self {
        let failures = orders.failures.iter().map(|(failure, _, sentence, _)| Finding::Failure {
            failure: failure.clone(),
            group: Group::new(sentence.clone(), vec![plan.seed]),
        });
        let sweep = Sweep {
            title: format!("all orders of seed {}", plan.seed),
            validity: orders.tally().validity(),
            verdict: orders.summary(),
            is_of_service: false,
            findings: failures.collect(),
            seeds: BTreeMap::new(),
            steps: BTreeMap::new(),
            coverage: Coverage::default(),
        };
        let search = Search::Orders(orders);
        Self { workload: &plan.workload, search, sweep, stored: Vec::new(), accept: None }
    }

    pub(crate) fn validity(&self) -> Validity {
        self.sweep.validity
    }

    pub(super) fn findings(&self) -> &Findings {
        &self.sweep.findings
    }

    /// Prints the paragraphs above the last screen.
    pub(crate) fn print_details(&self, format: Format) -> Result<(), CliError> {
        Ok(format.print_prose(&self.details())?)
    }

    /// Prints each row in full, for a sweep that can't reach its last screen.
    pub(super) fn print_rows(&self, format: Format) -> Result<(), CliError> {
        Ok(format.print_prose(&self.ending(format).accounts(0))?)
    }

    /// Saves the rows of these seeds for `glomers accept`.
    pub(crate) fn offer_rows(&mut self, cluster: PathBuf, seeds: Range<u64>, store: &Path) {
        let rows = self.findings().rows().map(|(_, row)| row.clone()).collect();
        if let Err(error) = LatestRows::new(cluster, seeds, rows).write(store) {
            return output::note(&format!("warning: can't save the sweep's findings: {error}"));
        }
        let option =
            (store != Path::new(DEFAULT_STORE)).then(|| format!(" --store {}", shell::path(store)));
        self.accept = Some(shell::own(&format!("accept NAME{}", option.unwrap_or_default())));
    }

    /// Keeps `glomers accept` from taking the rows of another report. Shards may share a store,
    /// and each numbers its own rows.
    pub(super) fn withhold_rows(&mut self, store: &Path) {
        if let Err(error) = LatestRows::forget(store) {
            output::note(&format!("warning: can't remove an earlier sweep's findings: {error}"));
        }
        self.accept = Some("merge the shards, and then accept the finding".to_owned());
    }

    /// Writes the page into the stored runs, and into `store` unless a failed run has it. Returns
    /// its path for the user's shell.
    pub(crate) fn write_page(&self, store: Option<&Path>) -> Option<String> {
        // The playground can open only the pages of runs.
        if cfg!(target_family = "wasm") {
            return None;
        }

        let first_failure = self.findings().failures().find_map(|(_, group)| self.directory(group));
        let mut stored = Vec::from_iter(self.stored.iter().map(|run| run.directory.as_path()));
        stored.compact_sort_by_key(|directory| Some(*directory) != first_failure);
        let store = store.filter(|_| first_failure.is_none());
        let page = relations::link_sweep(&self.sweep, &stored, store).unwrap_or_else(|error| {
            output::note(&format!("warning: can't write the sweep's page: {error}"));
            None
        });
        Some(shell::path(&page?))
    }

    /// Prints the last screen and the document of a machine-readable format, and informs GitHub.
    /// The screen refers to `page`.
    pub(crate) fn publish(&self, page: Option<String>, format: Format) -> Result<(), CliError> {
        let Sweep { title, validity, verdict, .. } = &self.sweep;
        let name = format!("{}, {title}", self.workload);
        let ending = self.ending(format);
        let details = ending.for_sharing() + &self.details();

        github::annotate(&ending.annotations());
        github::publish_search(&name, *validity, verdict, &details);
        format.print_prose(&ending.for_terminal(page, self.accept.as_deref()))?;
        if format == Format::Junit {
            self.print_junit(&name, &format!("{details}{verdict}\n"))?;
        }
        Ok(format.print_map(&self.results())?)
    }

    fn ending(&self, format: Format) -> Ending<'_> {
        Ending::new(&self.sweep, &self.stored, format.columns())
    }

    /// Whether its report has seeds and strategies. The seeds of a service only number its faults.
    fn shows_seeds(&self) -> bool {
        let is_verbose = matches!(&self.search, Search::Seeds(seeds) if seeds.is_verbose);
        is_verbose || !self.sweep.is_of_service
    }
}
