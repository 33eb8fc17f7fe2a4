//! What the seeds of a planned sweep have tried. Each result has all that its part of the report
//! needs, so that shards can be merged.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use glomers_check::Value;
use glomers_protocol::text::{count, escape};
use serde::{Deserialize, Serialize};

use crate::plan::Plan;
use crate::plan::service::Survey;
use crate::search::points::role;
use crate::search::trial::{Action, DOWNTIME, Outage, Trial};

const MAX_LISTED: usize = 3;

/// What one seed has tried.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServiceResult {
    pub(super) size: PlanSize,
    /// `None` for a batch, and for a random seed.
    pub(super) trial: Option<TrialResult>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) batch: Option<BatchResult>,
    /// Its case, if the command `case` does not pass for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) dependent_case: Option<String>,
    /// Its case, if that command also runs others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) inexact_case: Option<String>,
    pub(super) has_overlap: bool,
    /// Why its executions could not overlap.
    pub(super) no_overlap: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    caps: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    blind_spots: Vec<String>,
    /// In the results of earlier versions, what its failure needs or why its fault was not tried.
    pub(super) note: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct PlanSize {
    pub(super) points: usize,
    pub(super) trials: usize,
    /// This many of the first trials give each write one fault.
    #[serde(default)]
    pub(super) first_pass: usize,
    /// This many seeds run all trials.
    pub(super) seeds: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct TrialResult {
    pub(super) index: usize,
    pub(super) fault: String,
    pub(super) point: Option<String>,
    /// The role, and the length in seconds.
    pub(super) outage: Option<(String, u64)>,
    pub(super) is_reached: bool,
    /// In a batch, whether it has interrupted its case.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_excused: bool,
}

/// What became of the faults of a batch.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct BatchResult {
    pub(super) cleared: Vec<TrialResult>,
    pub(super) boots: usize,
    /// How many have run alone, as later seeds.
    pub(super) alone: usize,
    /// How many of those have done so because its boots kept failing.
    pub(super) own_boots: usize,
    /// How many needed an execution of their own, because cases depend on each other.
    pub(super) own_executions: usize,
    /// Whether all of them did, because the servers write after their replies.
    pub(super) has_background_writes: bool,
}

impl ServiceResult {
    /// The planned faults that it has decided.
    pub(super) fn trials(&self) -> impl Iterator<Item = &TrialResult> {
        self.batch.iter().flat_map(|batch| &batch.cleared).chain(&self.trial)
    }

    pub(super) fn new(size: PlanSize, survey: &Survey) -> Self {
        Self {
            size,
            no_overlap: survey.no_overlap.clone(),
            caps: survey.caps.clone(),
            blind_spots: survey.blind_spots.clone(),
            ..Self::default()
        }
    }
}

impl TrialResult {
    pub(super) fn new(index: usize, trial: &Trial, plan: &Plan) -> Self {
        let outage = match &trial.action {
            Action::Outage { kind, hosts, lasts } => {
                let lasts = if *kind == Outage::Flap { DOWNTIME } else { *lasts };
                Some((role(&plan.hosts(), &hosts[0]).to_owned(), lasts.as_secs()))
            }
            _ => None,
        };
        let point = trial.point.as_ref().map(ToString::to_string);
        Self {
            index,
            fault: trial.action.to_string(),
            point,
            outage,
            is_reached: false,
            is_excused: false,
        }
    }
}

/// What a sweep has tried.
#[derive(Debug, Default)]
pub struct PlanCoverage<'a> {
    size: PlanSize,
    points: BTreeSet<&'a str>,
    tried: BTreeSet<usize>,
    /// The trials that have run without their fault, in words.
    not_reached: BTreeMap<usize, String>,
    longest_outages_s: BTreeMap<&'a str, u64>,
    random_seeds: u64,
    overlapping_seeds: u64,
    no_overlap: Option<&'a str>,
    batches: Vec<&'a BatchResult>,
    dependent_cases: BTreeSet<&'a str>,
    inexact_cases: BTreeSet<&'a str>,
    caps: &'a [String],
    blind_spots: &'a [String],
}

impl<'a> PlanCoverage<'a> {
    /// `None` if there are no results.
    pub(super) fn of(results: impl Iterator<Item = &'a ServiceResult>) -> Option<Self> {
        let mut results = results.peekable();
        let ServiceResult { size, caps, blind_spots, .. } = results.peek()?;
        let mut all = Self { size: *size, caps, blind_spots, ..Self::default() };
        for result in results {
            all.overlapping_seeds += u64::from(result.has_overlap);
            all.no_overlap = all.no_overlap.or(result.no_overlap.as_deref());
            all.random_seeds += u64::from(result.trial.is_none() && result.batch.is_none());
            all.batches.extend(&result.batch);
            all.dependent_cases.extend(result.dependent_case.as_deref());
            all.inexact_cases.extend(result.inexact_case.as_deref());
            result.trials().for_each(|trial| all.add(trial, result.note.as_deref()));
        }
        all.not_reached.retain(|index, _| !all.tried.contains(index));
        Some(all)
    }

    fn add(&mut self, trial: &'a TrialResult, note: Option<&str>) {
        let TrialResult { index, fault, point, outage, .. } = trial;
        if !trial.is_reached {
            let point = point.iter().map(|point| format!(", at {point}"));
            let details: String = point.chain(note.map(|note| format!(": {note}"))).collect();
            self.not_reached.insert(*index, fault.clone() + &details);
            return;
        }
        self.tried.insert(*index);
        self.points.extend(point.as_deref().filter(|_| outage.is_none()));
        if let Some((role, seconds)) = outage {
            let longest = self.longest_outages_s.entry(role).or_default();
            *longest = (*longest).max(*seconds);
        }
    }

    /// A sentence on each limit of the probe, and on each problem of the command `case`.
    fn caps(&self) -> impl Iterator<Item = String> {
        let problems = [
            (&self.dependent_cases, "does not pass for", ", so the whole suite runs instead"),
            (&self.inexact_cases, "also runs other cases for", ""),
        ];
        let problems = problems.into_iter().filter_map(|(names, problem, consequence)| {
            let (cases, first) = (count(names.len() as u64, "case"), names.first()?);
            Some(format!("the command `case` {problem} {cases}, such as {first}{consequence}"))
        });
        self.caps.iter().cloned().chain(problems)
    }

    fn sum(&self, of_batch: fn(&BatchResult) -> usize) -> u64 {
        self.batches.iter().map(|batch| of_batch(batch) as u64).fold(0, u64::saturating_add)
    }

    /// A sentence on each reason why the batches have shared less than usual.
    pub(super) fn fallbacks(&self) -> impl Iterator<Item = String> {
        let background =
            |it: &BatchResult| if it.has_background_writes { it.cleared.len() } else { 0 };
        let reasons = [
            (self.sum(|it| it.own_executions), "execution", "cases may depend on each other"),
            (self.sum(background), "execution", "the servers also write in the background"),
            (self.sum(|it| it.own_boots), "boot", "executions depend on each other"),
        ];
        reasons.into_iter().filter(|(faults, ..)| *faults > 0).map(|(faults, unit, reason)| {
            format!("one {unit} each for {}, because {reason}", count(faults, "fault"))
        })
    }

    pub(super) fn total(&self) -> String {
        let (tried, random) = (self.tried.len(), count(self.random_seeds, "random seed"));
        format!("Tried {tried} of {} planned faults, and {random}", self.size.trials)
    }

    /// How many planned runs were tried, and how many there are.
    pub(super) fn counts(&self) -> (usize, usize) {
        (self.tried.len(), self.size.trials)
    }

    /// How many of the first `count` trials have not run.
    fn left(&self, count: usize) -> usize {
        count - self.tried.range(..count).count() - self.not_reached.range(..count).count()
    }

    /// The coverage as a map of the results.
    pub fn to_value(&self) -> Value {
        let outages =
            self.longest_outages_s.iter().map(|(role, it)| (Value::from(*role), Value::from(*it)));
        let [trials, first_pass] = [self.size.trials, self.size.first_pass].map(|known| {
            [
                ("known", known),
                ("tried", self.tried.range(..known).count()),
                ("left", self.left(known)),
            ]
        });
        let batches = [
            ("boots", self.sum(|batch| batch.boots)),
            ("cleared", self.sum(|batch| batch.cleared.len())),
            ("alone", self.sum(|batch| batch.alone)),
        ];
        Value::record([
            ("points", Value::record([("known", self.size.points), ("tried", self.points.len())])),
            ("planned-runs", Value::record(trials)),
            ("first-pass", Value::record(first_pass)),
            ("batches", Value::record(batches)),
            ("fallbacks", Value::Vector(self.fallbacks().map(Value::string).collect())),
            ("seeds-needed", self.size.seeds.into()),
            ("random-seeds", self.random_seeds.into()),
            ("longest-outage-seconds", Value::Map(outages.collect())),
            ("overlapping-seeds", self.overlapping_seeds.into()),
            ("no-overlap", self.no_overlap.map_or(Value::Nil, Value::from)),
            ("caps", Value::Vector(self.caps().map(Value::string).collect())),
            ("not-judged", Value::Vector(self.blind_spots.iter().map(Value::string).collect())),
            ("not-reached", Value::Vector(self.not_reached.values().map(Value::string).collect())),
        ])
    }
}

/// A few lines. Text from programs is escaped.
impl fmt::Display for PlanCoverage<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PlanSize { points, seeds, .. } = self.size;
        writeln!(formatter, "{}:", self.total())?;
        let mut row = |name: &str, text: &str| writeln!(formatter, "  {name:16}{}", escape(text));
        row("points", &format!("{} of {points} distinct requests and syncs", self.points.len()))?;
        if !self.batches.is_empty() {
            let cleared = count(self.sum(|batch| batch.cleared.len()), "fault");
            let (boots, alone) = (count(self.sum(|it| it.boots), "boot"), self.sum(|it| it.alone));
            row("batches", &format!("{cleared} in {boots}; {alone} ran alone, as later seeds"))?;
        }
        self.fallbacks().try_for_each(|fallback| row("slower", &fallback))?;
        let outages =
            self.longest_outages_s.iter().map(|(role, seconds)| format!("{role} {seconds} s"));
        row(
            "longest outage",
            &outages.reduce(|all, next| all + ", " + &next).unwrap_or("none".into()),
        )?;
        row(
            "overlap",
            &match (self.overlapping_seeds, self.no_overlap) {
                (0, Some(reason)) => format!("none, because {reason}"),
                (seeds, Some(_)) => {
                    format!("{}; the test fails concurrently with itself", count(seeds, "seed"))
                }
                (seeds, None) => count(seeds, "seed"),
            },
        )?;
        self.not_reached
            .values()
            .take(MAX_LISTED)
            .try_for_each(|trial| row("not reached", trial))?;
        if self.not_reached.len() > MAX_LISTED {
            row("not reached", &format!("{} more", self.not_reached.len() - MAX_LISTED))?;
        }
        self.caps().try_for_each(|cap| row("cap", &cap))?;
        self.blind_spots.iter().try_for_each(|data| row("not judged", data))?;
        match self.left(self.size.trials) {
            0 => Ok(()),
            left => row(
                "left",
                &format!(
                    "{}; --seeds 0..{seeds} has them all",
                    count(left as u64, "planned fault")
                ),
            ),
        }
    }
}
