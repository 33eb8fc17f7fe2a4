//! The probe of a service: its test runs with lost requests, with overlap, and with a restart of
//! each role. Filibuster plans faults from such runs too (Meiklejohn et al., 2021).

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::Duration;

use super::failed::FailedProbe;
use super::profile::{
    TestProfile, cases, distinct, duration, expectations, has_failed, lost_requests,
};
use super::subject::Subject;
use crate::executor::{ExecuteError, Executor};
use crate::plan::service::{Context, Point, PointKind, Survey, TestRule};
use crate::plan::{FaultScript, Plan};
use crate::run::CheckedPlan;
use crate::run::requests::{Entry, MAX_ENTRIES};
use crate::search::judge::{Run, may_clash};
use crate::search::points::{MAX_POINTS, Vocabulary, covers, points};
use crate::search::sweep::limits::Limits;
use crate::search::trial::{self, DOWNTIME};
use crate::text::{count, grouped};
use crate::verdict::Conclusion;
use crate::workloads::test_program::execution;

/// The seed of the run with overlap. The other runs have seed 0.
pub(in crate::search::sweep) const SECOND_SEED: u64 = 1;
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
    let (hosts, entries) = (plan.hosts(), &baseline.facts.account.requests);
    let mut profile = TestProfile::of(baseline);
    let (probe, duration) = (profile.probe(plan), profile.duration);
    let mut no_overlap = match (limits.swarm.clients, plan.concurrency) {
        _ if plan.test_options().runs_once => Some("the test has `repeat = false`".to_owned()),
        (false, 1) => Some("--concurrency is 1".to_owned()),
        _ => None,
    };
    let concurrency = if no_overlap.is_some() { 1 } else { 2 };
    let operations = Some((0..concurrency).map(execution).collect());
    let second =
        Plan { seed: SECOND_SEED, concurrency, operations, stalls_threads: true, ..probe.clone() };
    let mut victims = Vec::from_iter((0..hosts.len()).filter(|&it| hosts[it].accepts("kill")));
    victims.dedup_by_key(|index| &hosts[*index].role);
    let kills = victims.iter().map(|&index| Plan {
        nemesis_script: Some(FaultScript::new(trial::kill_midway(&hosts[index].name, duration))),
        time_limit: duration + DOWNTIME + RECOVERY,
        ..probe.clone()
    });
    let others = [second].into_iter().chain(kills).filter(|_| restarts);
    let runs = run_all([lost_requests(&probe, baseline)].into_iter().chain(others), executor)?;

    profile.add_losses(&runs[0].conclusion);
    runs[1..].iter().for_each(|run| profile.add_faults(&run.conclusion));
    let switches = runs.iter().map(|run| run.conclusion.facts.account.thread_switches).max();
    let mut subject = Subject {
        test_rules: profile.rules,
        has_threads: switches >= Some(MIN_SWITCHES),
        ..Subject::default()
    };
    let [losses, second, recoveries @ ..] = &runs[..] else { return Ok(subject) };
    let is_clash = has_failed(&second.conclusion) && limits.swarm.clients && no_overlap.is_none();
    no_overlap = no_overlap.or(is_clash.then(|| fails_beside_itself(&second.conclusion.sentence)));
    let has_clash = is_clash && !may_clash(plan, baseline);
    // A test that has failed has not sent all its requests.
    let again = has_failed(&second.conclusion).then(|| Plan { seed: SECOND_SEED, ..probe.clone() });
    let again = run_all(again.into_iter(), executor)?.pop();
    let other_seed = again.as_ref().unwrap_or(second);
    let may_reset = |it: &Entry| {
        hosts.iter().any(|host| [&it.src, &it.dest].contains(&&host.name) && host.accepts("reset"))
    };
    let may_lose = limits.adds_faults()
        && entries.iter().filter(|it| !plan.nodes.contains(&it.src)).all(may_reset);
    subject.failed_runs.extend(FailedProbe::of(losses, "lost requests").filter(|_| may_lose));
    subject.failed_runs.extend(FailedProbe::of(other_seed, "another seed"));
    // The strategy `overlap` reports a clash of the test, but a server may have failed too.
    subject
        .failed_runs
        .extend(FailedProbe::of(second, "overlap").filter(|it| it.is_invalid && is_clash));

    let vocabulary = Vocabulary::new(entries, &other_seed.conclusion.facts.account.requests);
    let mut all = points(&hosts, entries, cases(baseline), |entry| vocabulary.words(entry));
    for (&index, run) in victims.iter().zip(recoveries) {
        let (victim, account) = (&hosts[index], &run.conclusion.facts.account);
        let failed = FailedProbe::of(run, &format!("a kill of {}", victim.name));
        subject
            .failed_runs
            .extend(failed.filter(|_| limits.adds_faults() || plan.has_fault("kill")));
        // The test may write only in its second half, so the age of a file says nothing.
        if let Some(mut used) = account.file_uses.get(index).cloned() {
            // A server may open its files for each request, and this test has sent no more.
            used.recovered.take_if(|files| files.is_empty() && has_failed(&run.conclusion));
            subject.add_restart(&victim.role, &used, Duration::MAX);
        }
        for point in points(&hosts, &account.requests, &[], |it| vocabulary.words(it)) {
            let is_known = all.iter().any(|known| covers(&hosts, known, &point));
            if !is_known && point.kind != PointKind::Sync {
                all.push(Point { after_kill_of: Some(victim.name.clone()), ..point });
            }
        }
    }
    let mut survey = Survey {
        duration,
        points: all,
        no_overlap,
        has_clash,
        cases: profile.cases,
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
            single_out(
                &probe,
                baseline,
                &mut survey,
                &mut subject.test_rules,
                &vocabulary,
                executor,
            )?;
        }
        subject.survey = Some(survey);
    }
    Ok(subject)
}

fn run_all(
    plans: impl Iterator<Item = Plan>,
    executor: &Executor<'_>,
) -> Result<Vec<Run<()>>, ExecuteError> {
    let mut runs = Vec::new();
    let execute = |plan, executor: &Executor<'_>| Run::execute(CheckedPlan::new(plan)?, executor);
    executor.for_each(plans, execute, |run| {
        runs.push(run);
        ControlFlow::Continue(())
    })?;
    Ok(runs)
}

/// Moves the points of each case that passes alone into a run of only that case.
fn single_out(
    probe: &Plan,
    baseline: &Conclusion,
    survey: &mut Survey,
    rules: &mut BTreeSet<TestRule>,
    vocabulary: &Vocabulary<'_>,
    executor: &Executor<'_>,
) -> Result<(), ExecuteError> {
    let test = &baseline.facts.account.test;
    let shared =
        test.cases.iter().filter(|it| it.is_shared && !test.writes_in(&it.period).is_empty());
    let shared = distinct(shared.map(|case| &case.name));
    let with_points = survey.points.iter().filter_map(|point| point.context.case.as_ref());
    let mut names = distinct(with_points.chain(&shared));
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
    let (mut dependent, mut inexact) = (Vec::new(), Vec::new());
    for (name, Run { conclusion: run, .. }) in
        names.iter().zip(run_all(names.iter().map(alone), executor)?)
    {
        if has_failed(&run) || cases(&run).iter().all(|case| case.name != *name) {
            dependent.push(name);
            continue;
        }
        inexact.extend(cases(&run).iter().any(|case| case.name != *name).then_some(name));
        rules.extend(expectations(&run));
        let entries = &run.facts.account.requests;
        let mut own = points(&probe.hosts(), entries, cases(&run), |it| vocabulary.words(it));
        own.retain(|point| point.context.case.as_ref() == Some(name));
        survey.singles.extend((!own.is_empty()).then(|| name.clone()));
        for point in own {
            move_point(&mut survey.points, point, duration(&run), shared.contains(name));
        }
    }
    for (names, problem, consequence) in [
        (dependent, "does not pass for", ", so the whole suite runs instead"),
        (inexact, "also runs other cases for", ""),
    ] {
        let cases = count(names.len() as u64, "case");
        let describe =
            |first| format!("the command `case` {problem} {cases}, such as {first}{consequence}");
        survey.caps.extend(names.first().map(describe));
    }
    Ok(())
}

/// Puts a point of a case that has run alone, for this long, in the place of the suite's point. If
/// the case `is_shared` in the suite, that point has no case yet.
fn move_point(of_suite: &mut [Point], found: Point, alone: Duration, is_shared: bool) {
    let (name, Context { case, silences, .. }) = (found.to_string(), found.context.clone());
    let is_place = |point: &&mut Point| {
        let Context { case: owner, alone, .. } = &point.context;
        (*owner == case || is_shared && owner.is_none())
            && alone.is_none()
            && point.to_string() == name
    };
    if let Some(point) = of_suite.iter_mut().find(is_place) {
        let context = Context { case, alone: Some(alone), silences, ..point.context.clone() };
        *point = Point { context, ..found };
    }
}

/// Why executions don't overlap, given the verdict on a run in which they did.
pub(in crate::search::sweep) fn fails_beside_itself(sentence: &str) -> String {
    format!("the test fails concurrently with itself. {sentence}")
}
