//! The failed runs that a project keeps as tests: `glomers replay` of their folder.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use glomers_check::Validity;
use glomers_plan::{ClusterFile, Date};
use glomers_platform::shell;
use glomers_protocol::text::{count, escape, list};
use glomers_search::regressions::kept_fault::KeptFault;
use glomers_search::regressions::{self, FOLDER, Regression, RegressionResult};
use glomers_store::run_directory::files;
use glomers_verdict::Tally;

use super::recorded::{RecordedArguments, cannot_replay, reason_to_differ, record_with_progress};
use crate::cli::args::Sources;
use crate::cli::cluster;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::Settings;
use crate::cli::terminal::search::{RunProgress, Totals};
use crate::cli::terminal::verdict::next::Origin;
use crate::cli::terminal::{output, verdict};

/// How many failures are stored and explained.
const MAX_STORED: usize = 5;

/// Whether a path is a regression test or a folder of them, as opposed to a single run.
pub(super) fn has_tests(path: &Path) -> bool {
    let is_run = [files::RUN, files::JOURNAL, files::HISTORY_EDN]
        .iter()
        .any(|file| path.join(file).exists());
    if path.is_dir() { !is_run } else { read_test(path).is_some() }
}

/// Reads a replay file, if it has a search.
fn read_test(path: &Path) -> Option<Regression> {
    // A pipe can be read only once.
    let text = path.is_file().then(|| fs::read_to_string(path))?.ok()?;
    let test = Regression { path: path.to_owned(), replay: text.parse().ok()? };
    (test.replay.search_seeds() > 0).then_some(test)
}

/// Runs a regression test or all in a folder, and stores the runs that still fail.
pub(super) fn run_all(
    recorded: &RecordedArguments,
    sources: &Sources,
) -> Result<ExitStatus, CliError> {
    let folder = &recorded.path;
    let mut kept = read_test(folder)
        .map_or_else(|| regressions::read(folder), |test| Ok(vec![test]))
        .map_err(|error| CliError::Arguments(error.to_string()))?;
    if kept.is_empty() && !folder.ends_with(FOLDER) {
        return Err(cannot_replay(
            folder,
            "it is neither a run directory nor a folder of regression tests",
        ));
    }
    attach_clusters(&mut kept, recorded)?;
    // The program is needed only for the tests that have no cluster.
    let clusters: Option<Vec<&ClusterFile>> =
        kept.iter().map(|regression| regression.replay.plan().cluster.as_ref()).collect();
    let settings = recorded.settings(sources, clusters.unwrap_or_default().pop())?;
    warn_if_different(&kept, &settings);
    let executor = settings.executor(None);
    let (mut lines, mut failing, mut tally) = (String::new(), Vec::new(), Tally::default());
    let progress = RunProgress::new("replay", Some(kept.len() as u64), false);
    for (done, regression) in (0..).zip(&kept) {
        progress.begin_stage(&format!("regression test {} of {}", done + 1, kept.len()));
        progress.update(Totals { done, ..Totals::default() });
        let result = regression.run(&progress.watch(executor.clone()))?;
        tally.add(result.validity);
        lines += &describe(regression, &result);
        if result.validity == Validity::Invalid {
            failing.push((regression, regression.plan_of(&result)));
        }
    }
    drop(progress);
    output::print(&lines)?;
    if let Some(test) = kept
        .iter()
        .find(|test| test.replay.search_seeds() == 0 && KeptFault::of(&test.replay).is_none())
    {
        output::note(&format!(
            "warning: an exact replay may pass after a change of timing, although its bug is \
             still there. To add a search, run `{}` on the broken program.",
            shell::own(&format!("keep {}", shell::path(&test.path)))
        ));
    }
    failing.truncate(MAX_STORED);
    for (number, (Regression { path, replay }, plan)) in (1..).zip(&failing) {
        output::print(&format!("\n{}\n", shell::path(path)))?;
        let program = replay.plan().cluster.as_ref().map(cluster::as_program);
        let program = program.unwrap_or_else(|| settings.program.clone());
        let settings = Settings { program, ..settings.clone() };
        let report = record_with_progress(plan, "replay", &settings)?;
        executor.check()?;
        let origin = if plan == replay.checked() { Origin::KeptReplay } else { Origin::KeptSearch };
        verdict::print_regression(&report, origin, number == failing.len())?;
    }
    let inconclusive = match tally.unknown {
        0 => String::new(),
        number => format!(", {number} inconclusive"),
    };
    let all = count(kept.len() as u64, "regression test");
    output::print(&format!(
        "\n{all}: {} passed, {} failed{inconclusive}\n",
        tally.valid, tally.invalid
    ))?;
    // A project may have no regression tests yet, and its `make test` must still pass.
    Ok(if kept.is_empty() { ExitStatus::Valid } else { ExitStatus::of(tally.validity()) })
}

/// Prints one warning for each reason why replays may differ from their recorded runs.
fn warn_if_different(kept: &[Regression], settings: &Settings) {
    let mut paths: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for test in kept.iter().filter(|test| KeptFault::of(&test.replay).is_none()) {
        if let Some(reason) = reason_to_differ(&test.replay, &settings.program) {
            paths.entry(reason).or_default().push(shell::path(&test.path));
        }
    }
    for (reason, paths) in paths {
        let paths = list(paths, 3);
        output::note(&format!(
            "warning: replays of {paths} may differ from the recorded runs, {reason}."
        ));
    }
}

/// The result of a test, with a second line if it needs an explanation.
fn describe(test: &Regression, result: &RegressionResult) -> String {
    let path = shell::path(&test.path);
    let is_aimed = KeptFault::of(&test.replay).is_some();
    let run = match result.seed {
        None => "the replay".to_owned(),
        Some(_) if test.replay.plan().has_test() => "the run below".to_owned(),
        Some(seed) => format!("seed {seed}"),
    };
    match result.validity {
        Validity::Valid if is_aimed => {
            format!("passes  {path}\n        {}\n", escape(&result.sentence))
        }
        Validity::Valid if test.replay.search_seeds() == 0 => {
            format!("passes  {path}\n        as an exact replay only\n")
        }
        Validity::Valid => format!("passes  {path}\n"),
        Validity::Unknown => format!("inconclusive  {path}: {}\n", escape(&result.sentence)),
        Validity::Invalid if result.is_other_failure => {
            format!("fails   {path}\n        {run} has another kind of failure than the kept one\n")
        }
        Validity::Invalid if result.seed.is_some() => {
            format!("fails   {path}\n        the search found the same kind of failure in {run}\n")
        }
        Validity::Invalid => format!("fails   {path}\n"),
    }
}

/// Gives each test of a cluster its file. Each file is prepared once for each date.
fn attach_clusters(kept: &mut [Regression], recorded: &RecordedArguments) -> Result<(), CliError> {
    let mut prepared: Vec<(ClusterFile, Option<Date>)> = Vec::new();
    for Regression { path, replay } in kept {
        let Some(file) = recorded.cluster_of(replay, path)? else { continue };
        *replay = replay.with_cluster(file.clone())?;
        let date = replay.plan().date;
        let file = match prepared.iter().find(|known| known.0 == file && known.1 == date) {
            Some((known, _)) => known.clone(),
            None => cluster::prepare(file, replay.plan(), false)?,
        };
        prepared.push((file.clone(), date));
        *replay = replay.with_cluster(file)?;
    }
    Ok(())
}
