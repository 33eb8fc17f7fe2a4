//! The probe of a service: its test runs with lost requests, beside itself, and with a restart of
//! each role. Filibuster plans faults from such runs too (Meiklejohn et al., 2021).

use std::ops::ControlFlow;
use std::time::Duration;

use super::subject::Subject;
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::service::{Point, PointKind, Survey, TestRule};
use crate::plan::{FaultScript, KillStorage, Plan};
use crate::run::CheckedPlan;
use crate::search::points::{Vocabulary, covers, points};
use crate::search::sweep::limits::Limits;
use crate::search::trial::{self, Action, DOWNTIME, Trial};
use crate::verdict::Conclusion;
use crate::workloads::test_program::execution;

/// How long the requests after a restart are observed.
const RECOVERY: Duration = Duration::from_secs(5);
/// A server with a thread per request switches this often for a test with one request.
const MIN_SWITCHES: u64 = 3;

/// `baseline` is the test's valid run without faults.
pub(super) fn survey(
    plan: &Plan,
    baseline: &Conclusion,
    limits: &Limits,
    restarts: bool,
    executor: &Executor<'_>,
) -> Result<Subject, ExecuteError> {
    let (hosts, facts) = (plan.hosts(), &baseline.facts);
    let first = facts.executions.first();
    let duration = first.map_or(Duration::ZERO, |it| it.end.saturating_sub(facts.account.ready));
    let entries = &facts.account.requests;
    let probe = Plan {
        seed: 0,
        time_limit: 2 * duration + DOWNTIME,
        nemesis_kill_storage: KillStorage::Kept,
        test_rules: [TestRule::Lenient, TestRule::Probe].into(),
        ..trial::calm(plan)
    };
    let mut no_overlap = match (limits.swarm.clients, plan.concurrency) {
        _ if plan.test_options().runs_once => Some("the test has `repeat = false`".to_owned()),
        (false, 1) => Some("--concurrency is 1".to_owned()),
        _ => None,
    };
    let concurrency = if no_overlap.is_some() { 1 } else { 2 };
    let operations = Some((0..concurrency).map(execution).collect());
    let second = Plan { seed: 1, concurrency, operations, stalls_threads: true, ..probe.clone() };
    let mut victims = Vec::from_iter((0..hosts.len()).filter(|&it| hosts[it].accepts("kill")));
    victims.dedup_by_key(|index| &hosts[*index].role);
    let kills = victims.iter().map(|&index| Plan {
        nemesis_script: Some(FaultScript::new(trial::kill_midway(&hosts[index].name, duration))),
        time_limit: duration + DOWNTIME + RECOVERY,
        ..probe.clone()
    });
    let others = [second].into_iter().chain(kills).filter(|_| restarts);
    let losses = lost_requests(&probe, &points(&hosts, entries, duration, |it| it.shape.clone()));
    let runs = run_all([losses].into_iter().chain(others), executor)?;

    let mut subject = Subject {
        is_fragile: has_failed(&runs[0]),
        has_threads: runs.iter().any(|run| run.facts.account.thread_switches >= MIN_SWITCHES),
        ..Subject::default()
    };
    let Some((second, recoveries)) = runs[1..].split_first() else { return Ok(subject) };
    if has_failed(second) && limits.swarm.clients {
        no_overlap.get_or_insert_with(|| fails_beside_itself(second));
    }
    let vocabulary = Vocabulary::new(entries, &second.facts.account.requests);
    let mut all = points(&hosts, entries, duration, |entry| vocabulary.words(entry));
    for (&index, run) in victims.iter().zip(recoveries) {
        let (victim, account) = (&hosts[index], &run.facts.account);
        // The test may write only in its second half, so the age of a file says nothing.
        if let Some(mut used) = account.file_uses.get(index).cloned() {
            // A server may open its files for each request, and this test has sent no more.
            used.recovered.take_if(|files| files.is_empty() && has_failed(run));
            subject.add_restart(&victim.role, &used, Duration::MAX);
        }
        let vocabulary = Vocabulary::new(&account.requests, &account.requests);
        for point in points(&hosts, &account.requests, Duration::MAX, |it| vocabulary.words(it)) {
            let is_known = all.iter().any(|known| covers(&hosts, known, &point));
            if !is_known && point.kind != PointKind::Sync {
                all.push(Point { after_kill_of: Some(victim.name.clone()), ..point });
            }
        }
    }
    subject.survey = limits.adds_faults().then_some(Survey { duration, points: all, no_overlap });
    Ok(subject)
}

fn run_all(
    plans: impl Iterator<Item = Plan>,
    executor: &Executor<'_>,
) -> Result<Vec<Conclusion>, ExecuteError> {
    let mut runs = Vec::new();
    let run = |plan, executor: &Executor<'_>| {
        Ok(executor.run(Job::new(&CheckedPlan::new(plan)?))?.conclusion)
    };
    executor.for_each(plans, run, |conclusion| {
        runs.push(conclusion);
        ControlFlow::Continue(())
    })?;
    Ok(runs)
}

fn has_failed(run: &Conclusion) -> bool {
    run.facts.executions.iter().any(|execution| !execution.is_ok)
}

pub(in crate::search::sweep) fn fails_beside_itself(run: &Conclusion) -> String {
    format!("the test fails beside itself, which may be a bug. {}", run.sentence)
}

/// A run that loses the last request of each kind that the test sends, which can't harm a test that
/// retries.
fn lost_requests(probe: &Plan, points: &[Point]) -> Plan {
    let own =
        points.iter().filter(|it| it.kind != PointKind::Sync && !probe.nodes.contains(&it.src));
    let lose = |point: &Point| {
        let trial = Trial::new(Action::LoseRequest, Some(point), Duration::ZERO);
        Trial { occurrence: point.occurrences.len() - 1, ..trial }.script(probe)
    };
    Plan {
        nemesis_script: Some(FaultScript::new(own.map(lose).collect::<String>())),
        ..probe.clone()
    }
}
