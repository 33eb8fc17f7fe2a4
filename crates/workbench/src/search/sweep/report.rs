//! The report on a sweep: its failures in groups, and its verdict.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::thread;

use glomers_check::Validity;
use glomers_check::internal::CompactSort;
use glomers_protocol::text::{escape, list};

use super::backlog::UnfinishedSeed;
use super::coverage::PlanCoverage;
use super::doubts::Doubt;
use super::{Goals, SeedResult, Verdict, rows};
use crate::run::account::CommandTally;
use crate::search::judge::LONG_RECOVERY;
use crate::text::{count, excerpt, grouped, joined};
use crate::verdict::effects::{Untested, unsuccessful_command};
use crate::verdict::{Failure, Tally, headline};
use crate::workloads::test_program::grouped_messages;

/// How many groups are shown with an example. The others take one line each.
const MAX_DETAILED: usize = 3;
/// The same for groups that only their messages tell apart.
const MAX_MESSAGES: usize = 10;

/// The outcome of a sweep.
#[derive(Debug, Clone, PartialEq)]
pub struct Report {
    results: Vec<SeedResult>,
    unfinished: Vec<UnfinishedSeed>,
    groups: Vec<Group>,
    goals: Goals,
    /// The number of planned seeds without a result.
    skipped: u64,
}

/// What a report counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// Seeds, with their numbers.
    Seed,
    /// Runs. The seeds of a service only number its faults, so they mean nothing to its user.
    Run,
}

/// Runs that failed in the same way, sorted by number of operations, shortest first.
#[derive(Debug, Clone, PartialEq)]
pub struct Group {
    /// How they failed.
    pub failure: Failure,
    /// Their seeds.
    pub seeds: Vec<u64>,
    /// The verdict on the shortest run, in one sentence.
    pub sentence: String,
    /// The variation of the shortest run.
    pub variation: String,
    /// The number of operations in the shortest run.
    pub operations: u64,
}

impl Report {
    /// The report on these results, which are sorted by seed.
    pub(super) fn new(
        results: Vec<SeedResult>,
        unfinished: Vec<UnfinishedSeed>,
        goals: Goals,
    ) -> Self {
        let mut by_failure: BTreeMap<String, Vec<&SeedResult>> = BTreeMap::new();
        for result in &results {
            if let Some(failure) = &result.failure {
                by_failure.entry(failure.identity()).or_default().push(result);
            }
        }
        let mut groups: Vec<Group> = by_failure.into_values().map(Group::new).collect();
        // Too few successes are weaker evidence than a safety violation, so such groups come last.
        groups.compact_sort_by_key(|group| {
            (group.failure.is_about_success(), group.operations, group.seeds[0])
        });
        Self { results, unfinished, groups, goals, skipped: 0 }
    }

    /// Records that this many planned seeds have no result. Such a sweep is not valid.
    #[must_use]
    pub fn with_skipped(self, skipped: u64) -> Self {
        Self { skipped, ..self }
    }

    /// The results, by seed.
    pub fn results(&self) -> &[SeedResult] {
        &self.results
    }

    /// The failures, the one with the shortest run first.
    pub fn groups(&self) -> &[Group] {
        &self.groups
    }

    /// The nodes' assertions that must hold in at least one run, and whether they did.
    pub fn goals(&self) -> &Goals {
        &self.goals
    }

    /// The seeds, counted by result.
    pub fn tally(&self) -> Tally {
        let mut tally = Tally::default().skipped(self.skipped.max(unjudged(self).count() as u64));
        let is_untested = self.untested().is_some();
        for result in &self.results {
            match result.tested_too_little || is_untested && result.validity == Verdict::Valid {
                true => tally.inconclusive += 1,
                false => tally.add(result.validity.into()),
            }
        }
        tally
    }

    /// Faults miss in some seeds of any sweep. But if all valid seeds tested nothing, they count as
    /// inconclusive, for this reason.
    fn untested(&self) -> Option<Untested> {
        let mut decided = self.results.iter().filter(|run| run.validity != Verdict::Unknown);
        let is_tested = decided.clone().any(|run| run.untested.is_none());
        decided.find(|run| run.validity == Verdict::Valid && !is_tested)?.untested
    }

    /// The verdict on all runs; see [`Tally::validity`].
    pub fn verdict(&self) -> Verdict {
        self.tally().validity().into()
    }

    /// The verdict and the counts, in one line. A pass says how much of its plan it covers.
    pub fn summary(&self) -> String {
        let (tally, seeds) = (self.tally(), self.results.len() as u64);
        let seeds = count(seeds.saturating_add(tally.skipped), "seed");
        let coverage = self.plan_coverage().filter(|coverage| !coverage.is_empty());
        let counts = match &coverage {
            Some(coverage) if tally.validity() == Validity::Valid => {
                let others = match tally.inconclusive {
                    0 => String::new(),
                    seeds => format!(", {} inconclusive", grouped(seeds)),
                };
                format!("{} valid{others}; {}", grouped(tally.valid), coverage.fraction())
            }
            _ => tally.to_string(),
        };
        let comparisons = coverage.and_then(|coverage| coverage.describe_comparisons());
        let comparisons = comparisons.map(|text| format!("; {text}")).unwrap_or_default();
        format!("{} {seeds}: {counts}{comparisons}", headline(tally.validity()))
    }

    /// The failures, the undecided seeds and the unmet goals, each followed by an empty line. Text
    /// from nodes is escaped.
    pub fn details(&self) -> String {
        rows::describe(&rows::of(&self.results)) + &self.details_without_rows(Unit::Seed)
    }

    fn details_without_rows(&self, unit: Unit) -> String {
        let mut text = String::new();
        // A service's findings include the failures of its servers.
        let is_listed = |group: &&Group| match unit {
            Unit::Seed => !self.has_rows(group),
            Unit::Run => !is_in_rows(self, group),
        };
        for (index, group) in self.groups.iter().filter(is_listed).enumerate() {
            let outcome = format!("failed with {}", group.failure.quoted());
            text += &group.describe(&outcome, index, unit);
            text.extend(self.advice(group));
        }
        let is_invalid = !self.groups.is_empty();
        let validity = self.tally().validity();
        text += &self.undecided(unit);
        text.extend(
            self.remark(unit, "left out a part of the script", |run| run.omission.as_ref()),
        );
        text.extend(self.remark(unit, "may not repeat", |run| {
            // The sentence of an unknown seed already has its limitation.
            run.unrepeatable.as_ref().filter(|_| run.validity != Verdict::Unknown)
        }));
        let unmet: Vec<&str> = self.goals.not_seen().collect();
        if !unmet.is_empty() {
            let (unmet_count, all) = (unmet.len(), self.goals.len());
            let _ = writeln!(
                text,
                "{unmet_count} of {all} `sometimes` and `reachable` assertions never held:"
            );
            text.extend(unmet.iter().map(|goal| format!("  {}\n", escape(goal))));
            text.push('\n');
        }
        let (unsuccessful, commands) = describe_commands(&self.results).unzip();
        text.extend(unsuccessful);
        if validity == Validity::Valid {
            let title = "These failures of interrupted or accepted cases don't count";
            text += &most_frequent(title, &self.allowed_messages());
        }
        if !is_invalid {
            text += &most_frequent(
                "These exits don't count, because a fault interrupted the nodes",
                &self.excused_exits(),
            );
        }
        let planned = self.plan_coverage();
        text.extend(planned.iter().map(|coverage| match is_invalid {
            true => String::from_iter(
                coverage.not_judged().iter().map(|it| format!("not judged: {}\n", escape(it))),
            ),
            false => format!("{coverage}\n"),
        }));
        let restriction = self.results.iter().find_map(|run| run.stall_restriction.as_ref());
        if !is_invalid {
            text.extend(self.progress().into_iter().chain(commands));
            text.extend(restriction.map(|sentence| format!("{}\n", escape(sentence))));
            text.extend(self.late_seeds(unit));
        }
        text
    }

    /// A paragraph that counts the seeds with a kind of sentence, and quotes the first one.
    fn remark(
        &self,
        unit: Unit,
        claim: &str,
        sentence: fn(&SeedResult) -> Option<&String>,
    ) -> Option<String> {
        let mut all = self.results.iter().filter_map(|run| Some((run.seed, sentence(run)?)));
        let (seed, first) = all.next()?;
        let total = 1 + all.count() as u64;
        Some(match unit {
            Unit::Seed => {
                format!("{} {claim}:\n  seed {seed}: {}\n\n", count(total, "seed"), escape(first))
            }
            Unit::Run => format!("{} {claim}:\n  {}\n\n", count(total, "run"), escape(first)),
        })
    }

    /// Whether the rows of test cases describe all seeds of a group.
    fn has_rows(&self, group: &Group) -> bool {
        self.results.iter().all(|it| it.has_rows() || !group.seeds.contains(&it.seed))
    }

    /// The groups of unknown seeds. They matter less than a failure, so they get no example then.
    fn undecided(&self, unit: Unit) -> String {
        let detailed = if self.groups.is_empty() { MAX_DETAILED } else { 0 };
        let (mut text, mut others, mut hints) = (String::new(), Vec::new(), Vec::new());
        for (index, (doubt, group)) in
            doubts(self).into_iter().filter(|(_, group)| !self.has_rows(group)).enumerate()
        {
            let outcome = match (doubt, group.seeds.len()) {
                (Doubt::Excused(_) | Doubt::Late, _) => continue,
                (Doubt::Unknown(_), _) if index >= detailed => {
                    others.extend(self.results.iter().filter(|it| group.seeds.contains(&it.seed)));
                    continue;
                }
                (Doubt::Unknown(_), _) => "had no verdict",
                (Doubt::Inconclusive, 1) => "was inconclusive",
                (Doubt::Inconclusive, _) => "were inconclusive",
            };
            text += &group.describe(outcome, MAX_DETAILED - detailed, unit);
            hints.extend(self.advice(&group).filter(|it| detailed > 0 && !hints.contains(it)));
        }
        if !others.is_empty() {
            text += &Group::new(others).describe("had no verdict", MAX_DETAILED, unit);
        }
        text + &hints.concat()
    }

    /// What a sweep with planned faults has tried.
    pub fn plan_coverage(&self) -> Option<PlanCoverage<'_>> {
        PlanCoverage::of(self.results.iter().chain(self.partial_results()))
    }

    fn partial_results(&self) -> impl Iterator<Item = &SeedResult> {
        self.unfinished.iter().flat_map(|seed| &seed.cleared)
    }

    /// Which episodes the sweep has tried, if it has planned any.
    pub fn episodes(&self) -> Option<PlanCoverage<'_>> {
        self.plan_coverage().filter(PlanCoverage::has_episodes)
    }

    /// The messages of the test program's failures that a fault explains, with their counts.
    pub fn allowed_messages(&self) -> Vec<(&str, u64)> {
        grouped_messages(
            self.results.iter().flat_map(|run| &run.allowed_failures).map(String::as_str),
        )
    }

    /// The exits that a disk error or SIGTERM has excused, with their counts.
    pub fn excused_exits(&self) -> Vec<(&str, u64)> {
        grouped_messages(self.results.iter().flat_map(|run| &run.excused_exits).map(String::as_str))
    }

    /// What the example of a group needs to fail, or else to get a verdict.
    fn advice(&self, group: &Group) -> Option<String> {
        let run = self.results.iter().find(|run| run.seed == group.seeds[0])?;
        let note = run.service.as_ref().and_then(|it| it.note.clone());
        let advice = note.or_else(|| Some(format!("hint: {}", run.hint.as_ref()?)))?;
        Some(format!("{}\n\n", escape(&advice)))
    }

    /// The fraction of operations that succeeded in the runs with faults, if there were any.
    pub fn success_under_faults(&self) -> Option<f64> {
        let (mut succeeded, mut invoked) = (0, 0);
        for result in &self.results {
            if let Some(count) = result.succeeded_under_faults {
                (succeeded, invoked) = (succeeded + count, invoked + result.operations);
            }
        }
        (invoked > 0 && self.untested().is_none()).then(|| succeeded as f64 / invoked as f64)
    }

    /// A line on whether the cluster made progress under its faults.
    fn progress(&self) -> Option<String> {
        /// A cluster that commits less than this has little to lose.
        const LOW_PERCENT: f64 = 10.0;
        let percent = self.success_under_faults()? * 100.0;
        Some(if percent < LOW_PERCENT {
            format!(
                "The cluster made little progress: only {percent:.0}% of operations succeeded in \
                 the runs with faults. Try fewer faults, or a longer --time-limit.\n"
            )
        } else {
            format!("In the runs with faults, {percent:.0}% of operations succeeded.\n")
        })
    }

    /// A line on the seeds that passed only with more time, if there are any.
    fn late_seeds(&self, unit: Unit) -> Option<String> {
        let mut late = self.results.iter().filter(|run| run.recovered_slowly);
        let first = late.next()?.seed;
        let total = 1 + late.count() as u64;
        let subject = match unit {
            Unit::Seed if total == 1 => format!("seed {first}, the nodes"),
            Unit::Seed => format!("{}, such as seed {first}, the nodes", count(total, "seed")),
            Unit::Run => format!("{}, the service", count(total, "run")),
        };
        Some(format!(
            "In {subject} recovered only when given {} s or more. To make that a failure, set \
             --recovery-time.\n",
            LONG_RECOVERY.as_secs()
        ))
    }

    /// How many runs count with this verdict.
    pub fn count(&self, validity: Verdict) -> usize {
        let Tally { valid, invalid, unknown, inconclusive, .. } = self.tally();
        let count = match validity {
            Verdict::Valid => valid,
            Verdict::Invalid => invalid,
            Verdict::Unknown => unknown + inconclusive,
        };
        count as usize
    }

    /// Returns the report if no run is invalid.
    ///
    /// # Panics
    /// If one is, with all failures and the command that replays the shortest.
    #[track_caller]
    pub fn assert_none_invalid(&self) -> &Self {
        let Some(group) = self.groups.first() else { return self };
        let package =
            std::env::var("CARGO_PKG_NAME").map(|name| format!(" -p {name}")).unwrap_or_default();
        let test = thread::current().name().unwrap_or_default().to_owned();
        panic!(
            "{self}\nTo replay seed {seed} alone:\n  GLOMERS_FIRST_SEED={seed} GLOMERS_SEEDS=1 \
             cargo test{package} {test} -- --exact\n",
            seed = group.seeds[0]
        );
    }
}

/// The [details](Report::details) of a sweep, except for its rows.
pub fn details_without_rows(report: &Report, unit: Unit) -> String {
    report.details_without_rows(unit)
}

/// A sentence on how much of its plan a sweep has tried, if it has a plan.
pub fn describe_tried(report: &Report) -> Option<String> {
    report.plan_coverage().map(|coverage| coverage.total() + ".")
}

/// Whether the rows of cases and servers say all that is wrong with a group's seeds.
pub fn is_in_rows(report: &Report, group: &Group) -> bool {
    let result = |seed| report.results.binary_search_by_key(seed, |it| it.seed);
    group.seeds.iter().flat_map(result).all(|index| report.results[index].is_in_rows())
}

/// The seeds that a sweep has abandoned with suspects. Each keeps it from being valid.
pub fn unjudged(report: &Report) -> impl Iterator<Item = &UnfinishedSeed> {
    report.unfinished.iter().filter(|seed| !seed.suspects.is_empty())
}

/// The results of a sweep, and then those of the faults that its abandoned batches have cleared.
pub fn with_partial_results(report: &Report) -> Cow<'_, [SeedResult]> {
    let mut all = Cow::from(report.results());
    report.partial_results().for_each(|result| all.to_mut().push(result.clone()));
    all
}

/// The doubtful seeds of a sweep in groups, which have no failure.
pub fn doubts(report: &Report) -> Vec<(Doubt, Group)> {
    let mut by_doubt: BTreeMap<Doubt, Vec<&SeedResult>> = BTreeMap::new();
    let untested = report.untested();
    for result in &report.results {
        let discounted = untested.filter(|_| result.validity == Verdict::Valid);
        if let Some(doubt) = discounted.map(|_| Doubt::Inconclusive).or_else(|| Doubt::of(result)) {
            by_doubt.entry(doubt).or_default().push(result);
        }
    }
    let group = |(doubt, runs)| {
        let mut group = Group::new(runs);
        if let Some(reason) = untested.filter(|_| doubt == Doubt::Inconclusive) {
            group.sentence = reason.to_string();
        }
        (doubt, group)
    };
    by_doubt.into_iter().map(group).collect()
}

/// The commands that never succeeded, each as a paragraph, and a line with the counts of all.
fn describe_commands(results: &[SeedResult]) -> Option<(String, String)> {
    let tallies = CommandTally::sum(results.iter().flat_map(|run| run.commands.clone()));
    let counts = tallies.iter().map(|CommandTally { name, executions, successes, .. }| {
        format!("{} {} of {}", excerpt(name, 100), grouped(*successes), grouped(*executions))
    });
    let counts = format!("Operator commands that succeeded: {}.\n", joined(counts, ", "));
    let unsuccessful = tallies.iter().filter_map(unsuccessful_command).map(|text| text + "\n\n");
    (!tallies.is_empty()).then(|| (unsuccessful.collect(), counts))
}

impl Group {
    fn new(mut runs: Vec<&SeedResult>) -> Self {
        runs.compact_sort_by_key(|run| (run.operations, run.seed));
        let first = runs[0];
        Self {
            failure: first.failure.clone().unwrap_or_default(),
            seeds: runs.iter().map(|run| run.seed).collect(),
            sentence: Doubt::message(first).to_owned(),
            variation: first.variation.clone(),
            operations: first.operations,
        }
    }

    /// The group as a paragraph of the report. `rank` counts the groups above it.
    fn describe(&self, outcome: &str, rank: usize, unit: Unit) -> String {
        const MAX_SEEDS: usize = 5;
        let Self { seeds, sentence, variation, operations, .. } = self;
        let is_brief =
            rank >= MAX_DETAILED && (self.failure.symptom.is_none() || rank >= MAX_MESSAGES);
        if unit == Unit::Run {
            let runs = count(seeds.len() as u64, "run");
            if is_brief {
                return format!("{runs} {outcome}.\n\n");
            }
            let [sentence, fault] = [sentence, variation].map(|text| escape(text));
            return format!("{runs} {outcome}:\n  result  {sentence}\n  fault   {fault}\n\n");
        }

        let mut sorted = seeds.clone();
        sorted.sort_unstable();
        let noun = if seeds.len() == 1 { "seed" } else { "seeds" };
        let (number, sorted) = (count(seeds.len() as u64, "seed"), list(sorted, MAX_SEEDS));
        let mut text = format!("{number} {outcome} ({noun} {sorted})");
        if is_brief {
            return text + ".\n\n";
        }
        let operations = count(*operations, "operation");
        let _ = writeln!(text, ":\n  seed {}, {operations}: {}", seeds[0], escape(sentence));
        if !variation.is_empty() {
            let _ = writeln!(text, "  options: {}", escape(variation));
        }
        text + "\n"
    }
}

/// The [details](Report::details), then the [summary](Report::summary).
impl fmt::Display for Report {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "{}{}", self.details(), self.summary())
    }
}

/// A paragraph with the most frequent messages, if there are any.
fn most_frequent(title: &str, groups: &[(&str, u64)]) -> String {
    const MAX_LISTED: usize = 5;
    if groups.is_empty() {
        return String::new();
    }
    let mut text = format!("{title}:\n");
    for (message, times) in groups.iter().take(MAX_LISTED) {
        let _ = writeln!(text, "  {times} × {}", excerpt(message, 200));
    }
    if groups.len() > MAX_LISTED {
        let _ =
            writeln!(text, "  and {} more, which --format json lists", groups.len() - MAX_LISTED);
    }
    text + "\n"
}
