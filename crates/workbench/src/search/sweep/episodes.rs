//! Ranks the faults at the points of a cluster's recoveries, and counts those that were tried.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use glomers_check::Value;
use glomers_check::internal::CompactSort;
use glomers_protocol::text::{count, grouped};
use serde::{Deserialize, Serialize};

use super::limits::Limits;
use super::probe::{RecoveryPoints, Subject};
use super::promise::replicas;
use crate::plan::Plan;
use crate::plan::episodes::{Episode, Outcome, Point, Recovery, Strike};
use crate::run::nemeses::STALL;

/// Replicas commonly send 64 to 1,000 entries at once, or keep that many in memory. Each backlog
/// has its rank.
const BACKLOGS: [(u32, usize); 2] = [(100, 3), (1_100, 8)];

/// What a point is, as far as that decides which fault suits it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    /// A change of a file that routine writes change too. Other threads may get ahead of it.
    Data,
    /// A change of another file: one step of a procedure, which a kill leaves half done.
    Procedure,
    /// A write to a socket, which may be gone by then.
    Send,
    /// A step of the protocol, or the end of the recovery.
    Protocol,
}

impl Class {
    fn of(point: Option<&Point>, routine: &[Point]) -> Self {
        match point {
            Some(Point::Call(call, _)) if call.ends_with("(socket)") => Self::Send,
            Some(point @ Point::Call(..)) if routine.contains(point) => Self::Data,
            Some(Point::Call(..)) => Self::Procedure,
            _ => Self::Protocol,
        }
    }

    /// The rank of a strike, without a stall and with one. The lowest comes first.
    fn ranks(self, strike: Strike) -> [usize; 2] {
        match (self, strike) {
            (Self::Data, Strike::KillWithLeader) => [12, 0],
            (Self::Data, Strike::Kill) => [10, 6],
            (Self::Procedure, Strike::Kill) => [2, 10],
            (Self::Procedure, Strike::KillWithLeader) => [12, 8],
            (Self::Send, Strike::Reset) => [12, 1],
            (Self::Protocol, Strike::LosePeer) => [0, 20],
            (Self::Protocol, Strike::Kill | Strike::KillWithLeader) => [6, 14],
            (Self::Protocol, Strike::Reset) => [8, 20],
            _ => [24, 20],
        }
    }
}

/// All episodes that the system must survive, the likeliest to fail first. Recoveries and classes
/// take turns, so a short sweep tries some of each.
pub(super) fn ranked(plan: &Plan, limits: &Limits, subject: &Subject) -> Vec<Episode> {
    let mut ranked = Vec::new();
    for host in replicas(plan) {
        let may_kill = subject.survives_kills(plan, &host);
        let strikes = [
            (Strike::KillWithLeader, may_kill),
            (Strike::LosePeer, true),
            (Strike::Kill, may_kill),
            (Strike::Reset, plan.has_tcp() && host.accepts("reset")),
        ];
        let strikes = Vec::from_iter(strikes.iter().filter(|it| it.1).map(|it| it.0));
        let has_spares = plan.hosts().iter().filter(|it| it.role == host.role).count() > 2;
        let mut routine = &[][..];
        for observed in subject.recoveries.iter().filter(|it| it.role == host.role) {
            if observed.recovery == Recovery::Routine {
                routine = &observed.points;
            } else {
                let episodes = of_recovery(observed, routine, &strikes, has_spares).into_iter();
                ranked.extend(episodes.filter(|it| !it.1.has_stall || host.accepts(STALL)));
            }
        }
    }
    ranked.retain(|(_, episode)| episode.backlog == 0 || limits.swarm.rate);
    ranked.compact_sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, episode)| episode).collect()
}

fn of_recovery(
    RecoveryPoints { role, recovery, points, .. }: &RecoveryPoints,
    routine: &[Point],
    strikes: &[Strike],
    has_spares: bool,
) -> Vec<(usize, Episode)> {
    let mut classes = BTreeMap::<Class, Vec<Option<&Point>>>::new();
    for point in points.iter().map(Some).chain([None]) {
        classes.entry(Class::of(point, routine)).or_default().push(point);
    }
    // Only a host that changes files can be stalled after a line or a send.
    let has_files = classes.keys().any(|class| *class < Class::Send);
    let episode = |point: Option<&Point>, strike, has_stall| Episode {
        point: point.cloned(),
        strike: Some(strike),
        has_stall,
        // Otherwise a peer that has all data would replace the leader.
        has_bare_majority: has_spares
            && strike == Strike::KillWithLeader
            && *recovery != Recovery::Failover,
        ..Episode::observing(role, recovery.clone())
    };
    let mut ranked = Vec::new();
    for (class, points) in classes {
        // Only a host that returns has data to catch up on, and new connections.
        let penalty = match (recovery, class) {
            (Recovery::Rejoin | Recovery::Restart, _) | (_, Class::Procedure) => 0,
            (Recovery::Failover, Class::Protocol) => 2,
            _ => 5,
        };
        for (turn, point) in spread(points, class).into_iter().enumerate() {
            let may_stall = class != Class::Protocol || has_files && point.is_some();
            for &strike in strikes {
                let [plain, stalled] = class.ranks(strike).map(|it| it + penalty + 2 * turn);
                ranked.push((plain, episode(point, strike, false)));
                ranked.extend(may_stall.then(|| (stalled, episode(point, strike, true))));
            }
        }
    }
    if has_spares && matches!(recovery, Recovery::Command(_)) {
        let plain = episode(None, Strike::LosePeer, false);
        ranked.push((2, Episode { has_bare_majority: true, ..plain }));
    }
    for (turn, &strike) in strikes.iter().enumerate().filter(|_| *recovery != Recovery::Failover) {
        let penalty = 6 * turn + if *recovery == Recovery::Rejoin { 0 } else { 6 };
        // By its last listed write of data, the host has saved a batch or two.
        let point = points.iter().rfind(|it| Class::of(Some(it), routine) == Class::Data);
        ranked.extend(BACKLOGS.map(|(backlog, rank)| {
            (rank + penalty, Episode { backlog, ..episode(point, strike, false) })
        }));
    }
    ranked
}

/// Orders points so that the first few cover the recovery evenly, beginning in its middle. The
/// first write of data and the first send matter most, so those keep their order.
fn spread<T>(points: Vec<T>, class: Class) -> Vec<T> {
    const GOLDEN_RATIO: f64 = 0.618;
    if matches!(class, Class::Data | Class::Send) {
        return points;
    }
    let (mut left, mut position) = (points, 0.5);
    Vec::from_iter(std::iter::from_fn(|| {
        let index = (position * left.len() as f64) as usize;
        position = (position + GOLDEN_RATIO) % 1.0;
        (index < left.len()).then(|| left.remove(index))
    }))
}

/// What one seed or a whole sweep has tried during recoveries. Shards can be merged.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EpisodeCoverage {
    planned: usize,
    known_points: usize,
    /// How many recoveries may have further points.
    incomplete: usize,
    /// The ranks of the episodes that reached their points, and of those that did not.
    tried: BTreeSet<usize>,
    missed: BTreeSet<usize>,
    /// For each point that was reached, the rank of its first episode.
    points: BTreeSet<usize>,
}

impl EpisodeCoverage {
    /// The coverage of a run with some of `all` episodes.
    pub(super) fn new(all: &[Episode], subject: &Subject, plan: &Plan, run: &[Outcome]) -> Self {
        fn point(episode: &Episode) -> (&str, &Recovery, Option<&Point>) {
            (&episode.role, &episode.recovery, episode.point.as_ref())
        }
        let attacked = subject.recoveries.iter().filter(|it| it.recovery != Recovery::Routine);
        let mut this = Self {
            planned: all.len(),
            known_points: BTreeSet::from_iter(all.iter().map(point)).len(),
            incomplete: attacked.filter(|it| !it.is_whole).count(),
            ..Self::default()
        };
        for (episode, outcome) in plan.episodes.list.iter().zip(run) {
            let rank = all.iter().position(|it| it == episode);
            if outcome.is_reached == Some(true) {
                this.tried.extend(rank);
                this.points.extend(all.iter().position(|it| point(it) == point(episode)));
            } else if outcome.is_reached == Some(false) {
                this.missed.extend(rank);
            }
        }
        this
    }

    /// The coverage of these seeds together. `None` if there are none.
    pub(super) fn sum<'a>(mut seeds: impl Iterator<Item = &'a Self>) -> Option<Self> {
        let mut sum = seeds.next()?.clone();
        for seed in seeds {
            sum.tried.extend(&seed.tried);
            sum.missed.extend(&seed.missed);
            sum.points.extend(&seed.points);
        }
        sum.missed.retain(|rank| !sum.tried.contains(rank));
        Some(sum)
    }

    /// How many episodes were tried, and how many there are.
    pub(super) fn counts(&self) -> (usize, usize) {
        (self.tried.len(), self.planned)
    }

    /// The coverage as a map of the results.
    pub fn to_value(&self) -> Value {
        let (tried, missed) = (self.tried.len(), self.missed.len());
        let episodes = [("known", self.planned), ("tried", tried), ("not-reached", missed)];
        Value::record([
            ("points", Value::record([("known", self.known_points), ("tried", self.points.len())])),
            ("episodes", Value::record(episodes)),
            ("incomplete-recoveries", self.incomplete.into()),
        ])
    }
}

/// One line.
impl fmt::Display for EpisodeCoverage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [tried, planned, points, known] =
            [self.tried.len(), self.planned, self.points.len(), self.known_points]
                .map(|it| grouped(it as u64));
        write!(
            formatter,
            "Tried {tried} of {planned} faults during recoveries, at {points} of {known} points."
        )?;
        if !self.missed.is_empty() {
            let episodes = count(self.missed.len() as u64, "other episode");
            write!(formatter, " In {episodes}, the point was not reached.")?;
        }
        if self.incomplete > 0 {
            let recoveries = self.incomplete;
            write!(
                formatter,
                " The probe did not list all points of {recoveries} of the recoveries."
            )?;
        }
        Ok(())
    }
}
