//! Long faults of each role of a service.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_check::CompactSort;
use glomers_plan::hosts::role;
use glomers_plan::{Plan, PlannedHost};
use glomers_protocol::NodeId;
use glomers_run::requests::PointKind;

use super::trial::{self, Action, ERRORS_OF_LEAK, Outage, Pass, Trial};
use crate::service::survey::{Point, Survey};

/// Retry budgets are invisible without faults. These outlast timeouts of 5 s, a minute, and most
/// others.
const SHORT: Duration = Duration::from_secs(8);
const MEDIUM: Duration = Duration::from_secs(70);
pub(crate) const LONG: Duration = Duration::from_secs(600);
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

pub(crate) fn trials(
    plan: &Plan,
    survey: &Survey,
    may_lose_power: impl Fn(&PlannedHost) -> bool,
) -> Vec<Trial> {
    let hosts = plan.hosts();
    let mut trials = Vec::new();
    for (round, group) in OUTAGES.into_iter().enumerate() {
        // The longest outages must come last.
        if group[0].1 == LONG {
            trials.extend(pauses_of_rivals(&hosts, survey));
        }
        for role in hosts[..plan.nodes.len()].chunk_by(|one, other| one.role == other.role) {
            let allowed = group.iter().filter(|(kind, _)| match kind {
                Outage::Kill | Outage::Flap | Outage::Busy(_) => role[0].accepts("kill"),
                Outage::Pause => role[0].accepts("pause"),
                Outage::Isolate => {
                    role[0].accepts("partition") && !trial::peers(plan, &names(role)).is_empty()
                }
                Outage::Vanish => may_lose_power(&role[0]),
            });
            trials.extend(allowed.map(|&it| outage(plan, survey, role, it, round)));
        }
    }
    trials
}

/// Pauses a server at each request that another one sends too. Such servers may share a lease,
/// which can end between any check and the write that relies on it.
fn pauses_of_rivals(hosts: &[PlannedHost], survey: &Survey) -> Vec<Trial> {
    let is_server = |name: &NodeId| hosts.iter().any(|it| it.name == *name && !it.kind.is_driver());
    let mut calls = Vec::from_iter(&survey.points);
    calls.retain(|it| {
        it.kind == PointKind::Request && it.after_kill_of.is_none() && is_server(&it.src)
    });
    let words = |src: &NodeId, dest: &NodeId| {
        let between = calls.iter().filter(|it| it.src == *src && it.dest == *dest);
        BTreeSet::from_iter(between.map(|it| &it.words))
    };

    let mut trials = Vec::new();
    for point in calls.iter().filter(|it| it.context.repetition == 0 && !it.context.is_routine) {
        let Some(host) = hosts.iter().find(|host| host.name == point.src) else { continue };
        // A rival that waits for the lease sends only some of the same requests.
        let shares_requests = |other: &NodeId| {
            !words(other, &point.dest).is_disjoint(&words(&host.name, &point.dest))
        };
        let mut others = hosts.iter().map(|it| &it.name).filter(|name| **name != host.name);
        let is_rival = |other: &NodeId| role(hosts, other) == host.role || shares_requests(other);

        // The test waits for the reply to its own request, so nothing else happens meanwhile.
        let is_in_background = point.context.within.is_none();
        if is_in_background && host.accepts("pause") && others.any(is_rival) {
            let hosts = vec![host.name.clone()];
            let pause = Action::Outage { kind: Outage::Pause, hosts, lasts: MEDIUM };
            trials.push(Trial::new(pause, Some(point), survey.duration));
        }
    }
    trials
}

/// An outage that begins at one of a role's requests, and at another one in each round. Long kills
/// and the longest outages affect all its hosts.
fn outage(
    plan: &Plan,
    survey: &Survey,
    role: &[PlannedHost],
    (mut kind, lasts): (Outage, Duration),
    round: usize,
) -> Trial {
    let mut hosts = names(role);
    let requests = requests_of(survey, &hosts);
    let point = requests.get(round % requests.len().max(1)).copied();
    if lasts != LONG && (kind, lasts) != (Outage::Kill, MEDIUM) {
        hosts.retain(|host| point.is_none_or(|it| [&it.src, &it.dest].contains(&host)));
        hosts.truncate(1);
    }
    // Each execution of the test is a new process, so only a server can leak.
    let has_caller =
        requests.iter().any(|it| hosts.contains(&it.dest) && plan.nodes.contains(&it.src));
    if (kind, lasts) == (Outage::Kill, MEDIUM) && has_caller && !plan.test_options().runs_once {
        kind = Outage::Busy(ERRORS_OF_LEAK.div_ceil(survey.cases.len().max(1)));
    }
    let pass = if (kind, lasts) == (Outage::Kill, SHORT) { Pass::Likely } else { Pass::Rest };
    Trial { pass, ..Trial::new(Action::Outage { kind, hosts, lasts }, point, survey.duration) }
}

fn names(hosts: &[PlannedHost]) -> Vec<NodeId> {
    hosts.iter().map(|host| host.name.clone()).collect()
}

/// The requests that these hosts send or receive without faults, the most frequent first.
pub(crate) fn requests_of<'a>(survey: &'a Survey, hosts: &[NodeId]) -> Vec<&'a Point> {
    let requests =
        survey.points.iter().filter(|it| it.kind != PointKind::Sync && it.after_kill_of.is_none());
    let mut requests: Vec<_> =
        requests.filter(|it| hosts.contains(&it.src) || hosts.contains(&it.dest)).collect();
    requests.compact_sort_by_key(|it| {
        (it.context.is_routine, it.context.repetition, usize::MAX - it.occurrences.len())
    });
    requests
}
