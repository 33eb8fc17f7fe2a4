//! `glomers.toml`: options for `test`, `sweep` and `challenge` in profiles, and the project's
//! program, challenge and store.
//!
//! ```toml
//! [project]
//! challenge = "3c"
//! bin = "target/debug/node"
//!
//! [profile.default.test]
//! time-limit = "10s"
//!
//! [profile.ci.test]
//! test-count = 5
//!
//! [store]
//! max-age = "30d"
//! ```
//!
//! The keys and their values are checked against the command's own definition, so the file accepts
//! exactly what the command accepts.

mod file;
mod project;

use std::path::Path;

use clap::{Arg, ArgAction, Args, Command};
use glomers_protocol::text::escape;

use self::file::File;
use super::ignored::{is_ignored, obeys};
use super::path_as_text;
use super::sources::{Entry, Source, Sources};
use crate::cli::error::{CliError, ConfigError};

/// The file's name. The search starts in the working directory and continues in its ancestors.
const NAME: &str = glomers_plan::project::CONFIG_FILE;
/// The commands that take options from profiles.
const COMMANDS: [&str; 3] = ["test", "sweep", "challenge"];
/// The profile that always applies.
const DEFAULT: &str = "default";

/// The options that select a configuration.
#[derive(Debug, Args)]
pub(crate) struct ConfigArguments {
    /// Profile of glomers.toml to use. It overrides the `default` profile, and the command line
    /// overrides both.
    #[arg(long, value_name = "NAME")]
    profile: Option<String>,

    /// Ignore glomers.toml.
    #[arg(long, conflicts_with = "profile")]
    no_config: bool,
}

/// Adds a hidden opposite, such as `--no-fail-fast`, for each flag of the commands that have
/// profiles, so that the command line can override the file.
pub(crate) fn with_opposites(root: Command) -> Command {
    let opposite = |flag: &Arg| {
        let name = flag.get_long().filter(|name| is_flag(flag) && !name.starts_with("no-"))?;
        let opposite = Arg::new(format!("no-{name}")).long(format!("no-{name}")).hide(true);
        Some(opposite.action(ArgAction::SetTrue).overrides_with(flag.get_id()))
    };
    COMMANDS.iter().fold(root, |root, name| {
        root.mut_subcommand(name, |command| {
            let opposites: Vec<Arg> = command.get_arguments().filter_map(opposite).collect();
            command.args(opposites)
        })
    })
}

fn is_flag(argument: &Arg) -> bool {
    matches!(argument.get_action(), ArgAction::SetTrue)
}

/// Adds the file's options, with the lowest precedence.
///
/// # Errors
/// If the file is invalid, or lacks the chosen profile.
pub(super) fn read(
    root: &Command,
    sources: &mut Sources,
    directory: &Path,
) -> Result<(), CliError> {
    let command = sources.command_name().to_owned();
    let has_profiles = COMMANDS.contains(&command.as_str());
    let uses_store = obeys(sources, "store")
        || obeys(sources, "run")
        || matches!(command.as_str(), "analyze" | "explain");
    if !uses_store || sources.has("no-config") {
        return Ok(());
    }
    let profile = sources.remove("profile").pop();
    let mut paths = directory.ancestors().map(|directory| directory.join(NAME));
    let Some(path) = paths.find(|path| path.is_file()) else {
        return profile.map_or(Ok(()), |_| {
            Err(ConfigError::Profile(format!(
                "--profile needs a {NAME}, but there is none in {} or its parents. To pass \
                 --profile to the nodes, put it after `--`.",
                directory.display()
            ))
            .into())
        });
    };
    let shown = path_as_text(&path, directory)?;
    let shown = Path::new(&shown);
    let file = File::read(&path, shown, root).map_err(ConfigError::from)?;
    if has_profiles {
        let profile = profile.as_deref().unwrap_or(DEFAULT);
        file.require_profile(profile, shown)?;
        for name in [profile, DEFAULT] {
            sources.add_below(file.section(name, &command));
            if command == "sweep" {
                let mut inherited = file.section(name, "test");
                inherited.retain(|entry| {
                    entry.name != "seed"
                        && !sources
                            .argument(entry.name.trim_start_matches("no-"))
                            .is_some_and(is_ignored)
                });
                sources.add_below(inherited);
            }
        }
        let shown = shown.display();
        if sources.has_any_from(Source::File) || file.project.is_none() {
            sources.notes.push(match profile {
                DEFAULT => format!("Using options from {shown}"),
                _ => format!("Using options from {shown}, profile {profile}"),
            });
        }
        let added = file.project.map(|project| project.add_to(sources)).unwrap_or_default();
        if !added.is_empty() {
            sources.notes.insert(0, format!("Using {} from {shown}", escape(&added.join(" and "))));
        }
    }
    if let Some(store) = file.store {
        if obeys(sources, "store") {
            sources.add_below(vec![Entry::new(Source::File, "store", &[store.display()])]);
        }
        sources.project_store = store;
    }
    // The printed command has the file's options, and must not change when the file does.
    if has_profiles {
        sources.add_below(vec![Entry::new(Source::File, "no-config", &[""; 0])]);
    }
    sources.limits = file.limits;
    Ok(())
}
