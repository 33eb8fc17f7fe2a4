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
    /// `None` for a random seed.
    pub(super) trial: Option<TrialResult>,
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
}

impl ServiceResult {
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
        Self { index, fault: trial.action.to_string(), point, outage, is_reached: false }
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
            match &result.trial {
                None => all.random_seeds += 1,
                Some(TrialResult { is_reached: false, index, fault, point, .. }) => {
                    let point = point.iter().map(|point| format!(", at {point}"));
                    let note = result.note.iter().map(|note| format!(": {note}"));
                    all.not_reached
                        .insert(*index, fault.clone() + &point.chain(note).collect::<String>());
                }
                Some(TrialResult { index, point, outage, .. }) => {
                    all.tried.insert(*index);
                    all.points.extend(point.as_deref().filter(|_| outage.is_none()));
                    if let Some((role, seconds)) = outage {
                        let longest = all.longest_outages_s.entry(role).or_default();
                        *longest = (*longest).max(*seconds);
                    }
                }
            }
        }
        all.not_reached.retain(|index, _| !all.tried.contains(index));
        Some(all)
    }

    pub(super) fn total(&self) -> String {
        let (tried, random) = (self.tried.len(), count(self.random_seeds, "random seed"));
        format!("Tried {tried} of {} planned runs, and {random}", self.size.trials)
    }

    /// How many planned runs were tried, and how many there are.
    pub(super) fn counts(&self) -> (usize, usize) {
        (self.tried.len(), self.size.trials)
    }

    fn left(&self) -> usize {
        self.size.trials.saturating_sub(self.tried.len() + self.not_reached.len())
    }

    /// The coverage as a map of the results.
    pub fn to_value(&self) -> Value {
        let outages =
            self.longest_outages_s.iter().map(|(role, it)| (Value::from(*role), Value::from(*it)));
        let trials =
            [("known", self.size.trials), ("tried", self.tried.len()), ("left", self.left())];
        Value::record([
            ("points", Value::record([("known", self.size.points), ("tried", self.points.len())])),
            ("planned-runs", Value::record(trials)),
            ("seeds-needed", self.size.seeds.into()),
            ("random-seeds", self.random_seeds.into()),
            ("longest-outage-seconds", Value::Map(outages.collect())),
            ("overlapping-seeds", self.overlapping_seeds.into()),
            ("no-overlap", self.no_overlap.map_or(Value::Nil, Value::from)),
            ("caps", Value::Vector(self.caps.iter().map(Value::string).collect())),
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
        self.caps.iter().try_for_each(|cap| row("cap", cap))?;
        self.blind_spots.iter().try_for_each(|data| row("not judged", data))?;
        match self.left() {
            0 => Ok(()),
            left => row(
                "left",
                &format!("{}; --seeds 0..{seeds} has them all", count(left as u64, "planned run")),
            ),
        }
    }
}
