//! The layout of the help pages: commands in groups, and a `-h` that fits on one screen.
//!
//! `-h` shows the first sentence of each common option. `--help`, the manual and the reference show
//! everything.

use std::fmt::Write;

use clap::builder::StyledStr;
use clap::{Arg, Command};

/// The groups of `glomers --help`. The last group also gets every command that is not listed.
const GROUPS: [(&str, &str); 4] = [
    ("Getting started", "new challenge test why serve"),
    ("Finding and fixing bugs", "sweep accept logs shrink replay keep diff"),
    ("Learning", "explain doc playground demo"),
    ("Other commands", "check store export"),
];

/// The commands with too many options for one screen, and the options that their `-h` shows.
const COMMON_OPTIONS: [(&str, &str); 5] = [
    ("challenge", "explain hint bin time-limit seed virtual format quiet verbose"),
    ("test", "bin cluster workload node-count time-limit rate latency nemesis virtual seed quiet"),
    ("sweep", "bin workload node-count time-limit nemesis seeds fixed jobs stop-at-first quiet"),
    ("diff", "workload node-count time-limit rate nemesis seeds jobs markdown format"),
    ("check analyze", "test workload checker time-limit initial compat format otlp"),
];

/// Applies the layout to the definition of the command line.
pub(super) fn arrange(root: Command) -> Command {
    let root = root.mut_subcommands(|command| {
        let common = COMMON_OPTIONS.iter().find(|(names, _)| has_word(names, command.get_name()));
        shorten(command, common.map(|(_, options)| *options))
    });
    let heading = *root.get_styles().get_header();
    let literal = *root.get_styles().get_literal();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (title, commands) in groups(&root) {
        let _ = writeln!(template, "\n{heading}{title}:{heading:#}");
        for command in commands {
            let about = text(command.get_about());
            let _ = writeln!(template, "  {literal}{:<11}{literal:#}  {about}", command.get_name());
        }
    }
    let _ = write!(template, "\n{heading}Options:{heading:#}\n{{options}}{{after-help}}");
    root.help_template(template)
}

/// The visible commands, with the title of each group.
pub(super) fn groups(root: &Command) -> [(&'static str, Vec<&Command>); 4] {
    let mut groups = GROUPS.map(|(title, names)| {
        (title, names.split(' ').filter_map(|name| root.find_subcommand(name)).collect::<Vec<_>>())
    });
    let is_listed = |name| GROUPS.iter().any(|(_, names)| has_word(names, name));
    let visible = root.get_subcommands().filter(|command| !command.is_hide_set());
    let [.., (_, others)] = &mut groups;
    others.extend(visible.filter(|command| !is_listed(command.get_name())));
    groups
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
    fn the_lists_name_commands_and_options_that_exist() {
        let root = definition();
        for name in GROUPS.iter().flat_map(|(_, names)| names.split(' ')) {
            assert!(root.find_subcommand(name).is_some(), "{name}");
        }
        for (names, options) in COMMON_OPTIONS {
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
