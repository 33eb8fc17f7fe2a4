//! Executes a plan, and stores its journal, results and reports in a run directory.
//!
//! - [`run`] executes a [`Request`], which `recorder` observes; [`status`] reports its progress,
//!   and [`history`] and [`publish`] write its files;
//! - `virtual_run` executes plans without a run directory, for searches;
//! - `seeds` records the runs of a sweep, and `shard` finds this process's part of one;
//! - `diff`, `determinism` and `node_replay` compare runs; `snapshot` copies the files of one;
//! - `call_logs` compares the system calls of two runs; `repetition` repeats a failed one;
//! - `caches` lets the runs of a service copy their hosts from earlier ones;
//! - `bundled` hosts the bundled nodes;
//! - `leftovers` finds files that outlive a run, and `certificates` errors that its date causes.

#[cfg_attr(not(feature = "nodes"), path = "execution/no_bundled.rs")]
pub(crate) mod bundled;
pub(crate) mod caches;
pub(crate) mod call_logs;
mod certificates;
pub(crate) mod determinism;
pub(crate) mod diff;
pub mod history;
mod independent;
mod leftovers;
pub(crate) mod node_replay;
pub mod publish;
mod recorder;
mod repetition;
pub(crate) mod seeds;
pub(crate) mod shard;
pub(crate) mod snapshot;
pub mod status;
pub(crate) mod virtual_run;

use std::hash::{BuildHasher, Hasher, RandomState};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::time::Duration;

use glomers_check::{Finding, Mode, RemarkKind, Validity, edn};
use glomers_diagnosis::additions::add_source_lines;
use glomers_node::Time;
use glomers_plan::project::project_root;
use glomers_platform::{clock, signals, system};
use glomers_report::page::one_file;
use glomers_report::why::{self, Call};
use glomers_run::cancel::Cancel;
use glomers_run::servers::inspection::secrets;
use glomers_run::{CheckedPlan, Ended, RunError, Runner};
use glomers_search::executor::{ExecuteError, Job};
use glomers_search::experiment::run_experiment_with;
use glomers_search::judge::judge_replay;
use glomers_store::project::Project;
use glomers_store::run_directory::journal::Journal as ReadJournal;
use glomers_store::run_directory::log::Log;
use glomers_store::run_directory::manifest::{NodeProgram, RunFile};
use glomers_store::run_directory::{RunDirectory, StoreError, facts, files, stacks, timeline};
use glomers_store::summary::State;
use glomers_verdict::conclusion::explain_shrunk;
use glomers_verdict::{Conclusion, Warning, WarningKind};
use glomers_world::cache::Ledger;
use glomers_world::{CallLog, ClockKind, Journal, Secrets, World};

use self::history::HistoryFollower;
use self::publish::PublishError;
use self::recorder::Recorder;
use self::status::{Progress, Status};
use crate::project::source::Source;

/// The most messages for which a run ends by showing its trail. With more, reading the journal
/// takes seconds; `glomers why` does it on request.
const MAX_EXPLAINED: u64 = 200_000;

/// The warning for [`lacks_txn_option`].
pub(crate) const KAFKA_WITHOUT_TXN: &str =
    "--max-txn-length has no effect with -w kafka, which sends transactions only with --txn";

/// What to run, where to store it, and what to show during the run.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    /// The plan of the run.
    pub plan: &'a CheckedPlan,
    /// The program that every node runs.
    pub program: &'a NodeProgram,
    /// Directory of the stored runs.
    pub store: &'a Path,
    /// Whether to use the strict verdict or Maelstrom's.
    pub mode: Mode,
    /// Whether the nodes run in real time, or in lock step with a virtual clock.
    pub clock: ClockKind,
    /// Whether to show what the nodes print to stderr.
    pub log_stderr: bool,
    /// Whether to log every message as it is sent.
    pub log_sent: bool,
    /// Whether to log every message as it is received.
    pub log_received: bool,
    /// Whether to show every operation as it begins and ends.
    pub show_operations: bool,
    /// Whether to write `report.html` even for a valid run.
    pub always_report: bool,
    /// The maximum number of entries in `history.edn` and `history.txt`.
    pub history_limit: u64,
    /// Whether the plan is the result of shrinking, so that the report lists all of its faults.
    pub is_shrunk: bool,
    /// The arguments of the command that reruns the test.
    pub argv: &'a [String],
}

impl<'a> Request<'a> {
    /// A run under virtual time, with no output and the strict verdict.
    pub fn quiet(
        plan: &'a CheckedPlan,
        program: &'a NodeProgram,
        store: &'a Path,
        argv: &'a [String],
    ) -> Self {
        Self {
            plan,
            program,
            store,
            mode: Mode::Strict,
            clock: ClockKind::Virtual,
            log_stderr: false,
            log_sent: false,
            log_received: false,
            show_operations: false,
            // A web page shows every run, and has no server that could generate its report.
            always_report: !system::HAS_PROCESSES,
            history_limit: history::DEFAULT_LIMIT,
            is_shrunk: false,
            argv,
        }
    }

    /// The first line of the run's log.
    fn announcement(&self) -> String {
        let (plan, program) = (self.plan, self.program.program.display());
        format!("Running {} on {program} with seed {}", plan.workload, plan.seed)
    }
}

/// What a command may attach to a run.
#[derive(Clone, Copy, Default)]
pub(crate) struct Hooks<'a> {
    /// Gets the programs' system calls.
    pub(crate) call_log: Option<&'a CallLog>,
    /// Ends the run as interrupted.
    pub(crate) cancel: Option<&'a Cancel>,
    /// Why the run is unknown if it passes.
    pub(crate) doubt: Option<&'a str>,
}

/// Displays a run while it is in progress.
pub trait Screen {
    /// Shows an event, which is also in the run's log.
    fn event(&mut self, line: &str);
    /// Shows a line that an option requested: a node's output, a message or an operation.
    fn line(&mut self, line: &str);
    /// Whether the user has requested the status. Called once per turn.
    fn is_status_wanted(&mut self) -> bool;
    /// Shows the current status.
    fn status(&mut self, status: &Status);
    /// Whether a progress update is due. Called very often.
    fn is_due(&self, elapsed: Time) -> bool;
    /// Shows the run's progress.
    fn progress(&mut self, progress: &Progress);
}

/// The result of a run, for the terminal.
pub struct Report {
    /// The workload.
    pub workload: String,
    /// The random seed.
    pub seed: u64,
    /// Whether the run used real or virtual time.
    pub clock: ClockKind,
    /// How long the run took in real time, up to its end and without its reports.
    pub real_time: Duration,
    /// How the run ended, its verdict and its metrics.
    pub conclusion: Conclusion,
    /// The operations that the first finding names.
    pub excerpt: Vec<Call>,
    /// Failures to produce anything other than the verdict, such as the trail or a report.
    pub problems: Vec<String>,
    /// The run's directory.
    pub directory: PathBuf,
    /// The arguments of the command that reruns the test.
    pub argv: Vec<String>,
}

impl Report {
    /// The verdict, or why there is none, as lists and pages show it.
    pub fn state(&self) -> State {
        State::of(&self.conclusion)
    }

    /// A metric of the results, by the path that `--expect` uses. `None` if the results don't
    /// have it.
    pub fn figure(&self, path: &str) -> Option<f64> {
        glomers_verdict::figure(
            &path.parse().ok()?,
            &self.conclusion.results,
            &self.conclusion.perf.summary().ok,
        )
    }
}

/// Why a test could not be completed.
#[derive(Debug, thiserror::Error)]
pub enum TestError {
    /// The run directory can't be written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The run itself failed.
    #[error(transparent)]
    Run(#[from] RunError),
    /// A report can't be generated.
    #[error(transparent)]
    Publish(#[from] PublishError),
    /// The run has used a cache, and differs from its repetition without one.
    #[error("{}", ExecuteError::SpoiledCache)]
    SpoiledCache,
}

/// A new random seed, short enough to be typed.
pub fn fresh_seed() -> u64 {
    // The standard library seeds its hashers from the system's entropy.
    u64::from(RandomState::new().build_hasher().finish() as u32)
}

/// Runs a test and stores it.
///
/// # Errors
/// [`TestError`], when the workbench can't continue. Failures of the nodes are part of the report.
pub fn run(request: &Request<'_>, screen: &mut dyn Screen) -> Result<Report, TestError> {
    run_with(request, screen, Hooks::default())
}

/// Like [`run`], with hooks.
pub(crate) fn run_with(
    request: &Request<'_>,
    screen: &mut dyn Screen,
    hooks: Hooks<'_>,
) -> Result<Report, TestError> {
    in_new_directory(request, |directory, file| run_in(request, directory, file, screen, hooks))
}

/// Creates the directory of a run for `fill`, and records there if that fails.
fn in_new_directory(
    request: &Request<'_>,
    fill: impl FnOnce(&RunDirectory, &mut RunFile) -> Result<Report, TestError>,
) -> Result<Report, TestError> {
    let plan = request.plan;
    let directory = RunDirectory::create(request.store, &plan.workload, clock::time_of_day())?;
    let mut file =
        RunFile::new(&directory, plan, request.clock, request.mode, request.program, request.argv);
    file.write(&directory)?;
    if let Some(workload) = &plan.workload_file {
        directory.write(files::WORKLOAD, workload.text())?;
    }
    // The log is locked until the directory is complete, so it outlives everything else here.
    let result = fill(&directory, &mut file);
    if let Err(error) = &result {
        file.fail(error.to_string());
        // On a full disk this fails too; the run then looks as if the workbench had ended early.
        let _ = file.write(&directory);
    }
    result
}

/// Runs a test, and writes its results and reports to `directory`.
fn run_in(
    request: &Request<'_>,
    directory: &RunDirectory,
    file: &mut RunFile,
    screen: &mut dyn Screen,
    hooks: Hooks<'_>,
) -> Result<Report, TestError> {
    let plan = request.plan;
    let mut recorder = Recorder::new(request, directory, screen)?;
    recorder.announce(&request.announcement());
    let stopwatch = clock::Stopwatch::start();
    let (ended, history, leftovers) = run_nodes(request, directory, &mut recorder, hooks)?;
    let real_time = stopwatch.elapsed();
    let (analysis, log) = recorder.close()?;
    let mut conclusion = Conclusion::draw(plan, ended, analysis).map_err(RunError::Journal)?;
    if plan.has_test() {
        let executor = virtual_run::executor(request.program, request.mode, NonZero::new(1));
        match judge_replay(plan, conclusion.clone(), &executor) {
            Ok(judged) => conclusion = judged,
            Err(ExecuteError::Run(error)) => return Err(error.into()),
            // After a signal, the run is stored with its failures still open.
            Err(_) => {}
        }
    }
    if let Some(doubt) = hooks.doubt
        && conclusion.validity == Validity::Valid
    {
        conclusion.add_doubt(plan, doubt.to_owned());
    }
    let concluded = Concluded { conclusion, real_time, leftovers, ledger: None };
    write_results(request, directory, file, concluded, history, log)
}

/// A run that has its verdict.
struct Concluded {
    conclusion: Conclusion,
    real_time: Duration,
    /// The files of earlier runs that the nodes had open.
    leftovers: Vec<PathBuf>,
    /// That of the caches, if one may have shortened the run.
    ledger: Option<Ledger>,
}

/// Explains a run whose journal and logs are in `directory`, and writes its other files.
fn write_results(
    request: &Request<'_>,
    directory: &RunDirectory,
    file: &mut RunFile,
    Concluded { mut conclusion, real_time, leftovers, ledger }: Concluded,
    history: HistoryFollower,
    mut log: Log,
) -> Result<Report, TestError> {
    let plan = request.plan;
    if lacks_txn_option(request) {
        let sentence = format!("{KAFKA_WITHOUT_TXN}.");
        conclusion.add_warning(Warning::new(WarningKind::IgnoredOption, 1, sentence));
    }
    // A failure to produce the explanation or a report does not change the verdict.
    let mut problems = Vec::new();
    let excerpt = explain(&mut conclusion, request, directory, &mut problems);
    if request.clock == ClockKind::Virtual {
        let executor = virtual_run::executor(request.program, request.mode, NonZero::new(1));
        run_experiment_with(&mut conclusion, plan, &executor, &mut |calm| {
            let output = directory.file(files::WITHOUT_FAULTS);
            match plan.has_test() {
                true => seeds::record_in(&output, calm, request.program, &executor),
                false => Some(executor.run(Job::new(calm)).ok()?.conclusion),
            }
        });
        let stacks = repetition::repeat(directory.path(), plan, &conclusion, ledger, &executor)?;
        if let Some(Err(error)) = stacks.map(|it| stacks::write(directory.path(), &it)) {
            problems.push(format!("can't write {}: {error}", files::STACKS));
        }
        if let Err(error) = timeline::restamp_logs(directory.path()) {
            problems.push(format!("can't put the logs on the clock of the report: {error}"));
        }
    }
    if let Some(trail) = &mut conclusion.trail {
        why::add_rows(trail, directory.path());
        if glomers_world::HAS_SUPERVISOR {
            let source = source_of(plan);
            add_source_lines(trail, &mut |frame| source.line(frame));
        }
        if conclusion.results.get("trail").is_some() {
            conclusion.results.insert("trail", trail.to_value());
        }
    }
    if let Some(remark) = leftovers::remark(&leftovers, &conclusion) {
        conclusion.add_explanation(remark);
    }
    if request.clock == ClockKind::Virtual && conclusion.validity != Validity::Valid {
        let (logs, date) = (directory.file(files::NODE_LOGS), plan.date.unwrap_or_default());
        if let Some(hint) = certificates::hint(&logs, &conclusion, date) {
            conclusion.findings.insert(0, Finding::new(hint, []).containing(RemarkKind::Hint));
        }
    }
    facts::write(directory, &conclusion.facts)?;
    if system::HAS_PROCESSES && !request.program.is_built_in() {
        Project::record(directory, request.program)?;
    }
    directory.write(files::RESULTS_EDN, format!("{}\n", edn::pretty(&conclusion.results)))?;
    directory.write(files::RESULTS_JSON, format!("{}\n", conclusion.results.to_json_pretty()))?;
    file.conclude(&conclusion);
    file.write(directory)?;
    if let Err(error) = publish::write_reports(directory, &conclusion, history, plan, request.mode)
    {
        problems.push(format!("the reports are incomplete: {error}"));
    }
    if request.always_report || conclusion.validity != Validity::Valid {
        let page = one_file::page(directory.path()).map_err(|error| error.to_string());
        let written = page.and_then(|page| {
            directory.write(files::REPORT, page).map_err(|error| error.to_string())
        });
        problems
            .extend(written.err().map(|error| format!("can't write {}: {error}", files::REPORT)));
    }
    for line in std::iter::once(&conclusion.sentence).chain(&problems) {
        log.write(line)?;
    }
    log.flush()?;
    directory.mark_latest()?;
    Ok(Report {
        workload: plan.workload.clone(),
        seed: plan.seed,
        clock: request.clock,
        real_time,
        conclusion,
        excerpt,
        problems,
        directory: directory.path().to_owned(),
        argv: request.argv.to_vec(),
    })
}

/// The project of a plan's cluster file, or else the one in which this command runs.
fn source_of(plan: &CheckedPlan) -> Source {
    let Some(file) = &plan.cluster else {
        let here = std::env::current_dir().unwrap_or_default();
        return Source::new(project_root(&here), Secrets::default());
    };
    let directory = file.path.parent().unwrap_or(&file.path);
    Source::new(project_root(directory), secrets(file, &plan.nodes))
}

/// Adds the trail of the first finding to the conclusion, and returns the finding's operations.
fn explain(
    conclusion: &mut Conclusion,
    request: &Request<'_>,
    directory: &RunDirectory,
    problems: &mut Vec<String>,
) -> Vec<Call> {
    // A finding that names nothing, such as a message loop, needs only the start of the journal.
    let needs_all = conclusion.all_findings().next().is_none_or(Finding::names_something);
    if needs_all && conclusion.statistics.all.msg_count > MAX_EXPLAINED {
        return Vec::new();
    }
    let journal = match ReadJournal::open(directory.path()) {
        Ok(journal) => journal,
        Err(error) => {
            problems.push(format!("can't open the journal to explain the result: {error}"));
            return Vec::new();
        }
    };
    let (excerpt, damage) = journal.read(|journal| {
        match request.is_shrunk {
            true => explain_shrunk(conclusion, || journal.records(), request.mode),
            false => conclusion.explain(|| journal.records(), request.mode),
        }
        match (conclusion.validity, conclusion.all_findings().next()) {
            (Validity::Invalid, Some(finding)) => why::calls(journal, finding),
            _ => Vec::new(),
        }
    });
    problems.extend(damage.map(|damage| format!("the explanation is incomplete: {damage}")));
    excerpt
}

/// Whether the command line sets the length of kafka's transactions without enabling them. An
/// earlier version sent transactions in that case, so the test is weaker than its author may think.
fn lacks_txn_option(request: &Request<'_>) -> bool {
    let has = |name| request.argv.iter().take_while(|word| *word != "--").any(|word| word == name);
    request.plan.workload == "kafka" && has("--max-txn-length") && !has("--txn")
}

/// Starts the nodes and executes the plan.
fn run_nodes(
    request: &Request<'_>,
    directory: &RunDirectory,
    recorder: &mut Recorder<'_>,
    Hooks { call_log, cancel, .. }: Hooks<'_>,
) -> Result<(Ended, HistoryFollower, Vec<PathBuf>), RunError> {
    let plan = request.plan;
    let journal = Journal::to_file(&directory.file(files::JOURNAL))?;
    let mut world = World::new(plan.world_options(request.clock), journal);
    world.surroundings().call_log = call_log.cloned();
    world.surroundings().cache = caches::testing();
    recorder.watch_messages(&mut world, request);
    if plan.has_tcp() {
        timeline::capture(&mut world, directory.path());
    }
    // It is removed when the run is over, so that no run finds another's files.
    let scratch = virtual_run::scratch_directory(plan)?;
    let logs = directory.file(files::NODE_LOGS);
    let hosting =
        virtual_run::hosting_on(request.clock, request.program, plan, scratch.path(), &logs)?;
    let history = HistoryFollower::start(directory, request.history_limit);
    let signal = signals::watch();
    world.set_interrupt(signal);
    // Without it, a signal that comes between two turns would be noticed only at the next event.
    let _wake = signals::Wake::on_signal(&mut world);
    let mut runner = Runner::of(plan, request.mode, world, hosting, recorder, signal);
    if let Some(cancel) = cancel {
        runner = runner.until(cancel, None);
    }
    let ended = runner.run()?;
    // The nodes still run, and have their files open.
    Ok((ended, history, leftovers::find(scratch.path())))
}
