//! What each strategy of a sweep really did, or why it had no seeds.

use std::collections::BTreeMap;
use std::fmt;

use glomers_check::{CompactSort, Value};
use glomers_protocol::text::{count, escape, grouped, list};
use glomers_text::joined;
use serde::{Deserialize, Serialize};

use super::SeedResult;
use super::strategies::STRATEGIES;

/// What the table needs besides the results. It is empty for the files of earlier versions.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Roster {
    /// Each strategy, with the reason if it gets no seeds.
    pub(super) strategies: Vec<(String, Option<String>)>,
    /// The strategies that only the results list.
    #[serde(default)]
    pub(super) irrelevant: Vec<String>,
    /// The faults that the report lists if they have taken effect in no seed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) faults: Vec<String>,
    pub(super) state_file: Option<String>,
    /// The cases of a test program.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) cases: Vec<String>,
    /// Whether a host has the key `state`.
    #[serde(default)]
    pub(super) reads_state: bool,
}

/// What the strategies of a sweep have done.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Effects {
    /// Those that apply come first.
    pub rows: Vec<StrategyEffects>,
    /// A file in which a node keeps its state.
    pub state_file: Option<String>,
    /// The faults that have taken effect in no seed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    omitted_faults: Vec<String>,
}

/// What the seeds of one strategy have done.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct StrategyEffects {
    /// Its name.
    pub name: String,
    /// How many seeds it had.
    pub seeds: u64,
    /// How many of them are no evidence, because the strategy's fault never took effect.
    missed: u64,
    #[serde(default)]
    invalid: u64,
    faults: BTreeMap<String, u64>,
    reason: Option<String>,
    #[serde(default)]
    is_irrelevant: bool,
}

impl Effects {
    /// Sums the results by strategy.
    pub fn new(roster: Roster, results: &[SeedResult]) -> Self {
        let row = |(name, reason): (String, _)| {
            let mut row = StrategyEffects { reason, ..StrategyEffects::default() };
            results.iter().filter(|it| it.strategy == name).for_each(|it| row.add(it));
            StrategyEffects { is_irrelevant: roster.irrelevant.contains(&name), name, ..row }
        };
        let mut rows: Vec<_> = roster.strategies.into_iter().map(row).collect();
        rows.compact_sort_by_key(|row| row.reason.is_some());
        let mut omitted_faults = roster.faults;
        omitted_faults.retain(|fault| rows.iter().all(|row| !row.faults.contains_key(fault)));
        Self { rows, state_file: roster.state_file, omitted_faults }
    }

    /// The strategies that had seeds.
    pub fn used(&self) -> impl Iterator<Item = &StrategyEffects> {
        self.rows.iter().filter(|row| row.seeds > 0)
    }

    /// A sentence on the relevant strategies that had no seeds, grouped by reason.
    pub fn describe_unused(&self) -> Option<String> {
        let mut by_reason: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for row in self.rows.iter().filter(|row| row.seeds == 0 && !row.is_irrelevant) {
            by_reason.entry(row.reason.as_deref()).or_default().push(&row.name);
        }
        let groups = by_reason.iter().map(|(reason, names)| {
            let reason = reason.unwrap_or("too few seeds ran");
            format!("{} ({reason})", list(names, names.len()))
        });
        (!by_reason.is_empty()).then(|| format!("Not tried: {}.", joined(groups, "; ")))
    }

    /// A sentence on the faults of all strategies together.
    pub fn describe_total(&self) -> Option<String> {
        let mut total = StrategyEffects::default();
        self.used().for_each(|row| total.add_faults(&row.faults));
        self.used().next().map(|_| format!("Faults that took effect: {}.", total.outcome()))
    }

    /// The table as a list for the results.
    pub fn to_value(&self) -> Value {
        let row = |StrategyEffects { name, seeds, missed, invalid, faults, reason, .. }: &_| {
            let faults = faults.iter().map(|(name, times)| (Value::string(name), (*times).into()));
            Value::record([
                ("name", Value::string(name)),
                ("seeds", (*seeds).into()),
                ("seeds-without-effect", (*missed).into()),
                ("invalid-seeds", (*invalid).into()),
                ("faults", Value::Map(faults.collect())),
                ("reason", reason.as_ref().map_or(Value::Nil, Value::string)),
            ])
        };
        Value::Vector(self.rows.iter().map(row).collect())
    }
}

impl StrategyEffects {
    fn add(&mut self, result: &SeedResult) {
        let trial = result.service.as_ref().and_then(|service| service.trial.as_ref());
        let strategy = STRATEGIES.iter().find(|strategy| strategy.name == result.strategy);
        let has_struck = trial.is_none_or(|trial| trial.is_reached)
            && strategy.is_none_or(|strategy| strategy.has_struck(&result.effects));
        (self.seeds, self.missed) = (self.seeds + 1, self.missed + u64::from(!has_struck));
        self.invalid += u64::from(result.failure.is_some());
        self.add_faults(&result.effects);
    }

    fn add_faults(&mut self, faults: &BTreeMap<String, u64>) {
        for (name, times) in faults {
            let sum = self.faults.entry(name.clone()).or_default();
            *sum = sum.saturating_add(*times);
        }
    }

    /// The faults that took effect, the most frequent first.
    pub fn outcome(&self) -> String {
        let mut faults = Vec::from_iter(&self.faults);
        faults.compact_sort_by_key(|(_, times)| u64::MAX - **times);
        let faults = joined(faults.iter().map(|it| format!("{} {}", it.0, grouped(*it.1))), ", ");
        match self.missed {
            _ if faults.is_empty() => "none".to_owned(),
            0 => faults,
            missed => format!("{faults}; missed in {}", count(missed, "seed")),
        }
    }
}

/// Paragraphs. Text from programs is escaped.
impl fmt::Display for Effects {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut line = |name: &str, seeds: &str, outcome: &str| {
            writeln!(formatter, "  {:12}{seeds:>6}  {}", escape(name), escape(outcome))
        };
        if self.used().next().is_some() {
            line("strategy", "seeds", "faults that took effect")?;
            self.used().try_for_each(|row| line(&row.name, &grouped(row.seeds), &row.outcome()))?;
            writeln!(formatter)?;
        }
        if let Some(unused) = self.describe_unused() {
            writeln!(formatter, "{}\n", escape(&unused))?;
        }
        if !self.omitted_faults.is_empty() {
            let faults = list(&self.omitted_faults, self.omitted_faults.len());
            writeln!(formatter, "Not tried, or without any effect: {}.\n", escape(&faults))?;
        }
        if let Some(file) = &self.state_file {
            writeln!(
                formatter,
                "Crash tests apply, since the programs store data, such as `{}`.\n",
                escape(file)
            )?;
        }
        Ok(())
    }
}
