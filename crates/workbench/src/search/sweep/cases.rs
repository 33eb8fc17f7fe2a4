//! What became of a test program's cases in a sweep: a tally for each case, and a row for each
//! distinct failure that counts.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use glomers_check::internal::CompactSort;
use glomers_check::{Validity, Value};
use glomers_protocol::text::{count, escape, grouped, list};
use serde::{Deserialize, Serialize};

use super::SeedResult;
use super::effects::Roster;
use crate::plan::Plan;
use crate::plan::cases::{CaseResult, Fate, Ground};
use crate::plan::cluster_file::accepted::Accepted;
use crate::run::CheckedPlan;
use crate::run::account::Account;
use crate::search::inquiry::with_rulings;
use crate::search::judge::validity_without_cases;
use crate::similarity::{pattern, signature};
use crate::text::joined;
use crate::verdict::Conclusion;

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
    /// For each of [`Fate::ALL`], the seeds in which that was its worst fate.
    pub seeds: [u64; 5],
}

/// A failure that is wrong or needs review.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CaseRow {
    /// Which of the two.
    pub fate: Fate,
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

/// The cases of a run that have failed or met a fault, each result once.
pub(super) fn of(account: &Account) -> Vec<CaseResult> {
    let cases = account.test.cases.iter().filter(|case| {
        let (start, end) = (account.ready + case.start, account.ready + case.end);
        case.has_failed() || account.hits().any(|fault| fault.start <= end && start <= fault.end)
    });
    let mut seen = BTreeSet::new();
    let is_new =
        |it: &&CaseResult| seen.insert((it.ground, it.case.clone(), signature(&it.message)));
    cases.map(|case| &case.result).filter(is_new).cloned().collect()
}

/// Decides the open cases of a seed, as a run of its [`ruled_plan`] would.
pub(super) fn apply(
    result: &mut SeedResult,
    rulings: &[CaseResult],
    plan: &Plan,
    run: &Conclusion,
) {
    for case in result.cases.iter_mut().filter(|case| case.ground == Ground::Open) {
        let Some(ruling) = rulings.iter().find(|ruling| ruling.covers(case)) else { continue };
        let is_accepted = plan.test_options().accepts(case, ruling.ground.fate());
        case.ground = if is_accepted { Ground::Accepted } else { ruling.ground };
        if case.ground.fate() > Fate::Review {
            result.allowed_failures.push(case.outcome());
        }
    }
    // The inquiry ends at the first wrong case.
    result.cases.retain(|case| case.ground != Ground::Open || run.failure.is_none());
    if !rulings.is_empty() && !result.has_rows() {
        result.validity = validity_without_cases(run).into();
        result.tested_too_little = false;
    }
}

/// The plan whose run has the verdict of this result, unless the run of `plan` has it already.
pub fn ruled_plan(plan: &Plan, run: &Conclusion, result: &SeedResult) -> Option<CheckedPlan> {
    let cases = run.facts.account.test.cases.iter().map(|case| &case.result);
    let rule = |open: &CaseResult| {
        let ruling =
            result.cases.iter().find(|it| it.covers(open) || it.ground == Ground::Overlap)?;
        Some(CaseResult { ground: ruling.ground, ..open.clone() })
    };
    let rulings = Vec::from_iter(cases.filter(|it| it.ground == Ground::Open).filter_map(rule));
    (!rulings.is_empty()).then(|| CheckedPlan::new(with_rulings(plan, &rulings)).ok())?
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
    pub fn row(&self) -> Option<(Fate, String)> {
        // Go begins a message with its position, which differs from case to case.
        let position =
            self.message.split_once(": ").filter(|it| it.0.contains(".go:") && !it.0.contains(' '));
        let message = position.map_or(&*self.message, |(_, message)| message);
        match self.ground.fate() {
            Fate::Wrong => Some((Fate::Wrong, pattern(message))),
            Fate::Review => Some((Fate::Review, signature(message))),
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
            case.ground.fate().validity() <= result.validity.into()
        };
        for result in results {
            let mut worst = BTreeMap::new();
            for case in result.cases.iter().filter(|case| counts(result, case)) {
                if case.ground != Ground::Overlap {
                    let fate = worst.entry(&case.case).or_insert(Fate::Survived);
                    *fate = case.ground.fate().min(*fate);
                }
                if let Some(key) = case.row() {
                    groups.entry(key).or_default().push((result, case));
                }
            }
            for (name, fate) in worst {
                let index = tallies.iter().position(|it| it.name == *name).unwrap_or_else(|| {
                    tallies.push(tally(name));
                    tallies.len() - 1
                });
                tallies[index].seeds[fate as usize] += 1;
            }
        }
        let mut rows: Vec<CaseRow> = Vec::new();
        for ((fate, _), failures) in groups {
            // What one seed has proven wrong needs no review in another.
            let entries = || rows.iter().flat_map(|row| &row.entries);
            if failures.iter().any(|(_, case)| !entries().any(|it| it.covers(case, Fate::Wrong))) {
                rows.extend(CaseRow::new(fate, &failures));
            }
        }
        rows.compact_sort_by_key(|row| (row.fate, row.seeds[0]));
        Self { tallies, rows }
    }

    /// A paragraph for each row. Text from programs is escaped.
    pub fn describe_rows(&self) -> String {
        let mut text = String::new();
        for (number, CaseRow { fate, cases, message, fault, reason, seeds, .. }) in
            (1..).zip(&self.rows)
        {
            let verdict = if *fate == Fate::Wrong { "is wrong" } else { "needs review" };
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
        let seeds = std::array::from_fn(|fate| self.tallies.iter().map(|it| it.seeds[fate]).sum());
        let all = CaseTally { name: String::new(), seeds };
        let tried = self.tallies.iter().filter(|it| it.worst().is_some()).count();
        let cases = count(self.tallies.len() as u64, "case");
        let mut text = format!("Faults reached {tried} of {cases}: {}.\n", all.counts());
        if all.worst()?.validity() == Validity::Valid && all.seeds[Fate::Survived as usize] == 0 {
            text += "No case survived a fault, so this shows little more than that errors are \
                reported, and that the service recovers. To test what a fault leaves behind, \
                retry requests in the test, or add a `check`.\n";
        }
        Some(text + "\n")
    }

    /// The tallies and the rows, as entries of the results.
    pub fn to_entries(&self) -> [(&'static str, Value); 2] {
        let tally = |CaseTally { name, seeds }: &CaseTally| {
            let counts = Fate::ALL.map(|fate| (fate.name(), seeds[fate as usize].into()));
            Value::record([("name", Value::string(name))].into_iter().chain(counts))
        };
        let row = |row: &CaseRow| {
            Value::record([
                ("fate", row.fate.name().into()),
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
    pub fn worst(&self) -> Option<Fate> {
        Fate::ALL.into_iter().find(|fate| self.seeds[*fate as usize] > 0)
    }

    /// `12 survived, 3 interrupted`.
    pub fn counts(&self) -> String {
        let fates = Fate::ALL.into_iter().zip(self.seeds).rev().filter(|(_, seeds)| *seeds > 0);
        let name = |fate: Fate| if fate == Fate::Review { "to review" } else { fate.name() };
        joined(fates.map(|(fate, seeds)| format!("{} {}", grouped(seeds), name(fate))), ", ")
    }
}

impl CaseRow {
    fn new(fate: Fate, failures: &[(&SeedResult, &CaseResult)]) -> Option<Self> {
        let (result, first) = failures.first()?;
        let (mut cases, mut by_message) = (Vec::new(), BTreeMap::<_, BTreeSet<_>>::new());
        for (_, CaseResult { case, message, .. }) in failures {
            cases.extend((!cases.contains(case)).then(|| case.clone()));
            by_message.entry(signature(message)).or_default().insert(case.clone());
        }
        let entries =
            by_message.into_iter().map(|it| Accepted::new(Vec::from_iter(it.1), &it.0, fate));
        let has_details = first.ground == Ground::Overlap;
        let hint =
            result.hint.iter().filter(|_| fate == Fate::Wrong).map(|hint| format!(" hint: {hint}"));
        Some(Self {
            fate,
            cases,
            message: if has_details { result.sentence.clone() } else { first.message.clone() },
            fault: result.variation.clone(),
            reason: first.ground.sentence().to_owned() + &hint.collect::<String>(),
            seeds: Vec::from_iter(BTreeSet::from_iter(failures.iter().map(|it| it.0.seed))),
            entries: entries.collect(),
            run: None,
        })
    }
}
