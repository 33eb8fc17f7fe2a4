//! The runs before the first seed. Their seeds are fixed, so every shard learns the same.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::time::Duration;

use glomers_protocol::NodeId;

use super::trial::{self, Action, DOWNTIME, Trial};
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::service::{Point, PointKind, Survey, TestRule};
use crate::plan::{FaultScript, Plan, PlannedHost};
use crate::run::CheckedPlan;
use crate::run::requests::Entry;
use crate::verdict::Conclusion;
use crate::workloads::test_program::execution;

const MAX_POINTS: usize = 500;
const MAX_OCCURRENCES: usize = 16;
/// A word with more variants than this, after the same words, is an identifier.
const MAX_VARIANTS: usize = 12;
/// How long the requests after a restart are observed.
const RECOVERY: Duration = Duration::from_secs(5);

/// What the options of a sweep leave to its planner.
#[derive(Debug, Clone, Copy)]
pub struct OpenChoices {
    /// Whether it may plan any fault.
    pub faults: bool,
    /// Whether it may run the test beside itself.
    pub overlap: bool,
    /// Whether its kills may lose unsynced data.
    pub power: bool,
}

/// Prepares the plan of a test for a sweep. `baseline` is its valid run without faults.
///
/// # Errors
/// As [`Executor::for_each`].
pub fn survey(
    mut plan: Plan,
    baseline: &Conclusion,
    open: OpenChoices,
    executor: &Executor<'_>,
) -> Result<Plan, ExecuteError> {
    plan.test_rules.insert(TestRule::Lenient);
    let (hosts, facts) = (plan.hosts(), &baseline.facts);
    let duration = facts
        .executions
        .first()
        .map_or(Duration::ZERO, |it| it.end.saturating_sub(facts.account.ready));
    let entries = &facts.account.requests;
    let mut probe = Plan { seed: 0, time_limit: 2 * duration + DOWNTIME, ..trial::calm(&plan) };
    probe.test_rules.insert(TestRule::Probe);

    let mut no_overlap = match (open.overlap, plan.test_options().runs_once) {
        (false, _) => Some("--concurrency is set".to_owned()),
        (_, true) => Some("the test has `repeat = false`".to_owned()),
        _ => None,
    };
    let concurrency = if no_overlap.is_some() { 1 } else { 2 };
    let operations = Some((0..concurrency).map(execution).collect());
    let second = Plan { seed: 1, concurrency, operations, ..probe.clone() };
    let roles = hosts.chunk_by(|one, other| one.role == other.role).map(|role| &role[0]);
    let victims: Vec<&NodeId> = roles.filter(|it| it.accepts("kill")).map(|it| &it.name).collect();
    let kills = victims.iter().map(|host| Plan {
        nemesis_script: Some(FaultScript::new(trial::kill_midway(host, duration))),
        time_limit: duration + DOWNTIME + RECOVERY,
        ..probe.clone()
    });
    let others = [second].into_iter().chain(kills).filter(|_| open.faults);
    let losses = lost_requests(&probe, &points(&hosts, entries, duration, |it| it.shape.clone()));
    let runs = run_all([losses].into_iter().chain(others), executor)?;

    plan.test_rules.extend(has_failed(&runs[0]).then_some(TestRule::Fragile));
    let Some((second, recoveries)) = runs[1..].split_first() else { return Ok(plan) };
    if has_failed(second) {
        no_overlap.get_or_insert_with(|| fails_beside_itself(second));
    }
    let vocabulary = Vocabulary::new(entries, &second.facts.account.requests);
    let mut all = points(&hosts, entries, duration, |entry| vocabulary.words(entry));
    for (victim, run) in victims.into_iter().zip(recoveries) {
        let entries = &run.facts.account.requests;
        let vocabulary = Vocabulary::new(entries, entries);
        for point in points(&hosts, entries, Duration::MAX, |entry| vocabulary.words(entry)) {
            let is_known = all.iter().any(|known| covers(&hosts, known, &point));
            if !is_known && point.kind != PointKind::Sync {
                all.push(Point { after_kill_of: Some(victim.clone()), ..point });
            }
        }
    }
    let survey = Survey { duration, points: all, no_overlap, may_cut_power: open.power };
    Ok(Plan { survey: Some(survey), ..plan })
}

fn run_all(
    plans: impl Iterator<Item = Plan>,
    executor: &Executor<'_>,
) -> Result<Vec<Conclusion>, ExecuteError> {
    let mut runs = Vec::new();
    executor.for_each(plans, run, |conclusion| {
        runs.push(conclusion);
        ControlFlow::Continue(())
    })?;
    Ok(runs)
}

pub(super) fn run(plan: Plan, executor: &Executor<'_>) -> Result<Conclusion, ExecuteError> {
    Ok(executor.run(Job::new(&CheckedPlan::new(plan)?))?.conclusion)
}

fn has_failed(run: &Conclusion) -> bool {
    run.facts.executions.iter().any(|execution| !execution.is_ok)
}

pub(super) fn fails_beside_itself(run: &Conclusion) -> String {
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

/// Tells the fixed words of requests from their identifiers.
struct Vocabulary<'a> {
    /// The words that follow each beginning of a shape.
    variants: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// The beginnings that also occur with another seed.
    stable: BTreeSet<&'a str>,
}

impl<'a> Vocabulary<'a> {
    fn new(entries: &'a [Entry], with_other_seed: &'a [Entry]) -> Self {
        let mut variants: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for entry in entries {
            for (shorter, longer) in beginnings(entry).zip(beginnings(entry).skip(1)) {
                variants.entry(shorter).or_default().insert(longer);
            }
        }
        Self { variants, stable: with_other_seed.iter().flat_map(beginnings).collect() }
    }

    fn words(&self, entry: &Entry) -> String {
        let mut pairs = beginnings(entry).zip(beginnings(entry).skip(1));
        let last = pairs.find(|(shorter, longer)| {
            let is_random = self.stable.contains(shorter) && !self.stable.contains(longer);
            is_random || self.variants.get(shorter).is_some_and(|it| it.len() > MAX_VARIANTS)
        });
        last.map_or(&*entry.shape, |(shorter, _)| shorter).to_owned()
    }
}

fn beginnings(Entry { shape, .. }: &Entry) -> impl Iterator<Item = &str> {
    shape.match_indices(' ').map(|(end, _)| &shape[..end]).chain([shape.as_str()])
}

/// The distinct requests and syncs between roles. Each has its occurrences before `end`, or else
/// its first one.
pub(crate) fn points(
    hosts: &[PlannedHost],
    entries: &[Entry],
    end: Duration,
    words_of: impl Fn(&Entry) -> String,
) -> Vec<Point> {
    let mut known = BTreeSet::new();
    let firsts =
        entries.iter().filter(|entry| !entry.is_reply).map(|entry| (entry, words_of(entry)));
    let firsts = firsts.filter(|(entry, words)| {
        known.insert((entry.kind, role(hosts, &entry.src), role(hosts, &entry.dest), words.clone()))
    });
    let point = |(first, words): (&Entry, String)| {
        let Entry { kind, src, dest, .. } = first.clone();
        let is_same = |it: &Entry| (&it.src, &it.dest) == (&src, &dest) && it.has_words(&words);
        // A trigger counts all syncs of a host.
        let counted =
            entries.iter().filter(|it| it.kind == kind && !it.is_reply && it.dest == dest);
        let counted = counted.filter(|it| kind == PointKind::Sync || is_same(it));
        let all =
            (1..).zip(counted).filter(|(_, it)| is_same(it)).map(|(count, it)| (count, it.at));
        let early: Vec<_> = all.take_while(|(_, at)| *at < end || *at <= first.at).collect();
        let has = |is_wanted: fn(&Entry) -> bool| {
            kind != PointKind::Sync && entries.iter().any(|it| is_wanted(it) && is_same(it))
        };
        Point {
            occurrences: early
                .iter()
                .copied()
                .step_by(early.len().div_ceil(MAX_OCCURRENCES))
                .collect(),
            is_answered: has(|it| it.is_reply),
            causes_sync: has(|it| it.kind == PointKind::Sync),
            after_kill_of: None,
            kind,
            src,
            dest,
            words,
        }
    };
    firsts.take(MAX_POINTS).map(point).collect()
}

/// Whether `other` is between the same roles, and begins with the same words.
pub(super) fn covers(hosts: &[PlannedHost], point: &Point, other: &Point) -> bool {
    let key = |it: &Point| (it.kind, role(hosts, &it.src), role(hosts, &it.dest));
    key(point) == key(other)
        && format!("{} ", other.words).starts_with(&format!("{} ", point.words))
}

pub(super) fn role<'a>(hosts: &'a [PlannedHost], name: &NodeId) -> &'a str {
    hosts.iter().find(|host| host.name == *name).map_or("", |host| &host.role)
}
