//! The probe of a service: its test runs with lost requests, with overlap, and with a restart of
//! each role. Filibuster plans faults from such runs too (Meiklejohn et al., 2021).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::time::Duration;

use super::subject::Subject;
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::cases::{CaseResult, Fate};
use crate::plan::service::{Context, Point, PointKind, Survey, TestRule};
use crate::plan::{ClusterFile, FaultScript, KillStorage, Plan};
use crate::run::CheckedPlan;
use crate::run::requests::MAX_ENTRIES;
use crate::run::test_host::CaseRun;
use crate::search::points::{MAX_POINTS, Vocabulary, covers, points};
use crate::search::sweep::limits::Limits;
use crate::search::trial::{self, Action, DOWNTIME, Trial};
use crate::text::{count, grouped};
use crate::verdict::Conclusion;
use crate::workloads::test_program::completion::Requests;
use crate::workloads::test_program::execution;

/// Each case that runs alone costs the probe one run.
const MAX_SINGLES: usize = 64;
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
    let (duration, entries) = (duration(baseline), &facts.account.requests);
    let probe = Plan {
        seed: 0,
        time_limit: 2 * duration + DOWNTIME,
        nemesis_kill_storage: KillStorage::Kept,
        test_rules: expectations(baseline).chain([TestRule::Lenient, TestRule::Probe]).collect(),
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
    let losses =
        lost_requests(&probe, &points(&hosts, entries, cases(baseline), |it| it.name.clone()));
    let runs = run_all([losses].into_iter().chain(others), executor)?;

    let mut subject = Subject {
        test_rules: expectations(baseline)
            .chain(runs.iter().flat_map(honest_messages))
            .chain(has_failed(&runs[0]).then_some(TestRule::Fragile))
            .collect(),
        has_threads: runs.iter().any(|run| run.facts.account.thread_switches >= MIN_SWITCHES),
        ..Subject::default()
    };
    let Some((second, recoveries)) = runs[1..].split_first() else { return Ok(subject) };
    let is_clash = has_failed(second) && limits.swarm.clients && no_overlap.is_none();
    no_overlap = no_overlap.or(is_clash.then(|| fails_beside_itself(second)));
    let has_clash = is_clash && !may_clash(plan, baseline);
    // A test that has failed has not sent all its requests.
    let again = run_all(
        has_failed(second).then(|| Plan { seed: 1, ..probe.clone() }).into_iter(),
        executor,
    )?;
    let vocabulary =
        Vocabulary::new(entries, &again.first().unwrap_or(second).facts.account.requests);
    let mut all = points(&hosts, entries, cases(baseline), |entry| vocabulary.words(entry));
    for (&index, run) in victims.iter().zip(recoveries) {
        let (victim, account) = (&hosts[index], &run.facts.account);
        // The test may write only in its second half, so the age of a file says nothing.
        if let Some(mut used) = account.file_uses.get(index).cloned() {
            // A server may open its files for each request, and this test has sent no more.
            used.recovered.take_if(|files| files.is_empty() && has_failed(run));
            subject.add_restart(&victim.role, &used, Duration::MAX);
        }
        for point in points(&hosts, &account.requests, &[], |it| vocabulary.words(it)) {
            let is_known = all.iter().any(|known| covers(&hosts, known, &point));
            if !is_known && point.kind != PointKind::Sync {
                all.push(Point { after_kill_of: Some(victim.name.clone()), ..point });
            }
        }
    }
    let names =
        cases(baseline).iter().map(|it| &it.result.case).filter(|it| *it != CaseResult::CHECK);
    let mut survey = Survey {
        duration,
        points: all,
        no_overlap,
        has_clash,
        cases: distinct(names),
        ..Survey::default()
    };
    for (length, cap, noun) in [
        (entries.len(), MAX_ENTRIES, "requests and replies"),
        (survey.points.len(), MAX_POINTS, "points"),
    ] {
        survey.caps.extend(
            (length >= cap)
                .then(|| format!("only the first {} {noun} are known", grouped(cap as u64))),
        );
    }
    if limits.adds_faults() {
        if plan.test_options().selects_cases {
            single_out(&probe, &mut survey, &mut subject.test_rules, &vocabulary, executor)?;
        }
        subject.survey = Some(survey);
    }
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

/// Moves the points of each case that passes alone into a run of only that case.
fn single_out(
    probe: &Plan,
    survey: &mut Survey,
    rules: &mut BTreeSet<TestRule>,
    vocabulary: &Vocabulary<'_>,
    executor: &Executor<'_>,
) -> Result<(), ExecuteError> {
    let mut names = distinct(survey.points.iter().filter_map(|it| it.context.case.as_ref()));
    if names.len() > MAX_SINGLES {
        survey
            .caps
            .push(format!("only {MAX_SINGLES} cases run alone, and the others with the suite"));
        names.truncate(MAX_SINGLES);
    }
    let alone = |name: &String| {
        let mut plan = probe.clone();
        plan.test_rules.extend([TestRule::Only(name.clone()), TestRule::EndsEarly]);
        plan
    };
    let mut dependent = Vec::new();
    for (name, run) in names.iter().zip(run_all(names.iter().map(alone), executor)?) {
        if has_failed(&run) || cases(&run).iter().all(|it| it.result.case != *name) {
            dependent.push(name);
            continue;
        }
        rules.extend(expectations(&run));
        survey.singles.push(name.clone());
        let own = points(&probe.hosts(), &run.facts.account.requests, cases(&run), |it| {
            vocabulary.words(it)
        });
        let mut own: BTreeMap<_, _> =
            own.into_iter().map(|it| ((it.to_string(), it.context.case.clone()), it)).collect();
        for point in survey.points.iter_mut().filter(|it| it.context.case.as_ref() == Some(name)) {
            let Some(found) = own.remove(&(point.to_string(), Some(name.clone()))) else {
                continue;
            };
            let (alone, silences) = (Some(duration(&run)), found.context.silences);
            *point =
                Point { context: Context { alone, silences, ..point.context.clone() }, ..found };
        }
    }
    survey.caps.extend(dependent.first().map(|first| {
        let cases = count(dependent.len() as u64, "case");
        format!(
            "the command `case` does not pass for {cases}, such as {first}, so the whole suite \
             runs instead"
        )
    }));
    Ok(())
}

fn distinct<'a>(names: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    names.filter(|name| seen.insert(*name)).cloned().collect()
}

fn cases(run: &Conclusion) -> &[CaseRun] {
    &run.facts.account.test.cases
}

/// How long the first execution has taken.
fn duration(Conclusion { facts, .. }: &Conclusion) -> Duration {
    facts.executions.first().map_or(Duration::ZERO, |it| it.end.saturating_sub(facts.account.ready))
}

/// The errors that the cases get in a run without faults.
fn expectations(run: &Conclusion) -> impl Iterator<Item = TestRule> {
    cases(run).iter().flat_map(|case| &case.errors).map(|error| TestRule::Expects(*error))
}

/// The messages of the cases that got no answer after a failed request.
fn honest_messages(run: &Conclusion) -> impl Iterator<Item = TestRule> {
    let is_honest =
        |it: &&CaseRun| it.has_failed() && it.requests == Requests::LastFailed && !it.has_slept;
    cases(run).iter().filter(is_honest).map(CaseRun::honesty)
}

/// Whether the test may fail under overlap. Files before version 4 keep that permission, for tests
/// without cases.
pub(in crate::search::sweep) fn may_clash(plan: &Plan, run: &Conclusion) -> bool {
    let is_older = plan.cluster.iter().flat_map(ClusterFile::parse).all(|it| !it.is_isolated);
    is_older && !cases(run).iter().any(|case| case.result.is_named())
        || plan.test_options().accepts(&CaseResult::of_overlap(), Fate::Review)
}

fn has_failed(run: &Conclusion) -> bool {
    run.facts.executions.iter().any(|execution| !execution.is_ok)
}

pub(in crate::search::sweep) fn fails_beside_itself(run: &Conclusion) -> String {
    format!("the test fails concurrently with itself. {}", run.sentence)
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
