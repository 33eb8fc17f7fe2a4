//! How far the data was compared after a sweep's faults. The last line of its report and the lines
//! on what is not judged both come from here, so they agree.

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::Value;
use glomers_data::{DataCheck, Gap, IgnoredData};
use glomers_protocol::text::{count, grouped, list};

/// The comparisons after the faults that were tried.
#[derive(Debug, Default)]
pub(super) struct Comparisons<'a> {
    /// The most complete one after each fault, by its index in the plan.
    checks: BTreeMap<usize, &'a DataCheck>,
    ignored: BTreeSet<&'a IgnoredData>,
    /// Each change that has had a self-test, with its operation.
    changes: BTreeSet<(&'a str, &'a str)>,
    /// The operations whose changes each rule hides.
    unseen: BTreeMap<&'a IgnoredData, BTreeSet<&'a str>>,
}

/// How much of the data was compared after one fault.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Share {
    Nothing,
    Part,
    All,
}

impl Share {
    fn of(check: &DataCheck) -> Self {
        match (check.is_read, check.gaps.is_empty()) {
            (false, _) => Self::Nothing,
            (true, false) => Self::Part,
            (true, true) => Self::All,
        }
    }
}

impl<'a> Comparisons<'a> {
    pub(super) fn add(&mut self, fault: usize, check: &'a DataCheck) {
        let known = self.checks.entry(fault).or_insert(check);
        if Share::of(known) < Share::of(check) {
            *known = check;
        }
        self.ignored.extend(&check.ignored);
        let Some(operation) = check.operation.as_deref() else { return };
        self.changes.extend(check.self_test.changes.iter().map(|name| (operation, name.as_str())));
        for rule in &check.self_test.unseen {
            self.unseen.entry(rule).or_default().insert(operation);
        }
    }

    fn count(&self, share: &Share) -> usize {
        self.checks.values().filter(|check| Share::of(check) == *share).count()
    }

    /// After how many faults all data was compared. `None` for the results of earlier versions.
    pub(super) fn complete(&self) -> Option<usize> {
        (!self.checks.is_empty()).then(|| self.count(&Share::All))
    }

    /// After how many faults only a part of it was.
    pub(super) fn partial(&self) -> usize {
        self.count(&Share::Part)
    }

    /// Whether any data was compared.
    pub(super) fn has_any(&self) -> bool {
        self.count(&Share::Nothing) < self.checks.len()
    }

    /// `data compared after 12 of 14, in part after 2`. `tried` is the text of that 14.
    pub(super) fn describe(&self, tried: &str) -> Option<String> {
        let complete = grouped(self.complete()? as u64);
        Some(match self.partial() as u64 {
            0 => format!("data compared after {complete} of {tried}"),
            part => {
                format!(
                    "data compared after {complete} of {tried}, in part after {}",
                    grouped(part)
                )
            }
        })
    }

    /// A sentence on each reason for a missing or limited comparison, and on each unseen change.
    pub(super) fn not_judged(&self) -> Vec<String> {
        let mut counts = BTreeMap::<Gap, u64>::new();
        for gap in self.checks.values().flat_map(|check| &check.gaps) {
            *counts.entry(*gap).or_default() += 1;
        }
        let gaps = counts.into_iter().map(|(gap, faults)| gap.sentence(&count(faults, "fault")));
        let unseen = self.unseen.iter().map(|(IgnoredData { name, variation }, operations)| {
            format!("the change of `{name}` by {}: {}", list(operations, 1), variation.reason())
        });
        gaps.chain(unseen).collect()
    }

    /// The tables and fields that have differed after a fault without counting, with the reasons.
    pub(super) fn ignored(&self) -> Vec<(String, String)> {
        self.ignored.iter().map(|it| (it.name.clone(), it.variation.reason().to_owned())).collect()
    }

    /// The self-tests as a map of the results.
    pub(super) fn self_tests(&self) -> Value {
        let mut unseen = Vec::new();
        for (IgnoredData { name, variation }, operations) in &self.unseen {
            unseen.extend(operations.iter().map(|operation| {
                Value::record([
                    ("operation", Value::from(*operation)),
                    ("name", Value::string(name)),
                    ("reason", Value::from(variation.reason())),
                ])
            }));
        }
        Value::record([("changes", self.changes.len().into()), ("unseen", Value::Vector(unseen))])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_is_either_compared_or_listed_as_not_judged() {
        let complete = DataCheck { is_read: true, ..DataCheck::default() };
        let partial = DataCheck { is_read: true, ..DataCheck::omitted(Gap::ConcurrentRequests) };
        let omitted = DataCheck::omitted(Gap::StateFailed);
        let mut comparisons = Comparisons::default();
        let seeds = [(0, &complete), (1, &partial), (2, &omitted), (3, &partial), (3, &complete)];
        seeds.into_iter().for_each(|(fault, check)| comparisons.add(fault, check));

        let line = comparisons.describe("4");
        assert_eq!(line.as_deref(), Some("data compared after 2 of 4, in part after 1"));
        let gaps = [Gap::StateFailed, Gap::ConcurrentRequests].map(|gap| gap.sentence("1 fault"));
        assert_eq!(comparisons.not_judged(), gaps);
    }
}
