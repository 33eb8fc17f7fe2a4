//! The output of `glomers challenge`: the overview of all challenges, and `--explain` and `--hint`
//! for one.

use comfy_table::{Table, presets};
use glomers_platform::shell;
use glomers_workloads::challenges::{self, Challenge};

use super::next::Projects;
use super::score::Standing;
use super::table::painted;
use crate::cli::error::CliError;
use crate::course::new::{Language, has_solution};
use crate::text::{markdown, wrap};

/// The table of all challenges, and what to try next.
pub(super) fn page(standings: &[Standing]) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    for (challenge, standing) in challenges::course().zip(standings) {
        table.add_row([challenge.number, challenge.title, &standing.to_text()]);
    }
    let mut rows: Vec<String> = table.lines().map(|line| painted(line.trim_end())).collect();
    let official = challenges::ALL.len();
    rows.insert(official, " Not part of Gossip Glomers:".to_owned());
    // The other challenges count once the user has started them.
    let is_started = |standing: &Standing| !matches!(standing, Standing::New | Standing::Example);
    let count =
        if standings[official..].iter().any(is_started) { standings.len() } else { official };
    let solved = standings.iter().filter(|standing| standing.is_solved()).count();
    format!("{}\n\nSolved: {solved} of {count}. {}", rows.join("\n"), next(standings))
}

/// The first unsolved challenge, with the commands to start it.
fn next(standings: &[Standing]) -> String {
    let mut all = challenges::course().zip(standings);
    let Some((challenge, standing)) = all.find(|(_, standing)| !standing.is_solved()) else {
        return format!(
            "Next, write a workload of your own:\n  {}",
            shell::own("doc custom-workloads")
        );
    };
    let Challenge { number, title, .. } = challenge;
    let mut text = format!("Next is {number}, {title}.\n");
    if let Standing::Tried(Some(attempt)) = standing {
        let sentence = glomers_protocol::text::escape_lines(&attempt.sentence);
        text += &(wrap::lines(&format!("Your last run: {sentence}"), "", "") + "\n");
        let why = shell::own(&format!("why {}", shell::path(&attempt.directory)));
        text += &format!("  why      {why}\n");
    }
    format!(
        "{text}  task     {}\n{}",
        shell::own(&format!("challenge {number} --explain")),
        commands(challenge)
    )
}

/// The commands to start a challenge and to get a hint.
fn commands(challenge: &Challenge) -> String {
    let hint = shell::own(&format!("challenge {} --hint", challenge.number));
    let projects = Projects::find();
    let languages = match projects.known_language() {
        Some(_) => "",
        None => "\n           (or --language go, python, javascript, java)",
    };
    format!(
        "  start    {}{languages}\n  hint     {hint}",
        projects.start(challenge, projects.language())
    )
}

/// A hint by its number, and the command for the next one.
///
/// # Errors
/// If there is no hint with that number.
pub(super) fn hint(chosen: &Challenge, number: usize) -> Result<String, CliError> {
    let hints = chosen.advice.hints();
    let (challenge, count) = (chosen.number, hints.len());
    let Some(hint) = number.checked_sub(1).and_then(|index| hints.get(index)) else {
        let error = format!("challenge {challenge} has hints 1 to {count}.");
        return Err(CliError::Arguments(error));
    };
    let next = if number < count {
        format!(
            "Next hint: {}",
            shell::own(&format!("challenge {challenge} --hint {}", number + 1))
        )
    } else {
        let projects = Projects::find();
        let directory = projects.sibling(&format!("{challenge}-solution"));
        let language = Some(projects.language()).filter(|language| has_solution(chosen, *language));
        let language = language.unwrap_or(Language::Python).name();
        let new = format!("new {directory} --language {language}");
        format!("That was the last hint. For a complete solution, run:\n  {}", shell::own(&new))
    };
    let hint = markdown::plain(hint);
    Ok(format!("Hint {number} of {count} for challenge {challenge}:\n\n{hint}\n\n{next}"))
}

/// The description of a challenge, with the user's progress.
pub(super) fn explanation(challenge: &Challenge, standing: &Standing, is_verbose: bool) -> String {
    let Challenge { number, title, advice, .. } = challenge;
    let mut parts = vec![format!("Challenge {number}: {title}"), markdown::plain(&advice.task())];
    if is_verbose {
        parts.extend(official_commands(challenge));
    }
    let mut kinds = Vec::from_iter(challenge.search().iter().map(|sweep| sweep.kind.phrase()));
    kinds.dedup();
    if !kinds.is_empty() {
        parts.push(markdown::plain(&format!(
            "A solution must also pass a search with {}.",
            glomers_protocol::text::list(&kinds, kinds.len())
        )));
    }
    parts.push(markdown::plain(&format!("Going further: {}", advice.further)));
    let mut end = commands(challenge);
    if let Some(attempt) = standing.attempt() {
        let run = shell::path(&attempt.directory);
        end = format!("{end}\n  result   {}\n  run      {run}", standing.to_text());
    }
    parts.push(end);
    parts.join("\n\n")
}

/// The commands of a task, each with its targets.
fn official_commands(challenge: &Challenge) -> Vec<String> {
    let mut parts = Vec::new();
    for run in challenge.runs {
        let mut text = command_line("test", &run.all_options());
        for (label, limits) in [("targets", run.targets), ("goal", challenge.goals())] {
            if !limits.is_empty() {
                let limits = format!("{label}: {}", limits.join(", "));
                text = format!("{text}\n{}", wrap::lines(&limits, "    ", "      "));
            }
        }
        parts.push(text);
    }
    if let Some(sweep) = challenge.sweep() {
        parts.push(command_line("sweep", &sweep.all_options()));
    }
    parts
}

/// A command that tests a node with these options, wrapped and indented.
fn command_line(command: &str, options: &str) -> String {
    // No-break spaces keep an option and its value on one line.
    let command = format!("glomers {command} --bin ./my-node {options}");
    let command = command.replace(' ', "\u{a0}").replace("\u{a0}-", " -");
    wrap::lines(&command, "  ", "      ").replace('\u{a0}', " ")
}
