//! What can become of a test case under a fault, and why.

use glomers_check::Validity;
use serde::{Deserialize, Serialize};

use crate::similarity::{pattern, signature};

/// The outcome of a case that has met a fault, the most serious first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fate {
    /// Its failure shows a bug.
    Wrong,
    /// Only the user can tell whether it does.
    Review,
    /// The user has decided that it does not.
    Accepted,
    /// It failed, as it also would with a correct service.
    Interrupted,
    /// It passed.
    Survived,
}

impl Fate {
    /// All of them, in order.
    pub const ALL: [Self; 5] =
        [Self::Wrong, Self::Review, Self::Accepted, Self::Interrupted, Self::Survived];

    /// Its name in results and on pages.
    pub fn name(self) -> &'static str {
        ["wrong", "review", "accepted", "interrupted", "survived"][self as usize]
    }

    /// The verdict that it calls for.
    pub fn validity(self) -> Validity {
        match self {
            Self::Wrong => Validity::Invalid,
            Self::Review => Validity::Unknown,
            Self::Accepted | Self::Interrupted | Self::Survived => Validity::Valid,
        }
    }
}

/// The evidence for a fate. [`Ground::sentence`] describes each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Ground {
    Arrival,
    Transient,
    Lasting,
    Stuck,
    NeedsRestart,
    AfterRecovery,
    Race,
    MustPass,
    Open,
    AnswerDuringFault,
    InVain,
    Continued,
    Hangs,
    MaybeLeftovers,
    TimeSensitive,
    Flaky,
    Overlap,
    Accepted,
    FailedRequest,
    Late,
    Delayed,
    Leftovers,
    Passed,
}

impl Ground {
    pub(crate) fn fate(self) -> Fate {
        self.meaning().0
    }

    pub(crate) fn sentence(self) -> &'static str {
        self.meaning().1
    }

    fn meaning(self) -> (Fate, &'static str) {
        use Fate::{Accepted, Interrupted, Review, Survived, Wrong};
        match self {
            Self::Arrival => (
                Wrong,
                "The case passes if the request never arrives, but fails if it has taken effect. \
                 Waiting for the recovery does not help.",
            ),
            Self::Transient => (
                Wrong,
                "The case passes if the request never arrives. If it has taken effect, a later \
                 request gets this answer.",
            ),
            Self::Lasting => {
                (Wrong, "The case gets this result even if it asks after the recovery.")
            }
            Self::Stuck => (Wrong, "Its requests keep failing, even long after the fault."),
            Self::NeedsRestart => {
                (Wrong, "The case fails after the recovery, until all hosts are restarted.")
            }
            Self::AfterRecovery => (Wrong, "This failed after the time for recovery had passed."),
            Self::Race => (Wrong, "No request failed. Only the order of concurrent work changed."),
            Self::MustPass => (Wrong, "Without `allow-failure`, each execution must pass."),
            Self::Open => {
                (Review, "No failed request explains this. A sweep examines such failures.")
            }
            Self::AnswerDuringFault => (
                Review,
                "The case got an answer during the fault. Is that an honest error, or a wrong \
                 answer?",
            ),
            Self::InVain => (
                Review,
                "No request failed, and waiting for the recovery does not help. Is work lost, or \
                 is that an honest error?",
            ),
            Self::Continued => (
                Review,
                "The case went on after a failed request, and failed later. Was an error \
                 swallowed?",
            ),
            Self::Hangs => {
                (Review, "The test still waited long after the fault. Is a timeout missing?")
            }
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
            Self::Overlap => (
                Review,
                "No fault is needed. Is that a race, or do the executions share their fixtures?",
            ),
            Self::Accepted => (Accepted, "This failure is accepted."),
            Self::FailedRequest => (Interrupted, "The case ended at a request that failed."),
            Self::Late => (Interrupted, "The case passes if it waits for the recovery."),
            Self::Delayed => (Interrupted, "The case also fails like this if it is only delayed."),
            Self::Leftovers => {
                (Interrupted, "The case also fails like this if only the test was interrupted.")
            }
            Self::Passed => (Survived, "The case passed."),
        }
    }
}

/// What became of one case in one run.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CaseResult {
    pub(crate) ground: Ground,
    pub(crate) case: String,
    /// Empty if it passed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) message: String,
    /// Whether it ran after the recovery.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_final: bool,
}

impl CaseResult {
    /// The case that stands for a whole execution.
    pub(crate) const WHOLE: &str = "the test";
    pub(crate) const CHECK: &str = "the check";

    /// The failure of overlapping executions. Which case fails first is a matter of chance.
    pub(crate) fn of_overlap() -> Self {
        let (case, message) = (Self::WHOLE.to_owned(), "fails concurrently with itself".to_owned());
        Self { ground: Ground::Overlap, case, message, is_final: false }
    }

    /// Whether the test's runner has reported this case.
    pub(crate) fn is_named(&self) -> bool {
        self.case != Self::WHOLE && self.case != Self::CHECK
    }

    /// The rest of a sentence that begins with "The test".
    pub(crate) fn outcome(&self) -> String {
        let Self { case, message, .. } = self;
        if self.is_named() { format!("failed in {case}: {message}") } else { message.clone() }
    }

    /// Whether the evidence for this result also holds for `other`. A bug stays one if its numbers
    /// change, but an excuse does not.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        let essence = if self.ground.fate() == Fate::Wrong { pattern } else { signature };
        (&self.case, self.is_final) == (&other.case, other.is_final)
            && essence(&self.message) == essence(&other.message)
    }
}

/// What the launcher needs to know for one execution, besides its command.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct CaseRequest {
    /// The only case to run.
    pub only: Option<String>,
    /// The path of the results in JUnit XML.
    pub results: Option<String>,
    /// A timeout in place of the command's own.
    pub timeout_ms: Option<u64>,
}
