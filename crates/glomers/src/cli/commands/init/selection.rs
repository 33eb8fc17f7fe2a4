//! Runs the candidates of the drafts without faults, and keeps those that pass and reach a
//! database.

use std::collections::BTreeSet;
use std::num::NonZero;

use glomers_check::Mode;
use glomers_plan::ClusterFile;
use glomers_protocol::text::{count, list};
use glomers_search::service::rehearsal::{Rehearsal, RehearsalEnd, rehearse};
use glomers_workloads::test_program::completion::CONTAINER_ADVICE;

use super::{MAX_LISTED, Project, note};
use crate::cli::args::plan::default_for_cluster;
use crate::cli::cluster;
use crate::cli::error::CliError;
use crate::execution::virtual_run;
use crate::project::init::Draft;

/// A sweep executes a case many times for each of its requests, so this many are enough to start.
const ENOUGH_CASES: usize = 15;
const MAX_CANDIDATES: usize = 12;
/// If this many fail before any passes, the cause is not in the candidates. It is also how many of
/// a draft's are tried before the next draft.
const MAX_FAILURES: usize = 3;
/// Once a candidate has passed, only this many more are tried.
const MAX_FURTHER: usize = 4;

/// A draft with the selected tests. After a failure, they are those of that failure.
pub(super) struct Outcome {
    pub(super) draft: Draft,
    pub(super) result: Result<Selection, Failure>,
}

/// What the selected tests do.
pub(super) struct Selection {
    pub(super) cases: usize,
    pub(super) has_commits: bool,
    /// The hosts that get a request.
    pub(super) reached: BTreeSet<String>,
}

/// Why no test was selected.
pub(super) enum Failure {
    /// A command such as `build` or `migrate` has failed.
    Preparation(CliError),
    Run(Box<Rehearsal>),
    /// The tests pass without a server.
    Isolated,
}

/// Tries the candidates of one draft.
struct Selector<'a> {
    project: &'a Project<'a>,
    draft: Draft,
    /// An earlier file with the draft's current stores and migration.
    prepared: Option<ClusterFile>,
    has_warned: bool,
    passed: Vec<(String, Box<Rehearsal>)>,
    failed: Vec<(String, Failure)>,
    isolated: Vec<String>,
    /// Whether its servers can't be prepared, which no other candidate would change.
    is_hopeless: bool,
}

/// The result of one try of a draft.
enum Attempt {
    NotBuilt(CliError),
    NotPrepared(CliError),
    Ran(Box<Rehearsal>),
}

/// Selects the tests of the first draft that has any. `has_warned` is whether the warnings about
/// its servers have been printed.
///
/// # Errors
/// If a program of the first draft is missing, or a signal has arrived.
pub(super) fn select(
    project: &Project<'_>,
    drafts: Vec<Draft>,
    has_warned: bool,
) -> Result<Outcome, CliError> {
    let mut tried: Vec<Selector<'_>> = Vec::new();
    for draft in drafts {
        let earlier = tried.first().map(|first| &first.draft.guesses);
        match draft.guesses.last().filter(|it| earlier.is_some_and(|all| !all.contains(it))) {
            Some(guess) => note(&format!("Trying again with the guess {guess}.")),
            None => note(&format!("Trying the runner {}.", draft.runner())),
        }

        let mut selector = Selector::new(project, draft, has_warned || !tried.is_empty());
        match selector.search(MAX_FAILURES) {
            Ok(true) => return selector.complete(),
            Err(CliError::Arguments(_)) if !tried.is_empty() => continue,
            result => _ = result?,
        }
        tried.push(selector);
    }

    // Without Docker, a test may skip itself or fall back to an embedded database.
    if tried[0].draft.container_advice.is_none() && tried[0].search(MAX_CANDIDATES)? {
        return tried.swap_remove(0).complete();
    }
    let mut outcomes = Vec::from_iter(tried.into_iter().map(Selector::into_failure));
    Ok(outcomes.swap_remove(outcomes.iter().position(Outcome::has_reached_server).unwrap_or(0)))
}

impl Outcome {
    pub(super) fn has_reached_server(&self) -> bool {
        self.result.as_ref().err().is_none_or(Failure::has_reached_server)
    }
}

impl Failure {
    fn has_reached_server(&self) -> bool {
        matches!(self, Self::Run(run) if !run.reached.is_empty())
    }
}

impl<'a> Selector<'a> {
    fn new(project: &'a Project<'a>, draft: Draft, has_warned: bool) -> Self {
        let (passed, failed, isolated) = Default::default();
        Self {
            project,
            draft,
            prepared: None,
            has_warned,
            passed,
            failed,
            isolated,
            is_hopeless: false,
        }
    }

    /// Tries the first `limit` candidates until one passes, and returns whether one has.
    fn search(&mut self, limit: usize) -> Result<bool, CliError> {
        while self.passed.is_empty() && self.failed.len() < MAX_FAILURES && !self.is_hopeless {
            if self.tried() >= limit || !self.choose_next() {
                break;
            }
            let attempt = self.try_with_repairs()?;
            self.record(attempt);
        }
        Ok(!self.passed.is_empty())
    }

    /// Adds further candidates to the one that has passed.
    fn complete(mut self) -> Result<Outcome, CliError> {
        for _ in 0..MAX_FURTHER {
            let committing = self.passed.iter().filter(|(_, run)| run.has_commits);
            if committing.map(|(_, run)| run.cases).sum::<usize>() >= ENOUGH_CASES
                || !self.choose_next()
            {
                break;
            }
            let attempt = self.attempt()?;
            self.record(attempt);
        }

        let has_untried = self.tried() < self.draft.candidates.len();
        let failed = self.failed.iter().map(|(name, _)| name.clone());
        omit(&mut self.draft, failed, "they fail without faults");
        omit(&mut self.draft, self.isolated.iter().cloned(), "they reach no database");
        if has_untried {
            self.draft.omissions.push("all other tests: they were not tried".to_owned());
        }
        let selection = self.combine()?;
        Ok(Outcome { draft: self.draft, result: Ok(selection) })
    }

    /// Selects the candidates that commit, as far as they also pass together.
    fn combine(&mut self) -> Result<Selection, CliError> {
        if self.passed.iter().any(|(_, run)| run.has_commits) {
            let others = self.passed.extract_if(.., |(_, run)| !run.has_commits);
            omit(&mut self.draft, others.map(|(name, _)| name), "they commit nothing");
        }
        self.draft.tests = self.passed.iter().map(|(name, _)| name.clone()).collect();

        let (_, mut run) = self.passed.swap_remove(0);
        if self.draft.tests.len() > 1 {
            match self.attempt()? {
                Attempt::Ran(together) if together.end.has_passed() => run = together,
                _ => {
                    let others = self.draft.tests.split_off(1).into_iter();
                    omit(&mut self.draft, others, "they fail together with the selected ones");
                }
            }
        }
        self.draft.repeats = run.end == RehearsalEnd::Passes;
        Ok(Selection { cases: run.cases, has_commits: run.has_commits, reached: run.reached })
    }

    /// The failure that has come furthest.
    fn into_failure(mut self) -> Outcome {
        let index = self.failed.iter().position(|(_, failure)| failure.has_reached_server());
        let (name, failure) = match self.failed.is_empty() {
            true => (self.isolated.swap_remove(0), Failure::Isolated),
            false => self.failed.swap_remove(index.unwrap_or(0)),
        };
        self.draft.tests = vec![name];
        Outcome { draft: self.draft, result: Err(failure) }
    }

    fn tried(&self) -> usize {
        self.passed.len() + self.failed.len() + self.isolated.len()
    }

    /// Makes the next candidate the draft's test, if there is one.
    fn choose_next(&mut self) -> bool {
        let Some(name) = self.draft.candidates.get(self.tried()) else { return false };
        self.draft.tests = vec![name.clone()];
        true
    }

    fn record(&mut self, attempt: Attempt) {
        let name = self.draft.tests[0].clone();
        note(&format!("{name}: {}", attempt.describe()));
        self.is_hopeless = matches!(attempt, Attempt::NotPrepared(_));
        match attempt {
            Attempt::NotBuilt(error) | Attempt::NotPrepared(error) => {
                self.failed.push((name, Failure::Preparation(error)));
            }
            Attempt::Ran(run) => match run.end {
                RehearsalEnd::Passes | RehearsalEnd::PassesOnce => self.passed.push((name, run)),
                RehearsalEnd::Isolated => self.isolated.push(name),
                RehearsalEnd::Fails => self.failed.push((name, Failure::Run(run))),
            },
        }
    }

    /// An option that the runner's definition does not list may conflict with those of Glomers.
    fn try_with_repairs(&mut self) -> Result<Attempt, CliError> {
        let attempt = self.repair_data()?;
        let has_failed = !matches!(&attempt, Attempt::Ran(run) if run.end != RehearsalEnd::Fails);
        let Some(plain) =
            self.draft.without_unknown_options().filter(|_| has_failed && self.failed.is_empty())
        else {
            return Ok(attempt);
        };

        note("Trying again without the options that Glomers does not know");
        let original = std::mem::replace(&mut self.draft, plain);
        self.prepared = None;
        match self.repair_data()? {
            Attempt::Ran(run) if run.end != RehearsalEnd::Fails => Ok(Attempt::Ran(run)),
            _ => {
                (self.draft, self.prepared) = (original, None);
                Ok(attempt)
            }
        }
    }

    /// Adds what the databases report as missing, until the tests pass or nothing is left to add.
    fn repair_data(&mut self) -> Result<Attempt, CliError> {
        loop {
            let attempt = self.attempt()?;
            let draft = &mut self.draft;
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

    /// Writes the draft first, so that an interruption loses nothing.
    fn attempt(&mut self) -> Result<Attempt, CliError> {
        let text = self.project.write(&self.draft)?.cluster;
        let is_quiet = std::mem::replace(&mut self.has_warned, true);
        let mut file = cluster::of_text(&self.project.path(), &text, &[], is_quiet)?;
        // A repair needs the name of a missing database, and this run is not stored.
        file.private_variables.clear();
        let plan = default_for_cluster(&file, self.project.sources)?;

        if let Err(error) = cluster::build(&file, true) {
            return own_error(error).map(Attempt::NotBuilt);
        }
        match &self.prepared {
            Some(prepared) => file.share_images(prepared),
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
