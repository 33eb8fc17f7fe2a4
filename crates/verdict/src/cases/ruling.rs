//! What the judge decides about a failure, and on which evidence.

use glomers_data::Effect;
use glomers_run::test_host::{CaseFailure, FailureId};
use serde::{Deserialize, Serialize};

use super::{CaseResult, CaseVerdict};

/// What the judge has traced a result to. Its names have `*` for the parts that vary with the seed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// The case fails only if the request with this name arrives before the fault. As far as the
    /// data is known, it is as without faults.
    Request(String),
    Effect(Effect),
    /// A call has failed with this error after a lost request.
    Error(String),
}

impl Cause {
    pub fn effect(&self) -> Option<&Effect> {
        match self {
            Self::Effect(effect) => Some(effect),
            Self::Request(_) | Self::Error(_) => None,
        }
    }
}

/// The evidence for a verdict. [`Reason::sentence`] describes each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    Arrival,
    /// Only stored runs have it, in place of `Arrival`. Their replays must keep its name.
    Transient,
    Lasting,
    Stuck,
    NeedsRestart,
    AfterRecovery,
    Race,
    MustPass,
    Effect,
    /// The run has reported the failure, and has no ruling on it yet.
    Unjudged,
    Open,
    #[serde(rename = "answer-during-fault")]
    Undecided,
    /// Only stored runs have it, in place of `Undecided`.
    InVain,
    Continued,
    OtherError,
    Hangs,
    Crash,
    MaybeLeftovers,
    TimeSensitive,
    Flaky,
    Expired,
    NoMessage,
    Overlap,
    Accepted,
    FailedRequest,
    RightData,
    Late,
    Delayed,
    Leftovers,
    /// Only the stored results of batches have it.
    JudgedAlone,
    Passed,
}

impl Reason {
    pub fn verdict(self) -> CaseVerdict {
        self.meaning().0
    }

    pub fn sentence(self) -> &'static str {
        self.meaning().1
    }

    /// Nothing that interrupts a case explains a crash.
    #[must_use]
    pub fn unless_crashed(self, failure: &CaseFailure) -> Self {
        if failure.is_crash && self.verdict() == CaseVerdict::Interrupted {
            Self::Crash
        } else {
            self
        }
    }

    fn meaning(self) -> (CaseVerdict, &'static str) {
        use CaseVerdict::{Accepted, Interrupted, Review, Survived, Wrong};
        match self {
            Self::Arrival | Self::Transient => (
                Wrong,
                "The request took effect despite the fault. The case passes if the request itself \
                 is lost.",
            ),
            Self::Lasting => {
                (Wrong, "The case gets this result even if it asks after the recovery.")
            }
            Self::Stuck => (Wrong, "It keeps failing or waiting, even long after the fault."),
            Self::NeedsRestart => {
                (Wrong, "The case fails after the recovery, until all hosts are restarted.")
            }
            Self::AfterRecovery => (Wrong, "This failed after the time for recovery had passed."),
            Self::Race => (Wrong, "No request failed. Only the order of concurrent work changed."),
            Self::MustPass => (Wrong, "Without `allow-failure`, each execution must pass."),
            Self::Unjudged => {
                (Review, "The run has stored no ruling on this failure. A replay judges it.")
            }
            Self::Open => {
                (Review, "No failed request explains this. A sweep examines such failures.")
            }
            Self::Effect => (Review, "Only you can decide whether this difference does harm."),
            Self::Undecided | Self::InVain => (
                Review,
                "No experiment decides whether that is an honest error, a wrong answer or lost \
                 work.",
            ),
            Self::Continued => (
                Review,
                "The case went on after a failed request, and failed later. Does the test or a \
                 library ignore that error?",
            ),
            Self::OtherError => (
                Review,
                "A request was lost, but the call's error is not about its connection. Is a failed \
                 request taken for a result?",
            ),
            Self::Hangs => {
                (Review, "The test still waited long after the fault. Is a timeout missing?")
            }
            Self::Crash => (
                Review,
                "A process of the test crashed after the fault, by a signal such as SIGSEGV or \
                 SIGABRT.",
            ),
            Self::MaybeLeftovers => (
                Review,
                "A fault had disturbed an earlier case. Are these its leftovers, or is data \
                 damaged?",
            ),
            Self::TimeSensitive => (
                Review,
                "The case depends on time, so it can't wait for the recovery. Is its result only \
                 late?",
            ),
            Self::Flaky => (Review, "With this seed, the case also fails without any fault."),
            Self::Expired => (
                Review,
                "The case also fails without any fault, if it starts this late. Has a token or a \
                 fixture expired?",
            ),
            Self::NoMessage => (
                Review,
                "The runner gave no message, so an honest error looks like a wrong answer. If it \
                 reruns failed cases, turn that off.",
            ),
            Self::Overlap => (
                Review,
                "No fault is needed. Is that a race, or do the executions share their fixtures?",
            ),
            Self::Accepted => (Accepted, "This failure is accepted."),
            Self::FailedRequest => (Interrupted, "The case ended at a request that failed."),
            Self::RightData => {
                (Interrupted, "The fault changed only the result of a call. The data is right.")
            }
            Self::Late => (Interrupted, "The case passes if it waits for the recovery."),
            Self::Delayed => (Interrupted, "The case also fails like this if it is only delayed."),
            Self::Leftovers => {
                (Interrupted, "An earlier case or a fixture has left the wrong data.")
            }
            Self::JudgedAlone => (Interrupted, "A seed with fewer faults has this failure too."),
            Self::Passed => (Survived, "The case passed."),
        }
    }
}

/// Why an experiment, or a reading of the data, decides nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Flaw {
    Diverged,
    Missed,
    Disturbed,
    NoRestart,
    ShortWait,
    /// Only stored results have these.
    MaybeFixture,
    StateFailed,
    StateTooLarge,
    StateConstant,
    StateDisturbs,
    TooManyWrites,
}

impl Flaw {
    pub fn sentence(self) -> &'static str {
        match self {
            Self::Diverged => {
                "The run does not repeat: a replay differed from it before any change. \
                 `glomers test --check-determinism` shows where."
            }
            Self::Missed => "An experiment does not count, because its change did not take effect.",
            Self::NoRestart => {
                "A restart would show whether a server is stuck, but one is `volatile`, or its \
                 `faults` allow no kill."
            }
            Self::ShortWait => {
                "A timeout of the test or a busy poller cut the wait short. The service may repair \
                 the data later."
            }
            Self::StateFailed => "This is only a suspicion, because `state` has failed or waited.",
            Self::StateTooLarge => {
                "This is only a suspicion, because `state` prints over 50,000 lines or 16 MiB."
            }
            Self::StateConstant => {
                "This is only a suspicion, because `state` shows none of the test's writes."
            }
            Self::StateDisturbs => "This is only a suspicion, because `state` has changed the run.",
            Self::TooManyWrites => {
                "This is only a suspicion, because there are too many writes to read the data \
                 after each."
            }
            Self::MaybeFixture => "The case makes other writes afterward. Is this one a fixture's?",
            Self::Disturbed => {
                "An experiment does not count, because it disturbed the case that it observed."
            }
        }
    }
}

/// What the judge has decided about a failure. A run's facts have its rulings, and its plan has
/// none, so they apply to no other run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ruling {
    pub failure: FailureId,
    pub reason: Reason,
    pub flaw: Option<Flaw>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
    /// The case, if the runner has reported no such failure, and only the data shows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unseen_in: Option<String>,
}

impl Ruling {
    pub fn new(failure: FailureId, reason: Reason) -> Self {
        Self { failure, reason, flaw: None, cause: None, unseen_in: None }
    }

    pub(crate) fn apply_to(&self, result: &mut CaseResult) {
        (result.reason, result.flaw, result.cause) = (self.reason, self.flaw, self.cause.clone());
    }

    /// The failure that it adds to those of the runner, if it adds one.
    pub(crate) fn unseen(&self) -> Option<CaseResult> {
        let mut result = CaseResult::new(self.unseen_in.as_ref()?, self.reason);
        self.apply_to(&mut result);
        Some(result)
    }
}
