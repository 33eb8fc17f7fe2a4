//! The steps of a challenge as runs in real time, which execute [together](super::together).
//!
//! A test that has missed a target while the CPUs were crowded is repeated alone. A run of the
//! search that lacks values while its nodes still exchange messages is repeated with a long
//! recovery, since a correct node may be slow.

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use glomers_protocol::text::escape;
use glomers_run::CheckedPlan;
use glomers_run::cancel::Cancel;
use glomers_world::ClockKind;

use super::step::Step;
use super::together::Run;
use crate::cli::commands::test;
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::execution::seeds::{self, UnstoredRun};
use crate::execution::{Hooks, Report, Request};

/// A moment of crowded CPUs can spoil a latency. It takes this many measurements to change a count.
const CROWDED_FOR_COUNTS: u32 = 10;

/// A step in real time.
pub(super) struct RealTimeRun {
    pub(super) step: Step,
    pub(super) plan: CheckedPlan,
    pub(super) settings: Settings,
    pub(super) is_required: bool,
    pub(super) display: Display,
}

/// What a run shows while it is in progress.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Display {
    pub(super) progress: bool,
    pub(super) operations: bool,
    pub(super) stderr: bool,
}

pub(super) enum Outcome {
    /// An official test is always stored.
    Stored(Box<Report>),
    Unstored(Box<UnstoredRun>),
}

impl RealTimeRun {
    pub(super) fn request<'a>(&'a self, plan: &'a CheckedPlan) -> Request<'a> {
        Request {
            clock: ClockKind::Real,
            show_operations: self.display.operations,
            log_stderr: self.display.stderr,
            ..self.settings.request(plan)
        }
    }
}

impl Run for RealTimeRun {
    type Outcome = Result<Outcome, CliError>;

    fn is_required(&self) -> bool {
        self.is_required
    }

    fn has_targets(&self) -> bool {
        !self.plan.expectations.is_empty()
    }

    fn execute(&self, cancel: &Cancel, is_suspect: &AtomicBool) -> Self::Outcome {
        if matches!(self.step, Step::Official(_)) {
            let hooks = Hooks { cancel: Some(cancel), ..Hooks::default() };
            let request = self.request(&self.plan);
            let report = test::run_on_terminal(&request, !self.display.progress, hooks)?;
            return Ok(Outcome::Stored(Box::new(report)));
        }

        let on_control = |failure: &str, recovery: Duration| {
            is_suspect.store(true, Ordering::Relaxed);
            if self.display.progress {
                output::note(&format!(
                    "A run of the search has a suspect result: {}\nThe nodes were still busy, \
                     so it is repeated with {} s to recover.",
                    escape(failure.lines().next().unwrap_or_default()),
                    recovery.as_secs()
                ));
            }
        };
        let executor = self.settings.executor(None).until(cancel);
        let run =
            seeds::real_time::run(&executor, &self.settings.program, &self.plan, &on_control)?;
        Ok(Outcome::Unstored(Box::new(run)))
    }

    fn is_disturbed(&self, outcome: &Self::Outcome, crowded: u32) -> bool {
        let Ok(Outcome::Stored(report)) = outcome else { return false };
        let mut missed = report.conclusion.expectations.iter().filter(|it| !it.is_met).peekable();
        if missed.peek().is_none() {
            return false;
        }
        let misses_count = missed.any(|target| target.expectation.starts_with("net."));
        crowded >= if misses_count { CROWDED_FOR_COUNTS } else { 1 }
    }

    fn discard(&self, outcome: Self::Outcome) {
        if let Ok(Outcome::Stored(report)) = outcome {
            // If that fails, the store only has one more run.
            let _ = fs::remove_dir_all(&report.directory);
        }
    }
}
