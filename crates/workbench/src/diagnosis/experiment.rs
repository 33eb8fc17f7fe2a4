//! Tests a cause instead of guessing it: under virtual time, a run can be replayed with one change.

use glomers_check::{Text, Validity, text};
use glomers_world::Journal;

use super::case::Question;
use super::evidence::Suspect;
use super::recording::Recording;
use super::wording::{kind, name};
use crate::executor::{Executor, Job};
use crate::plan::Plan;
use crate::run::{CheckedPlan, registry};
use crate::simulation::records;
use crate::verdict::Conclusion;

/// A run with more messages or nodes takes too long to replay. Unlike a duration, these limits
/// don't depend on the machine.
const MAX_MESSAGES: u64 = 10_000;
const MAX_NODES: usize = 10;

/// Replays a small invalid run with faults, and adds the result to its trail and its results; see
/// [`Trail::experiment`](super::trail::Trail::experiment).
///
/// If the cause is a dropped message, the replay delivers it. If that does not help, or there is no
/// such message, a second replay omits all faults. The run must have used virtual time, and the
/// executor must host the same nodes. A replay that is canceled or can't start adds nothing.
pub fn run_experiment(conclusion: &mut Conclusion, plan: &CheckedPlan, executor: &Executor<'_>) {
    let is_small =
        conclusion.statistics.all.msg_count <= MAX_MESSAGES && plan.nodes.len() <= MAX_NODES;
    let has_faults = !conclusion.faults.text().trim().is_empty();
    let (Some(trail), Some(failure)) = (&mut conclusion.trail, &conclusion.failure) else { return };
    if !is_small || !has_faults {
        return;
    }
    let delivered = trail.suspect.as_ref().and_then(|suspect| deliver(suspect, plan, executor));
    trail.experiment = delivered.or_else(|| {
        let replay = executor.run(Job::new(&without_faults(plan)?)).ok()?.conclusion;
        match &replay.failure {
            Some(other) => failure
                .is_shown_by(other)
                .then(|| "Without faults, the test fails in the same way.".into()),
            None => (replay.validity == Validity::Valid)
                .then(|| "Without faults, the same test passes.".into()),
        }
    });
    if conclusion.results.get("trail").is_some() {
        conclusion.results.insert("trail", trail.to_value());
    }
}

/// `None` unless delivering the message makes a difference.
fn deliver(suspect: &Suspect, plan: &CheckedPlan, executor: &Executor<'_>) -> Option<Text> {
    let mut job = Job::with_journal(plan, Journal::in_memory());
    job.world().exempt_from_faults(suspect.number);
    let replay = executor.run(job).ok()?.conclusion;
    let run = Recording::read(&mut records(replay.journal.as_ref()?), &Question::default());
    // Nodes that are not deterministic may have diverged before the message.
    let [message] = run.sent_in(suspect.sequence..suspect.sequence + 1) else { return None };
    if message.number != suspect.number
        || message.body != suspect.body
        || message.arrival().is_none()
    {
        return None;
    }
    let result = match &suspect.missing {
        Some((value, node)) => {
            let read = run
                .client_requests()
                .rfind(|read| read.dest == *node && read.kind() == Some("read"))?;
            run.returned(read).contains(value).then(|| text!("{} returns {value}", name(node)))?
        }
        None => (replay.validity == Validity::Valid).then(|| "the test passes".into())?,
    };
    Some(text!("In a replay that delivers the dropped `{}`, {}.", kind(message), result))
}

fn without_faults(plan: &CheckedPlan) -> Option<CheckedPlan> {
    let plan = plan.clone().into_plan();
    let settings = plan.settings.without(registry::is_of_fault);
    CheckedPlan::new(Plan { nemesis: Vec::new(), nemesis_script: None, settings, ..plan }).ok()
}
