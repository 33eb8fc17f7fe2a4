//! Checks that a counter's final value is the sum of its additions.

use crate::checker::upstream_finding;
use crate::final_reads::{FailedReads, is_final};
use crate::moment::Moment;
use crate::sums::{SumError, Sums};
use crate::wording::{Json, counted, report_first};
use crate::{
    Checker, Finding, FindingKind, Mode, Operation, OperationKind, Pairing, Requirement, Stats,
    Validity, Value, Verdict, text,
};

/// Checks that every final read is the sum of all acknowledged additions plus any subset of those
/// of unknown outcome. Used by the pn-counter and g-counter workloads, which differ only in the
/// amounts added.
///
/// A final read is one with `:final?`. Earlier reads are not checked: the counter is eventually
/// consistent.
///
/// In strict mode a non-integer final read is wrong. If a final read failed, or none has
/// completed, the verdict is at best unknown. [`Mode::Compat`] accepts
/// such histories, and reports a non-integer read as unknown, because upstream crashes on it.
///
/// The possible sums are kept as ranges, which merge when the amounts are small. Time is linear in
/// the operations, plus the number of additions of unknown outcome times the number of ranges. If
/// the sums are too scattered or exceed 128 bits, the verdict is unknown. Source and result keys:
/// `maelstrom.workload.pn-counter`.
#[derive(Debug)]
pub struct PnCounter {
    mode: Mode,
    /// Maelstrom's verdict also depends on these statistics.
    stats: Stats,
    sum: Option<i128>,
    /// The indices of the acknowledged additions that changed the sum.
    acknowledged: Vec<u64>,
    /// The amounts of additions whose outcome is unknown, in the history's order.
    unknown: Vec<i128>,
    /// Open additions, by process. A non-integer amount makes the counter's sum meaningless.
    open: Pairing<Value>,
    /// The first addition of a non-integer.
    unsuitable: Option<(Moment, Value)>,
    failed_reads: FailedReads,
    final_reads: Vec<Operation>,
}

impl PnCounter {
    /// A checker in this mode.
    pub fn new(mode: Mode) -> Self {
        Self {
            mode,
            stats: Stats::new(Mode::Compat),
            sum: Some(0),
            acknowledged: Vec::new(),
            unknown: Vec::new(),
            open: Pairing::new(),
            unsuitable: None,
            failed_reads: FailedReads::default(),
            final_reads: Vec::new(),
        }
    }

    fn observe_add(&mut self, operation: &Operation) {
        if operation.is_invoke() {
            self.open.begin(operation.process, operation.value.clone());
            return;
        }
        self.open.end(operation.process);
        if operation.kind == OperationKind::Fail {
            return;
        }
        let Some(amount) = operation.value.as_int() else {
            self.unsuitable.get_or_insert_with(|| (Moment::of(operation), operation.value.clone()));
            return;
        };
        if operation.is_ok() {
            self.sum = self.sum.and_then(|sum| sum.checked_add(amount));
            self.acknowledged.extend((amount != 0).then_some(operation.index));
        } else {
            self.unknown.push(amount);
        }
    }

    /// The possible final values of the counter.
    ///
    /// # Errors
    /// The reason why the sums cannot be computed.
    fn sums(&self) -> Result<Sums, String> {
        if let Some((moment, amount)) = &self.unsuitable {
            return Err(format!(
                "Cannot compute the sum: operation {} added {}, which is not an integer.",
                moment.index,
                Json(amount)
            ));
        }
        let sums = self.sum.ok_or(SumError::Overflow).and_then(|sum| {
            self.unknown
                .iter()
                .try_fold(Sums::exactly(sum), |sums, &amount| sums.with_or_without(amount))
        });
        sums.map_err(|reason| match reason {
            SumError::Overflow => "The sum of the adds does not fit in 128 bits.".to_owned(),
            SumError::Scattered => format!(
                "The {} adds of unknown outcome allow too many different sums to check.",
                self.unknown.len()
            ),
        })
    }

    /// The finding for an impossible final read.
    fn wrong_read(&self, read: &Operation, sums: &Sums) -> Finding {
        let sum = self.sum.unwrap_or_default();
        let reason = match (read.value.as_int(), self.unknown.len()) {
            (None, _) => "which is not an integer".to_owned(),
            (_, 0) => format!("but the acknowledged adds sum to {sum}"),
            (_, count) => format!(
                "but the acknowledged adds sum to {sum} ({sums} with {} of unknown outcome)",
                counted(count, "add")
            ),
        };
        let name = Moment::of(read).named("final read");
        let text = text!("{} returned {}, {reason}.", name, &read.value);
        let adds = if read.value.as_int().is_some() { &self.acknowledged[..] } else { &[] };
        Finding::of(FindingKind::WrongRead, text.capitalized(), [adds, &[read.index]].concat())
            .violated_by([read.index])
    }
}

impl Checker for PnCounter {
    fn observe(&mut self, operation: &Operation) {
        self.stats.observe(operation);
        if !operation.is_client() {
            return;
        }
        if operation.f == "add" {
            self.observe_add(operation);
        } else if is_final(operation) {
            match operation.kind {
                OperationKind::Invoke => {}
                OperationKind::Ok => self.final_reads.push(operation.clone()),
                OperationKind::Fail | OperationKind::Info => self.failed_reads.add(operation),
            }
        }
    }

    fn requirement(&self) -> Requirement {
        self.mode.requirement().whole()
    }

    fn finish(mut self: Box<Self>) -> Verdict {
        let is_strict = self.mode == Mode::Strict;
        if is_strict {
            // In a truncated history, open additions have an unknown outcome.
            let open = std::mem::take(&mut self.open).into_open();
            self.unknown.extend(open.into_iter().filter_map(|(_, amount)| amount.as_int()));
        }
        let sums = match self.sums() {
            Ok(sums) => sums,
            Err(reason) => return Verdict::unknown(reason),
        };
        if !is_strict
            && let Some(read) = self.final_reads.iter().find(|read| read.value.as_int().is_none())
        {
            return Verdict::unknown(self.wrong_read(read, &sums).sentence);
        }
        let is_wrong =
            |read: &&Operation| read.value.as_int().is_none_or(|value| !sums.contains(value));
        let wrong: Vec<&Operation> = self.final_reads.iter().filter(is_wrong).collect();
        let mut findings = Vec::new();
        let more = ["final read is wrong", "final reads are wrong"];
        report_first(&mut findings, &wrong, more, |read| self.wrong_read(read, &sums));

        let upstream = match wrong.iter().any(|read| read.value.as_int().is_none()) {
            true => Validity::Unknown,
            false => Validity::from(wrong.is_empty()),
        };
        let mut validity = if is_strict { Validity::from(wrong.is_empty()) } else { upstream };
        if is_strict {
            if self.final_reads.is_empty() && self.failed_reads.is_empty() {
                validity = Validity::Unknown;
                let sentence = "No final read (one with `:final? true`) completed, so nothing was \
                    checked.";
                findings.push(Finding::new(sentence, []));
            }
            let consequence = "that node's sum was not checked";
            validity = self.failed_reads.report(validity, &mut findings, "final read", consequence);
            findings.extend(upstream_finding(validity, upstream.max(self.stats.validity())));
        }

        let errors = match wrong.len() {
            0 => Value::Nil,
            _ => Value::List(wrong.iter().map(|read| read.to_tagged_value()).collect()),
        };
        let reads = self.final_reads.iter().map(|read| read.value.clone()).collect();
        let ranges =
            sums.ranges().iter().map(|&(lower, upper)| Value::from(vec![lower, upper])).collect();
        let entries = [
            ("errors", errors),
            ("final-reads", Value::List(reads)),
            ("acceptable", Value::List(ranges)),
        ];
        Verdict { findings, ..Verdict::new(validity, entries) }
    }
}
