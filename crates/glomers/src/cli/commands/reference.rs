//! `glomers doc`: the pages of the book. The reference comes from the command line's own
//! definition.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::io;
use std::path::PathBuf;

use anstyle::Style;
use clap::builder::PossibleValue;
use clap::{Arg, Args, Command};

use crate::cli::args::workload;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::help::{self, Niche};
use crate::cli::terminal::output;
use crate::course::{book, doc};
use crate::text::markdown;

/// The options of `glomers doc`.
#[derive(Debug, Args)]
pub(crate) struct DocArguments {
    /// Page or section to print, such as `getting-started`, `commands` or `python`. Omit it to list
    /// the pages.
    page: Option<String>,

    /// Print the protocol of the workload that this file defines.
    #[arg(long, value_name = "FILE", conflicts_with = "page")]
    workload_file: Option<PathBuf>,
}

/// Longer lines are hard to read, however wide the terminal is.
const MAX_COLUMNS: usize = 100;

/// The environment variables that Rust nodes and their tests read.
const ENVIRONMENT: [(&str, &str); 4] = [
    (
        "GLOMERS_LOG",
        "The log level of Rust nodes: `error`, `warn`, `info` (the default), `debug` (every line \
         received and sent) or `trace`.",
    ),
    ("GLOMERS_SEEDS", "In `cargo test`: how many seeds `glomers_workbench::seeds` returns."),
    ("GLOMERS_FIRST_SEED", "In `cargo test`: the first of those seeds."),
    (
        "GLOMERS_SCHEDULE",
        "In `cargo test`: the default schedule of simulations: `random`, `pct` or `pos`.",
    ),
];

impl DocArguments {
    pub(crate) fn run(self, command_line: &Command) -> Result<ExitStatus, CliError> {
        let mut page = match (&self.workload_file, self.page.as_deref()) {
            (Some(path), _) => doc::workload_section(workload::read(path)?.0),
            (None, None) => book::contents(),
            (None, Some("commands" | "reference")) => reference_page(command_line),
            (None, Some(name)) => book::page(name).map_err(CliError::Arguments)?,
        };
        // A pipe or a file gets the Markdown itself.
        if let Some(columns) = output::columns(&io::stdout()) {
            page = markdown::render(&page, columns.min(MAX_COLUMNS), Style::new().bold()) + "\n";
        }
        output::print_page(page.trim_start())?;
        Ok(ExitStatus::Valid)
    }
}

/// Every command with its options, in Markdown.
fn reference_page(command_line: &Command) -> String {
    let mut page = "# Commands\n\n\
         `glomers COMMAND --help` prints most of these descriptions, and `-h` a summary.\n\n\
         ## Exit statuses\n\n\
         | status | meaning |\n\
         |---|---|\n"
        .to_owned();
    for (status, meaning) in ExitStatus::MEANINGS {
        let _ = writeln!(page, "| {} | {meaning} |", status.code());
    }
    page.push_str(
        "\n## Environment\n\n\
         Glomers also [sets variables](protocol.md#the-process) for each node.\n\n\
         | variable | meaning |\n\
         |---|---|\n",
    );
    for (name, meaning) in ENVIRONMENT {
        let _ = writeln!(page, "| `{name}` | {meaning} |");
    }
    page.push_str(
        "\n\
         ## Commands\n\n\
         Positional arguments are recognized by their form: a challenge, a workload, a path or a \
         number. `glomers test 3c ./my-node` runs the test of challenge 3c on that program, and \
         `glomers serve 9000` uses that port.\n",
    );
    let test = command_line.find_subcommand("test").expect("there is such a command");
    let mut homes = test.get_arguments().map(|option| (row(option), "test".to_owned())).collect();
    for command in help::commands(command_line) {
        page.push_str(&section(command, command.get_name(), test, &mut homes));
    }
    page
}

/// A command with its options and subcommands. A command that takes a plan refers to `glomers test`
/// for the options that they share. Any other option is also described only once: `homes` maps its
/// row to the command that has the description.
fn section(
    command: &Command,
    title: &str,
    test: &Command,
    homes: &mut BTreeMap<String, String>,
) -> String {
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    let mut text = format!("\n### `glomers {title}`\n\n{about}.\n");
    let offers = |command: &Command, option: &Arg| {
        let mut options = command.get_arguments().filter(|other| !other.is_hide_set());
        options.any(|other| other.get_long().is_some() && other.get_long() == option.get_long())
    };
    let is_like_test =
        title != "test" && command.get_arguments().any(|it| it.get_id() == "nemesis_script");
    if is_like_test {
        let lacking = test.get_arguments().filter(|it| offers(test, it) && !offers(command, it));
        let lacking: Vec<&str> = lacking.filter_map(Arg::get_long).collect();
        let _ = writeln!(
            text,
            "\nIt accepts the options of [`glomers test`](#glomers-test), except `--{}`. It also \
             accepts:",
            lacking.join("`, `--")
        );
    }
    let is_repeated = |option: &Arg| {
        is_like_test
            && offers(test, option)
            && !matches!(option.get_long(), Some("format" | "quiet" | "seed"))
    };
    let is_shown = |argument: &&Arg| {
        let belongs_to_a_fault = Niche::of(argument) == Some(Niche::Fault);
        !argument.is_hide_set() && !is_repeated(argument) && !belongs_to_a_fault
    };
    let mut rows = String::new();
    let mut shared: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for argument in command.get_arguments().filter(is_shown) {
        let home = homes.entry(row(argument)).or_insert_with(|| title.to_owned());
        if home == title {
            rows.push_str(&row(argument));
        } else {
            let long = argument.get_long().map(|long| format!("`--{long}`"));
            shared.entry(home.clone()).or_default().push(long.unwrap_or_else(|| name(argument)));
        }
    }
    if !rows.is_empty() {
        let _ = write!(text, "\n| option | meaning |\n|---|---|\n{rows}");
    }
    if title == "test" {
        text.push_str("\nEach fault has further options, which `glomers explain FAULT` lists.\n");
    }
    for (home, names) in shared {
        let anchor = home.replace(' ', "-");
        let _ = writeln!(text, "\nAs for [`{home}`](#glomers-{anchor}): {}.", names.join(", "));
    }
    for part in command.get_subcommands() {
        text.push_str(&section(part, &format!("{title} {}", part.get_name()), test, homes));
    }
    text
}

fn row(argument: &Arg) -> String {
    format!("| {} | {} |\n", name(argument), meaning(argument).replace('|', "\\|"))
}

/// How an argument is typed: `-w, --workload NAME`.
fn name(argument: &Arg) -> String {
    let value =
        argument.get_value_names().and_then(|names| names.first()).map(|name| format!(" {name}"));
    let value = value.filter(|_| argument.get_action().takes_values()).unwrap_or_default();
    match (argument.get_short(), argument.get_long()) {
        (Some(short), Some(long)) => format!("`-{short}, --{long}{value}`"),
        (None, Some(long)) => format!("`--{long}{value}`"),
        _ => format!("`{}`", value.trim()),
    }
}

fn meaning(argument: &Arg) -> String {
    let mut text = help::full_text(argument).replace("\n\n", " ");
    // Clap removes the final period.
    if !text.ends_with(['.', ']', ')']) {
        text.push('.');
    }
    if !argument.get_action().takes_values() {
        return text;
    }
    let defaults = argument.get_default_values().iter();
    let defaults: Vec<_> = defaults.map(|value| value.to_string_lossy()).collect();
    if !defaults.is_empty() {
        let _ = write!(text, " Default: `{}`.", defaults.join("`, `"));
    }
    let values = argument.get_possible_values();
    let values = values.iter().filter(|value| !value.is_hide_set());
    let values: Vec<&str> = values.map(PossibleValue::get_name).collect();
    if !values.is_empty() {
        let _ = write!(text, " One of `{}`.", values.join("`, `"));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reference_page_is_up_to_date() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/src/commands.md");
        let written = std::fs::read_to_string(path).unwrap_or_default();
        let page = reference_page(&super::super::definition());
        assert!(
            written == page,
            "docs/src/commands.md is out of date; run `glomers doc commands > \
             docs/src/commands.md`"
        );
    }
}
