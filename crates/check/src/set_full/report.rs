//! The verdict on a set.

use std::cmp::Reverse;

use super::outcome::{Element, Outcome};
use super::{Duplicate, SetFull};
use crate::checker::upstream_finding;
use crate::final_reads::is_final;
use crate::interner::KeyId;
use crate::moment::Moment;
use crate::quantile::at_quantile;
use crate::sort::CompactSort;
use crate::wording::{counted, null_list_remark, report_first};
use crate::{Finding, FindingKind, Mode, Operation, Validity, Value, Verdict, text};

/// How many of the most stale elements are shown in full.
const WORST_STALE_COUNT: usize = 8;

/// An element with its value and its outcome.
struct Judged<'a> {
    number: KeyId,
    value: Value,
    element: &'a Element,
    outcome: Outcome,
}

pub(super) fn verdict(set: &SetFull) -> Verdict {
    let judged = judge(set);
    let summary = Summary::new(set, &judged);
    let mut validity = summary.validity();
    let mut findings = summary.findings();
    if set.mode == Mode::Strict {
        let consequence = "that node's values were not checked";
        validity = set.failed_reads().report(validity, &mut findings, "final read", consequence);
    }
    if validity == Validity::Unknown && findings.is_empty() {
        findings.push(Finding::new(why_unchecked(&judged, set.reads.count()), []));
    }
    if set.mode == Mode::Strict {
        let null_read = set.null_read.map(|read| null_list_remark(read.dated("read"), read.index));
        findings.extend(null_read);
    }
    findings.extend(upstream_finding(validity, summary.upstream_validity()));
    Verdict { validity, results: summary.results(validity), findings }
}

/// All elements, in the order of their values.
fn judge(set: &SetFull) -> Vec<Judged<'_>> {
    // Without a final read, an element that the last read missed may still be on its way.
    let is_inconclusive =
        set.final_reads.is_empty() && !set.failed_reads().is_empty() && !set.is_linearizable;
    let judge = |(number, element): (KeyId, _)| Judged {
        number,
        value: set.values.key_value(number),
        element,
        outcome: match Element::outcome(element, &set.final_reads) {
            Outcome::Lost { .. } if is_inconclusive => Outcome::NeverRead,
            outcome => outcome,
        },
    };
    let mut judged: Vec<Judged<'_>> = (0..).zip(&set.elements).map(judge).collect();
    judged.sort_unstable_by(|one, other| one.value.cmp(&other.value));
    judged
}

/// The elements grouped by outcome, each list sorted by value.
struct Summary<'a> {
    set: &'a SetFull,
    all: &'a [Judged<'a>],
    stable_count: usize,
    lost: Vec<&'a Judged<'a>>,
    never_read: Vec<&'a Judged<'a>>,
    /// Stable, and missed for at least a millisecond.
    stale: Vec<&'a Judged<'a>>,
    /// Stable, but missed by a read although the set must be linearizable.
    late: Vec<&'a Judged<'a>>,
    /// Filled only in strict mode, like `unexpected`.
    duplicated: Vec<&'a Judged<'a>>,
    unexpected: Vec<Unexpected<'a>>,
}

/// An element that was read but never added: the value, the read, and its failed add if any.
type Unexpected<'a> = (&'a Value, Moment, Option<u64>);

impl<'a> Summary<'a> {
    fn new(set: &'a SetFull, all: &'a [Judged<'a>]) -> Self {
        let that = |is_wanted: &dyn Fn(&Judged<'_>) -> bool| {
            all.iter().filter(|judged| is_wanted(judged)).collect()
        };
        let is_strict = set.mode == Mode::Strict;
        Self {
            set,
            all,
            stable_count: all.iter().filter(|judged| judged.outcome.stable_ms().is_some()).count(),
            lost: that(&|judged| judged.outcome.lost_ms().is_some()),
            never_read: that(&|judged| judged.outcome == Outcome::NeverRead),
            stale: that(&|judged| judged.outcome.stable_ms() > Some(0)),
            late: that(&|judged| {
                let allowed_ms =
                    if is_strict && judged.element.was_missed() { None } else { Some(0) };
                set.is_linearizable && judged.outcome.stable_ms() > allowed_ms
            }),
            duplicated: that(&|judged| is_strict && set.duplicates.contains_key(&judged.number)),
            unexpected: if is_strict { unexpected(set, all) } else { Vec::new() },
        }
    }

    /// Maelstrom's verdict, which treats final reads like any other.
    fn upstream_validity(&self) -> Validity {
        let outcomes = || self.all.iter().map(|judged| judged.element.outcome(&[]));
        let validity = match () {
            () if outcomes().any(|outcome| outcome.lost_ms().is_some()) => Validity::Invalid,
            () if outcomes().all(|outcome| outcome.stable_ms().is_none()) => Validity::Unknown,
            () => Validity::from(self.late.is_empty()),
        };
        validity.max(self.set.stats.validity())
    }

    fn validity(&self) -> Validity {
        let is_malformed = self.set.mode == Mode::Strict && !self.set.malformed.is_empty();
        let is_clean = self.lost.is_empty()
            && self.late.is_empty()
            && self.duplicated.is_empty()
            && self.unexpected.is_empty()
            && !is_malformed;
        if is_clean && self.stable_count == 0 { Validity::Unknown } else { is_clean.into() }
    }

    /// The results map, with upstream's keys.
    fn results(&self, validity: Validity) -> Value {
        let latencies_ms = |of: fn(Outcome) -> Option<u64>| {
            distribution(self.all.iter().filter_map(|judged| of(judged.outcome)).collect())
        };
        let multiplicity = |judged: &&Judged<'_>| {
            (judged.value.clone(), Value::from(self.set.duplicates[&judged.number].count))
        };
        let mut entries = vec![
            ("worst-stale", self.worst_stale()),
            ("duplicated-count", self.duplicated.len().into()),
            ("valid?", validity.into()),
            ("lost-count", self.lost.len().into()),
            ("lost", values_of(&self.lost)),
            ("stable-count", self.stable_count.into()),
            ("stale-count", self.stale.len().into()),
            ("stale", values_of(&self.stale)),
            ("never-read-count", self.never_read.len().into()),
        ];
        entries.extend(latencies_ms(Outcome::stable_ms).map(|map| ("stable-latencies", map)));
        entries.push(("attempt-count", self.all.len().into()));
        entries.extend(latencies_ms(Outcome::lost_ms).map(|map| ("lost-latencies", map)));
        entries.push(("never-read", values_of(&self.never_read)));
        entries
            .push(("duplicated", Value::Map(self.duplicated.iter().map(multiplicity).collect())));
        if self.set.mode == Mode::Strict {
            let list = self.unexpected.iter().map(|(value, ..)| (*value).clone()).collect();
            entries.extend([
                ("unexpected-count", self.unexpected.len().into()),
                ("unexpected", Value::List(list)),
            ]);
        }
        Value::record(entries)
    }

    /// The stalest elements; on a tie, the greatest first.
    fn worst_stale(&self) -> Value {
        let mut worst = self.stale.clone();
        worst.reverse();
        worst.compact_sort_by_key(|judged| Reverse(judged.outcome.stable_ms()));
        Value::List(worst.iter().take(WORST_STALE_COUNT).map(|judged| shown(judged)).collect())
    }

    fn findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        let more = ["value is missing", "values are missing"];
        report_first(&mut findings, &self.lost, more, |judged| {
            missing_finding(FindingKind::Lost, judged)
        });
        let more = ["value is duplicated", "values are duplicated"];
        report_first(&mut findings, &self.duplicated, more, |judged| {
            let Duplicate { count, read } = self.set.duplicates[&judged.number];
            let text = text!(
                "Value {} appears {count} times in {}, which must list each value once.",
                &judged.value,
                read.dated("read")
            );
            Finding::of(FindingKind::Duplicated, text, [read.index])
                .violated_by([read.index])
                .about(&judged.value)
        });
        let more = ["value was read but not added", "values were read but not added"];
        report_first(&mut findings, &self.unexpected, more, |(value, read, add)| {
            let reason = if add.is_some() { "its add failed" } else { "no client had added it" };
            let text = text!("Value {} appears in {}, but {reason}.", *value, read.dated("read"));
            Finding::of(FindingKind::Unexpected, text, [add.as_slice(), &[read.index]].concat())
                .violated_by([read.index])
                .about(value)
        });
        if self.set.mode == Mode::Strict {
            let more = ["read did not return a list", "reads did not return a list"];
            report_first(&mut findings, &self.set.malformed, more, |(read, value)| {
                let text = text!("{} returned {}, which is not a list.", read.dated("read"), value);
                Finding::of(FindingKind::Malformed, text.capitalized(), [read.index])
            });
        }
        let more = ["value was missing from a read", "values were missing from a read"];
        report_first(&mut findings, &self.late, more, |judged| {
            missing_finding(FindingKind::Stale, judged)
        });
        findings
    }
}

/// The elements that were read but never added, sorted by value.
fn unexpected<'a>(set: &'a SetFull, judged: &'a [Judged<'a>]) -> Vec<Unexpected<'a>> {
    let mut unexpected: Vec<_> =
        set.unexpected.iter().map(|(value, moment)| (value, *moment, None)).collect();
    let aborted = judged.iter().filter_map(|judged| {
        let Element { known, adds, failed_adds, .. } = judged.element;
        let read = known.as_ref().filter(|known| known.read.is_some() && failed_adds == adds)?;
        (!set.unexpected.contains_key(&judged.value)).then_some((
            &judged.value,
            read.moment,
            Some(judged.element.add_index),
        ))
    });
    unexpected.extend(aborted);
    unexpected.compact_sort_by_key(|(value, ..)| *value);
    unexpected
}

fn values_of(judged: &[&Judged<'_>]) -> Value {
    Value::List(judged.iter().map(|judged| judged.value.clone()).collect())
}

/// An element as `:worst-stale` shows it.
fn shown(judged: &Judged<'_>) -> Value {
    let Judged { value, element, outcome, .. } = judged;
    let name = match outcome {
        Outcome::Stable { .. } => "stable",
        Outcome::Lost { .. } => "lost",
        Outcome::NeverRead => "never-read",
    };
    Value::record([
        ("element", (*value).clone()),
        ("outcome", Value::keyword(name)),
        ("stable-latency", outcome.stable_ms().into()),
        ("lost-latency", outcome.lost_ms().into()),
        (
            "known",
            element.known.as_ref().map(|known| known.operation(value).to_tagged_value()).into(),
        ),
        ("last-absent", element.last_absent.as_deref().map(Operation::to_tagged_value).into()),
    ])
}

/// Latency quantiles, as upstream reports them. `None` if there are no latencies.
fn distribution(mut latencies_ms: Vec<u64>) -> Option<Value> {
    latencies_ms.sort_unstable();
    let shares: [(Value, f64); 5] = [
        (Value::Int(0), 0.0),
        (Value::Float(0.5), 0.5),
        (Value::Float(0.95), 0.95),
        (Value::Float(0.99), 0.99),
        (Value::Int(1), 1.0),
    ];
    let entry = |(name, share)| Some((name, (*at_quantile(&latencies_ms, share)?).into()));
    shares.into_iter().map(entry).collect::<Option<_>>().map(Value::Map)
}

/// The finding for an element that a read missed after it was known.
fn missing_finding(kind: FindingKind, judged: &Judged<'_>) -> Finding {
    let (value, element) = (&judged.value, judged.element);
    let (Some(known), Some(absent)) = (&element.known, &element.last_absent) else {
        unreachable!("a missing element was known, and a read missed it");
    };
    let evidence = match known.read {
        Some(_) => text!("appears in {}", known.moment.dated("read")),
        None => text!("was acknowledged by {}", known.moment.node()),
    };
    let read = Moment::of(absent);
    let read = match judged.outcome {
        Outcome::Lost { .. } if is_final(absent) => read.named("final read"),
        Outcome::Lost { .. } => read.named("last read"),
        Outcome::Stable { .. } | Outcome::NeverRead => read.dated("later read"),
    };
    let text = text!("Value {} {}, but is missing from {}.", value, evidence, read);
    let add = known.read.as_ref().map(|_| element.add_index);
    Finding::of(kind, text, [add.as_slice(), &[known.moment.index, absent.index]].concat())
        .violated_by([absent.index])
        .about(value)
}

/// Why no element is either stable or lost.
fn why_unchecked(judged: &[Judged<'_>], read_count: u64) -> String {
    match (judged.len(), read_count) {
        (0, _) => "No value was added, so nothing was checked.".to_owned(),
        (_, 0) => "No read succeeded, so nothing was checked.".to_owned(),
        (count, _) => format!(
            "No read succeeded after an acknowledged add, so the {} could not be checked.",
            counted(count, "value")
        ),
    }
}
