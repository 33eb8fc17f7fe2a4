//! What the runner adds to the completion of a failed execution.

use glomers_check::{Name, Operation, OperationKind, Value};
use serde::Deserialize;
use serde::de::value::{Error, StrDeserializer};

use crate::plan::cases::{CaseResult, Ground};

/// Marks a final execution that is retried if a request has failed.
pub(super) const RETRIED: &str = "retried?";
const FAILURES: &str = "failures";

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

/// Whether a final execution gets another try. A pool may hold several dead connections, and each
/// of them fails one request.
pub(crate) fn is_retried(completion: &Operation) -> bool {
    completion.get(RETRIED).is_some()
        && completion.kind == OperationKind::Fail
        && Requests::of(completion).is_some_and(|it| it != Requests::Answered)
}

/// The entry that lists the failed cases.
pub(crate) fn failures_entry<'a>(failures: impl Iterator<Item = &'a CaseResult>) -> (Name, Value) {
    let row = |CaseResult { case, message, ground, .. }: &CaseResult| {
        let ground = serde_json::json!(ground);
        let texts = [
            ("case", &**case),
            ("message", message),
            ("ground", ground.as_str().unwrap_or_default()),
        ];
        Value::record(texts)
    };
    (FAILURES.into(), Value::Vector(failures.map(row).collect()))
}

/// The failed cases. `None` before revision 6.
pub(super) fn failures(completion: &Operation) -> Option<Vec<CaseResult>> {
    let row = |row: &Value| {
        let text = |key| row.get(key)?.as_str();
        Some(CaseResult {
            ground: Ground::deserialize(StrDeserializer::<Error>::new(text("ground")?)).ok()?,
            case: text("case")?.to_owned(),
            message: text("message")?.to_owned(),
            is_final: completion.get("final?").is_some(),
        })
    };
    completion.get(FAILURES)?.as_sequence()?.iter().map(row).collect()
}
