//! Bare words that name the workload or challenge, and the nodes' program.

use std::path::Path;

use glomers_platform::shell;
use glomers_workloads::challenges::Challenge;

use super::Word;
use super::names::{self, challenge};
use crate::cli::args::program::missing_advice;
use crate::cli::args::sources::{Entry, NODE_ARGUMENTS, Source, Sources};
use crate::cli::cluster::DEFAULT_FILE;
use crate::cli::error::CliError;

/// Reads the bare words of `test`, `sweep` and `diff`: a workload or a challenge, and the programs,
/// which set the options in `slots`. The remaining words go to the nodes, as in Maelstrom.
/// `is_leading` says whether the first word directly follows the command.
pub(super) fn subject_and_programs(
    sources: &mut Sources,
    words: &[String],
    is_leading: bool,
    mut slots: &[&str],
) -> Result<(), CliError> {
    let mut has_subject = sources.has("workload") || sources.has("workload-file");
    // The programs of `diff` are required, whatever they are called.
    let is_diff = slots.len() > 1;
    let (mut named, mut official, mut node_arguments) = (Vec::new(), None, Vec::new());
    for (index, text) in words.iter().enumerate() {
        let is_open = !has_subject && (!is_diff || words.len() > 2);
        match (Word::of(text), slots) {
            (Word::Challenge(challenge), _) if is_open => {
                (official, has_subject) = (Some(challenge), true);
            }
            (Word::Workload(workload), _) if is_open => {
                named.push(Entry::new(Source::Word, "workload", &[workload]));
                has_subject = true;
            }
            (_, [slot, rest @ ..]) if is_diff || Path::new(text).exists() => {
                named.push(Entry::new(Source::Word, slot, &[text]));
                slots = rest;
            }
            // A misspelled workload must not start the default one.
            (_, [])
                if has_subject || !(is_leading && index == 0) && names::alike(text).is_none() =>
            {
                node_arguments.push(text.clone());
            }
            _ if has_subject => return Err(no_program(text, &words[index + 1..])),
            _ => return Err(not_a_subject(text)),
        }
    }
    sources.add_below(named);
    if !node_arguments.is_empty() {
        node_arguments.extend(sources.remove(NODE_ARGUMENTS));
        sources.set(NODE_ARGUMENTS, &node_arguments);
    }
    if let Some(challenge) = official {
        add_official_options(sources, challenge);
    }
    Ok(())
}

/// Takes a TOML file in the position of the program for `--cluster`. Returns whether there is one.
pub(super) fn take_cluster(sources: &mut Sources, words: &mut Vec<String>) -> bool {
    let is_toml = |text: &String| {
        Path::new(text).extension().is_some_and(|it| it.eq_ignore_ascii_case("toml"))
    };
    let program = words.iter().position(|it| is_toml(it) || matches!(Word::of(it), Word::Path(_)));
    let is_open = !sources.has("bin") && !sources.has("cluster");
    let index = program.filter(|index| is_open && is_toml(&words[*index]));
    index.map(|index| sources.set("cluster", &[words.remove(index)])).is_some()
}

/// Adds the options of a challenge's first run. Its targets apply in addition to `--expect`.
pub(crate) fn add_official_options(sources: &mut Sources, challenge: &Challenge) {
    let Challenge { number, runs, .. } = challenge;
    let run = &runs[0];
    let options =
        [("workload", run.workload())].into_iter().chain(run.settings()).chain(run.checks());
    let entries = options.map(|(name, value)| Entry::new(Source::Challenge, name, &[value]));
    sources.add_below(entries.collect());
    if !run.targets.is_empty() {
        let targets = run.targets.iter().map(|&target| target.to_owned());
        let expectations: Vec<String> = targets.chain(sources.remove("expect")).collect();
        sources.set("expect", &expectations);
    }
    if runs.len() > 1 {
        sources.notes.push(format!(
            "Challenge {number} has {} runs, and this is the first. `{}` runs them all.",
            runs.len(),
            shell::own(&format!("challenge {number}"))
        ));
    }
}

/// Gives `test` and `sweep` the cluster file in a directory, if they have no other program.
pub(crate) fn add_default_cluster(sources: &mut Sources, directory: &Path) {
    let has_program = sources.has("bin") || sources.has("cluster");
    if matches!(sources.command_name(), "test" | "sweep")
        && !has_program
        && directory.join(DEFAULT_FILE).is_file()
    {
        sources.add_below(vec![Entry::new(Source::File, "cluster", &[DEFAULT_FILE])]);
    }
}

/// Checks that `test` and `sweep` have a program and a workload, after all sources are read.
///
/// # Errors
/// If the program is missing, or if a bare word names it and nothing names the workload. With
/// `--bin`, the workload defaults to Maelstrom's.
pub(crate) fn require_subject(sources: &Sources) -> Result<(), CliError> {
    let command = sources.command_name();
    let has_subject = sources.has("workload") || sources.has("workload-file");
    match sources.get("bin") {
        _ if !matches!(command, "test" | "sweep") || sources.has("cluster") => Ok(()),
        None => Err(CliError::Arguments(format!(
            "no program to test. Pass one with --bin, for example:\n  {} {} --bin ./my-node\n\
             For a service with integration tests, run `{}` first.",
            shell::own_name(),
            shell::command_line(sources.to_argv()[1..].iter().take_while(|word| *word != "--")),
            shell::own("init")
        ))),
        Some(Entry { values, .. }) if is_yaml(&values[0]) => Err(not_a_cluster_file(&values[0])),
        Some(Entry { source: Source::Word, values, .. }) if !has_subject => {
            // A program is often named after its workload.
            let program = &values[0];
            let name = Path::new(program).file_stem().unwrap_or_default().to_string_lossy();
            let workload = names::workload(&name).unwrap_or("echo");
            Err(CliError::Arguments(format!(
                "no workload or challenge to test {program} with. For example:\n  \
                 {}",
                shell::own(&format!("{command} {workload} {}", shell::quoted(program)))
            )))
        }
        Some(_) => Ok(()),
    }
}

fn is_yaml(path: &str) -> bool {
    Path::new(path).extension().is_some_and(|it| it == "yml" || it == "yaml")
}

fn not_a_cluster_file(path: &str) -> CliError {
    let path = shell::quoted(path);
    CliError::Arguments(format!(
        "{path} is not a cluster file. To translate a Compose file or a workflow, run:\n  {}",
        shell::own(&format!("init --from {path}"))
    ))
}

fn no_program(text: &str, following: &[String]) -> CliError {
    CliError::Arguments(format!(
        "can't run {text}: the file does not exist. {}",
        missing_advice(text, following)
    ))
}

fn not_a_subject(text: &str) -> CliError {
    // `3` is not a challenge, but `3a` and others are.
    if let (Word::Number, Err(error)) = (Word::of(text), challenge(text)) {
        return error;
    }
    let example = |workload| shell::own(&format!("test {workload} ./my-node"));
    CliError::Arguments(match names::alike(text) {
        Some(meant) => format!(
            "unknown workload or challenge {text:?}. Did you mean {meant}?\n  {}",
            example(meant)
        ),
        None => format!(
            "{text:?} is not a workload, a challenge or a file. Pass a workload or a challenge, \
             and your program, for example:\n  {}\nArguments for the nodes go after `--`.",
            example("echo")
        ),
    })
}

/// Reads the bare words of `challenge`: a challenge, and the nodes' program.
pub(super) fn challenge_and_program(
    sources: &mut Sources,
    words: &[String],
) -> Result<(), CliError> {
    for (index, text) in words.iter().enumerate() {
        let (has_challenge, has_program) = (sources.has("number"), sources.has("bin"));
        let may_be_program = has_challenge || matches!(Word::of(text), Word::Path(_));
        let path = Path::new(text);
        if !has_program && may_be_program && (path.is_file() || has_challenge && path.is_dir()) {
            sources.set("bin", &[text]);
        } else if !has_challenge {
            sources.set("number", &[if text == "all" { "all" } else { challenge(text)?.number }]);
        } else if !has_program {
            return Err(no_program(text, &words[index + 1..]));
        } else {
            return Err(CliError::Arguments(format!(
                "unexpected argument {text:?}. Arguments for the nodes go after `--`."
            )));
        }
    }
    match sources.value("bin") {
        Some(program) if !sources.has("number") => Err(CliError::Arguments(format!(
            "no challenge to test {program} with. For example:\n  {}",
            shell::own(&format!("challenge 1 {}", shell::quoted(program)))
        ))),
        _ => Ok(()),
    }
}
