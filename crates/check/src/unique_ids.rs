//! Checks that generated ids are unique.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::hash_map::Entry;

use rustc_hash::FxHashMap;

use crate::checker::upstream_finding;
use crate::sort::CompactSort;
use crate::wording::{node_of, report_first};
use crate::{
    Checker, Finding, FindingKind, Mode, Operation, OperationKind, Process, Requirement, Stats,
    Validity, Value, Verdict, text,
};

/// Checks that no two successful `generate` operations returned the same id.
///
/// Ids may be anything; they are compared as [`Value`]s are. A history in which none was
/// acknowledged is unknown; [`Mode::Compat`] calls it valid, as Maelstrom does.
///
/// Takes constant time per operation and stores every id: about 40 bytes for an integer, and about
/// 70 plus its length for a string. Source and result keys: `unique-ids` in `jepsen.checker`.
/// `:duplicated` shows the 48 most frequent duplicates, and `:range` the smallest and the greatest
/// id.
#[derive(Debug)]
pub struct UniqueIds {
    mode: Mode,
    /// Maelstrom's verdict also depends on these statistics.
    stats: Stats,
    attempted_count: u64,
    acknowledged_count: u64,
    seen: Seen,
    range: Option<(Value, Value)>,
    duplicates: BTreeMap<Value, Duplicate>,
}

/// How many of the duplicated ids the results show.
const SHOWN_COUNT: usize = 48;

/// An id that was returned more than once.
#[derive(Clone, Copy, Debug)]
struct Duplicate {
    count: u64,
    /// The first operation that received it.
    first: Receiver,
    /// The second operation that received it.
    second: Receiver,
}

/// An operation that received an id. It is stored for every id, so it is kept small.
#[derive(Clone, Copy, Debug)]
struct Receiver {
    index: u64,
    client: u64,
}

/// Each id with the first operation that received it. Split by type to save memory.
#[derive(Debug, Default)]
struct Seen {
    integers: FxHashMap<i64, Receiver>,
    texts: FxHashMap<Box<str>, Receiver>,
    others: FxHashMap<Value, Receiver>,
}

impl Seen {
    /// The first operation that received `id`. If the id is new, records `receiver` and returns
    /// `None`.
    fn first(&mut self, id: &Value, receiver: Receiver) -> Option<Receiver> {
        if let Some(number) = id.as_int().and_then(|number| i64::try_from(number).ok()) {
            return match self.integers.entry(number) {
                Entry::Occupied(first) => Some(*first.get()),
                Entry::Vacant(free) => {
                    free.insert(receiver);
                    None
                }
            };
        }
        // Avoid allocating a string that is already known.
        match id {
            Value::String(text) => {
                let first = self.texts.get(text.as_str()).copied();
                first.or_else(|| self.texts.insert(text.as_str().into(), receiver))
            }
            other => {
                let first = self.others.get(other).copied();
                first.or_else(|| self.others.insert(other.clone(), receiver))
            }
        }
    }
}

impl UniqueIds {
    /// A checker in this mode.
    pub fn new(mode: Mode) -> Self {
        Self {
            mode,
            stats: Stats::new(Mode::Compat),
            attempted_count: 0,
            acknowledged_count: 0,
            seen: Seen::default(),
            range: None,
            duplicates: BTreeMap::new(),
        }
    }

    fn widen_range(&mut self, id: &Value) {
        match &mut self.range {
            None => self.range = Some((id.clone(), id.clone())),
            Some((smallest, _)) if id < smallest => *smallest = id.clone(),
            Some((_, greatest)) if id > greatest => *greatest = id.clone(),
            Some(_) => {}
        }
    }

    /// The most frequent duplicates, sorted by id. On a tie, the greatest ids are kept.
    fn shown(&self) -> Value {
        let mut shown: Vec<(&Value, u64)> =
            self.duplicates.iter().map(|(id, duplicate)| (id, duplicate.count)).collect();
        shown.compact_sort_by_key(|(id, count)| Reverse((*count, *id)));
        shown.truncate(SHOWN_COUNT);
        shown.compact_sort_by_key(|(id, _)| *id);
        Value::Map(shown.into_iter().map(|(id, count)| (id.clone(), count.into())).collect())
    }

    fn findings(&self) -> Vec<Finding> {
        let mut by_time: Vec<(&Value, &Duplicate)> = self.duplicates.iter().collect();
        by_time.compact_sort_by_key(|(_, duplicate)| duplicate.second.index);
        let mut findings = Vec::new();
        report_first(
            &mut findings,
            &by_time,
            ["id is duplicated", "ids are duplicated"],
            |(id, duplicate)| {
                let Duplicate { first, second, .. } = duplicate;
                let [one, other] = [first, second].map(|by| node_of(Process::Client(by.client)));
                let text = text!("Id {} was returned by {}, and again by {}.", *id, one, other);
                let both = [first.index, second.index];
                Finding::of(FindingKind::Duplicated, text, both).violated_by(both).about(id)
            },
        );
        findings
    }
}

impl Checker for UniqueIds {
    fn observe(&mut self, operation: &Operation) {
        self.stats.observe(operation);
        let Process::Client(client) = operation.process else { return };
        if operation.f != "generate" {
            return;
        }
        match operation.kind {
            OperationKind::Invoke => self.attempted_count += 1,
            OperationKind::Ok => {
                self.acknowledged_count += 1;
                let id = &operation.value;
                self.widen_range(id);
                let receiver = Receiver { index: operation.index, client };
                if let Some(first) = self.seen.first(id, receiver) {
                    let new = Duplicate { count: 1, first, second: receiver };
                    self.duplicates.entry(id.clone()).or_insert(new).count += 1;
                }
            }
            OperationKind::Fail | OperationKind::Info => {}
        }
    }

    fn has_violation(&self) -> bool {
        !self.duplicates.is_empty()
    }

    /// No requirement: each id is checked on its own.
    fn requirement(&self) -> Requirement {
        Requirement::Entries
    }

    fn finish(self: Box<Self>) -> Verdict {
        let upstream = Validity::from(self.duplicates.is_empty());
        let is_unchecked = self.mode == Mode::Strict && self.acknowledged_count == 0;
        let validity = if is_unchecked { Validity::Unknown } else { upstream };
        let mut findings = self.findings();
        if is_unchecked {
            findings.push(Finding::new("No id was generated, so nothing was checked.", []));
            findings.extend(upstream_finding(validity, upstream.max(self.stats.validity())));
        }
        let shown = self.shown();
        let (smallest, greatest) = self.range.unwrap_or_default();
        let entries = [
            ("attempted-count", Value::from(self.attempted_count)),
            ("acknowledged-count", self.acknowledged_count.into()),
            ("duplicated-count", self.duplicates.len().into()),
            ("duplicated", shown),
            ("range", Value::Vector(vec![smallest, greatest])),
        ];
        Verdict { findings, ..Verdict::new(validity, entries) }
    }
}
