//! What can become of a test case under a fault, and why.

mod assertion;
mod cause;
mod data;
pub(crate) mod data_name;
mod hints;
mod ruling;
#[cfg(test)]
pub(crate) mod samples;
mod template;

use std::path::Path;

use glomers_check::Validity;
use serde::{Deserialize, Serialize};

pub(crate) use self::assertion::Assertion;
pub(crate) use self::cause::{Cause, Effect, Extent, Write, WriteOutcome};
pub(crate) use self::data::{DataCheck, Deviation, Difference, Gap, IgnoredData, Variation};
pub use self::ruling::Ruling;
pub(crate) use self::ruling::{FailureId, Flaw, Reason};
pub(crate) use self::template::Template;
use crate::similarity::signature;

/// The outcome of a case that has met a fault, the most serious first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CaseVerdict {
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

impl CaseVerdict {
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

/// One failure of a case in one run, or its success.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CaseResult {
    #[serde(rename = "ground")]
    pub(crate) reason: Reason,
    /// If it needs review, why an experiment that might have decided it does not count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) flaw: Option<Flaw>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<Cause>,
    pub(crate) case: String,
    /// A summary. Empty if it passed, or if no assertion has seen its effect.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) message: String,
    /// The whole message. Histories and the results of earlier versions have only its summary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) assertion: Option<Assertion>,
    /// Whether it ran after the recovery.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_final: bool,
}

impl CaseResult {
    /// The case that stands for a whole execution.
    pub(crate) const WHOLE: &str = "the test";
    pub(crate) const CHECK: &str = "the check";

    /// A result before the recovery, without a message.
    pub(crate) fn new(case: &str, reason: Reason) -> Self {
        Self {
            reason,
            flaw: None,
            cause: None,
            case: case.to_owned(),
            message: String::new(),
            assertion: None,
            is_final: false,
        }
    }

    /// The failure of overlapping executions. Which case fails first is a matter of chance.
    pub(crate) fn of_overlap() -> Self {
        let message = "fails concurrently with itself".to_owned();
        Self { message, ..Self::new(Self::WHOLE, Reason::Overlap) }
    }

    /// Whether a case has its name from the test's runner.
    pub(crate) fn is_name(case: &str) -> bool {
        case != Self::WHOLE && case != Self::CHECK
    }

    pub(crate) fn is_named(&self) -> bool {
        Self::is_name(&self.case)
    }

    /// Whether it is wrong or needs review.
    pub(crate) fn counts(&self) -> bool {
        self.reason.verdict().validity() != Validity::Valid
    }

    pub(crate) fn effect(&self) -> Option<&Effect> {
        self.cause.as_ref()?.effect()
    }

    /// Adds the whole message, which is empty if the runner gave none. `directory` is that of the
    /// cluster file.
    pub(crate) fn set_text(&mut self, text: &str, directory: &Path) {
        let text = if text.is_empty() { &self.message } else { text };
        self.assertion = Some(Assertion::new(text, directory));
    }

    /// As much of its message as is known.
    pub(crate) fn text(&self) -> &str {
        self.assertion.as_ref().map_or(&self.message, |assertion| &assertion.text)
    }

    /// What its message is in any seed.
    pub(crate) fn template(&self) -> Template {
        self.assertion.as_ref().map_or_else(|| signature(&self.message).into(), Assertion::template)
    }

    /// The sentences that justify its verdict.
    pub(crate) fn explanation(&self) -> String {
        let reason = self.reason.sentence();
        self.flaw.map_or(reason.to_owned(), |flaw| format!("{reason} {}", flaw.sentence()))
    }

    /// What to change, without the prefix `hint:`.
    pub(crate) fn hint(&self) -> Option<&'static str> {
        match self.effect() {
            Some(effect) => Some(hints::of_effect(effect.extent, effect.is_acknowledged)),
            None => hints::of_reason(self.reason),
        }
    }

    /// The rest of a sentence that begins with "The test".
    pub(crate) fn outcome(&self) -> String {
        let Self { case, message, .. } = self;
        match self.effect().filter(|_| message.is_empty()) {
            Some(effect) => format!("did not notice that {}.", effect.headline()),
            None if self.is_named() => format!("failed in {case}: {message}"),
            None => message.clone(),
        }
    }

    /// Whether a case has reported both from the same line of its source.
    pub(crate) fn is_of_same_assertion(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|result| result.assertion.as_ref()?.position());
        own.is_some() && own == others && self.case == other.case
    }

    /// Whether it is the same failure of the same case, apart from its identifiers.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        (&self.case, self.is_final) == (&other.case, other.is_final)
            && signature(&self.message) == signature(&other.message)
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
