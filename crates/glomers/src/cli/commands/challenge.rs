//! `glomers challenge` and `glomers demo`: the official commands, on your own node or on the
//! bundled ones.
//!
//! - `schedule`: the order of a challenge's runs, each of which is a `step`;
//! - `search`: its sweeps under virtual time, one `stage` after another, within a `budget`;
//! - `isolate` and `conditions`: what a failed seed needs; `summary`: what became of the others;
//! - `real_time`: the steps without virtual time, which run `together` under a `throttle`;
//! - `table`: the report; `score`, `page`, `list` and `next`: the progress through the course.

mod budget;
mod conditions;
mod demo;
mod isolate;
mod list;
mod next;
mod official;
mod page;
mod real_time;
mod schedule;
mod score;
mod search;
mod stage;
mod step;
mod summary;
mod table;
mod throttle;
mod together;

use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use clap::{Args, ValueEnum};
use glomers_check::Mode;
use glomers_platform::{shell, signals};
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_workloads::challenges::{self, Challenge, Sweep};
use serde_json::Value;

pub(super) use self::demo::DemoArguments;
pub(super) use self::official::OfficialArguments;
use self::schedule::Schedule;
pub(super) use self::score::stores_of_course;
use self::stage::Stage;
use self::step::Stop;
use self::table::Outcome;
use crate::cli::args::program::{self, NodeArguments};
use crate::cli::args::run_limits::RunLimitArguments;
use crate::cli::args::store::{DEFAULT_STORE, StoreArgument};
use crate::cli::args::{ConfigArguments, NoiseArguments, Sources, plan, values, words};
use crate::cli::bundled;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::cli::terminal::results::RunResults;
use crate::cli::terminal::verdict::{self, Detail, Format};
use crate::execution::Report;

/// The options of `glomers challenge`.
#[derive(Debug, Args)]
pub(crate) struct ChallengeArguments {
    /// A challenge, such as 3d, or `all` for those of Gossip Glomers. Omit it to list your
    /// progress.
    number: Option<String>,

    /// The program that every node runs; short for --bin.
    #[arg(id = "words", value_name = "PROGRAM")]
    _words: Vec<String>,

    /// Print the task instead of running the challenge. With --verbose, also print its commands.
    #[arg(long, conflicts_with = "bin")]
    explain: bool,

    /// Print the first hint, or the hint with this number. Each hint reveals more.
    #[arg(
        long,
        value_name = "NUMBER",
        num_args = 0..=1,
        default_missing_value = "1",
        value_parser = hint_number
    )]
    #[arg(conflicts_with_all = ["bin", "explain"])]
    hint: Option<usize>,

    /// The program that every node runs. Defaults to the project's, or else to the bundled
    /// solution.
    #[arg(long, value_name = "FILE")]
    bin: Option<PathBuf>,

    /// Override the official duration, in seconds unless a unit is given. Such a run does not count
    /// as solved. It omits the search, except in challenge 7c.
    #[arg(long, value_name = "TIME", value_parser = values::seconds)]
    time_limit: Option<Duration>,

    /// Run the whole search, however long that takes.
    #[arg(long)]
    full: bool,

    /// How many runs execute in parallel, at most four per CPU [default: one per CPU, or in real
    /// time as many as the CPUs allow].
    #[arg(short, long, value_name = "NUMBER", value_parser = values::jobs)]
    jobs: Option<NonZero<usize>>,

    #[command(flatten)]
    common: CommonArguments,

    #[command(flatten)]
    limits: RunLimitArguments,

    #[command(flatten)]
    _config: ConfigArguments,

    #[command(flatten)]
    node: NodeArguments,
}

/// The options that `challenge` and `demo` share.
#[derive(Debug, Args)]
struct CommonArguments {
    /// Run the bundled nodes from this directory instead of the built-in copies.
    #[arg(long, value_name = "DIR")]
    nodes: Option<PathBuf>,

    /// The random seed. By default, a new seed is generated and printed.
    #[arg(long, value_name = "NUMBER")]
    seed: Option<u64>,

    /// Run the nodes under virtual time. Needs Linux.
    #[arg(long = "virtual")]
    is_virtual: bool,

    #[command(flatten)]
    store: StoreArgument,

    /// What to print on stdout.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    format: TableFormat,

    #[command(flatten)]
    noise: NoiseArguments,
}

/// `--format`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum TableFormat {
    /// The verdict and metrics of each test.
    Human,
    /// JUnit XML, one test per run. The human-readable report goes to stderr.
    Junit,
    /// The results of each run, as `glomers test` prints them. If no challenge is run, an array of
    /// challenges with their tasks, hints, options and your progress.
    Json,
}

impl TableFormat {
    /// The corresponding format for a single test.
    fn of_test(self) -> Format {
        match self {
            Self::Human => Format::Human,
            Self::Junit => Format::Junit,
            Self::Json => Format::Json,
        }
    }
}

/// One test of a challenge or a demonstration.
struct Task<'a> {
    title: &'a str,
    options: String,
    /// The sweeps of the challenge's search, and their options.
    search: Vec<(&'static Sweep, String)>,
    jobs: Option<NonZero<usize>>,
    /// Whether its search has no budget.
    runs_whole_search: bool,
    /// Overrides the time limit in `options`.
    time_limit: Option<Duration>,
    targets: &'a [&'a str],
    figures: &'a [&'a str],
    /// `None` for a demonstration.
    challenge: Option<&'a Challenge>,
    /// Whether the bundled solution runs because no program was named.
    is_default_program: bool,
    log_stderr: bool,
    program: NodeProgram,
}

impl Task<'_> {
    /// Its challenge, unless another time limit keeps the result from counting.
    fn scored_challenge(&self) -> Option<&Challenge> {
        self.challenge.filter(|it| self.time_limit.is_none_or(|limit| it.has_time_limit(limit)))
    }
}

impl ChallengeArguments {
    pub(crate) fn run(self, sources: &Sources) -> Result<ExitStatus, CliError> {
        let chosen: Vec<&Challenge> = match self.number.as_deref() {
            None => challenges::course().collect(),
            Some("all") => challenges::ALL.iter().collect(),
            Some(number) => vec![words::challenge(number)?],
        };
        if self.number.is_none() || self.explain || self.hint.is_some() {
            let unused = [
                "bin",
                "time-limit",
                "full",
                "jobs",
                "message-limit",
                "cpu-limit",
                "seed",
                "virtual",
                "arguments",
            ];
            let context = "here, since no challenge is run";
            sources.warn_unused(&unused, context);
            if !self.explain {
                sources.warn_unused(&["verbose"], context);
            }
            self.describe(&chosen)?;
            return Ok(ExitStatus::Valid);
        }
        if self.bin.is_some() {
            if chosen.len() > 1 {
                let advice = "`all` runs the bundled solutions. To use --bin, name one challenge.";
                return Err(CliError::Arguments(advice.to_owned()));
            }
            sources.warn_unused(&["nodes"], "with a program of your own");
        }
        if chosen.iter().all(|challenge| self.search(challenge).is_empty()) {
            sources.warn_unused(&["full"], "without a search");
            if self.common.is_virtual || chosen.iter().all(|challenge| challenge.runs.len() == 1) {
                sources.warn_unused(&["jobs"], "without a search");
            }
            if !self.common.is_virtual {
                sources.warn_unused(&["cpu-limit"], "without --virtual");
            }
        }
        let RunLimitArguments { message_limit, cpu_limit } = self.limits;
        let overrides = [
            ("--message-limit", message_limit.map(|limit| limit.to_string())),
            ("--cpu-limit", cpu_limit.map(|limit| limit.as_secs_f64().to_string())),
        ];
        let mut tasks = Vec::new();
        for challenge in &chosen {
            let program = self.program(challenge)?;
            let search = self
                .search(challenge)
                .iter()
                .map(|sweep| (sweep, override_options(sweep.options, &overrides)));
            tasks.extend(challenge.runs.iter().map(|run| Task {
                title: challenge.number,
                options: override_options(&run.all_options(), &overrides),
                search: search.clone().collect(),
                jobs: self.jobs,
                runs_whole_search: self.full,
                time_limit: self.time_limit,
                targets: run.targets,
                figures: run.figures,
                challenge: Some(challenge),
                is_default_program: self.bin.is_none(),
                log_stderr: false,
                program: program.clone(),
            }));
        }
        self.common.run("glomers challenge", &tasks)
    }

    /// A run of another length is a quick trial, and gets only the sweep of the task itself.
    fn search(&self, challenge: &Challenge) -> &'static [Sweep] {
        match self.time_limit.is_none_or(|limit| challenge.has_time_limit(limit)) {
            true => challenge.search(),
            false => challenge.sweep().map_or(&[], std::slice::from_ref),
        }
    }

    /// Prints the table of all challenges, or the tasks or hints of the chosen ones.
    fn describe(&self, chosen: &[&Challenge]) -> Result<(), CliError> {
        let refuse = |text: &str| Err(CliError::Arguments(text.to_owned()));
        if self.number.is_none() && (self.explain || self.hint.is_some()) {
            return refuse("name the challenge, as in `glomers challenge 3c --hint`.");
        }
        let standings = standings(&self.common.store.path, self.common.nodes.as_deref());
        let is_chosen = |(challenge, _): &(&Challenge, _)| {
            chosen.iter().any(|other| other.number == challenge.number)
        };
        let described = challenges::course().zip(&standings).filter(is_chosen);
        let text = match (self.hint, chosen) {
            _ if self.common.format == TableFormat::Json => {
                let entries =
                    described.map(|(challenge, standing)| list::entry(challenge, standing));
                return Ok(output::print_document(&format!("{:#}\n", Value::from_iter(entries)))?);
            }
            (Some(number), [challenge]) => page::hint(challenge, number)?,
            (Some(_), _) => {
                return refuse(
                    "--hint needs a single challenge, as in `glomers challenge 3c --hint`.",
                );
            }
            (None, _) if self.explain => {
                let pages = described.map(|(challenge, standing)| {
                    page::explanation(challenge, standing, self.common.noise.verbose)
                });
                pages.collect::<Vec<_>>().join("\n\n\n")
            }
            (None, _) => page::page(&standings),
        };
        let format = self.common.format.of_test();
        format.print_prose(&format!("{text}\n"))?;
        if format == Format::Junit {
            RunResults::default().publish("glomers challenge", format)?;
        }
        Ok(())
    }

    /// The program to run on a challenge. Node arguments on the command line replace the
    /// challenge's own.
    fn program(&self, challenge: &Challenge) -> Result<NodeProgram, CliError> {
        let arguments = &self.node.arguments;
        if let Some(path) = &self.bin {
            return program::resolve(path, arguments);
        }
        let mut program = bundled::program(challenge.node, self.common.nodes.as_deref())?;
        let official = challenge.node_arguments.iter().filter(|_| arguments.is_empty());
        program.arguments.extend(official.map(|&word| word.to_owned()).chain(arguments.clone()));
        Ok(program)
    }
}

/// Replaces or adds each option that has a value in `overrides`.
fn override_options(options: &str, overrides: &[(&str, Option<String>)]) -> String {
    let mut words: Vec<String> = options.split_whitespace().map(str::to_owned).collect();
    for (name, value) in overrides {
        if let Some(value) = value {
            words = shell::with_options(&words, &[name], [(*name).to_owned(), value.clone()]);
        }
    }
    words.join(" ")
}

/// The page of `glomers challenge NUMBER --explain`.
pub(super) fn explanation(challenge: &Challenge, store: &Path) -> String {
    let mut standings = challenges::course().zip(standings(store, None));
    let found = standings.find(|(other, _)| other.number == challenge.number);
    page::explanation(challenge, &found.expect("every challenge has a standing").1, false)
}

/// The standing of each challenge, from the runs in this store and in those of sibling projects.
/// `nodes` has the bundled nodes, whose runs don't count.
fn standings(store: &Path, nodes: Option<&Path>) -> Vec<score::Standing> {
    let bundled = nodes.map(Path::to_owned).or_else(bundled::directory).unwrap_or_default();
    // An explicitly chosen store is the only one that counts.
    let stores = if store == Path::new(DEFAULT_STORE) {
        stores_of_course(Path::new("."))
    } else {
        vec![store.to_owned()]
    };
    score::standings(&stores, &bundled)
}

impl CommonArguments {
    /// Runs the tasks until a signal arrives, and reports on each challenge when its runs end.
    fn run(&self, suite: &str, tasks: &[Task<'_>]) -> Result<ExitStatus, CliError> {
        let format = self.format.of_test();
        let detail = Detail::new(self.noise.quiet, self.noise.verbose);
        let is_single = tasks.iter().all(|task| task.title == tasks[0].title);
        let (mut overview, mut results) = (Vec::new(), RunResults::default());
        let mut status = ExitStatus::Valid;
        for tasks in tasks.chunk_by(|one, other| one.title == other.title) {
            let mut schedule = Schedule::new(self, tasks);
            let result = schedule.run();
            let outcome = Outcome { tasks, passed: &schedule.into_passed(), is_single };
            let mut add = |row: String, report: &Report| {
                results.add(tasks[0].title, report);
                overview.push(row);
                format.print_map(&report.conclusion.results)
            };
            for (task, report) in outcome.passed {
                add(table::overview_row(task, report), report)?;
            }
            let text = match result {
                Ok(summary) => outcome.success(&summary, detail, format.columns()),
                Err(Stop::Failed(failed)) => {
                    let report = &failed.report;
                    add(outcome.failed_row(&failed), report)?;
                    status = status.worst(verdict::exit_status(report));
                    verdict::failure(report, &outcome.footer(&failed), detail, format.columns())
                }
                Err(Stop::Error(error)) => {
                    let signal = signals::cancel().signal().ok_or(error)?;
                    status = ExitStatus::Interrupted { signal };
                    outcome.interruption()
                }
            };
            format.print_prose(&if is_single { text } else { text + "\n" })?;
            if matches!(status, ExitStatus::Interrupted { .. }) {
                break;
            }
        }
        if !is_single {
            format.print_prose(&overview.concat())?;
        }
        results.publish(suite, format)?;
        Ok(status)
    }

    /// The stages of the search of a task's challenge.
    fn stages(&self, task: &Task<'_>) -> Result<Vec<Stage>, CliError> {
        let mut stages = Vec::new();
        for (index, (sweep, options)) in task.search.iter().enumerate() {
            let time_limit = task.time_limit.filter(|_| sweep.kind.is_of_task());
            let seeds = ["--seeds".to_owned(), format!("{:?}", sweep.seeds)];
            let argv = self.equivalent("sweep", options, time_limit, task, seeds);
            self.show_command(task, &argv)?;
            stages.push(Stage {
                index,
                sweep,
                plan: plan::official(options, &[], time_limit, sweep.seeds.start)?,
                settings: self.settings(task, argv),
                jobs: task.jobs,
                is_quiet: self.noise.quiet,
                subject: OnceLock::new(),
            });
        }
        Ok(stages)
    }

    fn settings(&self, task: &Task<'_>, argv: Vec<String>) -> Settings {
        let (program, store) = (task.program.clone(), self.store.path.clone());
        Settings { program, mode: Mode::Strict, store, argv }
    }

    /// Prints a step's equivalent command, with `--verbose`.
    fn show_command(&self, task: &Task<'_>, argv: &[String]) -> Result<(), CliError> {
        if self.noise.verbose {
            let line = format!("{}: {}\n", task.title, shell::command_line(argv));
            self.format.of_test().print_prose(&line)?;
        }
        Ok(())
    }

    /// A command with these options and `more`, on the program of a task.
    fn equivalent(
        &self,
        command: &str,
        options: &str,
        time_limit: Option<Duration>,
        task: &Task<'_>,
        more: impl IntoIterator<Item = String>,
    ) -> Vec<String> {
        let mut words = vec![shell::program(), command.to_owned()];
        words.extend(options.split_whitespace().map(str::to_owned));
        if let Some(limit) = time_limit {
            let option = ["--time-limit".to_owned(), limit.as_secs_f64().to_string()];
            words = shell::with_options(&words, &["--time-limit"], option);
        }
        let program = shell::relative(&task.program.program);
        words.extend(["--bin".to_owned(), Path::new(".").join(program).display().to_string()]);
        words.extend(["--store".to_owned(), self.store.path.display().to_string()]);
        words.extend(more);
        words.extend((!task.program.arguments.is_empty()).then(|| "--".to_owned()));
        words.extend(task.program.arguments.iter().cloned());
        words
    }
}

/// Parses the value of `--hint`.
fn hint_number(text: &str) -> Result<usize, String> {
    text.parse()
        .map_err(|_| "expected a hint number, as in `glomers challenge 3c --hint 2`".to_owned())
}
