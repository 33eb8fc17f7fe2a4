//! What a sweep has found, as one list. Every report on the sweep is rendered from it.

use std::cmp::Reverse;

use glomers_check::{CompactSort, Validity};
use glomers_text::joined;
use glomers_verdict::Failure;

use super::doubts::Doubt;
use super::rows::CaseRow;

/// How many seeds of a group a page lists.
const MAX_LISTED_SEEDS: usize = 200;

/// The rows by number, then the failures, the shortest run first, and then the doubts.
#[derive(Debug, Clone, Default)]
pub struct Findings(Vec<Finding>);

/// Something that one or more seeds have shown.
#[derive(Debug, Clone)]
pub enum Finding {
    /// One cause of failures in a test program's cases, or one failure of a server.
    Row {
        /// Its number in reports, from 1.
        number: usize,
        /// The cause, and the seeds that had it.
        row: Box<CaseRow>,
    },
    /// Invalid seeds that failed in the same way.
    Failure {
        /// How the shortest run failed.
        failure: Failure,
        /// The seeds.
        group: Group,
    },
    /// Seeds that have not failed, but that deserve a look for the same reason.
    Doubt {
        /// The reason.
        doubt: Doubt,
        /// Whether these seeds keep the sweep from being valid.
        blocks_verdict: bool,
        /// The seeds.
        group: Group,
    },
}

/// The seeds that had one failure or doubt.
#[derive(Debug, Clone)]
pub struct Group {
    /// The verdict on the shortest run, in one sentence.
    pub sentence: String,
    /// The seeds, the shortest run first. A stored group has only the [listed](Self::listed) ones.
    pub seeds: Vec<u64>,
    /// How many seeds there are in all.
    pub count: u64,
    /// The seed whose run is stored, or else the first.
    pub example: u64,
    /// The name of the example's stored run.
    pub run: Option<String>,
    /// Whether the rows say all that is wrong with these seeds.
    pub is_in_rows: bool,
}

impl Findings {
    /// All findings, including the groups that only repeat rows.
    pub fn iter(&self) -> impl Iterator<Item = &Finding> {
        self.0.iter()
    }

    /// All findings, for linking them to their stored runs.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Finding> {
        self.0.iter_mut()
    }

    /// The findings that reports list: the most serious first, and no group that only repeats rows.
    pub fn ranked(&self) -> Vec<&Finding> {
        let mut ranked = Vec::from_iter(self.iter());
        ranked.retain(|finding| finding.group().is_none_or(|group| !group.is_in_rows));
        ranked.compact_sort_by_key(|finding| Reverse(finding.validity()));
        ranked
    }

    /// The rows, with their numbers.
    pub fn rows(&self) -> impl Iterator<Item = (usize, &CaseRow)> {
        self.iter().filter_map(Finding::row)
    }

    /// The failures, the shortest run first.
    pub fn failures(&self) -> impl Iterator<Item = (&Failure, &Group)> {
        self.iter().filter_map(|finding| match finding {
            Finding::Failure { failure, group } => Some((failure, group)),
            _ => None,
        })
    }

    /// The doubts, the most serious first.
    pub fn doubts(&self) -> impl Iterator<Item = (Doubt, &Group)> {
        self.iter().filter_map(|finding| match finding {
            Finding::Doubt { doubt, group, .. } => Some((*doubt, group)),
            _ => None,
        })
    }

    /// Whether there is a row.
    pub fn has_rows(&self) -> bool {
        self.rows().next().is_some()
    }

    /// Whether a seed is invalid.
    pub fn has_failures(&self) -> bool {
        self.failures().next().is_some()
    }

    /// The finding whose example illustrates `finding`. For the failure of a server, a sweep stores
    /// the shortest run instead of the first, so that row uses the example of its group.
    pub fn illustration<'a>(&'a self, finding: &'a Finding) -> &'a Finding {
        let Some((_, row)) = finding.row().filter(|(_, row)| row.is_of_server()) else {
            return finding;
        };
        let failures = self.iter().filter(|it| matches!(it, Finding::Failure { .. }));
        let mut stored = failures.filter(|failure| failure.run().is_some());
        stored.find(|failure| row.seeds.contains(&failure.example())).unwrap_or(finding)
    }
}

impl FromIterator<Finding> for Findings {
    fn from_iter<I: IntoIterator<Item = Finding>>(findings: I) -> Self {
        Self(Vec::from_iter(findings))
    }
}

impl IntoIterator for Findings {
    type Item = Finding;
    type IntoIter = std::vec::IntoIter<Finding>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl Finding {
    /// Its number and its row, if it is a row.
    pub fn row(&self) -> Option<(usize, &CaseRow)> {
        match self {
            Self::Row { number, row } => Some((*number, row)),
            Self::Failure { .. } | Self::Doubt { .. } => None,
        }
    }

    /// Its seeds, if it is a failure or a doubt.
    pub fn group(&self) -> Option<&Group> {
        match self {
            Self::Row { .. } => None,
            Self::Failure { group, .. } | Self::Doubt { group, .. } => Some(group),
        }
    }

    /// Valid for seeds that only deserve a look, such as those with an interrupted case.
    pub fn validity(&self) -> Validity {
        match self {
            Self::Row { row, .. } => row.verdict.validity(),
            Self::Failure { .. } => Validity::Invalid,
            Self::Doubt { blocks_verdict: true, .. } => Validity::Unknown,
            Self::Doubt { blocks_verdict: false, .. } => Validity::Valid,
        }
    }

    /// Whether it keeps the sweep from being valid.
    pub fn counts(&self) -> bool {
        self.validity() != Validity::Valid
    }

    /// Its verdict in one word.
    pub fn result(&self) -> String {
        match self {
            Self::Row { row, .. } => row.result().to_owned(),
            Self::Failure { .. } | Self::Doubt { .. } => self.validity().to_string(),
        }
    }

    /// Its kind, as reports and pages call it.
    pub fn label(&self) -> String {
        match self {
            Self::Row { number, .. } => format!("finding {number}"),
            Self::Failure { failure, .. } => joined(failure.short_kinds(), ", "),
            Self::Doubt { doubt, .. } => doubt.label().to_owned(),
        }
    }

    /// What is wrong, in one sentence.
    pub fn sentence(&self) -> String {
        match self {
            Self::Row { row, .. } => row.headline(),
            Self::Failure { group, .. } | Self::Doubt { group, .. } => group.sentence.clone(),
        }
    }

    /// How many seeds had it.
    pub fn count(&self) -> u64 {
        match self {
            Self::Row { row, .. } => row.seeds.len() as u64,
            Self::Failure { group, .. } | Self::Doubt { group, .. } => group.count,
        }
    }

    /// The seeds that a page lists, the example first.
    pub fn listed_seeds(&self) -> Vec<u64> {
        match self {
            Self::Row { row, .. } => row.seeds.clone(),
            Self::Failure { group, .. } | Self::Doubt { group, .. } => group.listed(),
        }
    }

    /// The seed that shows it best.
    pub fn example(&self) -> u64 {
        match self {
            Self::Row { row, .. } => row.seeds[0],
            Self::Failure { group, .. } | Self::Doubt { group, .. } => group.example,
        }
    }

    /// The name of its stored run.
    pub fn run(&self) -> Option<&str> {
        match self {
            Self::Row { row, .. } => row.run.as_deref(),
            Self::Failure { group, .. } | Self::Doubt { group, .. } => group.run.as_deref(),
        }
    }

    /// The name of its stored run, for changing it.
    pub fn run_mut(&mut self) -> &mut Option<String> {
        match self {
            Self::Row { row, .. } => &mut row.run,
            Self::Failure { group, .. } | Self::Doubt { group, .. } => &mut group.run,
        }
    }
}

impl Group {
    /// A group without a stored run. `seeds` must not be empty.
    pub fn new(sentence: String, seeds: Vec<u64>) -> Self {
        let count = seeds.len() as u64;
        Self { sentence, example: seeds[0], seeds, count, run: None, is_in_rows: false }
    }

    /// The seeds that a page lists: the example, and then the shortest other runs.
    pub fn listed(&self) -> Vec<u64> {
        let others = self.seeds.iter().copied().filter(|seed| *seed != self.example);
        [self.example].into_iter().chain(others).take(MAX_LISTED_SEEDS).collect()
    }
}
