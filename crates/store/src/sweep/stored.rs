//! A sweep in `related.json`, which has a separate list for each kind of finding.

use std::collections::BTreeMap;
use std::mem::take;

use glomers_check::Validity;
use glomers_diagnosis::trail::Step;
use glomers_search::sweep::cases::{CaseTable, CaseTally};
use glomers_search::sweep::doubts::Doubt;
use glomers_search::sweep::effects::Effects;
use glomers_search::sweep::grid::Grid;
use glomers_search::sweep::rows::CaseRow;
use glomers_search::sweep::{Finding, Group};
use serde::{Deserialize, Serialize};

use super::{Coverage, NotableSeed, Sweep};

#[derive(Serialize, Deserialize)]
pub(super) struct StoredSweep {
    title: String,
    verdict: String,
    /// The failures.
    groups: Vec<StoredGroup>,
    #[serde(default)]
    doubts: Vec<StoredGroup>,
    /// The versions without this key stored only invalid sweeps.
    state: Option<Validity>,
    tried: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    not_judged: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<(String, String)>,
    #[serde(default)]
    grids: Vec<Grid>,
    #[serde(default)]
    effects: Effects,
    #[serde(default)]
    cases: StoredCases,
    #[serde(default)]
    is_of_service: bool,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    steps: BTreeMap<String, Vec<Step>>,
}

#[derive(Serialize, Deserialize)]
struct StoredGroup {
    /// The kinds of a failure, or the name of a doubt.
    kinds: Vec<String>,
    sentence: String,
    count: u64,
    /// The listed seeds, the example first.
    seeds: Vec<u64>,
    run: Option<String>,
    #[serde(default)]
    details: Vec<NotableSeed>,
    #[serde(default)]
    is_in_rows: bool,
    #[serde(default)]
    blocks_verdict: bool,
}

#[derive(Default, Serialize, Deserialize)]
struct StoredCases {
    tallies: Vec<CaseTally>,
    rows: Vec<CaseRow>,
    #[serde(default)]
    reads_state: bool,
}

impl From<Sweep> for StoredSweep {
    fn from(mut sweep: Sweep) -> Self {
        let Coverage { tried, not_judged, ignored, grids, effects, cases } = sweep.coverage;
        let mut store = |kinds, group: Group, blocks_verdict| StoredGroup {
            kinds,
            seeds: group.listed(),
            details: group.seeds.iter().filter_map(|seed| sweep.seeds.remove(seed)).collect(),
            sentence: group.sentence,
            count: group.count,
            run: group.run,
            is_in_rows: group.is_in_rows,
            blocks_verdict,
        };

        let mut rows = Vec::new();
        let mut groups = Vec::new();
        let mut doubts = Vec::new();
        for finding in sweep.findings {
            match finding {
                Finding::Row { row, .. } => rows.push(*row),
                Finding::Failure { failure, group } => {
                    groups.push(store(failure.into(), group, false));
                }
                Finding::Doubt { doubt, blocks_verdict, group } => {
                    doubts.push(store(vec![doubt.name().to_owned()], group, blocks_verdict));
                }
            }
        }

        Self {
            title: sweep.title,
            verdict: sweep.verdict,
            groups,
            doubts,
            state: Some(sweep.validity),
            tried,
            not_judged,
            ignored,
            grids,
            effects,
            cases: StoredCases { tallies: cases.tallies, rows, reads_state: cases.reads_state },
            is_of_service: sweep.is_of_service,
            steps: sweep.steps,
        }
    }
}

/// The file is untrusted, so this drops the findings without a seed or a known kind.
impl From<StoredSweep> for Sweep {
    fn from(stored: StoredSweep) -> Self {
        let StoredSweep { mut groups, mut doubts, tried, not_judged, ignored, .. } = stored;
        let StoredCases { tallies, rows, reads_state } = stored.cases;
        let seeds = groups.iter_mut().chain(&mut doubts).flat_map(|group| take(&mut group.details));
        let seeds = seeds.map(|notable| (notable.seed, notable)).collect();

        let rows = (1..).zip(rows).filter(|(_, row)| !row.seeds.is_empty());
        let rows = rows.map(|(number, row)| Finding::Row { number, row: Box::new(row) });
        let failures = groups.into_iter().filter_map(StoredGroup::into_failure);
        let doubts = doubts.into_iter().filter_map(StoredGroup::into_doubt);

        Self {
            title: stored.title,
            validity: stored.state.unwrap_or(Validity::Invalid),
            verdict: stored.verdict,
            is_of_service: stored.is_of_service,
            findings: rows.chain(failures).chain(doubts).collect(),
            seeds,
            steps: stored.steps,
            coverage: Coverage {
                tried,
                not_judged,
                ignored,
                grids: stored.grids,
                effects: stored.effects,
                cases: CaseTable { tallies, reads_state },
            },
        }
    }
}

impl StoredGroup {
    fn into_failure(mut self) -> Option<Finding> {
        let failure = take(&mut self.kinds).into();
        Some(Finding::Failure { failure, group: self.into_group()? })
    }

    fn into_doubt(self) -> Option<Finding> {
        let doubt = Doubt::from_name(self.kinds.first()?)?;
        let blocks_verdict = self.blocks_verdict;
        Some(Finding::Doubt { doubt, blocks_verdict, group: self.into_group()? })
    }

    fn into_group(self) -> Option<Group> {
        let Self { sentence, seeds, count, run, is_in_rows, .. } = self;
        Some(Group { sentence, example: *seeds.first()?, seeds, count, run, is_in_rows })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn group(kind: &str, seeds: &[u64], blocks_verdict: bool) -> Value {
        let details = seeds.iter().map(|seed| {
            json!({ "seed": seed, "sentence": "", "variation": "", "faults": [], "command": "" })
        });
        json!({
            "kinds": [kind], "sentence": "A sentence.", "count": 300, "seeds": seeds, "run": "name",
            "details": Vec::from_iter(details), "is_in_rows": false,
            "blocks_verdict": blocks_verdict,
        })
    }

    fn read(groups: &Value, doubts: &Value) -> Sweep {
        let stored = json!({ "title": "", "verdict": "", "groups": groups, "doubts": doubts });
        serde_json::from_value(stored).expect("it is a sweep")
    }

    #[test]
    fn findings_are_written_as_they_were_read() {
        let groups = json!([group("workload: lost", &[7, 3], false)]);
        let doubts = json!([group("late", &[1], false), group("inconclusive", &[2], true)]);
        let sweep = read(&groups, &doubts);
        let labels = Vec::from_iter(sweep.findings.ranked().into_iter().map(Finding::label));
        assert_eq!(labels, ["lost", "inconclusive", "recovered slowly"]);

        let written = serde_json::to_value(sweep).expect("a sweep is JSON");
        assert_eq!([&written["groups"], &written["doubts"]], [&groups, &doubts]);
        assert_eq!(written["state"], "invalid");
    }

    #[test]
    fn a_group_without_seeds_is_dropped() {
        let sweep = read(&json!([group("lost", &[], false)]), &json!([group("late", &[], false)]));
        assert_eq!(sweep.findings.iter().count(), 0);
    }
}
