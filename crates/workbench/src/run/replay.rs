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
//! [`crate::run::nemeses::script`]. Under virtual time the same file gives the same run. The seed
//! still determines the nodes' random numbers and, unless the plan has explicit delays, the delays
//! of messages.
//!
//! This is format 1. A file in a later format begins with a line such as `format 2`, so that this
//! version can say why it can't read the file.

mod story;

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use glomers_check::Operation;
pub use story::story;

use super::nemeses::script;
use super::{CheckedPlan, PlanError, registry};
use crate::plan::{ClusterFile, FaultScript, Load, Plan, PlannedDelay, PlannedOperation};

/// The format that is read and written. The line `format 1` may be left out.
const FORMAT: &str = "1";

/// A plan that lists all its operations and faults explicitly.
#[derive(Debug, Clone, PartialEq)]
pub struct Replay {
    plan: CheckedPlan,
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
        "the replay has format {found}, and this program reads format {FORMAT}: use a newer \
         version of Glomers"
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
    pub(crate) fn new(plan: Plan) -> Result<Self, PlanError> {
        let plan = CheckedPlan::new(Plan {
            operations: Some(plan.operations.unwrap_or_default()),
            nemesis: Vec::new(),
            nemesis_delay: Duration::ZERO,
            load: Load::default(),
            settings: plan.settings.without(registry::is_of_fault),
            ..plan
        })?;
        let faults = plan.faults().to_vec();
        Ok(Self { plan: plan.with_faults(faults) })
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
        Self::new(Plan { operations: Some(operations), nemesis_script, ..plan.clone().into_plan() })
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

    /// The same run with these delays between nodes, if they are known.
    pub(crate) fn with_delays(&self, delays: Option<Vec<PlannedDelay>>) -> Self {
        Self { plan: self.plan.clone().with_delays(delays) }
    }

    /// The same operations and faults on another cluster.
    ///
    /// # Errors
    /// As [`CheckedPlan::with_cluster`].
    pub fn with_cluster(&self, cluster: ClusterFile) -> Result<Self, PlanError> {
        Ok(Self { plan: self.plan.clone().with_cluster(cluster)? })
    }

    /// The same run with another seed for its remaining random choices.
    #[must_use]
    pub fn with_seed(&self, seed: u64) -> Self {
        Self { plan: self.plan.clone().with_seed(seed) }
    }

    /// The same replay with the latest revision that has its rules, to be recorded again.
    #[must_use]
    pub fn with_latest_revision(self) -> Self {
        if self.plan.revision == 2 { Self { plan: self.plan.with_revision(3) } } else { self }
    }

    /// The text of the replay, with `comment` above it.
    pub fn to_text(&self, comment: &str) -> String {
        let comment: String = comment.lines().map(|line| format!("# {line}\n")).collect();
        format!("{comment}{self}")
    }
}

impl fmt::Display for Replay {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // An empty list marks the delays as explicit.
        let delays = self.plan.delays.as_ref().map(|_| Vec::new());
        let bare = Plan { operations: None, nemesis_script: None, delays, ..self.plan().clone() };
        let json = serde_json::to_string(&bare).map_err(|_| fmt::Error)?;
        writeln!(formatter, "plan {json}")?;
        let operations = self.plan.operations.iter().flatten();
        let mut lines: Vec<(Duration, String)> = script::timed_lines(self.plan.faults()).collect();
        lines.extend(operations.map(|operation| (operation.at, operation.to_string())));
        lines
            .extend(self.plan.delays.iter().flatten().map(|delay| (delay.0.at, delay.to_string())));
        // The sort is stable, so lines with the same time keep their order.
        lines.sort_by_key(|(time, _)| *time);
        lines.iter().try_for_each(|(_, line)| writeln!(formatter, "{line}"))
    }
}

impl FromStr for Replay {
    type Err = ReplayError;

    fn from_str(text: &str) -> Result<Self, ReplayError> {
        let mut plan: Option<Plan> = None;
        let (mut operations, mut delays, mut faults) = (Vec::new(), Vec::new(), String::new());
        let mut lines_of_operations = Vec::new();
        for (number, line) in text.lines().enumerate() {
            let error = |problem: String| ReplayError::Line { line: number + 1, problem };
            let trimmed = line.trim();
            if let Some(json) = trimmed.strip_prefix("plan ") {
                if plan.is_some() {
                    return Err(error("a second plan; a replay must have exactly one".to_owned()));
                }
                let parsed = serde_json::from_str(json);
                plan = Some(
                    parsed.map_err(|cause| error(format!("the plan can't be read: {cause}")))?,
                );
            } else if let Some(found) = trimmed.strip_prefix("format ") {
                if found != FORMAT {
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
        let mut plan = plan.ok_or(ReplayError::NoPlan)?;
        plan.operations = Some(operations);
        if !delays.is_empty() {
            plan.delays = Some(delays);
        }
        plan.nemesis_script = Some(FaultScript::new(faults));
        Self::new(plan).map_err(|error| match error {
            PlanError::Operation { place, .. } => {
                ReplayError::Line { line: lines_of_operations[place], problem: error.to_string() }
            }
            error => ReplayError::Plan(error),
        })
    }
}

fn is_operation(line: &str) -> bool {
    let mut words = line.split_ascii_whitespace();
    words.next() == Some("at") && words.nth(1) == Some("client")
}

#[cfg(test)]
mod tests;
