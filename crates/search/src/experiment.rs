//! Tests a cause instead of guessing it: under virtual time, a run can be replayed with one change.

use std::time::Duration;

use glomers_check::{Text, Validity};
use glomers_diagnosis::trail::Trail;
use glomers_plan::Plan;
use glomers_run::CheckedPlan;
use glomers_text::joined;
use glomers_verdict::Conclusion;
use glomers_world::Journal;

use crate::executor::{Executor, Finished, Job};
use crate::judge::without_faults;

/// A larger run takes too long to replay. Unlike a duration, these limits don't depend on the
/// machine, so one seed always has one report.
const MAX_MESSAGES: u64 = 10_000;
const MAX_NODES: usize = 10;
/// This much TCP traffic counts as one message.
const BYTES_PER_MESSAGE: u64 = 100;

/// Replays a small failed run with faults, and adds the result to its trail and its results; see
/// [`Trail::experiment`].
///
/// If the cause is a dropped message, the replay delivers it. If that does not help, or there is no
/// such message, a second replay omits all faults. A run of any size also gets a replay for each
/// [varied](Plan::varied) value. The run must have used virtual time, and the executor must host
/// the same nodes. A replay that is canceled or can't start adds nothing.
pub fn run_experiment(conclusion: &mut Conclusion, plan: &CheckedPlan, executor: &Executor<'_>) {
    let mut run = |plan: &CheckedPlan| Some(executor.run(Job::new(plan)).ok()?.conclusion);
    run_experiment_with(conclusion, plan, executor, &mut run);
}

/// Like [`run_experiment`], for a caller that records the run without faults. The report on a test
/// program compares with that run, so its size does not matter.
pub fn run_experiment_with(
    conclusion: &mut Conclusion,
    plan: &CheckedPlan,
    executor: &Executor<'_>,
    run_without_faults: &mut dyn FnMut(&CheckedPlan) -> Option<Conclusion>,
) {
    test_faults(conclusion, plan, executor, run_without_faults);
    test_values(conclusion, plan, executor);
    if let Some(trail) = &conclusion.trail
        && conclusion.results.get("trail").is_some()
    {
        conclusion.results.insert("trail", trail.to_value());
    }
}

fn test_faults(
    conclusion: &mut Conclusion,
    plan: &CheckedPlan,
    executor: &Executor<'_>,
    run_without_faults: &mut dyn FnMut(&CheckedPlan) -> Option<Conclusion>,
) {
    let is_small = message_count(conclusion) <= MAX_MESSAGES && plan.nodes.len() <= MAX_NODES;
    let has_faults = !conclusion.faults.is_empty();
    let Some(trail) = &mut conclusion.trail else { return };
    if !(is_small || plan.has_test()) || !has_faults {
        return;
    }
    let mut calm = without_faults(plan);
    // The time limit of episodes is far beyond their end, and some have idle minutes.
    if !plan.episodes.is_empty() {
        let account = &conclusion.facts.account;
        let busy = Duration::try_from_secs_f64(conclusion.counts.invoked as f64 / plan.rate_hz);
        let length = account.ended.saturating_sub(account.ready).min(busy.unwrap_or(Duration::MAX));
        (calm.time_limit, calm.liveness) = (length, Duration::ZERO);
    }
    let delivered = deliver(trail, plan, executor);
    trail.details.experiment = delivered.or_else(|| {
        let replay = run_without_faults(&CheckedPlan::new(calm).ok()?)?;
        match &replay.failure {
            Some(other) => (conclusion.failure.as_ref()?.is_shown_by(other))
                .then(|| "Without faults, the test fails in the same way.".into()),
            None => (replay.validity == Validity::Valid)
                .then(|| "Without faults, the same test passes.".into()),
        }
    });
}

/// Replays a failed run once for each varied value that is not its default, with the default.
fn test_values(conclusion: &mut Conclusion, plan: &CheckedPlan, executor: &Executor<'_>) {
    let (Some(trail), Some(failure)) = (&mut conclusion.trail, &conclusion.failure) else { return };
    let values = plan.non_default_values();
    if values.is_empty() {
        return;
    }

    let mut needed = Vec::new();
    let mut unneeded = Vec::new();
    for value in &values {
        let mut control = Plan::clone(plan);
        control.varied.remove(&value.name);
        // A rollback would bring the value back.
        control.episodes.list.retain(|it| it.change.iter().all(|(_, new)| new.name != value.name));
        // A script may need the value for its deploys.
        let Ok(control) = CheckedPlan::new(control) else { continue };
        let Ok(Finished { conclusion: replay, .. }) = executor.run(Job::new(&control)) else {
            continue;
        };
        if replay.validity == Validity::Valid {
            needed.push(value);
        } else if replay.failure.is_some_and(|other| failure.is_shown_by(&other)) {
            unneeded.push(value);
        }
    }

    let mut sentences = Vec::new();
    if needed.len() + unneeded.len() < values.len() {
        sentences.push(format!("The hosts started with {}.", joined(&values, " and ")));
    }
    for (values, result) in [(needed, "passes"), (unneeded, "fails in the same way")] {
        if !values.is_empty() {
            let values = joined(values, " or ");
            sentences.push(format!("With the default instead of {values}, the test {result}."));
        }
    }
    trail.details.varied = Some(sentences.join(" ").into());
}

/// The traffic of a run, including that of its sockets.
fn message_count(conclusion: &Conclusion) -> u64 {
    let total =
        |protocol, key| u64::try_from(conclusion.results.get(protocol)?.get(key)?.as_int()?).ok();
    conclusion.statistics.all.msg_count
        + total("udp", "send-count").unwrap_or(0)
        + total("tcp", "byte-count").unwrap_or(0) / BYTES_PER_MESSAGE
}

/// `None` unless delivering the dropped message makes a difference.
fn deliver(trail: &Trail, plan: &CheckedPlan, executor: &Executor<'_>) -> Option<Text> {
    let message = trail.dropped_message()?;
    let mut job = Job::with_journal(plan, Journal::in_memory());
    job.world().exempt_from_faults(message);
    let replay = executor.run(job).ok()?.conclusion;
    trail.describe_delivery(replay.journal.as_ref()?, replay.validity)
}
