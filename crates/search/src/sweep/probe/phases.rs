//! Observes each phase of a cluster once, and finds its points.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_plan::episodes::{Episode, Episodes, EventKind, Outcome, Phase, Point};
use glomers_plan::{Load, Plan, numbered_nodes};
use glomers_run::CheckedPlan;
use glomers_run::nemeses::ADVERSARY;
use glomers_world::Latency;

use super::failed::FailedProbe;
use super::roles::Role;
use super::subject::{PhasePoints, Subject};
use crate::executor::{ExecuteError, Executor};
use crate::judge::Run;
use crate::sweep::limits::Limits;

const NODES: usize = 3;
const CLIENTS_PER_NODE: usize = 5;
const RATE_HZ: f64 = 15.0;
/// Without latency, many steps of a phase would have the same time.
const LATENCY_MS: f64 = 2.0;
/// The range of the length of the text that identifies a line of a log.
const PHRASE_CHARS: (usize, usize) = (6, 60);
/// How many lines and sends of one phase are points.
const MAX_POINTS: usize = 40;

/// The points of all phases. `plan` has no faults.
pub(super) fn survey(
    plan: Plan,
    limits: &Limits,
    subject: &mut Subject,
    executor: &Executor<'_>,
) -> Result<Vec<PhasePoints>, ExecuteError> {
    let list = Role::all(&plan, subject).iter().flat_map(Role::phases).collect();
    let episodes = Episodes::new(list, plan.recovery);
    if episodes.is_empty() {
        return Ok(Vec::new());
    }
    let run = Run::execute(CheckedPlan::new(plan_of(episodes, plan, limits))?, executor)?;
    let outcomes = &run.conclusion.facts.account.episodes;
    subject
        .failed_runs
        .extend(FailedProbe::of_violation(&run, "each kind of recovery, stop and command"));
    let (mut routine, mut earlier, mut all) = (Known::default(), Known::default(), Vec::new());
    for (index, Episode { role, phase, .. }) in run.plan.episodes.list.iter().enumerate() {
        let events = outcomes.get(index).map_or(&[][..], |outcome| &outcome.events);
        let mut points = match phase {
            Phase::Routine => {
                (routine, earlier) = Default::default();
                routine.add(events)
            }
            Phase::RejoinAfter(_) => earlier.new_points(events, |_| false),
            Phase::Idle => {
                earlier.new_points(events, |it| EventKind::of(Some(it)) == EventKind::Change)
            }
            _ => routine.clone().add(events),
        };
        earlier.add(events);
        let others = |point: &Point| !matches!(point, Point::Call(..));
        let mut count = 0;
        points.retain(|point| {
            count += usize::from(others(point));
            !others(point) || count <= MAX_POINTS
        });
        let is_whole =
            count <= MAX_POINTS && outcomes.get(index).is_some_and(Outcome::has_all_events);
        all.push(PhasePoints { role: role.clone(), phase: phase.clone(), points, is_whole });
    }
    Ok(all)
}

/// A run of these episodes on a small cluster, with a fixed load.
pub(super) fn plan_of(episodes: Episodes, mut plan: Plan, limits: &Limits) -> Plan {
    let nodes = if episodes.need_one_node() { 1 } else { NODES };
    if limits.swarm.nodes && plan.min_node_count() <= nodes && nodes < plan.nodes.len() {
        plan.nodes = numbered_nodes(nodes);
    }
    if limits.swarm.clients {
        plan.concurrency = CLIENTS_PER_NODE * plan.endpoints().len();
    }
    Plan {
        rate_hz: RATE_HZ,
        latency: if plan.latency.is_none() {
            Latency::constant_ms(LATENCY_MS)
        } else {
            plan.latency
        },
        time_limit: episodes.time_limit(),
        recovery: Duration::ZERO,
        nemesis: vec![ADVERSARY.to_owned()],
        episodes,
        load: Load { is_aimed: true, ..Load::default() },
        fail_fast: false,
        seed: 0,
        ..plan
    }
}

/// The events that have been seen, with each phrase of a log by itself.
#[derive(Clone, Default)]
struct Known(BTreeSet<Point>);

impl Known {
    /// The points of a phase that mostly repeats earlier ones: those that are new, or kept anyway.
    fn new_points(&self, events: &[(Duration, Point)], is_kept: fn(&Point) -> bool) -> Vec<Point> {
        let mut points = self.clone().add(events);
        points.retain(|point| is_kept(point) || !self.0.contains(point));
        points
    }

    /// Adds the events of a phase, and returns its points: the calls, the first sends and the
    /// new lines. A fault can only follow all sends or lines of an instant, so one stands for all.
    fn add(&mut self, events: &[(Duration, Point)]) -> Vec<Point> {
        let (mut points, mut taken) = (Vec::new(), BTreeSet::new());
        for (at, event) in events {
            let new = match event {
                Point::Log(line) => {
                    let new = phrases(line).filter(|it| self.0.insert(Point::Log(it.clone())));
                    new.max_by_key(String::len).map(Point::Log)
                }
                _ => {
                    self.0.insert(event.clone());
                    (!points.contains(event)).then(|| event.clone())
                }
            };
            let is_call = matches!(event, Point::Call(..));
            points
                .extend(new.filter(|_| is_call || taken.insert((at, EventKind::of(Some(event))))));
        }
        points
    }
}

/// The constant parts of a line: the runs of words without digits.
fn phrases(line: &str) -> impl Iterator<Item = String> {
    let parts = line.split(|it: char| !it.is_alphanumeric() && !" _-".contains(it));
    parts.flat_map(|part| {
        let words = Vec::from_iter(part.split(' '));
        let runs = words.split(|word| word.contains(|it: char| it.is_ascii_digit()));
        let phrases = runs.map(|words| {
            String::from_iter(words.join(" ").trim_matches([' ', '-']).chars().take(PHRASE_CHARS.1))
        });
        Vec::from_iter(phrases.filter(|phrase| phrase.len() >= PHRASE_CHARS.0))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_is_a_call_or_the_first_new_event_of_an_instant() {
        let log = |text: &str| Point::Log(text.to_owned());
        let (sync, append) = (Point::Call("fsync(wal)".into(), 0), Point::Message("append".into()));
        let timed = |events: &[(u64, Point)]| {
            Vec::from_iter(events.iter().map(|it| (Duration::from_millis(it.0), it.1.clone())))
        };
        let mut known = Known::default();
        known.add(&timed(&[(0, log("applied entry 7")), (1, sync.clone()), (2, append)]));
        let points = known.add(&timed(&[
            (3, log("applied entry 8")),
            (4, log(r#"{"ts":"10:04","msg":"4f3a became follower of db-2"}"#)),
            (4, log("opened the journal")),
            (4, sync.clone()),
            (5, log("91bc became follower of db-3")),
            (6, Point::Message("vote".into())),
        ]));
        assert_eq!(points, [log("became follower of"), sync, Point::Message("vote".into())]);
    }
}
