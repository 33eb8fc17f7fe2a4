//! What a sweep has found, each thing once.
//!
//! A sweep has rows, which group failures by cause, and groups of seeds with the same verdict. A
//! group is a finding of its own only if it has something that no row has.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use glomers_check::Validity;
use glomers_check::internal::CompactSort;
use glomers_workbench::internal::CaseRow;

use crate::store::related::{FailedSeed, Group, Sweep};

/// A row, or a group of seeds.
pub(crate) struct Finding<'a> {
    /// The row, with its number.
    pub(crate) row: Option<(usize, &'a CaseRow)>,
    /// Valid for seeds that only deserve a look, such as those with an interrupted case.
    pub(crate) validity: Validity,
    /// A row's verdict, or a group's kinds.
    pub(crate) label: String,
    pub(crate) sentence: String,
    /// How many seeds had it, and the first few of them.
    pub(crate) count: u64,
    pub(crate) seeds: &'a [u64],
    /// The seed that shows it best, and the name of that seed's run if it is stored.
    pub(crate) example: u64,
    pub(crate) run: Option<&'a str>,
    /// Its seeds that no earlier finding has.
    pub(crate) details: Vec<&'a FailedSeed>,
}

/// The findings of a sweep, the most serious first.
pub(crate) fn of(sweep: &Sweep) -> Vec<Finding<'_>> {
    let failures = sweep.groups.iter().map(|group| (group, Validity::Invalid));
    let doubts = sweep.doubts.iter().map(|group| {
        (group, if group.blocks_verdict { Validity::Unknown } else { Validity::Valid })
    });
    let groups = failures.chain(doubts).filter(|(group, _)| !group.is_in_rows);
    let groups = groups.filter_map(|(group, validity)| Finding::of_group(group, validity));
    let rows = (1..).zip(&sweep.cases.rows);
    let rows = rows.filter_map(|(number, row)| Finding::of_row(number, row, sweep));
    let mut all = Vec::from_iter(rows.chain(groups));
    all.compact_sort_by_key(|finding| Reverse(finding.validity));

    let mut unlisted = BTreeMap::from_iter(details(sweep).map(|it| (it.seed, it)));
    for finding in &mut all {
        finding.details = finding.seeds.iter().filter_map(|seed| unlisted.remove(seed)).collect();
    }
    all
}

/// The seeds whose faults and commands a sweep has recorded.
pub(crate) fn details(sweep: &Sweep) -> impl Iterator<Item = &FailedSeed> {
    sweep.groups.iter().chain(&sweep.doubts).flat_map(|group| &group.details)
}

impl<'a> Finding<'a> {
    fn of_group(group: &'a Group, validity: Validity) -> Option<Self> {
        Some(Self {
            row: None,
            validity,
            label: group.label(),
            sentence: group.sentence.clone(),
            count: group.count,
            seeds: &group.seeds,
            example: *group.seeds.first()?,
            run: group.run.as_deref(),
            details: Vec::new(),
        })
    }

    fn of_row(number: usize, row: &'a CaseRow, sweep: &'a Sweep) -> Option<Self> {
        // For the failure of a server, the sweep stores the shortest run instead of the first.
        let mut stored = sweep.groups.iter().filter(|it| it.run.is_some() && row.is_of_server());
        let group = stored.find(|it| it.seeds.first().is_some_and(|it| row.seeds.contains(it)));
        let (seeds, run) = group.map_or((&row.seeds, &row.run), |it| (&it.seeds, &it.run));
        Some(Self {
            row: Some((number, row)),
            validity: row.verdict.validity(),
            label: row.result().to_owned(),
            sentence: row.headline(),
            count: row.seeds.len() as u64,
            seeds: &row.seeds,
            example: *seeds.first()?,
            run: run.as_deref(),
            details: Vec::new(),
        })
    }

    /// Whether it keeps the sweep from being valid.
    pub(crate) fn counts(&self) -> bool {
        self.validity != Validity::Valid
    }

    /// Its verdict in one word.
    pub(crate) fn result(&self) -> String {
        self.row.map_or_else(|| self.validity.to_string(), |_| self.label.clone())
    }

    /// Its row, unless that is the failure of a server.
    pub(crate) fn row_of_cases(&self) -> Option<&'a CaseRow> {
        self.row.map(|(_, row)| row).filter(|row| !row.is_of_server())
    }
}
