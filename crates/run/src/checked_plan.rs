//! [`CheckedPlan`]: a plan that is validated against its workload and faults.
//!
//! The command line and `Simulation` share these checks, so both accept and refuse the
//! same plans.

use std::fmt;
use std::ops::Deref;
use std::time::Duration;

use glomers_check::{Mode, Operation};
use glomers_plan::document::Mistake;
use glomers_plan::script::Statement;
use glomers_plan::settings::SettingError;
use glomers_plan::{
    ClusterFile, Date, FaultScript, HostKind, Plan, PlannedDelay, PlannedOperation, name_problem,
};
use glomers_text::span::Span;
use glomers_workloads::{Definition, Workload, WorkloadError};
use glomers_world::{MAX_TCP_NODES, client_name};

use crate::nemeses;
use crate::registry::find_setting;

/// Why a plan is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    /// There is no such workload.
    #[error(transparent)]
    Workload(#[from] WorkloadError),
    /// There is no such fault.
    #[error("there is no fault {name:?}. Choose one of {known}.")]
    UnknownFault {
        /// The name.
        name: String,
        /// The known names.
        known: String,
    },
    /// A setting does not apply to this plan, or has an invalid value.
    #[error(transparent)]
    Setting(#[from] SettingError),
    /// The cluster file does not list one of the [varied](Plan::varied) values.
    #[error("{0}.")]
    Varied(String),
    /// The fault script is invalid.
    #[error("the fault script, {0}")]
    Script(#[from] Mistake),
    /// The workload has no such operation.
    #[error("{workload} has no operation `{operation}`. Write {expected}.")]
    Operation {
        /// Its index among the plan's operations, from 0.
        place: usize,
        /// The function and its argument.
        operation: String,
        /// The workload.
        workload: String,
        /// The operations that the workload supports.
        expected: String,
    },
    /// A node can't have this name.
    #[error("the node name {name:?} {problem}. Choose another, such as n1.")]
    NodeName {
        /// The name.
        name: String,
        /// What is wrong with it.
        problem: &'static str,
    },
    /// A number is out of range.
    #[error("{what} {expected}, but is {value}")]
    OutOfRange {
        /// The name of the quantity.
        what: &'static str,
        /// The requirement.
        expected: &'static str,
        /// The actual value.
        value: String,
    },
}

/// The maximum number of nodes in a run.
pub const MAX_NODES: usize = 1000;
/// The maximum number of clients in a run.
pub const MAX_CLIENTS: usize = 100_000;

/// A validated plan, with its workload definition and its parsed fault script.
///
/// Functions that run a plan take this type, so an unchecked plan is a compile error. It
/// dereferences to [`Plan`].
#[derive(Clone)]
pub struct CheckedPlan {
    plan: Plan,
    definition: &'static Definition,
    /// For the replay of a recorded run, the entries of the nemesis in that run's history.
    pub(crate) recorded_steps: Vec<Operation>,
}

impl CheckedPlan {
    /// Checks a plan.
    ///
    /// # Errors
    /// The first problem found.
    pub fn new(mut plan: Plan) -> Result<Self, PlanError> {
        let definition = glomers_workloads::of(&plan)?;
        check_values(&plan)?;
        plan.check_varied().map_err(PlanError::Varied)?;
        plan.check_script()?;
        for (name, value) in plan.settings.entries() {
            find_setting(name, &plan)?.check(value)?;
        }
        if let Some(operations) = &plan.operations {
            check_operations(operations, definition, &plan)?;
        }
        let checked = Self { definition, plan, recorded_steps: Vec::new() };
        if checked.has_tcp() {
            check_addresses(&checked)?;
        }
        Ok(checked)
    }

    /// Checks a plan on behalf of a function that accepts an unchecked one.
    ///
    /// # Panics
    /// If the plan is invalid.
    #[track_caller]
    pub fn or_panic(plan: &Plan) -> Self {
        Self::new(plan.clone()).unwrap_or_else(|error| panic!("this plan is invalid: {error}"))
    }

    /// The definition of its workload.
    pub fn definition(&self) -> &'static Definition {
        self.definition
    }

    /// Its workload, ready to run.
    pub fn workload(&self, mode: Mode) -> Workload {
        self.definition.workload(&self.plan, mode)
    }

    /// The statements of its script.
    pub fn faults(&self) -> &[Statement] {
        let Some(script) = &self.nemesis_script else { return &[] };
        script.statements().expect("the check has parsed the script")
    }

    /// Replaces the fault script with these statements.
    pub(crate) fn with_faults(mut self, faults: Vec<Statement>) -> Self {
        self.plan.nemesis_script = (!faults.is_empty()).then(|| FaultScript::new(faults));
        self
    }

    /// Replaces the delays of messages between nodes.
    pub(crate) fn with_delays(mut self, delays: Option<Vec<PlannedDelay>>) -> Self {
        self.plan.delays = delays;
        self
    }

    /// The same test on another date.
    #[must_use]
    pub fn with_date(mut self, date: Date) -> Self {
        self.plan.date = Some(date);
        self
    }

    /// The same test of another cluster, with the nodes that its file names.
    ///
    /// # Errors
    /// If the plan's nodes can't have simulated TCP, or its workload or faults don't fit the file.
    pub fn with_cluster(mut self, cluster: ClusterFile) -> Result<Self, PlanError> {
        let needs_test = self.host_kind() == HostKind::ServersWithTest;
        if cluster.definition().is_some_and(|file| file.clients().is_some() == needs_test) {
            return Err(PlanError::OutOfRange {
                what: "the cluster file",
                expected: if needs_test {
                    "must have a [test] for this run"
                } else {
                    "must have a [client] for this run"
                },
                value: "of the other kind".to_owned(),
            });
        }
        self.plan.nodes = cluster.nodes().unwrap_or(self.plan.nodes);
        self.plan.cluster = Some(cluster);
        self.plan.check_varied().map_err(PlanError::Varied)?;
        self.plan.reparse_script()?;
        check_addresses(&self).map(|()| self)
    }

    /// The same test with another seed.
    #[must_use]
    pub fn with_seed(mut self, seed: u64) -> Self {
        self.plan.seed = seed;
        self
    }

    /// Unwraps the plan, so that it can be changed.
    pub fn into_plan(self) -> Plan {
        self.plan
    }
}

impl Deref for CheckedPlan {
    type Target = Plan;

    fn deref(&self) -> &Plan {
        &self.plan
    }
}

/// Compares only the plans: the other fields are derived from them.
impl PartialEq for CheckedPlan {
    fn eq(&self, other: &Self) -> bool {
        self.plan == other.plan
    }
}

impl fmt::Debug for CheckedPlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.plan.fmt(formatter)
    }
}

/// Checks the names and numbers in a plan.
fn check_values(plan: &Plan) -> Result<(), PlanError> {
    if let Some(name) = plan.nemesis.iter().find(|name| nemeses::find(name).is_none()) {
        let known = nemeses::definitions().map(|fault| fault.name).collect::<Vec<_>>().join(", ");
        return Err(PlanError::UnknownFault { name: name.clone(), known });
    }
    for (index, node) in plan.nodes.iter().enumerate() {
        let problem = name_problem(node).or_else(|| {
            plan.nodes[..index].contains(node).then_some("is used twice, but names must be unique")
        });
        if let Some(problem) = problem {
            return Err(PlanError::NodeName { name: node.to_string(), problem });
        }
    }
    check_range("the number of nodes", "must be from 1 to 1000", &plan.nodes.len(), 1..=MAX_NODES)?;
    check_range(
        "the number of clients",
        "must be from 1 to 100000",
        &plan.concurrency,
        1..=MAX_CLIENTS,
    )?;
    check_range(
        "the rate in operations per second",
        "must be from 0 to 1000000000",
        &plan.rate_hz,
        0.0..=1e9,
    )?;
    check_range(
        "the mean latency in milliseconds",
        "must be from 0 to 86400000 (a day)",
        &plan.latency.mean_ms,
        0.0..=86.4e6,
    )?;
    check_range(
        "the revision of the plan",
        "must be one that this version of Glomers supports",
        &plan.revision,
        0..=Plan::REVISION,
    )?;
    // Without a pause, faults would begin and end without any time passing.
    let intervals = Span(Duration::from_nanos(1))..=Span(Duration::from_secs(366 * 24 * 3600));
    if plan.nemesis.is_empty() {
        return Ok(());
    }
    check_range(
        "the nemesis interval",
        "must be above 0 and at most a year",
        &Span(plan.nemesis_interval),
        intervals,
    )
}

/// Checks that each host of a plan with simulated TCP can get an address and a name at the start.
fn check_addresses(plan: &CheckedPlan) -> Result<(), PlanError> {
    let expected = "must be at most 255 with simulated TCP";
    check_range("the number of nodes", expected, &plan.nodes.len(), 1..=MAX_TCP_NODES)?;
    let scripted =
        plan.faults().iter().filter_map(|statement| Some(statement.fault.as_ref()?.name()));
    let mut names = scripted.chain(plan.nemesis.iter().map(String::as_str));
    if names.any(|name| name == "membership") {
        return Err(PlanError::OutOfRange {
            what: "the set of nodes",
            expected: "must be fixed with simulated TCP",
            value: "changed by membership faults".to_owned(),
        });
    }
    match plan.nodes.iter().map(client_name).find(|name| plan.nodes.contains(name)) {
        Some(name) => Err(PlanError::NodeName {
            name: name.to_string(),
            problem: "is the name of another node's client",
        }),
        None => Ok(()),
    }
}

/// Checks that the workload's clients can invoke these operations, which may come from an edited
/// file.
fn check_operations(
    operations: &[PlannedOperation],
    definition: &Definition,
    plan: &Plan,
) -> Result<(), PlanError> {
    let client = (definition.build)(plan).client;
    for (index, PlannedOperation { f, value, .. }) in operations.iter().enumerate() {
        client.check(f, value).map_err(|expected| PlanError::Operation {
            place: index,
            operation: format!("{f} {value}"),
            workload: plan.workload.clone(),
            expected,
        })?;
    }
    Ok(())
}

fn check_range<T: PartialOrd + fmt::Display>(
    what: &'static str,
    expected: &'static str,
    value: &T,
    range: std::ops::RangeInclusive<T>,
) -> Result<(), PlanError> {
    if range.contains(value) {
        Ok(())
    } else {
        Err(PlanError::OutOfRange { what, expected, value: value.to_string() })
    }
}

#[cfg(test)]
mod tests {
    use glomers_protocol::NodeId;

    use super::*;

    #[test]
    fn the_default_plan_of_every_workload_is_valid() {
        for workload in glomers_workloads::names() {
            CheckedPlan::new(Plan::new(workload, 0))
                .unwrap_or_else(|error| panic!("{workload}: {error}"));
        }
    }

    #[test]
    fn an_invalid_plan_is_refused_with_the_reason() {
        type Spoil = fn(&mut Plan);
        let wrong: [(&str, Spoil); 14] = [
            ("no workload \"meteor\"", |plan| plan.workload = "meteor".to_owned()),
            ("named \"../echo\", but its file describes \"a-test\"", |plan| {
                let text = "name = \"a-test\"\nchecker = \"stats\"\noperations.poke = { \
                    request.type = \"poke\", ok.type = \"poke_ok\" }";
                *plan = Plan {
                    workload: "../echo".to_owned(),
                    ..glomers_workloads::file::plan(text, 0).expect("a workload")
                };
            }),
            ("no fault \"meteor\"", |plan| plan.nemesis = vec!["meteor".to_owned()]),
            ("number of nodes", |plan| plan.nodes.clear()),
            ("number of clients", |plan| plan.concurrency = 0),
            ("rate", |plan| plan.rate_hz = f64::NAN),
            ("rate", |plan| plan.rate_hz = -1.0),
            ("revision", |plan| plan.revision += 1),
            ("latency", |plan| plan.latency.mean_ms = -1.0),
            ("interval", |plan| {
                plan.nemesis = vec!["kill".to_owned()];
                plan.nemesis_interval = Duration::ZERO;
            }),
            ("looks like a client's", |plan| plan.nodes[0] = NodeId::from("c1")),
            ("name of a built-in service", |plan| plan.nodes[0] = NodeId::from("lin-kv")),
            ("used twice", |plan| plan.nodes[1] = plan.nodes[0].clone()),
            ("only letters", |plan| plan.nodes[0] = NodeId::from("../n1")),
        ];
        for (expected, spoil) in wrong {
            let mut plan = Plan::new("echo", 0);
            spoil(&mut plan);
            let error = CheckedPlan::new(plan).expect_err(expected).to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
