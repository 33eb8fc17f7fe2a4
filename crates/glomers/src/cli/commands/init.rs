//! `glomers init`: writes a cluster file for an existing project, and tries its tests.
//!
//! `selection` runs the candidates of the draft, and keeps those that reach a database.

mod selection;

use std::path::{Path, PathBuf};
use std::{env, fs};

use clap::Args;
use glomers_check::{Mode, Validity};
use glomers_protocol::text::{count, escape, list};
use glomers_workbench::internal::{COMMIT_ADVICE, ProbeError};

use self::selection::{Failure, Selection, Selector};
use super::new::NewArguments;
use crate::cli::args::Sources;
use crate::cli::args::store::DEFAULT_STORE;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::cli::terminal::verdict::Format;
use crate::cli::{baseline, cluster};
use crate::platform::{atomic_file, system};
use crate::project::init::{self, Draft};
use crate::text::{shell, wrap};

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
}

impl InitArguments {
    pub(super) fn run(self, sources: &Sources) -> Result<ExitStatus, CliError> {
        let root = env::current_dir().and_then(|it| system::canonical(&it)).map_err(|error| {
            CliError::Arguments(format!("can't read the working directory: {error}"))
        })?;
        let of_new = ["name", "unsolved", "challenge", "language", "clone", "cluster"];
        if of_new.iter().any(|option| sources.has(option)) || !has_files(&root) {
            sources.warn_unused(&["from"], "in a new project");
            return self.new.run();
        }

        cluster::require_supervisor()?;
        let path = root.join(cluster::DEFAULT_FILE);
        if path.symlink_metadata().is_ok() {
            return Err(CliError::Arguments(format!(
                "{} already exists. Delete it to start again, or test the project with:\n  {}",
                cluster::DEFAULT_FILE,
                shell::own("sweep")
            )));
        }

        let mut draft = init::draft(&root, self.from.as_deref()).map_err(|message| {
            let lines = Vec::from_iter(message.lines().map(escape));
            CliError::Arguments(lines.join("\n"))
        })?;
        let found = format!("Found {} in {}", draft.servers().join(", "), draft.source);
        note(&format!("{found}, and the runner {}.", draft.runner));
        if let Some(advice) = &draft.container_advice {
            note(advice);
        }

        let result = Selector::new(&path, sources).select(&mut draft)?;
        atomic_file::write(&path, draft.to_string()).map_err(|error| {
            CliError::Arguments(format!("can't write {}: {error}", cluster::DEFAULT_FILE))
        })?;
        for omission in draft.all_omissions() {
            note(&format!("Omitted {omission}."));
        }
        match result {
            Ok(selection) => report_success(&draft, &selection),
            Err(failure) => report_failure(&draft, failure),
        }
    }
}

/// A repository without any file counts as empty.
fn has_files(directory: &Path) -> bool {
    let mut entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.any(|entry| entry.file_name() != ".git")
}

fn report_success(draft: &Draft, selection: &Selection) -> Result<ExitStatus, CliError> {
    let mut text = format!(
        "Wrote {}. Without faults, {} in {} pass and reach a database.",
        cluster::DEFAULT_FILE,
        count(selection.cases as u64, "case"),
        escape(&list(draft.tests.iter().cloned(), MAX_LISTED)),
    );
    if selection.cases == 1 {
        text = text.replace(" pass and reach ", " passes and reaches ");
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
        Failure::Run(_) if draft.container_advice.is_some() => {
            "Make the tests use that file's hosts instead of containers, and check them"
        }
        _ => "Edit that file, and check it",
    };
    note(&format!(
        "Wrote {}, but found no test that passes and reaches a database. {remedy} with `{}`.",
        cluster::DEFAULT_FILE,
        shell::own("test --nemesis none")
    ));
    let plan = match failure {
        Failure::Preparation(error) => {
            output::note(&format!("error: {error}"));
            return Ok(ExitStatus::of(Validity::Unknown));
        }
        Failure::Run(plan) => plan,
    };

    let settings = Settings {
        program: cluster::as_program(plan.cluster.as_ref().expect("the draft is its file")),
        mode: Mode::Strict,
        store: DEFAULT_STORE.into(),
        argv: vec![shell::program(), "test".to_owned(), cluster::DEFAULT_FILE.to_owned()],
    };
    output::note("");
    baseline::report(ProbeError::FailsWithoutFaults(plan), &settings, Format::Human)
}

fn note(text: &str) {
    output::note(wrap::lines(&escape(text), "", "  ").trim_end());
}
