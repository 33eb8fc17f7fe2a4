//! The outcome of a sweep or an exhaustive search, in each `--format`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use glomers_check::internal::CompactSort;
use glomers_check::{Validity, Value};
use glomers_protocol::text::{count, escape, list};
use glomers_workbench::diagnosis::trail::Step;
use glomers_workbench::internal::{
    CaseRow, CaseTable, CaseTally, Doubt, Effects, Grid, PlanCoverage, Roster, Unit,
    describe_tried, details_without_rows, doubts, is_in_rows, unjudged, with_partial_results,
};
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::search::exhaustive::Orders;
use glomers_workbench::search::sweep::{self, Report, Verdict};

use super::ending::Ending;
use super::examples::{Example, Examples};
use super::suspects::Suspects;
use super::totals;
use crate::cli::args::store::DEFAULT_STORE;
use crate::cli::error::CliError;
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::output;
use crate::cli::terminal::results::github;
use crate::cli::terminal::verdict::Format;
use crate::execution;
use crate::platform::signals;
use crate::report::junit::Case;
use crate::report::{findings, relations};
use crate::store::related::{FailedSeed, Group, Sweep};
use crate::store::rows::LatestRows;
use crate::store::summary::State;
use crate::text::shell;

/// How many seeds of a group the page lists.
const MAX_SEEDS: usize = 200;
/// The same for the terminal.
const MAX_LISTED_SEEDS: usize = 8;
/// How many steps of a run the page lists.
const MAX_STEPS: usize = 10;

/// What a search found.
pub(crate) struct Summary<'a> {
    workload: &'a str,
    /// What was searched, such as `seeds 0..100`.
    scope: String,
    pub(crate) validity: Validity,
    /// The paragraphs above the table of strategies, and those below it.
    pub(super) details: String,
    pub(crate) notes: String,
    /// How much of its plan it has tried, as a sentence.
    coverage: Option<String>,
    /// As in [`Sweep`].
    not_judged: Vec<String>,
    ignored: Vec<(String, String)>,
    /// The last line, with the verdict.
    verdict: String,
    /// How many seeds or orders were tried, with their key in the results.
    tried: (&'static str, Value),
    /// Further results, for a test program.
    of_test: Vec<(&'static str, Value)>,
    failures: Vec<GroupSummary>,
    /// The seeds that are unknown, interrupted, late or inconclusive.
    doubts: Vec<GroupSummary>,
    grids: Vec<Grid>,
    effects: Effects,
    cases: CaseTable,
    /// How to accept its rows.
    accept: Option<String>,
    /// The runs that it has stored.
    stored: Vec<execution::Report>,
    /// Whether it counts faults and findings, and whether it also prints seeds and strategies.
    is_of_service: bool,
    is_verbose: bool,
    /// The store, if it gets the page even without a failed run.
    pub(crate) store: Option<PathBuf>,
}

/// One distinct failure or doubt.
struct GroupSummary {
    /// Its map in the results.
    value: Value,
    /// Its part of the page.
    group: Group,
    directory: Option<PathBuf>,
}

impl<'a> Summary<'a> {
    /// `reused` results of the report were read from the file of `--out`.
    pub(crate) fn of_sweep(
        workload: &'a str,
        seeds: &Range<u64>,
        report: &Report,
        roster: Roster,
        reused: usize,
        is_verbose: bool,
    ) -> Self {
        let counts = [
            ("count", report.results().len()),
            ("valid", report.count(Verdict::Valid)),
            ("invalid", report.count(Verdict::Invalid)),
            ("unknown", report.count(Verdict::Unknown)),
            ("inconclusive", report.tally().inconclusive as usize),
            ("reused", reused),
        ];
        let mut finished = report.tally();
        (finished.unknown, finished.skipped) = (0, 0);
        let failures =
            report.groups().iter().map(|it| GroupSummary::of_seeds(it.failure.signs(), it, report));
        let doubts = doubts(report).into_iter().map(|(doubt, group)| {
            let mut summary = GroupSummary::of_seeds(&[doubt.name().to_owned()], &group, report);
            summary.group.blocks_verdict = match doubt {
                Doubt::Unknown(_) => true,
                Doubt::Inconclusive => finished.validity() == Validity::Unknown,
                Doubt::Excused(_) | Doubt::Late => false,
            };
            summary
        });
        let planned = report.plan_coverage();
        let coverage = planned.as_ref().map(|coverage| {
            (if coverage.has_episodes() { "recoveries" } else { "coverage" }, coverage.to_value())
        });
        let group = |(message, count): (&str, u64)| {
            Value::record([("message", Value::from(message)), ("count", count.into())])
        };
        let allowed = [
            ("allowed-failures", report.allowed_messages()),
            ("excused-exits", report.excused_exits()),
        ];
        let allowed = allowed
            .into_iter()
            .filter(|(_, messages)| !messages.is_empty())
            .map(|(key, messages)| (key, Value::Vector(messages.into_iter().map(group).collect())));
        let is_of_service = planned.as_ref().is_some_and(totals::counts_faults);
        let unit = if is_of_service && !is_verbose { Unit::Run } else { Unit::Seed };
        let mut details = details_without_rows(report, unit);
        if reused > 0 {
            let all = report.results().len();
            details += &format!(
                "Reused {reused} of {all} results from the file, and ran {}.\n",
                all - reused
            );
        }
        if !details.is_empty() && !details.ends_with("\n\n") {
            details.push('\n');
        }
        let cases = CaseTable::new(&roster, &with_partial_results(report));
        // These totals say how much a sweep without a bug has shown.
        let has_totals = unit == Unit::Seed || report.verdict() != Verdict::Invalid;
        let mut summary = Self {
            workload,
            notes: cases.describe_totals().filter(|_| has_totals).unwrap_or_default(),
            coverage: describe_tried(report),
            not_judged: planned.iter().flat_map(PlanCoverage::not_judged).collect(),
            ignored: planned.iter().flat_map(PlanCoverage::ignored).collect(),
            cases,
            accept: None,
            stored: Vec::new(),
            scope: format!("seeds {seeds:?}"),
            validity: report.tally().validity(),
            details,
            verdict: report.summary(),
            of_test: coverage.into_iter().chain(allowed).collect(),
            tried: ("seeds", Value::record(counts)),
            failures: failures.collect(),
            doubts: doubts.collect(),
            effects: Effects::new(roster, report.results()),
            grids: Vec::new(),
            is_of_service,
            is_verbose,
            store: None,
        };

        if let Some(verdict) = totals::verdict(report, &findings::of(&summary.outcome())) {
            if is_verbose {
                summary.notes += &summary.describe_seeds(report);
            }
            summary.verdict = verdict;
        }
        summary
    }

    /// A paragraph with the seeds of each row, and the results of all seeds.
    fn describe_seeds(&self, report: &Report) -> String {
        let mut text = String::new();
        for (number, row) in (1..).zip(&self.cases.rows) {
            text += &format!("Seeds of finding {number}: {}\n", list(&row.seeds, MAX_LISTED_SEEDS));
        }
        let tally = report.tally();
        let done = report.results().len() as u64;
        text + &format!("{}: {tally}\n\n", count(done.saturating_add(tally.skipped), "seed"))
    }

    /// Whether its report has seeds and strategies.
    fn has_seeds(&self) -> bool {
        !self.is_of_service || self.is_verbose
    }

    pub(super) fn of_orders(plan: &'a CheckedPlan, orders: &Orders) -> Self {
        let tried = [("count", Value::from(orders.tried)), ("complete?", orders.are_all.into())];
        let failures = orders.failures.iter().map(|(failure, _, sentence, _)| {
            GroupSummary::new(failure.signs(), sentence, &[plan.seed])
        });
        Self {
            workload: &plan.workload,
            scope: format!("all orders of seed {}", plan.seed),
            validity: orders.tally().validity(),
            details: orders.details(),
            verdict: orders.summary(),
            of_test: Vec::new(),
            tried: ("orders", Value::record(tried)),
            failures: failures.collect(),
            doubts: Vec::new(),
            effects: Effects::default(),
            cases: CaseTable::default(),
            notes: String::new(),
            coverage: None,
            not_judged: Vec::new(),
            ignored: Vec::new(),
            accept: None,
            stored: Vec::new(),
            grids: Vec::new(),
            is_of_service: false,
            is_verbose: false,
            store: None,
        }
    }

    /// Adds each notable seed, and the result of each planned fault. `argv` is the sweep's command
    /// line, if this version can replay its seeds.
    pub(crate) fn add_seeds(&mut self, report: &Report, grids: Vec<Grid>, argv: Option<&[String]>) {
        let details = |&seed: &u64| {
            let result = report.results().iter().find(|result| result.seed == seed)?;
            let command = argv.map(|argv| shell::command_line(&shell::with_seeds(argv, seed)));
            Some(FailedSeed {
                seed,
                sentence: Doubt::message(result).to_owned(),
                variation: result.variation.clone(),
                faults: result.faults.clone(),
                command: command.unwrap_or_default(),
            })
        };
        for GroupSummary { group, .. } in self.failures.iter_mut().chain(&mut self.doubts) {
            group.details = group.seeds.iter().filter_map(details).collect();
        }
        self.grids = grids;
        let results = with_partial_results(report);
        self.grids.iter_mut().for_each(|grid| grid.fill(&results));
    }

    /// Adds the suspects that have no verdict. `argv` is as for [`add_seeds`](Self::add_seeds).
    pub(crate) fn add_suspects(&mut self, report: &Report, argv: Option<&[String]>) {
        let all = Vec::from_iter(unjudged(report).map(|seed| Suspects::new(seed, argv)));
        self.notes.extend(all.iter().map(Suspects::describe));
        let value = Value::Vector(all.iter().map(Suspects::to_value).collect());
        self.of_test.extend((!all.is_empty()).then_some(("unjudged", value)));
    }

    /// Gives each row the best of its runs that were stored when they were found.
    pub(super) fn link_stored_runs(&mut self, examples: &Examples) {
        for row in &mut self.cases.rows {
            row.run = row.seeds.iter().find_map(|seed| relations::name(examples.directory(*seed)?));
        }
    }

    /// Stores the runs of these seeds. The store's latest run is then a failure, or else the first
    /// row.
    pub(super) fn store_runs(
        &mut self,
        mut runs: BTreeMap<u64, Example>,
        store: impl Fn(Example) -> Result<execution::Report, CliError>,
        format: Format,
    ) -> Result<(), CliError> {
        let store = |run: Example| match run.is_stored() {
            true => store(run).map(Some),
            false => store_unless_interrupted(|| store(run)),
        };
        // A row's example is its first seed, which need not be the shortest of its group.
        for GroupSummary { group, .. } in self.failures.iter_mut().chain(&mut self.doubts) {
            let stored = group.seeds.iter().position(|seed| runs.contains_key(seed));
            group.seeds[..=stored.unwrap_or(0)].rotate_right(1);
        }
        let failed: Vec<_> =
            self.failures.iter().map(|it| runs.remove(&it.group.seeds[0])).collect();
        let mut runs = Vec::from_iter(runs);
        let rows = &self.cases.rows;
        runs.compact_sort_by_key(|(seed, _)| {
            rows.iter().position(|it| it.seeds[0] == *seed).map(Reverse)
        });
        let mut lines = BTreeMap::new();
        for (seed, run) in runs {
            let Some(report) = store(run)? else { continue };
            let mut kind = "valid".to_owned();
            if let Some(doubt) = self.doubts.iter_mut().find(|it| it.group.seeds[0] == seed) {
                doubt.link(&report);
                kind = doubt.group.label();
            }
            let row = link_rows(&mut self.cases.rows, seed, &report.directory);
            if row.is_some() || self.cases.rows.is_empty() {
                let kind = row.map_or(kind, |number| format!("finding {number}"));
                let name = if self.has_seeds() { format!("seed {seed}") } else { "a run".into() };
                lines.insert((row, seed), describe_stored(&format!("{name} ({kind})"), &report));
            }
            self.stored.push(report);
        }
        // Beside a failure, only the page lists them.
        let mut text = String::from_iter(lines.into_values().filter(|_| self.failures.is_empty()));
        for (failure, run) in self.failures.iter_mut().zip(failed) {
            let Some(report) = run.map_or(Ok(None), store)? else { continue };
            let seed = failure.group.seeds[0];
            failure.link(&report);
            link_rows(&mut self.cases.rows, seed, &report.directory);
            text += &describe_stored(&format!("seed {seed}"), &report);
            self.stored.push(report);
        }
        // The account of a finding names its run, and the page has all others.
        let is_only_valid_run = self.validity == Validity::Valid && self.stored.len() == 1;
        if !text.is_empty() && (self.has_seeds() || is_only_valid_run) {
            format.print_prose(&(text + "\n"))?;
        }
        Ok(())
    }

    /// Stores the first order of the failure with this index, by calling `store`.
    pub(super) fn store_order(
        &mut self,
        index: usize,
        format: Format,
        store: impl FnOnce() -> Result<execution::Report, CliError>,
    ) -> Result<(), CliError> {
        let Some(report) = store_unless_interrupted(store)? else { return Ok(()) };
        self.failures[index].link(&report);
        format.print_prose(&(describe_stored("the first failed order", &report) + "\n"))?;
        self.stored.push(report);
        Ok(())
    }

    /// Prints the details.
    pub(crate) fn print_details(&self, format: Format) -> Result<(), CliError> {
        Ok(format.print_prose(&(self.details.clone() + &self.strategies() + &self.notes))?)
    }

    /// Prints each row in full, for a sweep that can't reach its last screen.
    pub(super) fn print_rows(&self, format: Format) -> Result<(), CliError> {
        let outcome = self.outcome();
        Ok(format
            .print_prose(&Ending::new(&outcome, &self.stored, format.columns()).accounts(0))?)
    }

    /// The table of strategies. Without seeds, only those that a sweep without a bug has omitted.
    fn strategies(&self) -> String {
        if self.has_seeds() {
            return self.effects.to_string();
        }
        let unused = self.effects.describe_unused().filter(|_| self.validity != Validity::Invalid);
        unused.map(|sentence| format!("{}\n\n", escape(&sentence))).unwrap_or_default()
    }

    /// Saves the rows of these seeds for `glomers accept`.
    pub(crate) fn offer_rows(&mut self, cluster: PathBuf, seeds: Range<u64>, store: &Path) {
        if let Err(error) = LatestRows::new(cluster, seeds, self.cases.rows.clone()).write(store) {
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

    /// Prints the whole search as one test, and one more for each case that met a fault.
    fn print_junit(&self, name: &str, text: &str) -> Result<(), CliError> {
        let whole = Case {
            name,
            class: self.workload,
            validity: self.validity,
            sentence: &self.verdict,
            findings: &[],
            output: text,
            time: None,
        };
        let tallies = &self.cases.tallies;
        let texts = Vec::from_iter(tallies.iter().map(|tally| self.describe_case(tally)));
        let cases = tallies.iter().zip(&texts).filter_map(|(tally, (sentence, output))| {
            Some(Case {
                name: &tally.name,
                validity: tally.worst()?.validity(),
                sentence,
                output,
                ..whole
            })
        });
        output::print_junit("glomers sweep", [whole].into_iter().chain(cases))
    }

    /// The headline of a case's first row, and the case's counts with all its rows.
    fn describe_case(&self, tally: &CaseTally) -> (String, String) {
        let mut rows = (1..).zip(&self.cases.rows).filter(|it| it.1.cases.contains(&tally.name));
        let details = rows
            .clone()
            .map(|(number, row)| format!("\n{}\n{}", row.heading(number), row.details()));
        let output = tally.counts() + &String::from_iter(details);
        (rows.next().map(|(_, row)| row.headline()).unwrap_or_default(), output)
    }

    /// What the page and the last screen show.
    fn outcome(&self) -> Sweep {
        let [groups, doubts] = [&self.failures, &self.doubts]
            .map(|groups| groups.iter().map(|it| it.group.clone()).collect());
        Sweep {
            title: self.scope.clone(),
            state: Some(State::Finished(self.validity).name().to_owned()),
            verdict: self.verdict.clone(),
            tried: self.coverage.clone(),
            not_judged: self.not_judged.clone(),
            ignored: self.ignored.clone(),
            groups,
            doubts,
            grids: self.grids.clone(),
            effects: self.effects.clone(),
            cases: self.cases.clone(),
            is_of_service: self.is_of_service,
            steps: self.stored.iter().filter_map(key_steps).collect(),
        }
    }

    /// Writes the page, if there is a directory for it, and returns its path for the user's shell.
    pub(crate) fn write_page(&self) -> Option<String> {
        // The playground can open only the pages of runs.
        if cfg!(target_family = "wasm") {
            return None;
        }

        let first_failure = self.failures.iter().find_map(|it| it.directory.as_ref());
        let mut stored = Vec::from_iter(self.stored.iter().map(|run| run.directory.clone()));
        stored.compact_sort_by_key(|directory| Some(directory) != first_failure);
        let store = self.store.as_deref().filter(|_| first_failure.is_none());
        let page = relations::link_sweep(self.outcome(), &stored, store).unwrap_or_else(|error| {
            output::note(&format!("warning: can't write the sweep's page: {error}"));
            None
        });
        Some(shell::path(&page?))
    }

    /// Writes the page, and publishes the verdict.
    pub(super) fn publish(&self, format: Format) -> Result<(), CliError> {
        self.publish_verdict(self.write_page(), format)
    }

    /// Prints the last screen and the document of a machine-readable format, and informs GitHub.
    pub(crate) fn publish_verdict(
        &self,
        page: Option<String>,
        format: Format,
    ) -> Result<(), CliError> {
        let name = format!("{}, {}", self.workload, self.scope);
        let outcome = self.outcome();
        let ending = Ending::new(&outcome, &self.stored, format.columns());
        let details =
            [ending.for_sharing(), self.details.clone(), self.strategies(), self.notes.clone()]
                .concat();
        let text = format!("{details}{}\n", self.verdict);
        github::annotate(&ending.annotations());
        github::publish_search(&name, self.validity, &self.verdict, &details);
        format.print_prose(&ending.for_terminal(page, self.accept.as_deref()))?;
        if format == Format::Junit {
            self.print_junit(&name, &text)?;
        }
        let [failures, doubts] = [&self.failures, &self.doubts]
            .map(|groups| Value::Vector(groups.iter().map(|it| it.value.clone()).collect()));
        let head = [("workload", self.workload.into()), self.tried.clone(), ("failures", failures)];
        let doubts = (!self.doubts.is_empty()).then_some(("doubts", doubts));
        let has_table = !self.effects.rows.is_empty();
        let effects = has_table.then(|| ("strategies", self.effects.to_value()));
        let entries = head.into_iter().chain(doubts).chain(effects).chain(self.of_test.clone());
        let has_cases = !(self.cases.tallies.is_empty() && self.cases.rows.is_empty());
        let entries = entries.chain(self.cases.to_entries().into_iter().filter(|_| has_cases));
        Ok(format
            .print_map(&Value::record(entries.chain([("valid?", self.validity.to_value())])))?)
    }
}

impl GroupSummary {
    fn new(kinds: &[String], sentence: &str, seeds: &[u64]) -> Self {
        let value = Value::record([
            ("kinds", Value::Vector(kinds.iter().map(Value::string).collect())),
            ("sentence", sentence.into()),
            ("seeds", Value::Vector(seeds.iter().map(|&seed| seed.into()).collect())),
        ]);
        let group = Group {
            kinds: kinds.to_vec(),
            sentence: sentence.to_owned(),
            count: seeds.len() as u64,
            seeds: seeds.iter().copied().take(MAX_SEEDS).collect(),
            run: None,
            details: Vec::new(),
            is_in_rows: false,
            blocks_verdict: false,
        };
        Self { value, group, directory: None }
    }

    fn of_seeds(kinds: &[String], group: &sweep::Group, report: &Report) -> Self {
        let mut summary = Self::new(kinds, &group.sentence, &group.seeds);
        summary.group.is_in_rows = is_in_rows(report, group);
        summary
    }

    fn link(&mut self, execution::Report { directory, .. }: &execution::Report) {
        self.group.run = relations::name(directory);
        self.directory = Some(directory.clone());
        self.value.insert("directory", Value::string(directory.to_string_lossy()));
    }
}

/// The name of a stored run, and the steps that the sweep's page lists for it.
fn key_steps(run: &execution::Report) -> Option<(String, Vec<Step>)> {
    let steps = run.conclusion.trail.as_ref()?.key_steps(MAX_STEPS);
    Some((relations::name(&run.directory)?, steps.into_iter().cloned().collect()))
}

fn describe_stored(name: &str, run: &execution::Report) -> String {
    format!("Stored {name}: {}\n", shell::path(&run.directory))
}

/// Gives a stored run to the rows whose example it is, and returns the number of the first.
fn link_rows(rows: &mut [CaseRow], seed: u64, directory: &Path) -> Option<usize> {
    rows.iter_mut()
        .filter(|it| it.seeds[0] == seed)
        .for_each(|it| it.run = relations::name(directory));
    rows.iter().position(|row| row.seeds[0] == seed).map(|index| index + 1)
}

/// An interrupted run is not offered, because it may be incomplete.
fn store_unless_interrupted(
    store: impl FnOnce() -> Result<execution::Report, CliError>,
) -> Result<Option<execution::Report>, CliError> {
    let is_interrupted = || signals::cancel().signal().is_some();
    let _bar = Bar::new("sweep", None, "storing a run");
    Ok((!is_interrupted()).then(store).transpose()?.filter(|_| !is_interrupted()))
}
