//! Where a history comes from: a file, standard input, or the directory of a run.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use glomers_check::formats::otlp::{self, Mapping};
use glomers_check::formats::{Format, LayoutOptions};
use glomers_check::txn::Model;
use glomers_check::{AvailabilityGoal, Finding, FindingKind, Name, Operation, RunOptions, Value};
use glomers_plan::Plan;
use glomers_platform::system;
use glomers_store::run_directory::archive::ArchiveError;
use glomers_store::run_directory::journal::Journal;
use glomers_store::run_directory::manifest::{RunFile, RunStatus};
use glomers_store::run_directory::{archive, facts, files, is_under_way, reading};
use glomers_verdict::facts::Facts;
use glomers_workloads::Definition;

use super::Watch;
use super::input::Input;
use super::pass::{Operations, Origin, sentence};
use crate::export;

/// An opened history, with the metadata from its directory.
pub struct Source {
    pub(super) origin: Origin,
    pub(super) options: LayoutOptions,
    pub(super) metadata: Metadata,
}

/// Metadata of a history: everything that is known without reading its operations.
#[derive(Default)]
pub(super) struct Metadata {
    /// The workload, and the source of that information.
    pub(super) workload: Option<(&'static Definition, &'static str)>,
    /// The text format; `None` for a journal or a trace.
    pub(super) format: Option<Format>,
    /// The span of each operation of a trace.
    pub(super) spans: Vec<Arc<str>>,
    /// The run's plan, which determines the node of each client.
    pub(super) plan: Option<Plan>,
    /// The run's seed.
    pub(super) seed: Option<u64>,
    /// The consistency models that the run's transactions must satisfy.
    pub(super) models: Vec<Model>,
    /// What the run knew, of which the operations show only a part.
    pub(super) facts: Facts,
    /// The run's own results.
    pub(super) results: Value,
    /// Whether a node died or never started, which Maelstrom rejects too.
    pub(super) has_dead_node: bool,
    /// The share of operations that had to succeed, if it is the history of a run.
    pub(super) availability: Option<AvailabilityGoal>,
    /// Why the run did not finish, so that its history is truncated.
    pub(super) unfinished: Option<&'static str>,
}

/// Why a history can't be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// There is no such file.
    #[error("{} does not exist. Specify a history, such as history.edn, or a run \
        directory.", path.display())]
    Missing {
        /// The path as given.
        path: PathBuf,
    },
    /// The operating system can't open the file.
    #[error("{} cannot be opened: {source}", path.display())]
    Refused {
        /// The path.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// A zip file that is not an archive of a run.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// A zip file with several runs.
    #[error("{} contains {count} runs, but only one can be checked. Unpack it, and specify the run \
        directories.", path.display())]
    ManyRuns {
        /// The archive.
        path: PathBuf,
        /// The number of runs.
        count: usize,
    },
    /// A trace was expected, but the path is not a trace file.
    #[error("{} is not a file. --otlp reads a file of OpenTelemetry spans, as written by the \
        collector's file exporter.", path.display())]
    NoTrace {
        /// The path as given.
        path: PathBuf,
    },
    /// A directory without a run in it.
    #[error(
        "{} contains neither {} nor {}, so it is not a run directory.",
        path.display(),
        files::HISTORY_EDN,
        files::JOURNAL
    )]
    NoRun {
        /// The directory.
        path: PathBuf,
    },
}

/// More clients than any run has. A damaged `run.json` must not exhaust the memory.
const MAX_CLIENTS: usize = 1 << 20;

/// The log in a run directory of Jepsen or Maelstrom. It contains the run's options.
const JEPSEN_LOG: &str = "jepsen.log";

/// Other files in a Jepsen run directory that contain the operations, the best first.
const LOGS: [&str; 2] = [files::HISTORY_TEXT, JEPSEN_LOG];

/// The location of a history that has been found but not yet read.
enum Location {
    StandardInput,
    Text(PathBuf),
    Journal(PathBuf),
}

impl Location {
    fn of(path: &Path) -> Result<Self, OpenError> {
        if path == Path::new("-") {
            return Ok(Self::StandardInput);
        }
        let metadata = std::fs::metadata(path).map_err(|error| open_error(path, error))?;
        if !metadata.is_dir() {
            let is_journal = path.file_name().is_some_and(|name| name == files::JOURNAL);
            return Ok(if is_journal {
                Self::Journal(path.to_owned())
            } else {
                Self::Text(path.to_owned())
            });
        }
        let [history, journal] = [files::HISTORY_EDN, files::JOURNAL].map(|name| path.join(name));
        // Prefer the journal: it covers the whole run, whereas the history file of a long run is
        // incomplete.
        if journal.is_file() {
            Ok(Self::Journal(journal))
        } else if history.is_file() {
            Ok(Self::Text(history))
        } else if let Some(log) = LOGS.iter().map(|name| path.join(name)).find(|log| log.is_file())
        {
            Ok(Self::Text(log))
        } else {
            Err(OpenError::NoRun { path: path.to_owned() })
        }
    }
}

impl Source {
    /// Checks that the history exists, without reading it.
    ///
    /// # Errors
    /// As [`Source::open`].
    pub fn find(path: &Path) -> Result<(), OpenError> {
        match Location::of(path)? {
            Location::StandardInput => Ok(()),
            Location::Text(path) | Location::Journal(path) => require_readable(&path),
        }
    }

    /// Checks that the trace exists, without reading it.
    ///
    /// # Errors
    /// As [`Source::open_trace`].
    pub fn find_trace(path: &Path) -> Result<(), OpenError> {
        match Location::of(path) {
            Ok(Location::StandardInput) => Ok(()),
            Ok(Location::Text(file)) if file == path => require_readable(path),
            Ok(_) | Err(OpenError::NoRun { .. }) => {
                Err(OpenError::NoTrace { path: path.to_owned() })
            }
            Err(error) => Err(error),
        }
    }

    /// Reads an OpenTelemetry trace from a file, or from standard input if the path is `-`.
    ///
    /// # Errors
    /// As [`Source::open`], and a directory is refused too.
    pub fn open_trace(path: &Path, mapping: &Mapping, watch: &Watch) -> Result<Self, OpenError> {
        Self::find_trace(path)?;
        let mut trace: Box<dyn BufRead> = if path == Path::new("-") {
            Box::new(BufReader::new(io::stdin()))
        } else {
            let source = open(path)?;
            let bytes = source.metadata().map_or(0, |metadata| metadata.len());
            Box::new(BufReader::with_capacity(1 << 16, watch.counted(source, bytes)))
        };
        // Traces that we exported need no mapping. Unreadable input fails below.
        if *mapping == Mapping::default()
            && export::otlp::is_ours(trace.fill_buf().unwrap_or_default())
        {
            return Ok(Self::exported_run(trace));
        }
        Ok(match otlp::read(trace, mapping) {
            Ok(trace) => Self::operations(
                Box::new(trace.operations.into_iter().map(Ok)),
                Metadata { spans: trace.spans, ..Metadata::default() },
            ),
            Err(error) => Self::unreadable(sentence(&error)),
        })
    }

    /// Opens a history: a file, a run directory, a zip file of one, a pipe, or `-` for standard
    /// input.
    ///
    /// # Errors
    /// If the path does not exist, cannot be opened, or is a directory without a run. Malformed
    /// content is not an error here; it is reported when the history is read.
    pub fn open(path: &Path, _watch: &Watch) -> Result<Self, OpenError> {
        Self::at(path)
    }

    fn at(path: &Path) -> Result<Self, OpenError> {
        if archive::is_archive(path) {
            let unpacked = archive::unpack(path)?;
            let [run] = &unpacked.runs[..] else {
                return Err(OpenError::ManyRuns {
                    path: path.to_owned(),
                    count: unpacked.runs.len(),
                });
            };
            // The files stay readable until they are closed, although their directory is removed
            // here.
            return Self::at(run);
        }
        Ok(match Location::of(path)? {
            Location::StandardInput => Self::text(Input::pipe(io::stdin()), Metadata::default()),
            Location::Text(file) if file == path => {
                // The history file of a run is as truncated as the run.
                let directory = path.parent().filter(|_| {
                    path.ends_with(files::HISTORY_EDN) || path.ends_with(files::HISTORY_TEXT)
                });
                let unfinished = directory
                    .and_then(|directory| unfinished(&RunFile::read(directory).ok()?, directory));
                Self::text(Input::file(open(path)?), Metadata { unfinished, ..Metadata::default() })
            }
            Location::Text(file) => {
                let mut metadata = run_metadata(path);
                // Jepsen writes its history files when the last operation has ended.
                if file.ends_with(JEPSEN_LOG) {
                    metadata.unfinished.get_or_insert(
                        "The run has a log but no history file, so it may not have finished",
                    );
                }
                Self::text(Input::file(open(&file)?), metadata)
            }
            Location::Journal(file) => {
                open(&file)?;
                let directory = file.parent().unwrap_or(Path::new("."));
                let metadata = run_metadata(directory);
                let mut operations = journal(&file).peekable();
                let history = directory.join(files::HISTORY_EDN);
                // Another version wrote the journal, or its beginning is damaged.
                if matches!(operations.peek(), Some(Err(_))) && history.is_file() {
                    return Ok(Self::text(Input::file(open(&history)?), metadata));
                }
                Self::operations(Box::new(operations), metadata)
            }
        })
    }

    /// Overrides parts of the inferred layout. It replaces earlier renamings of functions.
    #[must_use]
    pub fn with_layout(self, options: LayoutOptions) -> Self {
        Self { options, ..self }
    }

    /// The run that `glomers export --to otlp` wrote.
    fn exported_run(trace: impl BufRead) -> Self {
        let recorded = match export::otlp::read(trace) {
            Ok(recorded) => recorded,
            Err(reason) => return Self::unreadable(reason),
        };
        let workload = recorded.workload();
        let mut spans = Vec::new();
        let operations: Vec<Result<Operation, String>> = recorded
            .entries
            .into_iter()
            .map(|entry| {
                entry.map(|(operation, span)| {
                    spans.push(span);
                    operation
                })
            })
            .collect();
        let results = Value::record(recorded.nodes.map(|nodes| ("nodes", nodes)));
        let models = promised_models(recorded.plan.as_ref(), &recorded.arguments);
        let metadata = Metadata {
            workload: workload.map(|workload| (workload, "from the exported run")),
            spans,
            plan: recorded.plan.filter(|plan| plan.concurrency <= MAX_CLIENTS),
            seed: recorded.seed,
            models,
            facts: recorded.facts.unwrap_or_else(|| facts::of_results(&results, &[])),
            results,
            availability: recorded.availability,
            unfinished: recorded.is_unfinished.then_some("The run did not finish"),
            ..Metadata::default()
        };
        Self::operations(Box::new(operations.into_iter()), metadata)
    }

    fn text(input: Input, metadata: Metadata) -> Self {
        Self { origin: Origin::Text(input), options: LayoutOptions::default(), metadata }
    }

    fn operations(operations: Operations<'static>, metadata: Metadata) -> Self {
        Self {
            origin: Origin::Operations(Some(operations)),
            options: LayoutOptions::default(),
            metadata,
        }
    }

    fn unreadable(reason: String) -> Self {
        Self::operations(Box::new(std::iter::once(Err(reason))), Metadata::default())
    }
}

/// The pairs of `--functions` as names.
pub fn function_names(functions: &[(String, String)]) -> Vec<(Name, Name)> {
    let name = |text: &String| Name::new(text.trim_start_matches(':'));
    functions.iter().map(|(found, usual)| (name(found), name(usual))).collect()
}

fn journal(path: &Path) -> Operations<'static> {
    match Journal::open_file(path) {
        Ok(journal) => Box::new(
            journal.into_operations().map(|operation| operation.map_err(|error| sentence(&error))),
        ),
        Err(error) => Box::new(std::iter::once(Err(sentence(&error)))),
    }
}

/// Opens a regular file and closes it again. Closing a named pipe would end its writer.
fn require_readable(path: &Path) -> Result<(), OpenError> {
    if path.is_file() { open(path).map(drop) } else { Ok(()) }
}

fn open(path: &Path) -> Result<File, OpenError> {
    File::open(path).map_err(|error| open_error(path, error))
}

fn open_error(path: &Path, source: io::Error) -> OpenError {
    let path = path.to_owned();
    if source.kind() == io::ErrorKind::NotFound {
        OpenError::Missing { path }
    } else {
        OpenError::Refused { path, source }
    }
}

/// Reads the metadata from `run.json`, or else from Jepsen's log, or else from the name of the
/// parent directory, which in Maelstrom's store is the workload.
fn run_metadata(directory: &Path) -> Metadata {
    match RunFile::read(directory) {
        Ok(run) => Metadata {
            models: promised_models(Some(&run.plan), &run.argv),
            facts: facts::read(directory, &run),
            results: reading::results(directory).unwrap_or_default(),
            has_dead_node: has_dead_node(&run),
            workload: glomers_workloads::of(&run.plan)
                .ok()
                .map(|workload| (workload, "from run.json")),
            seed: Some(run.plan.seed),
            availability: Some(run.plan.availability),
            unfinished: unfinished(&run, directory),
            plan: Some(run.plan).filter(|plan| plan.concurrency <= MAX_CLIENTS),
            ..Metadata::default()
        },
        Err(_) => jepsen_metadata(directory),
    }
}

fn has_dead_node(run: &RunFile) -> bool {
    run.all_findings().filter_map(Finding::kind).any(|kind| {
        matches!(kind, FindingKind::NodeExited | FindingKind::NodeKilled | FindingKind::NotStarted)
    })
}

/// Why a run did not finish; `None` if it did.
fn unfinished(run: &RunFile, directory: &Path) -> Option<&'static str> {
    match run.status {
        RunStatus::Finished => None,
        RunStatus::Running if is_under_way(directory) => Some("The run is still in progress"),
        RunStatus::Running => Some("The run was killed before it finished"),
        RunStatus::Interrupted => Some("The run was interrupted"),
        RunStatus::Failed => Some("The run ended early, because a node failed"),
        RunStatus::Error => Some("The run ended early, because the workbench failed"),
    }
}

/// Reads the metadata from `jepsen.log`, or else from the name of the parent directory.
fn jepsen_metadata(directory: &Path) -> Metadata {
    let log = File::open(directory.join(JEPSEN_LOG)).ok();
    let options = log
        .and_then(|log| RunOptions::from_log(BufReader::new(log)).ok().flatten())
        .unwrap_or_default();
    let parent = || {
        system::canonical(directory)
            .ok()
            .and_then(|path| Some(path.parent()?.file_name()?.to_str()?.to_owned()))
    };
    let known = |name: Option<String>| glomers_workloads::find(&name?);
    let workload = known(options.workload())
        .map(|workload| (workload, "from jepsen.log"))
        .or_else(|| known(parent()).map(|workload| (workload, "from the name of its directory")));
    let models =
        options.consistency_models().iter().filter_map(|model| model.parse().ok()).collect();
    Metadata { workload, models, ..Metadata::default() }
}

/// The consistency models of a run. The first versions recorded them only in its command line.
fn promised_models(plan: Option<&Plan>, argv: &[String]) -> Vec<Model> {
    const OPTION: &str = "--consistency-models";
    let options = argv.iter().take_while(|word| *word != "--");
    let mut given = None;
    let mut is_next = false;
    for word in options {
        if is_next {
            given = Some(word.as_str());
        }
        is_next = word == OPTION;
        if let Some(value) = word.strip_prefix(OPTION).and_then(|rest| rest.strip_prefix('=')) {
            given = Some(value);
        }
    }
    let planned = plan.and_then(|it| it.settings.entries().find(|(name, _)| *name == &OPTION[2..]));
    let names =
        planned.map(|(_, models)| models).or(given).into_iter().flat_map(|value| value.split(','));
    names.filter_map(|name| name.trim().trim_start_matches(':').parse().ok()).collect()
}
