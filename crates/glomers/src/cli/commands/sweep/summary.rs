//! The outcome of a sweep or an exhaustive search, in each `--format`.

use std::io;
use std::ops::Range;
use std::path::PathBuf;

use glomers_check::{Validity, Value};
use glomers_workbench::internal::{Grid, grids};
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::search::exhaustive::Orders;
use glomers_workbench::search::sweep::{Report, Verdict};
use glomers_workbench::verdict::Failure;

use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::output;
use crate::cli::terminal::verdict::{Format, screen};
use crate::execution;
use crate::platform::signals;
use crate::report::junit::{self, Case};
use crate::report::relations;
use crate::store::related::{FailedSeed, Group, Sweep};
use crate::store::run_directory::files;
use crate::store::summary::State;
use crate::text::shell;

/// How many seeds of a group the page lists.
const MAX_SEEDS: usize = 200;

/// What a search found.
pub(super) struct Summary<'a> {
    workload: &'a str,
    /// What was searched, such as `seeds 0..100`.
    scope: String,
    pub(super) validity: Validity,
    /// The human-readable report, without its last line.
    pub(super) details: String,
    /// The last line, with the verdict.
    verdict: String,
    /// How many seeds or orders were tried, with their key in the results.
    tried: (&'static str, Value),
    /// Further results, for a test program.
    of_test: Vec<(&'static str, Value)>,
    pub(super) failures: Vec<FailureSummary>,
    grids: Vec<Grid>,
    /// The store, if it gets the page even without a failed run.
    store: Option<PathBuf>,
}

/// One distinct failure.
pub(super) struct FailureSummary {
    /// Its map in the results.
    value: Value,
    /// Its part of the page.
    group: Group,
    directory: Option<PathBuf>,
}

impl<'a> Summary<'a> {
    /// `reused` results of the report were read from the file of `--out`.
    pub(super) fn of_sweep(
        plan: &'a CheckedPlan,
        seeds: &Range<u64>,
        report: &Report,
        reused: usize,
    ) -> Self {
        let counts = [
            ("count", report.results().len()),
            ("valid", report.count(Verdict::Valid)),
            ("invalid", report.count(Verdict::Invalid)),
            ("unknown", report.count(Verdict::Unknown)),
            ("inconclusive", report.tally().inconclusive as usize),
            ("reused", reused),
        ];
        let failures = report
            .groups()
            .iter()
            .map(|group| FailureSummary::new(&group.failure, &group.sentence, &group.seeds));
        let coverage = report.plan_coverage().map(|coverage| ("coverage", coverage.to_value()));
        let group = |(message, count): (&str, u64)| {
            Value::record([("message", Value::from(message)), ("count", count.into())])
        };
        let allowed: Vec<Value> = report.allowed_messages().into_iter().map(group).collect();
        let allowed = (!allowed.is_empty()).then_some(("allowed-failures", Value::Vector(allowed)));
        let mut details = report.details();
        if reused > 0 {
            let all = report.results().len();
            details += &format!(
                "Reused {reused} of {all} results from the file, and ran {}.\n",
                all - reused
            );
        }
        Self {
            workload: &plan.workload,
            scope: format!("seeds {seeds:?}"),
            validity: report.tally().validity(),
            details,
            verdict: report.summary(),
            of_test: coverage.into_iter().chain(allowed).collect(),
            tried: ("seeds", Value::record(counts)),
            failures: failures.collect(),
            grids: Vec::new(),
            store: None,
        }
    }

    pub(super) fn of_orders(plan: &'a CheckedPlan, orders: &Orders) -> Self {
        let tried = [("count", Value::from(orders.tried)), ("complete?", orders.are_all.into())];
        let failures = orders
            .failures
            .iter()
            .map(|(failure, _, sentence, _)| FailureSummary::new(failure, sentence, &[plan.seed]));
        Self {
            workload: &plan.workload,
            scope: format!("all orders of seed {}", plan.seed),
            validity: orders.tally().validity(),
            details: orders.details(),
            verdict: orders.summary(),
            of_test: Vec::new(),
            tried: ("orders", Value::record(tried)),
            failures: failures.collect(),
            grids: Vec::new(),
            store: None,
        }
    }

    /// Adds what only the page shows: each failed seed, and the result of each planned run.
    pub(super) fn add_page(&mut self, plan: &CheckedPlan, report: &Report, settings: &Settings) {
        let failed_seed = |&seed: &u64| {
            let result = report.results().iter().find(|result| result.seed == seed)?;
            Some(FailedSeed {
                seed,
                sentence: result.sentence.clone(),
                variation: result.variation.clone(),
                faults: result.faults.clone(),
                command: shell::command_line(&shell::with_seeds(&settings.argv, seed)),
            })
        };
        for FailureSummary { group, .. } in &mut self.failures {
            group.details = group.seeds.iter().filter_map(failed_seed).collect();
        }
        if glomers_world::HAS_SUPERVISOR {
            self.grids = grids(plan, report.results());
            self.store = (!self.grids.is_empty()).then(|| settings.store.clone());
        }
    }

    fn write_page(&self) -> io::Result<Option<PathBuf>> {
        let sweep = Sweep {
            title: self.scope.clone(),
            state: Some(State::Finished(self.validity).name().to_owned()),
            verdict: self.verdict.clone(),
            groups: self.failures.iter().map(|failure| failure.group.clone()).collect(),
            grids: self.grids.clone(),
        };
        let stored: Vec<_> = self.failures.iter().filter_map(|it| it.directory.clone()).collect();
        relations::link_sweep(sweep, &stored, self.store.as_deref())
    }

    /// Writes the page, and prints the verdict and the document of a machine-readable format. In
    /// JUnit, the whole search is one test.
    pub(super) fn publish(&self, format: Format) -> Result<(), CliError> {
        let failures = Value::Vector(self.failures.iter().map(|it| it.value.clone()).collect());
        match self.write_page() {
            Ok(Some(page)) => format.print_prose(&format!("Report: {}\n\n", shell::path(&page)))?,
            Ok(None) => {}
            Err(error) => output::note(&format!("warning: can't write the sweep's page: {error}")),
        }
        format.print_prose(&format!("{}\n", self.verdict))?;
        if format == Format::Junit {
            let case = Case {
                name: &format!("{}, {}", self.workload, self.scope),
                class: self.workload,
                validity: self.validity,
                sentence: &self.verdict,
                findings: &[],
                output: &format!("{}{}\n", self.details, self.verdict),
                time: None,
            };
            output::print(&junit::report("glomers sweep", [case])?)?;
        }
        let head = [("workload", self.workload.into()), self.tried.clone(), ("failures", failures)];
        let entries = head.into_iter().chain(self.of_test.clone());
        Ok(format
            .print_map(&Value::record(entries.chain([("valid?", self.validity.to_value())])))?)
    }
}

impl FailureSummary {
    fn new(failure: &Failure, sentence: &str, seeds: &[u64]) -> Self {
        let value = Value::record([
            ("kinds", Value::Vector(failure.signs().iter().map(Value::string).collect())),
            ("sentence", sentence.into()),
            ("seeds", Value::Vector(seeds.iter().map(|&seed| seed.into()).collect())),
        ]);
        let group = Group {
            kinds: failure.signs().to_vec(),
            sentence: sentence.to_owned(),
            count: seeds.len() as u64,
            seeds: seeds.iter().copied().take(MAX_SEEDS).collect(),
            run: None,
            details: Vec::new(),
        };
        Self { value, group, directory: None }
    }

    /// Stores the failed run by calling `store`, and prints how to shrink it. An interrupted run is
    /// not offered, because it may be incomplete.
    pub(super) fn store(
        &mut self,
        name: &str,
        format: Format,
        store: impl FnOnce() -> Result<execution::Report, CliError>,
    ) -> Result<(), CliError> {
        let is_interrupted = || signals::cancel().signal().is_some();
        let bar = Bar::new("sweep", None, "storing a failed run");
        let stored = (!is_interrupted()).then(store).transpose()?;
        drop(bar);
        let Some(report) = stored.filter(|_| !is_interrupted()) else { return Ok(()) };
        self.group.run = relations::name(&report.directory);
        self.directory = Some(report.directory.clone());
        self.value.insert("directory", Value::string(report.directory.to_string_lossy()));
        if report.directory.join(files::WITHOUT_FAULTS).exists() {
            let steps = screen::key_steps(&report, format.columns());
            format.print_prose(&format!("What happened in {name}:\n{steps}\n"))?;
        }
        let directory = shell::path(&report.directory);
        let shrink = shell::own(&format!("shrink {directory}"));
        Ok(format.print_prose(&format!("Stored {name}. To shrink it:\n  {shrink}\n\n"))?)
    }
}
