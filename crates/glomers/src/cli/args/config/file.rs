//! Parses `glomers.toml`, and reports each error with its line and column.

use std::collections::BTreeMap;
use std::error::Error as _;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use clap::error::{ContextKind, ContextValue};
use clap::{Arg, ArgMatches, Command, FromArgMatches, ValueHint};
use glomers_plan::document::{Item, Key, Mistake, entries, most_alike};
use toml::de::{DeTable, DeValue};

use super::project::Project;
use super::{COMMANDS, DEFAULT, is_flag};
use crate::cli::args::ignored::is_ignored;
use crate::cli::args::sources::{Entry, NODE_ARGUMENTS, Source};
use crate::cli::args::store::LimitArguments;
use crate::cli::args::words;
use crate::cli::error::{ConfigError, FileError};

/// The keys of `[store]`. All but the first are options of `glomers store prune`.
const STORE_KEYS: [&str; 4] = ["directory", "max-age", "max-runs", "max-size"];
/// The keys of `[project]`.
const PROJECT_KEYS: [&str; 3] = ["challenge", "bin", NODE_ARGUMENTS];
/// Options that a profile can't hold.
const NOT_IN_PROFILES: [&str; 3] = ["profile", "no-config", "no-ssh"];

/// The options of one profile, by command.
type Profile = BTreeMap<String, Vec<Entry>>;

/// The parsed file.
#[derive(Default)]
pub(super) struct File {
    profiles: BTreeMap<String, Profile>,
    pub(super) project: Option<Project>,
    pub(super) store: Option<PathBuf>,
    pub(super) limits: LimitArguments,
}

impl File {
    /// Reads a file. `shown` is the path to use in errors. `root` defines the options.
    pub(super) fn read(path: &Path, shown: &Path, root: &Command) -> Result<Self, FileError> {
        let text = fs::read_to_string(path).map_err(|error| FileError {
            path: shown.to_owned(),
            mistake: Mistake::new("", 0..0, format!("can't read the file: {error}")),
        })?;
        let directory = shown.parent().unwrap_or(Path::new(""));
        Reader { text: &text, shown, directory, root }.file()
    }

    /// The options under `[profile.PROFILE.COMMAND]`.
    pub(super) fn section(&self, profile: &str, command: &str) -> Vec<Entry> {
        let section = self.profiles.get(profile).and_then(|profile| profile.get(command));
        section.cloned().unwrap_or_default()
    }

    pub(super) fn require_profile(&self, profile: &str, shown: &Path) -> Result<(), ConfigError> {
        if profile == DEFAULT || self.profiles.contains_key(profile) {
            return Ok(());
        }
        let known: Vec<&str> = self.profiles.keys().map(String::as_str).collect();
        let advice = match most_alike(profile, known.iter().copied()) {
            Some(meant) => format!("Did you mean {meant}?"),
            None if known.is_empty() => "It has no profiles at all.".to_owned(),
            None => format!("Available profiles: {}.", known.join(", ")),
        };
        Err(ConfigError::Profile(format!(
            "{} has no profile {profile:?}. {advice} To pass --profile to the nodes, put it after \
             `--`.",
            shown.display()
        )))
    }
}

struct Reader<'a> {
    text: &'a str,
    shown: &'a Path,
    /// The base of relative paths in the file; empty if that is the working directory.
    directory: &'a Path,
    root: &'a Command,
}

impl Reader<'_> {
    fn file(&self) -> Result<File, FileError> {
        let document = DeTable::parse(self.text).map_err(|error| {
            self.error(error.span().unwrap_or_default(), error.message().to_owned())
        })?;
        let mut file = File::default();
        for (key, value) in entries(document.get_ref()) {
            match key.get_ref().as_ref() {
                "profile" => {
                    for (name, profile) in entries(self.table(key, value)?) {
                        let profile = self.profile(name, profile)?;
                        file.profiles.insert(name.get_ref().to_string(), profile);
                    }
                }
                "project" => file.project = Some(self.project(self.table(key, value)?)?),
                "store" => self.store(self.table(key, value)?, &mut file)?,
                _ => return Err(self.unknown(key, "a table", ["profile", "project", "store"])),
            }
        }
        Ok(file)
    }

    fn profile(&self, name: &Key<'_>, profile: &Item<'_>) -> Result<Profile, FileError> {
        let mut sections = Profile::new();
        for (key, options) in entries(self.table(name, profile)?) {
            let Some(command) = COMMANDS.into_iter().find(|known| known == key.get_ref()) else {
                let mut error = self.unknown(key, "a configurable command", COMMANDS);
                if !options.get_ref().is_table() {
                    error.mistake.problem = format!(
                        "options belong to a command: move this one under [profile.{}.test]",
                        name.get_ref()
                    );
                }
                return Err(error);
            };
            let options = entries(self.table(key, options)?).into_iter();
            let options = options.map(|(key, value)| self.option(&[command], key, value));
            sections.insert(command.to_owned(), options.collect::<Result<_, _>>()?);
        }
        Ok(sections)
    }

    fn project(&self, table: &DeTable<'_>) -> Result<Project, FileError> {
        let mut project = Project::default();
        for (key, value) in entries(table) {
            match key.get_ref().as_ref() {
                "challenge" => {
                    let number = self.texts(value, Path::new(""))?.join(",");
                    let unknown = |_| self.expected(value, "a challenge, such as \"3b\"");
                    project.challenge = Some(words::challenge(&number).map_err(unknown)?);
                }
                name if PROJECT_KEYS.contains(&name) => {
                    project.program.push(self.option(&["test"], key, value)?);
                }
                _ => return Err(self.unknown(key, "a project setting", PROJECT_KEYS)),
            }
        }
        Ok(project)
    }

    fn store(&self, table: &DeTable<'_>, file: &mut File) -> Result<(), FileError> {
        const PRUNE: &[&str] = &["store", "prune"];
        for (key, value) in entries(table) {
            match key.get_ref().as_ref() {
                "directory" => {
                    let path = value.get_ref().as_str();
                    let path = path.ok_or_else(|| self.expected(value, "a path in quotes"))?;
                    file.store = Some(self.directory.join(path));
                }
                name if STORE_KEYS.contains(&name) => {
                    let matches = self.parse(PRUNE, &self.option(PRUNE, key, value)?, value)?;
                    file.limits.update_from_arg_matches(&matches).expect("limits are optional");
                }
                _ => return Err(self.unknown(key, "a store setting", STORE_KEYS)),
            }
        }
        Ok(())
    }

    /// One option of the command at `path`. A flag that is off becomes its opposite.
    fn option(&self, path: &[&str], key: &Key<'_>, value: &Item<'_>) -> Result<Entry, FileError> {
        let name = key.get_ref().as_ref();
        if name == NODE_ARGUMENTS {
            return Ok(Entry::new(Source::File, name, &self.texts(value, Path::new(""))?));
        }
        let options = || {
            let is_allowed = |name: &str| !NOT_IN_PROFILES.contains(&name);
            let options = self.command(path).get_arguments();
            options.filter(move |option| option.get_long().is_some_and(is_allowed))
        };
        let mut accepted = options().filter(|option| !option.is_hide_set() || is_ignored(option));
        let Some(option) = accepted.find(|option| option.get_long() == Some(name)) else {
            let visible = options().filter(|option| !option.is_hide_set());
            let kind = format!("an option of `glomers {}`", path.join(" "));
            let known = visible.filter_map(Arg::get_long).chain([NODE_ARGUMENTS]);
            return Err(self.unknown(key, &kind, known));
        };
        if is_flag(option) {
            let is_on = value.get_ref().as_bool();
            let is_on = is_on.ok_or_else(|| self.expected(value, "true or false"))?;
            let name = if is_on { name.to_owned() } else { format!("no-{name}") };
            return Ok(Entry::new(Source::File, &name, &[""; 0]));
        }
        let is_path = option.get_value_hint() == ValueHint::AnyPath;
        let base = if is_path { self.directory } else { Path::new("") };
        let entry = Entry::new(Source::File, name, &self.texts(value, base)?);
        self.parse(path, &entry, value).map(|_| entry)
    }

    /// Parses an option by itself, so that an error has its location in the file.
    fn parse(&self, path: &[&str], entry: &Entry, at: &Item<'_>) -> Result<ArgMatches, FileError> {
        let words = entry.values.iter().map(|value| format!("--{}={value}", entry.name));
        let parser = self.command(path).clone().no_binary_name(true);
        parser.try_get_matches_from(words).map_err(|error| self.expected(at, &expectation(&error)))
    }

    fn command(&self, path: &[&str]) -> &Command {
        path.iter().fold(self.root, |parent, name| parent.find_subcommand(name).expect("it exists"))
    }

    /// A value, or each value of a list, in command-line form.
    fn texts(&self, value: &Item<'_>, base: &Path) -> Result<Vec<String>, FileError> {
        let text = |value: &Item<'_>| match value.get_ref() {
            DeValue::String(text) if base == Path::new("") => Ok(text.to_string()),
            DeValue::String(text) => Ok(base.join(text.as_ref()).display().to_string()),
            DeValue::Integer(number) => i128::from_str_radix(number.as_str(), number.radix())
                .map(|number| number.to_string())
                .map_err(|_| self.expected(value, "a smaller number")),
            DeValue::Float(number) => Ok(number.as_str().to_owned()),
            DeValue::Datetime(date) => Ok(date.to_string()),
            _ => Err(self.expected(value, "a string or a number")),
        };
        match value.get_ref() {
            DeValue::Array(values) => values.iter().map(text).collect(),
            _ => Ok(vec![text(value)?]),
        }
    }

    fn table<'a>(&self, key: &Key<'_>, value: &'a Item<'a>) -> Result<&'a DeTable<'a>, FileError> {
        value
            .get_ref()
            .as_table()
            .ok_or_else(|| self.expected(value, &format!("a table, [{}]", key.get_ref())))
    }

    fn unknown<'a>(
        &self,
        key: &Key<'_>,
        kind: &str,
        known: impl IntoIterator<Item = &'a str>,
    ) -> FileError {
        let known: Vec<&str> = known.into_iter().collect();
        let advice = match most_alike(key.get_ref(), known.iter().copied()) {
            Some(meant) => format!("Did you mean `{meant}`?"),
            None if known.len() <= 5 => format!("Expected one of: {}.", known.join(", ")),
            None => "`--help` lists the options.".to_owned(),
        };
        self.error(key.span(), format!("`{}` is not {kind}. {advice}", key.get_ref()))
    }

    fn expected(&self, value: &Item<'_>, what: &str) -> FileError {
        FileError {
            path: self.shown.to_owned(),
            mistake: Mistake::unexpected(self.text, value, what),
        }
    }

    fn error(&self, span: Range<usize>, problem: String) -> FileError {
        FileError { path: self.shown.to_owned(), mistake: Mistake::new(self.text, span, problem) }
    }
}

/// Extracts what a value parser expected from its error.
fn expectation(error: &clap::Error) -> String {
    if let Some(ContextValue::Strings(values)) = error.get(ContextKind::ValidValue)
        && !values.is_empty()
    {
        let suggested = match error.get(ContextKind::SuggestedValue) {
            Some(ContextValue::String(value)) => format!(" (did you mean {value}?)"),
            _ => String::new(),
        };
        return format!("one of {}{suggested}", values.join(", "));
    }
    match error.source() {
        // Our own parsers say what they expected.
        Some(source) => source.to_string().trim_start_matches("expected ").to_owned(),
        None => "one value".to_owned(),
    }
}
