//! Stores the examples of a search, and links its findings to their runs.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use glomers_check::{CompactSort, Validity};
use glomers_platform::{shell, signals};
use glomers_report::relations;
use glomers_search::sweep::{Finding, Group};

use super::Summary;
use crate::cli::commands::sweep::examples::{Example, Examples};
use crate::cli::error::CliError;
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::verdict::Format;
use crate::execution::Report;

/// How many steps of a run the page lists.
const MAX_STEPS: usize = 10;

impl Summary<'_> {
    /// Gives each row the best of its runs that were stored when they were found.
    pub(in crate::cli::commands::sweep) fn link_stored_runs(&mut self, examples: &Examples) {
        let name = |seed: &u64| relations::name(examples.directory(*seed)?);
        for finding in self.sweep.findings.iter_mut() {
            if let Finding::Row { row, .. } = finding {
                row.run = row.seeds.iter().find_map(name);
            }
        }
    }

    /// Stores the runs of these seeds, and prints where they are.
    pub(in crate::cli::commands::sweep) fn store_runs(
        &mut self,
        runs: BTreeMap<u64, Example>,
        store: impl Fn(Example) -> Result<Report, CliError>,
        format: Format,
    ) -> Result<(), CliError> {
        // A row's example is its first seed, which need not be the shortest of its group.
        for finding in self.sweep.findings.iter_mut() {
            if let Finding::Failure { group, .. } | Finding::Doubt { group, .. } = finding
                && let Some(seed) = group.listed().into_iter().find(|seed| runs.contains_key(seed))
            {
                group.example = seed;
            }
        }

        // The store's latest run is then a failure, or else the first row.
        let mut runs = Vec::from_iter(runs);
        runs.compact_sort_by_key(|(seed, _)| {
            let failure = self.findings().failures().position(|(_, group)| group.example == *seed);
            (failure, self.first_row_of(*seed).map(Reverse))
        });
        for (seed, run) in runs {
            let stored = match run.is_stored() {
                true => Some(store(run)?),
                false => store_unless_interrupted(|| store(run))?,
            };
            let Some(run) = stored else { continue };
            for finding in self.sweep.findings.iter_mut().filter(|it| it.example() == seed) {
                *finding.run_mut() = relations::name(&run.directory);
            }
            self.add_run(run);
        }

        // The account of a finding names its run, and the page has all others.
        let is_only_valid_run = self.validity() == Validity::Valid && self.stored.len() == 1;
        let text = self.describe_runs();
        if !text.is_empty() && (self.shows_seeds() || is_only_valid_run) {
            format.print_prose(&(text + "\n"))?;
        }
        Ok(())
    }

    /// Stores the first order of the failure with this index, by calling `store`.
    pub(in crate::cli::commands::sweep) fn store_order(
        &mut self,
        index: usize,
        format: Format,
        store: impl FnOnce() -> Result<Report, CliError>,
    ) -> Result<(), CliError> {
        let Some(run) = store_unless_interrupted(store)? else { return Ok(()) };
        format.print_prose(&(describe_run("the first failed order", &run.directory) + "\n"))?;
        if let Some(failure) = self.sweep.findings.iter_mut().nth(index) {
            *failure.run_mut() = relations::name(&run.directory);
        }
        self.add_run(run);
        Ok(())
    }

    /// Where the example of a group is stored, if it is.
    pub(super) fn directory(&self, group: &Group) -> Option<&Path> {
        let name = group.run.as_ref()?;
        self.stored.iter().map(|run| run.directory.as_path()).find(|path| path.ends_with(name))
    }

    fn add_run(&mut self, run: Report) {
        if let (Some(name), Some(trail)) = (relations::name(&run.directory), &run.conclusion.trail)
        {
            let steps = trail.key_steps(MAX_STEPS).into_iter().cloned();
            self.sweep.steps.insert(name, steps.collect());
        }
        self.stored.push(run);
    }

    /// The number of the first row whose example is this seed.
    fn first_row_of(&self, seed: u64) -> Option<usize> {
        self.findings().rows().find(|(_, row)| row.seeds[0] == seed).map(|(number, _)| number)
    }

    /// A line for each stored run of the most serious kind of finding. The page has the others.
    fn describe_runs(&self) -> String {
        let findings = self.findings();
        if findings.has_failures() {
            let line = |group: &Group| {
                Some(describe_run(&format!("seed {}", group.example), self.directory(group)?))
            };
            return findings.failures().filter_map(|(_, group)| line(group)).collect();
        }

        let mut runs = Vec::from_iter(&self.stored);
        runs.retain(|run| !findings.has_rows() || self.first_row_of(run.seed).is_some());
        runs.compact_sort_by_key(|run| (self.first_row_of(run.seed), run.seed));
        let line = |Report { seed, directory, .. }: &Report| {
            let finding = findings.iter().find(|finding| finding.example() == *seed);
            let kind = finding.map_or_else(|| "valid".to_owned(), Finding::label);
            let name = if self.shows_seeds() { format!("seed {seed}") } else { "a run".to_owned() };
            describe_run(&format!("{name} ({kind})"), directory)
        };
        runs.into_iter().map(line).collect()
    }
}

fn describe_run(name: &str, directory: &Path) -> String {
    format!("Stored {name}: {}\n", shell::path(directory))
}

/// An interrupted run is not offered, because it may be incomplete.
fn store_unless_interrupted(
    store: impl FnOnce() -> Result<Report, CliError>,
) -> Result<Option<Report>, CliError> {
    let is_interrupted = || signals::cancel().signal().is_some();
    let _bar = Bar::new("sweep", None, "storing a run");
    Ok((!is_interrupted()).then(store).transpose()?.filter(|_| !is_interrupted()))
}
