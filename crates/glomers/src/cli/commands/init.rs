//! `glomers init`: writes a cluster file for an existing project, and tries its tests.
//!
//! `selection` runs the candidates of the drafts, and keeps those that reach a database.

mod selection;

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use clap::Args;
use glomers_check::{Mode, Validity};
use glomers_platform::{atomic_file, shell, system};
use glomers_protocol::text::{count, escape, list};
use glomers_run::CheckedPlan;
use glomers_search::executor::ExecuteError;
use glomers_search::service::baseline::ProbeError;
use glomers_search::service::rehearsal::COMMIT_ADVICE;

use self::selection::{Failure, Outcome, Selection};
use super::new::NewArguments;
use crate::cli::args::Sources;
use crate::cli::args::plan::default_for_cluster;
use crate::cli::args::store::DEFAULT_STORE;
use crate::cli::baseline;
use crate::cli::cluster::{self, DEFAULT_FILE};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::cli::terminal::verdict::Format;
use crate::execution::caches;
use crate::project::init::{self, Draft, Files, Recipe};
use crate::text::wrap;

/// How many files of tests a message names.
const MAX_LISTED: usize = 3;

/// The options of `glomers init`.
#[derive(Debug, Args)]
pub(crate) struct InitArguments {
    /// The workflow or Compose file that has the tests' servers [default: the project's own].
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,

    #[command(flatten)]
    new: NewArguments,

    /// The command that runs the tests, after `--` [default: that of the project's workflow].
    #[arg(index = 3, value_name = "COMMAND", last = true)]
    command: Vec<String>,
}

/// The project in the working directory.
struct Project<'a> {
    root: PathBuf,
    sources: &'a Sources,
}

impl InitArguments {
    pub(super) fn run(self, sources: &Sources) -> Result<ExitStatus, CliError> {
        let root = env::current_dir().and_then(|it| system::canonical(&it)).map_err(|error| {
            CliError::Arguments(format!("can't read the working directory: {error}"))
        })?;
        let of_new = ["name", "unsolved", "challenge", "language", "clone", "cluster"];
        let is_new = of_new.iter().any(|option| sources.has(option));
        if is_new && !self.command.is_empty() {
            let problem = "a command is for an existing project, so it can't be combined with a \
                name or an option of `glomers new`.";
            return Err(CliError::Arguments(problem.to_owned()));
        }
        if is_new || self.command.is_empty() && !has_files(&root) {
            sources.warn_unused(&["from"], "in a new project");
            return self.new.run();
        }

        cluster::require_supervisor()?;
        let project = Project { root, sources };
        if project.path().symlink_metadata().is_ok() {
            return Err(CliError::Arguments(format!(
                "{DEFAULT_FILE} already exists. Delete it to start again, or test the project \
                 with:\n  {}",
                shell::own("sweep")
            )));
        }

        let recipes =
            init::read(&project.root, self.from.as_deref(), &self.command).map_err(escaped)?;
        let outcome = project.try_recipes(recipes);
        if caches::ledger().is_some_and(|ledger| ledger.is_spoiled()) {
            // The command is repeated, and would take its draft for the user's file.
            fs::remove_file(project.path()).map_err(unwritable)?;
            return Err(ExecuteError::SpoiledCache.into());
        }
        let Outcome { mut draft, result } = outcome?;
        draft.is_finished = true;
        let files = project.write(&draft)?;
        report_remarks(&draft, &files);
        match result {
            Ok(selection) => report_success(&draft, &selection),
            Err(failure) => report_failure(&draft, failure),
        }
    }
}

impl Project<'_> {
    fn path(&self) -> PathBuf {
        self.root.join(DEFAULT_FILE)
    }

    /// Tests that reach a server show that their recipe is the right one, even if they fail.
    fn try_recipes(&self, recipes: Vec<Recipe>) -> Result<Outcome, CliError> {
        let mut first = None;
        for mut recipe in recipes {
            let outcome = match self.try_recipe(&mut recipe, first.is_none()) {
                Err(CliError::Arguments(_)) if first.is_some() => continue,
                outcome => outcome?,
            };
            if outcome.has_reached_server() {
                return Ok(outcome);
            }
            first.get_or_insert(outcome);
        }
        Ok(first.expect("a project has a recipe"))
    }

    fn try_recipe(&self, recipe: &mut Recipe, is_first: bool) -> Result<Outcome, CliError> {
        let opening = if is_first { "Found" } else { "Trying again with" };
        note(&format!("{opening} {}.", recipe.describe()));
        if let Some(draft) = recipe.guessed_draft() {
            self.write(&draft)?;
        }

        let has_warned = self.observe(recipe)?;
        let drafts = recipe.drafts().map_err(escaped)?;
        if let Some(advice) = drafts[0].container_advice.as_ref().filter(|_| is_first) {
            note(advice);
        }
        selection::select(self, drafts, has_warned)
    }

    /// Runs the recipe's commands until one starts a runner. Returns whether it has run any.
    fn observe(&self, recipe: &mut Recipe) -> Result<bool, CliError> {
        let mut has_run = false;
        while let Some(trial) = recipe.next_trial(DEFAULT_FILE).map_err(unwritable)? {
            note(&format!("Observing {}.", trial.title));
            trial.files.write_private(&self.root).map_err(unwritable)?;
            let file = cluster::of_text(&self.path(), &trial.files.cluster, &[], has_run)?;
            let plan = default_for_cluster(&file, self.sources)?;
            let end = cluster::observe(file, &plan, trial.filter())?;
            if !recipe.learn(trial).map_err(escaped)? {
                output::note(&format!("It starts no built-in runner.{end}"));
            }
            has_run = true;
        }
        Ok(has_run)
    }

    /// The env files come first, so that the cluster file always has them.
    fn write(&self, draft: &Draft) -> Result<Files, CliError> {
        let files = draft.files(DEFAULT_FILE);
        files.write_private(&self.root).map_err(unwritable)?;
        atomic_file::write(&self.path(), &files.cluster).map_err(unwritable)?;
        Ok(files)
    }
}

/// A repository without any file counts as empty.
fn has_files(directory: &Path) -> bool {
    let mut entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.any(|entry| entry.file_name() != ".git")
}

fn report_remarks(draft: &Draft, files: &Files) {
    for guess in &draft.guesses {
        note(&format!("Guessed {guess}."));
    }
    for omission in &draft.omissions {
        note(&format!("Omitted {omission}."));
    }
    if !files.private_names.is_empty() {
        note(&format!(
            "Git does not track the source of {}, so such values are in the ignored folder {}. \
             Other checkouts need its files too.",
            list(files.private_names.iter().cloned(), MAX_LISTED),
            files.private_folder
        ));
    }
}

fn report_success(draft: &Draft, selection: &Selection) -> Result<ExitStatus, CliError> {
    let verbs = if selection.cases == 1 { "passes and reaches" } else { "pass and reach" };
    let mut text = format!(
        "Wrote {DEFAULT_FILE}. Without faults, {} in {} {verbs} a database.",
        count(selection.cases as u64, "case"),
        escape(&list(draft.tests.iter().cloned(), MAX_LISTED)),
    );
    let unused = Vec::from_iter(draft.host_names().filter(|it| !selection.reached.contains(*it)));
    if !unused.is_empty() {
        text += &format!(
            "\n\nBut no case uses {}. If one should, check the test's variables. Otherwise, \
             deleting an unused host makes every run faster.",
            list(unused.into_iter().map(str::to_owned), MAX_LISTED)
        );
    }
    if !selection.has_commits {
        text += &format!("\n\nBut no case commits to its database. {COMMIT_ADVICE}");
    }
    let text = wrap::paragraphs(&text);
    let sweep = shell::own("sweep --budget 10m");
    output::print(&format!("\n{}\n\nTo look for bugs:\n  {sweep}\n", text.trim_end()))?;
    Ok(ExitStatus::Valid)
}

fn report_failure(draft: &Draft, failure: Failure) -> Result<ExitStatus, CliError> {
    let remedy = match failure {
        Failure::Run(_) | Failure::Isolated if draft.container_advice.is_some() => {
            "Make the tests use that file's hosts instead of containers, and check them"
        }
        _ => "Edit that file, and check it",
    };
    note(&format!(
        "Wrote {DEFAULT_FILE}, but found no test that passes and reaches a database. {remedy} with \
         `{}`.",
        shell::own("test --nemesis none")
    ));
    match failure {
        Failure::Preparation(error) => output::note(&format!("error: {error}")),
        Failure::Isolated => note(
            "hint: the tests pass without a request to any server, so they may skip themselves or \
             use an embedded database. Set the variable that selects the server in `env`, or pass \
             your own command, as in `glomers init -- make test`.",
        ),
        Failure::Run(run) => return report_run(run.plan),
    }
    Ok(ExitStatus::of(Validity::Unknown))
}

fn report_run(plan: CheckedPlan) -> Result<ExitStatus, CliError> {
    let mut file = plan.cluster.clone().expect("the draft is its file");
    file.private_variables = cluster::private_variables(&file);
    let settings = Settings {
        program: cluster::as_program(&file),
        mode: Mode::Strict,
        store: DEFAULT_STORE.into(),
        argv: vec![shell::program(), "test".to_owned(), DEFAULT_FILE.to_owned()],
    };
    output::note("");
    let error = ProbeError::FailsWithoutFaults(Box::new(plan.with_cluster(file)?));
    baseline::report(error, &settings, Format::Human)
}

fn note(text: &str) {
    output::note(wrap::lines(&escape(text), "", "  ").trim_end());
}

#[expect(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
fn escaped(message: String) -> CliError {
    CliError::Arguments(Vec::from_iter(message.lines().map(escape)).join("\n"))
}

#[expect(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
fn unwritable(error: io::Error) -> CliError {
    CliError::Arguments(format!("can't write the files of {DEFAULT_FILE}: {error}"))
}
