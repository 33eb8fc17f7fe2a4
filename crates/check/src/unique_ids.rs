//! Checks that generated ids are unique.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::checker::upstream_finding;
use crate::moment::Moment;
use crate::wording::report_first;
use crate::{
    Checker, Finding, Mode, Operation, OperationKind, Requirement, Stats, Validity, Value, Verdict,
    text,
};

/// Checks that no two successful `generate` operations returned the same id.
///
/// Ids may be anything; they are compared as [`Value`]s are. A history in which none was
/// acknowledged is unknown; [`Mode::Compat`] calls it valid, as Maelstrom does.
///
/// Takes constant time per operation and stores every id: about 60 bytes for an integer, and about
/// 90 plus its length for a string. Source and result keys: `unique-ids` in `jepsen.checker`.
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
    first: Moment,
    /// The second operation that received it.
    second: Moment,
}

/// The ids so far, each with the position of its first operation in `receivers`. Split by type to
/// save memory.
#[derive(Debug, Default)]
struct Seen {
    integers: FxHashMap<i64, usize>,
    texts: FxHashMap<Box<str>, usize>,
    others: FxHashMap<Value, usize>,
    receivers: Vec<Moment>,
}

impl Seen {
    /// The first operation that received `id`. If the id is new, records `receiver` and returns
    /// `None`.
    fn first(&mut self, id: &Value, receiver: Moment) -> Option<Moment> {
        let next = self.receivers.len();
        let small = id.as_int().and_then(|number| i64::try_from(number).ok());
        // Avoid allocating for an id that is already known.
        let first = match (small, id) {
            (Some(number), _) => Some(*self.integers.entry(number).or_insert(next)),
            (None, Value::String(text)) => {
                let first = self.texts.get(text.as_str()).copied();
                first.or_else(|| self.texts.insert(text.as_str().into(), next))
            }
            (None, other) => {
                let first = self.others.get(other).copied();
                first.or_else(|| self.others.insert(other.clone(), next))
            }
        };
        let first = first.and_then(|first| self.receivers.get(first).copied());
        if first.is_none() {
            self.receivers.push(receiver);
        }
        first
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
        shown.sort_by_key(|(id, count)| Reverse((*count, *id)));
        shown.truncate(SHOWN_COUNT);
        shown.sort_by_key(|(id, _)| *id);
        Value::Map(shown.into_iter().map(|(id, count)| (id.clone(), count.into())).collect())
    }

    fn findings(&self) -> Vec<Finding> {
        let mut by_time: Vec<(&Value, &Duplicate)> = self.duplicates.iter().collect();
        by_time.sort_by_key(|(_, duplicate)| duplicate.second.index);
        let mut findings = Vec::new();
        report_first(
            &mut findings,
            &by_time,
            ["id is duplicated", "ids are duplicated"],
            |(id, duplicate)| {
                let Duplicate { first, second, .. } = duplicate;
                let text = text!(
                    "Id {} was returned twice: by {} and by {}.",
                    *id,
                    first.dated("generate"),
                    second.dated("generate")
                );
                Finding::of("duplicated", text, [first.index, second.index]).about(id)
            },
        );
        findings
    }
}

impl Checker for UniqueIds {
    fn observe(&mut self, operation: &Operation) {
        self.stats.observe(operation);
        if operation.f != "generate" || !operation.is_client() {
            return;
        }
        match operation.kind {
            OperationKind::Invoke => self.attempted_count += 1,
            OperationKind::Ok => {
                self.acknowledged_count += 1;
                let id = &operation.value;
                self.widen_range(id);
                if let Some(first) = self.seen.first(id, Moment::of(operation)) {
                    let new = Duplicate { count: 1, first, second: Moment::of(operation) };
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
