//! The results of a search as a map, for `--format json` and `--format edn`.

use glomers_check::Value;
use glomers_search::sweep::Group;
use glomers_store::sweep::Coverage;

use super::{Search, Seeds, Summary};

type Entry = (&'static str, Value);

impl Summary<'_> {
    pub(super) fn results(&self) -> Value {
        let findings = self.findings();
        let Coverage { effects, cases, .. } = &self.sweep.coverage;
        let failures = findings.failures().map(|(it, group)| self.group(it.signs(), group));
        let doubts = findings.doubts().map(|(it, group)| self.group(&[it.name().into()], group));

        let mut entries = vec![
            ("workload", self.workload.into()),
            self.counts(),
            ("failures", Value::Vector(failures.collect())),
        ];
        entries.extend(unless_empty("doubts", doubts.collect()));
        if !effects.rows.is_empty() {
            entries.push(("strategies", effects.to_value()));
        }
        if let Search::Seeds(seeds) = &self.search {
            entries.extend(optional_entries(seeds));
        }
        if !cases.tallies.is_empty() || findings.has_rows() {
            let rows = findings.rows().map(|(_, row)| row.to_value());
            entries.push(("cases", cases.to_value()));
            entries.push(("rows", Value::Vector(rows.collect())));
        }
        entries.push(("valid?", self.validity().to_value()));
        Value::record(entries)
    }

    /// How many seeds or orders were tried.
    fn counts(&self) -> Entry {
        match &self.search {
            Search::Seeds(Seeds { report, reused, .. }) => {
                let tally = report.tally();
                let counts = [
                    ("count", report.results().len() as u64),
                    ("valid", tally.valid),
                    ("invalid", tally.invalid),
                    ("unknown", tally.unknown + tally.inconclusive),
                    ("inconclusive", tally.inconclusive),
                    ("reused", *reused as u64),
                ];
                ("seeds", Value::record(counts))
            }
            Search::Orders(orders) => {
                let count = Value::from(orders.tried);
                ("orders", Value::record([("count", count), ("complete?", orders.are_all.into())]))
            }
        }
    }

    /// The map of a failure or a doubt.
    fn group(&self, kinds: &[String], group: &Group) -> Value {
        let mut value = Value::record([
            ("kinds", Value::Vector(kinds.iter().map(Value::string).collect())),
            ("sentence", Value::string(&group.sentence)),
            ("seeds", Value::Vector(group.seeds.iter().map(|&seed| seed.into()).collect())),
        ]);
        if let Some(directory) = self.directory(group) {
            value.insert("directory", Value::string(directory.to_string_lossy()));
        }
        value
    }
}

/// The coverage of a sweep's plan, and what it has excused or left without a verdict.
fn optional_entries(seeds: &Seeds<'_>) -> Vec<Entry> {
    let report = &seeds.report;
    let counted = |messages: Vec<(&str, u64)>| {
        let entry = |(message, count): (&str, u64)| {
            Value::record([("message", Value::from(message)), ("count", count.into())])
        };
        messages.into_iter().map(entry).collect()
    };

    let mut entries = Vec::new();
    if let Some(coverage) = report.plan_coverage() {
        let key = if coverage.has_episodes() { "recoveries" } else { "coverage" };
        entries.push((key, coverage.to_value()));
    }
    entries.extend(unless_empty("allowed-failures", counted(report.allowed_messages())));
    entries.extend(unless_empty("excused-exits", counted(report.excused_exits())));
    entries.extend(unless_empty("unjudged", seeds.suspects().map(|it| it.to_value()).collect()));
    entries
}

fn unless_empty(key: &'static str, values: Vec<Value>) -> Option<Entry> {
    (!values.is_empty()).then_some((key, Value::Vector(values)))
}
