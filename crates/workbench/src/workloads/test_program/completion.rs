//! What the runner adds to the completion of a failed execution.

use std::borrow::Cow;

use glomers_check::{Name, Operation, OperationKind, Value};
use serde::de::DeserializeOwned;
use serde::de::value::{Error, StrDeserializer};

use crate::plan::cases::{CaseResult, Reason, Ruling};
use crate::plan::test::{Ending, TestPlan};

/// Marks a final execution that is retried if a request has failed.
pub(super) const RETRIED: &str = "retried?";
const FAILURES: &str = "failures";
/// The keys for the parts of a [`TestPlan`] that a checker needs.
pub(super) const LENIENT: &str = "lenient?";
pub(super) const FRAGILE: &str = "fragile?";
pub(super) const OUTAGE: &str = "outage?";
pub(super) const GIVES_UP: &str = "gives-up?";
pub(super) const INDEPENDENT: &str = "independent?";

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

    /// `None` for a success, and before revision 5.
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
        (GIVES_UP, plan.earlier.gives_up),
        (INDEPENDENT, plan.earlier.is_independent),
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
pub(crate) fn failures_entry(failures: &[CaseResult]) -> (Name, Value) {
    let row = |CaseResult { case, message, reason, flaw, cause, .. }: &CaseResult| {
        let cause = cause.as_ref().map(|cause| serde_json::json!(cause).to_string());
        let (reason, flaw) = (serde_json::json!(reason), serde_json::json!(flaw));
        let texts = [
            ("case", &**case),
            ("message", message),
            ("ground", reason.as_str().unwrap_or_default()),
        ];
        let of_ruling = [("flaw", flaw.as_str()), ("cause", cause.as_deref())];
        let of_ruling = of_ruling.into_iter().filter_map(|(key, text)| Some((key, text?)));
        Value::record(texts.into_iter().chain(of_ruling))
    };
    (FAILURES.into(), Value::Vector(failures.iter().map(row).collect()))
}

/// The failures of an execution. `None` if it has none, and before revision 6.
pub(super) fn failures(completion: &Operation) -> Option<Vec<CaseResult>> {
    fn variant<T: DeserializeOwned>(name: &str) -> Option<T> {
        T::deserialize(StrDeserializer::<Error>::new(name)).ok()
    }
    let row = |row: &Value| {
        let text = |key| row.get(key)?.as_str();
        Some(CaseResult {
            flaw: text("flaw").and_then(variant),
            cause: text("cause").and_then(|json| serde_json::from_str(json).ok()),
            message: text("message")?.to_owned(),
            is_final: completion.get("final?").is_some(),
            ..CaseResult::new(text("case")?, variant::<Reason>(text("ground")?)?)
        })
    };
    completion.get(FAILURES)?.as_sequence()?.iter().map(row).collect()
}

/// An entry of a history as its checker must see it, given the rulings of its run.
pub fn with_rulings<'a>(entry: &'a Operation, rulings: &[Ruling]) -> Cow<'a, Operation> {
    let mut own = rulings.iter().filter(|it| it.failure.operation == entry.index).peekable();
    if own.peek().is_none() {
        return Cow::Borrowed(entry);
    }
    let mut results = failures(entry).unwrap_or_default();
    for ruling in own {
        match results.get_mut(ruling.failure.position) {
            Some(result) => ruling.apply_to(result),
            None => results.extend(ruling.unseen()),
        }
    }
    let mut entry = entry.clone();
    entry.extra.retain(|(key, _)| key != FAILURES);
    entry.extra.push(failures_entry(&results));
    Cow::Owned(entry)
}
