//! Selects what power failures have done to files, as steps of a trail. The nodes' logs have it.

use glomers_check::{CompactSort, text};
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_trace::Position;
use glomers_trace::rows::{Row, RowKind, microseconds};
use glomers_world::LOSS_PREFIX;

use crate::step::{Importance, Step};
use crate::wording::name;

/// How many losses a trail gets, and how many of them are key steps.
const MAX_STEPS: usize = 8;
const KEY_STEPS: usize = 2;

/// The kills that may have been power failures.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Losses {
    /// The most relevant first, each with the losses that have been found.
    kills: Vec<(NodeId, Position, Vec<String>)>,
}

impl Losses {
    /// `nodes` are the most relevant first. A node's later kills precede its earlier ones.
    pub(crate) fn new(nodes: &[&NodeId], kills: impl Iterator<Item = (NodeId, Position)>) -> Self {
        let rank = |node: &NodeId| nodes.iter().position(|it| *it == node);
        let kills = kills.filter(|(node, _)| rank(node).is_some());
        let mut kills: Vec<_> = kills.map(|(node, at)| (node, at, Vec::new())).collect();
        kills.compact_sort_by_key(|(node, at, _)| (rank(node), std::cmp::Reverse(*at)));
        Self { kills }
    }

    /// The time of the last kill, after which no row matters.
    pub(crate) fn end(&self) -> Option<Time> {
        self.kills.iter().map(|(_, at, _)| at.time).max()
    }

    pub(crate) fn observe(&mut self, row: &Row) {
        let Some(loss) = row.text.strip_prefix(LOSS_PREFIX).filter(|_| row.kind == RowKind::Log)
        else {
            return;
        };
        // Rows and steps round their times differently.
        let is_at =
            |at: &Position| row.time_us.is_some_and(|it| it.abs_diff(microseconds(at.time)) <= 1);
        let mut kills = self.kills.iter_mut();
        if let Some((.., found)) =
            kills.find(|(node, at, _)| row.host.as_ref() == Some(node) && is_at(at))
            && found.len() < MAX_STEPS
        {
            found.push(loss.to_owned());
        }
    }

    /// The kills take turns, since each lists its most harmful losses first.
    pub(crate) fn into_steps(self) -> Vec<Step> {
        let turns = (0..MAX_STEPS).flat_map(|turn| {
            self.kills
                .iter()
                .filter_map(move |(node, at, found)| Some((node, *at, found.get(turn)?)))
        });
        let steps = turns.take(MAX_STEPS).enumerate().map(|(rank, (node, at, loss))| {
            let importance = if rank < KEY_STEPS { Importance::Key } else { Importance::Minor };
            let text = text!("{}: the power failure {loss}", name(node));
            Step::event(at, Some(node), text).of(importance)
        });
        steps.collect()
    }
}
