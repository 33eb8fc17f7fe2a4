//! The table of events by faults, from which a sweep of a workload takes its episodes.
//!
//! A row is a kind of event in a phase, and a column is a strike. The episodes of a cell differ in
//! their point. Four strategies divide the cells among them.
//!
//! - `ranking`: the order of the episodes.

mod ranking;

use std::collections::{BTreeMap, BTreeSet};

use glomers_plan::Plan;
use glomers_plan::episodes::{Episode, EventKind, Outcome, Phase, Point, Strike};

use super::limits::{COMMANDS, CRASHES, DISK_ERRORS, Limits, RECOVERY};
use super::probe::Subject;
use super::tried::EpisodeResult;

/// A boot costs more than an episode, so each seed has several.
pub(super) const EPISODES_PER_SEED: usize = 6;

/// Why no system has episodes in a cell.
fn why_empty(phase: &Phase, event: EventKind, strike: Strike) -> Option<&'static str> {
    use EventKind::{Change, Log, Request, Send};
    use Strike::{Delay, Depose, Fail, Kill, KillWithLeader, LosePeer, OldMessages, Pause, Reset};
    Some(match (event, strike) {
        (Request | Send | Log, Fail) => "Only a change of a file can get a disk error.",
        (Change | Log, Reset | Delay) => "Only a request or a send can be lost or late.",
        (Request, Kill | KillWithLeader) => {
            "A request leaves no trace until the next change, send or log line."
        }
        (Send, KillWithLeader) => "Data that is sent but not saved is lost at the next change.",
        (Request | Change | Log, Pause) | (Request | Change, LosePeer) => {
            "Other hosts notice nothing until the next send."
        }
        (Change | Send, OldMessages) => "A host reads old messages where it reads requests.",
        (_, OldMessages) if !matches!(phase, Phase::Rejoin | Phase::Failover) => {
            "Only an election, and the catch-up that follows it, have a former leader."
        }
        (_, KillWithLeader | LosePeer) if matches!(phase, Phase::Stop | Phase::Idle) => {
            "No write depends on a host that stops or is idle."
        }
        (_, Depose) if (phase, event) != (&Phase::Routine, Log) => {
            "A leader's lease depends on no single event of its ordinary work."
        }
        _ => return None,
    })
}

/// The strategy that tries an episode.
fn strategy_of(episode: &Episode) -> &'static str {
    let is_recovery = episode.phase.is_recovery() && !episode.is_alone;
    match (&episode.phase, episode.strike) {
        (_, Some(Strike::Fail)) => DISK_ERRORS,
        (Phase::Command(_) | Phase::RejoinAfter(_), _) => COMMANDS,
        (_, Some(Strike::Kill | Strike::KillWithLeader)) if !is_recovery => CRASHES,
        _ => RECOVERY,
    }
}

/// Each role has a table of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Cell<'a> {
    role: &'a str,
    phase: &'a Phase,
    /// A long catch-up takes other paths than a short one, such as a snapshot.
    is_long_rejoin: bool,
    event: EventKind,
    /// A phase's own files, such as a snapshot, are written by other code than the log.
    is_routine_change: bool,
    strike: Option<Strike>,
}

fn cell_of(episode: &Episode) -> Cell<'_> {
    let &Episode { ref role, ref phase, is_routine_change, strike, backlog, .. } = episode;
    let is_long_rejoin = *phase == Phase::Rejoin && backlog > 0;
    Cell { role, phase, is_long_rejoin, event: episode.event(), is_routine_change, strike }
}

fn point_of(episode: &Episode) -> (&str, &Phase, Option<&Point>) {
    (&episode.role, &episode.phase, episode.point.as_ref())
}

/// The episodes of a sweep, by strategy.
#[derive(Debug, Default)]
pub(super) struct Table(BTreeMap<&'static str, Selection>);

/// The episodes of one strategy, each list by rank.
#[derive(Debug, Default)]
pub(super) struct Selection {
    /// One episode of each cell.
    pub(super) first: Vec<Episode>,
    pub(super) rest: Vec<Episode>,
}

impl Table {
    pub(super) fn new(plan: &Plan, limits: &Limits, subject: &Subject) -> Self {
        let ranked = ranking::ranked(plan, limits, subject);
        let (mut table, mut cells) = (Self::default(), BTreeSet::new());
        for episode in ranked.iter().filter(|episode| limits.selects(strategy_of(episode))) {
            let Selection { first, rest } = table.0.entry(strategy_of(episode)).or_default();
            if cells.insert(cell_of(episode)) { first } else { rest }.push(episode.clone());
        }
        table
    }

    /// `None` if the strategy has no episodes.
    pub(super) fn selection(&self, strategy: &str) -> Option<&Selection> {
        self.0.get(strategy)
    }

    pub(super) fn episodes(&self) -> impl Iterator<Item = &Episode> {
        self.0.values().flat_map(|selection| selection.first.iter().chain(&selection.rest))
    }

    /// What a run has tried, given its episodes and their outcomes.
    pub(super) fn result(
        &self,
        subject: &Subject,
        list: &[Episode],
        outcomes: &[Outcome],
    ) -> EpisodeResult {
        let all = Vec::from_iter(self.episodes());
        let mut result = EpisodeResult {
            planned: all.len(),
            known_points: BTreeSet::from_iter(self.episodes().map(point_of)).len(),
            known_cells: BTreeSet::from_iter(self.episodes().map(cell_of)).len(),
            incomplete: subject.phases.iter().filter(|phase| !phase.is_whole).count(),
            ..EpisodeResult::default()
        };
        for (episode, outcome) in list.iter().zip(outcomes).filter(|it| it.0.change.is_none()) {
            let index = all.iter().position(|it| *it == episode);
            if outcome.is_reached == Some(true) {
                result.tried.extend(index);
                result.points.extend(all.iter().position(|it| point_of(it) == point_of(episode)));
                result.cells.extend(all.iter().position(|it| cell_of(it) == cell_of(episode)));
            } else if outcome.is_reached == Some(false) {
                result.missed.extend(index);
            }
        }
        result
    }
}

impl Selection {
    /// How many seeds it takes to try each cell once.
    pub(super) fn first_pass(&self) -> usize {
        self.first.len().div_ceil(EPISODES_PER_SEED)
    }
}

#[cfg(test)]
mod tests;
