//! Runs each case of a suite alone, with the command `case`. Its requests are then known to be its
//! own, and a fault needs no other case to run.

use std::collections::BTreeSet;
use std::time::Duration;

use super::profile::{cases, distinct, duration, expectations, has_failed};
use crate::executor::{ExecuteError, Executor};
use crate::plan::Plan;
use crate::plan::service::{Context, Point, Survey, TestRule};
use crate::search::judge::Run;
use crate::search::points::{Vocabulary, points};
use crate::text::count;
use crate::verdict::Conclusion;

/// Each case that runs alone costs the probe one run.
const MAX_SINGLES: usize = 64;

/// Moves the points of each case that passes alone into a run of only that case.
pub(super) fn single_out(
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
        names.iter().zip(Run::execute_all(names.iter().map(alone), executor)?)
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
    let Context { case, after, within, .. } = &found.context;
    let is_place = |point: &&mut Point| {
        let Point { kind, src, dest, words, after_kill_of, context, .. } = &**point;
        (context.case == *case || is_shared && context.case.is_none())
            && (context.alone.is_none() && after_kill_of.is_none())
            && (*kind, src, dest, words) == (found.kind, &found.src, &found.dest, &found.words)
            && context.after == *after
            && (context.within == *within || context.within.is_none() || !point.causes_sync)
    };
    if let Some(point) = of_suite.iter_mut().find(is_place) {
        let Context { repetition, is_routine, .. } = point.context;
        let context = Context { alone: Some(alone), repetition, is_routine, ..found.context };
        *point = Point { context, ..found };
    }
}
