//! Summarizes a run from its directory, even if files are missing or incomplete.

mod outline;

use std::io;
use std::path::Path;

use glomers_check::{Finding, Validity, Value, edn, is_meant_to_succeed};
use glomers_diagnosis::trail::Trail;
use glomers_platform::{shell, system};
use glomers_run::Ending;
use glomers_verdict::Conclusion;
use serde::{Deserialize, Serialize};

use self::outline::{Outline, Plan};
use crate::run_directory::manifest::{RunFile, RunStatus};
use crate::run_directory::stored::upgrade_findings;
use crate::run_directory::{is_under_way, reading};

/// A run, read back from its directory.
///
/// It is made of two files, either of which may be missing, incomplete or malformed:
///
/// - `run.json`, written when the run begins and again when it ends: a [`RunFile`].
/// - `results.edn`, written when it has ended: Maelstrom's map, and `:nodes`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RunSummary {
    /// Whether the run is in progress, or how it ended.
    pub state: State,
    /// The workload's name.
    pub workload: Option<String>,
    /// The start time, as stored in `run.json`.
    pub started: Option<String>,
    /// The random seed.
    pub seed: Option<String>,
    /// Which clock the run had: `real` or `virtual`.
    pub clock: Option<String>,
    /// The nodes that took part, by name.
    pub nodes: Vec<String>,
    /// The version of the workbench.
    pub version: Option<String>,
    /// The name of the program that the nodes ran, without its directory.
    pub program: Option<String>,
    /// The command line, word by word.
    pub arguments: Vec<String>,
    /// How many operations completed.
    pub operations: Option<u64>,
    /// How many of them succeeded, how many have an unknown outcome, and how many failed: ok, info,
    /// fail.
    pub outcomes: Option<[u64; 3]>,
    /// The counts per function: its name, then total, ok, info and fail.
    pub functions: Vec<(String, [u64; 4])>,
    /// Messages between nodes per operation, unless the nodes communicated only by TCP.
    pub messages_per_operation: Option<f64>,
    /// Other metrics, each with its name.
    pub figures: Vec<(&'static str, f64)>,
    /// Which parts of the results are not valid, such as `workload`.
    pub blamed: Vec<String>,
    /// The finding that the verdict's sentence quotes.
    pub headline: Option<Finding>,
    /// What the checkers found, the most important first.
    pub findings: Vec<Finding>,
    /// The trail of the first finding.
    pub trail: Option<Trail>,
    /// Warnings, which do not affect the verdict.
    pub warnings: Vec<String>,
    /// The verdict's sentence, as stored in `run.json`.
    pub told: Option<String>,
    /// Which part of the directory could not be read, in a sentence.
    pub trouble: Option<String>,
}

/// Whether a run is in progress, or how it ended. Serialized as its [name](State::name).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "&'static str", try_from = "String")]
pub enum State {
    /// It has results.
    Finished(Validity),
    /// It is in progress.
    Running,
    /// The workbench was killed, or the machine stopped.
    Killed,
    /// The workbench failed, such as on a full disk.
    Error,
    /// A signal ended it early, so it has no verdict.
    #[default]
    Interrupted,
}

impl State {
    /// The state of a run that has ended.
    pub fn of(conclusion: &Conclusion) -> Self {
        match conclusion.ending {
            Ending::Interrupted { .. } => Self::Interrupted,
            _ => Self::Finished(conclusion.validity),
        }
    }

    /// The one word that pages show and filter by.
    pub fn name(self) -> &'static str {
        match self {
            State::Finished(Validity::Valid) => "valid",
            State::Finished(Validity::Unknown) => "unknown",
            State::Finished(Validity::Invalid) => "invalid",
            State::Running => "running",
            State::Killed => "killed",
            State::Error => "error",
            State::Interrupted => "interrupted",
        }
    }
}

/// Every state, the verdicts first.
pub const STATES: [State; 7] = [
    State::Finished(Validity::Valid),
    State::Finished(Validity::Invalid),
    State::Finished(Validity::Unknown),
    State::Running,
    State::Killed,
    State::Error,
    State::Interrupted,
];

impl From<State> for &'static str {
    fn from(state: State) -> Self {
        state.name()
    }
}

impl TryFrom<String> for State {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let state = STATES.into_iter().find(|state| state.name() == name);
        state.ok_or_else(|| format!("{name:?} is not a state of a run"))
    }
}

impl RunSummary {
    /// Reads the files that exist. A missing or broken file is not an error:
    /// [`trouble`](Self::trouble) says so.
    pub fn read(directory: &Path) -> RunSummary {
        Self::read_with_results(directory).0
    }

    /// Like `read`, but also returns the results, if they can be read.
    pub fn read_with_results(directory: &Path) -> (RunSummary, Option<Value>) {
        let mut summary = RunSummary::default();
        let mut read = None;
        let status = summary.read_plan(directory);
        if summary.workload.is_none() {
            // A run's parent directory is named after its workload.
            let parent = directory.parent().and_then(Path::file_name);
            summary.workload = parent.map(|name| name.to_string_lossy().into_owned());
        }
        match reading::read_text(&directory.join("results.edn"), reading::MAX_RESULTS) {
            Ok(text) => match edn::read(&text) {
                Ok(results) => {
                    summary.read_results(&results);
                    if status == Some(RunStatus::Interrupted) {
                        summary.discard_verdict();
                    }
                    read = Some(results);
                }
                Err(error) => {
                    summary.trouble = Some(format!("results.edn is not complete: {error}"));
                }
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                summary.state = match status {
                    Some(RunStatus::Running) if is_under_way(directory) => State::Running,
                    Some(RunStatus::Running) => State::Killed,
                    Some(RunStatus::Error) => State::Error,
                    _ => State::Interrupted,
                };
            }
            Err(error) => summary.trouble = Some(format!("results.edn cannot be read: {error}")),
        }
        (summary, read)
    }

    /// The verdict in one sentence.
    pub fn sentence(&self) -> String {
        match self.state {
            State::Running => "The run is in progress. This page shows what has been recorded so \
                far."
                .to_owned(),
            State::Killed => {
                "Glomers was killed before the run ended. Run `glomers check` on this directory to \
                 check the partial history."
                    .to_owned()
            }
            State::Error => match &self.told {
                Some(error) => format!("Glomers stopped with an error: {error}"),
                None => "Glomers stopped with an error.".to_owned(),
            },
            State::Interrupted => self.told.clone().unwrap_or_else(|| {
                "The run ended without results. Its partial records are in its \
                 directory."
                    .to_owned()
            }),
            State::Finished(validity) => match (&self.told, self.blamed.is_empty()) {
                (Some(stored), _) => stored.clone(),
                (None, false) => {
                    format!("The run is {validity}: see {} in the results.", self.blamed.join(", "))
                }
                (None, true) => format!("The run is {validity}."),
            },
        }
    }

    /// Removes the verdict of an interrupted run. Earlier versions checked such a run as if it were
    /// complete, and blamed nodes for work that they had no time to do.
    fn discard_verdict(&mut self) {
        if self.state == State::Finished(Validity::Invalid) {
            self.told = Some("The run was interrupted, so it has no verdict.".to_owned());
            (self.headline, self.trail) = (None, None);
            self.findings.clear();
            self.blamed.clear();
        }
        self.state = State::Interrupted;
    }

    /// The command that reproduces the run, quoted for a shell.
    pub fn command(&self) -> Option<String> {
        (!self.arguments.is_empty()).then(|| shell::command_line(&self.arguments))
    }

    /// Reads the plan and returns its status.
    fn read_plan(&mut self, directory: &Path) -> Option<RunStatus> {
        let run = match RunFile::read_json(directory) {
            Ok(run) => run,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
            Err(error) => {
                self.trouble = Some(format!("run.json cannot be read: {error}"));
                return None;
            }
        };
        let needs_replay = RunFile::is_of_other_generation(&run);
        let run = Outline::deserialize(run).unwrap_or_default();
        let Plan { workload, seed, nodes } = run.plan.0;
        self.workload = workload.0;
        self.seed = seed.0.map(|seed| seed.to_string());
        self.nodes = nodes.0;
        self.started = run.started.0;
        self.clock = run.clock.0;
        self.version = run.version.0;
        self.program = run.program.0.program.file_name().map(|name| name.display().to_string());
        self.arguments = run.argv.0;
        if needs_replay && !self.arguments.is_empty() {
            let path = system::canonical(directory).unwrap_or_else(|_| directory.to_owned());
            self.arguments.splice(1.., ["replay".to_owned(), path.display().to_string()]);
        }
        self.told = run.sentence.0;
        (self.headline, self.findings) = (run.headline.0, run.findings.0);
        upgrade_findings(&mut self.headline, &mut self.findings);
        self.warnings = run.warnings.0.into_iter().map(|warning| warning.sentence).collect();
        run.status.0
    }

    fn read_results(&mut self, results: &Value) {
        self.trail = results.get("trail").and_then(Trail::from_value);
        let validity = results.get("valid?").and_then(Validity::from_value);
        self.state = State::Finished(validity.unwrap_or(Validity::Unknown));
        if let Some(stats) = results.get("stats") {
            let by_function = stats.get("by-f").and_then(Value::as_map).unwrap_or_default();
            self.functions =
                by_function.iter().map(|(f, stats)| (word(f), counts(stats))).collect();
            // Like the verdict, the totals exclude the planned crashes of kafka's clients.
            let mut totals = counts(stats);
            for (_, planned) in self.functions.iter().filter(|(f, _)| !is_meant_to_succeed(f)) {
                totals = std::array::from_fn(|index| totals[index].saturating_sub(planned[index]));
            }
            let [count, ok, info, fail] = totals;
            self.operations = Some(count);
            self.outcomes = Some([ok, info, fail]);
        }
        let at = |path: &[&str]| path.iter().try_fold(results, |value, key| value.get(key));
        // Nodes that communicate by TCP alone have no meaningful count of messages.
        let is_counted = |mean: &f64| *mean > 0.0 || results.get("tcp").is_none();
        self.messages_per_operation =
            at(&["net", "servers", "msgs-per-op"]).and_then(number).filter(is_counted);
        for (name, path) in METRICS {
            self.figures.extend(at(path).and_then(number).map(|value| (*name, value)));
        }
        let parts = results.as_map().unwrap_or_default();
        let invalid = parts.iter().filter(|(_, part)| {
            part.get("valid?")
                .and_then(Validity::from_value)
                .is_some_and(|validity| validity != Validity::Valid)
        });
        self.blamed = invalid.map(|(name, _)| word(name)).collect();
    }
}

/// The metrics of a summary, and their paths in the results. The names are keys of
/// `glomers store show --format json`.
const METRICS: &[(&str, &[&str])] = &[
    ("share of operations that succeeded", &["availability", "ok-fraction"]),
    ("messages", &["net", "all", "msg-count"]),
    ("messages between servers", &["net", "servers", "msg-count"]),
    ("messages with clients", &["net", "clients", "msg-count"]),
    ("messages per operation", &["net", "all", "msgs-per-op"]),
    ("messages between servers per operation", &["net", "servers", "msgs-per-op"]),
];

/// Count, ok, info and fail of one map of statistics.
fn counts(stats: &Value) -> [u64; 4] {
    ["count", "ok-count", "info-count", "fail-count"].map(|key| {
        stats
            .get(key)
            .and_then(Value::as_int)
            .and_then(|count| u64::try_from(count).ok())
            .unwrap_or(0)
    })
}

fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Int(number) => Some(*number as f64),
        Value::Float(number) if number.is_finite() => Some(*number),
        _ => None,
    }
}

/// A key for display: a keyword without its colon, a string without its quotes.
fn word(key: &Value) -> String {
    key.as_keyword().or_else(|| key.as_str()).map_or_else(|| key.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use glomers_check::RemarkKind;

    use super::*;

    fn read(files: &[(&str, &str)]) -> RunSummary {
        let directory = tempfile::tempdir().unwrap();
        for (name, content) in files {
            std::fs::write(directory.path().join(name), content).unwrap();
        }
        RunSummary::read(directory.path())
    }

    #[test]
    fn a_finished_run_is_read_whole() {
        let summary = read(&[
            (
                "run.json",
                r#"{"plan":{"workload":"lin-kv","seed":18446744073709551615,"nodes":["n0"]},"argv":["glomers","test","-w","lin-kv","--log","it's"],
                 "status":"finished","sentence":"n1 forgot 3.","findings":[{"sentence":"It was acknowledged.","operations":[4,7]}],
                 "warnings":[{"kind":"time-out","count":3,"sentence":"3 requests timed out."}]}"#,
            ),
            (
                "results.edn",
                r#"{:stats {:valid? true, :count 3, :ok-count 1, :info-count 1, :fail-count 1, :by-f {:read {:count 3, :ok-count 1, :info-count 1, :fail-count 1}}},
               :net {:servers {:msgs-per-op 1.5}}, :workload {:valid? false}, :valid? false}"#,
            ),
        ]);
        assert_eq!(summary.state, State::Finished(Validity::Invalid));
        assert_eq!(summary.sentence(), "n1 forgot 3.");
        assert_eq!(summary.findings[0].operations, [4, 7]);
        assert_eq!(summary.warnings, ["3 requests timed out."]);
        assert_eq!((summary.operations, summary.outcomes), (Some(3), Some([1, 1, 1])));
        assert_eq!(summary.messages_per_operation, Some(1.5));
        assert_eq!(summary.functions, [("read".to_owned(), [3, 1, 1, 1])]);
        assert_eq!(summary.seed.as_deref(), Some("18446744073709551615"));
        assert_eq!(summary.command().unwrap(), r#"glomers test -w lin-kv --log "it's""#);
        assert_eq!(summary.trouble, None);
    }

    #[test]
    fn the_planned_crashes_of_clients_are_not_counted_as_operations() {
        let results = "{:stats {:count 9, :ok-count 7, :info-count 2, :by-f {:poll {:count 7, \
            :ok-count 7}, :crash {:count 2, :info-count 2}}}, :valid? true}";
        let summary = read(&[("results.edn", results)]);
        assert_eq!((summary.operations, summary.outcomes), (Some(7), Some([7, 0, 0])));
    }

    #[test]
    fn findings_of_earlier_versions_get_their_limits_and_remarks() {
        let run = r#"{"headline":{"kind":"node-exited","sentence":"It died.\nhelp","operations":[]},
            "findings":[{"sentence":"help","operations":[]},{"sentence":"log:\n x","operations":[]},
            {"kind":"limit: latency.p99<3","sentence":"It was 4.","operations":[]}]}"#;
        let findings = read(&[("run.json", run)]).findings;
        let fields: Vec<_> =
            findings.iter().map(|one| (one.remark, one.limit.as_deref())).collect();
        let (details, log) = (Some(RemarkKind::Details), Some(RemarkKind::Log));
        assert_eq!(fields, [(details, None), (log, None), (None, Some("latency.p99<3"))]);
    }

    #[test]
    fn an_unreadable_part_of_the_manifest_leaves_the_other_parts() {
        let run = r#"{"status":"error","findings":7,"plan":{"workload":"echo","nodes":3}}"#;
        let summary = read(&[("run.json", run)]);
        assert_eq!((summary.state, summary.workload.as_deref()), (State::Error, Some("echo")));
    }

    #[test]
    fn a_run_without_results_says_why_it_has_none() {
        assert_eq!(read(&[("run.json", r#"{"status":"running"}"#)]).state, State::Killed);
        let error = read(&[("run.json", r#"{"status":"error","sentence":"no space left"}"#)]);
        assert_eq!((error.state, error.sentence().contains("no space left")), (State::Error, true));
        assert_eq!(read(&[("run.json", r#"{"status":"interrupted"}"#)]).state, State::Interrupted);
        assert_eq!(read(&[]).state, State::Interrupted);
    }

    #[test]
    fn an_interrupted_run_has_no_verdict_whatever_its_results_say() {
        let run = r#"{"status":"interrupted","sentence":"The run was interrupted. Until then: Element 7 is lost.",
                      "findings":[{"sentence":"Element 8 is lost.","operations":[4]}]}"#;
        let summary = read(&[
            ("run.json", run),
            ("results.edn", "{:workload {:valid? false}, :valid? false}"),
        ]);
        assert_eq!(summary.state, State::Interrupted);
        assert!(
            !summary.sentence().contains("lost")
                && summary.findings.is_empty()
                && summary.blamed.is_empty()
        );
        let run = r#"{"status":"interrupted","sentence":"The run was interrupted. Until then: 7 echo operations on 1 node, all of them ok."}"#;
        let summary = read(&[("run.json", run), ("results.edn", "{:valid? :unknown}")]);
        assert!(summary.sentence().contains("7 echo operations"), "{}", summary.sentence());
    }

    #[test]
    fn incomplete_and_hostile_files_are_never_valid() {
        let summary =
            read(&[("run.json", "{\"workload\":\"ec"), ("results.edn", "{:valid? true, :stats {")]);
        assert_eq!(summary.state, State::Interrupted);
        assert!(summary.trouble.unwrap().starts_with("results.edn is not complete"));
        for results in
            ["", "nil", "[1 2", "{:valid? 7, :stats 3, :findings 9, :net []}", &"[".repeat(100_000)]
        {
            let summary = read(&[("results.edn", results), ("run.json", "[]")]);
            assert_ne!(
                summary.state,
                State::Finished(Validity::Valid),
                "{}",
                &results[..results.len().min(20)]
            );
        }
    }
}
