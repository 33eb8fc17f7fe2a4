//! Bare words: arguments without an option, as in `glomers test 3c ./node`.
//!
//! Every command classifies a word by the same rules. The first match wins:
//!
//! 1. with a slash, or `.` or `..`: a path
//! 2. the number of a challenge: `3c`
//! 3. the name of a workload: `broadcast`
//! 4. the name of a file or a directory
//! 5. a whole number, such as a port
//!
//! [`read`] converts them to the corresponding options.

mod names;
mod subject;

use std::path::Path;

use clap::{Command, ValueEnum};
use glomers_plan::document::most_alike;
use glomers_platform::shell;
use glomers_store::run_directory::files;
use glomers_workloads::challenges::Challenge;

pub(crate) use self::names::{challenge, challenge_of_folder};
pub(super) use self::subject::{add_default_cluster, add_official_options, require_subject};
use super::sources::Sources;
use crate::cli::error::CliError;
use crate::course::new::Language;

/// The meaning of a bare word.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Word {
    Challenge(&'static Challenge),
    /// A workload, by its name.
    Workload(&'static str),
    Path(PathKind),
    Number,
    Unknown,
}

/// What is at a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PathKind {
    File,
    /// The directory of a run.
    Run,
    /// A directory with runs.
    Store,
    Directory,
    Missing,
}

impl Word {
    pub(crate) fn of(text: &str) -> Self {
        let kind = PathKind::of(Path::new(text));
        if text.contains('/') || text == "." || text == ".." {
            return Self::Path(kind);
        }
        if let Some(challenge) = names::numbered(text) {
            return Self::Challenge(challenge);
        }
        if let Some(workload) = names::workload(text) {
            return Self::Workload(workload);
        }
        match (kind, text.parse()) {
            (PathKind::Missing, Ok::<u64, _>(_)) => Self::Number,
            (PathKind::Missing, Err(_)) => Self::Unknown,
            (kind, _) => Self::Path(kind),
        }
    }
}

impl PathKind {
    pub(crate) fn of(path: &Path) -> Self {
        if !path.exists() {
            Self::Missing
        } else if !path.is_dir() {
            Self::File
        } else if [files::RUN, files::HISTORY_EDN].iter().any(|file| path.join(file).is_file()) {
            Self::Run
        } else if ["latest", "current"].iter().any(|link| path.join(link).is_dir()) {
            Self::Store
        } else {
            Self::Directory
        }
    }
}

/// Command names from other tools, and their equivalents here.
const SYNONYMS: [(&str, &[&str]); 4] = [
    ("run", &["test"]),
    ("list", &["store", "list"]),
    ("ls", &["store", "list"]),
    ("version", &["--version"]),
];

/// Corrects the spellings that clap can't accept: synonyms and plurals of commands, and
/// `--exhaustive 4`, whose value is optional.
///
/// # Errors
/// If the command is missing, but the first word shows which one was meant.
pub(crate) fn respell(root: &Command, mut argv: Vec<String>) -> Result<Vec<String>, CliError> {
    let is_command = |name: &str| root.find_subcommand(name).is_some();
    if let Some(name) = argv.get(1).filter(|name| !is_command(name)) {
        if let Some((_, command)) = SYNONYMS.iter().find(|(synonym, _)| synonym == name) {
            argv.splice(1..2, command.iter().map(|&word| word.to_owned()));
        } else if name.strip_suffix('s').is_some_and(is_command) {
            argv[1].pop();
        } else if let Some(error) = no_command(root, name) {
            return Err(error);
        }
    }
    let mut pairs = argv.windows(2).take_while(|pair| pair[0] != "--");
    let has_number = |pair: &[String]| pair[0] == "--exhaustive" && pair[1].parse::<u64>().is_ok();
    if let Some(index) = pairs.position(has_number) {
        argv[index] = format!("--exhaustive={}", argv.remove(index + 1));
    }
    Ok(argv)
}

/// Replaces a command's bare words with the corresponding options.
///
/// # Errors
/// If the command has no use for a word. The error suggests a command that works.
pub(super) fn read(sources: &mut Sources, argv: &[String]) -> Result<(), CliError> {
    let mut take = |ids: &[&str]| ids.iter().flat_map(|id| sources.remove(id)).collect::<Vec<_>>();
    // clap has assigned the words to these arguments by position alone.
    let mut words = take(&["old", "new", "number", "name", "words"]);
    let is_leading = argv.get(2) == words.first();
    match sources.command_name() {
        "test" | "sweep" => {
            let is_leading = !subject::take_cluster(sources, &mut words) && is_leading;
            let has_program = sources.has("bin") || sources.has("cluster");
            let slots: &[&str] = if has_program { &[] } else { &["bin"] };
            subject::subject_and_programs(sources, &words, is_leading, slots)
        }
        "diff" => subject::subject_and_programs(sources, &words, is_leading, &["old", "new"]),
        "challenge" => subject::challenge_and_program(sources, &words),
        "logs" => {
            // No host has a slash in its name.
            let words = sources.get("hosts").into_iter().flat_map(|entry| &entry.values);
            match &Vec::from_iter(words.filter(|word| word.contains('/')).cloned())[..] {
                [] => {}
                [run] if !sources.has("run") => sources.set("run", &[run]),
                _ => return Err(CliError::Arguments("`logs` shows one run at a time.".to_owned())),
            }
            Ok(())
        }
        "new" | "init" => project(sources, &words),
        _ => Ok(()),
    }
}

/// The error for a word in place of a command, such as `3c`, if the intent is clear. Misspelled
/// commands are left to clap.
fn no_command(root: &Command, name: &str) -> Option<CliError> {
    let commands = root.get_subcommands().map(Command::get_name);
    let names: Vec<&str> = glomers_workloads::names().collect();
    let misspelled =
        most_alike(name, commands.chain(names.iter().copied())).and_then(names::workload);
    let meant = match Word::of(name) {
        Word::Challenge(challenge) => format!("challenge {} ./my-node", challenge.number),
        Word::Workload(workload) => format!("test {workload} ./my-node"),
        Word::Path(PathKind::File) if name.contains('/') => {
            format!("test echo {}", shell::quoted(name))
        }
        _ => format!("test {} ./my-node", misspelled?),
    };
    Some(CliError::Arguments(format!("unknown command {name:?}. Try:\n  {}", shell::own(&meant))))
}

/// Reads the bare words of `new`: a name, a language beside it, and a challenge after it.
fn project(sources: &mut Sources, words: &[String]) -> Result<(), CliError> {
    for (index, text) in words.iter().enumerate() {
        let has_name = sources.has("name");
        let may_be_language = !sources.has("language") && (has_name || index + 1 < words.len());
        match Word::of(text) {
            _ if may_be_language && Language::from_str(text, true).is_ok() => {
                sources.set("language", &[text]);
            }
            _ if !has_name => sources.set("name", &[text]),
            Word::Challenge(challenge) if !sources.has("challenge") => {
                sources.set("challenge", &[challenge.number]);
            }
            _ => {
                let problem =
                    format!("unexpected argument {text:?}: the project already has a name.");
                return Err(CliError::Arguments(problem));
            }
        }
    }
    Ok(())
}
