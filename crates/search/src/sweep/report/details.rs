//! The paragraphs above a sweep's verdict: its failures and doubts, and what it has tested.

use std::fmt::Write as _;

use glomers_protocol::text::{escape, list};
use glomers_run::account::CommandTally;
use glomers_text::{count, excerpt, grouped, joined};
use glomers_verdict::effects::unsuccessful_command;

use super::Report;
use crate::judge::LONG_RECOVERY;
use crate::sweep::doubts::Doubt;
use crate::sweep::findings::{Findings, Group};
use crate::sweep::{SeedResult, Verdict};

/// How many groups are shown with an example. The others take one line each.
const MAX_DETAILED: usize = 3;
/// The same for groups that only their messages tell apart.
const MAX_MESSAGES: usize = 10;
/// How many seeds of a group, or how many messages, a paragraph lists.
const MAX_LISTED: usize = 5;

/// What a report counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// Seeds, with their numbers.
    Seed,
    /// Runs. The seeds of a service only number its faults, so they mean nothing to its user.
    Run,
}

impl Report {
    /// Paragraphs on its `findings` other than rows, on the unmet goals, and on what was tested.
    /// Text from nodes is escaped.
    pub fn details(&self, findings: &Findings, unit: Unit) -> String {
        let details = Details { report: self, findings, unit };
        let mut text = details.failures() + &details.undecided();
        text.extend(details.remark("left out a part of the script", |run| run.omission.as_ref()));
        text.extend(details.remark("may not repeat", |run| {
            // The sentence of an unknown seed already has its limitation.
            run.unrepeatable.as_ref().filter(|_| run.validity != Verdict::Unknown)
        }));
        text.extend(details.unmet_goals());
        for sentence in details.commands().iter().filter_map(unsuccessful_command) {
            let _ = writeln!(text, "{sentence}\n");
        }
        let coverage =
            if findings.has_failures() { details.not_judged() } else { details.extent() };
        text + &coverage
    }
}

struct Details<'a> {
    report: &'a Report,
    findings: &'a Findings,
    unit: Unit,
}

impl Details<'_> {
    fn failures(&self) -> String {
        // A service's rows include the failures of its servers.
        let listed = self.findings.failures().filter(|(_, group)| match self.unit {
            Unit::Seed => !self.is_in_rows_of_cases(group),
            Unit::Run => !group.is_in_rows,
        });
        let mut text = String::new();
        for (index, (failure, group)) in listed.enumerate() {
            let outcome = format!("failed with {}", failure.quoted());
            let detailed = if failure.symptom.is_some() { MAX_MESSAGES } else { MAX_DETAILED };
            text += &self.paragraph(group, &outcome, index < detailed);
            text.extend(self.advice(group));
        }
        text
    }

    /// The unknown and the inconclusive seeds. Beside a failure, they get no example.
    fn undecided(&self) -> String {
        let has_examples = !self.findings.has_failures();
        let listed = self.findings.doubts().filter(|(_, group)| !self.is_in_rows_of_cases(group));
        let mut text = String::new();
        let mut others = Vec::new();
        let mut hints = Vec::new();
        for (index, (doubt, group)) in listed.enumerate() {
            let outcome = match doubt {
                Doubt::Excused | Doubt::Late => continue,
                Doubt::Unknown if !has_examples || index >= MAX_DETAILED => {
                    others.extend(&group.seeds);
                    continue;
                }
                Doubt::Unknown => "had no verdict",
                Doubt::Inconclusive if group.count == 1 => "was inconclusive",
                Doubt::Inconclusive => "were inconclusive",
            };
            text += &self.paragraph(group, outcome, has_examples);
            hints.extend(self.advice(group).filter(|hint| has_examples && !hints.contains(hint)));
        }
        if !others.is_empty() {
            text += &(self.heading(&others, "had no verdict") + ".\n\n");
        }
        text + &hints.concat()
    }

    /// Whether the rows of test cases describe all seeds of a group.
    fn is_in_rows_of_cases(&self, group: &Group) -> bool {
        group.seeds.iter().filter_map(|seed| self.report.result(*seed)).all(SeedResult::has_rows)
    }

    fn paragraph(&self, group: &Group, outcome: &str, has_example: bool) -> String {
        let heading = self.heading(&group.seeds, outcome);
        let Some(run) = self.report.result(group.seeds[0]).filter(|_| has_example) else {
            return heading + ".\n\n";
        };
        let sentence = escape(&group.sentence);
        let variation = escape(&run.variation);
        if self.unit == Unit::Run {
            return format!("{heading}:\n  result  {sentence}\n  fault   {variation}\n\n");
        }

        let operations = count(run.operations, "operation");
        let mut text = format!("{heading}:\n  seed {}, {operations}: {sentence}\n", run.seed);
        if !variation.is_empty() {
            let _ = writeln!(text, "  options: {variation}");
        }
        text + "\n"
    }

    /// `2 seeds had no verdict (seeds 4 and 7)`.
    fn heading(&self, seeds: &[u64], outcome: &str) -> String {
        let total = seeds.len() as u64;
        if self.unit == Unit::Run {
            return format!("{} {outcome}", count(total, "run"));
        }
        let mut sorted = seeds.to_vec();
        sorted.sort_unstable();
        let noun = if total == 1 { "seed" } else { "seeds" };
        format!("{} {outcome} ({noun} {})", count(total, "seed"), list(sorted, MAX_LISTED))
    }

    /// What the shortest run of a group needs to fail, or else to get a verdict.
    fn advice(&self, group: &Group) -> Option<String> {
        let run = self.report.result(group.seeds[0])?;
        let note = run.service.as_ref().and_then(|it| it.note.clone());
        let advice = note.or_else(|| Some(format!("hint: {}", run.hint.as_ref()?)))?;
        Some(format!("{}\n\n", escape(&advice)))
    }

    /// A paragraph that counts the seeds with a kind of sentence, and quotes the first one.
    fn remark(&self, claim: &str, sentence: fn(&SeedResult) -> Option<&String>) -> Option<String> {
        let mut all = self.report.results.iter().filter_map(|run| Some((run.seed, sentence(run)?)));
        let (seed, first) = all.next()?;
        let total = 1 + all.count() as u64;
        Some(match self.unit {
            Unit::Seed => {
                format!("{} {claim}:\n  seed {seed}: {}\n\n", count(total, "seed"), escape(first))
            }
            Unit::Run => format!("{} {claim}:\n  {}\n\n", count(total, "run"), escape(first)),
        })
    }

    fn unmet_goals(&self) -> Option<String> {
        let goals = &self.report.goals;
        let unmet = Vec::from_iter(goals.not_seen().map(|goal| format!("  {}\n", escape(goal))));
        let fraction = format!("{} of {}", unmet.len(), goals.len());
        (!unmet.is_empty()).then(|| {
            format!(
                "{fraction} `sometimes` and `reachable` assertions never held:\n{}\n",
                unmet.concat()
            )
        })
    }

    /// The gaps in the judgment of the data. Beside a failure, no other coverage is reported.
    fn not_judged(&self) -> String {
        let gaps = self.report.plan_coverage().map(|it| it.not_judged()).unwrap_or_default();
        gaps.iter().map(|gap| format!("not judged: {}\n", escape(gap))).collect()
    }

    /// What a sweep without a failure has excused and tested.
    fn extent(&self) -> String {
        let report = self.report;
        let mut text = String::new();
        if report.verdict() == Verdict::Valid {
            let title = "These failures of interrupted or accepted cases don't count";
            text += &most_frequent(title, &report.allowed_messages());
        }
        let title = "These exits don't count, because a fault interrupted the nodes";
        text += &most_frequent(title, &report.excused_exits());
        text.extend(report.plan_coverage().map(|coverage| format!("{coverage}\n")));
        text.extend(self.progress());
        text.extend(self.successful_commands());
        let restriction = report.results.iter().find_map(|run| run.stall_restriction.as_ref());
        text.extend(restriction.map(|sentence| format!("{}\n", escape(sentence))));
        text.extend(self.late_seeds());
        text
    }

    /// A line on whether the cluster made progress under its faults, if it had any.
    fn progress(&self) -> Option<String> {
        /// A cluster that commits less than this has little to lose.
        const LOW_PERCENT: f64 = 10.0;
        let mut succeeded = 0;
        let mut invoked = 0;
        for result in &self.report.results {
            if let Some(count) = result.succeeded_under_faults {
                succeeded += count;
                invoked += result.operations;
            }
        }
        if invoked == 0 || self.report.untested().is_some() {
            return None;
        }

        let percent = succeeded as f64 / invoked as f64 * 100.0;
        Some(if percent < LOW_PERCENT {
            format!(
                "The cluster made little progress: only {percent:.0}% of operations succeeded in \
                 the runs with faults. Try fewer faults, or a longer --time-limit.\n"
            )
        } else {
            format!("In the runs with faults, {percent:.0}% of operations succeeded.\n")
        })
    }

    fn commands(&self) -> Vec<CommandTally> {
        CommandTally::sum(self.report.results.iter().flat_map(|run| run.commands.clone()))
    }

    /// A line with the counts of the operator commands, if there are any.
    fn successful_commands(&self) -> Option<String> {
        let tallies = self.commands();
        let counts = tallies.iter().map(|CommandTally { name, executions, successes, .. }| {
            format!("{} {} of {}", excerpt(name, 100), grouped(*successes), grouped(*executions))
        });
        (!tallies.is_empty())
            .then(|| format!("Operator commands that succeeded: {}.\n", joined(counts, ", ")))
    }

    /// A line on the seeds that passed only with more time, if there are any.
    fn late_seeds(&self) -> Option<String> {
        let mut late = self.report.results.iter().filter(|run| run.recovered_slowly);
        let first = late.next()?.seed;
        let total = 1 + late.count() as u64;
        let subject = match self.unit {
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
}

/// A paragraph with the most frequent messages, if there are any.
fn most_frequent(title: &str, groups: &[(&str, u64)]) -> String {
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
