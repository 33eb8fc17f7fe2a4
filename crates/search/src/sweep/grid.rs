//! The planned runs of a sweep as tables, with the result of each.

use glomers_check::{CompactSort, Validity};
use serde::{Deserialize, Serialize};

use super::SeedResult;
use super::doubts::Doubt;
use crate::service::trial::{self, Action, Trial};

/// A table with a column for each fault.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Grid {
    /// What the rows are.
    pub title: String,
    /// The faults.
    pub columns: Vec<String>,
    /// The name of each row, and a cell for each fault that is planned there.
    pub rows: Vec<(String, Vec<Option<Cell>>)>,
}

/// The worst result of a planned run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Cell {
    /// `valid`, `invalid`, `unknown`, `excused`, `late`, `not reached` or `not run`.
    pub state: String,
    /// The first seed with that result.
    pub seed: Option<u64>,
    #[serde(default)]
    trial: usize,
}

/// The tables of points, outages, overlaps and commands, without results.
pub(super) fn of<'a>(trials: impl Iterator<Item = &'a Trial>) -> Vec<Grid> {
    let mut grids = ["Point", "Outage", "Overlap", "Operator command"]
        .map(|title| Grid { title: title.to_owned(), ..Grid::default() });
    let [points, outages, overlaps, commands] = &mut grids;
    for (index, Trial { action, point, .. }) in trials.enumerate() {
        let cell = Cell::of(index, &[]);
        match (action, point) {
            (Action::Outage { kind, hosts, lasts }, _) => {
                outages.set(
                    format!("{} {kind}", trial::list(hosts)),
                    format!("{} s", lasts.as_secs()),
                    cell,
                );
            }
            (Action::RepeatedLosses { src, dest, .. }, _) => {
                points.set(format!("{src} → {dest}"), "many lost requests".to_owned(), cell);
            }
            (Action::Command { command, fault, .. }, _) => {
                commands.set(command.name.clone(), format!("host {fault}"), cell);
            }
            (_, Some(point)) => {
                let case = point.context.case.iter().map(|case| format!("{case}: "));
                points.set(case.chain([point.to_string()]).collect(), action.to_string(), cell);
            }
            (_, None) => overlaps.set("the test".to_owned(), action.to_string(), cell),
        }
    }
    points.rows.compact_sort_by_key(|(name, _)| name.rsplit_once(": ").map(|it| it.0.to_owned()));
    outages.rows.compact_sort_by_key(|(name, _)| name.clone());
    grids.into_iter().filter(|grid| !grid.rows.is_empty()).collect()
}

impl Grid {
    /// Gives each cell its worst result among these.
    pub fn fill(&mut self, results: &[SeedResult]) {
        for cell in self.rows.iter_mut().flat_map(|(_, cells)| cells).flatten() {
            *cell = Cell::of(cell.trial, results);
        }
    }

    fn set(&mut self, row: String, column: String, cell: Cell) {
        let column = self.columns.iter().position(|it| *it == column).unwrap_or_else(|| {
            self.columns.push(column);
            self.rows.iter_mut().for_each(|(_, cells)| cells.push(None));
            self.columns.len() - 1
        });
        // The syncs that follow one request have the same name.
        let free =
            self.rows.iter().position(|(name, cells)| *name == row && cells[column].is_none());
        let row = free.unwrap_or_else(|| {
            self.rows.push((row, vec![None; self.columns.len()]));
            self.rows.len() - 1
        });
        self.rows[row].1[column] = Some(cell);
    }
}

impl Cell {
    /// Its state in the terms of test cases.
    pub fn label(&self) -> &str {
        match self.state.as_str() {
            "valid" => "survived",
            state => Doubt::from_name(state).map(Doubt::label).unwrap_or(state),
        }
    }

    fn of(index: usize, results: &[SeedResult]) -> Self {
        let tried = results.iter().filter_map(|result| {
            let service = result.service.as_ref()?;
            let trial = service.trials().find(|trial| trial.index == index)?;
            let (validity, doubt) = match service.batch {
                Some(_) => (Validity::Valid, trial.is_excused.then_some("excused")),
                None => (result.validity.into(), Doubt::of(result).map(Doubt::name)),
            };
            Some(((validity, trial.is_reached, doubt), result.seed))
        });
        let (worst, seed) = tried.rev().max_by_key(|(rank, _)| *rank).unzip();
        let state = match worst {
            None => "not run",
            Some((Validity::Valid, false, _)) => "not reached",
            Some((Validity::Valid, true, doubt)) => doubt.unwrap_or("valid"),
            Some((Validity::Unknown, ..)) => "unknown",
            Some((Validity::Invalid, ..)) => "invalid",
        };
        Self { state: state.to_owned(), seed, trial: index }
    }
}
