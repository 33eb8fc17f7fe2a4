//! The table that ends a sweep: what each strategy really did, or why it had no seeds.

use std::collections::BTreeMap;
use std::fmt;

use glomers_check::Value;
use glomers_check::internal::CompactSort;
use glomers_protocol::text::{count, escape, grouped};
use serde::{Deserialize, Serialize};

use super::SeedResult;
use super::strategies::STRATEGIES;
use crate::text::joined;

/// What the table needs besides the results. It is empty for the files of earlier versions.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Roster {
    /// Each strategy, with the reason if it gets no seeds.
    pub(super) strategies: Vec<(String, Option<String>)>,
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
}

impl Effects {
    /// Sums the results by strategy.
    pub fn new(roster: Roster, results: &[SeedResult]) -> Self {
        let row = |(name, reason): (String, _)| {
            let mut row = StrategyEffects { reason, ..StrategyEffects::default() };
            results.iter().filter(|it| it.strategy == name).for_each(|it| row.add(it));
            StrategyEffects { name, ..row }
        };
        let mut rows: Vec<_> = roster.strategies.into_iter().map(row).collect();
        rows.compact_sort_by_key(|row| row.reason.is_some());
        Self { rows, state_file: roster.state_file }
    }

    /// The table without the strategies that don't apply.
    #[must_use]
    pub fn only_applicable(mut self) -> Self {
        self.rows.retain(|row| row.reason.is_none());
        self
    }

    /// The table as a list for the results.
    pub fn to_value(&self) -> Value {
        let row = |StrategyEffects { name, seeds, missed, invalid, faults, reason }: &_| {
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
        for (name, times) in &result.effects {
            let sum = self.faults.entry(name.clone()).or_default();
            *sum = sum.saturating_add(*times);
        }
    }

    /// The faults that took effect, the most frequent first, or why there are no seeds.
    pub fn outcome(&self) -> String {
        let mut faults = Vec::from_iter(&self.faults);
        faults.compact_sort_by_key(|(_, times)| u64::MAX - **times);
        let faults = joined(faults.iter().map(|it| format!("{} {}", it.0, grouped(*it.1))), ", ");
        match (&self.reason, self.missed) {
            (Some(reason), _) => reason.clone(),
            _ if self.seeds == 0 => "needs more seeds".to_owned(),
            _ if faults.is_empty() => "none".to_owned(),
            (_, 0) => faults,
            (_, missed) => format!("{faults}; missed in {}", count(missed, "seed")),
        }
    }
}

/// A paragraph. Text from programs is escaped.
impl fmt::Display for Effects {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.rows.is_empty() {
            return Ok(());
        }
        let mut line = |name: &str, seeds: &str, outcome: &str| {
            writeln!(formatter, "  {:12}{seeds:>6}  {}", escape(name), escape(outcome))
        };
        line("strategy", "seeds", "faults that took effect, or why it had no seeds")?;
        for row in &self.rows {
            line(&row.name, &grouped(row.seeds), &row.outcome())?;
        }
        if let Some(file) = &self.state_file {
            writeln!(formatter, "\nThe nodes keep files, such as `{}`.", escape(file))?;
        }
        writeln!(formatter)
    }
}
