//! What became of a test program's cases in a sweep: a tally for each case, and a row for each
//! distinct failure that counts.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::ops::Range;
use std::time::Duration;

use glomers_check::internal::CompactSort;
use glomers_check::{Validity, Value};
use glomers_protocol::text::{count, escape, grouped, list};
use serde::{Deserialize, Serialize};

use super::SeedResult;
use super::effects::Roster;
use crate::plan::cases::{CaseResult, CaseVerdict, Reason};
use crate::plan::cluster_file::accepted::Accepted;
use crate::run::account::Account;
use crate::run::test_host::CaseRun;
use crate::similarity::{pattern, signature};
use crate::text::joined;

/// The cases of a sweep.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct CaseTable {
    /// In the order of the suite.
    pub tallies: Vec<CaseTally>,
    /// The wrong ones come first. Their numbers count from 1.
    pub rows: Vec<CaseRow>,
}

/// One case in all seeds.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CaseTally {
    /// Its name.
    pub name: String,
    /// For each of [`CaseVerdict::ALL`], the seeds in which that was its worst verdict.
    pub seeds: [u64; 5],
}

/// A failure that is wrong or needs review.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CaseRow {
    /// Which of the two.
    #[serde(rename = "fate")]
    pub verdict: CaseVerdict,
    /// The cases that had it.
    pub cases: Vec<String>,
    /// The message in its first seed.
    pub message: String,
    /// The fault of that seed.
    pub fault: String,
    /// What the control runs have shown.
    pub reason: String,
    /// The seeds that had it.
    pub seeds: Vec<u64>,
    /// The entries that would accept it.
    pub entries: Vec<Accepted>,
    /// The name of the stored run of its first seed.
    pub run: Option<String>,
}

/// The failures of a judged run, and the cases that have survived a fault, each result once.
pub(super) fn of(account: &Account) -> Vec<CaseResult> {
    // The experiments end at the first failure that is wrong.
    let failures = account.test.failures().filter(|failure| !failure.is_open());
    let failures = failures.map(|failure| match failure.result.reason {
        Reason::Overlap => CaseResult::of_overlap(),
        _ => failure.result.clone(),
    });
    let executions = account.test.cases.chunk_by(|one, next| one.execution == next.execution);
    let survivors = executions.flat_map(|cases| survivors(cases, account));
    let mut seen = BTreeSet::new();
    let is_new =
        |it: &CaseResult| seen.insert((it.reason, it.case.clone(), signature(&it.message)));
    failures
        .chain(survivors.map(|name| CaseResult::new(name, Reason::Passed)))
        .filter(is_new)
        .collect()
}

/// The cases of one execution that have passed, although a fault has met their own traffic. Where
/// the results don't show whose traffic that was, the execution counts as a whole.
fn survivors<'a>(cases: &'a [CaseRun], account: &Account) -> Vec<&'a str> {
    let is_met = |period: &Range<Duration>| {
        let Some(first_write) = account.test.writes_in(period).first() else { return false };
        let (start, end) = (account.ready + *first_write, account.ready + period.end);
        account.hits().any(|fault| fault.start < end && start <= fault.end)
    };
    let mut candidates = cases.iter().filter(|case| !case.has_failed() && is_met(&case.period));
    let certain = candidates.clone().filter(|it| !it.is_shared && is_met(&own_period(it, cases)));
    let mut names = Vec::from_iter(certain.map(|case| case.name.as_str()));
    if names.is_empty() && !cases.iter().any(CaseRun::has_failed) {
        names.extend(candidates.next().map(|_| CaseResult::WHOLE));
    }
    names
}

/// The part of a case's period in which no other case can have run.
fn own_period(case: &CaseRun, cases: &[CaseRun]) -> Range<Duration> {
    let (mut own, middle) = (case.period.clone(), (case.period.start + case.period.end) / 2);
    for CaseRun { period, .. } in cases.iter().filter(|other| other.is_named()) {
        if period.end <= middle {
            own.start = own.start.max(period.end);
        } else if period.start > middle {
            own.end = own.end.min(period.start);
        }
    }
    own
}

impl SeedResult {
    /// Whether a [`CaseRow`] explains its verdict.
    pub(super) fn has_rows(&self) -> bool {
        self.cases
            .iter()
            .any(|it| it.row().is_some_and(|row| row.0.validity() == self.validity.into()))
    }
}

impl CaseResult {
    /// What the failures of one row have in common. `None` if this one does not count.
    pub fn row(&self) -> Option<(CaseVerdict, String)> {
        // Go begins a message with its position, which differs from case to case.
        let position = self
            .message
            .split_once(": ")
            .filter(|(start, _)| start.contains(".go:") && !start.contains(' '));
        let message = position.map_or(&*self.message, |(_, message)| message);
        match self.reason.verdict() {
            CaseVerdict::Wrong => Some((CaseVerdict::Wrong, pattern(message))),
            CaseVerdict::Review => Some((CaseVerdict::Review, signature(message))),
            _ => None,
        }
    }
}

impl CaseTable {
    /// Sums the results by case, and groups their failures.
    pub fn new(roster: &Roster, results: &[SeedResult]) -> Self {
        let tally = |name: &String| CaseTally { name: name.clone(), seeds: [0; 5] };
        let mut tallies: Vec<_> = roster.cases.iter().map(tally).collect();
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        // A limit of virtual time may have caused a failure, and its seed is unknown then.
        let counts = |result: &SeedResult, case: &CaseResult| {
            case.reason.verdict().validity() <= result.validity.into()
        };
        for result in results {
            let mut worst = BTreeMap::new();
            for case in result.cases.iter().filter(|case| counts(result, case)) {
                if case.reason != Reason::Overlap {
                    let verdict = worst.entry(&case.case).or_insert(CaseVerdict::Survived);
                    *verdict = case.reason.verdict().min(*verdict);
                }
                if let Some(key) = case.row() {
                    groups.entry(key).or_default().push((result, case));
                }
            }
            for (name, verdict) in worst {
                let index = tallies.iter().position(|it| it.name == *name).unwrap_or_else(|| {
                    tallies.push(tally(name));
                    tallies.len() - 1
                });
                tallies[index].seeds[verdict as usize] += 1;
            }
        }
        let mut rows: Vec<CaseRow> = Vec::new();
        for ((verdict, _), failures) in groups {
            // What one seed has proven wrong needs no review in another.
            let entries = || rows.iter().flat_map(|row| &row.entries);
            if failures
                .iter()
                .any(|(_, case)| !entries().any(|it| it.covers(case, CaseVerdict::Wrong)))
            {
                rows.extend(CaseRow::new(verdict, &failures));
            }
        }
        rows.compact_sort_by_key(|row| (row.verdict, row.seeds[0]));
        Self { tallies, rows }
    }

    /// A paragraph for each row. Text from programs is escaped.
    pub fn describe_rows(&self) -> String {
        let mut text = String::new();
        for (number, CaseRow { verdict, cases, message, fault, reason, seeds, .. }) in
            (1..).zip(&self.rows)
        {
            let verdict = if *verdict == CaseVerdict::Wrong { "is wrong" } else { "needs review" };
            let noun = if seeds.len() == 1 { "seed" } else { "seeds" };
            let _ = writeln!(text, "Row {number} {verdict} ({noun} {}):", list(seeds, 4));
            let lines = [
                ("case", &list(cases, 2)),
                ("message", message),
                ("fault", fault),
                ("why", reason),
            ];
            for (label, line) in lines.into_iter().filter(|(_, line)| !line.is_empty()) {
                let _ = writeln!(text, "  {label:9}{}", escape(line));
            }
            text.push('\n');
        }
        text
    }

    /// A paragraph on how much the sweep has shown, if any case has met a fault.
    pub fn describe_totals(&self) -> Option<String> {
        let seeds =
            std::array::from_fn(|verdict| self.tallies.iter().map(|it| it.seeds[verdict]).sum());
        let all = CaseTally { name: String::new(), seeds };
        let has_names = self.tallies.iter().any(|tally| CaseResult::is_name(&tally.name));
        let (whole, named): (Vec<_>, Vec<_>) =
            self.tallies.iter().partition(|tally| has_names && tally.name == CaseResult::WHOLE);
        let tried = named.iter().filter(|tally| tally.worst().is_some()).count();
        let cases = count(named.len() as u64, "case");
        let mut text = format!("Faults reached {tried} of {cases}: {}.\n", all.counts());
        if let Some(whole) = whole.first() {
            let seeds = count(whole.seeds.iter().sum(), "seed");
            let _ = writeln!(
                text,
                "In {seeds}, the test's results don't show which case met the fault."
            );
        }
        if all.worst()?.validity() == Validity::Valid
            && all.seeds[CaseVerdict::Survived as usize] == 0
        {
            text += "No case survived a fault, so this shows little more than that errors are \
                reported, and that the service recovers. To test what a fault leaves behind, \
                retry requests in the test, or add a `check`.\n";
        }
        Some(text + "\n")
    }

    /// The tallies and the rows, as entries of the results.
    pub fn to_entries(&self) -> [(&'static str, Value); 2] {
        let tally = |CaseTally { name, seeds }: &CaseTally| {
            let counts =
                CaseVerdict::ALL.map(|verdict| (verdict.name(), seeds[verdict as usize].into()));
            Value::record([("name", Value::string(name))].into_iter().chain(counts))
        };
        let row = |row: &CaseRow| {
            Value::record([
                ("fate", row.verdict.name().into()),
                ("cases", Value::Vector(row.cases.iter().map(Value::string).collect())),
                ("message", Value::string(&row.message)),
                ("fault", Value::string(&row.fault)),
                ("reason", Value::string(&row.reason)),
                ("seeds", Value::Vector(row.seeds.iter().map(|&seed| seed.into()).collect())),
                ("run", row.run.as_ref().map_or(Value::Nil, Value::string)),
            ])
        };
        [
            ("cases", Value::Vector(self.tallies.iter().map(tally).collect())),
            ("rows", Value::Vector(self.rows.iter().map(row).collect())),
        ]
    }
}

impl CaseTally {
    /// `None` if no fault has reached it.
    pub fn worst(&self) -> Option<CaseVerdict> {
        CaseVerdict::ALL.into_iter().find(|verdict| self.seeds[*verdict as usize] > 0)
    }

    /// `12 survived, 3 interrupted`.
    pub fn counts(&self) -> String {
        let verdicts =
            CaseVerdict::ALL.into_iter().zip(self.seeds).rev().filter(|(_, seeds)| *seeds > 0);
        let name = |verdict: CaseVerdict| {
            if verdict == CaseVerdict::Review { "to review" } else { verdict.name() }
        };
        joined(
            verdicts.map(|(verdict, seeds)| format!("{} {}", grouped(seeds), name(verdict))),
            ", ",
        )
    }
}

impl CaseRow {
    fn new(verdict: CaseVerdict, failures: &[(&SeedResult, &CaseResult)]) -> Option<Self> {
        let (result, first) = failures.first()?;
        let (mut cases, mut by_message) = (Vec::new(), BTreeMap::<_, BTreeSet<_>>::new());
        for (_, CaseResult { case, message, .. }) in failures {
            cases.extend((!cases.contains(case)).then(|| case.clone()));
            by_message.entry(signature(message)).or_default().insert(case.clone());
        }
        let entries = by_message
            .into_iter()
            .map(|(message, cases)| Accepted::new(Vec::from_iter(cases), &message, verdict));
        let has_details = first.reason == Reason::Overlap;
        let hint = result
            .hint
            .iter()
            .filter(|_| verdict == CaseVerdict::Wrong)
            .map(|hint| format!(" hint: {hint}"));
        Some(Self {
            verdict,
            cases,
            message: if has_details { result.sentence.clone() } else { first.message.clone() },
            fault: result.variation.clone(),
            reason: first.explanation() + &hint.collect::<String>(),
            seeds: Vec::from_iter(BTreeSet::from_iter(
                failures.iter().map(|(result, _)| result.seed),
            )),
            entries: entries.collect(),
            run: None,
        })
    }
}
