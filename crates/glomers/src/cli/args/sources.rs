//! The sources that can set an option, and their order of precedence.

use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, FromArgMatches};
use glomers_check::CompactSort;
use glomers_plan::Date;
use glomers_platform::shell;

use super::store::{DEFAULT_STORE, LimitArguments};
use crate::cli::error::CliError;
use crate::cli::terminal::output;

/// The name of the positional argument that follows `--`.
pub(super) const NODE_ARGUMENTS: &str = "arguments";
/// Options that each name the nodes. One source may combine them, but two sources may not.
const NODE_OPTIONS: [&str; 4] = ["node-count", "node", "nodes", "nodes-file"];

/// Where an option was set, from the lowest precedence to the highest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    /// `glomers.toml`.
    File,
    /// The official options of a challenge, as in `glomers test 3c`.
    Challenge,
    /// A bare word of the command line, such as `./node` for `--bin ./node`.
    Word,
    /// An option of the command line.
    CommandLine,
}

/// One option, as its source spells it.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    /// The long name without dashes, or the id of a positional argument.
    pub(super) name: String,
    /// Empty for a flag.
    pub(super) values: Vec<String>,
    pub(super) source: Source,
}

impl Entry {
    pub(super) fn new(source: Source, name: &str, values: &[impl ToString]) -> Self {
        let values = values.iter().map(ToString::to_string).collect();
        Self { name: name.to_owned(), values, source }
    }

    /// The words that set `argument` on a command line.
    pub(super) fn to_words(&self, argument: &Arg) -> Vec<String> {
        let Self { name, values, .. } = self;
        if argument.is_positional() {
            return values.clone();
        }
        if !argument.get_action().takes_values() {
            return vec![format!("--{name}")];
        }
        let values = match argument.get_value_delimiter() {
            Some(delimiter) if !values.is_empty() => vec![values.join(&delimiter.to_string())],
            _ => values.clone(),
        };
        let words = |value: String| match argument.get_short() {
            _ if argument.is_require_equals_set() || value.starts_with('-') => {
                vec![format!("--{name}={value}")]
            }
            // `shell::with_seeds` removes `--jobs` by that name.
            Some(short) if name != "jobs" => vec![format!("-{short}"), value],
            _ => vec![format!("--{name}"), value],
        };
        values.into_iter().flat_map(words).collect()
    }
}

/// The options of one invocation, each from the highest source that sets it.
#[derive(Debug)]
pub(crate) struct Sources {
    /// The innermost subcommand.
    command: Command,
    /// Its names: `store`, `list`.
    path: Vec<String>,
    entries: Vec<Entry>,
    /// The project's store, which `--store` does not change.
    pub(crate) project_store: PathBuf,
    /// The limits under `[store]` in `glomers.toml`.
    pub(crate) limits: LimitArguments,
    /// Notes on where options came from, printed unless `--quiet` is set.
    pub(crate) notes: Vec<String>,
}

impl Sources {
    /// The options of a parsed command line.
    pub(super) fn of_command_line(root: &Command, matches: &ArgMatches, argv: &[String]) -> Self {
        let (mut command, mut matches, mut path) = (root, matches, Vec::new());
        while let Some((name, inner)) = matches.subcommand() {
            command = command.find_subcommand(name).expect("clap has matched it");
            matches = inner;
            path.push(name.to_owned());
        }
        let id = |argument: &Arg| argument.get_id().to_string();
        let is_typed = |argument: &&Arg| {
            // A lone `--` overrides the node arguments of the file.
            matches.value_source(&id(argument)) == Some(ValueSource::CommandLine)
                || argument.is_last_set() && argv.iter().any(|word| word == "--")
        };
        let mut typed: Vec<&Arg> = command.get_arguments().filter(is_typed).collect();
        typed.compact_sort_by_key(|argument| matches.index_of(&id(argument)));
        let entry = |argument: &Arg| {
            let values = matches.get_raw(&id(argument)).into_iter().flatten();
            let values: Vec<_> = values.map(|value| value.to_string_lossy()).collect();
            let values = if argument.get_action().takes_values() { &values[..] } else { &[] };
            Entry::new(Source::CommandLine, name_of(argument), values)
        };
        Self {
            entries: typed.into_iter().map(entry).collect(),
            command: command.clone(),
            path,
            project_store: PathBuf::from(DEFAULT_STORE),
            limits: LimitArguments::default(),
            notes: Vec::new(),
        }
    }

    /// Adds a source with lower precedence than the existing ones, except for overridden entries.
    pub(super) fn add_below(&mut self, mut entries: Vec<Entry>) {
        let is_open = |new: &Entry| !self.entries.iter().any(|old| self.compete(old, new));
        entries.retain(is_open);
        self.entries.splice(0..0, entries);
    }

    /// Whether two entries decide the same thing.
    fn compete(&self, one: &Entry, other: &Entry) -> bool {
        let conflicts = |one: &str, other: &str| {
            let conflicting =
                self.argument(one).map(|one| self.command.get_arg_conflicts_with(one));
            conflicting.into_iter().flatten().any(|argument| name_of(argument) == other)
        };
        let (one, other) = (one.name.as_str(), other.name.as_str());
        one.trim_start_matches("no-") == other.trim_start_matches("no-")
            || NODE_OPTIONS.contains(&one) && NODE_OPTIONS.contains(&other)
            || conflicts(one, other)
            || conflicts(other, one)
    }

    /// Sets an option from a bare word.
    pub(super) fn set(&mut self, name: &str, values: &[impl ToString]) {
        self.remove(name);
        self.entries.push(Entry::new(Source::Word, name, values));
    }

    /// Sets `--date` to the date of a plan, so that a stored command line has no `today`.
    pub(crate) fn pin_date(&mut self, date: Date) {
        self.set("date", &[date]);
    }

    /// Removes an option, and returns its values.
    pub(super) fn remove(&mut self, name: &str) -> Vec<String> {
        let index = self.entries.iter().position(|entry| entry.name == name);
        index.map(|index| self.entries.remove(index).values).unwrap_or_default()
    }

    /// Completes the arguments that clap read from the command line with all other sources.
    ///
    /// # Errors
    /// If `glomers.toml` sets two options that conflict.
    pub(crate) fn merge<T: FromArgMatches>(&self, mut arguments: T) -> Result<T, CliError> {
        let words = self.words(|entry| entry.source < Source::CommandLine);
        if words.is_empty() {
            return Ok(arguments);
        }
        let parser = self.command.clone().no_binary_name(true);
        let merged =
            parser.mut_args(|argument| argument.required(false)).try_get_matches_from(words);
        let merged = merged.and_then(|mut matches| {
            // Defaults must not overwrite what the command line has set.
            for id in self.command.get_arguments().map(|argument| argument.get_id().as_str()) {
                if matches.value_source(id) == Some(ValueSource::DefaultValue) {
                    matches.try_clear_id(id).expect("the command has this argument");
                }
            }
            arguments.update_from_arg_matches_mut(&mut matches)
        });
        merged.map(|()| arguments).map_err(|error| {
            let text = error.to_string();
            let problem = text.lines().next().unwrap_or_default().trim_start_matches("error: ");
            CliError::Arguments(format!("glomers.toml: {problem}."))
        })
    }

    /// A command line with the same meaning, which depends on neither a challenge nor the file. It
    /// is for printing and storing only.
    pub(crate) fn to_argv(&self) -> Vec<String> {
        [vec![shell::program()], self.path.clone(), self.words(|_| true)].concat()
    }

    fn words(&self, is_wanted: impl Fn(&Entry) -> bool) -> Vec<String> {
        let (mut words, mut last) = (Vec::new(), Vec::new());
        for entry in self.entries.iter().filter(|entry| is_wanted(entry)) {
            let argument = self.argument(&entry.name).expect("entries are options of the command");
            let part = if argument.is_last_set() { &mut last } else { &mut words };
            part.extend(entry.to_words(argument));
        }
        words.extend((!last.is_empty()).then(|| "--".to_owned()));
        [words, last].concat()
    }

    /// Warns about each of these options that is on the command line, even with `--quiet`.
    /// `context` completes the sentence "--name has no effect".
    pub(crate) fn warn_unused(&self, names: &[&str], context: &str) {
        for name in names.iter().filter(|name| self.is_typed(name)) {
            match *name {
                NODE_ARGUMENTS => warn(&format!("the node's arguments have no effect {context}")),
                _ => warn(&format!("--{name} has no effect {context}")),
            }
        }
    }

    /// The name of the command, such as `test` or `store`.
    pub(crate) fn command_name(&self) -> &str {
        &self.path[0]
    }

    /// Whether the command names a challenge, whose official options then apply.
    pub(crate) fn has_challenge(&self) -> bool {
        self.has_any_from(Source::Challenge)
    }

    /// Whether any option has its value from this source.
    pub(super) fn has_any_from(&self, source: Source) -> bool {
        self.entries.iter().any(|entry| entry.source == source)
    }

    pub(super) fn command(&self) -> &Command {
        &self.command
    }

    pub(super) fn argument(&self, name: &str) -> Option<&Arg> {
        self.command.get_arguments().find(|argument| name_of(argument) == name)
    }

    pub(super) fn get(&self, name: &str) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.name == name)
    }

    /// The value of an option that takes one, as its source spells it.
    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        self.get(name)?.values.last().map(String::as_str)
    }

    /// Whether any source sets an option.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// Whether an option has its value from a challenge.
    pub(crate) fn is_official(&self, name: &str) -> bool {
        self.get(name).is_some_and(|entry| entry.source == Source::Challenge)
    }

    /// Whether the command line sets an option, by its name or by a bare word.
    pub(crate) fn is_typed(&self, name: &str) -> bool {
        self.get(name).is_some_and(|entry| entry.source >= Source::Word)
    }
}

/// The name by which sources refer to an argument.
pub(super) fn name_of(argument: &Arg) -> &str {
    argument.get_long().unwrap_or(argument.get_id().as_str())
}

pub(super) fn warn(sentence: &str) {
    output::note(&format!("warning: {sentence}."));
}
