//! Lists the episodes of the table, the likeliest to fail first.

use std::collections::BTreeMap;

use glomers_check::CompactSort;
use glomers_plan::Plan;
use glomers_plan::episodes::{Episode, EventKind, Phase, Point, Strike};

use super::why_empty;
use crate::sweep::limits::Limits;
use crate::sweep::probe::Subject;
use crate::sweep::probe::roles::Role;

/// Replicas commonly send 64 to 1,000 entries at once, or keep that many in memory. Each backlog
/// has its rank.
const BACKLOGS: [(u32, usize); 2] = [(100, 3), (1_100, 8)];

/// What a point is, as far as that decides which fault suits it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    /// A change of a file that routine writes change too. Other threads may get ahead of it.
    Data,
    /// A change of another file: one step of a procedure, which a fault leaves half done.
    Procedure,
    /// A write to a socket, which may be gone by then.
    Socket,
    /// A step of the protocol, or the end of the phase.
    Protocol(EventKind),
}

impl Class {
    fn of(point: Option<&Point>, routine: &[Point]) -> Self {
        match (point, EventKind::of(point)) {
            (Some(point), EventKind::Change) if routine.contains(point) => Self::Data,
            (_, EventKind::Change) => Self::Procedure,
            (Some(Point::Call(..)), _) => Self::Socket,
            (_, event) => Self::Protocol(event),
        }
    }

    /// The rank of a strike, and its rank after a stall if that adds anything.
    fn ranks(self, strike: Strike) -> (usize, Option<usize>) {
        match (self, strike) {
            (Self::Data, Strike::KillWithLeader) => (12, Some(0)),
            (Self::Data, Strike::Kill) => (10, Some(6)),
            (Self::Data, Strike::Fail) => (3, Some(1)),
            (Self::Procedure, Strike::Kill) => (2, Some(10)),
            (Self::Procedure, Strike::KillWithLeader) => (12, Some(8)),
            (Self::Procedure, Strike::Fail) => (2, None),
            (Self::Socket, Strike::Reset) => (12, Some(1)),
            (Self::Protocol(_), Strike::LosePeer) => (0, None),
            (Self::Protocol(_), Strike::Depose) => (2, None),
            (Self::Protocol(_), Strike::OldMessages) => (4, None),
            (Self::Protocol(_), Strike::Kill | Strike::KillWithLeader) => (6, Some(14)),
            (Self::Protocol(_), Strike::Reset | Strike::Delay) => (8, None),
            _ => (16, None),
        }
    }

    /// What a phase adds to these ranks. Only a host that returns has data to catch up on, and new
    /// connections.
    fn penalty(self, phase: &Phase, strike: Strike) -> usize {
        match (phase, self) {
            // It has no other phase.
            _ if strike == Strike::Depose => 0,
            (Phase::Rejoin | Phase::Restart, _)
            | (Phase::Routine | Phase::Stop, Self::Data)
            | (_, Self::Procedure) => 0,
            (Phase::Failover, Self::Protocol(_)) => 2,
            _ => 5,
        }
    }
}

/// All episodes that the system must survive. Phases and classes take turns.
pub(super) fn ranked(plan: &Plan, limits: &Limits, subject: &Subject) -> Vec<Episode> {
    let mut ranked = Vec::new();
    for role in Role::all(plan, subject) {
        for plain in role.phases() {
            let Some(points) = subject.points(&plain.role, &plain.phase) else { continue };
            let routine = subject.points(&plain.role, &Phase::Routine).unwrap_or_default();
            let episodes = of_phase(&plain, points, routine, role.has_spares).into_iter();
            ranked.extend(episodes.filter(|(_, episode)| {
                let is_empty = |it| why_empty(&episode.phase, episode.event(), it).is_some();
                !episode.strike.is_some_and(is_empty) && role.survives(episode)
            }));
        }
    }
    ranked.retain(|(_, episode)| episode.backlog == 0 || limits.swarm.rate);
    ranked.compact_sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, episode)| episode).collect()
}

/// Every strike at every point of the phase that `plain` observes, with its rank.
fn of_phase(
    plain: &Episode,
    points: &[Point],
    routine: &[Point],
    has_spares: bool,
) -> Vec<(usize, Episode)> {
    let phase = &plain.phase;
    let mut classes = BTreeMap::<Class, Vec<Option<&Point>>>::new();
    // Idle minutes without any event are not worth their cost.
    let has_end = !points.is_empty() || *phase != Phase::Idle;
    for point in points.iter().map(Some).chain(has_end.then_some(None)) {
        classes.entry(Class::of(point, routine)).or_default().push(point);
    }
    // Only a host that changes files can be stalled after a line or a send.
    let has_files = classes.keys().any(|class| *class < Class::Socket);
    let episode = |point: Option<&Point>, strike, has_stall| Episode {
        point: point.cloned(),
        is_routine_change: Class::of(point, routine) == Class::Data,
        strike: Some(strike),
        has_stall,
        // Otherwise a peer that has all data would replace the leader.
        has_bare_majority: has_spares
            && strike == Strike::KillWithLeader
            && *phase != Phase::Failover,
        ..plain.clone()
    };
    let mut ranked = Vec::new();
    for (class, points) in classes {
        for (turn, point) in order(points, class).into_iter().enumerate() {
            let may_stall = !matches!(class, Class::Protocol(_)) || has_files && point.is_some();
            for strike in Strike::ALL {
                let ((rank, stalled), offset) =
                    (class.ranks(strike), class.penalty(phase, strike) + 2 * turn);
                ranked.push((rank + offset, episode(point, strike, false)));
                let stalled = stalled.filter(|_| may_stall);
                ranked.extend(stalled.map(|rank| (rank + offset, episode(point, strike, true))));
            }
        }
    }
    if has_spares && matches!(phase, Phase::Command(_)) {
        let at_end = episode(None, Strike::LosePeer, false);
        ranked.push((2, Episode { has_bare_majority: true, ..at_end }));
    }
    if !plain.is_alone
        && !matches!(phase, Phase::Routine | Phase::Failover | Phase::Stop | Phase::Idle)
    {
        // By its last listed write of data, the host has saved a batch or two.
        let last = points.iter().rfind(|it| Class::of(Some(it), routine) == Class::Data);
        let strikes =
            [(last, Strike::KillWithLeader), (None, Strike::LosePeer), (last, Strike::Kill)];
        for (turn, (point, strike)) in strikes.into_iter().enumerate() {
            let penalty = 6 * turn + if *phase == Phase::Rejoin { 0 } else { 6 };
            ranked.extend(BACKLOGS.map(|(backlog, rank)| {
                (rank + penalty, Episode { backlog, ..episode(point, strike, false) })
            }));
        }
    }
    ranked
}

/// Orders the points of a class so that the first few cover the phase evenly, beginning in its
/// middle. The first write of data and the first send matter most, so those keep their order. A
/// fault at the first write to another file leaves that file empty, so such writes come first.
fn order(mut points: Vec<Option<&Point>>, class: Class) -> Vec<Option<&Point>> {
    const GOLDEN_RATIO: f64 = 0.618;
    if matches!(class, Class::Data | Class::Socket) {
        return points;
    }
    let mut position = 0.5;
    let mut spread = Vec::from_iter(std::iter::from_fn(|| {
        let index = (position * points.len() as f64) as usize;
        position = (position + GOLDEN_RATIO) % 1.0;
        (index < points.len()).then(|| points.remove(index))
    }));
    let is_first_write = |point: &Point| matches!(point, Point::Call(_, 0)) && point.calls("write");
    spread.compact_sort_by_key(|point| !point.is_some_and(is_first_write));
    spread
}
