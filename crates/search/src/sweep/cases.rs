//! What became of each case of a test program in a sweep.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use glomers_check::{Validity, Value};
use glomers_protocol::text::{count, grouped};
use glomers_text::joined;
use glomers_verdict::cases::CaseVerdict;
use glomers_workloads::test_program::case_name;
use serde::{Deserialize, Serialize};

use super::SeedResult;
use super::effects::Roster;

/// The cases of a sweep.
#[derive(Debug, Clone, Default)]
pub struct CaseTable {
    /// In the order of the suite.
    pub tallies: Vec<CaseTally>,
    /// Whether a host has the key `state`.
    pub reads_state: bool,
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

impl CaseTable {
    /// Sums the results by case.
    pub fn new(roster: &Roster, results: &[SeedResult]) -> Self {
        let tally = |name: &String| CaseTally { name: name.clone(), seeds: [0; 5] };
        let mut tallies: Vec<_> = roster.cases.iter().map(tally).collect();
        for result in results {
            let mut worst = BTreeMap::new();
            let is_batch = result.service.as_ref().is_some_and(|service| service.batch.is_some());
            let cases = result.proven_cases().filter(|case| !case.is_of_overlap());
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
        Self { tallies, reads_state: roster.reads_state }
    }

    /// A paragraph on how much the sweep has shown, if any case has met a fault.
    pub fn describe_totals(&self) -> Option<String> {
        let seeds =
            std::array::from_fn(|verdict| self.tallies.iter().map(|it| it.seeds[verdict]).sum());
        let all = CaseTally { name: String::new(), seeds };
        let has_names = self.tallies.iter().any(|tally| case_name::is_named(&tally.name));
        let (whole, named): (Vec<_>, Vec<_>) =
            self.tallies.iter().partition(|tally| has_names && tally.name == case_name::WHOLE);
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

    /// The tallies as a list for the results.
    pub fn to_value(&self) -> Value {
        let tally = |CaseTally { name, seeds }: &CaseTally| {
            let counts =
                CaseVerdict::ALL.map(|verdict| (verdict.name(), seeds[verdict as usize].into()));
            Value::record([("name", Value::string(name))].into_iter().chain(counts))
        };
        Value::Vector(self.tallies.iter().map(tally).collect())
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
