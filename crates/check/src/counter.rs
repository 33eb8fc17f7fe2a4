//! Checks every read of a counter against the additions.

use crate::checker::jepsen_finding;
use crate::linear::{Call, Effect, Linearizability, Model, Unsuitable};
use crate::moment::Moment;
use crate::sort::CompactSort;
use crate::sums::Sums;
use crate::wording::{Json, report_first};
use crate::{
    Checker, Finding, FindingKind, Interrupt, Mode, Operation, OperationKind, Pairing, Validity,
    Value, Verdict, text,
};

/// Checks that every read of a counter, which starts at zero, shows a sum that the additions
/// (`add`) could have produced by then.
///
/// An addition that was acknowledged before the read began is in the sum. One that failed is not.
/// Any other that began before the read ended may be in it or not.
///
/// In strict mode the counter must be linearizable. Each read is first checked on its own for a
/// subset of additions that explains it; then a [search](crate::linear) decides whether all reads
/// fit one order. Amounts may be negative. A non-integer read is wrong.
///
/// [`Mode::Compat`] follows Jepsen's `checker/counter`, which checks only the lowest and highest
/// possible sum. A negative amount or a non-integer value makes the verdict unknown, because
/// Jepsen's checker crashes on it. For a counter that is only read at the end, use
/// [`PnCounter`](crate::PnCounter).
///
/// Stores all additions and reads. Time is linear if there are few distinct amounts. If many
/// different amounts overlap or crashed, the search can exhaust its
/// [`Budget`](crate::linear::Budget), and the verdict is unknown. The result keys are Jepsen's.
#[derive(Debug)]
pub struct Counter {
    mode: Mode,
    open: Pairing<Open>,
    additions: Vec<Addition>,
    reads: Vec<Read>,
    /// The first addition whose amount is not a 64-bit integer.
    unsuitable: Option<(Moment, Value)>,
    clock: u64,
    search: Linearizability<Sum>,
}

#[derive(Debug)]
enum Open {
    Addition(usize),
    Read { begin: u64 },
}

#[derive(Debug)]
struct Addition {
    /// The index of its invocation.
    index: u64,
    amount: i64,
    begin: u64,
    /// When it was acknowledged; `u64::MAX` if its outcome is unknown.
    end: u64,
    has_failed: bool,
}

#[derive(Debug)]
struct Read {
    begin: u64,
    end: u64,
    at: Moment,
    value: Value,
}

/// The maximum number of uncertain additions per read for which the exact set of sums is computed.
const UNCERTAIN_LIMIT: usize = 64;

impl Counter {
    /// A checker in this mode.
    pub fn new(mode: Mode) -> Self {
        Self {
            mode,
            open: Pairing::new(),
            additions: Vec::new(),
            reads: Vec::new(),
            unsuitable: None,
            clock: 0,
            search: Linearizability::new(Sum),
        }
    }

    /// Gives up with `unknown` soon after `interrupt` is raised.
    #[must_use]
    pub fn with_interrupt(mut self, interrupt: Interrupt) -> Self {
        self.search = self.search.with_interrupt(interrupt);
        self
    }

    fn begin(&mut self, operation: &Operation) {
        let open = match operation.f.as_str() {
            "add" => {
                let amount = operation.value.as_int().and_then(|amount| i64::try_from(amount).ok());
                let Some(amount) = amount else {
                    self.unsuitable
                        .get_or_insert_with(|| (Moment::of(operation), operation.value.clone()));
                    return;
                };
                let addition = Addition {
                    index: operation.index,
                    amount,
                    begin: self.clock,
                    end: u64::MAX,
                    has_failed: false,
                };
                self.additions.push(addition);
                Open::Addition(self.additions.len() - 1)
            }
            "read" => Open::Read { begin: self.clock },
            _ => return,
        };
        self.open.begin(operation.process, open);
    }

    fn end(&mut self, operation: &Operation) {
        match (self.open.end(operation.process), operation.kind) {
            (Some(Open::Addition(number)), OperationKind::Ok) => {
                self.additions[number].end = self.clock;
            }
            (Some(Open::Addition(number)), OperationKind::Fail) => {
                self.additions[number].has_failed = true;
            }
            (Some(Open::Read { begin }), OperationKind::Ok) => {
                let (at, value) = (Moment::of(operation), operation.value.clone());
                self.reads.push(Read { begin, end: self.clock, at, value });
            }
            _ => {}
        }
    }

    /// The certain, lowest and highest sum for each read, in completion order.
    fn bounds(&self) -> Vec<Bounds> {
        // Prefix sums of the negative and of the positive amounts, by invocation time and by
        // completion time.
        let counted = || self.additions.iter().filter(|addition| !addition.has_failed);
        let begun = |keeps: fn(i64) -> bool| {
            Prefix::of(
                counted()
                    .filter(|addition| keeps(addition.amount))
                    .map(|addition| (addition.begin, addition.amount)),
            )
        };
        let ended = |keeps: fn(i64) -> bool| {
            let ended =
                counted().filter(|addition| keeps(addition.amount) && addition.end < u64::MAX);
            Prefix::of(ended.map(|addition| (addition.end, addition.amount)))
        };
        let (begun_below, begun_above) = (begun(|amount| amount < 0), begun(|amount| amount > 0));
        let (ended_below, ended_above) = (ended(|amount| amount < 0), ended(|amount| amount > 0));
        self.reads
            .iter()
            .map(|read| {
                let (below, above) =
                    (ended_below.before(read.begin), ended_above.before(read.begin));
                Bounds {
                    certain: below + above,
                    lower: begun_below.before(read.end) + above,
                    upper: begun_above.before(read.end) + below,
                }
            })
            .collect()
    }

    /// The reads that no set of additions explains.
    fn violations(&self, bounds: &[Bounds]) -> Vec<Finding> {
        let uncertain = Uncertain::of(&self.additions);
        let mut wrong = Vec::new();
        for (read, bounds) in self.reads.iter().zip(bounds) {
            let is_sum = read.value.as_int().is_some_and(|value| {
                (bounds.lower..=bounds.upper).contains(&value)
                    && (bounds.lower == bounds.upper
                        || uncertain.sums(read, bounds).is_none_or(|sums| sums.contains(value)))
            });
            if !is_sum {
                wrong.push((read, bounds));
            }
        }
        let mut findings = Vec::new();
        report_first(
            &mut findings,
            &wrong,
            ["read is wrong", "reads are wrong"],
            |(read, bounds)| {
                let possible = match uncertain.sums(read, bounds) {
                    Some(sums) => sums.to_string(),
                    None => format!("{} to {}", bounds.lower, bounds.upper),
                };
                let text = text!(
                    "{} returned {}, but the adds until then can only sum to {possible}.",
                    read.at.dated("read"),
                    &read.value
                );
                let adds =
                    self.additions.iter().filter(|add| add.end < read.begin && add.amount != 0);
                let operations: Vec<u64> =
                    adds.map(|add| add.index).chain([read.at.index]).collect();
                Finding::of(FindingKind::WrongRead, text.capitalized(), operations)
                    .violated_by([read.at.index])
            },
        );
        findings
    }
}

/// Bounds on the sum that a read can show. Not every value between them need be reachable.
struct Bounds {
    certain: i128,
    lower: i128,
    upper: i128,
}

/// Prefix sums of amounts, by time.
struct Prefix(Vec<(u64, i128)>);

impl Prefix {
    fn of(amounts: impl Iterator<Item = (u64, i64)>) -> Self {
        let mut sums: Vec<(u64, i128)> =
            amounts.map(|(time, amount)| (time, amount.into())).collect();
        sums.compact_sort_by_key(|(time, _)| *time);
        // Sums of 64-bit amounts cannot overflow 128 bits.
        sums.iter_mut().fold(0, |sum, (_, amount)| {
            *amount += sum;
            *amount
        });
        Self(sums)
    }

    fn before(&self, time: u64) -> i128 {
        let count = self.0.partition_point(|(at, _)| *at < time);
        count.checked_sub(1).map_or(0, |last| self.0[last].1)
    }
}

/// The additions that a read may or may not include.
struct Uncertain<'a> {
    /// Acknowledged additions in invocation order, each with the latest completion time so far.
    acknowledged: Vec<(&'a Addition, u64)>,
    /// Additions of unknown outcome, in invocation order.
    unacknowledged: Vec<&'a Addition>,
}

impl<'a> Uncertain<'a> {
    /// `additions` must be in invocation order.
    fn of(additions: &'a [Addition]) -> Self {
        let happened = additions.iter().filter(|addition| !addition.has_failed);
        let (acknowledged, unacknowledged): (Vec<_>, Vec<_>) =
            happened.partition(|addition| addition.end < u64::MAX);
        let mut latest_end = 0;
        let acknowledged = acknowledged.into_iter().map(|addition| {
            latest_end = addition.end.max(latest_end);
            (addition, latest_end)
        });
        Self { acknowledged: acknowledged.collect(), unacknowledged }
    }

    /// The sums that the read may show. `None` if there are too many to try.
    fn sums(&self, read: &Read, bounds: &Bounds) -> Option<Sums> {
        let begun = self.acknowledged.partition_point(|(addition, _)| addition.begin < read.end);
        let crashed = self.unacknowledged.partition_point(|addition| addition.begin < read.end);
        // Scan backwards until all earlier additions had completed before the read began.
        let overlapping = self.acknowledged[..begun].iter().rev();
        let overlapping = overlapping.take_while(|(_, latest_end)| *latest_end >= read.begin);
        let uncertain = overlapping
            .map(|(addition, _)| *addition)
            .filter(|addition| addition.end >= read.begin)
            .chain(self.unacknowledged[..crashed].iter().copied());
        let uncertain: Vec<i64> =
            uncertain.take(UNCERTAIN_LIMIT + 1).map(|addition| addition.amount).collect();
        if uncertain.len() > UNCERTAIN_LIMIT {
            return None;
        }
        uncertain.iter().try_fold(Sums::exactly(bounds.certain), |sums, amount| {
            sums.with_or_without((*amount).into()).ok()
        })
    }
}

impl Checker for Counter {
    fn observe(&mut self, operation: &Operation) {
        if !operation.is_client() {
            return;
        }
        self.clock += 1;
        if operation.is_invoke() {
            self.begin(operation);
        } else {
            self.end(operation);
        }
        if self.mode == Mode::Strict {
            self.search.observe(operation);
        }
    }

    fn finish(self: Box<Self>) -> Verdict {
        if let Some((at, amount)) = &self.unsuitable {
            return Verdict::unknown(format!(
                "Cannot compute the sum: operation {} adds {}, which is not a 64-bit integer.",
                at.index,
                Json(amount)
            ));
        }
        let bounds = self.bounds();
        let is_within = |read: &Read, bounds: &Bounds| {
            read.value.as_int().is_some_and(|value| (bounds.lower..=bounds.upper).contains(&value))
        };
        let has_crashed = self.reads.iter().any(|read| read.value.as_int().is_none())
            || self.additions.iter().any(|addition| addition.amount < 0);
        let jepsen = match has_crashed {
            true => Validity::Unknown,
            false => Validity::from(
                self.reads.iter().zip(&bounds).all(|(read, bounds)| is_within(read, bounds)),
            ),
        };
        let mut findings = self.violations(&bounds);
        let validity = match self.mode {
            Mode::Compat => {
                if jepsen == Validity::Valid {
                    findings.clear();
                } else if has_crashed {
                    let sentence =
                        "Jepsen's checker cannot handle negative amounts or non-integer reads.";
                    findings.insert(0, Finding::new(sentence, []));
                }
                jepsen
            }
            Mode::Strict if self.reads.is_empty() => {
                findings.push(Finding::new("No read succeeded, so nothing was checked.", []));
                Validity::Unknown
            }
            Mode::Strict if !findings.is_empty() => Validity::Invalid,
            Mode::Strict => {
                let verdict = Box::new(self.search).finish();
                findings = verdict.findings;
                verdict.validity
            }
        };
        if self.mode == Mode::Strict {
            findings.extend(jepsen_finding(validity, jepsen));
        }
        let shown = |(read, bounds): (&Read, &Bounds)| {
            Value::Vector(vec![bounds.lower.into(), read.value.clone(), bounds.upper.into()])
        };
        let pairs = || self.reads.iter().zip(&bounds);
        let reads: Vec<Value> = pairs().map(shown).collect();
        let errors: Vec<Value> =
            pairs().filter(|(read, bounds)| !is_within(read, bounds)).map(shown).collect();
        Verdict {
            findings,
            ..Verdict::new(
                validity,
                [("reads", Value::Vector(reads)), ("errors", Value::List(errors))],
            )
        }
    }
}

/// The sequential model of a counter.
#[derive(Clone, Debug)]
struct Sum;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum SumAction {
    Add(i128),
    Read(i128),
}

impl Model for Sum {
    type State = i128;
    type Action = SumAction;

    fn initial(&self) -> i128 {
        0
    }

    /// Non-integer values are checked outside the search.
    fn action(&self, call: &Call<'_>) -> Result<Option<SumAction>, Unsuitable> {
        Ok(match (call.begin().f.as_str(), call) {
            ("add", Call::Ok { begin, .. } | Call::Unknown { begin }) => {
                begin.value.as_int().map(SumAction::Add)
            }
            ("read", Call::Ok { end, .. }) => end.value.as_int().map(SumAction::Read),
            _ => None,
        })
    }

    fn step(&self, sum: &i128, action: &SumAction) -> Option<i128> {
        match *action {
            SumAction::Add(amount) => sum.checked_add(amount),
            SumAction::Read(seen) => (seen == *sum).then_some(seen),
        }
    }

    fn describe_action(&self, action: &SumAction) -> String {
        match action {
            SumAction::Add(amount) => format!("add {amount}"),
            SumAction::Read(seen) => format!("read {seen}"),
        }
    }

    fn narrate(&self, action: &SumAction) -> Option<String> {
        Some(match action {
            SumAction::Add(amount) => format!("added {amount}"),
            SumAction::Read(seen) => format!("read {seen}"),
        })
    }

    fn effect(&self, action: &SumAction) -> Effect {
        match action {
            SumAction::Add(_) => Effect::Changes,
            SumAction::Read(_) => Effect::Reads,
        }
    }
}
