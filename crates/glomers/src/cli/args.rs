//! Resolves the command line, a challenge and `glomers.toml` into a command's typed arguments.
//!
//! An option is declared once, as a field of a clap struct: in the file of its command, or here if
//! several commands obey it. `glomers.toml` and the printed command lines follow from that field.
//!
//! - [`sources`] ranks the sources that can set an option, and merges them into the struct;
//! - [`words`], [`runs`] and [`config`] read bare words, the names of runs, and `glomers.toml`;
//! - [`plan`], [`program`], [`run_limits`], [`store`] and [`workload`] are shared groups of
//!   options, and [`values`] has their parsers;
//! - [`ignored`] lists the options that a command only accepts for compatibility.

mod config;
pub(super) mod ignored;
pub(super) mod limits;
pub(super) mod plan;
pub(super) mod program;
pub(super) mod run_limits;
pub(super) mod runs;
mod sources;
pub(super) mod store;
pub(super) mod values;
pub(super) mod words;
pub(super) mod workload;

use std::path::Path;

use clap::{ArgMatches, Args, Command, ValueEnum};
use glomers_check::Mode;

pub(super) use self::config::{ConfigArguments, with_opposites};
pub(super) use self::sources::Sources;
use super::error::CliError;

/// `--quiet` and `--verbose`.
#[derive(Debug, Clone, Copy, Default, Args)]
pub(super) struct NoiseArguments {
    /// Print only the verdict.
    #[arg(short, long, conflicts_with = "verbose")]
    pub(super) quiet: bool,

    /// Print the full report, and each event and operation as it happens.
    #[arg(short, long)]
    pub(super) verbose: bool,
}

/// `--format` of a command that prints text or JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum PlainFormat {
    /// Human-readable text.
    Human,
    /// JSON.
    Json,
}

/// `--compat`.
#[derive(Debug, Clone, Copy, Args)]
pub(super) struct ModeArgument {
    /// Use Maelstrom's verdict where Glomers is stricter.
    #[arg(long)]
    compat: bool,
}

impl ModeArgument {
    /// The mode that the option selects, or else `default`.
    pub(super) fn or(self, default: Mode) -> Mode {
        if self.compat { Mode::Compat } else { default }
    }
}

/// `--no-cache`.
#[derive(Debug, Clone, Copy, Args)]
pub(super) struct CacheArgument {
    /// Boot the hosts of a service in every run, instead of copying them from earlier runs.
    #[arg(long)]
    no_cache: bool,
}

/// Gathers everything that sets an option of the parsed command. `glomers.toml` is searched for in
/// `directory` and its ancestors.
///
/// # Errors
/// If a bare word or the file is invalid, or if the named run doesn't exist.
pub(super) fn gather(
    root: &Command,
    matches: &ArgMatches,
    argv: &[String],
    directory: &Path,
) -> Result<Sources, CliError> {
    let mut sources = Sources::of_command_line(root, matches, argv);
    words::read(&mut sources, argv)?;
    config::read(root, &mut sources, directory)?;
    words::add_default_cluster(&mut sources, directory);
    words::require_subject(&sources)?;
    runs::resolve(&mut sources, directory)?;
    ignored::discard(&mut sources);
    Ok(sources)
}

/// The arguments of this process.
///
/// # Errors
/// If one is not UTF-8, or begins with a typographic dash, as copied from a web page.
pub(super) fn of_this_process() -> Result<Vec<String>, CliError> {
    const DASHES: [char; 3] = ['–', '—', '−'];
    let arguments = std::env::args_os().skip(1).map(|argument| {
        argument.into_string().map_err(|argument| CliError::NotText {
            argument: argument.to_string_lossy().into_owned(),
        })
    });
    // The program itself may be in a directory whose name is not UTF-8.
    let program = std::env::args_os().next().unwrap_or_default().to_string_lossy().into_owned();
    let argv: Vec<String> = [Ok(program)].into_iter().chain(arguments).collect::<Result<_, _>>()?;
    match argv.iter().take_while(|word| *word != "--").find(|word| word.starts_with(DASHES)) {
        Some(argument) => Err(CliError::WrongDash {
            argument: argument.clone(),
            meant: format!("--{}", argument.trim_start_matches(DASHES).trim_start_matches('-')),
        }),
        None => Ok(argv),
    }
}

/// An absolute path as the value of an option, which must be UTF-8: relative to `directory` if it
/// is below it, or if that avoids a common ancestor whose name is not UTF-8.
///
/// # Errors
/// If the rest of the path is not UTF-8 either.
fn path_as_text(path: &Path, directory: &Path) -> Result<String, CliError> {
    let mut relative = directory.ancestors().enumerate().filter_map(|(levels, ancestor)| {
        Some(format!("{}{}", "../".repeat(levels), path.strip_prefix(ancestor).ok()?.to_str()?))
    });
    let text = match path.to_str() {
        Some(text) if !path.starts_with(directory) => Some(text.to_owned()),
        _ => relative.next(),
    };
    text.ok_or_else(|| CliError::NotText { argument: path.display().to_string() })
}

#[cfg(test)]
mod tests;
