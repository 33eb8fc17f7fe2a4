//! Splits a history by key, as `jepsen.independent` does.
//!
//! [`PerKey`] gives each key its own checker. [`Linearizability`](crate::linear::Linearizability)
//! keeps its own table of keys, because their searches share one budget. Both use [`take_key`].
//!
//! Jepsen copies the nemesis's operations into every key's history. No checker reads them, so they
//! are omitted here.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::{Checker, Finding, Operation, Process, Requirement, Validity, Value, Verdict, text};

/// Replaces a value `[key value]` with its second half, and returns the key. A compare-and-set may
/// be written as `[key old new]`. Any other value is left unchanged.
pub(crate) fn take_key(entry: &mut Operation) -> Option<Value> {
    let (Value::Vector(items) | Value::List(items)) = &mut entry.value else { return None };
    let (key, value) = match items.as_mut_slice() {
        [key, value] => (std::mem::take(key), std::mem::take(value)),
        [key, old, new] if entry.f == "cas" => {
            (std::mem::take(key), Value::Vector(vec![std::mem::take(old), std::mem::take(new)]))
        }
        _ => return None,
    };
    entry.value = value;
    Some(key)
}

/// The transaction in a pair `[key transaction]`, which may be nil or empty.
///
/// A transaction of two steps is never such a pair: its second half begins with a function, where
/// a transaction has a step.
pub(crate) fn keyed_transaction(value: &Value) -> Option<&Value> {
    let [_, transaction] = value.as_sequence()? else { return None };
    let is_step = |step: &Value| matches!(step.as_sequence(), Some([Value::Keyword(_), ..]));
    let has_only_steps = transaction.as_sequence().is_some_and(|steps| steps.iter().all(is_step));
    (has_only_steps || transaction.is_nil()).then_some(transaction)
}

/// Gives each key of a history its own checker. The verdict is the worst of theirs.
pub(crate) struct PerKey {
    new: Box<dyn Fn() -> Box<dyn Checker>>,
    /// Whether each value is a pair of the key and the value. Otherwise the key is under `:key`.
    has_pairs: bool,
    checkers: BTreeMap<Value, Box<dyn Checker>>,
    /// The key of each open operation, which its completion may omit.
    open: FxHashMap<Process, Value>,
    /// Why the history can't be split.
    problem: Option<String>,
    has_violation: bool,
}

impl PerKey {
    pub(crate) fn new(has_pairs: bool, new: impl Fn() -> Box<dyn Checker> + 'static) -> Self {
        let (checkers, open) = Default::default();
        Self { new: Box::new(new), has_pairs, checkers, open, problem: None, has_violation: false }
    }

    /// Returns an entry's key, and removes it from the value.
    fn split(&mut self, entry: &mut Operation) -> Result<Value, &'static str> {
        let own = if self.has_pairs { take_key(entry) } else { entry.get("key").cloned() };
        if entry.is_invoke() {
            let key = own.ok_or("has no key")?;
            self.open.insert(entry.process, key.clone());
            return Ok(key);
        }

        let Some(invoked) = self.open.remove(&entry.process) else {
            return own.ok_or("has no key");
        };
        // An unsuccessful operation may have a reason of two parts in place of its value.
        let may_be_reason = self.has_pairs && !entry.is_ok();
        let is_other_key = own.is_some_and(|own| own != invoked && !own.is_nil());
        if is_other_key && !may_be_reason {
            return Err("and its invocation have different keys");
        }
        Ok(invoked)
    }
}

impl Checker for PerKey {
    fn observe(&mut self, entry: &Operation) {
        if !entry.is_client() || self.problem.is_some() {
            return;
        }
        let mut entry = entry.clone();
        match self.split(&mut entry) {
            Ok(key) => {
                let checker = self.checkers.entry(key).or_insert_with(&self.new);
                checker.observe(&entry);
                self.has_violation |= checker.has_violation();
            }
            Err(problem) => {
                self.problem = Some(format!("Operation {} {problem}.", entry.index));
            }
        }
    }

    fn has_violation(&self) -> bool {
        self.has_violation && self.problem.is_none()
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
            if verdict.validity == validity {
                let reasons = verdict.findings.into_iter();
                let reasons = reasons.filter(|finding| finding.upstream_validity().is_none());
                findings.extend(reasons.map(|finding| with_key(finding, &key)));
            }
            if verdict.validity == Validity::Invalid {
                failures.push(key.clone());
            }
            results.push((key, verdict.results));
        }
        let entries = [("results", Value::Map(results)), ("failures", Value::Vector(failures))];
        Verdict { findings, ..Verdict::new(validity, entries) }
    }
}

/// Names the key in a finding, unless the finding only continues the one before it.
fn with_key(finding: Finding, key: &Value) -> Finding {
    if finding.remark.is_some() {
        return finding;
    }
    let text = text!("Key {}: {}", key, finding.text());
    finding.with_text(text)
}
