//! `glomers new`: creates a starter project.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::Args;
use clap::builder::PossibleValuesParser;
use glomers_platform::shell;
use glomers_workloads::challenges::{self, Challenge};

use crate::cli::args::words;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::course::new::cluster::{EXAMPLES, Example, SERVICE};
use crate::course::new::{Language, Project, Source, WORKFLOW, has_solution, package_name};

/// The options of `glomers new`.
#[derive(Debug, Args)]
pub(crate) struct NewArguments {
    /// A new or empty directory for the project, which is named after it.
    #[arg(id = "name", index = 1, value_name = "NAME")]
    directory: PathBuf,

    /// The challenge and the language, as in `3c go`: short for --challenge and --language.
    #[arg(id = "words", index = 2, value_name = "WORDS")]
    _words: Vec<String>,

    /// Create a skeleton with a stub handler for each request, instead of a solution.
    #[arg(long)]
    unsolved: bool,

    /// The challenge, such as 3b [default: the one that NAME begins with, or 1].
    #[arg(short, long, value_name = "NUMBER")]
    challenge: Option<String>,

    /// The language of the node.
    #[arg(long, value_name = "LANGUAGE", default_value = "rust", ignore_case = true)]
    language: Language,

    /// The project's source of Glomers: the path of a clone, or the URL of a repository [default:
    /// the source of this program].
    #[arg(long, value_name = "SOURCE")]
    clone: Option<String>,

    /// Create a test of real servers from this example, instead of a node for a challenge.
    #[arg(
        long,
        value_name = "EXAMPLE",
        value_parser = PossibleValuesParser::new(EXAMPLES.map(|example| example.name)),
        conflicts_with_all = ["words", "unsolved", "challenge", "language", "clone"]
    )]
    cluster: Option<String>,
}

impl NewArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        let absolute =
            std::path::absolute(&self.directory).unwrap_or_else(|_| self.directory.clone());
        let root = absolute.ancestors().find(|directory| directory.join(".git").exists());
        let subdirectory = root
            .and_then(|root| absolute.strip_prefix(root).ok())
            .filter(|path| *path != Path::new(""));
        let subdirectory = subdirectory.map(|path| path.display().to_string());
        if let Some(example) = EXAMPLES.iter().find(|it| Some(it.name) == self.cluster.as_deref()) {
            let (source, recorded) = (Source::of_this_program(), Source::recorded());
            let repository = source.iter().chain(&recorded).find_map(Source::public_repository);
            example.write(&self.directory, repository, source.as_ref(), subdirectory.as_deref())?;
            output::print(&self.cluster_summary(example))?;
            if example.name == SERVICE {
                install_workflow(&absolute, root, subdirectory.as_deref());
            }
            return Ok(ExitStatus::Valid);
        }
        let name = absolute.file_name().unwrap_or_default().to_string_lossy();
        let challenge = match &self.challenge {
            Some(number) => words::challenge(number)?,
            None => words::challenge_of_folder(&name).unwrap_or(&challenges::ALL[0]),
        };
        if !self.unsolved && !has_solution(challenge, self.language) {
            let command =
                format!("new {} --challenge {}", shell::path(&self.directory), challenge.number);
            return Err(CliError::Arguments(format!(
                "challenge {} has solutions only in Rust, Python and JavaScript. Create one of \
                 those, or a skeleton:\n  {}\n  {}",
                challenge.number,
                shell::own(&format!("{command} --language python")),
                shell::own(&format!("{command} --language {} --unsolved", self.language.name())),
            )));
        }
        if matches!(self.language, Language::Rust | Language::Java)
            && absolute.to_string_lossy().contains(':')
        {
            return Err(CliError::Arguments(format!(
                "Cargo and Java treat `:` as a separator of paths, so a project in {} would not \
                 work. Choose a directory without `:`.",
                shell::quoted(&absolute.to_string_lossy())
            )));
        }
        let source = self.source()?;
        let recorded = Source::recorded();
        let known = source.iter().chain(&recorded);
        let project = Project {
            name: package_name(&name),
            challenge,
            language: self.language,
            source: source.as_ref(),
            repository: known.filter_map(Source::public_repository).next(),
            place: subdirectory,
        };
        match self.unsolved {
            true => project.write_unsolved(&self.directory)?,
            false => project.write(&self.directory)?,
        }
        output::print(&self.summary(&project, &name))?;
        let workflow = install_workflow(&absolute, root, project.place.as_deref());
        // Outside a repository there is nothing to push yet, and the workflow has a reminder.
        for (file, text) in project.placeholders().into_iter().filter(|_| root.is_some()) {
            let file = if file == WORKFLOW { workflow.clone() } else { absolute.join(file) };
            output::note(&format!(
                "Before you push, replace {text} in {} with the URL of a Glomers repository that \
                 GitHub can reach.",
                shell::path(&file)
            ));
        }
        Ok(ExitStatus::Valid)
    }

    /// Describes the new project and the commands to type next.
    fn summary(&self, project: &Project<'_>, name: &str) -> String {
        let Challenge { number, title, .. } = project.challenge;
        let enter = self.enter();
        let file = project.node_file();
        let (kind, advice) = match self.unsolved {
            true => ("a skeleton for", format!("Write the handlers in {file}, and test them:")),
            false => (
                "a solution to",
                format!("The node is in {file}. (For a skeleton, add --unsolved.) To test it:"),
            ),
        };
        format!(
            "Created {}, {kind} challenge {number} ({title}).\n{advice}\n{enter}  make test\n",
            shell::quoted(name)
        )
    }

    /// Like `summary`, for the copy of an example.
    fn cluster_summary(&self, example: &Example) -> String {
        let (name, requirements) = (example.name, example.requirements());
        if name == SERVICE {
            let text = format!(
                "Created a small service with a bug, and its pytest file. service.toml describes \
                 how to start both.\n\n{requirements}"
            );
            let (text, glomers) = (textwrap::fill(&text, 80), shell::own_name_anywhere());
            return format!("{text}\n\nTo find the bug:\n{}  {glomers} sweep\n", self.enter());
        }
        let text = format!(
            "Created a test of {name}. Its servers are in {name}.toml, its client is in client.py, \
             and its options are in glomers.toml.\n\n{requirements}"
        );
        let glomers = shell::own_name_anywhere();
        format!(
            "{}\n\nTo test a safe and an unsafe configuration, and to search for other bugs:\n{}  \
             {glomers} test --profile safe\n  {glomers} test --profile unsafe\n  {glomers} sweep \
             --budget 10m\n",
            textwrap::fill(&text, 80),
            self.enter()
        )
    }

    /// The line that enters the project's directory, unless that is the working directory.
    fn enter(&self) -> String {
        match self.directory == Path::new(".") {
            true => String::new(),
            false => format!("  cd {}\n", shell::quoted(&self.directory.display().to_string())),
        }
    }

    /// Where the project gets Glomers from. Only a Rust project requires a source.
    fn source(&self) -> Result<Option<Source>, CliError> {
        let source = match &self.clone {
            Some(text) => Some(Source::named(text).ok_or_else(|| {
                CliError::Arguments(format!(
                    "{text} is not a clone of Glomers: it has no crates/node"
                ))
            })?),
            None => Source::of_this_program(),
        };
        if source.is_none() && self.language == Language::Rust {
            let advice = "a Rust project needs the source of Glomers. Pass the path of a clone \
                or the URL of a repository with --clone.";
            return Err(CliError::Arguments(advice.to_owned()));
        }
        Ok(source)
    }
}

/// Moves the workflow of a project in a subdirectory to the root of its repository, and returns
/// its path.
fn install_workflow(project: &Path, root: Option<&Path>, subdirectory: Option<&str>) -> PathBuf {
    let mut workflow = project.join(WORKFLOW);
    if let (Some(root), Some(path)) = (root, subdirectory) {
        let destination =
            root.join(".github/workflows").join(format!("{}.yml", path.replace('/', "-")));
        match move_workflow(project, &destination) {
            Ok(()) => {
                output::note(&format!("Added a GitHub workflow: {}", shell::path(&destination)));
                workflow = destination;
            }
            Err(error) => output::note(&format!(
                "GitHub reads workflows only at the root of a repository, and {} can't be \
                     written: {error}. The workflow is in {} instead.",
                shell::path(&destination),
                shell::path(&workflow)
            )),
        }
    }
    workflow
}

/// Moves a project's CI file to where GitHub reads it, unless a file is already there.
fn move_workflow(project: &Path, destination: &Path) -> io::Result<()> {
    if destination.exists() {
        return Err(io::ErrorKind::AlreadyExists.into());
    }
    let written = project.join(WORKFLOW);
    fs::create_dir_all(destination.parent().unwrap_or(destination))?;
    fs::rename(&written, destination)?;
    // Remove the two directories that were created for it.
    written.ancestors().skip(1).take(2).try_for_each(fs::remove_dir)
}
