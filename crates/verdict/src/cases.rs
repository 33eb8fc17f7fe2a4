//! What can become of a test case under a fault, and why.
//!
//! - `ruling`: what the judge decides about a failure; `hints`: what to change then;
//! - [`acceptance`]: which failures the user has declared harmless;
//! - [`checker`]: the verdict on all executions of a run; `without_cases`: its rules for histories
//!   that list no cases.

pub mod acceptance;
pub mod checker;
mod hints;
mod ruling;
#[cfg(any(test, feature = "samples"))]
pub mod samples;
mod without_cases;

use glomers_check::{Operation, Validity};
use glomers_data::Effect;
use glomers_run::test_host::{Assertion, CaseFailure};
use glomers_text::Template;
use glomers_text::similarity::signature;
use glomers_workloads::test_program::case_name;
use glomers_workloads::test_program::completion::{self, ListedFailure};
use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};

pub use self::ruling::{Cause, Flaw, Reason, Ruling};

/// The message that stands for any failure of overlapping executions.
const OVERLAP: &str = "fails concurrently with itself";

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
    pub reason: Reason,
    /// If it needs review, why an experiment that might have decided it does not count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flaw: Option<Flaw>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
    pub case: String,
    /// A summary. Empty if it passed, or if no assertion has seen its effect.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// The whole message. Histories and the results of earlier versions have only its summary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assertion: Option<Assertion>,
    /// Whether it ran after the recovery.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_final: bool,
}

impl CaseResult {
    /// A result before the recovery, without a message.
    pub fn new(case: &str, reason: Reason) -> Self {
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
    pub fn of_overlap() -> Self {
        Self { message: OVERLAP.to_owned(), ..Self::new(case_name::WHOLE, Reason::Overlap) }
    }

    /// A failure of a run that has no ruling yet.
    pub fn of_failure(failure: &CaseFailure) -> Self {
        Self {
            message: failure.summary.clone(),
            assertion: Some(failure.assertion.clone()),
            is_final: failure.is_final,
            ..Self::new(&failure.case, Reason::Unjudged)
        }
    }

    /// An execution as one case.
    fn of_whole(completion: &Operation, reason: Reason) -> Self {
        Self::of_listed(completion::whole(completion), completion, reason)
    }

    fn of_listed(failure: ListedFailure<'_>, completion: &Operation, reason: Reason) -> Self {
        Self {
            message: failure.message.to_owned(),
            is_final: completion.get("final?").is_some(),
            ..Self::new(failure.case, reason)
        }
    }

    /// The failures of an execution, with the rulings of its run. `None` if it lists none.
    fn listed_in(completion: &Operation, rulings: &[Ruling]) -> Option<Vec<Self>> {
        let mut results = Vec::new();
        for failure in completion::failures(completion)? {
            let reason = match failure.reason {
                Some(name) => Reason::deserialize(StrDeserializer::<Error>::new(name)).ok()?,
                None => Reason::Unjudged,
            };
            results.push(Self::of_listed(failure, completion, reason));
        }
        for ruling in rulings.iter().filter(|ruling| ruling.failure.operation == completion.index) {
            match results.get_mut(ruling.failure.position) {
                Some(result) => ruling.apply_to(result),
                None => results.extend(ruling.unseen()),
            }
        }
        (!results.is_empty()).then_some(results)
    }

    /// Whether it is that of [`of_overlap`](Self::of_overlap), with any reason.
    pub fn is_of_overlap(&self) -> bool {
        self.case == case_name::WHOLE && !self.is_final && self.message == OVERLAP
    }

    pub fn is_named(&self) -> bool {
        case_name::is_named(&self.case)
    }

    /// Whether it is wrong or needs review.
    pub fn counts(&self) -> bool {
        self.reason.verdict().validity() != Validity::Valid
    }

    pub fn effect(&self) -> Option<&Effect> {
        self.cause.as_ref()?.effect()
    }

    /// As much of its message as is known.
    pub fn text(&self) -> &str {
        self.assertion.as_ref().map_or(&self.message, |assertion| &assertion.text)
    }

    /// What its message is in any seed.
    pub fn template(&self) -> Template {
        self.assertion.as_ref().map_or_else(|| signature(&self.message).into(), Assertion::template)
    }

    /// The sentences that justify its verdict.
    pub fn explanation(&self) -> String {
        let reason = self.reason.sentence();
        self.flaw.map_or(reason.to_owned(), |flaw| format!("{reason} {}", flaw.sentence()))
    }

    /// What to change, without the prefix `hint:`.
    pub fn hint(&self) -> Option<&'static str> {
        match self.effect() {
            Some(effect) => Some(hints::of_effect(effect.extent, effect.is_acknowledged)),
            None => hints::of_reason(self.reason),
        }
    }

    /// The rest of a sentence that begins with "The test".
    pub fn outcome(&self) -> String {
        let Self { case, message, .. } = self;
        match self.effect().filter(|_| message.is_empty()) {
            Some(effect) => format!("did not notice that {}.", effect.headline()),
            None => ListedFailure { case, message, reason: None }.outcome(),
        }
    }
}
