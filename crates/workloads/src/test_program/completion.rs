//! What the runner adds to the completion of a failed execution.

use glomers_check::{Name, Operation, OperationKind, Value};
use glomers_launcher::CHECK;
use glomers_plan::test::{Ending, TestPlan};

use super::case_name;

/// Marks a final execution that is retried if a request has failed.
pub(super) const RETRIED: &str = "retried?";
const FAILURES: &str = "failures";
const REASON: &str = "ground";
/// The keys for the parts of a [`TestPlan`] that a checker needs.
pub const LENIENT: &str = "lenient?";
pub const FRAGILE: &str = "fragile?";
pub const OUTAGE: &str = "outage?";
/// The key of a completion whose test has `allow-failure`.
pub const ALLOWED_TO_FAIL: &str = "allow-failure?";
/// The key of the sentences on what went wrong at any host before an execution failed.
pub const OBSTACLES: &str = "obstacles";
/// The key of a failed execution that has printed an error about Docker.
pub const MENTIONS_CONTAINERS: &str = "mentions-containers?";
/// What to do about such an execution.
pub const CONTAINER_ADVICE: &str = "A test can't start containers under virtual time. Declare \
    each as a host in the cluster file, and let the test use its address if a variable such as \
    DATABASE_URL is set.";

/// What happened to the requests of an execution or a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requests {
    Answered,
    SomeFailed,
    LastFailed,
}

impl Requests {
    const KEY: &str = "requests";
    const NAMES: [&str; 3] = ["answered", "some-failed", "last-failed"];

    pub fn to_entry(self) -> (Name, Value) {
        (Self::KEY.into(), Value::keyword(Self::NAMES[self as usize]))
    }

    /// `None` for a success, and in a stored history without this key.
    pub fn of(completion: &Operation) -> Option<Self> {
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
pub fn is_retried(completion: &Operation) -> bool {
    completion.get(RETRIED).is_some()
        && completion.kind == OperationKind::Fail
        && Requests::of(completion).is_some_and(|it| it != Requests::Answered)
}

/// A failure as a history lists it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListedFailure<'a> {
    /// The name of its case.
    pub case: &'a str,
    /// The summary of its message.
    pub message: &'a str,
    /// The name of the reason for its verdict. Only stored histories have one.
    pub reason: Option<&'a str>,
}

impl ListedFailure<'_> {
    /// The rest of a sentence that begins with "The test".
    pub fn outcome(&self) -> String {
        let Self { case, message, .. } = *self;
        match case_name::is_named(case) {
            true => format!("failed in {case}: {message}"),
            false => message.to_owned(),
        }
    }
}

/// The entry that lists the failures of an execution, each as its case and its message.
pub fn failures_entry<'a>(failures: impl Iterator<Item = (&'a str, &'a str)>) -> (Name, Value) {
    let row = |(case, message)| Value::record([("case", case), ("message", message)]);
    (FAILURES.into(), Value::Vector(failures.map(row).collect()))
}

/// The failures that an execution lists. `None` if one is malformed.
pub fn failures(completion: &Operation) -> Option<Vec<ListedFailure<'_>>> {
    let rows = completion.get(FAILURES).and_then(Value::as_sequence).unwrap_or_default();
    rows.iter().map(failure).collect()
}

fn failure(row: &Value) -> Option<ListedFailure<'_>> {
    let text = |key| row.get(key)?.as_str();
    Some(ListedFailure { case: text("case")?, message: text("message")?, reason: text(REASON) })
}

/// An execution as one case. Its message is empty if it has succeeded.
pub fn whole(completion: &Operation) -> ListedFailure<'_> {
    let message = outcome(completion).lines().next().filter(|_| !completion.is_ok());
    let case = if completion.f == CHECK { case_name::CHECK } else { case_name::WHOLE };
    ListedFailure { case, message: message.unwrap_or_default(), reason: None }
}

/// The launcher's description of a failure.
pub fn outcome(completion: &Operation) -> &str {
    completion
        .error
        .as_ref()
        .and_then(|error| error.as_sequence()?.get(1)?.as_str())
        .unwrap_or("failed.")
}
