//! Counts the episodes, cells and points of the table that a sweep has tried.

use std::collections::BTreeSet;
use std::fmt;

use glomers_check::Value;
use glomers_protocol::text::{count, grouped};
use serde::{Deserialize, Serialize};

use super::{Table, cell_of};
use crate::plan::Plan;
use crate::plan::episodes::{Episode, Outcome, Phase, Point};
use crate::search::sweep::probe::Subject;

/// What one seed or a whole sweep has tried. Shards can be merged.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EpisodeCoverage {
    planned: usize,
    known_points: usize,
    /// Zero in the results of earlier versions.
    known_cells: usize,
    /// How many phases may have further points.
    incomplete: usize,
    /// The indices of the episodes that reached their points, and of those that did not.
    tried: BTreeSet<usize>,
    missed: BTreeSet<usize>,
    /// For each point and each cell that was tried, the index of its first episode.
    points: BTreeSet<usize>,
    cells: BTreeSet<usize>,
}

impl EpisodeCoverage {
    /// The coverage of a run with some episodes of the table.
    pub(in crate::search::sweep) fn new(
        table: &Table,
        subject: &Subject,
        plan: &Plan,
        run: &[Outcome],
    ) -> Self {
        fn point(episode: &Episode) -> (&str, &Phase, Option<&Point>) {
            (&episode.role, &episode.phase, episode.point.as_ref())
        }
        let all = Vec::from_iter(table.episodes());
        let mut this = Self {
            planned: all.len(),
            known_points: BTreeSet::from_iter(table.episodes().map(point)).len(),
            known_cells: BTreeSet::from_iter(table.episodes().map(cell_of)).len(),
            incomplete: subject.phases.iter().filter(|it| !it.is_whole).count(),
            ..Self::default()
        };
        for (episode, outcome) in plan.episodes.list.iter().zip(run) {
            let index = all.iter().position(|it| *it == episode);
            if outcome.is_reached == Some(true) {
                this.tried.extend(index);
                this.points.extend(all.iter().position(|it| point(it) == point(episode)));
                this.cells.extend(all.iter().position(|it| cell_of(it) == cell_of(episode)));
            } else if outcome.is_reached == Some(false) {
                this.missed.extend(index);
            }
        }
        this
    }

    /// The coverage of these seeds together. `None` if there are none.
    pub(in crate::search::sweep) fn sum<'a>(
        mut seeds: impl Iterator<Item = &'a Self>,
    ) -> Option<Self> {
        let mut sum = seeds.next()?.clone();
        for seed in seeds {
            sum.tried.extend(&seed.tried);
            sum.missed.extend(&seed.missed);
            sum.points.extend(&seed.points);
            sum.cells.extend(&seed.cells);
        }
        sum.missed.retain(|index| !sum.tried.contains(index));
        Some(sum)
    }

    /// How many episodes were tried, and how many there are.
    pub(in crate::search::sweep) fn counts(&self) -> (usize, usize) {
        (self.tried.len(), self.planned)
    }

    /// The coverage as a map of the results.
    pub fn to_value(&self) -> Value {
        let (tried, missed) = (self.tried.len(), self.missed.len());
        let episodes = [("known", self.planned), ("tried", tried), ("not-reached", missed)];
        Value::record([
            ("points", Value::record([("known", self.known_points), ("tried", self.points.len())])),
            ("cells", Value::record([("known", self.known_cells), ("tried", self.cells.len())])),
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
            "Tried {tried} of {planned} planned faults, at {points} of {known} points."
        )?;
        if self.known_cells > 0 {
            let (tried, known) = (self.cells.len(), self.known_cells);
            write!(
                formatter,
                " They cover {tried} of {known} combinations of phase, event and fault."
            )?;
        }
        if !self.missed.is_empty() {
            let episodes = count(self.missed.len() as u64, "other episode");
            write!(formatter, " In {episodes}, the point was not reached.")?;
        }
        if self.incomplete > 0 {
            let phases = count(self.incomplete as u64, "phase");
            write!(formatter, " The probe did not list all points of {phases}.")?;
        }
        Ok(())
    }
}
