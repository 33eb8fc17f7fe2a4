//! What the limits of virtual time mean for a verdict. [`may_cause`] is the whole rule.
//!
//! A limit never counts against a program. If it may have caused a finding, the finding no longer
//! makes the run invalid, and its sentence names the limit. Any other limit is only a warning.

use std::mem;
use std::time::Duration;

use glomers_check::{Finding, FindingKind, Validity, text};
use glomers_protocol::NodeId;
use glomers_world::Deviation;

use crate::facts::{Check, Facts, Limit, Part, Progress};
use crate::failure::Failure;
use crate::findings::take_with_count;

/// What a run has shown, by what can cause it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Symptom {
    /// No violation.
    Success,
    /// A node exited.
    Crash,
    /// A node kept the CPU busy until it was killed.
    Loop,
    /// Requests failed, timed out or were slow.
    Outage,
    /// Values are missing at the end, but may only be late: the nodes don't agree yet.
    Divergence,
    /// Values are missing at the end, and the nodes agree on that.
    Loss,
    /// A reply, a message or an assertion is wrong, however long the run continues.
    WrongAnswer,
    /// A test program failed, because of a wrong answer or of any error that it met.
    FailedTest,
}

/// The circumstances of a limit.
#[derive(Debug, Clone, Copy, Default)]
struct Circumstances {
    /// The symptom is on the limit's node.
    is_same_node: bool,
    /// The programs have shown that they work despite the limit: it was reached during a successful
    /// startup, or before an execution of the test succeeded.
    is_survived: bool,
    /// The limit may have made its node crash.
    is_fatal: bool,
}

/// Whether a limit may be the cause of a symptom, which then proves nothing about the program.
fn may_cause(deviation: Deviation, symptom: Symptom, circumstances: Circumstances) -> bool {
    use Symptom::{Crash, Divergence, FailedTest, Loop, Loss, Outage, Success};

    let Circumstances { is_same_node, is_survived, is_fatal } = circumstances;
    match (deviation, symptom) {
        (Deviation::None | Deviation::Unrepeatable, _) => false,
        (Deviation::WrongFiles, _) => true,
        (Deviation::StaleFiles | Deviation::WrongResult, _) => symptom != Success,
        // The run ends at once, so all its findings are older.
        (Deviation::Killed, _) => symptom == Success,
        (Deviation::Preemption | Deviation::FailedCall, _) if is_survived => false,
        // Linux may preempt any thread, and an idle server may well have a blocked one.
        (Deviation::Preemption | Deviation::BlockedThread, FailedTest) => is_fatal,
        (_, FailedTest) => true,
        // The only copy of a value may have been in that traffic, or on that node.
        (Deviation::LostTraffic, Crash | Loop | Outage | Divergence | Loss) => true,
        (_, Divergence | Loss) if is_fatal => true,
        // A thread is preempted because of its loop, not the other way around.
        (Deviation::Preemption, Loop | Divergence) => false,
        // A node with a blocked thread is still alive.
        (Deviation::BlockedThread, Crash) => false,
        (_, Crash | Loop) => is_same_node,
        (_, Outage | Divergence) => true,
        (_, Success | Loss | Symptom::WrongAnswer) => false,
    }
}

/// What a finding shows, and on which host. Each part must say so here.
fn symptom(check: &Check, finding: &Finding, facts: &Facts) -> (Symptom, Option<NodeId>) {
    use FindingKind as Kind;
    let symptom = match check.part {
        Part::Nodes => match (finding.kind(), facts.exits.first()) {
            (Some(Kind::NotStarted), Some(host)) => return (Symptom::Crash, Some(host.clone())),
            (Some(Kind::NodeExited | Kind::NodeKilled), _) => Symptom::Crash,
            (Some(Kind::CpuLimit | Kind::EndlessLoop | Kind::NeverWaits), _) => Symptom::Loop,
            (Some(Kind::NotStarted | Kind::NotReady | Kind::InputNotRead), _) => Symptom::Outage,
            // The other findings are messages that violate the protocol.
            _ => Symptom::WrongAnswer,
        },
        Part::Workload | Part::Challenge => match finding.kind() {
            Some(Kind::NoFinalRead | Kind::TestTimeout) => Symptom::Outage,
            Some(Kind::TestFailed | Kind::TestConnectionError | Kind::CheckFailed) => {
                Symptom::FailedTest
            }
            Some(Kind::Lost | Kind::Stale | Kind::Unseen | Kind::WrongRead)
                if check.needs_the_end =>
            {
                if facts.final_reads_agree {
                    Symptom::Loss
                } else {
                    Symptom::Divergence
                }
            }
            Some(Kind::MissingWrite | Kind::Diverged | Kind::WrongCommit) => Symptom::Divergence,
            // Any other finding has a witness in the history.
            _ => Symptom::WrongAnswer,
        },
        Part::Restarts => Symptom::Crash,
        Part::Stopped => Symptom::Loop,
        Part::Sanitizers | Part::Assertions | Part::Exceptions => Symptom::WrongAnswer,
        Part::Recovery | Part::Availability | Part::Stats | Part::Expectations => Symptom::Outage,
        Part::Input | Part::VirtualTime => Symptom::Success,
    };
    (symptom, finding.node.clone().map(NodeId::from))
}

/// The limits that a run has reached, and what they have excused so far.
pub(crate) struct ModelLimits<'a> {
    facts: &'a Facts,
    reached: Vec<Reached<'a>>,
    excused: Option<Failure>,
}

struct Reached<'a> {
    limit: &'a Limit,
    is_fatal: bool,
    /// Whether a finding names it.
    is_named: bool,
}

impl<'a> ModelLimits<'a> {
    pub(crate) fn new(facts: &'a Facts) -> Self {
        let reached = |limit| Reached { limit, is_fatal: false, is_named: false };
        Self { facts, reached: facts.limits.iter().map(reached).collect(), excused: None }
    }

    /// Applies the rule to a check. It is unknown if limits may have caused all its findings.
    /// Otherwise those that they may have caused become remarks at its end.
    pub(crate) fn excuse(&mut self, mut check: Check) -> Check {
        if check.validity == Validity::Valid || self.reached.is_empty() {
            return check;
        }
        let (mut proven, mut doubtful) = (Vec::new(), Vec::new());
        let mut is_doubtful = None;
        while !check.findings.is_empty() {
            let mut finding = check.findings.remove(0);
            // A remark belongs to the finding before it.
            if finding.kind.is_some() || is_doubtful.is_none() {
                let (symptom, node) = symptom(&check, &finding, self.facts);
                let cause = self.cause_of(symptom, node.as_ref(), &finding.operations);
                is_doubtful = Some(cause.is_some());
                if let Some(cause) = cause {
                    cause.is_fatal |= symptom == Symptom::Crash;
                    check.findings.insert(0, finding);
                    finding = cause.name_in(take_with_count(&mut check.findings));
                }
            }
            if is_doubtful == Some(true) { &mut doubtful } else { &mut proven }.push(finding);
        }
        if check.validity == Validity::Invalid && !proven.is_empty() {
            doubtful.iter_mut().for_each(|finding| finding.kind = None);
        } else if check.validity == Validity::Invalid && !doubtful.is_empty() {
            let excused = self.excused.get_or_insert_default();
            excused.add(check.part, &doubtful);
            // These sentences are no longer only the program's messages.
            excused.symptom = None;
            return Check { validity: Validity::Unknown, findings: doubtful, ..check };
        }
        Check { findings: [proven, doubtful].concat(), ..check }
    }

    /// An unknown check and its reason, if a limit may have hidden a violation. Call it after
    /// [`excuse`](Self::excuse).
    pub(crate) fn doubt_success(&mut self) -> Option<(Check, String)> {
        let cause = self.cause_of(Symptom::Success, None, &[])?;
        let reason = cause.limit.sentence.clone();
        let finding = (!mem::replace(&mut cause.is_named, true)).then(|| Finding::new(&reason, []));
        self.excused.get_or_insert_default();
        Some((Check::new(Part::VirtualTime, Validity::Unknown, Vec::from_iter(finding)), reason))
    }

    /// The failure that the limits have excused, and for each whether a finding names it.
    pub(crate) fn finish(self) -> (Option<Failure>, Vec<bool>) {
        (self.excused, self.reached.iter().map(|reached| reached.is_named).collect())
    }

    /// The limit that most likely caused a symptom on `node` in these operations, if any may have.
    fn cause_of(
        &mut self,
        symptom: Symptom,
        node: Option<&NodeId>,
        operations: &[u64],
    ) -> Option<&mut Reached<'a>> {
        let Facts { executions, account, progress, .. } = self.facts;
        let failed = executions.iter().find(|execution| operations.contains(&execution.index));
        let is_survived = |time: Duration| {
            let earlier =
                executions.iter().filter(|it| failed.is_some_and(|failed| it.end <= failed.start));
            (*progress == Progress::SomeSucceeded && time < account.ready)
                || earlier.into_iter().any(|execution| execution.is_ok && time <= execution.end)
        };
        let is_same_node = |reached: &Reached<'_>| node == Some(&reached.limit.host);
        let causes = self.reached.iter_mut().filter(|reached| {
            let Limit { time, deviation, .. } = *reached.limit;
            let circumstances = Circumstances {
                is_same_node: is_same_node(reached),
                is_survived: is_survived(time),
                is_fatal: reached.is_fatal,
            };
            let is_later = symptom == Symptom::FailedTest && failed.is_some_and(|it| it.end < time);
            !is_later && may_cause(deviation, symptom, circumstances)
        });
        // Most preemptions and failed calls are harmless.
        let is_mild = |reached: &Reached<'_>| {
            matches!(reached.limit.deviation, Deviation::Preemption | Deviation::FailedCall)
        };
        causes.min_by_key(|reached| (is_mild(reached), !is_same_node(reached)))
    }
}

impl Reached<'_> {
    /// Adds the limit to the first line of a finding, which a headline quotes, unless an earlier
    /// finding names it.
    fn name_in(&mut self, finding: Finding) -> Finding {
        if mem::replace(&mut self.is_named, true) {
            return finding;
        }
        let (line, rest) = finding.text().split_line();
        let period = if line.to_string().ends_with('.') { "" } else { "." };
        let Limit { sentence: limit, details, .. } = self.limit;
        let line = text!("{}{period} This may not be the program's fault. {limit}", line);
        let text = match rest {
            Some(rest) => text!("{}\n{}", line, rest),
            None => line,
        };
        finding.with_text(text!("{}{details}", text))
    }
}

#[cfg(test)]
mod tests;
