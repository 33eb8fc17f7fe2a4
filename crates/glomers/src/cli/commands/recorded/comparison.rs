//! Whether a replay was the same run as its recording, and if not, what has changed.

use std::path::{Path, PathBuf};

use glomers_check::Validity;
use glomers_platform::shell;
use glomers_protocol::text::{escape, escape_lines, list};
use glomers_run::replay::Replay;
use glomers_run::{CheckedPlan, Ending};
use glomers_store::project::relocation::Relocation;
use glomers_store::project::{Changes, Project};
use glomers_store::run_directory::manifest::{NodeProgram, RunClock, RunFile};
use glomers_store::run_directory::reading;

use super::{RecordedArguments, reason_to_differ};
use crate::cli::terminal::output;
use crate::execution::Report;
use crate::execution::determinism::{Difference, first_difference_except};

/// How many files a row names.
const MAX_FILES: usize = 3;

/// The run that a replay was made from.
pub(in crate::cli::commands) struct Original<'a> {
    directory: &'a Path,
    /// `None` for a replay file without its run.
    run: Option<RunFile>,
    project: Option<Project>,
    relocation: Relocation,
    changes: Changes,
    /// Why even unchanged programs may run differently, as the end of a sentence.
    reason: Option<String>,
    /// Whether it failed under earlier rules of the simulation.
    is_outdated_failure: bool,
}

impl<'a> Original<'a> {
    /// `replay` is about to run on `program`.
    pub(in crate::cli::commands) fn of(
        arguments: &'a RecordedArguments,
        replay: &Replay,
        program: &NodeProgram,
    ) -> Self {
        let directory = arguments.directory();
        // A replay file in a run's directory may be of another run.
        let is_recorded = |run: &RunFile| {
            arguments.path.is_dir() || run.plan.operations == replay.plan().operations
        };
        let run = RunFile::read(directory).ok().filter(is_recorded);
        let relocation = run.as_ref().map(|run| arguments.relocation(&run.program));
        let relocation = relocation.unwrap_or_default();
        let project = run.as_ref().and_then(|_| Project::read(directory));
        let changes = project.as_ref().map(|it| it.changes(&relocation)).unwrap_or_default();
        let is_real_time = run.as_ref().is_some_and(|run| run.clock == RunClock::Real);
        let reason = reason_to_differ(replay, program).filter(|_| !is_real_time);
        // A replay file alone does not say how its run ended.
        let has_failed = run.is_some() && is_invalid(directory);
        let is_outdated_failure = has_failed && replay.is_outdated() && !is_real_time;
        Self { directory, run, project, relocation, changes, reason, is_outdated_failure }
    }

    /// Why the replay proves nothing if it passes.
    pub(in crate::cli::commands) fn doubt(&self) -> Option<&'static str> {
        self.is_outdated_failure.then_some(
            "The recorded failure did not recur, but it is from an earlier version of Glomers, so \
             the replay may have missed the bug. To confirm a fix, run a sweep.",
        )
    }

    /// Warns of what may make a replay differ, if that replay can't be compared.
    pub(super) fn warn_of_changes(&self) {
        let warning = "warning: the replay may differ from the recorded run";
        match (&self.reason, self.changed_files()) {
            (Some(reason), files) => output::note(&format!("{warning}, {reason}.{files}")),
            (None, files) if files.is_empty() => {}
            (None, files) => output::note(&format!("{warning}:{files}")),
        }
    }

    /// Says whether the stored run of `plan` was the same run, or else where it first differed.
    pub(in crate::cli::commands) fn compare(&self, plan: &CheckedPlan, replayed: &Report) {
        if matches!(replayed.conclusion.ending, Ending::Interrupted { .. }) {
            return;
        }
        let Some(run) = &self.run else {
            output::note("\nThis replay file has no stored run to compare the replay with.");
            return self.warn_of_changes();
        };
        if run.clock == RunClock::Real {
            return output::note(
                "\nThe replay was not the same run, because its recording used real time.",
            );
        }
        let mut quotes_path = false;
        let mut are_alike = |recorded: &str, present: &str| {
            quotes_path = self.relocation.explains(recorded, present);
            quotes_path
        };
        let difference =
            first_difference_except(self.directory, &replayed.directory, &mut are_alike);
        let exception =
            if quotes_path { ", except for texts that quote the project's path" } else { "" };
        let text = match difference {
            Ok(None) => format!("The replay was the same run{exception}.{}", self.changed_files()),
            Ok(Some(difference)) => self.describe(&difference, run, plan, replayed),
            Err(error) => escape_lines(&format!(
                "warning: can't compare the replay with its recording: {error}."
            )),
        };
        output::note(&format!("\n{text}"));
    }

    fn describe(
        &self,
        difference: &Difference,
        run: &RunFile,
        plan: &CheckedPlan,
        replayed: &Report,
    ) -> String {
        let mut text = format!(
            "warning: the replay differs from the recorded run, first at event {}:",
            difference.sequence
        );
        for (label, event) in ["recorded", "replay"].into_iter().zip(&difference.events) {
            text += &row(label, event.as_deref().unwrap_or("(the run had already ended)"));
        }
        let files = self.changed_files() + &self.new_programs(run, plan, replayed);
        text += &files;
        if let Some(reason) = &self.reason {
            text += &format!("\nThat may be {reason}.");
        } else if files.is_empty() && self.relocation.has_moved() {
            text += "\nThat may be because the programs see the project at another path.";
        }
        if run.headline.is_some() && replayed.conclusion.validity == Validity::Valid {
            text += "\nA different run may miss the bug. To confirm a fix, run a sweep.";
        }
        text
    }

    fn changed_files(&self) -> String {
        files_row("changed", &self.changes.changed) + &files_row("missing", &self.changes.missing)
    }

    /// A row for the programs that only the replay has executed, and for another cluster file.
    fn new_programs(&self, run: &RunFile, plan: &CheckedPlan, replayed: &Report) -> String {
        let clusters = plan.cluster.iter().zip(&run.plan.cluster);
        let edited = clusters.filter(|(present, recorded)| present.text() != recorded.text());
        let mut paths: Vec<PathBuf> = edited.map(|(present, _)| present.path.clone()).collect();
        if let Some((present, recorded)) =
            Project::read(&replayed.directory).zip(self.project.as_ref())
        {
            paths.extend(present.new_programs(recorded));
        }
        paths.retain(|path| !self.changes.changed.contains(path));
        files_row("new", &paths)
    }
}

/// Whether the verdict of a stored run is invalid.
fn is_invalid(directory: &Path) -> bool {
    let results = reading::results(directory);
    results.and_then(|it| Validity::from_value(it.get("valid?")?)) == Some(Validity::Invalid)
}

/// A further line of a table.
fn row(label: &str, text: &str) -> String {
    format!("\n  {label:<8}  {text}")
}

/// A row that lists files, if there are any.
fn files_row(label: &str, paths: &[PathBuf]) -> String {
    let names = list(paths.iter().map(|path| shell::path(path)), MAX_FILES);
    if paths.is_empty() { String::new() } else { row(label, &escape(&names)) }
}
