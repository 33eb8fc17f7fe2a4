//! What is known about a run when it ends. Nothing here is a verdict on the run: that is
//! [`decide`](crate::decision::decide)'s. A run's directory has these types as `facts.json`, so new
//! fields need a default. Times count from the start of the first host.

use std::time::Duration;

use glomers_check::{Finding, Validity, Verdict};
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_run::account::Account;
use glomers_run::test_host::CaseFailure;
use glomers_world::{Deviation, ModelLimit, StuckThread};
use serde::{Deserialize, Serialize, Serializer};

use crate::cases::{CaseResult, Ruling};
use crate::findings::shortened;

/// Everything on which the verdict on a run or a history depends.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Facts {
    /// Which rules apply.
    pub policy: Policy,
    /// How much of the run was checked.
    pub end: End,
    /// What each checker reported. A part may have several checks.
    pub checks: Vec<Check>,
    /// What the judge has decided about the failures of a test program.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rulings: Vec<Ruling>,
    /// Whether those include the rulings that take other runs.
    #[serde(skip)]
    pub is_examined: bool,
    pub account: Account,
    pub(crate) limits: Vec<Limit>,
    /// The hosts that exited and stayed down, in that order.
    pub exits: Vec<NodeId>,
    /// The executions of a test program, in the order of their completion.
    pub executions: Vec<Execution>,
    pub(crate) progress: Progress,
    pub(crate) starvation: Starvation,
    /// Whether there are final reads, and all returned the same values.
    pub(crate) final_reads_agree: bool,
    /// How long the hosts may take to recover from faults.
    pub(crate) recovery_time: Duration,
}

/// The rules for a run, by what it tests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Policy {
    /// Those of Maelstrom, for `--compat`.
    Maelstrom,
    /// A program that speaks the protocol.
    #[default]
    Program,
    /// Real servers. Their clients are not under test.
    Servers,
    /// Real servers with a test program.
    Test,
}

/// How much of a run was checked.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum End {
    /// All of it.
    #[default]
    Complete,
    /// It stopped at a violation or a limit, or the rest of its history is unreadable.
    Early,
    /// A signal stopped it, and may have reached its programs too.
    Interrupted,
}

/// A question about a run. Reports list them in this order: causes before their effects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Part {
    /// Could all input be read?
    Input,
    /// Did the hosts start, stay alive and follow the protocol?
    Nodes,
    /// Did the servers that restart exit only for a reason?
    Restarts,
    /// Did the run stay within its resource limits?
    Stopped,
    /// Can a limit of virtual time have hidden a violation?
    VirtualTime,
    /// Did no sanitizer report an error?
    Sanitizers,
    /// Did the programs' own assertions hold?
    Assertions,
    /// Does the history meet the workload's guarantees?
    Workload,
    /// Does it meet the further requirements of a challenge?
    Challenge,
    /// Were requests served after the faults?
    Recovery,
    /// Did the required share of the operations succeed?
    Availability,
    /// Did each function succeed often enough?
    Stats,
    /// Could the clients use every reply?
    Exceptions,
    /// Are the metrics within the plan's limits?
    Expectations,
}

/// What a checker reported, without regard to the rest of the run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Check {
    /// The question.
    pub part: Part,
    /// The checker's answer.
    pub validity: Validity,
    /// Its reasons, the most important first.
    #[serde(serialize_with = "serialize_findings")]
    pub findings: Vec<Finding>,
    /// Whether more operations could have changed the answer.
    pub needs_the_end: bool,
}

/// A limit of virtual time that a host has reached.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Limit {
    pub(crate) host: NodeId,
    /// When the host first reached it.
    pub(crate) time: Duration,
    pub(crate) deviation: Deviation,
    pub(crate) sentence: String,
    /// Further lines, each after a line break.
    pub(crate) details: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Execution {
    /// The index of its completion in the history.
    pub(crate) index: u64,
    pub start: Duration,
    pub end: Duration,
    pub is_ok: bool,
}

/// How far the operations got.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Progress {
    NoneInvoked,
    NoneSucceeded,
    #[default]
    SomeSucceeded,
}

/// Why a function never succeeded, if [`Part::Stats`] reports one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Starvation {
    /// Its few operations may all have met a fault.
    BadLuck,
    /// No outage explains it.
    BrokenFunction,
    #[default]
    Unexplained,
}

impl Facts {
    /// What has become of a failure of the run's test program.
    pub fn result_of(&self, failure: &CaseFailure) -> CaseResult {
        let mut result = CaseResult::of_failure(failure);
        if let Some(ruling) = self.rulings.iter().find(|ruling| ruling.failure == failure.id) {
            ruling.apply_to(&mut result);
        }
        result
    }

    /// The results of all those failures, in the order of their executions.
    pub fn failed_cases(&self) -> impl Iterator<Item = CaseResult> {
        self.account.test.failures().map(|failure| self.result_of(failure))
    }

    /// The effects on the data that the judge has found, and no assertion has.
    pub fn unseen_effects(&self) -> impl Iterator<Item = CaseResult> {
        self.rulings.iter().filter_map(Ruling::unseen)
    }

    /// Whether a check answers this question.
    pub fn has(&self, part: Part) -> bool {
        self.checks.iter().any(|check| check.part == part)
    }

    /// The worst answer of a part's checks.
    pub(crate) fn reported(&self, part: Part) -> Validity {
        Validity::merge(self.checks.iter().filter(|it| it.part == part).map(|it| it.validity))
    }
}

impl FromIterator<Check> for Facts {
    fn from_iter<I: IntoIterator<Item = Check>>(checks: I) -> Self {
        Self { checks: checks.into_iter().collect(), ..Self::default() }
    }
}

impl Part {
    /// Its key in the results.
    pub fn key(self) -> &'static str {
        match self {
            Self::Input => "input",
            Self::Nodes => "nodes",
            Self::Restarts => "restarts",
            Self::Stopped => "stopped",
            Self::VirtualTime => "virtual-time",
            Self::Sanitizers => "sanitizers",
            Self::Assertions => "assertions",
            Self::Workload | Self::Challenge => "workload",
            Self::Recovery => "recovery",
            Self::Availability => "availability",
            Self::Stats => "stats",
            Self::Exceptions => "exceptions",
            Self::Expectations => "expectations",
        }
    }
}

impl Check {
    /// An answer that more operations could not have changed.
    pub fn new(part: Part, validity: Validity, findings: Vec<Finding>) -> Self {
        Self { part, validity, findings, needs_the_end: false }
    }

    /// The answer of a checker of operations. `is_proven` says whether a violation that it reports
    /// remains one however the history continues.
    pub fn of_history(part: Part, verdict: &Verdict, is_proven: bool) -> Self {
        let needs_the_end = !(is_proven && verdict.validity == Validity::Invalid);
        Self { needs_the_end, ..Self::of(part, verdict) }
    }

    pub(crate) fn of(part: Part, verdict: &Verdict) -> Self {
        Self::new(part, verdict.validity, verdict.findings.clone())
    }
}

impl From<&ModelLimit> for Limit {
    fn from(limit: &ModelLimit) -> Self {
        Self {
            host: limit.node.clone(),
            time: limit.time.since(Time::ZERO),
            deviation: limit.deviation,
            sentence: limit.to_string(),
            details: limit.thread.as_ref().map(StuckThread::details).unwrap_or_default(),
        }
    }
}

/// Omits what may have any size, and does not affect the verdict.
fn serialize_findings<S: Serializer>(findings: &[Finding], output: S) -> Result<S::Ok, S::Error> {
    output.collect_seq(
        findings.iter().map(|it| Finding { subjects: Vec::new(), ..shortened(it.clone()) }),
    )
}
