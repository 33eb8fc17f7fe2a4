//! What the runner adds to the completion of a failed execution.

use glomers_check::{Name, Operation, OperationKind, Value};
use serde::Deserialize;
use serde::de::value::{Error, StrDeserializer};

use crate::plan::cases::{CaseResult, Reason, Ruling};
use crate::plan::test::{Ending, TestPlan};

/// Marks a final execution that is retried if a request has failed.
pub(super) const RETRIED: &str = "retried?";
const FAILURES: &str = "failures";
/// Only stored histories have the reason of a failure.
const REASON: &str = "ground";
/// The keys for the parts of a [`TestPlan`] that a checker needs.
pub(super) const LENIENT: &str = "lenient?";
pub(super) const FRAGILE: &str = "fragile?";
pub(super) const OUTAGE: &str = "outage?";
/// The key of a completion whose test has `allow-failure`.
pub(super) const ALLOWED_TO_FAIL: &str = "allow-failure?";

/// What happened to the requests of an execution or a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Requests {
    Answered,
    SomeFailed,
    LastFailed,
}

impl Requests {
    const KEY: &str = "requests";
    const NAMES: [&str; 3] = ["answered", "some-failed", "last-failed"];

    pub(crate) fn to_entry(self) -> (Name, Value) {
        (Self::KEY.into(), Value::keyword(Self::NAMES[self as usize]))
    }

    /// `None` for a success, and in a stored history without this key.
    pub(super) fn of(completion: &Operation) -> Option<Self> {
        let name = completion.get(Self::KEY)?;
        let name = name.as_keyword().or(name.as_str())?;
        [Self::Answered, Self::SomeFailed, Self::LastFailed]
            .into_iter()
            .find(|it| Self::NAMES[*it as usize] == name)
    }
}

/// The keys that each completion of a run has.
pub(super) fn keys(plan: &TestPlan) -> impl Iterator<Item = &'static str> {
    let all = [
        (LENIENT, plan.is_lenient),
        (FRAGILE, plan.habits.is_fragile),
        (OUTAGE, plan.has_outage),
        ("probe?", plan.ending == Ending::Nothing),
    ];
    all.into_iter().filter(|(_, is_set)| *is_set).map(|(key, _)| key)
}

/// Whether a final execution gets another try. A pool may hold several dead connections, and each
/// of them fails one request.
pub(crate) fn is_retried(completion: &Operation) -> bool {
    completion.get(RETRIED).is_some()
        && completion.kind == OperationKind::Fail
        && Requests::of(completion).is_some_and(|it| it != Requests::Answered)
}

/// The entry that lists the failures of an execution.
pub(crate) fn failures_entry<'a>(failures: impl Iterator<Item = &'a CaseResult>) -> (Name, Value) {
    let row = |CaseResult { case, message, .. }: &CaseResult| {
        Value::record([("case", case.as_str()), ("message", message)])
    };
    (FAILURES.into(), Value::Vector(failures.map(row).collect()))
}

/// The failures of an execution, with the rulings of its run. `None` if it lists none.
pub(crate) fn failures(completion: &Operation, rulings: &[Ruling]) -> Option<Vec<CaseResult>> {
    let listed = completion.get(FAILURES).and_then(Value::as_sequence).unwrap_or_default();
    let mut results: Vec<CaseResult> =
        listed.iter().map(|row| failure(row, completion)).collect::<Option<_>>()?;
    for ruling in rulings.iter().filter(|ruling| ruling.failure.operation == completion.index) {
        match results.get_mut(ruling.failure.position) {
            Some(result) => ruling.apply_to(result),
            None => results.extend(ruling.unseen()),
        }
    }
    (!results.is_empty()).then_some(results)
}

fn failure(row: &Value, completion: &Operation) -> Option<CaseResult> {
    let text = |key| row.get(key)?.as_str();
    let reason = match text(REASON) {
        Some(name) => Reason::deserialize(StrDeserializer::<Error>::new(name)).ok()?,
        None => Reason::Unjudged,
    };
    Some(CaseResult {
        message: text("message")?.to_owned(),
        is_final: completion.get("final?").is_some(),
        ..CaseResult::new(text("case")?, reason)
    })
}
