//! The layout of the help pages: commands in groups, and a `-h` that fits on one screen.
//!
//! `-h` shows the first sentence of each common option. `--help` describes the others too, but only
//! names those that few users need. The manual pages describe everything.

use std::fmt::Write;

use clap::builder::StyledStr;
use clap::{Arg, Command};
use glomers_check::CompactSort;
use glomers_report::serve::has_playground;
use glomers_run::registry;

use crate::text::wrap;

/// The groups of `glomers --help`. It only names the commands that are not listed.
const GROUPS: [(&str, &str); 4] = [
    ("Getting started", "new init challenge test why serve"),
    ("Finding and fixing bugs", "sweep accept logs shrink replay keep diff"),
    ("Learning", "explain doc playground"),
    ("Histories and stored runs", "check store export"),
];

/// The commands that `glomers` without arguments describes. It only names the others.
const COMMON_COMMANDS: &str = "new init challenge test sweep why shrink keep check serve doc";

/// The commands with too many options for one screen, and the options that their `-h` shows.
const COMMON_OPTIONS: [(&str, &str); 5] = [
    ("challenge", "explain hint bin time-limit seed virtual format quiet verbose"),
    ("test", "bin cluster workload node-count time-limit rate latency nemesis virtual seed quiet"),
    ("sweep", "bin cluster workload seeds budget jobs stop-at-first quiet"),
    ("diff", "workload node-count time-limit rate nemesis seeds jobs markdown format"),
    ("check analyze", "test workload checker time-limit initial compat format otlp"),
];

/// The options that exist for Maelstrom's command lines.
const MAELSTROM_OPTIONS: &str = "node nodes nodes-file log-net-send log-net-recv test-count strict";

/// The headings in the help of `sweep`, with their options. The other options apply to any sweep.
const SWEEP_HEADINGS: [(&str, &str); 3] = [
    (
        "Workloads",
        "bin workload workload-file node-count time-limit rate concurrency vary fixed exhaustive \
         availability expect fail-fast message-limit compat txn",
    ),
    (
        "Network and faults",
        "latency latency-dist links simulate-tcp schedule nemesis nemesis-interval nemesis-delay \
         nemesis-kill-storage nemesis-script",
    ),
    ("CI", "shard out format"),
];

/// The examples that end the help of the main commands. `-h` has only the first.
const EXAMPLES: [(&str, &[&str]); 9] = [
    ("new", &["3a --language go", "wallet --cluster service"]),
    ("init", &["-- make test"]),
    ("challenge", &["3c ./node", "3c --hint"]),
    ("test", &["broadcast ./node --nemesis partition --virtual", "cluster.toml"]),
    ("sweep", &["cluster.toml --budget 10m", "lin-kv ./node --stop-at-first"]),
    ("shrink", &["store/latest --max-runs 100"]),
    ("replay", &["store/latest/shrunk.txt"]),
    ("keep", &["store/latest"]),
    ("check", &["history.edn", "history.json --checker register --initial 0"]),
];

/// The options of `test` whose defaults don't hold in a sweep, and what holds instead.
const SWEEP_DEFAULTS: [(&str, &str); 4] = [
    ("node-count", "up to 5"),
    ("time-limit", "10 s at first, up to 60"),
    ("rate concurrency latency latency-dist nemesis-interval", "chosen by each seed"),
    ("nemesis-kill-storage", "kept, unsynced-lost or torn; kept with --nemesis"),
];

/// Why `--help` only names an option.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Niche {
    Workload,
    Fault,
    Maelstrom,
}

impl Niche {
    const ALL: [Self; 3] = [Self::Workload, Self::Fault, Self::Maelstrom];

    pub(super) fn of(option: &Arg) -> Option<Self> {
        if option.is_hide_set() {
            return None;
        }
        let name = option.get_id().as_str();
        if !registry::owners(name).is_empty() {
            return Some(if name.starts_with("nemesis-") { Self::Fault } else { Self::Workload });
        }
        let is_maelstroms = option.get_long().is_some_and(|it| has_word(MAELSTROM_OPTIONS, it));
        is_maelstroms.then_some(Self::Maelstrom)
    }

    fn title(self) -> &'static str {
        match self {
            Self::Workload => "Options of single workloads (see `glomers explain WORKLOAD`)",
            Self::Fault => "Options of single faults (see `glomers explain FAULT`)",
            Self::Maelstrom => "Options of Maelstrom (see `glomers doc commands`)",
        }
    }
}

/// Applies the layout to the definition of the command line.
pub(super) fn arrange(root: Command) -> Command {
    let root = root.mut_subcommands(|mut command| {
        let name = command.get_name().to_owned();
        let common = COMMON_OPTIONS.iter().find(|(names, _)| has_word(names, &name));
        command = shorten(command, common.map(|(_, options)| *options));
        if has_word("test sweep diff check", &name) {
            command = Niche::ALL.into_iter().rev().fold(command, only_name);
        }
        if name == "sweep" {
            command = command.mut_args(with_sweep_default).mut_args(with_sweep_heading);
        }
        with_examples(command)
    });

    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (title, names) in GROUPS {
        template += &section(&root, title, names);
    }
    let others = other_commands(&root, &GROUPS.map(|(_, names)| names).join(" "));
    let heading = *root.get_styles().get_header();
    let _ = write!(template, "\n{others}\n\n{heading}Options:{heading:#}\n");
    root.help_template(template + "{options}{after-help}")
}

/// What `glomers` without arguments prints. It fits on one screen.
pub(super) fn overview(root: &Command) -> String {
    format!(
        "{}\n\n{}\n{}\n{}\n\nFor more, run `glomers --help` or `glomers COMMAND -h`.",
        wrap::lines(&text(root.get_about()), "", ""),
        root.clone().render_usage().ansi(),
        section(root, "Common commands", COMMON_COMMANDS),
        other_commands(root, COMMON_COMMANDS),
    )
}

/// An empty line, a heading, and a line for each of these commands.
fn section(root: &Command, title: &str, names: &str) -> String {
    let (heading, literal) = (root.get_styles().get_header(), root.get_styles().get_literal());
    let mut lines = format!("\n{heading}{title}:{heading:#}\n");
    for command in offered(root).filter(|command| has_word(names, command.get_name())) {
        let about = text(command.get_about());
        let _ = writeln!(lines, "  {literal}{:<11}{literal:#}  {about}", command.get_name());
    }
    lines
}

/// A paragraph with the names of the commands that are not `described`.
fn other_commands(root: &Command, described: &str) -> String {
    let names = offered(root).map(Command::get_name).filter(|name| !has_word(described, name));
    wrap::lines(&Vec::from_iter(names).join(", "), "Other commands: ", "  ")
}

/// The documented commands, in the order of their groups.
pub(super) fn commands(root: &Command) -> Vec<&Command> {
    let order = Vec::from_iter(GROUPS.iter().flat_map(|(_, names)| names.split(' ')));
    let mut commands = Vec::from_iter(root.get_subcommands().filter(|it| !it.is_hide_set()));
    commands.compact_sort_by_key(|command| {
        order.iter().position(|name| *name == command.get_name()).unwrap_or(order.len())
    });
    commands
}

/// The documented commands that work in this build.
fn offered(root: &Command) -> impl Iterator<Item = &Command> {
    let works = |command: &&Command| command.get_name() != "playground" || has_playground();
    commands(root).into_iter().filter(works)
}

/// Replaces the descriptions of a niche's options by a list of their names, before the other text
/// that ends `--help`.
fn only_name(command: Command, niche: Niche) -> Command {
    let is_named = |option: &Arg| Niche::of(option) == Some(niche);
    let mut names = Vec::new();
    for option in command.get_arguments().filter(|option| is_named(option)) {
        names.extend(option.get_short().map(|short| format!("-{short}")));
        names.extend(option.get_long().map(|long| format!("--{long}")));
    }
    if names.is_empty() {
        return command;
    }

    let rest = text(command.get_after_long_help().or(command.get_after_help()));
    let ending = format!("{}:\n  {}\n\n{rest}", niche.title(), names.join(", "));
    command.after_long_help(ending.trim_end().to_owned()).mut_args(|option| {
        if is_named(&option) { option.hide_short_help(true).hide_long_help(true) } else { option }
    })
}

/// Limits a command's `-h` to first sentences, and to the `common` options if there is such a list.
fn shorten(command: Command, common: Option<&str>) -> Command {
    command.mut_subcommands(|inner| shorten(inner, None)).mut_args(|argument| {
        let is_rare = argument.get_long().zip(common).is_some_and(|(it, all)| !has_word(all, it));
        let short = text(argument.get_help());
        let first_sentence = short.split_once(". ").map(|(first, _)| first.to_owned());
        if argument.is_hide_set() || !is_rare && first_sentence.is_none() {
            return argument;
        }
        let long = full_text(&argument);
        argument.long_help(long).help(first_sentence.unwrap_or(short)).hide_short_help(is_rare)
    })
}

fn with_examples(command: Command) -> Command {
    let Some((name, examples)) = EXAMPLES.iter().find(|it| it.0 == command.get_name()) else {
        return command;
    };
    let lines = Vec::from_iter(examples.iter().map(|words| format!("glomers {name} {words}")));
    let rest = text(command.get_after_long_help().or(command.get_after_help()));
    let long = format!("Examples:\n  {}\n\n{rest}", lines.join("\n  "));
    let short = format!("Example: {}\n\n{}", lines[0], text(command.get_after_help()));
    command.after_help(short.trim_end().to_owned()).after_long_help(long.trim_end().to_owned())
}

fn with_sweep_default(argument: Arg) -> Arg {
    let name = argument.get_long().unwrap_or_default();
    let Some((_, default)) = SWEEP_DEFAULTS.iter().find(|it| has_word(it.0, name)) else {
        return argument;
    };
    let [short, long] = [text(argument.get_help()), full_text(&argument)].map(|text| {
        format!("{} [default: {default}]", text.split(" [default: ").next().unwrap_or_default())
    });
    argument.hide_default_value(true).help(short).long_help(long)
}

fn with_sweep_heading(option: Arg) -> Arg {
    let name = option.get_long().unwrap_or_default();
    match SWEEP_HEADINGS.iter().find(|(_, names)| has_word(names, name)) {
        Some((heading, _)) => option.help_heading(*heading),
        None => option,
    }
}

/// The description of an argument in `--help`.
pub(super) fn full_text(argument: &Arg) -> String {
    text(argument.get_long_help().or(argument.get_help()))
}

/// The text of a description. Descriptions have no styles, and searching all of them for styles to
/// remove would take most of the program's startup time.
fn text(description: Option<&StyledStr>) -> String {
    description.map(|text| text.ansi().to_string()).unwrap_or_default()
}

fn has_word(words: &str, word: &str) -> bool {
    words.split(' ').any(|other| other == word)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::commands::definition;

    #[test]
    fn short_help_fits_on_a_screen_and_long_help_has_every_option() {
        let mut root = definition().term_width(80);
        root.build();
        let mut commands = vec![root];
        while let Some(mut command) = commands.pop() {
            let short = command.render_help().to_string();
            let width = short.lines().map(|line| line.chars().count()).max();
            assert!(short.lines().count() <= 45 && width <= Some(80), "{short}");
            let long = command.render_long_help().to_string();
            assert!(command.get_arguments().all(|it| !full_text(it).contains('\x1b')), "{long}");
            let visible = command.get_arguments().filter(|argument| !argument.is_hide_set());
            for name in visible.filter_map(Arg::get_long) {
                assert!(long.contains(&format!("--{name}")), "no --{name} in:\n{long}");
            }
            commands.extend(command.get_subcommands().cloned());
        }
    }

    #[test]
    fn every_example_parses() {
        for (name, examples) in EXAMPLES {
            for words in examples {
                let line = ["glomers", name].into_iter().chain(words.split(' '));
                definition().try_get_matches_from(line).expect(words);
            }
        }
    }

    #[test]
    fn the_lists_name_commands_and_options_that_exist() {
        let root = definition();
        let lists = GROUPS.iter().map(|(_, names)| *names).chain([COMMON_COMMANDS]);
        for name in lists.flat_map(|names| names.split(' ')) {
            assert!(root.find_subcommand(name).is_some(), "{name}");
        }
        let headings = SWEEP_HEADINGS.map(|(_, options)| ("sweep", options));
        for (names, options) in COMMON_OPTIONS.into_iter().chain(headings) {
            // The last command of a row has all of its options.
            let command =
                root.find_subcommand(names.rsplit(' ').next().expect(names)).expect(names);
            for option in options.split(' ') {
                assert!(
                    command.get_arguments().any(|it| it.get_long() == Some(option)),
                    "{option}"
                );
            }
        }
    }
}
