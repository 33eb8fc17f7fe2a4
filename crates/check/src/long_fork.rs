//! Detects two reads that see two writes in opposite orders, with results as in Jepsen's
//! `long-fork` test.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use crate::checker::jepsen_finding;
use crate::moment::Moment;
use crate::txn::{Model, Options, RwRegister, VersionOrders};
use crate::wording::{Json, counted, report_first, transaction};
use crate::{
    Checker, Finding, FindingKind, Mode, Operation, Requirement, Validity, Value, Verdict, text,
};

/// The number of keys per read, which [`Mode::Compat`] enforces.
const GROUP_SIZE: usize = 2;

/// Checks that all reads agree on one order of the writes. The simplest violation is a long fork:
/// one read sees write A but not B, and another sees B but not A.
///
/// Transactions either write one key (`[[:w k v]]`), each key at most once, or read several
/// (`[[:r k v] …]`); the function `:f` does not matter. Snapshot isolation forbids long forks, and
/// so does everything stronger; parallel snapshot isolation allows them. Recency of reads and
/// real-time order are not checked.
///
/// In strict mode the transactions are checked as [registers](RwRegister) under snapshot isolation.
/// [`Mode::Compat`] follows Jepsen's `long-fork`: it compares only reads of exactly the same keys
/// and trusts every value. Its verdict is unknown if a read does not have exactly two keys, or if
/// reads show different values for one key. In both modes, a second write to a key makes the
/// verdict unknown.
///
/// Source and result keys: `jepsen.tests.long-fork`. One fork is reported for each pair of keys.
#[derive(Debug)]
pub struct LongFork {
    mode: Mode,
    registers: Box<RwRegister>,
    written: FxHashSet<Value>,
    /// The first write to a key that was already written.
    rewritten: Option<(Moment, Value)>,
    reads: Vec<Read>,
}

#[derive(Debug)]
struct Read {
    at: Moment,
    /// The keys read and their values, sorted by key, without duplicates.
    keys: Vec<(Value, Value)>,
    operation: Operation,
}

/// Two reads that no order of two writes explains.
struct Fork<'a> {
    keys: (&'a Value, &'a Value),
    reads: (&'a Read, &'a Read),
}

impl LongFork {
    /// A checker in this mode, with a group size of two keys.
    pub fn new(mode: Mode) -> Self {
        Self {
            mode,
            registers: snapshot_isolation(),
            written: FxHashSet::default(),
            rewritten: None,
            reads: Vec::new(),
        }
    }

    /// One fork for each pair of keys that has any, in key order. With `within_groups`, only reads
    /// of the same keys are compared.
    fn forks(&self, within_groups: bool) -> Vec<Fork<'_>> {
        type Sides<'a> = [Option<&'a Read>; 2];
        let mut groups: BTreeMap<Vec<&Value>, Vec<&Read>> = BTreeMap::new();
        for read in &self.reads {
            let group = if within_groups {
                read.keys.iter().map(|(key, _)| key).collect()
            } else {
                Vec::new()
            };
            groups.entry(group).or_default().push(read);
        }
        let mut forks = Vec::new();
        for reads in groups.into_values() {
            // For two keys, the first read that saw only the lesser one, and the first that saw
            // only the greater one.
            let mut seen: BTreeMap<(&Value, &Value), Sides<'_>> = BTreeMap::new();
            for read in reads {
                for (index, (key, value)) in read.keys.iter().enumerate() {
                    for (other, other_value) in &read.keys[index + 1..] {
                        if value.is_nil() != other_value.is_nil() {
                            let side = usize::from(value.is_nil());
                            seen.entry((key, other)).or_default()[side].get_or_insert(read);
                        }
                    }
                }
            }
            forks.extend(seen.into_iter().filter_map(|(keys, sides)| match sides {
                [Some(first), Some(second)] => Some(Fork { keys, reads: (first, second) }),
                _ => None,
            }));
        }
        forks
    }

    /// Why Jepsen's checker would give up, if it would.
    fn illegal(&self) -> Option<String> {
        if let Some(read) = self.reads.iter().find(|read| read.keys.len() != GROUP_SIZE) {
            let (count, size) = (read.keys.len(), GROUP_SIZE);
            return Some(format!(
                "Operation {} reads {}, but Jepsen's checker expects {size}.",
                read.at.index,
                counted(count, "key")
            ));
        }
        let mut shown: FxHashMap<(&Value, Vec<&Value>), &Value> = FxHashMap::default();
        for read in &self.reads {
            let group: Vec<&Value> = read.keys.iter().map(|(key, _)| key).collect();
            for (key, value) in read.keys.iter().filter(|(_, value)| !value.is_nil()) {
                let former = *shown.entry((key, group.clone())).or_insert(value);
                if former != value {
                    return Some(format!(
                        "Key {} was written once, but reads returned both {} and {}.",
                        Json(key),
                        Json(former),
                        Json(value)
                    ));
                }
            }
        }
        None
    }
}

impl Fork<'_> {
    fn finding(&self) -> Finding {
        let Self { keys: (key, other), reads: (first, second) } = self;
        let text = text!(
            "Long fork: {} saw the write to key {} but not to key {}, and {} saw the opposite.",
            transaction(first.at.index),
            *key,
            *other,
            transaction(second.at.index)
        );
        let mut operations = [first.at.index, second.at.index];
        operations.sort_unstable();
        Finding::of(FindingKind::LongFork, text, operations)
    }
}

impl Checker for LongFork {
    fn observe(&mut self, operation: &Operation) {
        self.registers.observe(operation);
        if !operation.is_client() {
            return;
        }
        let mut keys: BTreeMap<Value, Value> = BTreeMap::new();
        for step in operation.value.as_sequence().unwrap_or_default() {
            match step.as_sequence() {
                Some([function, key, value]) if function.as_keyword() == Some("r") => {
                    keys.insert(key.clone(), value.clone());
                }
                Some([function, key, _]) if function.as_keyword() == Some("w") => {
                    if operation.is_invoke() && !self.written.insert(key.clone()) {
                        self.rewritten.get_or_insert_with(|| (Moment::of(operation), key.clone()));
                    }
                }
                _ => return,
            }
        }
        if operation.is_ok() && !keys.is_empty() {
            let keys = keys.into_iter().collect();
            self.reads.push(Read { at: Moment::of(operation), keys, operation: operation.clone() });
        }
    }

    fn requirement(&self) -> Requirement {
        Requirement::Operations
    }

    fn finish(mut self: Box<Self>) -> Verdict {
        const MORE: [&str; 2] = ["long fork was found", "long forks were found"];
        let registers = std::mem::replace(&mut self.registers, snapshot_isolation()).finish();
        let within_groups = self.forks(true);
        let illegal = self.illegal();
        let jepsen = match (&self.rewritten, &illegal) {
            (Some(_), _) | (None, Some(_)) => Validity::Unknown,
            (None, None) => Validity::from(within_groups.is_empty()),
        };
        let mut findings = Vec::new();
        let (validity, forks) = match (self.mode, &self.rewritten) {
            (_, Some((at, key))) => {
                let sentence = format!(
                    "Operation {} writes key {} again, but each key may be written only once.",
                    at.index,
                    Json(key)
                );
                findings.push(Finding::new(sentence, [at.index]));
                (Validity::Unknown, within_groups)
            }
            (Mode::Compat, None) => {
                findings.extend(illegal.map(|sentence| Finding::new(sentence, [])));
                report_first(&mut findings, &within_groups, MORE, Fork::finding);
                (jepsen, within_groups)
            }
            (Mode::Strict, None) => {
                let forks = self.forks(false);
                report_first(&mut findings, &forks, MORE, Fork::finding);
                if forks.is_empty() {
                    findings = registers.findings;
                }
                (registers.validity, forks)
            }
        };
        findings.extend(jepsen_finding(validity, jepsen));
        let is_early = |read: &&Read| read.keys.iter().all(|(_, value)| value.is_nil());
        let is_late = |read: &&Read| read.keys.iter().all(|(_, value)| !value.is_nil());
        let mut entries = vec![
            ("reads-count", Value::from(self.reads.len())),
            ("early-read-count", self.reads.iter().filter(is_early).count().into()),
            ("late-read-count", self.reads.iter().filter(is_late).count().into()),
        ];
        if !forks.is_empty() {
            let pair = |fork: &Fork<'_>| {
                let (first, second) = fork.reads;
                Value::Vector(vec![
                    first.operation.to_tagged_value(),
                    second.operation.to_tagged_value(),
                ])
            };
            entries.push(("forks", Value::List(forks.iter().map(pair).collect())));
        }
        if let Some((_, key)) = &self.rewritten {
            entries.push((
                "error",
                Value::Vector(vec![Value::keyword("multiple-writes"), key.clone()]),
            ));
        }
        Verdict { findings, ..Verdict::new(validity, entries) }
    }
}

fn snapshot_isolation() -> Box<RwRegister> {
    let options =
        Options { models: vec![Model::known("snapshot-isolation")], ..Options::default() };
    Box::new(RwRegister::new(options, VersionOrders::NONE))
}
