//! A run as an editable text file that lists its choices, from which it can be replayed.
//!
//! ```text
//! # Element 3 is lost: …
//! plan {"workload":"g-set","nodes":["n0","n1"],…}
//! at 0s client 0 add 3
//! at 500ms for 2s cut n0 from n1
//! at 1s client 1 read nil
//! ```
//!
//! Each line is a comment, the plan (once, as JSON, without its operations and faults), a
//! [`PlannedOperation`], a [`PlannedDelay`], or a fault statement in the language of
//! [`glomers_plan::script`]. Under virtual time the same file gives the same run. The seed
//! still determines the nodes' random numbers and, unless the plan has explicit delays, the delays
//! of messages.
//!
//! That is format 1. A file in a later format begins with a line such as `format 2`, so that an
//! earlier version can say why it can't read the file. Format 2 adds three optional lines:
//!
//! ```text
//! architecture aarch64
//! origin {"workload":"g-set","nemesis":["partition"],…}
//! search {"seeds":13,"failure":["workload: lost"]}
//! ```
//!
//! The origin is the plan of the random test that found the run. A regression test also has a
//! search, which runs the origin with that many further seeds. The architecture is that of the
//! machine on which the nodes ran as programs; on another one, the run may differ.

pub mod triggers;

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use glomers_check::{CompactSort, Operation, Process};
use glomers_plan::episodes::Episodes;
use glomers_plan::{ClusterFile, FaultScript, Load, Plan, PlannedDelay, PlannedOperation, stored};
use glomers_world::stalls::Stalling;
use serde::{Deserialize, Serialize};

use crate::nemeses::adversary::pin_tactic;
use crate::nemeses::{ADVERSARY, script, stalling};
use crate::{CheckedPlan, PlanError, registry};

/// The latest format. The line `format 1` may be left out.
const FORMAT: &str = "2";

/// A plan that lists all its operations and faults explicitly.
///
/// Comparison and [`Display`](fmt::Display) cover only the run. [`Replay::to_text`] also writes
/// which test found it.
#[derive(Debug, Clone)]
pub struct Replay {
    plan: CheckedPlan,
    /// The random test that found the run, without the files that it shares with `plan`.
    origin: Option<Box<Plan>>,
    search: Option<Search>,
    architecture: Option<String>,
    is_outdated: bool,
}

/// What a regression test does with the origin, after the exact replay.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Search {
    /// How many seeds it runs.
    pub seeds: u64,
    /// The kinds of the kept failure.
    pub failure: Vec<String>,
    /// For a fault that is aimed at a request, how often that request occurred without the fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub occurrences: Option<u64>,
}

/// Why a text is not a valid replay.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReplayError {
    /// A line can't be parsed.
    #[error("line {line}: {problem}")]
    Line {
        /// The line, from 1.
        line: usize,
        /// What was expected.
        problem: String,
    },
    /// The file was written by a later version.
    #[error(
        "the replay has format {found}, and this program reads formats up to {FORMAT}: use a \
         newer version of Glomers"
    )]
    Format {
        /// Its format.
        found: String,
    },
    /// There is no plan.
    #[error("there is no line `plan {{…}}`, which specifies the workload and the nodes")]
    NoPlan,
    /// The plan is invalid.
    #[error(transparent)]
    Plan(#[from] PlanError),
}

impl Replay {
    /// Makes a replay of a plan, without random operations and random faults.
    pub fn new(plan: Plan) -> Result<Self, PlanError> {
        let is_outdated = stored::is_outdated(&plan);
        let mut plan = stored::relabeled(plan);
        // The failures of a test are judged again, with the time that its sweep has allowed.
        let waits_for_recovery = plan.load.waits_for_recovery && plan.test_rules.is_lenient;
        // With its trigger, a replay can become the regression test of a planned fault.
        let is_planned =
            plan.load.is_planned && plan.check_script()?.iter().any(triggers::is_aimed);
        let plan = CheckedPlan::new(Plan {
            operations: Some(plan.operations.unwrap_or_default()),
            nemesis: Vec::new(),
            nemesis_delay: Duration::ZERO,
            load: Load { is_planned, waits_for_recovery, ..Load::default() },
            durable_roles: BTreeMap::new(),
            episodes: Episodes::default(),
            settings: plan.settings.without(registry::is_of_fault),
            ..plan
        })?;
        let faults = plan.faults().to_vec();
        let plan = plan.with_faults(faults);
        Ok(Self { plan, origin: None, search: None, architecture: None, is_outdated })
    }

    /// The replay of a run, from its plan, the operations of its history and its faults.
    ///
    /// # Errors
    /// If an operation or a fault does not fit the plan: both may come from files that were edited.
    pub fn of_recorded_run(
        plan: &CheckedPlan,
        history: &[Operation],
        faults: &FaultScript,
    ) -> Result<Self, PlanError> {
        let is_final =
            |operation: &PlannedOperation| operation.extra.iter().any(|(name, _)| name == "final?");
        let mut operations = PlannedOperation::of_history(history, plan.concurrency);
        // Drop the final operations, which the workload adds itself. Only they are invoked after
        // the time limit.
        operations.retain(|operation| operation.at < plan.time_limit && !is_final(operation));
        let nemesis_script = Some(faults.clone());
        let recorded = script::recorded_statements(plan, history);
        let stalls_threads = stalling(plan) == Stalling::Anywhere;
        let mut plan = Plan::clone(plan);
        let mut origin = Plan { fail_fast: true, ..plan.clone() };
        if origin.has_fault(ADVERSARY) {
            // Otherwise each further seed would choose another tactic.
            pin_tactic(&mut origin);
        }
        let origin = (plan.operations.is_none() || plan.load.is_planned).then_some(origin);
        // The time limit of episodes is far beyond their end.
        if let Some(last) = history.last().filter(|_| !plan.episodes.is_empty()) {
            let end = Duration::from_secs(last.time_ns / 1_000_000_000 + 1);
            plan.time_limit = plan.time_limit.min(end + plan.liveness + plan.episodes.timeout);
        }
        let operations = Some(operations);
        let mut replay = Self::new(Plan { operations, nemesis_script, stalls_threads, ..plan })?;
        // The history does not describe faults that were edited.
        let recorded = recorded.iter().map(|statement| &statement.fault);
        if recorded.eq(replay.plan.faults().iter().map(|statement| &statement.fault)) {
            let steps = history.iter().filter(|entry| entry.process == Process::Nemesis);
            replay.plan.recorded_steps = steps.cloned().collect();
        }
        Ok(replay.with_origin(origin))
    }

    /// Like `of_recorded_run`, for a run of this process, whose inputs can be trusted.
    ///
    /// # Panics
    /// If [`Replay::of_recorded_run`] would return an error.
    #[track_caller]
    pub fn of_run(plan: &Plan, history: &[Operation], faults: &FaultScript) -> Self {
        Self::of_recorded_run(&CheckedPlan::or_panic(plan), history, faults)
            .unwrap_or_else(|error| panic!("this run can't be replayed: {error}"))
    }

    /// The plan, with its operations and faults.
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// The validated plan, ready to run.
    pub fn checked(&self) -> &CheckedPlan {
        &self.plan
    }

    /// The random test that found the run, if that is known.
    pub fn origin(&self) -> Option<Plan> {
        let origin = *self.origin.clone()?;
        Some(Plan {
            nodes: self.plan.cluster.as_ref().and_then(ClusterFile::nodes).unwrap_or(origin.nodes),
            cluster: self.plan.cluster.clone(),
            workload_file: self.plan.workload_file.clone(),
            ..origin
        })
    }

    /// Whether a sweep has aimed its fault at a request.
    pub fn is_planned(&self) -> bool {
        self.origin.as_ref().is_some_and(|origin| origin.load.is_planned)
    }

    pub fn with_origin(self, origin: Option<Plan>) -> Self {
        let bare =
            |plan| Box::new(Plan { cluster: None, workload_file: None, ..stored::relabeled(plan) });
        Self { origin: origin.map(bare), ..self }
    }

    /// The same run, as found by the test that found `other`.
    #[must_use]
    pub fn with_origin_of(self, other: &Self) -> Self {
        Self { origin: other.origin.clone().or(self.origin), ..self }
    }

    pub fn search(&self) -> Option<&Search> {
        self.search.as_ref()
    }

    pub fn with_search(self, search: Option<Search>) -> Self {
        Self { search, ..self }
    }

    /// How many seeds a regression test searches after this replay.
    pub fn search_seeds(&self) -> u64 {
        self.search.as_ref().map_or(0, |search| search.seeds)
    }

    /// The architecture on which the nodes ran as programs, if that was recorded.
    pub fn architecture(&self) -> Option<&str> {
        self.architecture.as_deref()
    }

    /// Records the architecture on which the nodes ran as programs.
    #[must_use]
    pub fn with_architecture(self, architecture: Option<&str>) -> Self {
        Self { architecture: architecture.map(str::to_owned), ..self }
    }

    fn with_plan(&self, plan: CheckedPlan) -> Self {
        Self {
            plan,
            origin: self.origin.clone(),
            search: self.search.clone(),
            architecture: self.architecture.clone(),
            is_outdated: self.is_outdated,
        }
    }

    /// The same run with these delays between nodes, if they are known.
    pub fn with_delays(&self, delays: Option<Vec<PlannedDelay>>) -> Self {
        self.with_plan(self.plan.clone().with_delays(delays))
    }

    /// The same operations and faults on another cluster.
    ///
    /// # Errors
    /// As [`CheckedPlan::with_cluster`].
    pub fn with_cluster(&self, cluster: ClusterFile) -> Result<Self, PlanError> {
        let mut replay = self.with_plan(self.plan.clone().with_cluster(cluster)?);
        if let Some((mut origin, bare)) = replay.origin().zip(replay.origin.as_mut()) {
            // The replay does not need the origin. A search checks it, and reports this mistake.
            _ = origin.reparse_script();
            bare.nemesis_script = origin.nemesis_script;
        }
        Ok(replay)
    }

    /// The same run with another seed for its remaining random choices.
    #[must_use]
    pub fn with_seed(&self, seed: u64) -> Self {
        self.with_plan(self.plan.clone().with_seed(seed))
    }

    /// Whether it was recorded under earlier rules of the simulation. It runs under the current
    /// ones, so its run may differ.
    pub fn is_outdated(&self) -> bool {
        self.is_outdated
    }

    /// The text of the replay, with `comment` above it.
    pub fn to_text(&self, comment: &str) -> String {
        let comment: String = comment.lines().map(|line| format!("# {line}\n")).collect();
        let architecture = self.architecture.iter().map(|name| format!("architecture {name}\n"));
        let mut additions: String = architecture.collect();
        if let Some(origin) = &self.origin {
            additions += &json_line("origin", origin);
            additions.extend(self.search.iter().map(|search| json_line("search", search)));
        }
        if additions.is_empty() {
            return format!("{comment}{self}");
        }
        format!("{comment}format {FORMAT}\n{self}{additions}")
    }
}

impl PartialEq for Replay {
    fn eq(&self, other: &Self) -> bool {
        self.plan == other.plan
    }
}

impl fmt::Display for Replay {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // An empty list marks the delays as explicit.
        let delays = self.plan.delays.as_ref().map(|_| Vec::new());
        let bare = Plan { operations: None, nemesis_script: None, delays, ..self.plan().clone() };
        formatter.write_str(&json_line("plan", &bare))?;
        let operations = self.plan.operations.iter().flatten();
        let faults = self.plan.faults().iter();
        let mut lines = Vec::from_iter(faults.map(|it| (it.listed_time(), it.to_string())));
        lines.extend(operations.map(|operation| (operation.at, operation.to_string())));
        lines
            .extend(self.plan.delays.iter().flatten().map(|delay| (delay.0.at, delay.to_string())));
        // The sort is stable, so lines with the same time keep their order.
        lines.compact_sort_by_key(|(time, _)| *time);
        lines.iter().try_for_each(|(_, line)| writeln!(formatter, "{line}"))
    }
}

impl FromStr for Replay {
    type Err = ReplayError;

    fn from_str(text: &str) -> Result<Self, ReplayError> {
        let (mut plan, mut origin, mut search, mut architecture) = (None, None, None, None);
        let (mut operations, mut delays, mut faults) = (Vec::new(), Vec::new(), String::new());
        let mut lines_of_operations = Vec::new();
        for (number, line) in text.lines().enumerate() {
            let error = |problem: String| ReplayError::Line { line: number + 1, problem };
            let trimmed = line.trim();
            if let Some(json) = trimmed.strip_prefix("plan ") {
                read_once("plan", json, stored::plan, number + 1, &mut plan)?;
            } else if let Some(json) = trimmed.strip_prefix("origin ") {
                read_once("origin", json, stored::plan, number + 1, &mut origin)?;
            } else if let Some(json) = trimmed.strip_prefix("search ") {
                read_once("search", json, serde_json::from_value, number + 1, &mut search)?;
            } else if let Some(name) = trimmed.strip_prefix("architecture ") {
                if architecture.replace(name.trim()).is_some() {
                    return Err(error("a second architecture; a replay can have only one".into()));
                }
            } else if let Some(found) = trimmed.strip_prefix("format ") {
                if !["1", FORMAT].contains(&found) {
                    return Err(ReplayError::Format { found: found.to_owned() });
                }
            } else if is_operation(trimmed) {
                operations.push(trimmed.parse().map_err(error)?);
                lines_of_operations.push(number + 1);
            } else if PlannedDelay::looks_like(trimmed) {
                delays.push(trimmed.parse().map_err(error)?);
            } else {
                faults.push_str(line);
            }
            // The script gets one line for each line of the file, so that its errors have the right
            // line numbers.
            faults.push('\n');
        }
        let (_, mut plan) = plan.ok_or(ReplayError::NoPlan)?;
        plan.operations = Some(operations);
        if !delays.is_empty() {
            plan.delays = Some(delays);
        }
        plan.nemesis_script = Some(FaultScript::from_text(faults));
        let replay = Self::new(plan).map_err(|error| match error {
            PlanError::Operation { place, .. } => {
                ReplayError::Line { line: lines_of_operations[place], problem: error.to_string() }
            }
            error => ReplayError::Plan(error),
        })?;
        let replay = replay.with_architecture(architecture);
        let Some((line, origin)) = origin else {
            let problem = "a search needs the line `origin {…}`".to_owned();
            return search.map_or(Ok(replay), |(line, _)| Err(ReplayError::Line { line, problem }));
        };
        let replay = replay.with_origin(Some(origin)).with_search(search.map(|(_, search)| search));
        match replay.origin().map(CheckedPlan::new) {
            Some(Err(error)) => Err(ReplayError::Line { line, problem: error.to_string() }),
            Some(Ok(origin)) => Ok(replay.with_origin(Some(origin.into_plan()))),
            None => Ok(replay),
        }
    }
}

fn json_line(name: &str, value: &impl Serialize) -> String {
    format!("{name} {}\n", serde_json::to_string(value).expect("plans and searches are JSON"))
}

/// Parses the JSON of a line that may occur only once, and stores it with the line's number.
fn read_once<T>(
    name: &str,
    json: &str,
    read: fn(serde_json::Value) -> serde_json::Result<T>,
    line: usize,
    slot: &mut Option<(usize, T)>,
) -> Result<(), ReplayError> {
    let error = |problem| ReplayError::Line { line, problem };
    let value = serde_json::from_str(json)
        .and_then(read)
        .map_err(|cause| error(format!("the {name} can't be read: {cause}")))?;
    match slot.replace((line, value)) {
        Some(_) => Err(error(format!("a second {name}; a replay can have only one"))),
        None => Ok(()),
    }
}

fn is_operation(line: &str) -> bool {
    let mut words = line.split_ascii_whitespace();
    words.next() == Some("at") && words.nth(1) == Some("client")
}

#[cfg(test)]
mod tests;
