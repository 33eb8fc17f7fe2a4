//! Explains the findings of a verdict from the journal, or abstains.
//!
//! A missing explanation costs the reader minutes, and a false one costs hours. So the engine
//! relies on what it can check: the protocols of clients and services, and happens-before. It
//! interprets the nodes' own messages only if the run proves that it can, and TCP traffic never.
//!
//! - `recording`: the journal in memory, with requests, replies and operations linked.
//! - `question`: what a finding is about; `case`: its values and operations in the recording.
//! - `carried`: a literal search for a value in a message.
//! - Four analyses: `reach` (which nodes could have learned of an event), `flow` (which messages
//!   carried which `values`), `store` (the contents of the key-value services), and `takeovers`
//!   (when the leader changed).
//! - `detectors`: one function per known mistake. Each returns `evidence`, or nothing.
//! - `faults`: the faults that touched the nodes of a case; `losses`: the files that they lost.
//! - `story`: each `step` of a case; `excerpt`: steps from logs and traffic; `wording`:
//!   shared phrases.
//! - `execution`: the steps of a failed test program; `stall_frames`: the lines of stalls.
//! - [`trail`]: the result; `additions`: its missing requests, and the `source` of its steps.
//! - `experiment`: proposes and reads a replay with one change, which tests a cause.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

pub mod additions;
mod carried;
mod case;
mod detectors;
mod evidence;
mod excerpt;
mod execution;
mod experiment;
mod faults;
mod flow;
mod losses;
mod question;
mod reach;
mod recording;
pub mod source;
pub mod stall_frames;
mod step;
mod store;
mod story;
mod takeovers;
pub mod trail;
mod values;
mod wording;

use glomers_check::Finding;
use glomers_world::journal::Record;

use self::case::{Case, Scope};
pub use self::evidence::{Claim, EvidenceKind};
use self::excerpt::Excerpt;
use self::losses::Losses;
use self::question::{Limit, Question};
use self::recording::Recording;
use self::story::Story;
use self::trail::Trail;
pub use self::values::ClientValue;

/// The trail of a finding: its cause if there is evidence for one, and the steps that led to it.
/// `None` if the journal has nothing about the finding. Reads the journal up to three times.
pub fn trail_of_finding<R: IntoIterator<Item = Record>>(
    journal: impl FnMut() -> R,
    finding: &Finding,
) -> Option<Trail> {
    trail_of(journal, finding, false)
}

/// Like [`trail_of_finding`]. If the run `is_shrunk`, the trail has all of its faults.
pub fn trail_of<R: IntoIterator<Item = Record>>(
    mut journal: impl FnMut() -> R,
    finding: &Finding,
    is_shrunk: bool,
) -> Option<Trail> {
    if !has_trail(finding) {
        return None;
    }
    let mut question = Question::of_finding(finding);
    question.is_shrunk = is_shrunk;
    if let Some(Limit::Latency(quantile)) = question.limit {
        question.choose_by_latency(&mut journal().into_iter(), quantile);
    }
    let trail = answer(journal, question);
    (!trail.steps.is_empty() || !trail.conclusions.is_empty()).then_some(trail)
}

/// Whether [`trail_of_finding`] can return a trail for this finding.
pub fn has_trail(finding: &Finding) -> bool {
    finding.names_something() || Question::of_finding(finding).is_about_run()
}

/// Whether two findings have the same trail, as a finding and its follow-up lines do.
pub fn have_one_trail(one: &Finding, other: &Finding) -> bool {
    let is_by_kind = |finding: &Finding| {
        finding.limit.is_some() || Question::of_finding(finding).assertion().is_some()
    };
    if is_by_kind(one) || is_by_kind(other) || !one.names_something() {
        return one.kind == other.kind;
    }
    (&one.operations, &one.subjects, &one.node) == (&other.operations, &other.subjects, &other.node)
}

fn answer<R: IntoIterator<Item = Record>>(
    mut journal: impl FnMut() -> R,
    mut question: Question,
) -> Trail {
    if !question.operations.is_empty() {
        question.find_invocations(&mut journal().into_iter());
    }
    diagnose(&mut journal().into_iter(), &question)
}

/// The engine: reads the journal, runs the detectors, and writes the trail.
fn diagnose(records: &mut dyn Iterator<Item = Record>, question: &Question) -> Trail {
    let run = Recording::read(records, question);
    let case = Case::new(&run, question);
    let mut evidence = detectors::run(&case);
    if question.kind.is_some() {
        story::stalls::add_to(&mut evidence, &case);
    }
    // The slow-path detector supplies its own steps.
    let has_path = evidence.iter().any(|found| found.kind == EvidenceKind::SlowPath);
    let mut story = match case.calls.first() {
        _ if has_path => Story::default(),
        Some(call) if question.is_about_test() => {
            Story { steps: execution::steps(&run, call), ..Story::default() }
        }
        _ => Story::new(&case),
    };
    let cause = evidence.first().filter(|first| first.can_lead());
    let cause = cause.map(|cause| cause.steps.clone()).unwrap_or_default();
    let scope = Scope::new(&case, &cause);
    let has_events = !story.steps.is_empty() || !cause.is_empty();
    let mut losses = Losses::default();
    if has_events || question.kind.is_some() {
        let faults = match question.is_shrunk {
            true => faults::all(&run),
            false => faults::touching(&run, &scope.nodes, &scope.period),
        };
        for found in &mut evidence {
            found.steps.retain(|step| !faults.iter().any(|fault| fault.includes(step)));
        }
        story.steps.retain(|step| !faults.iter().any(|fault| fault.delays(step)));
        let kills = faults.iter().flat_map(faults::Disruption::kills);
        losses = Losses::new(&scope.nodes, kills.map(|kill| (kill.node.clone(), kill.at)));
        story.faults = faults::steps(&run, faults, &scope.period, &cause, question.is_shrunk);
    }
    story.states = question.kind.and_then(|_| story::states::describe(&run, &scope));
    let suspect = match evidence.first().filter(|first| first.is_cause) {
        Some(cause) => cause.suspect.clone(),
        None => {
            let of_facts = || evidence.iter().find_map(|found| found.suspect.clone());
            let suspect = experiment::suspect(&case).or_else(of_facts);
            // Without a cause, no other step may show that a message was dropped.
            let dropped = suspect.iter().flat_map(|it| run.sent_in(it.sequence..it.sequence + 1));
            story.steps.splice(..0, run.show(&Vec::from_iter(dropped)));
            suspect
        }
    };
    let trail = Trail::new(case.subject(), evidence, story)
        .with_losses(losses)
        .with_stack_finder(execution::StackFinder::new(&case))
        .with_suspect(suspect);
    if run.is_opaque() { trail.of_servers(Excerpt::new(&case, &scope)) } else { trail }
}

#[cfg(test)]
mod tests;
