//! Runs the candidates of a draft without faults, and keeps those that pass and reach a database.

use std::num::NonZero;
use std::path::Path;

use glomers_check::Mode;
use glomers_protocol::text::{count, list};
use glomers_workbench::internal::{
    CONTAINER_ADVICE, Rehearsal, RehearsalEnd, rehearse, share_images,
};
use glomers_workbench::plan::ClusterFile;
use glomers_workbench::run::CheckedPlan;

use super::{MAX_LISTED, note};
use crate::cli::args::Sources;
use crate::cli::args::plan::default_for_cluster;
use crate::cli::cluster;
use crate::cli::error::CliError;
use crate::execution::virtual_run;
use crate::project::init::Draft;

/// A sweep executes a case many times for each of its requests, so this many are enough to start.
const ENOUGH_CASES: usize = 15;
const MAX_CANDIDATES: usize = 12;
/// If this many fail before any passes, the cause is not in the candidates.
const MAX_FAILURES: usize = 3;
/// Once a candidate has passed, only this many more are tried.
const MAX_FURTHER: usize = 4;

/// What the selected tests do.
pub(super) struct Selection {
    pub(super) cases: usize,
    pub(super) has_commits: bool,
}

/// Why no test was selected.
pub(super) enum Failure {
    /// A command such as `build` or `migrate` has failed.
    Preparation(CliError),
    Run(Box<CheckedPlan>),
}

pub(super) struct Selector<'a> {
    path: &'a Path,
    sources: &'a Sources,
    /// An earlier file with the draft's current stores and migration.
    prepared: Option<ClusterFile>,
    has_warned: bool,
}

/// The result of one try of a draft.
enum Attempt {
    NotBuilt(CliError),
    NotPrepared(CliError),
    Ran(Box<Rehearsal>),
}

impl<'a> Selector<'a> {
    pub(super) fn new(path: &'a Path, sources: &'a Sources) -> Self {
        Self { path, sources, prepared: None, has_warned: false }
    }

    /// Sets the tests of a draft. After a failure, they are those of that failure.
    ///
    /// # Errors
    /// If a program is missing, or a signal has arrived. The draft is then of no use.
    pub(super) fn select(
        &mut self,
        draft: &mut Draft,
    ) -> Result<Result<Selection, Failure>, CliError> {
        let mut further = 0;
        let mut passed: Vec<(String, Box<Rehearsal>)> = Vec::new();
        let mut failed = Vec::new();
        let mut isolated = Vec::new();

        for name in draft.candidates.clone().into_iter().take(MAX_CANDIDATES) {
            draft.tests = vec![name.clone()];
            further += usize::from(!passed.is_empty());
            let attempt = if passed.is_empty() {
                self.try_with_repairs(draft)?
            } else {
                self.attempt(draft)?
            };
            note(&format!("{name}: {}", attempt.describe()));
            match attempt {
                Attempt::NotPrepared(error) => return Ok(Err(Failure::Preparation(error))),
                Attempt::NotBuilt(error) => failed.push((name, Failure::Preparation(error))),
                Attempt::Ran(run) => match run.end {
                    RehearsalEnd::Passes | RehearsalEnd::PassesOnce => passed.push((name, run)),
                    RehearsalEnd::Isolated => {
                        isolated.push((name, Failure::Run(Box::new(run.plan))));
                    }
                    RehearsalEnd::Fails => failed.push((name, Failure::Run(Box::new(run.plan)))),
                },
            }

            let committing = passed.iter().filter(|(_, run)| run.has_commits);
            let is_done = match passed.is_empty() {
                // Without Docker, a test may skip itself or fall back to an embedded database.
                true if draft.container_advice.is_some() => {
                    failed.len() + isolated.len() == MAX_FAILURES
                }
                true => failed.len() == MAX_FAILURES,
                false => {
                    committing.map(|(_, run)| run.cases).sum::<usize>() >= ENOUGH_CASES
                        || further == MAX_FURTHER
                }
            };
            if is_done {
                break;
            }
        }

        let untried = draft.candidates.len() - passed.len() - failed.len() - isolated.len();
        if passed.is_empty() {
            let first = failed.into_iter().chain(isolated).next();
            let (name, failure) = first.expect("a draft has a candidate");
            draft.tests = vec![name];
            return Ok(Err(failure));
        }
        omit(draft, failed.into_iter().map(|(name, _)| name), "they fail without faults");
        omit(draft, isolated.into_iter().map(|(name, _)| name), "they reach no database");
        if untried > 0 {
            draft.omissions.push("all other tests: they were not tried".to_owned());
        }
        self.combine(draft, passed).map(Ok)
    }

    /// Selects the candidates that commit, as far as they also pass together.
    fn combine(
        &mut self,
        draft: &mut Draft,
        mut passed: Vec<(String, Box<Rehearsal>)>,
    ) -> Result<Selection, CliError> {
        if passed.iter().any(|(_, run)| run.has_commits) {
            let others = passed.extract_if(.., |(_, run)| !run.has_commits);
            omit(draft, others.map(|(name, _)| name), "they commit nothing");
        }
        draft.tests = passed.iter().map(|(name, _)| name.clone()).collect();

        let (_, mut run) = passed.swap_remove(0);
        if draft.tests.len() > 1 {
            match self.attempt(draft)? {
                Attempt::Ran(together) if together.end.has_passed() => run = together,
                _ => {
                    let others = draft.tests.split_off(1);
                    omit(draft, others.into_iter(), "they fail together with the selected ones");
                }
            }
        }
        draft.repeats = run.end == RehearsalEnd::Passes;
        Ok(Selection { cases: run.cases, has_commits: run.has_commits })
    }

    /// Adds what the databases report as missing, until the tests pass or nothing is left to add.
    fn try_with_repairs(&mut self, draft: &mut Draft) -> Result<Attempt, CliError> {
        loop {
            let attempt = self.attempt(draft)?;
            let change = match &attempt {
                Attempt::Ran(run) if run.end == RehearsalEnd::Fails => draft.repair(&run.report),
                Attempt::NotPrepared(error) => {
                    draft.repair(&error.to_string()).or_else(|| draft.replace_migration())
                }
                Attempt::Ran(_) | Attempt::NotBuilt(_) => None,
            };
            let Some(change) = change else { return Ok(attempt) };
            note(&format!("Trying again with {change}"));
            self.prepared = None;
        }
    }

    fn attempt(&mut self, draft: &Draft) -> Result<Attempt, CliError> {
        let is_quiet = std::mem::replace(&mut self.has_warned, true);
        let mut file = cluster::of_text(self.path, draft.to_string(), &[], is_quiet)?;
        let plan = default_for_cluster(&file, self.sources)?;

        if let Err(error) = cluster::build(&file, true) {
            return own_error(error).map(Attempt::NotBuilt);
        }
        match &self.prepared {
            Some(prepared) => share_images(prepared, &mut file),
            None => match cluster::create_images(file, &plan, true) {
                Ok(prepared) => file = self.prepared.insert(prepared).clone(),
                Err(error) => return own_error(error).map(Attempt::NotPrepared),
            },
        }

        let program = cluster::as_program(&file);
        let executor = virtual_run::executor(&program, Mode::Strict, NonZero::new(1));
        let plan = plan.with_cluster(file)?;
        Ok(Attempt::Ran(Box::new(rehearse(&plan, &executor)?)))
    }
}

impl Attempt {
    fn describe(&self) -> String {
        let run = match self {
            Self::NotBuilt(_) => return "the build fails".to_owned(),
            Self::NotPrepared(_) => return "the databases can't be prepared".to_owned(),
            Self::Ran(run) => run,
        };
        match run.end {
            RehearsalEnd::Fails if run.report.contains(CONTAINER_ADVICE) => {
                "fails to start a container".to_owned()
            }
            RehearsalEnd::Fails => "fails".to_owned(),
            RehearsalEnd::Isolated => "reaches no database".to_owned(),
            _ if run.has_commits => count(run.cases as u64, "case"),
            _ => format!("{}, without a commit", count(run.cases as u64, "case")),
        }
    }
}

/// Tells an error of the project's commands from an interruption or an error of the machine.
fn own_error(error: CliError) -> Result<CliError, CliError> {
    if matches!(error, CliError::Arguments(_)) { Ok(error) } else { Err(error) }
}

fn omit(draft: &mut Draft, names: impl Iterator<Item = String>, reason: &str) {
    let names = Vec::from_iter(names);
    if !names.is_empty() {
        draft
            .omissions
            .push(format!("the tests in {}: {reason}", list(names.into_iter(), MAX_LISTED)));
    }
}
