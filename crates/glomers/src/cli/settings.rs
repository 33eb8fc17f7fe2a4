//! How a command executes and stores its runs, resolved from all sources of options.

use std::num::NonZero;
use std::path::PathBuf;
use std::sync::Once;

use clap::Args;
use glomers_check::Mode;
use glomers_platform::{clock, shell};
use glomers_run::CheckedPlan;
use glomers_search::executor::Executor;
use glomers_store::run_directory::manifest::NodeProgram;

use super::args::plan::PlanArguments;
use super::args::program::ProgramArguments;
use super::args::store::StoreArgument;
use super::args::{CacheArgument, ConfigArguments, ModeArgument, Sources};
use super::cluster;
use super::cluster::has_secrets;
use super::error::CliError;
use super::terminal::output;
use super::terminal::progress::Terminal;
use crate::execution::seeds::UnstoredRun;
use crate::execution::{self, Hooks, Report, Request, virtual_run};

/// The settings that all runs of a command share.
#[derive(Debug, Clone)]
pub(super) struct Settings {
    pub(super) program: NodeProgram,
    pub(super) mode: Mode,
    pub(super) store: PathBuf,
    /// The command line that reruns a stored run.
    pub(super) argv: Vec<String>,
}

impl Settings {
    /// A request to run `plan` under virtual time, with no output.
    pub(super) fn request<'a>(&'a self, plan: &'a CheckedPlan) -> Request<'a> {
        static NOTED: Once = Once::new();
        NOTED.call_once(|| {
            if has_secrets(plan) {
                output::note(
                    "note: a stored run needs the cluster file to replay, so its run.json and \
                     shrunk.txt have the credentials in `env`. Share its report.html instead.",
                );
            }
        });
        Request { mode: self.mode, ..Request::quiet(plan, &self.program, &self.store, &self.argv) }
    }

    /// Runs plans without storing them, `jobs` at a time (default: one per CPU), until a signal.
    pub(super) fn executor(&self, jobs: Option<NonZero<usize>>) -> Executor<'_> {
        virtual_run::executor(&self.program, self.mode, jobs)
    }

    /// Stores a seed of a sweep, with the command line that runs only that seed.
    pub(super) fn store_seed(&self, run: UnstoredRun) -> Result<Report, CliError> {
        let (plan, argv) = (run.plan().clone(), shell::with_seeds(&self.argv, run.seed));
        Ok(run.store(&Request { argv: &argv, ..self.request(&plan) })?)
    }

    /// Runs `plan` under virtual time, and stores the run.
    pub(super) fn record(&self, plan: &CheckedPlan) -> Result<Report, CliError> {
        Ok(execution::run(&self.request(plan), &mut Terminal::quiet(plan))?)
    }

    /// Like [`Self::record`], but with a `doubt`, a run that passes is unknown for that reason.
    pub(super) fn record_doubting(
        &self,
        plan: &CheckedPlan,
        doubt: Option<&str>,
    ) -> Result<Report, CliError> {
        let hooks = Hooks { doubt, ..Hooks::default() };
        Ok(execution::run_with(&self.request(plan), &mut Terminal::quiet(plan), hooks)?)
    }

    /// Like [`Self::record`], for a shrunk plan. Its report lists every fault.
    pub(super) fn record_shrunk(&self, plan: &CheckedPlan) -> Result<Report, CliError> {
        let request = Request { is_shrunk: true, ..self.request(plan) };
        Ok(execution::run(&request, &mut Terminal::quiet(plan))?)
    }
}

/// The options that describe a test, for `test` and `sweep`.
#[derive(Debug, Args)]
pub(super) struct TestDescription {
    #[command(flatten)]
    program: ProgramArguments,

    #[command(flatten)]
    plan: PlanArguments,

    #[command(flatten)]
    mode: ModeArgument,

    #[command(flatten)]
    _cache: CacheArgument,

    #[command(flatten)]
    store: StoreArgument,

    #[command(flatten)]
    _config: ConfigArguments,
}

impl TestDescription {
    /// Checks the options, and turns them into a plan with this seed and its settings.
    pub(super) fn resolve(
        &self,
        seed: u64,
        sources: &mut Sources,
    ) -> Result<(CheckedPlan, Settings), CliError> {
        let (program, file) = self.program.resolve()?;
        let mut plan = self.plan.resolve(seed, file.as_ref(), sources)?;
        if let Some(date) = plan.date.or_else(|| file.as_ref()?.date(clock::time_of_day().into())) {
            plan = plan.with_date(date);
            sources.pin_date(date);
        }
        if let Some(file) = file {
            // The plan is checked first, because preparing may take long.
            let prepared = cluster::prepare(file, &plan, sources.has("quiet"))?;
            plan = plan.with_cluster(prepared)?;
        }
        let (mode, store) = (self.mode.or(Mode::Strict), self.store.path.clone());
        Ok((plan, Settings { program, mode, store, argv: sources.to_argv() }))
    }
}
