//! `glomers keep`: a failed run becomes a test of the project.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use clap::Args;
use glomers_check::Mode;
use glomers_platform::clock::Stopwatch;
use glomers_platform::{atomic_file, shell};
use glomers_protocol::text::{count, escape_lines};
use glomers_run::replay::Replay;
use glomers_search::executor::{ExecuteError, Executor, Finished};
use glomers_search::regressions::kept_fault::KeptFault;
use glomers_search::regressions::{self, Calibration, FOLDER, fails, finding_titles, kept_failure};
use glomers_search::shrink::Size;
use glomers_store::run_directory::StoreError;
use glomers_text::span::Span;
use glomers_verdict::{Conclusion, Failure};

use super::recorded::{RecordedArguments, not_reproduced, reproduce};
use crate::cli::args::Sources;
use crate::cli::cluster;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::cli::terminal::search::RunProgress;
use crate::execution::TestError;

/// A run with more operations than this should be shrunk before it is kept.
const MANY_OPERATIONS: usize = 20;
/// A search that finds the bug less often than this is called unreliable.
const RELIABLE_PERCENT: u64 = 95;

/// The options of `glomers keep`.
#[derive(Debug, Args)]
pub(crate) struct KeepArguments {
    #[command(flatten)]
    recorded: RecordedArguments,

    /// The file to write [default: a file in regressions/, named after the failure].
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,

    /// The maximum number of seeds in the test's search, and in the measurement of its hit rate.
    #[arg(long, value_name = "NUMBER", default_value_t = 100)]
    max_seeds: u64,
}

impl KeepArguments {
    pub(crate) fn run(self, sources: &Sources) -> Result<ExitStatus, CliError> {
        let (replay, settings) = self.recorded.load(sources)?;
        let executor = settings.executor(None);
        let (replay, Finished { conclusion, .. }) = reproduce(&replay, "keep", &executor)?;
        if !fails(&conclusion) {
            output::note(&format!(
                "This run can't be kept as a test: {}\n\
                 To find a failing run, use `{}` with the same options.",
                not_reproduced(&conclusion),
                shell::own("sweep")
            ));
            return Ok(ExitStatus::Unknown);
        }
        let folder = folder_of(self.out.as_deref());
        fs::create_dir_all(folder).map_err(|error| unwritable(folder, error))?;
        let stopwatch = Stopwatch::start();
        // A run that was aborted without a verdict has no failure to search for.
        let failure = kept_failure(&conclusion);
        let max_seeds = failure.as_ref().map_or(0, |_| self.max_seeds);
        let failure = failure.unwrap_or_default();
        let calibration = calibrate(&replay, &failure, max_seeds, &executor)?;
        let search = describe_search(&calibration, stopwatch.elapsed());
        let name = name_of(&replay, &conclusion, &failure);
        let is_service = replay.plan().has_test();
        let replay =
            calibration.replay.with_architecture(settings.program.architecture(replay.plan()));
        let (replay, option) = match &replay.plan().cluster {
            Some(file) => (replay.with_cluster(cluster::for_regression(file, folder))?, ""),
            None => (replay, " --bin PROGRAM"),
        };
        let text = replay.to_text(&format!(
            "{}\nTo run this test: glomers replay {FOLDER}{option}",
            conclusion.sentence
        ));
        let known = regressions::read(folder)
            .unwrap_or_default()
            .into_iter()
            .find(|kept| kept.replay == replay);
        let (path, verb) = match known {
            Some(kept) => (kept.path, "is already saved as"),
            None => (self.out.unwrap_or_else(|| free_path(&name)), "is now saved as"),
        };
        // A known test gets the search that was just measured.
        atomic_file::write(&path, &text).map_err(|error| unwritable(&path, error))?;
        let size = Size::of(&replay);
        let extent = if is_service { String::new() } else { format!(" ({size})") };
        output::print(&format!(
            "This run {verb} the regression test {}{extent}.\nThe test fails until the bug is \
             fixed: {}\n\n{search}\n{}",
            shell::path(&path),
            escape_lines(&conclusion.sentence),
            how_to_run(folder_of(Some(&path)), &settings, replay.plan().host_kind().has_servers())
        ))?;
        if size.operations > MANY_OPERATIONS {
            let run = shell::path(&self.recorded.path);
            output::print(&format!(
                "\nA smaller run is a better test. To shrink this one, delete the file and run:\n  \
                 {}\n  {}\n",
                shell::own(&format!("shrink {run}")),
                shell::own("keep")
            ))?;
        }
        Ok(ExitStatus::Valid)
    }
}

/// [`Calibration::measure`], with a status line.
fn calibrate(
    replay: &Replay,
    failure: &Failure,
    max_seeds: u64,
    executor: &Executor<'_>,
) -> Result<Calibration, ExecuteError> {
    let status = RunProgress::of_stage("keep", "preparing the regression test");
    let executor = status.watch(executor.clone());
    Calibration::measure(replay, failure, max_seeds, &executor, &mut |calibration| {
        let tried = count(calibration.tried, unit(replay));
        status
            .describe_stage(&format!("measuring the search: {} of {tried} fail", calibration.hits));
    })
}

/// What the output calls one seed of a test's search.
fn unit(replay: &Replay) -> &'static str {
    if replay.plan().has_test() { "attempt" } else { "seed" }
}

/// Says how reliable the test is, and what it costs. `elapsed` is the time of the calibration.
fn describe_search(calibration: &Calibration, elapsed: Duration) -> String {
    let Calibration { replay, tried, hits, other_failure, time_limit, .. } = calibration;
    if let Some(fault) = KeptFault::of(replay) {
        return escape_lines(&format!(
            "The regression test repeats the fault at the {fault}, one per run, so it keeps \
             working after you edit the code.\n"
        ));
    }
    let unit = unit(replay);
    let advice = "Raise --max-seeds, or keep a run of a test that fails more often.";
    if *hits == 0 {
        let reason = match tried {
            0 => String::new(),
            _ => format!(
                ", because the failure did not occur in {}",
                count(*tried, &format!("other {unit}"))
            ),
        };
        return format!(
            "warning: this test is not reliable. It is only an exact replay{reason}. Any change \
             of timing may make it pass. {advice}\n"
        );
    }
    let percent = ((calibration.reliability() * 100.0) as u64).min(99);
    let mut text = format!(
        "After the exact replay, the test searches {} of {} each, which takes about {} s. The \
         failure occurred in {hits} of {}, so after a change of timing the search finds it with \
         an estimated probability of {percent}%.\n",
        count(replay.search_seeds(), unit),
        Span(*time_limit),
        calibration.cost(elapsed).as_secs() + 1,
        count(*tried, unit),
    );
    if percent < RELIABLE_PERCENT {
        text += &format!("warning: this test is not reliable. {advice}\n");
    }
    if let Some(sentence) = other_failure {
        text += &format!("The search also found another failure: {}\n", escape_lines(sentence));
    }
    text
}

/// The folder of a regression test.
fn folder_of(path: Option<&Path>) -> &Path {
    match path.map(|path| path.parent().unwrap_or(path)) {
        None => Path::new(FOLDER),
        Some(folder) if folder == Path::new("") => Path::new("."),
        Some(folder) => folder,
    }
}

fn unwritable(path: &Path, error: io::Error) -> CliError {
    CliError::Test(TestError::Store(StoreError::new("write", path, error)))
}

/// The name of a test: the finding of a service, or else the workload and the kind of the failure.
fn name_of(replay: &Replay, run: &Conclusion, failure: &Failure) -> String {
    let plan = replay.plan();
    let kind = failure.short_kinds().next().unwrap_or("failure");
    let mut titles = finding_titles(run);
    titles.push(if plan.has_test() {
        kind.to_owned()
    } else {
        format!("{} {kind}", plan.workload)
    });

    // A title in another script leaves no name.
    let mut names = titles.iter().map(|title| name(title));
    names.find(|name| !name.is_empty()).unwrap_or_else(|| "failure".to_owned())
}

/// A file with this name that does not exist yet.
fn free_path(name: &str) -> PathBuf {
    let numbered = (2..).map(|number| format!("{name}-{number}"));
    let mut paths = std::iter::once(name.to_owned())
        .chain(numbered)
        .map(|name| Path::new(FOLDER).join(format!("{name}.txt")));
    paths.find(|path| !path.exists()).expect("there are more numbers than files")
}

/// Turns untrusted words into a file name.
fn name(words: &str) -> String {
    const MAX_CHARS: usize = 60;
    let is_kept = |next: char| next.is_ascii_alphanumeric();
    let words: Vec<String> = words
        .split(|next| !is_kept(next))
        .filter(|word| !word.is_empty())
        .map(str::to_ascii_lowercase)
        .collect();
    let name: String = words.join("-").chars().take(MAX_CHARS).collect();
    name.trim_end_matches('-').to_owned()
}

/// Explains how to run the regression tests in a folder: with the project's own test command, or
/// with a line to add to it. The test of a cluster has its file and its client's arguments.
fn how_to_run(
    folder: &Path,
    Settings { program, mode, .. }: &Settings,
    is_cluster: bool,
) -> String {
    let folder_name = shell::path(folder);
    let mut replay = format!("replay {folder_name}");
    if !is_cluster {
        replay += &format!(" --bin {}", shell::path(&program.program));
    }
    if *mode == Mode::Compat {
        replay += " --compat";
    }
    if !is_cluster && !program.arguments.is_empty() {
        replay += &format!(" -- {}", shell::command_line(&program.arguments));
    }
    let mut text = format!("To run it:\n  {}\n", shell::own(&replay));
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let relative = shell::relative(folder).display().to_string();
    if let Some(command) = test_command(&read("Makefile"), &read("src/main.rs"), &relative) {
        text += &format!("`{command}` also runs it.\n");
    } else if !is_cluster && Path::new("Cargo.toml").is_file() {
        text += &format!(
            "To include it in `cargo test`, add this test, in which `start` creates a \
             node:\n  \
             #[test]\n  \
             fn regressions_pass() {{\n      \
             glomers_workbench::Simulation::assert_no_regression({folder_name:?}, start);\n  \
             }}\n"
        );
    } else if Path::new("Makefile").is_file() {
        text += &format!(
            "To include it in `make test`, add this line to the `test` recipe of your \
             Makefile:\n  {}\n",
            shell::own(&replay)
        );
    }
    text
}

/// The project's test command, if its Makefile or its Rust source shows that it replays `folder`.
fn test_command(makefile: &str, rust: &str, folder: &str) -> Option<&'static str> {
    let recipe = makefile.lines().skip_while(|line| !line.starts_with("test:")).skip(1);
    let recipe: Vec<&str> = recipe.take_while(|line| line.starts_with(['\t', '#'])).collect();
    let has = |lines: &[&str], comment: &str, code: &str| {
        lines.iter().any(|line| line.split(comment).next().is_some_and(|line| line.contains(code)))
    };
    let rust: Vec<&str> = rust.lines().collect();
    let is_in_rust = has(&rust, "//", &format!("assert_no_regression({folder:?}"));
    if has(&recipe, "#", &format!(" replay {folder} "))
        || is_in_rust && has(&recipe, "#", "cargo test")
    {
        Some("make test")
    } else {
        is_in_rust.then_some("cargo test")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comment_does_not_count_as_running_the_regression_tests() {
        let replay = "\tglomers replay regressions --bin ./node\n";
        let rust = "Simulation::assert_no_regression(\"regressions\", start);";
        for (makefile, rust, expected) in [
            (format!("test: build\n# Kept runs.\n{replay}"), "", Some("make test")),
            ("test:\n\tcargo test\n".to_owned(), rust, Some("make test")),
            (String::new(), rust, Some("cargo test")),
            (format!("test:\n\ttrue\n#{replay}"), "", None),
            (format!("test:\n\ttrue\n\nother:\n{replay}"), "", None),
            (format!("test:\n{}", replay.replace("regressions", "others")), "", None),
            ("test:\n\tcargo test\n".to_owned(), &format!("// {rust}"), None),
        ] {
            assert_eq!(test_command(&makefile, rust, FOLDER), expected, "{makefile}{rust}");
        }
    }

    #[test]
    fn files_are_named_after_the_failure() {
        assert_eq!(name("broadcast lost"), "broadcast-lost");
        assert_eq!(
            name("lin-kv assertion: n1's \"log\" grows!"),
            "lin-kv-assertion-n1-s-log-grows"
        );
        assert_eq!(name("POST /deposits takes effect twice"), "post-deposits-takes-effect-twice");
        assert_eq!(name("../../-x\n\u{1b}[2J.txt"), "x-2j-txt");
        assert_eq!(name(&"word ".repeat(50)), ["word"; 12].join("-"));
        assert_eq!(name(&"w".repeat(99)).len(), 60);
    }
}
