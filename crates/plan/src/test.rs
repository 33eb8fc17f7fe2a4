//! What a search adds to a cluster file's `[test]`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::is_default;

/// The variable that lists the [rollbacks](TestPlan::rollbacks), one per line. A test that has it
/// commits in all other cases.
pub const ROLLBACKS: &str = "GLOMERS_ROLLBACKS";
/// In that list, it stands for all cases.
pub const ALL_CASES: &str = "*";

/// How one run executes the test, and how it takes a failure. The default is a single run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TestPlan {
    /// Whether an execution may fail at a request that a fault breaks. One must then pass after the
    /// recovery.
    #[serde(skip_serializing_if = "is_default")]
    pub is_lenient: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub scope: CaseScope,
    /// Whether the operations end as soon as the listed ones and the script are done.
    #[serde(skip_serializing_if = "is_default")]
    pub ends_early: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub ending: Ending,
    /// Whether the fault may outlast the test's retries and deadlines.
    #[serde(skip_serializing_if = "is_default")]
    pub has_outage: bool,
    /// If the sweep, and not the user, lets executions overlap: how long one takes without faults.
    #[serde(skip_serializing_if = "is_default")]
    pub overlap: Option<Duration>,
    #[serde(skip_serializing_if = "is_default")]
    pub habits: Habits,
    /// `Some` if the run has one planned fault, at a request or its sync.
    #[serde(skip_serializing_if = "is_default")]
    pub aim: Option<Aim>,
    /// The cases that keep rolling back their transactions, each with how it fails if they commit.
    #[serde(skip_serializing_if = "is_default")]
    pub rollbacks: BTreeMap<String, String>,
    /// Only control runs have one. They are never stored, and neither is this.
    #[serde(skip)]
    pub intervention: Intervention,
}

/// What the probe knows about the request at which a fault is aimed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Aim {
    /// Its name. That of a commit has the writes of its transaction.
    pub request: String,
    /// The two innermost functions of the project that send it, as far as they are known.
    pub functions: Vec<String>,
    /// Whether it belongs to no operation of the test.
    pub is_background: bool,
}

/// Which cases an execution runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CaseScope {
    #[default]
    Suite,
    /// The whole suite runs, but the fault is aimed at this case.
    AimsAt(String),
    Only(String),
}

/// What follows the faults.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ending {
    /// An execution shows that the servers have recovered, and then the check runs.
    #[default]
    Recovery,
    /// No server has met the fault, so only the check runs.
    Check,
    /// The run only observes.
    Nothing,
}

/// What a probe has learned about one version of the test.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Habits {
    /// Whether it does not retry a lost request, or its retries are lost too.
    #[serde(skip_serializing_if = "is_default")]
    pub is_fragile: bool,
    /// Whether it prints TAP without a plan.
    #[serde(skip_serializing_if = "is_default")]
    pub is_unplanned: bool,
    /// The hashes of the errors that its cases get without faults, and of the entries that they log
    /// although they pass.
    #[serde(skip_serializing_if = "is_default")]
    pub expected: BTreeSet<u32>,
    /// How many of its processes crash in an execution without faults, as death tests do.
    #[serde(skip_serializing_if = "is_default")]
    pub crashes: u64,
    /// How many requests all hosts send in a run without faults.
    #[serde(skip_serializing_if = "is_default")]
    pub requests: u64,
}

/// What a control run does to the test. Times count from the first operation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Intervention {
    pub hold: Option<Hold>,
    pub loss: Option<Loss>,
    pub release: Option<Release>,
    /// In place of the file's timeout.
    pub timeout: Option<Duration>,
    /// When the key `state` reads the data of each store. The last reading ends the run.
    pub readings: BTreeSet<Duration>,
    /// Once the hosts have sent this many requests since this time, the data is read at once, and
    /// the run ends.
    pub max_requests: Option<(u64, Duration)>,
    /// Whether each request gets the code that has sent it.
    pub reads_stacks: bool,
    /// This number changes the seeds of the programs, but not those of the network and the faults.
    pub reseeding: u32,
    /// Whether that number leaves the test's own seed alone.
    pub keeps_seed_of_test: bool,
}

/// How the test is kept from going on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Hold {
    /// Its host and its clocks stand still.
    Frozen(Range<Duration>),
    /// Its host stands still, but its clocks keep running.
    Delayed(Range<Duration>),
    /// From this time on, nothing arrives on the connections of its host to itself, except at the
    /// ports of its mocks. If the test would stop waiting, its host is `frozen` before that.
    Unanswered { at: Duration, mocks: Vec<u16>, frozen: Option<Range<Duration>> },
}

/// Which of the test's requests are lost. A series of losses ends with its execution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    /// The write with this index.
    Write(usize),
    /// That one, and all later ones.
    WritesFrom(usize),
    /// All that have no answer at this time, and all later ones.
    After(Duration),
}

/// Holds the test's requests from some time on, each on its own connection, and lets some arrive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Release {
    pub from: Duration,
    /// Requests to other ports are not held.
    pub ports: BTreeSet<u16>,
    /// When each request arrives, by its index among the held ones.
    pub times: BTreeMap<usize, Duration>,
}

impl TestPlan {
    /// That of a probe's run, which executes its operations and does nothing else.
    #[must_use]
    pub fn observing(&self, habits: Habits) -> Self {
        let rollbacks = self.rollbacks.clone();
        Self { is_lenient: true, ending: Ending::Nothing, habits, rollbacks, ..Self::default() }
    }

    /// Ends the run with its last operation or fault.
    pub fn cut_short(&mut self) {
        (self.ends_early, self.ending) = (true, Ending::Nothing);
    }
}

impl CaseScope {
    /// The case that the run is about.
    pub fn case(&self) -> Option<&String> {
        if let Self::Only(case) | Self::AimsAt(case) = self { Some(case) } else { None }
    }

    /// The scope that executes the same cases, and has no aim.
    pub fn executed(&self) -> Self {
        if let Self::Only(_) = self { self.clone() } else { Self::Suite }
    }
}

impl Habits {
    /// Adds what another run has shown.
    pub fn add(&mut self, other: &Self) {
        self.is_fragile |= other.is_fragile;
        self.is_unplanned |= other.is_unplanned;
        self.expected.extend(&other.expected);
        self.crashes = self.crashes.max(other.crashes);
        self.requests = self.requests.max(other.requests);
    }
}

impl Hold {
    /// When the host stands still, if it does.
    pub fn period(&self) -> Option<&Range<Duration>> {
        match self {
            Self::Frozen(period) | Self::Delayed(period) => Some(period),
            Self::Unanswered { frozen, .. } => frozen.as_ref(),
        }
    }
}
