//! What became of a test program's cases in a sweep: a tally for each case, and a row for each
//! cause of failures.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use glomers_check::{Validity, Value};
use glomers_protocol::text::{count, grouped};
use serde::{Deserialize, Serialize};

use super::SeedResult;
use super::effects::Roster;
use super::rows::{self, CaseRow};
use crate::plan::cases::{CaseResult, CaseVerdict};
use crate::text::joined;

/// The cases of a sweep.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct CaseTable {
    /// In the order of the suite.
    pub tallies: Vec<CaseTally>,
    /// Their numbers count from 1.
    pub rows: Vec<CaseRow>,
    #[serde(default)]
    reads_state: bool,
}

/// One case in all seeds.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CaseTally {
    /// Its name.
    pub name: String,
    /// For each of [`CaseVerdict::ALL`], the seeds in which that was its worst verdict. Each
    /// fault of a batch counts.
    pub seeds: [u64; 5],
}

impl SeedResult {
    /// Whether the rows of its cases explain its verdict, and no other problem is as serious.
    pub(super) fn has_rows(&self) -> bool {
        let validity = Validity::from(self.validity);
        self.cases.iter().any(|it| it.counts() && it.reason.verdict().validity() == validity)
            && self.problems.iter().all(|problem| problem.validity() < validity)
    }

    /// Like [`Self::has_rows`], but the rows of servers count too.
    pub(super) fn is_in_rows(&self) -> bool {
        let failures = || self.problems.iter().filter(|it| it.validity() == Validity::Invalid);
        self.has_rows() || failures().next().is_some() && failures().all(|it| it.server.is_some())
    }
}

impl CaseTable {
    /// Sums the results by case, and groups their failures.
    pub fn new(roster: &Roster, results: &[SeedResult]) -> Self {
        let tally = |name: &String| CaseTally { name: name.clone(), seeds: [0; 5] };
        let mut tallies: Vec<_> = roster.cases.iter().map(tally).collect();
        let overlap = CaseResult::of_overlap();
        for result in results {
            let mut worst = BTreeMap::new();
            let is_batch = result.service.as_ref().is_some_and(|service| service.batch.is_some());
            let cases = result.proven_cases().filter(|case| !case.is_like(&overlap));
            for (index, case) in cases.enumerate() {
                let fault = (is_batch && !case.counts()).then_some(index);
                let verdict = worst.entry((&case.case, fault)).or_insert(CaseVerdict::Survived);
                *verdict = case.reason.verdict().min(*verdict);
            }
            for ((name, _), verdict) in worst {
                let index = tallies.iter().position(|it| it.name == *name).unwrap_or_else(|| {
                    tallies.push(tally(name));
                    tallies.len() - 1
                });
                tallies[index].seeds[verdict as usize] += 1;
            }
        }
        Self { tallies, rows: rows::of(results), reads_state: roster.reads_state }
    }

    /// A paragraph on how much the sweep has shown, if any case has met a fault.
    pub fn describe_totals(&self) -> Option<String> {
        let seeds =
            std::array::from_fn(|verdict| self.tallies.iter().map(|it| it.seeds[verdict]).sum());
        let all = CaseTally { name: String::new(), seeds };
        let has_names = self.tallies.iter().any(|tally| CaseResult::is_name(&tally.name));
        let (whole, named): (Vec<_>, Vec<_>) =
            self.tallies.iter().partition(|tally| has_names && tally.name == CaseResult::WHOLE);
        let tried = named.iter().filter(|tally| tally.worst().is_some()).count();
        let cases = count(named.len() as u64, "case");
        let mut text = format!("Faults reached {tried} of {cases}: {}.\n", all.counts());
        if let Some(whole) = whole.first() {
            let runs = count(whole.seeds.iter().sum(), "run");
            let _ = writeln!(
                text,
                "In {runs}, the test's results don't show which case met the fault."
            );
        }
        if all.worst()?.validity() == Validity::Valid
            && all.seeds[CaseVerdict::Survived as usize] == 0
            && !self.reads_state
        {
            text += "No case survived a fault, so this shows little more than that errors are \
                reported, and that the service recovers. To test what a fault leaves behind, \
                give the store a `state`, retry requests in the test, or add a `check`.\n";
        }
        Some(text + "\n")
    }

    /// The tallies and the rows, as entries of the results.
    pub fn to_entries(&self) -> [(&'static str, Value); 2] {
        let tally = |CaseTally { name, seeds }: &CaseTally| {
            let counts =
                CaseVerdict::ALL.map(|verdict| (verdict.name(), seeds[verdict as usize].into()));
            Value::record([("name", Value::string(name))].into_iter().chain(counts))
        };
        [
            ("cases", Value::Vector(self.tallies.iter().map(tally).collect())),
            ("rows", Value::Vector(self.rows.iter().map(CaseRow::to_value).collect())),
        ]
    }
}

impl CaseTally {
    /// `None` if no fault has reached it.
    pub fn worst(&self) -> Option<CaseVerdict> {
        CaseVerdict::ALL.into_iter().find(|verdict| self.seeds[*verdict as usize] > 0)
    }

    /// `12 survived, 3 interrupted`.
    pub fn counts(&self) -> String {
        let verdicts =
            CaseVerdict::ALL.into_iter().zip(self.seeds).rev().filter(|(_, seeds)| *seeds > 0);
        let name = |verdict: CaseVerdict| {
            if verdict == CaseVerdict::Review { "to review" } else { verdict.name() }
        };
        joined(
            verdicts.map(|(verdict, seeds)| format!("{} {}", grouped(seeds), name(verdict))),
            ", ",
        )
    }
}
