//! The end of a sweep: its stored runs, its verdict, and how to continue.

use glomers_plan::Plan;
use glomers_search::executor::ExecuteError;
use glomers_search::sweep::Report;
use glomers_search::sweep::effects::Roster;
use glomers_store::sweep_file::shard::Shard;

use super::SweepArguments;
use super::examples::Example;
use super::run::{Swept, Test};
use super::summary::{Seeds, Summary};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;

impl SweepArguments {
    /// Stores the examples, and prints the report.
    pub(super) fn report(&self, test: &Test, swept: Swept) -> Result<ExitStatus, CliError> {
        let Test { plan, campaign, settings, acceptance, shard, .. } = test;
        let Swept { mut results, done, examples, expiry, store_error } = swept;
        let (executor, missing) =
            (settings.executor(self.jobs), results.missing(self.seeds.clone()));
        let rest = shard.seeds_in(&missing).next().unwrap_or(self.seeds.end)..self.seeds.end;
        let first_pass = self.seeds.start..campaign.first_pass().min(self.seeds.end);
        let shortfall = shard.count_in(&results.missing(first_pass));
        let (range, skipped) = match expiry.is_some() || self.is_endless() {
            // An interrupted seed keeps the sweep from being valid.
            true => {
                (self.seeds.start..rest.start, u64::from(executor.check().is_err()).max(shortfall))
            }
            false => (self.seeds.clone(), shard.count_in(&missing)),
        };

        let notes = acceptance.apply_to(&mut results);
        let report = results.report().with_skipped(skipped);
        let seeds = Seeds {
            range: range.clone(),
            reused: report.results().len() - done as usize,
            report,
            argv: Some(&settings.argv),
            acceptance_notes: self.seed.is_none().then_some(notes),
            is_nondeterministic: test.is_nondeterministic,
            is_verbose: self.verbose,
        };
        let grids = campaign.grids();
        // A sweep with planned faults has a page even without a stored run.
        let page_store = (self.out.is_none() && !grids.is_empty()).then_some(&*settings.store);
        let mut summary = Summary::of_seeds(&plan.workload, seeds, campaign.roster(), grids);
        summary.print_details(self.format)?;

        let store = |example: Example| example.store(settings, acceptance);
        let stored = match (&self.out, store_error) {
            (None, Some(error)) => Err(error),
            (None, None) => examples
                .finish(&settings.store, |runs| summary.store_runs(runs, store, self.format)),
            (Some(_), _) => {
                summary.link_stored_runs(&examples);
                summary.store_runs(examples.into_stored(), store, self.format)
            }
        };
        if let Err(error) = stored {
            summary.print_rows(self.format)?;
            return Err(error);
        }

        match &plan.cluster {
            Some(_) if self.shard.is_some() => summary.withhold_rows(&settings.store),
            Some(file) => summary.offer_rows(file.path.clone(), range, &settings.store),
            None => {}
        }
        if let Some(expiry) = expiry.filter(|_| !rest.is_empty()) {
            let reason = expiry.shortfall(shortfall).filter(|_| !summary.findings().has_failures());
            self.format.print_prose(&reason.unwrap_or_default())?;
            let advice = expiry.continuation(&settings.argv, &rest, self.out.is_some());
            self.format.print_prose(&(expiry.describe(rest.start) + &advice))?;
        }
        if executor.check().is_err() {
            output::note("The sweep was interrupted.");
        }
        summary.publish(summary.write_page(page_store), self.format)?;
        executor.check()?;
        Ok(ExitStatus::of(summary.validity()))
    }

    /// Ends a sweep whose probe was interrupted.
    pub(super) fn report_no_seeds(
        &self,
        plan: &Plan,
        shard: Shard,
    ) -> Result<ExitStatus, CliError> {
        output::note("The sweep was interrupted.");
        if !self.is_endless() {
            let skipped = shard.count_in(std::slice::from_ref(&self.seeds));
            let report = Report::default().with_skipped(skipped);
            let seeds = Seeds { range: self.seeds.clone(), report, ..Seeds::default() };
            let summary = Summary::of_seeds(&plan.workload, seeds, Roster::default(), Vec::new());
            summary.publish(None, self.format)?;
        }
        Err(ExecuteError::Canceled.into())
    }
}
