//! Checks that inserts and full reads are strictly serializable, with results as in Jepsen's
//! `comments` test.

use std::sync::{Mutex, PoisonError};

use rustc_hash::FxHashMap;

use crate::checker::jepsen_finding;
use crate::linear::Linearizability;
use crate::linear::models::{Builtin, Set};
use crate::moment::Moment;
use crate::sort::CompactSort;
use crate::wording::report_first;
use crate::{Checker, Finding, FindingKind, Mode, Name, Operation, Validity, Value, Verdict, text};

/// Checks that inserts (`write`) and reads of all inserted values (`read`) are strictly
/// serializable, that is, that they behave like a linearizable [`Set`].
///
/// [`Mode::Compat`] follows Jepsen's `comments` test for CockroachDB: a read that shows an insert
/// must also show every insert acknowledged before that one began. It does not compare reads with
/// each other, or with the inserts acknowledged before them. The result keys are those of Jepsen's
/// test.
#[derive(Debug)]
pub struct Comments {
    mode: Mode,
    /// Never locked: the mutex only makes this type `Sync` and unwind safe.
    set: Mutex<Linearizability<Builtin>>,
    /// The number of each insert, by value.
    numbers: FxHashMap<Value, u32>,
    inserts: Vec<Insert>,
    /// Each read with the numbers of the inserts that it shows, in ascending order.
    reads: Vec<(Moment, Vec<u32>)>,
    /// Whether some read returned a value that is not a collection.
    has_unreadable: bool,
    /// A logical clock: the number of entries so far.
    clock: u64,
}

#[derive(Debug)]
struct Insert {
    value: Value,
    begin: u64,
    /// When it was acknowledged; `None` if it was not.
    end: Option<u64>,
    index: u64,
}

/// A read that shows one insert but lacks another that was acknowledged before the first began.
struct Lacking<'a> {
    read: Moment,
    missing: &'a Insert,
    shown: &'a Insert,
}

impl Comments {
    /// A checker in this mode.
    pub fn new(mode: Mode) -> Self {
        let set = Mutex::new(Linearizability::new(Builtin::Set(Set)));
        Self {
            mode,
            set,
            numbers: FxHashMap::default(),
            inserts: Vec::new(),
            reads: Vec::new(),
            has_unreadable: false,
            clock: 0,
        }
    }

    fn set(&mut self) -> &mut Linearizability<Builtin> {
        self.set.get_mut().unwrap_or_else(PoisonError::into_inner)
    }

    fn lacking(&self) -> Vec<Lacking<'_>> {
        let ended = self.inserts.iter().filter_map(|insert| Some((insert.end?, insert)));
        let mut acknowledged: Vec<(u64, &Insert)> = ended.collect();
        acknowledged.compact_sort_by_key(|(end, _)| *end);
        let lacks = |(read, numbers): &(Moment, Vec<u32>)| {
            // Inserts are numbered in invocation order, so the last one implies the most
            // predecessors.
            let shown = &self.inserts[*numbers.last()? as usize];
            let expected =
                &acknowledged[..acknowledged.partition_point(|(end, _)| *end < shown.begin)];
            let is_missing =
                |insert: &Insert| numbers.binary_search(&self.numbers[&insert.value]).is_err();
            let (_, missing) = *expected.iter().find(|(_, insert)| is_missing(insert))?;
            Some(Lacking { read: *read, missing, shown })
        };
        self.reads.iter().filter_map(lacks).collect()
    }
}

impl Lacking<'_> {
    fn finding(&self) -> Finding {
        let Self { read, missing: Insert { value, index, .. }, shown } = self;
        let text = text!(
            "Value {} is missing from {}, which contains value {}, although that insert began \
             after value {} was acknowledged.",
            value,
            read.dated("read"),
            &shown.value,
            value
        );
        Finding::of(FindingKind::MissingInsert, text, [*index, shown.index, read.index])
            .about(value)
    }

    fn error(&self) -> Value {
        let missing = Value::Set(vec![self.missing.value.clone()]);
        Value::record([("op", Value::from(self.read.index)), ("missing", missing)])
    }
}

impl Checker for Comments {
    fn observe(&mut self, operation: &Operation) {
        if !operation.is_client() {
            return;
        }
        self.clock += 1;
        let number = self.numbers.get(&operation.value).copied();
        match (operation.f.as_str(), number) {
            ("write", None) if operation.is_invoke() => {
                self.numbers.insert(operation.value.clone(), self.inserts.len() as u32);
                let (value, index) = (operation.value.clone(), operation.index);
                self.inserts.push(Insert { value, begin: self.clock, end: None, index });
            }
            ("write", Some(number)) if operation.is_ok() => {
                self.inserts[number as usize].end = Some(self.clock);
            }
            ("read", _) if operation.is_ok() => {
                self.has_unreadable |= operation.value.as_elements().is_none();
                let shown = operation.value.as_elements().unwrap_or_default().iter();
                let mut numbers: Vec<u32> =
                    shown.filter_map(|value| self.numbers.get(value).copied()).collect();
                numbers.sort_unstable();
                self.reads.push((Moment::of(operation), numbers));
            }
            _ => {}
        }
        match operation.f.as_str() {
            "write" => {
                self.set().observe(&Operation { f: Name::from_static("add"), ..operation.clone() });
            }
            "read" => self.set().observe(operation),
            _ => {}
        }
    }

    fn finish(mut self: Box<Self>) -> Verdict {
        let mut set =
            Box::new(std::mem::replace(self.set(), Linearizability::new(Builtin::Set(Set))))
                .finish();
        if self.reads.is_empty() {
            set = Verdict::unknown("No read succeeded, so nothing was checked.");
        }
        let lacking = self.lacking();
        let jepsen = if self.has_unreadable {
            Validity::Unknown
        } else {
            Validity::from(lacking.is_empty())
        };
        let mut findings = Vec::new();
        let more = ["read lacks an earlier insert", "reads lack an earlier insert"];
        report_first(&mut findings, &lacking, more, Lacking::finding);
        if findings.is_empty() && self.mode == Mode::Strict {
            findings = set.findings;
        }
        let validity = if self.mode == Mode::Strict { set.validity } else { jepsen };
        findings.extend(jepsen_finding(validity, jepsen));
        let errors = match lacking.as_slice() {
            [] => Value::Nil,
            lacking => Value::List(lacking.iter().map(Lacking::error).collect()),
        };
        Verdict { findings, ..Verdict::new(validity, [("errors", errors)]) }
    }
}
