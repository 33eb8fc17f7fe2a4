//! One sweep of a challenge's search: its seeds, and the report on one that fails.

use std::io;
use std::num::NonZero;
use std::sync::OnceLock;

use glomers_run::CheckedPlan;
use glomers_search::executor::{ExecuteError, Executor};
use glomers_search::service::baseline::ProbeError;
use glomers_search::sweep::campaign::Campaign;
use glomers_search::sweep::limits::Limits;
use glomers_search::sweep::probe::{Subject, probe};
use glomers_workloads::challenges::Sweep;
use glomers_world::HAS_SUPERVISOR;

use super::budget::Budget;
use super::conditions::Replays;
use super::isolate::isolate_fault;
use super::step::{Failed, Step, Stop};
use crate::cli::args::limits;
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::{output, verdict};
use crate::execution::seeds::UnstoredRun;

/// A sweep of a search, with the options of this command.
pub(super) struct Stage {
    pub(super) index: usize,
    pub(super) sweep: &'static Sweep,
    pub(super) plan: CheckedPlan,
    /// Its `argv` is the equivalent `glomers sweep` command.
    pub(super) settings: Settings,
    pub(super) jobs: Option<NonZero<usize>>,
    pub(super) is_quiet: bool,
    /// The result of its probe, which runs at most once.
    pub(super) subject: OnceLock<Subject>,
}

impl Stage {
    pub(super) fn seed_count(&self) -> u64 {
        self.sweep.seeds.end - self.sweep.seeds.start
    }

    pub(super) fn executor(&self) -> Executor<'_> {
        self.settings.executor(self.jobs)
    }

    pub(super) fn probe(&self) -> Result<&Subject, ExecuteError> {
        if let Some(subject) = self.subject.get() {
            return Ok(subject);
        }
        let subject = match probe(&self.plan, &self.limits(), &self.settings.executor(None)) {
            Ok(subject) => subject,
            Err(ProbeError::FailsWithoutFaults(_) | ProbeError::State(_)) => Subject::default(),
            Err(ProbeError::Execute(error)) => return Err(error),
        };
        Ok(self.subject.get_or_init(|| subject))
    }

    /// The seeds that `glomers sweep` runs with the same options.
    pub(super) fn campaign(
        &self,
        subject: Subject,
        max_work: Option<u64>,
    ) -> Result<Campaign, CliError> {
        let limits = Limits { max_work, ..self.limits() };
        Campaign::new(self.plan.clone().into_plan(), limits, subject).map_err(CliError::Arguments)
    }

    /// Stores a seed that has failed under virtual time. Within the budget, also shrinks it, and
    /// tests which conditions it needs.
    pub(super) fn explain(&self, run: UnstoredRun, budget: &mut Budget) -> Stop {
        let step = Step::Seed { stage: self.index, seed: run.seed };
        let plan = run.plan().clone();
        let mut failed = match self.settings.store_seed(run) {
            Ok(report) => Failed::new(step, report),
            Err(error) => return Stop::Error(error),
        };

        // In the playground, each further run would take seconds.
        if HAS_SUPERVISOR
            && let Err(error) = self.examine(&mut failed, plan, budget)
            // A signal ends the examination, but the failure is proven already.
            && self.executor().check().is_ok()
        {
            return Stop::Error(error);
        }
        failed.into()
    }

    fn examine(
        &self,
        failed: &mut Failed,
        mut plan: CheckedPlan,
        budget: &mut Budget,
    ) -> Result<(), CliError> {
        let kind = self.sweep.kind;
        let executor = self.executor();
        if kind.has_many_faults() {
            if !self.is_quiet {
                let headline = verdict::headline(&failed.report, verdict::columns(&io::stderr()));
                output::note(&format!(
                    "{headline}Shrinking this run. Press Ctrl-C to see its report now.\n"
                ));
            }
            if let Some(smaller) =
                isolate_fault(&mut failed.report, &self.settings, &executor, budget)?
            {
                (failed.report, plan) = smaller;
            }
        }

        let replays = Replays { plan: &plan, executor: &executor, budget };
        failed.conditions = replays.needed_conditions(kind, &failed.report)?;
        Ok(())
    }

    fn limits(&self) -> Limits {
        let is_set = |name: &str| self.sweep.options.contains(&format!("--{name} "));
        Limits { is_official: true, ..limits::of_options(&is_set) }
    }
}
