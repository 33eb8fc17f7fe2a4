//! The end of a sweep: its stored runs, its verdict, and how to continue.

use glomers_workbench::executor::ExecuteError;
use glomers_workbench::internal::Roster;
use glomers_workbench::plan::Plan;
use glomers_workbench::search::sweep::Results;

use super::SweepArguments;
use super::examples::Example;
use super::run::{Swept, Test};
use super::summary::Summary;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::store::sweep_file::shard::Shard;

const NONDETERMINISTIC: &str = "The runs don't repeat: two runs with the same seed differed, so a \
    failure may not replay. `glomers test --virtual --check-determinism` shows where they \
    differ.\n\n";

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
        let (seeds, skipped) = match expiry.is_some() || self.is_endless() {
            // An interrupted seed keeps the sweep from being valid.
            true => {
                (self.seeds.start..rest.start, u64::from(executor.check().is_err()).max(shortfall))
            }
            false => (self.seeds.clone(), shard.count_in(&missing)),
        };
        let notes = acceptance.apply_to(&mut results);
        let report = results.report().with_skipped(skipped);
        let reused = report.results().len() - done as usize;
        let mut summary = Summary::of_sweep(
            &plan.workload,
            &seeds,
            &report,
            campaign.roster(),
            reused,
            self.verbose,
        );
        if test.is_nondeterministic {
            summary.details.insert_str(0, NONDETERMINISTIC);
        }
        summary.notes.extend(self.seed.is_none().then_some(notes));
        summary.add_suspects(&report, Some(&settings.argv));
        let grids = campaign.grids();
        summary.store = (self.out.is_none() && !grids.is_empty()).then(|| settings.store.clone());
        summary.add_seeds(&report, grids, Some(&settings.argv));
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
            Some(file) => summary.offer_rows(file.path.clone(), seeds, &settings.store),
            None => {}
        }
        if let Some(expiry) = expiry.filter(|_| !rest.is_empty()) {
            let reason = expiry.shortfall(shortfall).filter(|_| report.groups().is_empty());
            self.format.print_prose(&reason.unwrap_or_default())?;
            let advice = expiry.continuation(&settings.argv, &rest, self.out.is_some());
            self.format.print_prose(&(expiry.describe(rest.start) + &advice))?;
        }
        if executor.check().is_err() {
            output::note("The sweep was interrupted.");
        }
        summary.publish(self.format)?;
        executor.check()?;
        Ok(ExitStatus::of(summary.validity))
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
            let report = Results::default().report().with_skipped(skipped);
            Summary::of_sweep(
                &plan.workload,
                &self.seeds,
                &report,
                Roster::default(),
                0,
                self.verbose,
            )
            .publish(self.format)?;
        }
        Err(ExecuteError::Canceled.into())
    }
}
