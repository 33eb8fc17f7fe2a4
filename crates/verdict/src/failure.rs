//! The kind of a failure, without its specific values. Used to group failures, and to recognize the
//! same failure in a smaller run.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};

use glomers_check::{Finding, FindingKind};
use glomers_launcher::failed_test;
use glomers_protocol::text::{escape, list};
use glomers_text::similarity::pattern;
use serde::{Deserialize, Serialize};

use crate::facts::Part;

/// What is wrong with an invalid run: the kinds of its findings, the most important first. Equal
/// kinds need not have the same cause, but different kinds mean different failures.
#[derive(Debug, Clone, Default, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<String>", into = "Vec<String>")]
pub struct Failure {
    /// The kinds as files and results have them.
    kinds: Vec<String>,
    /// The first finding's test or host, and its message without numbers. Not in the stored form.
    pub symptom: Option<String>,
}

/// The name of the workload checker's part of a verdict. Each checker chooses its own kinds of
/// findings.
const WORKLOAD: &str = "workload";

/// Only the kinds count, so a failure equals its stored form.
impl PartialEq for Failure {
    fn eq(&self, other: &Self) -> bool {
        self.kinds == other.kinds
    }
}

impl Ord for Failure {
    fn cmp(&self, other: &Self) -> Ordering {
        self.kinds.cmp(&other.kinds)
    }
}

impl PartialOrd for Failure {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for Failure {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.kinds.hash(state);
    }
}

/// Reads the stored form.
impl From<Vec<String>> for Failure {
    fn from(kinds: Vec<String>) -> Self {
        Self { kinds, symptom: None }
    }
}

impl From<Failure> for Vec<String> {
    fn from(failure: Failure) -> Self {
        failure.kinds
    }
}

impl Failure {
    /// Adds the kinds of the findings of an invalid part of the verdict, or the part's name if no
    /// finding has a kind.
    pub fn add(&mut self, part: Part, findings: &[Finding]) {
        if self.kinds.is_empty() {
            self.symptom = findings.iter().find(|it| it.kind.is_some()).and_then(symptom);
        }
        let is_of_workload = matches!(part, Part::Workload | Part::Challenge);
        let mut push = |kind: String| {
            if !self.kinds.contains(&kind) {
                self.kinds.push(kind);
            }
        };
        let mut names = findings.iter().filter_map(|finding| finding.kind.as_deref()).peekable();
        if names.peek().is_none() {
            push(part.key().to_owned());
        }
        for name in names {
            push(if is_of_workload { format!("{WORKLOAD}: {name}") } else { name.to_owned() });
        }
    }

    /// A text that is equal for the failures that a sweep reports as one.
    pub fn identity(&self) -> String {
        self.symptom.clone().unwrap_or_else(|| self.to_string())
    }

    /// A failure with these stored kinds.
    pub fn of(kinds: &[impl ToString]) -> Self {
        kinds.iter().map(ToString::to_string).collect::<Vec<_>>().into()
    }

    /// The kinds, the most important first. Those of the workload's checker begin with `workload:
    /// `.
    pub fn signs(&self) -> &[String] {
        &self.kinds
    }

    /// The kinds without the `workload: ` prefix, the most important first.
    pub fn short_kinds(&self) -> impl Iterator<Item = &str> {
        self.kinds.iter().map(|kind| match kind.split_once(": ") {
            Some((WORKLOAD, name)) => name,
            _ => kind,
        })
    }

    /// The kinds, the most important first.
    pub fn kinds(&self) -> impl Iterator<Item = FindingKind> {
        self.short_kinds().map(FindingKind::from_name)
    }

    /// The kinds for a sentence, escaped: `` `lost` and `stats` ``.
    pub fn quoted(&self) -> String {
        list(self.short_kinds().map(|kind| format!("`{}`", escape(kind))), 3)
    }

    /// Whether the workload's checker reported the most important kind.
    pub fn is_from_workload(&self) -> bool {
        self.kinds.first().is_some_and(|kind| kind.split(": ").next() == Some(WORKLOAD))
    }

    /// Whether the nodes flooded each other with messages.
    pub(crate) fn is_flood(&self) -> bool {
        self.kinds()
            .any(|kind| matches!(kind, FindingKind::TooManyMessages | FindingKind::EndlessExchange))
    }

    /// The most important kind as a short lowercase phrase, such as `lost values`. It may quote a
    /// node's assertion.
    pub fn summary(&self) -> String {
        let kind = self.short_kinds().next().unwrap_or(WORKLOAD);
        let phrase = match FindingKind::from_name(kind) {
            _ if kind == WORKLOAD => "the checker found a violation",
            FindingKind::Assertion => "an assertion failed",
            FindingKind::Availability => "too few operations succeeded",
            FindingKind::TestFailed => "an execution failed",
            FindingKind::TestConnectionError => "an execution failed at a request",
            FindingKind::TestTimeout => "an execution timed out",
            FindingKind::CheckFailed => "the check failed",
            FindingKind::CpuLimit => "a node exceeded the CPU limit",
            FindingKind::Duplicate | FindingKind::Duplicated => "duplicate values",
            FindingKind::Diverged => "the nodes disagree",
            FindingKind::EndlessLoop => "a node is in an endless loop",
            FindingKind::Limit => "a target was missed",
            FindingKind::Lost | FindingKind::LostWrite => "lost values",
            FindingKind::LostRedundancy => "a replica did not recover",
            FindingKind::Malformed => "a malformed result",
            FindingKind::MissingWrite => "a node is missing writes",
            FindingKind::NodeExited => "a node exited",
            FindingKind::NodeKilled => "a signal killed a node",
            FindingKind::NotLinearizable => "the history is not linearizable",
            FindingKind::NotAMessage => "a node printed an invalid message",
            FindingKind::NotReady | FindingKind::NotStarted => "the setup of a node failed",
            FindingKind::IntNonmonotonicPoll | FindingKind::NonmonotonicPoll => {
                "a poll went backward"
            }
            FindingKind::IntNonmonotonicSend | FindingKind::NonmonotonicSend => {
                "a send returned an earlier offset"
            }
            FindingKind::IntPollSkip | FindingKind::PollSkip => "a poll skipped values",
            FindingKind::IntSendSkip => "the sends of a transaction were not adjacent",
            FindingKind::UnsentRead => "values that were never sent",
            FindingKind::Recovery => "nodes stopped serving requests",
            FindingKind::Sanitizer => "a sanitizer found an error",
            FindingKind::Stale => "stale reads",
            FindingKind::Stats => "a type of request never succeeded",
            FindingKind::TooManyMessages | FindingKind::EndlessExchange => "a message storm",
            FindingKind::Unexpected => "values that were never added",
            FindingKind::Unseen => "values that were never polled",
            FindingKind::WrongCommit => "wrong committed offsets",
            FindingKind::WrongEcho => "a wrong echo",
            FindingKind::WrongRead => "a read returned a wrong value",
            FindingKind::Anomaly(_) => return format!("{kind} anomaly"),
            _ => return kind.replace('-', " "),
        };
        phrase.to_owned()
    }

    /// Whether the only problem is that too few operations succeeded.
    pub fn is_about_success(&self) -> bool {
        self.kinds().all(|kind| matches!(kind, FindingKind::Stats | FindingKind::Availability))
    }

    /// Whether it is about metrics or recovery, which depend on the length of the run.
    pub fn needs_whole_run(&self) -> bool {
        use FindingKind::{Availability, Limit, LostRedundancy, Recovery, Stats};
        matches!(
            self.kinds().next(),
            Some(Availability | Limit | LostRedundancy | Recovery | Stats)
        )
    }

    /// Like [`is_shown_by`](Self::is_shown_by), for a longer run. There the workload's checker may
    /// find further kinds, and one bug in transactions causes many kinds of anomaly.
    pub fn recurs_in(&self, other: &Self) -> bool {
        let is_anomaly = |it: &Self| matches!(it.kinds().next(), Some(FindingKind::Anomaly(_)));
        let is_included = self.kinds.first().is_some_and(|kind| other.kinds.contains(kind));
        self.is_shown_by(other)
            || (is_included && other.is_from_workload())
            || (is_anomaly(self) && is_anomaly(other))
    }

    /// Whether another run fails for the same reason: it has this failure's first kind, and its own
    /// first kind is among this failure's. For instance, lost values are no longer a separate
    /// failure once a node has crashed. A failed test or an exit must also have the same message,
    /// apart from its numbers.
    pub fn is_shown_by(&self, other: &Self) -> bool {
        let (Some(kind), Some(first)) = (self.kinds.first(), other.kinds.first()) else {
            return false;
        };
        let symptoms = self.symptom.as_ref().zip(other.symptom.as_ref());
        other.kinds.contains(kind)
            && self.kinds.contains(first)
            && symptoms.is_none_or(|(one, other)| one == other)
    }
}

/// What tells apart the findings of a kind whose message is the program's own.
fn symptom(finding: &Finding) -> Option<String> {
    use FindingKind::{CheckFailed, NodeExited, NodeKilled, TestConnectionError, TestFailed};
    let mut lines = finding.sentence.lines();
    let message = pattern(lines.next()?);
    match finding.kind()? {
        TestFailed | TestConnectionError | CheckFailed => {
            let test = lines.filter_map(failed_test).rfind(|name| !name.is_empty());
            Some(format!("{}: {message}", test.unwrap_or_default()))
        }
        // The sentence names the host. The hosts of one role differ only in their numbers.
        NodeExited | NodeKilled => Some(message),
        _ => None,
    }
}

/// `workload: lost, stats`.
impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.kinds.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_differ_by_test_role_and_message_but_not_by_numbers() {
        use FindingKind::{NodeExited, TestFailed};
        let failure = |kind, sentence: &str| {
            let mut failure = Failure::default();
            failure.add(Part::Workload, &[Finding::of(kind, sentence, [])]);
            failure
        };
        for (kind, one, other, is_same) in [
            (
                TestFailed,
                "assert 1 == 2\nFAILED t::a[1] - x",
                "assert 3 == 4\nFAILED t::a[2]",
                true,
            ),
            (TestFailed, "assert 1 == 2\nFAILED t::a", "assert 1 == 2\nFAILED t::b", false),
            (
                TestFailed,
                "x\nFAIL: a (M)\nFAILED (failures=1)",
                "x\nFAIL: b (M)\nFAILED (failures=1)",
                false,
            ),
            (TestFailed, "order 7 is lost", "order 7 is duplicated", false),
            (NodeExited, "api-1 exited: KeyError: 7", "api-2 exited: KeyError: 8", true),
            (NodeExited, "api exited: KeyError: 7", "db exited: KeyError: 7", false),
        ] {
            let (one, other) = (failure(kind, one), failure(kind, other));
            assert_eq!(
                [one.is_shown_by(&other), one.identity() == other.identity()],
                [is_same; 2],
                "{one:?}"
            );
        }
    }

    fn failure(parts: &[(Part, &[&str])]) -> Failure {
        let mut failure = Failure::default();
        for (part, kinds) in parts {
            let findings: Vec<Finding> =
                kinds.iter().map(|kind| Finding::of(*kind, "A sentence.", [])).collect();
            failure.add(*part, &findings);
        }
        failure
    }

    #[test]
    fn a_part_is_named_if_its_findings_have_no_kind() {
        let failure = failure(&[
            (Part::Nodes, &["node-exited", "node-exited"]),
            (Part::Workload, &["G1c", "lost"]),
            (Part::Recovery, &[]),
        ]);
        assert_eq!(failure.to_string(), "node-exited, workload: G1c, workload: lost, recovery");
        assert_eq!(failure.summary(), "a node exited");
        assert_eq!(Failure::of(&["workload: G1c"]).summary(), "G1c anomaly");
        let mut own = Failure::default();
        own.add(
            Part::Workload,
            &[Finding::new("n1 is wrong.", []), Finding::new("n2 is wrong.", [])],
        );
        assert_eq!(own.signs(), ["workload"]);
    }

    #[test]
    fn failures_match_by_their_most_important_kind() {
        let (lost, both) = (
            failure(&[(Part::Workload, &["lost"])]),
            failure(&[(Part::Workload, &["lost", "G0"])]),
        );
        let stats = failure(&[(Part::Stats, &["stats"])]);
        assert!(lost.is_shown_by(&both) && both.is_shown_by(&lost));
        let crashed = failure(&[(Part::Nodes, &["node-exited"]), (Part::Workload, &["lost"])]);
        assert!(!lost.is_shown_by(&crashed) && !crashed.is_shown_by(&lost));
        assert!(!lost.is_shown_by(&stats) && !stats.is_shown_by(&lost));
        assert!(stats.is_about_success() && !lost.is_about_success());
    }
}
