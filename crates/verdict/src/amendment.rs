//! Adds what control runs have shown to the facts of a finished run, and decides it again.

use glomers_check::{CompactSort, Finding, Validity, Value};
use glomers_plan::Plan;

use crate::cases::Ruling;
use crate::cases::checker::checker_with_rulings;
use crate::conclusion::Conclusion;
use crate::decision::{Outcome, decide};
use crate::facts::{Check, Part};
use crate::findings::bounded;
use crate::results::{Entry, add_entry, render};
use crate::sentence;
use crate::warnings::{self, Warning, WarningKind};

impl Conclusion {
    /// Adds the rulings that took other runs. Each replaces an earlier one on its failure.
    pub fn add_rulings(&mut self, plan: &Plan, rulings: Vec<Ruling>) {
        let facts = &mut self.facts;
        facts.is_examined = true;
        facts.rulings.retain(|old| rulings.iter().all(|new| new.failure != old.failure));
        facts.rulings.extend(rulings);

        let mut checker = checker_with_rulings(&facts.rulings);
        facts.account.test.history.iter().for_each(|entry| checker.observe(entry));
        let verdict = checker.finish();
        facts.checks.retain(|check| check.part != Part::Workload);
        facts.checks.push(Check::of_history(Part::Workload, &verdict, true));
        self.decide_again(plan, Entry::Part(Part::Workload, verdict.results));
    }

    /// Adds a reason why the run may have passed only by chance.
    pub fn add_doubt(&mut self, plan: &Plan, reason: String) {
        let results = Value::record([("error", Value::string(&reason))]);
        let findings = vec![Finding::new(reason, [])];
        self.facts.checks.push(Check::new(Part::VirtualTime, Validity::Unknown, findings));
        self.decide_again(plan, Entry::Part(Part::VirtualTime, results));
    }

    fn decide_again(&mut self, plan: &Plan, changed: Entry) {
        let outcome = decide(&self.facts);
        let rendered = render(vec![changed], &outcome);
        for (part, _) in &outcome.parts {
            if let Some(results) = rendered.get(part.key()) {
                add_entry(&mut self.results, part.key(), results.clone());
            }
        }
        let Outcome { validity, findings, mut doubts, mut remarks, failure, excused, .. } = outcome;
        if validity == Validity::Invalid {
            remarks.append(&mut doubts);
        }
        self.replace_remarks(remarks);
        self.results.insert("valid?", validity.to_value());
        self.validity = validity;
        self.failure = (validity == Validity::Invalid).then_some(failure);
        self.excused = excused.filter(|_| validity == Validity::Unknown);
        self.findings = bounded([findings, doubts].concat());
        self.headline = sentence::take_headline(&mut self.findings);
        self.sentence =
            sentence::verdict(plan, &self.facts, validity, self.counts, self.headline.as_ref());
    }

    fn replace_remarks(&mut self, remarks: Vec<Finding>) {
        self.warnings.retain(|warning| warning.kind != WarningKind::Checker);
        self.warnings.extend(remarks.into_iter().map(Warning::of_finding));
        self.warnings.compact_sort_by_key(|warning| warning.kind);
        self.results.remove("warnings");
        if !self.warnings.is_empty() {
            add_entry(&mut self.results, "warnings", warnings::to_value(&self.warnings));
        }
    }
}
