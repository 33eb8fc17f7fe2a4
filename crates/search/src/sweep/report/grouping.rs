//! Groups the results of a sweep into its findings.

use std::collections::BTreeMap;

use glomers_check::{CompactSort, Validity};
use glomers_verdict::{Failure, Tally};

use super::Report;
use crate::sweep::doubts::Doubt;
use crate::sweep::findings::{Finding, Findings, Group};
use crate::sweep::rows::CaseRow;
use crate::sweep::{SeedResult, Verdict};

impl Report {
    /// Groups the results by what they show.
    pub fn findings(&self) -> Findings {
        let rows = (1..).zip(CaseRow::of(&self.with_partial_results()));
        let rows = rows.map(|(number, row)| Finding::Row { number, row: Box::new(row) });
        rows.chain(self.failures()).chain(self.doubts()).collect()
    }

    fn failures(&self) -> Vec<Finding> {
        let by_failure = self.group_by(|run| run.failure.as_ref().map(Failure::identity));
        let mut groups = Vec::from_iter(by_failure.into_values());
        // Too few successes are weaker evidence than a safety violation, so such groups come last.
        groups.compact_sort_by_key(|runs| {
            let SeedResult { failure, operations, seed, .. } = runs[0];
            (failure.as_ref().is_some_and(Failure::is_about_success), *operations, *seed)
        });

        let finding = |runs: &Vec<&SeedResult>| {
            Some(Finding::Failure { failure: runs[0].failure.clone()?, group: group(runs) })
        };
        groups.iter().filter_map(finding).collect()
    }

    fn doubts(&self) -> Vec<Finding> {
        let untested = self.untested();
        let by_doubt = self.group_by(|run| {
            let is_discounted = untested.is_some() && run.validity == Verdict::Valid;
            let doubt = if is_discounted { Doubt::Inconclusive } else { Doubt::of(run)? };
            Some(doubt.identity(run))
        });
        let decided = Tally { unknown: 0, skipped: 0, ..self.tally() };

        let mut findings = Vec::new();
        for ((doubt, _), runs) in by_doubt {
            let mut group = group(&runs);
            if let (Doubt::Inconclusive, Some(reason)) = (doubt, untested) {
                group.sentence = reason.to_string();
            }
            let blocks_verdict = match doubt {
                Doubt::Unknown => true,
                Doubt::Inconclusive => decided.validity() == Validity::Unknown,
                Doubt::Excused | Doubt::Late => false,
            };
            findings.push(Finding::Doubt { doubt, blocks_verdict, group });
        }
        findings
    }

    /// The results that have each key, the shortest run first.
    fn group_by<K: Ord>(
        &self,
        key: impl Fn(&SeedResult) -> Option<K>,
    ) -> BTreeMap<K, Vec<&SeedResult>> {
        let mut groups: BTreeMap<K, Vec<&SeedResult>> = BTreeMap::new();
        for result in &self.results {
            if let Some(key) = key(result) {
                groups.entry(key).or_default().push(result);
            }
        }
        groups.values_mut().for_each(|runs| shortest_first(runs));
        groups
    }
}

fn shortest_first(runs: &mut [&SeedResult]) {
    runs.compact_sort_by_key(|run| (run.operations, run.seed));
}

fn group(runs: &[&SeedResult]) -> Group {
    let seeds = runs.iter().map(|run| run.seed).collect();
    let is_in_rows = runs.iter().all(|run| run.is_in_rows());
    Group { is_in_rows, ..Group::new(runs[0].message().to_owned(), seeds) }
}
