//! Runs the seeds of a prepared sweep, and reports on them.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::Duration;

use glomers_protocol::text::escape;
use glomers_workbench::executor::ExecuteError;
use glomers_workbench::internal::{Acceptance, Campaign, Roster};
use glomers_workbench::plan::Plan;
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::search::sweep::{Results, SeedResult, Verdict};
use glomers_workbench::verdict::Failure;

use super::budget::{self, Budget};
use super::examples::{Example, Examples};
use super::summary::Summary;
use super::{SweepArguments, is_interrupted, replay_commands, total};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::cli::terminal::search::SearchProgress;
use crate::execution::seeds;
use crate::store::sweep_file::{Header, SweepFile, TestIdentity};
use crate::text::shell;

/// A sweep gives up on a cluster that does not start in this many seeds. Each may take seconds.
const MAX_FAILED_STARTS: u32 = 3;

/// What all seeds of a sweep share.
pub(super) struct Test {
    pub(super) plan: CheckedPlan,
    pub(super) campaign: Campaign,
    pub(super) settings: Settings,
    /// The accepted failures, which `plan` does not have.
    pub(super) acceptance: Acceptance,
    /// For the file of `--out`.
    pub(super) identity: Option<TestIdentity>,
}

/// The seeds that have run.
pub(super) struct Swept {
    results: Results,
    /// How many of the results are new, and not from the file of `--out`.
    done: u64,
    examples: Examples,
    is_out_of_time: bool,
}

impl SweepArguments {
    fn open_file(&self, test: &Test) -> Result<(Option<SweepFile>, Results), CliError> {
        let (Some(path), Some(identity)) = (&self.out, &test.identity) else {
            return Ok((None, Results::default()));
        };
        let Settings { program, argv, .. } = &test.settings;
        // `merge` requires a result for each seed of the header.
        let required = test.campaign.first_pass().max(self.seeds.start);
        let seeds = self.seeds.start..if self.is_endless() { required } else { self.seeds.end };
        let mut header = Header::new(identity, &test.campaign, &seeds, argv);
        let here = std::env::current_dir().unwrap_or_default();
        let cluster = test.plan.cluster.as_ref();
        header.cluster = cluster.map(|it| it.path.strip_prefix(here).unwrap_or(&it.path).into());
        let (file, results) = SweepFile::open(path, header, program)?;
        Ok((Some(file), results))
    }

    pub(super) fn run_seeds(&self, test: &Test, budget: Option<Budget>) -> Result<Swept, CliError> {
        let Test { plan, campaign, settings, acceptance, .. } = test;
        let (mut file, mut results) = self.open_file(test)?;
        let seeds = results.missing(self.seeds_of_shard()?);
        let seed_count = budget.is_none().then(|| total(&seeds));
        let mut progress = SearchProgress::new(&plan.workload, "seed", seed_count, self.quiet);
        let (mut done, mut invalid, mut is_out_of_time) = (0, 0, false);
        let (mut written, mut reported) = (Ok(()), BTreeSet::new());
        // Counts the seeds of a cluster until one of them reaches its first operation.
        let mut failed_starts = plan.host_kind().has_servers().then_some(0);
        let mut see = |mut unfiltered: SeedResult| {
            let result = acceptance.filter(&unfiltered);
            let (is_invalid, left) =
                (result.validity == Verdict::Invalid, budget.map(Budget::left));
            (done, invalid) = (done + 1, invalid + u64::from(is_invalid));
            progress.show_with(done, invalid, left);
            if is_invalid
                && !self.quiet
                && reported.insert(result.failure.as_ref().map(Failure::identity))
            {
                output::note(&format!("seed {}: {}", result.seed, escape(&result.sentence)));
            }
            results.add(&mut unfiltered);
            written = file.as_mut().map_or(Ok(()), |file| file.add(&unfiltered));
            failed_starts = failed_starts.filter(|_| result.operations == 0).map(|it| it + 1);
            is_out_of_time = left == Some(Duration::ZERO);
            let is_over = written.is_err()
                || is_out_of_time
                || (is_invalid && self.stop_at_first)
                || failed_starts == Some(MAX_FAILED_STARTS);
            if is_over { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let (executor, seeds) = (settings.executor(self.jobs), seeds.into_iter().flatten());
        let (mut examples, is_only_seed) = (Examples::default(), self.seed.is_some());
        let swept = if self.out.is_none() {
            let is_wanted = |result: &SeedResult| {
                is_only_seed || Examples::is_notable(&acceptance.filter(result))
            };
            seeds::sweep(&executor, &settings.program, campaign, seeds, is_wanted, |result, run| {
                if let Some(run) = run {
                    let filtered = acceptance.filter(&result);
                    examples.add(
                        &filtered,
                        Example { run, has_accepted_case: filtered.cases != result.cases },
                    );
                }
                see(result)
            })
        } else {
            campaign.run(&executor, seeds, see)
        };
        drop(progress);
        written?;
        is_interrupted(swept)?;
        if failed_starts == Some(MAX_FAILED_STARTS) {
            output::note(&format!(
                "The sweep stopped, because its first {MAX_FAILED_STARTS} seeds ran no operation. \
                 To see the servers' logs, run `{}` with the same cluster.",
                shell::own("test")
            ));
        }
        Ok(Swept { results, done, examples, is_out_of_time })
    }

    /// Stores the examples, and prints the report.
    pub(super) fn report(&self, test: &Test, swept: Swept) -> Result<ExitStatus, CliError> {
        let Test { plan, campaign, settings, acceptance, .. } = test;
        let Swept { mut results, done, examples, is_out_of_time } = swept;
        let (executor, missing) =
            (settings.executor(self.jobs), results.missing(self.seeds_of_shard()?));
        let rest = missing.first().map_or(self.seeds.end, |it| it.start)..self.seeds.end;
        let required = campaign.first_pass();
        let shortfall =
            missing.iter().map(|it| it.end.min(required).saturating_sub(it.start)).sum();
        let (seeds, skipped) = match is_out_of_time || self.is_endless() {
            // An interrupted seed keeps the sweep from being valid.
            true => {
                (self.seeds.start..rest.start, u64::from(executor.check().is_err()).max(shortfall))
            }
            false => (self.seeds.clone(), total(&missing)),
        };
        let notes = acceptance.apply_to(&mut results);
        let report = results.report().with_skipped(skipped);
        let reused = report.results().len() - done as usize;
        let mut summary =
            Summary::of_sweep(&plan.workload, &seeds, &report, campaign.roster(), reused);
        summary.details.extend(self.seed.is_none().then_some(notes));
        if self.out.is_none() {
            let grids = campaign.grids();
            summary.store = (!grids.is_empty()).then(|| settings.store.clone());
            summary.add_page(&report, grids, Some(&settings.argv));
        }
        summary.print_details(self.format)?;
        summary.store_runs(examples.by_seed(), |it| it.store(settings, acceptance), self.format)?;
        match &plan.cluster {
            Some(_) if self.shard.is_some() => summary.withhold_rows(&settings.store),
            Some(file) => summary.offer_rows(file.path.clone(), seeds, &settings.store),
            None => {}
        }
        // These sweeps have not stored all their failures.
        if self.out.is_some() || executor.check().is_err() {
            self.format.print_prose(&replay_commands(&report, &settings.argv))?;
        }
        if is_out_of_time && !rest.is_empty() {
            let reason = budget::shortfall(shortfall).filter(|_| report.groups().is_empty());
            self.format.print_prose(&reason.unwrap_or_default())?;
            let advice = budget::continuation(&settings.argv, &rest, self.out.is_some());
            self.format.print_prose(&advice)?;
        }
        if executor.check().is_err() {
            output::note("The sweep was interrupted.");
        }
        summary.publish(self.format)?;
        executor.check()?;
        Ok(ExitStatus::of(summary.validity))
    }

    /// Ends a sweep whose probe was interrupted.
    pub(super) fn report_no_seeds(&self, plan: &Plan) -> Result<ExitStatus, CliError> {
        output::note("The sweep was interrupted.");
        if !self.is_endless() {
            let report = Results::default().report().with_skipped(total(&[self.seeds_of_shard()?]));
            Summary::of_sweep(&plan.workload, &self.seeds, &report, Roster::default(), 0)
                .publish(self.format)?;
        }
        Err(ExecuteError::Canceled.into())
    }
}
