//! The score: which challenges are solved, according to the runs of all projects of a course. A run
//! counts if its plan is the official one, whichever command started it, but only
//! `glomers challenge` adds the search.

use std::fs;
use std::path::{Path, PathBuf};

use glomers_check::{Validity, Value};
use glomers_plan::Plan;
use glomers_plan::expectation::Expectation;
use glomers_plan::stored::predates_challenge_searches;
use glomers_store::Store;
use glomers_store::run_directory::manifest::{NodeProgram, RunFile, RunStatus};
use glomers_store::run_directory::reading;
use glomers_verdict::perf::Latencies;
use glomers_workloads::challenges::{self, Challenge, Run};

use super::search::SearchResult;
use super::step::{FailedStep, Step};
use crate::cli::args::plan;
use crate::cli::bundled;

/// The user's progress on a challenge.
#[derive(Debug)]
pub(super) enum Standing {
    /// No run of it was found.
    New,
    /// Only bundled nodes were run on it.
    Example,
    /// There are runs, but no program has passed all the required ones. Holds the newest failed
    /// run.
    Tried(Option<Attempt>),
    /// A program has passed all runs. Holds the best program's attempt at the challenge's first
    /// run.
    Solved(Attempt),
}

/// A run of a challenge.
#[derive(Debug, Clone)]
pub(super) struct Attempt {
    /// An index into the challenge's runs. Its search follows the last run.
    part: usize,
    program: NodeProgram,
    pub(super) directory: PathBuf,
    /// The verdict in a sentence.
    pub(super) sentence: String,
    has_passed: bool,
    /// Whether it ran without the challenge's [checks](Run::checks) or its search, as in earlier
    /// versions.
    is_unchecked: bool,
    fails_checks: bool,
    meets_goals: bool,
    /// Messages between nodes per operation.
    traffic: Option<f64>,
    /// The median time for a value to reach all nodes.
    median_ms: Option<f64>,
    rank: f64,
}

/// What an unchecked run must meet instead of the checks.
const UNCHECKED_TARGETS: &[&str] = &["warnings.no-replication=0", "warnings.writes-not-read=0"];

/// The maximum number of directory levels between a course and its projects.
const MAX_DEPTH: usize = 1;

/// The stores of a course. `glomers new` creates one project per challenge, each with its own
/// store. If `directory` is such a project, the others are its siblings; otherwise they are below
/// it.
pub(crate) fn stores_of_course(directory: &Path) -> Vec<PathBuf> {
    let makefile = fs::read_to_string(directory.join("Makefile")).unwrap_or_default();
    let course = if makefile.contains("$(GLOMERS) challenge") {
        directory.join("..")
    } else {
        directory.to_owned()
    };
    let mut stores = Vec::new();
    add_stores(&course, MAX_DEPTH + 1, &mut stores);
    stores.sort();
    stores
}

fn add_stores(directory: &Path, depth: usize, stores: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let (name, path) = (entry.file_name(), entry.path());
        if name == "store" {
            stores.push(path.strip_prefix(".").map(Path::to_owned).unwrap_or(path));
        } else if entry.file_type().is_ok_and(|kind| kind.is_dir()) && depth > 0 {
            add_stores(&path, depth - 1, stores);
        }
    }
}

/// The standing of each challenge, in the order of [`challenges::course`]. Runs of the programs
/// in `bundled` don't count.
pub(super) fn standings(stores: &[PathBuf], bundled: &Path) -> Vec<Standing> {
    let mut attempts: Vec<Vec<Attempt>> = challenges::course().map(|_| Vec::new()).collect();
    let mut has_example = vec![false; attempts.len()];
    let official: Vec<Vec<[Plan; 2]>> = challenges::course()
        .map(|challenge| challenge.runs.iter().map(official_plans).collect())
        .collect();
    for directory in runs_of(stores) {
        let Ok(run) = RunFile::read(&directory) else { continue };
        // Runs of earlier versions don't record whether their program was bundled.
        let is_bundled = run.program.is_bundled || bundled::is_one(&run.program.program, bundled);
        if !matches!(run.status, RunStatus::Finished | RunStatus::Failed) {
            continue;
        }
        let plan = comparable(run.plan.clone());
        let (mut results, failed) = (None, FailedStep::read(&directory).filter(|_| !is_bundled));
        for (index, (challenge, plans)) in challenges::course().zip(&official).enumerate() {
            if let Some(failed) = failed.as_ref().filter(|it| it.challenge == challenge.number) {
                attempts[index].extend(Attempt::of_unofficial(
                    challenge,
                    failed.step,
                    &run,
                    &directory,
                ));
            }
            for part in (0..plans.len()).filter(|&part| plans[part].contains(&plan)) {
                if is_bundled {
                    has_example[index] = true;
                    continue;
                }
                if let Some(results) = results.get_or_insert_with(|| reading::results(&directory)) {
                    let attempt = Attempt::new(challenge, part, &run, &directory, results);
                    attempts[index].extend(attempt.search(challenge, &run.plan));
                    attempts[index].push(attempt);
                }
            }
        }
    }
    let standing = |((challenge, attempts), has_example)| match Standing::new(challenge, attempts) {
        Standing::New if has_example => Standing::Example,
        standing => standing,
    };
    challenges::course().zip(attempts).zip(has_example).map(standing).collect()
}

/// The directories of all runs, the newest first.
fn runs_of(stores: &[PathBuf]) -> Vec<PathBuf> {
    let mut runs = Vec::new();
    for store in stores {
        let found = Store::open(store).map(|store| store.runs()).unwrap_or_default();
        runs.extend(found.iter().map(|run| store.join(&run.relative)));
    }
    // Run directories are named after their time.
    runs.sort_by(|one, other| other.file_name().cmp(&one.file_name()));
    runs
}

/// The comparable plans of an official command, with and without the challenge's checks.
fn official_plans(run: &Run) -> [Plan; 2] {
    [&run.all_options(), run.options].map(|options| {
        let plan = plan::official(options, &[], None, 0).expect("the official options are valid");
        comparable(plan.into_plan())
    })
}

/// Clears the parts of a plan that may differ between runs. Targets are judged here instead, since
/// one run can solve several challenges.
fn comparable(mut plan: Plan) -> Plan {
    plan.seed = 0;
    plan.expectations.clear();
    // A valid run is complete in any case.
    plan.fail_fast = false;
    // Runs of earlier versions, and runs with raised limits, count too.
    plan.revision = 0;
    plan.message_limit = None;
    plan.cpu_limit = None;
    plan
}

impl Attempt {
    fn new(
        challenge: &Challenge,
        part: usize,
        run: &RunFile,
        directory: &Path,
        results: &Value,
    ) -> Self {
        // Results don't include the latency of operations, but no target needs it.
        let metric = |path: &str| {
            glomers_verdict::figure(&path.parse().ok()?, results, &Latencies::default())
        };
        let is_met = |target: &&str| {
            let expectation: Expectation = target.parse().expect("a target is a comparison");
            glomers_verdict::figure(expectation.figure(), results, &Latencies::default())
                .is_some_and(|value| expectation.is_met_by(value))
        };
        let is_valid =
            results.get("valid?").and_then(Validity::from_value) == Some(Validity::Valid);
        let checked = results.get("workload").and_then(|workload| workload.get("challenge"));
        let is_unchecked = challenge.runs[part].checks().is_some() && checked.is_none();
        let substitutes = if is_unchecked { UNCHECKED_TARGETS } else { &[] };
        let mut targets = challenge.runs[part].targets.iter().chain(substitutes);
        Self {
            part,
            program: run.program.clone(),
            directory: directory.to_owned(),
            sentence: run.sentence.clone().unwrap_or_default(),
            has_passed: is_valid && targets.all(is_met),
            is_unchecked,
            fails_checks: checked.and_then(|checked| checked.get("valid?")?.as_bool())
                == Some(false),
            meets_goals: challenge.goals().iter().all(is_met),
            traffic: metric("net.servers.msgs-per-op"),
            median_ms: metric("stable-latency.p50"),
            rank: metric(challenge.rank()).unwrap_or_default(),
        }
    }

    /// The attempt of a failed step whose plan is not an official one.
    fn of_unofficial(
        challenge: &Challenge,
        step: Step,
        run: &RunFile,
        directory: &Path,
    ) -> Option<Self> {
        let is_of_search = match step {
            Step::Official(_) => return None,
            Step::Reduced(_) => false,
            Step::Seed { .. } => true,
        };
        let attempt = Self::new(challenge, 0, run, directory, &reading::results(directory)?);
        let fails_checks = is_of_search || attempt.fails_checks;
        Some(Self { has_passed: false, is_unchecked: false, fails_checks, ..attempt })
    }

    /// The attempt at the challenge's search that came with this run, if there was one. A run from
    /// an earlier version counts as a passed search.
    fn search(&self, challenge: &Challenge, plan: &Plan) -> Option<Self> {
        let attempt =
            (self.part == 0).then(|| Self { part: challenge.runs.len(), ..self.clone() })?;
        let Some(SearchResult { has_passed, sentence, run }) = SearchResult::read(&self.directory)
        else {
            let is_earlier =
                predates_challenge_searches(plan) && self.has_passed && challenge.sweep().is_none();
            return is_earlier.then_some(Self { is_unchecked: true, ..attempt });
        };
        let directory =
            run.map_or(self.directory.clone(), |run| self.directory.with_file_name(run));
        Some(Self { directory, sentence, has_passed, fails_checks: !has_passed, ..attempt })
    }

    /// The metrics for the table, if the nodes exchanged any messages.
    fn metrics(&self) -> Option<String> {
        let traffic = self.traffic.filter(|traffic| *traffic > 0.0)?;
        let latency = self.median_ms.filter(|median| *median > 0.0);
        let latency = latency.map(|median| format!(", median {median:.0} ms")).unwrap_or_default();
        let goal = if self.meets_goals { "" } else { ", goal missed" };
        Some(format!("{traffic:.2} msgs/op{latency}{goal}"))
    }
}

impl Standing {
    /// `attempts` must be sorted newest first.
    fn new(challenge: &Challenge, mut attempts: Vec<Attempt>) -> Self {
        // An unchecked pass counts only until the program fails the checks.
        let refuted = attempts.iter().filter(|attempt| attempt.fails_checks);
        let refuted: Vec<NodeProgram> = refuted.map(|attempt| attempt.program.clone()).collect();
        attempts.retain(|attempt| !(attempt.is_unchecked && refuted.contains(&attempt.program)));
        let has_passed_all = |program: &NodeProgram| {
            (0..challenge.runs.len() + usize::from(!challenge.search().is_empty())).all(|part| {
                attempts.iter().any(|other| {
                    other.part == part && other.has_passed && other.program == *program
                })
            })
        };
        let solutions = attempts.iter().filter(|attempt| attempt.part == 0 && attempt.has_passed);
        let solutions = solutions.filter(|attempt| has_passed_all(&attempt.program));
        match solutions.min_by(|one, other| one.rank.total_cmp(&other.rank)) {
            Some(best) => Self::Solved(best.clone()),
            None if attempts.is_empty() => Self::New,
            None => Self::Tried(attempts.into_iter().find(|attempt| !attempt.has_passed)),
        }
    }

    pub(super) fn is_solved(&self) -> bool {
        matches!(self, Self::Solved(_))
    }

    /// The most relevant run: the best one that solved the challenge, or the newest one that
    /// failed.
    pub(super) fn attempt(&self) -> Option<&Attempt> {
        match self {
            Self::New | Self::Example => None,
            Self::Tried(attempt) => attempt.as_ref(),
            Self::Solved(attempt) => Some(attempt),
        }
    }

    /// The standing as one word, for machine-readable output.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Example => "example",
            Self::Tried(Some(_)) => "failed",
            Self::Tried(None) => "incomplete",
            Self::Solved(_) => "solved",
        }
    }

    /// A few words for the table.
    pub(super) fn to_text(&self) -> String {
        match self {
            Self::New => "-".to_owned(),
            Self::Example => "example only".to_owned(),
            Self::Tried(Some(_)) => "failed".to_owned(),
            Self::Tried(None) => "incomplete".to_owned(),
            Self::Solved(best) => match best.metrics() {
                None => "solved".to_owned(),
                Some(metrics) => format!("solved: {metrics}"),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use glomers_platform::shell;
    use glomers_store::run_directory::files;

    use super::super::page::{explanation, page};
    use super::*;
    use crate::text::wrap;

    /// Adds a run of one part of a challenge to a store, with its program, metrics and validity.
    fn add_run(
        store: &Path,
        time: u32,
        number: &str,
        part: usize,
        program: &str,
        metrics: [f64; 3],
        is_valid: bool,
    ) {
        let challenge = challenges::find(number).expect("there is such a challenge");
        let [_, mut plan] = official_plans(&challenge.runs[part]);
        plan.seed = 7;
        plan.revision = time % 2;
        let directory = store.join(format!("{}/20261201T0000{time:02}", plan.workload));
        fs::create_dir_all(&directory).expect("writable");
        // Started by `glomers challenge`, from a directory that is not known here.
        let is_bundled = program.starts_with("/elsewhere/");
        let run = serde_json::json!({
            "version": "0.1.0", "started": "", "status": "finished", "plan": plan, "argv": [],
            "program": {"program": program, "arguments": [], "is_bundled": is_bundled},
            "sentence": "n1 forgot 3.", "trace_hash": null,
        });
        fs::write(directory.join(files::RUN), run.to_string()).expect("writable");
        let [traffic, median, max] = metrics;
        let results = format!(
            "{{:net {{:servers {{:msgs-per-op {traffic}}} :services {{:msg-count 0}}}} \
             :availability {{:longest-outage 0 :ok-fraction 1}} :workload {{:stable-latencies \
             {{0.5 {median} 1 {max}}}}} :valid? {is_valid}}}"
        );
        fs::write(directory.join(files::RESULTS_EDN), results).expect("writable");
    }

    fn standing(store: &Path, number: &str) -> String {
        let index = challenges::course().position(|challenge| challenge.number == number);
        standings(&[store.to_owned()], Path::new("/bundled"))
            [index.expect("there is such a challenge")]
        .to_text()
    }

    #[test]
    fn a_challenge_is_solved_by_one_program_that_passes_all_of_its_runs() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let store = scratch.path();
        assert_eq!(standing(store, "3d"), "-");
        add_run(store, 1, "3d", 0, "/mine", [21.0, 122.0, 345.0], true);
        assert_eq!(standing(store, "3d"), "incomplete");
        add_run(store, 2, "3d", 1, "/other", [21.0, 122.0, 9000.0], true);
        assert_eq!(standing(store, "3d"), "incomplete");
        add_run(store, 3, "3d", 1, "/mine", [21.0, 122.0, 9000.0], true);
        assert_eq!(standing(store, "3d"), "solved: 21.00 msgs/op, median 122 ms");
        // The same runs miss the target of 3e, which has the same plan.
        assert_eq!(standing(store, "3e"), "failed");
        assert_eq!(standing(store, "1"), "-");
    }

    #[test]
    fn an_unchecked_pass_counts_until_the_program_fails_the_checks() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let store = scratch.path();
        add_run(store, 1, "5b", 0, "/mine", [0.0; 3], true);
        add_run(store, 2, "5b", 0, "/mine", [0.0; 3], false);
        assert_eq!(standing(store, "5b"), "solved");
        let results = store.join("kafka/20261201T000002").join(files::RESULTS_EDN);
        fs::write(results, "{:workload {:challenge {:valid? false}} :valid? false}")
            .expect("writable");
        assert_eq!(standing(store, "5b"), "failed");
    }

    #[test]
    fn the_best_solution_counts_and_neither_failures_nor_bundled_nodes_do() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let store = scratch.path();
        add_run(store, 0, "5b", 0, "/elsewhere/kafka", [0.5, 0.0, 0.0], true);
        add_run(store, 1, "5b", 0, "/bundled/kafka", [0.5, 0.0, 0.0], true);
        assert_eq!(standing(store, "5b"), "example only");
        add_run(store, 2, "5b", 0, "/mine", [0.1, 0.0, 0.0], false);
        assert_eq!(standing(store, "5b"), "failed");
        for (time, traffic) in [(3, 7.0), (4, 1.32), (5, 5.0)] {
            add_run(store, time, "5b", 0, "/mine", [traffic, 0.0, 0.0], true);
        }
        assert!(standing(store, "5b").starts_with("solved: 1.32"), "{}", standing(store, "5b"));
    }

    #[test]
    fn a_challenge_with_a_sweep_is_solved_only_after_the_sweep() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let store = scratch.path();
        for part in [0, 1] {
            add_run(store, part as u32, "7c", part, "/mine", [0.0; 3], true);
        }
        assert_eq!([standing(store, "7b"), standing(store, "7c")], ["incomplete"; 2]);
        add_run(store, 2, "7b", 1, "/mine", [0.0; 3], true);
        add_run(store, 3, "7a", 0, "/mine", [0.0; 3], true);
        assert_eq!([standing(store, "7a"), standing(store, "7b")], ["solved"; 2]);
        for (has_passed, expected) in [(false, "failed"), (true, "solved")] {
            let result = SearchResult { has_passed, sentence: String::new(), run: None };
            result.write(&store.join("lin-kv/20261201T000000")).expect("writable");
            assert_eq!(standing(store, "7c"), expected);
        }
    }

    #[test]
    fn a_pass_of_an_earlier_version_counts_until_the_program_fails_the_search() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let store = scratch.path();
        for time in [1, 2] {
            add_run(store, time, "4", 0, "/mine", [0.0; 3], true);
        }
        assert_eq!(standing(store, "4"), "solved");
        let result = SearchResult { has_passed: false, sentence: String::new(), run: None };
        result.write(&store.join("g-counter/20261201T000002")).expect("writable");
        assert_eq!(standing(store, "4"), "failed");
    }

    #[test]
    fn a_missed_goal_is_reported_but_does_not_fail_the_challenge() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        add_run(scratch.path(), 1, "5c", 0, "/mine", [7.0, 0.0, 0.0], true);
        assert_eq!(standing(scratch.path(), "5c"), "solved: 7.00 msgs/op, goal missed");
        add_run(scratch.path(), 2, "5c", 0, "/mine", [2.0, 0.0, 0.0], true);
        assert_eq!(standing(scratch.path(), "5c"), "solved: 2.00 msgs/op");
    }

    #[test]
    fn runs_of_all_projects_count_from_any_directory_of_the_course() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let course = scratch.path();
        for (project, number) in [("1", "1"), ("2-ids", "2"), ("broadcast/3a", "3a")] {
            add_run(&course.join(project).join("store"), 1, number, 0, "/mine", [0.0; 3], true);
            fs::write(course.join(project).join("Makefile"), "run:\n\t$(GLOMERS) challenge")
                .expect("writable");
        }
        let solved = |directory: &Path| {
            let standings = standings(&stores_of_course(directory), Path::new("/bundled"));
            standings.iter().filter(|standing| standing.is_solved()).count()
        };
        assert_eq!(solved(course), 3);
        assert_eq!(solved(&course.join("1")), 3);
        assert_eq!(solved(&course.join("broadcast")), 1);
    }

    #[test]
    fn pages_fit_a_narrow_terminal_and_name_what_is_next() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        add_run(scratch.path(), 1, "1", 0, "/mine", [0.0; 3], true);
        add_run(scratch.path(), 2, "2", 0, "/mine", [0.0; 3], false);
        add_run(scratch.path(), 3, "3a", 0, "/mine", [0.0; 3], true);
        let standings = standings(&[scratch.path().to_owned()], Path::new("/bundled"));
        let page = page(&standings);
        assert!(
            page.contains("Solved: 2 of 14. Next is 2,") && page.contains("n1 forgot 3."),
            "{page}"
        );
        let explanations = challenges::course().zip(&standings);
        let explanations =
            explanations.map(|(challenge, standing)| explanation(challenge, standing, true));
        for text in explanations.chain([page]) {
            let is_narrow = |line: &str| {
                line.chars().count() <= wrap::PAGE_COLUMNS
                    || line.contains(&shell::own_name())
                    || line.contains("/tmp")
            };
            assert!(text.lines().all(is_narrow), "{text}");
        }
    }
}
