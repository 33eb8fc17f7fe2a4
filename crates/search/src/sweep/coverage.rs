//! How much of its plan a sweep has tried. The plan is a list of faults, each at a point: the
//! trials of a service, or the episodes of a workload.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use glomers_check::Value;
use glomers_protocol::text::{count, escape, grouped};

use super::SeedResult;
use super::comparisons::Comparisons;
use super::tried::{BatchResult, EpisodeResult, PlanSize, ServiceResult, TrialResult};

const MAX_LISTED: usize = 3;

/// What a sweep has tried. A fault is its index in the plan.
#[derive(Debug, Default)]
pub struct PlanCoverage<'a> {
    size: PlanSize,
    points: BTreeSet<PointId<'a>>,
    tried: BTreeSet<usize>,
    /// The faults that have run without reaching their points. Those of a service have words.
    not_reached: BTreeMap<usize, Option<String>>,
    random_seeds: u64,
    /// Any seed with episodes, since each has the size of the table.
    table: Option<&'a EpisodeResult>,
    cells: BTreeSet<usize>,
    longest_outages_s: BTreeMap<&'a str, u64>,
    overlapping_seeds: u64,
    no_overlap: Option<&'a str>,
    batches: Vec<&'a BatchResult>,
    dependent_cases: BTreeSet<&'a str>,
    inexact_cases: BTreeSet<&'a str>,
    caps: &'a [String],
    blind_spots: &'a [String],
    comparisons: Comparisons<'a>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum PointId<'a> {
    Name(&'a str),
    FirstEpisode(usize),
}

impl<'a> PlanCoverage<'a> {
    /// `None` if no seed is part of a plan.
    pub(super) fn of(results: impl Iterator<Item = &'a SeedResult>) -> Option<Self> {
        let (mut all, mut has_plan, mut others) = (Self::default(), false, 0);
        for result in results {
            match (&result.service, &result.episodes) {
                (Some(service), _) => all.add_service(service),
                (None, Some(episodes)) => all.add_episodes(episodes),
                (None, None) => others += 1,
            }
            has_plan |= result.service.is_some() || result.episodes.is_some();
        }
        all.random_seeds += if all.has_episodes() { others } else { 0 };
        all.not_reached.retain(|index, _| !all.tried.contains(index));
        has_plan.then_some(all)
    }

    /// Whether the plan is that of a workload.
    pub fn has_episodes(&self) -> bool {
        self.table.is_some()
    }

    fn add_episodes(&mut self, result: &'a EpisodeResult) {
        (self.size.trials, self.size.points) = (result.planned, result.known_points);
        self.table = Some(result);
        self.tried.extend(&result.tried);
        self.not_reached.extend(result.missed.iter().map(|&index| (index, None)));
        self.points.extend(result.points.iter().copied().map(PointId::FirstEpisode));
        self.cells.extend(&result.cells);
    }

    fn add_service(&mut self, result: &'a ServiceResult) {
        (self.size, self.caps, self.blind_spots) = (result.size, &result.caps, &result.blind_spots);
        self.overlapping_seeds += u64::from(result.has_overlap);
        self.no_overlap = self.no_overlap.or(result.no_overlap.as_deref());
        self.random_seeds += u64::from(result.trial.is_none() && result.batch.is_none());
        self.batches.extend(&result.batch);
        self.dependent_cases.extend(result.dependent_case.as_deref());
        self.inexact_cases.extend(result.inexact_case.as_deref());
        result.trials().for_each(|trial| self.add_trial(trial, result.note.as_deref()));
    }

    fn add_trial(&mut self, trial: &'a TrialResult, note: Option<&str>) {
        let TrialResult { index, fault, point, outage, .. } = trial;
        if !trial.is_reached {
            let point = point.iter().map(|point| format!(", at {point}"));
            let details: String = point.chain(note.map(|note| format!(": {note}"))).collect();
            self.not_reached.insert(*index, Some(fault.clone() + &details));
            return;
        }
        self.tried.insert(*index);
        trial.data.iter().for_each(|check| self.comparisons.add(*index, check));
        self.points.extend(point.as_deref().filter(|_| outage.is_none()).map(PointId::Name));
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
        let incomplete = self.table.map(|table| table.incomplete as u64).filter(|it| *it > 0);
        let incomplete = incomplete.map(|phases| {
            format!("the probe did not list all points of {}", count(phases, "phase"))
        });
        self.caps.iter().cloned().chain(problems).chain(incomplete)
    }

    fn sum(&self, of_batch: fn(&BatchResult) -> usize) -> u64 {
        self.batches.iter().map(|batch| of_batch(batch) as u64).fold(0, u64::saturating_add)
    }

    /// `data compared after 12 of 14`. `tried` is the text of that 14. `None` for the results of
    /// earlier versions.
    pub fn describe_comparisons(&self, tried: &str) -> Option<String> {
        self.comparisons.describe(tried)
    }

    /// A sentence on each store that is not judged, on each reason for a missing or limited
    /// comparison, and on each unseen change.
    pub fn not_judged(&self) -> Vec<String> {
        let mut sentences = [self.blind_spots.to_vec(), self.comparisons.not_judged()].concat();
        if self.random_seeds > 0 && self.comparisons.has_any() {
            let runs = self.random_runs();
            sentences.push(format!("the data of {runs}: it is read only after a failed assertion"));
        }
        sentences
    }

    /// The tables and fields that have differed after a fault without counting, with the reasons.
    pub fn ignored(&self) -> Vec<(String, String)> {
        self.comparisons.ignored()
    }

    /// `Tried 12 of 14 planned faults`, and how many seeds were random.
    pub fn total(&self) -> String {
        if self.has_episodes() {
            format!("Tried {}, and {}", self.fraction(), count(self.random_seeds, "random seed"))
        } else if self.random_seeds > 0 {
            format!("Tried {}, and {}", self.fraction(), self.random_runs())
        } else {
            format!("Tried {}", self.fraction())
        }
    }

    fn random_runs(&self) -> String {
        format!("{} with random faults", count(self.random_seeds, "run"))
    }

    /// How many planned faults were tried, and how many the plan has.
    pub fn counts(&self) -> (usize, usize) {
        (self.tried.len(), self.size.trials)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.size.trials == 0
    }

    /// How many planned faults were tried, of how many.
    pub(super) fn fraction(&self) -> String {
        let planned = count(self.size.trials as u64, "planned fault");
        format!("{} of {planned}", grouped(self.tried.len() as u64))
    }

    /// How many of the first `count` trials have not run.
    fn left(&self, count: usize) -> usize {
        count - self.tried.range(..count).count() - self.not_reached.range(..count).count()
    }

    /// The coverage as a map of the results.
    pub fn to_value(&self) -> Value {
        let part = |known, tried| [("known", known), ("tried", tried)];
        let points = ("points", Value::record(part(self.size.points, self.points.len())));
        if let Some(table) = self.table {
            let episodes = part(self.size.trials, self.tried.len()).into_iter();
            let episodes = episodes.chain([("not-reached", self.not_reached.len())]);
            return Value::record([
                points,
                ("cells", Value::record(part(table.known_cells, self.cells.len()))),
                ("episodes", Value::record(episodes)),
                ("incomplete-recoveries", table.incomplete.into()),
            ]);
        }
        let not_reached = self.not_reached.values().flatten().map(Value::string);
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
        let ignored = |(name, reason): &(String, String)| {
            Value::record([("name", Value::string(name)), ("reason", Value::string(reason))])
        };
        Value::record([
            points,
            ("planned-runs", Value::record(trials)),
            ("first-pass", Value::record(first_pass)),
            ("batches", Value::record(batches)),
            ("fallbacks", Value::Vector(Vec::new())),
            ("data-compared", self.comparisons.complete().map_or(Value::Nil, Value::from)),
            ("data-compared-in-part", self.comparisons.partial().into()),
            ("self-test", self.comparisons.self_tests()),
            ("ignored-data", Value::Vector(self.ignored().iter().map(ignored).collect())),
            ("seeds-needed", self.size.seeds.into()),
            ("random-seeds", self.random_seeds.into()),
            ("longest-outage-seconds", Value::Map(outages.collect())),
            ("overlapping-seeds", self.overlapping_seeds.into()),
            ("no-overlap", self.no_overlap.map_or(Value::Nil, Value::from)),
            ("caps", Value::Vector(self.caps().map(Value::string).collect())),
            ("not-judged", Value::Vector(self.not_judged().iter().map(Value::string).collect())),
            ("not-reached", Value::Vector(not_reached.collect())),
        ])
    }

    /// The rows that only a service has.
    fn service_rows(&self) -> Vec<(&'static str, String)> {
        let mut rows = Vec::new();
        if !self.batches.is_empty() {
            let cleared = count(self.sum(|batch| batch.cleared.len()), "fault");
            let (boots, alone) = (count(self.sum(|it| it.boots), "boot"), self.sum(|it| it.alone));
            rows.push((
                "batches",
                format!("{cleared} in {boots}; {alone} ran alone, as later seeds"),
            ));
        }
        let outages =
            self.longest_outages_s.iter().map(|(role, seconds)| format!("{role} {seconds} s"));
        let outages = outages.reduce(|all, next| all + ", " + &next).unwrap_or("none".into());
        let overlap = match (self.overlapping_seeds, self.no_overlap) {
            (0, Some(reason)) => format!("none, because {reason}"),
            (seeds, Some(_)) => {
                format!("{}; the test fails concurrently with itself", count(seeds, "run"))
            }
            (seeds, None) => count(seeds, "run"),
        };
        rows.extend([("longest outage", outages), ("concurrent", overlap)]);
        rows
    }
}

/// A few lines. Text from programs is escaped.
impl fmt::Display for PlanCoverage<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PlanSize { points, trials, seeds, .. } = self.size;
        writeln!(formatter, "{}:", self.total())?;
        let mut row = |name: &str, text: &str| writeln!(formatter, "  {name:16}{}", escape(text));
        let (label, kind) = match self.has_episodes() {
            true => ("points", "events"),
            false => ("targets", "requests and syncs"),
        };
        row(label, &format!("{} of {points} distinct {kind}", self.points.len()))?;
        match self.table.map(|table| table.known_cells) {
            None => self.service_rows().iter().try_for_each(|(name, text)| row(name, text))?,
            Some(0) => {}
            Some(cells) => {
                let tried = self.cells.len();
                row(
                    "cells",
                    &format!("{tried} of {cells} combinations of phase, event and fault"),
                )?;
            }
        }
        let listed = Vec::from_iter(self.not_reached.values().flatten().take(MAX_LISTED));
        listed.iter().try_for_each(|trial| row("not reached", trial))?;
        match (self.not_reached.len() - listed.len(), listed.len()) {
            (0, _) => {}
            (all, 0) => row("not reached", &count(all as u64, "planned fault"))?,
            (more, _) => row("not reached", &format!("{more} more"))?,
        }
        self.caps().try_for_each(|cap| row("cap", &cap))?;
        let names = BTreeSet::from_iter(self.ignored().into_iter().map(|(name, _)| name));
        if let Some(first) = names.first() {
            let all = count(names.len() as u64, "field");
            row("ignored", &format!("{all} with varying values, such as `{first}`"))?;
        }
        self.not_judged().iter().try_for_each(|data| row("not judged", data))?;
        match self.left(trials) {
            left @ 1.. if !self.has_episodes() => {
                let left = count(left as u64, "planned fault");
                row("left", &format!("{left}; --seeds 0..{seeds} has them all"))
            }
            _ => Ok(()),
        }
    }
}
