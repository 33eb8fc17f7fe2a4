//! What a test runner has reported about one execution. The launcher reads it from the runner's
//! output, and nothing in it is a verdict. Times are microseconds since the start of the execution.

use std::ops::Range;

use glomers_world::Frame;
use serde::{Deserialize, Serialize};

/// Follows the name of each group that a case is in, in TAP.
pub const GROUP_SEPARATOR: &str = " › ";

/// Follows a class of JUnit XML that has the usual separator `::` in it, as in nextest.
pub const NESTED_CLASS_SEPARATOR: &str = " :: ";
/// Separates a case's class from its name, in JUnit XML.
pub(crate) const CLASS_SEPARATOR: &str = "::";

/// The class or the groups of a case, and the rest of its name.
pub(crate) fn split_name(case: &str, is_from_xml: bool) -> (&str, &str) {
    if !is_from_xml {
        return case.rsplit_once(GROUP_SEPARATOR).unwrap_or(("", case));
    }
    let nested =
        case.split_once(NESTED_CLASS_SEPARATOR).filter(|it| it.0.contains(CLASS_SEPARATOR));
    nested.or_else(|| case.split_once(CLASS_SEPARATOR)).unwrap_or(("", case))
}

/// The results of one execution.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SuiteReport {
    /// One report for each attempt of each case, except skipped ones. The attempts of a case are in
    /// their order.
    pub cases: Vec<CaseReport>,
    /// How long the execution took.
    pub elapsed_us: u64,
    /// How it ended.
    pub end: SuiteEnd,
}

/// How an execution ended. If several apply, it is the last one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SuiteEnd {
    /// The runner exited, and no result is known to be missing.
    #[default]
    Complete,
    /// The runner exited after TAP without a plan. Either it stopped early, or it never prints one.
    Unplanned,
    /// The runner exited before the end of its plan, or its results can't all be read.
    Truncated,
    /// A signal killed the runner.
    Killed,
    /// The launcher killed the runner at the test's timeout.
    TimedOut,
}

/// One attempt of one case.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseReport {
    /// Its name, with its class or its groups.
    pub name: String,
    /// How it ended.
    pub status: CaseStatus,
    /// All its failures, in their order. Unless it has passed, there is at least one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub messages: Vec<Message>,
    /// Its earliest possible start and its latest possible end. That is the whole execution if the
    /// results don't show when it ran.
    pub span_us: Range<u64>,
}

/// How an attempt ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CaseStatus {
    /// It passed. Its messages are only log entries.
    #[default]
    Passed,
    /// It failed, and so did the case.
    Failed,
    /// It failed, but the result of the case is that of another attempt.
    Retried,
    /// It started, but has no result. Its last message says so.
    Unfinished,
}

/// One failure of an attempt, or one entry of its log in Go.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Message {
    /// The whole message, without colors and without its stack. Empty if the runner gave none.
    pub text: String,
    /// Its beginning on one line, for reports and accepted failures.
    pub summary: String,
    /// Go does not tell errors from log entries. For such an entry, its file and line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub logged_from: Option<String>,
    /// When the runner printed it, if that was before the end of the case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_us: Option<u64>,
    /// Its stack. The launcher reports it in its log, and not in its reply.
    #[serde(skip)]
    pub frames: Vec<Frame>,
}

/// The names by which a file may refer to a case: with its groups, without them, and as earlier
/// versions joined it to its class.
pub fn aliases(case: &str) -> impl Iterator<Item = String> {
    let own = case.rsplit_once(GROUP_SEPARATOR).map(|(_, name)| name.to_owned());
    let joined =
        case.split_once(NESTED_CLASS_SEPARATOR).map(|(class, name)| format!("{class}::{name}"));
    [case.to_owned()].into_iter().chain(own).chain(joined)
}
