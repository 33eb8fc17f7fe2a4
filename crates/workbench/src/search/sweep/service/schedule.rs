//! The trials of a sweep, with the likeliest and cheapest first, and the seed that runs each.

use std::time::Duration;

use glomers_check::internal::CompactSort;
use glomers_node::Random;
use glomers_protocol::NodeId;

use super::trial::{self, Action, Outage, Trial};
use crate::plan::service::{Point, PointKind, Survey, TestRule};
use crate::plan::{Plan, PlannedHost};

/// One seed in this many has random faults.
const PERIOD: u64 = 4;
/// The most seeds that a sweep runs by default.
const MAX_DEFAULT_SEEDS: u64 = 200;

/// Retry budgets are invisible without faults. These outlast timeouts of 5 s, a minute, and most
/// others.
const SHORT: Duration = Duration::from_secs(8);
const MEDIUM: Duration = Duration::from_secs(70);
const LONG: Duration = Duration::from_secs(600);
/// Each role gets the outages of one group before any gets the next.
const OUTAGES: [&[(Outage, Duration)]; 3] = [
    &[(Outage::Kill, SHORT), (Outage::Flap, Duration::from_secs(48)), (Outage::Pause, SHORT)],
    &[
        (Outage::Kill, MEDIUM),
        (Outage::Pause, MEDIUM),
        (Outage::Isolate, MEDIUM),
        (Outage::Vanish, MEDIUM),
    ],
    &[(Outage::Kill, LONG), (Outage::Pause, LONG), (Outage::Isolate, LONG)],
];
/// The numbers of concurrent executions.
const OVERLAPS: [usize; 3] = [2, 3, 4];
/// What happens to the host of an operator command. Kills have the most moments to choose from.
const IN_COMMANDS: [Outage; 6] =
    [Outage::Kill, Outage::Vanish, Outage::Isolate, Outage::Pause, Outage::Kill, Outage::Vanish];
/// The trials at points outnumber the others by this much, until those run out.
const POINTS_PER_OTHER: usize = 2;

/// The number of seeds that a sweep of this plan runs instead of `usual`, to cover its trials.
pub fn default_seeds(plan: &Plan, usual: u64) -> u64 {
    let needed = plan.survey.as_ref().map_or(0, |survey| seeds_for(trials(plan, survey).len()));
    needed.min(MAX_DEFAULT_SEEDS).max(usual)
}

pub(super) fn seeds_for(trials: usize) -> u64 {
    (trials as u64 * PERIOD).div_ceil(PERIOD - 1)
}

/// The trial of a seed and its index, unless the seed is a random one. Further rounds aim at other
/// occurrences.
pub(super) fn of_seed(trials: &[Trial], survey: &Survey, seed: u64) -> Option<(usize, Trial)> {
    let position = seed - seed / PERIOD - u64::from(seed % PERIOD > 1);
    let index = position.checked_rem(trials.len() as u64).filter(|_| seed % PERIOD != 1)? as usize;
    let mut trial = trials[index].clone();
    if position >= trials.len() as u64 {
        let mut random = Random::derive(seed, "trial");
        trial.occurrence = random.below(1 << 16) as usize;
        match &trial.action {
            Action::Outage { lasts: LONG, .. } => return None,
            Action::Outage { hosts, .. } => {
                trial.point = random.choose(&requests_of(survey, hosts)).map(|&it| it.clone());
            }
            _ => {}
        }
    }
    Some((index, trial))
}

/// The plan from which a random seed varies. Two in three overlap, and one of those stalls.
pub(super) fn random_plan(plan: &Plan, survey: &Survey, seed: u64) -> Plan {
    let mut plan = Plan { survey: None, ..plan.clone() };
    plan.load.stalls_some_seeds &= seed / PERIOD % 3 == 2;
    // It is not known which of two executions a failed request belongs to.
    let may_overlap = survey.no_overlap.is_none() && !plan.test_rules.contains(&TestRule::Fragile);
    if may_overlap && !(seed / PERIOD).is_multiple_of(3) {
        (plan.concurrency, plan.rate_hz) = (2, 2.0 * plan.rate_hz);
    }
    plan
}

pub(super) fn trials(plan: &Plan, survey: &Survey) -> Vec<Trial> {
    let (mut at_points, mut all) = (at_points(plan, survey).into_iter(), Vec::new());
    let mut in_commands = in_commands(plan, survey).into_iter();
    for other in outages_and_overlaps(plan, survey) {
        all.extend(in_commands.next());
        all.extend(at_points.by_ref().take(POINTS_PER_OTHER).chain([other]));
    }
    all.into_iter().chain(in_commands).chain(at_points).collect()
}

/// Each command gets one fault before any gets the next.
fn in_commands(plan: &Plan, survey: &Survey) -> Vec<Trial> {
    let (hosts, commands) = (plan.hosts(), plan.operator_commands().unwrap_or_default());
    let mut trials = Vec::new();
    for fault in IN_COMMANDS {
        for (index, command) in commands.iter().cloned().enumerate() {
            let is_allowed = |host: &PlannedHost| match fault {
                Outage::Vanish => may_lose_power(host, survey),
                _ => host.accepts(fault.name()),
            };
            if hosts.iter().filter(|host| command.hosts.contains(&host.name)).any(is_allowed) {
                let action = Action::Command { index, command, fault };
                trials.push(Trial::new(action, None, survey.duration));
            }
        }
    }
    trials
}

/// Requests that cause a sync come first, since they change something, and second faults last.
fn at_points(plan: &Plan, survey: &Survey) -> Vec<Trial> {
    let hosts = plan.hosts();
    let mut ranked = Vec::new();
    for point in &survey.points {
        let find = |name: &NodeId| hosts.iter().find(|host| host.name == *name);
        let Some((src, dest)) = find(&point.src).zip(find(&point.dest)) else { continue };
        let (is_sync, is_second) = (point.kind == PointKind::Sync, point.after_kill_of.is_some());
        let may_lose = match point.kind {
            PointKind::Request => src.accepts("reset") || dest.accepts("reset"),
            PointKind::Datagram => src.accepts("partition") && dest.accepts("partition"),
            PointKind::Sync => false,
        };
        let actions = [
            (Action::KillSender, !is_sync && src.accepts("kill")),
            (Action::LoseReply, may_lose && point.is_answered),
            // All kills of a run have the same effect on disks.
            (
                Action::CutPower,
                may_lose_power(dest, survey) && !is_second && (is_sync || point.is_answered),
            ),
            (Action::LoseRequest, may_lose),
        ];
        let penalty = if is_second {
            6
        } else if point.causes_sync {
            0
        } else {
            3
        };
        for (rank, (action, _)) in actions.into_iter().enumerate().filter(|(_, it)| it.1) {
            ranked.push((2 * rank + penalty, Trial::new(action, Some(point), survey.duration)));
        }
    }
    ranked.compact_sort_by_key(|(rank, _)| *rank);

    ranked.into_iter().map(|(_, trial)| trial).collect()
}

fn outages_and_overlaps(plan: &Plan, survey: &Survey) -> Vec<Trial> {
    let (hosts, mut trials) = (plan.hosts(), Vec::new());
    let mut overlaps = OVERLAPS.into_iter().filter(|_| survey.no_overlap.is_none());
    for (round, group) in OUTAGES.into_iter().enumerate() {
        for role in hosts[..plan.nodes.len()].chunk_by(|one, other| one.role == other.role) {
            let allowed = group.iter().filter(|(kind, _)| match kind {
                Outage::Kill | Outage::Flap => role[0].accepts("kill"),
                Outage::Pause => role[0].accepts("pause"),
                Outage::Isolate => {
                    role[0].accepts("partition") && !trial::peers(plan, &names(role)).is_empty()
                }
                Outage::Vanish => may_lose_power(&role[0], survey),
            });
            trials.extend(allowed.map(|&it| outage(survey, role, it, round)));
            trials.extend(
                overlaps
                    .next()
                    .map(|count| Trial::new(Action::Overlap(count), None, survey.duration)),
            );
        }
    }
    trials
}

fn may_lose_power(host: &PlannedHost, survey: &Survey) -> bool {
    host.accepts("kill") && !host.is_volatile && survey.may_cut_power
}

/// An outage that begins at one of a role's requests, and at another one in each round. Long kills
/// and the longest outages affect all its hosts.
fn outage(
    survey: &Survey,
    role: &[PlannedHost],
    (kind, lasts): (Outage, Duration),
    round: usize,
) -> Trial {
    let mut hosts = names(role);
    let requests = requests_of(survey, &hosts);
    let point = requests.get(round % requests.len().max(1)).copied();
    if lasts != LONG && (kind, lasts) != (Outage::Kill, MEDIUM) {
        hosts.retain(|host| point.is_none_or(|it| [&it.src, &it.dest].contains(&host)));
        hosts.truncate(1);
    }
    Trial::new(Action::Outage { kind, hosts, lasts }, point, survey.duration)
}

fn names(hosts: &[PlannedHost]) -> Vec<NodeId> {
    hosts.iter().map(|host| host.name.clone()).collect()
}

/// The requests that these hosts send or receive without faults, the most frequent first.
fn requests_of<'a>(survey: &'a Survey, hosts: &[NodeId]) -> Vec<&'a Point> {
    let requests =
        survey.points.iter().filter(|it| it.kind != PointKind::Sync && it.after_kill_of.is_none());
    let mut requests: Vec<_> =
        requests.filter(|it| hosts.contains(&it.src) || hosts.contains(&it.dest)).collect();
    requests.compact_sort_by_key(|it| usize::MAX - it.occurrences.len());
    requests
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stated_number_of_seeds_runs_every_trial() {
        for count in 0..40 {
            let trials = vec![Trial::new(Action::Overlap(2), None, Duration::ZERO); count];
            let planned =
                (0..seeds_for(count)).filter_map(|seed| of_seed(&trials, &Survey::default(), seed));
            assert!(planned.map(|(index, _)| index).eq(0..count));
        }
    }
}
