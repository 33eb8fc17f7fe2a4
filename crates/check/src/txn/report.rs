//! The verdict: anomalies as a results map, and as sentences.

use std::collections::{BTreeMap, BTreeSet};

use super::model::{Boundary, Model};
use super::options::Options;
use crate::anomaly::Anomaly;
use crate::anomaly::set::Set;
use crate::sort::CompactSort;
use crate::wording::{anomaly_label, more_remark};
use crate::{Finding, Subject, Text, Validity, Value, Verdict, text};

/// How many cases of one anomaly the results show. A broken node can produce one per operation.
const CASE_LIMIT: usize = 64;

/// How many cases of one anomaly get a finding.
const FINDING_LIMIT: usize = 3;

/// One occurrence of an anomaly.
pub(crate) struct Case {
    /// The entry in the results map.
    pub(crate) value: Value,
    /// The explanation for the user.
    pub(crate) text: Text,
    /// The indices of the operations that the sentence is about.
    pub(crate) operations: Vec<u64>,
    /// See [`Finding::violating`].
    pub(crate) violating: Vec<u64>,
    /// The written values that the sentence is about, with their keys.
    pub(crate) subjects: Vec<Subject>,
}

/// The cases of an anomaly: how many there are, and those that the results show.
pub(crate) struct Cases {
    limit: usize,
    pub(crate) count: usize,
    shown: Vec<Case>,
}

impl Cases {
    /// An empty list that shows at most `limit` cases.
    pub(crate) fn up_to(limit: usize) -> Self {
        Self { limit, count: 0, shown: Vec::new() }
    }

    /// Counts a case. `case` is called only if there is room to show it.
    pub(crate) fn add(&mut self, case: impl FnOnce() -> Case) {
        self.count += 1;
        if self.shown.len() < self.limit {
            self.shown.push(case());
        }
    }

    /// Findings for the first few cases, and one that counts the rest.
    pub(crate) fn findings(&self, anomaly: &str) -> Vec<Finding> {
        let finding = |case: &Case| {
            let text = text!("{}{}", anomaly_label(anomaly), &case.text);
            Finding::of(anomaly, text, case.operations.clone())
                .violated_by(case.violating.clone())
                .about_all(case.subjects.clone())
        };
        let mut findings: Vec<Finding> =
            self.shown.iter().take(FINDING_LIMIT).map(finding).collect();
        let more =
            [format!("case of {anomaly} was found"), format!("cases of {anomaly} were found")];
        findings.extend(more_remark(self.count - findings.len(), [&more[0], &more[1]]));
        findings
    }

    /// The values of the shown cases.
    pub(crate) fn into_values(self) -> Vec<Value> {
        self.shown.into_iter().map(|case| case.value).collect()
    }
}

/// All anomalies found in a history.
#[derive(Default)]
pub(crate) struct Report {
    found: BTreeMap<Anomaly, Cases>,
}

impl Report {
    /// Adds a case. `case` is called only if there is room to show it.
    pub(crate) fn add(&mut self, anomaly: Anomaly, case: impl FnOnce() -> Case) {
        self.found.entry(anomaly).or_insert_with(|| Cases::up_to(CASE_LIMIT)).add(case);
    }

    /// The kinds of anomalies found.
    pub(crate) fn anomalies(&self) -> impl Iterator<Item = Anomaly> + '_ {
        self.found.keys().copied()
    }

    /// Whether nothing was found.
    pub(crate) fn is_empty(&self) -> bool {
        self.found.is_empty()
    }

    /// Whether one of these was found.
    pub(crate) fn has_any_of(&self, anomalies: Set<Anomaly>) -> bool {
        self.anomalies().any(|anomaly| anomalies.contains(anomaly))
    }

    /// The shown cases of these anomalies.
    pub(crate) fn cases_of(&self, anomalies: Set<Anomaly>) -> impl Iterator<Item = &Case> {
        let found = self.found.iter().filter(move |(anomaly, _)| anomalies.contains(**anomaly));
        found.flat_map(|(_, cases)| &cases.shown)
    }

    /// Edits each case that gets a finding, the most severe first.
    pub(crate) fn edit_reported(
        &mut self,
        options: &Options,
        edit: &mut dyn FnMut(Anomaly, &mut Case),
    ) {
        let reported: Vec<Anomaly> =
            self.by_severity(options).iter().map(|(anomaly, _)| *anomaly).collect();
        for anomaly in reported {
            let cases = self.found.get_mut(&anomaly).into_iter().flat_map(|cases| &mut cases.shown);
            cases.take(FINDING_LIMIT).for_each(|case| edit(anomaly, case));
        }
    }

    /// The anomalies that the verdict reports, the most severe first.
    fn by_severity(&self, options: &Options) -> Vec<(Anomaly, &Cases)> {
        let prohibited = options.prohibited();
        let all = self.found.iter().map(|(anomaly, cases)| (*anomaly, cases));
        let mut reported: Vec<(Anomaly, &Cases)> =
            all.filter(|(anomaly, _)| is_reported(*anomaly, prohibited)).collect();
        // Once an anomaly is found, it does not matter that the transactions are independent.
        if reported.len() > 1 {
            reported.retain(|(anomaly, _)| *anomaly != Anomaly::EMPTY_TRANSACTION_GRAPH);
        }
        reported.compact_sort_by_key(|(anomaly, _)| {
            std::cmp::Reverse(Model::ruled_out(options.mode, [*anomaly]).iter().count())
        });
        reported
    }

    /// Like `verdict`, but a valid verdict becomes unknown if `undecided` gives a reason.
    pub(crate) fn verdict_unless(self, undecided: Option<String>, options: &Options) -> Verdict {
        let verdict = self.verdict(options);
        match undecided {
            Some(reason) if verdict.validity == Validity::Valid => Verdict::unknown(reason),
            _ => verdict,
        }
    }

    /// Compares the anomalies found with those that `options` prohibits.
    fn verdict(self, options: &Options) -> Verdict {
        let prohibited = options.prohibited();
        let findings: Vec<Finding> = self
            .by_severity(options)
            .into_iter()
            .flat_map(|(anomaly, cases)| cases.findings(anomaly.name()))
            .collect();
        let Boundary { not, also_not } = Model::boundary_in(options.mode, self.anomalies());
        let found: Set<Anomaly> = self.anomalies().collect();
        let reported: BTreeMap<Anomaly, Cases> = self
            .found
            .into_iter()
            .filter(|(anomaly, _)| is_reported(*anomaly, prohibited))
            .collect();
        let bad: Vec<Anomaly> =
            reported.keys().copied().filter(|anomaly| prohibited.contains(*anomaly)).collect();
        let validity = match (bad.is_empty(), reported.is_empty()) {
            (true, true) => {
                let undecided = options.undecided(found).map(Verdict::unknown);
                return undecided.unwrap_or_else(|| Verdict::bare(Validity::Valid));
            }
            (true, false) => Validity::Unknown,
            (false, _) => Validity::Invalid,
        };
        let types = reported.keys().map(|anomaly| Value::keyword(anomaly.name())).collect();
        let entries = reported.into_iter().map(|(anomaly, cases)| {
            (Value::keyword(anomaly.name()), Value::Vector(cases.into_values()))
        });
        let results = [
            ("anomaly-types", Value::List(types)),
            ("anomalies", Value::Map(entries.collect())),
            ("not", names(not)),
            ("also-not", names(also_not)),
        ];
        let mut verdict = Verdict::new(validity, results);
        verdict.findings = findings;
        verdict
    }
}

fn names(models: Set<Model>) -> Value {
    let names: BTreeSet<&str> = models.iter().map(Model::name).collect();
    Value::Set(names.into_iter().map(Value::keyword).collect())
}

fn is_reported(anomaly: Anomaly, prohibited: Set<Anomaly>) -> bool {
    prohibited.contains(anomaly) || anomaly == Anomaly::EMPTY_TRANSACTION_GRAPH
}
