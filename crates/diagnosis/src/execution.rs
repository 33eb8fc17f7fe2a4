//! The steps of an execution of a test program: its start, its end, and the hosts that exited
//! in between. The end of a failed execution gets the stack of its failure.

use std::collections::BTreeSet;

use glomers_check::text;
use glomers_launcher::{CHECK, FailureStack};
use glomers_protocol::NodeId;
use glomers_trace::HostEvent;
use glomers_trace::rows::{Mark, Row, RowKind, microseconds};
use glomers_workloads::test_program::case_name;
use glomers_workloads::test_program::completion::{ListedFailure, failures, whole};
use glomers_world::Frame;

use crate::case::Case;
use crate::recording::{Call, Incident, Recording};
use crate::step::{Importance, Step};

/// How many exits get steps.
const MAX_EXITS: usize = 4;

pub(crate) fn steps(run: &Recording, call: &Call) -> Vec<Step> {
    let (Some(request), Some((end, result))) = (run.requests_of(call).next(), &call.completion)
    else {
        return Vec::new();
    };
    let step = |at, text| Step::event(at, Some(&request.dest), text).of(Importance::Witness);
    // The check judges the whole run.
    let (start, mut steps) = if call.invocation.f == CHECK {
        (0, vec![step(*end, text!("the check fails"))])
    } else {
        let starts = step(request.sent, text!("the test starts")).of(Importance::Normal);
        // A test may pass although a fault has damaged the data.
        let ends = if result.is_ok() { text!("the test passes") } else { text!("the test fails") };
        (request.sequence(), vec![starts, step(*end, ends)])
    };
    let exits = run.incidents.iter().filter(|incident| {
        matches!(incident.event, HostEvent::Exited(_))
            && (start..end.sequence).contains(&incident.at.sequence)
    });
    steps.extend(exits.take(MAX_EXITS).map(Incident::step));
    steps
}

/// Finds the stack of the failure that a finding quotes, in the log of the test's host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StackFinder {
    host: NodeId,
    key: u32,
    /// When the launcher reported the execution, and so logged its stacks.
    pub(crate) reported_us: i64,
    /// The sequence number of the step at which the execution fails.
    end: u64,
    /// Failures with equal messages may have different stacks.
    stacks: BTreeSet<Vec<Frame>>,
}

impl StackFinder {
    /// `None` unless the finding quotes a failure of a test.
    pub(crate) fn new(case: &Case<'_>) -> Option<Self> {
        let call = case.calls.first().filter(|_| case.question.is_about_test())?;
        let (end, completion) = call.completion.as_ref()?;
        let reply = case.run.reply_to(case.run.requests_of(call).next()?)?;

        let sentence = case.question.sentence.lines().next()?;
        let is_quoted =
            |it: &ListedFailure<'_>| !it.message.is_empty() && sentence.ends_with(&it.outcome());
        let listed = failures(completion).unwrap_or_default();
        let quoted = listed.into_iter().chain([whole(completion)]).find(is_quoted)?;
        Some(Self {
            host: reply.src.clone(),
            key: FailureStack::key(
                Some(quoted.case).filter(|it| case_name::is_named(it)),
                quoted.message,
            ),
            reported_us: microseconds(reply.sent.time),
            end: end.sequence,
            stacks: BTreeSet::new(),
        })
    }

    pub(crate) fn observe(&mut self, row: &Row) {
        // Rows and records round their times differently.
        let is_at_report = row.time_us.is_some_and(|at_us| at_us.abs_diff(self.reported_us) <= 1);
        if is_at_report
            && row.kind == RowKind::Log
            && row.host.as_ref() == Some(&self.host)
            && !row.mark.is_some_and(Mark::is_absent)
            && self.stacks.len() < 2
            && let Some(stack) = FailureStack::parse(&row.text).filter(|it| it.key == self.key)
        {
            self.stacks.insert(stack.frames);
        }
    }

    /// Gives the step of the failure its stack, if exactly one was found.
    pub(crate) fn add_to(mut self, steps: &mut [Step]) {
        let step = steps.iter_mut().find(|step| step.is_witness() && step.sequence == self.end);
        let frames = self.stacks.pop_first().filter(|_| self.stacks.is_empty());
        if let (Some(step), Some(frames)) = (step, frames) {
            *step = step.clone().at_frames(frames);
        }
    }
}
