//! Options that a command accepts but does not obey, because Maelstrom, Docker Compose or
//! `glomers test` accepts them. `--help` lists them, and each one produces a warning.

use clap::{Arg, ArgAction, Command};

use super::sources::{Sources, name_of, warn};

/// Maelstrom's options for remote hosts. A name that ends in `=` takes a value.
const REMOTE: &str = "no-ssh ssh-private-key= strict-host-key-checking username= password= \
    leave-db-running logging-json";
/// Options of `glomers test` that concern a single run.
const SINGLE_RUN: &str = "report history-limit= virtual check-determinism log-stderr \
    log-net-send log-net-recv test-count=";

/// Options of Maelstrom's `demo` that each demonstration chooses for itself.
const DEMO: &str = "bin= workload= node= nodes-file= concurrency= latency-dist= nemesis= \
    nemesis-interval= availability= topology= consistency-models= key-count= max-txn-length= \
    max-writes-per-key= log-net-send log-net-recv test-count=";

/// The ignored options of each command. Only an option of another tool may be added.
const IGNORED: [(&str, &[&str]); 5] = [
    ("demo", &[DEMO, REMOTE]),
    ("test", &[REMOTE]),
    ("sweep", &[SINGLE_RUN, REMOTE]),
    ("logs", &["follow"]),
    ("diff", &[SINGLE_RUN, "verbose seed= bin= quiet store= profile= no-config", REMOTE]),
];

/// Marks the options, which are hidden, so the heading itself is never shown.
const HEADING: &str = "Ignored";

/// Adds the ignored options to their commands, and lists them at the end of `--help`.
pub(crate) fn add(root: Command) -> Command {
    IGNORED.iter().fold(root, |root, (command, lists)| {
        let options: Vec<Arg> = lists.iter().flat_map(|list| list.split(' ')).map(option).collect();
        let spellings = options.iter().flat_map(|option| {
            let short = option.get_short().map(|short| format!("-{short}"));
            short.into_iter().chain([format!("--{}", name_of(option))])
        });
        let help = format!(
            "Accepted for compatibility, and ignored with a warning: {}",
            spellings.collect::<Vec<_>>().join(", ")
        );
        root.mut_subcommand(command, |command| command.args(options).after_long_help(help))
    })
}

fn option(entry: &'static str) -> Arg {
    let name = entry.trim_end_matches('=');
    Arg::new(name)
        .long(name)
        .short(
            name.chars()
                .next()
                .filter(|_| matches!(name, "follow" | "quiet" | "verbose" | "workload" | "node")),
        )
        .action(if name == entry { ArgAction::SetTrue } else { ArgAction::Set })
        .help_heading(HEADING)
        .hide(true)
}

pub(super) fn is_ignored(argument: &Arg) -> bool {
    argument.get_help_heading() == Some(HEADING)
}

/// Whether the command has an option and obeys it.
pub(super) fn obeys(sources: &Sources, name: &str) -> bool {
    sources.argument(name).is_some_and(|argument| !is_ignored(argument))
}

/// Removes the ignored options that are set, with a warning for each.
pub(super) fn discard(sources: &mut Sources) {
    let ignored = sources.command().get_arguments().filter(|argument| is_ignored(argument));
    let names: Vec<String> = ignored.map(|argument| name_of(argument).to_owned()).collect();
    let command = sources.command_name().to_owned();
    for name in names {
        let reason = match name.as_str() {
            _ if !sources.has(&name) => continue,
            "virtual" => ", which always uses virtual time",
            "follow" => ", which reads a stored run; `test --log-stderr` shows a running one",
            "seed" | "test-count" if command != "demo" => "; use --seeds, as in --seeds 0..100",
            _ => "",
        };
        warn(&format!("--{name} has no effect on `{command}`{reason}"));
        sources.remove(&name);
    }
}
