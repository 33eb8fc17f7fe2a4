//! Gives each key of a history its own checker of a single object.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::{Checker, Operation, Process, Requirement, Validity, Value, Verdict, text};

pub(crate) struct PerKey {
    new: Box<dyn Fn() -> Box<dyn Checker>>,
    /// Whether each value is a pair of the key and the value. Otherwise the key is under `:key`.
    has_pairs: bool,
    checkers: BTreeMap<Value, Box<dyn Checker>>,
    /// The key of each open operation, which its completion may omit.
    open: FxHashMap<Process, Value>,
    /// Why the history can't be split.
    problem: Option<String>,
}

impl PerKey {
    pub(crate) fn new(has_pairs: bool, new: impl Fn() -> Box<dyn Checker> + 'static) -> Self {
        let (checkers, open) = Default::default();
        Self { new: Box::new(new), has_pairs, checkers, open, problem: None }
    }

    /// An entry's key and its value without the key.
    fn split(&mut self, entry: &Operation) -> Result<(Value, Value), &'static str> {
        let (own, value) = match entry.value.as_sequence() {
            Some([key, value]) if self.has_pairs => (Some(key), value),
            _ => (entry.get("key").filter(|_| !self.has_pairs), &entry.value),
        };
        let invoked = self.open.remove(&entry.process).filter(|_| !entry.is_invoke());
        let key = invoked.or(own.cloned()).ok_or("has no key")?;
        if own.is_some_and(|own| *own != key && !own.is_nil()) {
            return Err("and its invocation have different keys");
        }
        self.open.extend(entry.is_invoke().then(|| (entry.process, key.clone())));
        Ok((key, value.clone()))
    }
}

impl Checker for PerKey {
    fn observe(&mut self, entry: &Operation) {
        if entry.is_client() && self.problem.is_none() {
            match self.split(entry) {
                Ok((key, value)) => {
                    let checker = self.checkers.entry(key).or_insert_with(&self.new);
                    checker.observe(&Operation { value, ..entry.clone() });
                }
                Err(problem) => {
                    self.problem = Some(format!("Operation {} {problem}.", entry.index));
                }
            }
        }
    }

    fn requirement(&self) -> Requirement {
        (self.new)().requirement()
    }

    fn finish(self: Box<Self>) -> Verdict {
        if let Some(problem) = self.problem {
            return Verdict::unknown(problem);
        }
        let mut verdicts: Vec<(Value, Verdict)> =
            self.checkers.into_iter().map(|(key, checker)| (key, checker.finish())).collect();
        if verdicts.len() == 1 && !self.has_pairs {
            return verdicts.remove(0).1;
        }
        let validity = Validity::merge(verdicts.iter().map(|(_, verdict)| verdict.validity));
        let (mut results, mut failures, mut findings) = (Vec::new(), Vec::new(), Vec::new());
        for (key, verdict) in verdicts {
            let reasons = verdict.findings.into_iter().filter(|_| verdict.validity == validity);
            findings.extend(reasons.filter(|it| it.upstream_validity().is_none()).map(|finding| {
                let text = text!("Key {}: {}", &key, finding.text());
                finding.with_text(text)
            }));
            failures.extend((verdict.validity == Validity::Invalid).then(|| key.clone()));
            results.push((key, verdict.results));
        }
        let entries = [("results", Value::Map(results)), ("failures", Value::Vector(failures))];
        Verdict { findings, ..Verdict::new(validity, entries) }
    }
}
