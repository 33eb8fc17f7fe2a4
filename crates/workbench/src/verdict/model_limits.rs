//! What the limits of virtual time mean for a verdict. [`may_cause`] is the whole rule.
//!
//! A limit never counts against a program. If it may have caused a finding, the finding no longer
//! makes the run invalid, and its sentence names the limit. Any other limit is only a warning.

use std::mem;

use glomers_check::{Finding, Validity, Verdict, text};
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_world::{Deviation, ModelLimit, Note, StuckThread};

use super::cut_short::undecided;
use super::failure::Failure;
use super::findings::take_with_count;

/// What a run has shown, by what can cause it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Symptom {
    /// No violation.
    Success,
    /// A node exited.
    Crash,
    /// A node kept the CPU busy until it was killed.
    Loop,
    /// Requests failed, timed out or were slow.
    Stall,
    /// Values are missing at the end, but may only be late: the nodes don't agree yet.
    Divergence,
    /// Values are missing at the end, and the nodes agree on that.
    Loss,
    /// A reply, a message or an assertion is wrong, however long the run continues.
    WrongAnswer,
}

/// The circumstances of a limit.
#[derive(Debug, Clone, Copy, Default)]
struct Circumstances {
    /// The symptom is on the limit's node.
    is_same_node: bool,
    /// The node reached the limit during startup, and operations succeeded afterwards.
    is_survived: bool,
    /// The limit may have made its node crash.
    is_fatal: bool,
}

/// Whether a limit may be the cause of a symptom, which then proves nothing about the program.
fn may_cause(deviation: Deviation, symptom: Symptom, circumstances: Circumstances) -> bool {
    use Symptom::{Crash, Divergence, Loop, Loss, Stall, Success};

    let Circumstances { is_same_node, is_survived, is_fatal } = circumstances;
    match (deviation, symptom) {
        (Deviation::None | Deviation::Unrepeatable, _) => false,
        (Deviation::WrongFiles, _) => true,
        (Deviation::StaleFiles, _) => symptom != Success,
        // The run ends at once, so all its findings are older.
        (Deviation::Killed, _) => symptom == Success,
        (Deviation::Preemption | Deviation::FailedCall, _) if is_survived => false,
        // The only copy of a value may have been in that traffic, or on that node.
        (Deviation::LostTraffic, Crash | Loop | Stall | Divergence | Loss) => true,
        (_, Divergence | Loss) if is_fatal => true,
        // A thread is preempted because of its loop, not the other way around.
        (Deviation::Preemption, Loop | Divergence) => false,
        // A node with a blocked thread is still alive.
        (Deviation::BlockedThread, Crash) => false,
        (_, Crash | Loop) => is_same_node,
        (_, Stall | Divergence) => true,
        (_, Success | Loss | Symptom::WrongAnswer) => false,
    }
}

/// The limits that a run has reached, and what they have excused so far.
#[derive(Debug, Default)]
pub(crate) struct ModelLimits {
    reached: Vec<Reached>,
    /// See [`Conclusion::excused`](super::Conclusion::excused).
    pub(super) excused: Option<Failure>,
}

#[derive(Debug)]
struct Reached {
    limit: ModelLimit,
    circumstances: Circumstances,
    /// Whether a finding names it.
    is_named: bool,
}

impl ModelLimits {
    /// `served_from` is when the first operation could start, if any operation has succeeded.
    pub(super) fn new(limits: &[ModelLimit], served_from: Option<Time>) -> Self {
        let reached = |limit: &ModelLimit| {
            let is_survived = served_from.is_some_and(|start| limit.time < start);
            let circumstances = Circumstances { is_survived, ..Circumstances::default() };
            Reached { limit: limit.clone(), circumstances, is_named: false }
        };
        Self { reached: limits.iter().map(reached).collect(), excused: None }
    }

    /// Applies the rule to the part of a verdict with this name. `diagnose` returns the symptom of
    /// a finding, and its node. The part becomes unknown if limits may have caused all its
    /// findings. Otherwise those that they may have caused become remarks at its end.
    pub(super) fn excuse(
        &mut self,
        name: &str,
        part: &mut Verdict,
        diagnose: impl Fn(&Finding) -> (Symptom, Option<NodeId>),
    ) {
        if part.validity == Validity::Valid || self.reached.is_empty() {
            return;
        }
        let (mut proven, mut doubtful) = (Vec::new(), Vec::new());
        let mut is_doubtful = None;
        while !part.findings.is_empty() {
            let mut finding = part.findings.remove(0);
            // A remark belongs to the finding before it.
            if finding.kind.is_some() || is_doubtful.is_none() {
                let (symptom, node) = diagnose(&finding);
                let cause = self.cause_of(symptom, node.as_ref());
                is_doubtful = Some(cause.is_some());
                if let Some(cause) = cause {
                    cause.circumstances.is_fatal |= symptom == Symptom::Crash;
                    part.findings.insert(0, finding);
                    finding = cause.name_in(take_with_count(&mut part.findings));
                }
            }
            if is_doubtful == Some(true) { &mut doubtful } else { &mut proven }.push(finding);
        }
        if part.validity == Validity::Invalid && !proven.is_empty() {
            doubtful.iter_mut().for_each(|finding| finding.kind = None);
        } else if part.validity == Validity::Invalid && !doubtful.is_empty() {
            self.excused.get_or_insert_default().add(name, &doubtful);
            part.validity = Validity::Unknown;
            part.results = undecided(mem::take(&mut part.results));
        }
        part.findings = [proven, doubtful].concat();
    }

    /// An unknown verdict, if a limit may have hidden a violation. Call it after
    /// [`excuse`](Self::excuse).
    pub(super) fn doubt_success(&mut self) -> Option<Verdict> {
        let cause = self.cause_of(Symptom::Success, None)?;
        let mut verdict = Verdict::unknown(cause.limit.to_string());
        if mem::replace(&mut cause.is_named, true) {
            verdict.findings.clear();
        }
        self.excused.get_or_insert_default();
        Some(verdict)
    }

    /// Whether a note needs no warning: a finding names its limit, or it is about a blocked thread,
    /// whose call has a note of its own.
    pub(super) fn covers(&self, note: &Note) -> bool {
        self.reached.iter().any(|Reached { limit, is_named, .. }| {
            (*is_named || limit.deviation == Deviation::BlockedThread) && limit.note() == *note
        })
    }

    /// The limit that most likely caused a symptom on `node`, if any may have.
    fn cause_of(&mut self, symptom: Symptom, node: Option<&NodeId>) -> Option<&mut Reached> {
        let is_same_node = |reached: &Reached| node == Some(&reached.limit.node);
        let causes = self.reached.iter_mut().filter(|reached| {
            let circumstances =
                Circumstances { is_same_node: is_same_node(reached), ..reached.circumstances };
            may_cause(reached.limit.deviation, symptom, circumstances)
        });
        // Most preemptions and failed calls are harmless.
        let is_mild = |reached: &Reached| {
            matches!(reached.limit.deviation, Deviation::Preemption | Deviation::FailedCall)
        };
        causes.min_by_key(|reached| (is_mild(reached), !is_same_node(reached)))
    }
}

impl Reached {
    /// Adds the limit to the first line of a finding, which a headline quotes, unless an earlier
    /// finding names it.
    fn name_in(&mut self, finding: Finding) -> Finding {
        if mem::replace(&mut self.is_named, true) {
            return finding;
        }
        let (line, rest) = finding.text().split_line();
        let period = if line.to_string().ends_with('.') { "" } else { "." };
        let limit = self.limit.to_string();
        let line = text!("{}{period} This may not be the program's fault. {limit}", line);
        let text = match rest {
            Some(rest) => text!("{}\n{}", line, rest),
            None => line,
        };
        let details = self.limit.thread.as_ref().map(StuckThread::details).unwrap_or_default();
        finding.with_text(text!("{}{details}", text))
    }
}

#[cfg(test)]
mod tests;
