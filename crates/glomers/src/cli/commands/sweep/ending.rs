//! The last screen of a sweep: one line per finding, the first one's cause, the coverage, and the
//! next commands. As in the report on a run, lines are counted at 80 columns.

use std::collections::BTreeSet;

use glomers_check::Validity;
use glomers_protocol::text::{escape, grouped, list};

use super::examples::MAX_STORED;
use crate::cli::terminal::verdict::{self, Row, screen};
use crate::execution::Report;
use crate::report::findings::{self, Finding};
use crate::store::related::{FailedSeed, Sweep};
use crate::store::run_directory::files;
use crate::text::shell;
use crate::text::wrap::{self, PAGE_COLUMNS};

/// A terminal has 24 lines, and the next prompt takes one.
const LINES: usize = 23;
/// A long list of findings leaves this many lines to the cause of the first.
const MIN_CAUSE_LINES: usize = 7;
const SENTENCE_LINES: usize = 3;
const MAX_WRITES: usize = 4;

/// The end of a sweep's report. Text from programs is escaped.
pub(super) struct Ending<'a> {
    sweep: &'a Sweep,
    findings: Vec<Finding<'a>>,
    stored: &'a [Report],
    columns: Option<usize>,
}

impl<'a> Ending<'a> {
    pub(super) fn new(sweep: &'a Sweep, stored: &'a [Report], columns: Option<usize>) -> Self {
        let findings = findings::of(sweep).into_iter().filter(Finding::counts).collect();
        Self { sweep, findings, stored, columns }
    }

    /// The last screen, after what does not fit on it. `page` is the path of the sweep's page, and
    /// `accept` says how to accept a row.
    pub(super) fn for_terminal(&self, page: Option<String>, accept: Option<&str>) -> String {
        let footer = self.coverage() + &self.next_steps(page, accept) + &self.sweep.verdict + "\n";
        let Some(first) = self.findings.first() else { return footer };
        let free = LINES.saturating_sub(height(&footer));
        let (mut above, mut table) = (self.other_examples(), self.table(self.findings.len()));
        // The table also has a heading and an empty line.
        let fitting = free.saturating_sub(MIN_CAUSE_LINES + 2).max(2);
        if self.findings.len() > fitting {
            above += &std::mem::replace(&mut table, self.table(fitting - 1));
        }
        let cause = self.cause(first, free.saturating_sub(height(&table)));
        [above, table, cause, footer].concat()
    }

    /// All findings, for a CI server. The steps of a run are left out, since they quote payloads.
    pub(super) fn for_sharing(&self) -> String {
        let replays = self.examples().filter_map(|finding| self.replay(finding));
        self.table(self.findings.len()) + &self.coverage() + &String::from_iter(replays)
    }

    /// A table of the first findings.
    fn table(&self, shown: usize) -> String {
        if self.findings.is_empty() {
            return String::new();
        }
        let key = if self.sweep.cases.rows.is_empty() { "seeds" } else { "row  name  " };
        let mut lines = vec![format!("  {key}  result   finding")];
        lines.extend(self.findings.iter().take(shown).map(|finding| self.table_line(finding)));
        let rest = self.findings.len() - shown;
        lines.extend((rest > 0).then(|| format!("  … and {rest} more, listed above")));
        lines.join("\n") + "\n\n"
    }

    fn table_line(&self, finding: &Finding<'_>) -> String {
        let key = match finding.row {
            Some((number, row)) => format!("{number:5}  {:6}", row.name),
            None if self.sweep.cases.rows.is_empty() => format!("{:>7}", grouped(finding.count)),
            None => format!("{:13}", ""),
        };
        let start = format!("{key}  {:7}  ", finding.result());
        let title = finding.row.map(|(_, row)| row.title_within(PAGE_COLUMNS - start.len()));
        self.clipped(&start, title.as_ref().unwrap_or(&finding.sentence), 1).trim_end().to_owned()
    }

    /// A paragraph of at most `lines` lines on the example of a finding.
    fn cause(&self, finding: &Finding<'_>, lines: usize) -> String {
        let mut text = format!("What happened in seed {}:\n", finding.example);
        let free = |text: &str| lines.saturating_sub(height(text) + 1);
        for fact in self.facts(finding) {
            if height(&fact) <= free(&text) {
                text += &fact;
            }
        }
        if let Some(run) = self.run(finding) {
            text += &screen::story(run, free(&text), self.columns);
        }
        if text.lines().count() > 1 { text + "\n" } else { String::new() }
    }

    /// What the table does not say about a finding, and the steps of its run do not show.
    fn facts(&self, finding: &Finding<'_>) -> Vec<String> {
        let mut facts = Vec::new();
        if let Some(row) = finding.row_of_cases() {
            facts.extend([("case", list(&row.cases, 1), 1), ("fault", row.fault.clone(), 2)]);
            let writes = row.writes().into_iter().take(MAX_WRITES);
            facts.extend(writes.map(|(outcome, name)| (outcome, name, 1)));
            if finding.validity != Validity::Invalid || self.run(finding).is_none() {
                facts.push(("why", row.reason.clone(), SENTENCE_LINES));
            }
        } else {
            let seed = self.seed(finding);
            let sentence = seed.map_or(&finding.sentence, |seed| &seed.sentence);
            if !self.table_line(finding).ends_with(sentence) {
                facts.push(("result", sentence.clone(), SENTENCE_LINES));
            }
            if self.run(finding).is_none() {
                facts.extend(seed.map(|seed| ("options", seed.variation.clone(), 2)));
            }
        }
        facts.retain(|(_, text, _)| !text.is_empty());
        let width = facts.iter().map(|(label, ..)| label.len()).max().unwrap_or(0);
        let facts = facts.into_iter();
        facts
            .map(|(label, text, lines)| self.clipped(&format!("  {label:width$}  "), &text, lines))
            .collect()
    }

    /// Without a finding, the whole coverage is already on the screen.
    fn coverage(&self) -> String {
        let sentence = self.sweep.tried.clone().or_else(|| self.sweep.effects.describe_total());
        let sentence = sentence.filter(|_| !self.findings.is_empty());
        sentence.map(|it| self.clipped("", &it, 1) + "\n").unwrap_or_default()
    }

    fn next_steps(&self, page: Option<String>, accept: Option<&str>) -> String {
        let mut rows: Vec<Row> = page.into_iter().map(|path| ("report", path)).collect();
        let first = self.findings.first();
        if let Some(run) = first.and_then(|first| self.run(first)) {
            let command = |name| shell::own(&format!("{name} {}", shell::path(&run.directory)));
            rows.push(("details", command("why")));
            rows.extend(run.conclusion.failure.as_ref().map(|_| ("smaller", command("shrink"))));
        }
        if self.findings.iter().any(|it| it.row.is_some() && it.validity == Validity::Unknown) {
            rows.extend(accept.map(|advice| ("if harmless", advice.to_owned())));
        }
        let replay = first.and_then(|first| self.replay(first)).unwrap_or_default();
        if rows.is_empty() { replay } else { replay + &verdict::rows(&rows) + "\n" }
    }

    /// The steps of the other failed tests, or how to get the runs that are not stored.
    fn other_examples(&self) -> String {
        let describe = |finding| match self.run(finding) {
            Some(run) if run.directory.join(files::WITHOUT_FAULTS).exists() => {
                Some(self.cause(finding, LINES))
            }
            _ => self.replay(finding),
        };
        self.examples().skip(1).filter_map(describe).collect()
    }

    /// The first failures that have different examples.
    fn examples(&self) -> impl Iterator<Item = &Finding<'a>> {
        let mut seen = BTreeSet::new();
        let failures = self.findings.iter().filter(|it| it.validity == Validity::Invalid);
        failures.filter(move |it| seen.insert(it.example)).take(MAX_STORED)
    }

    /// A paragraph with the command that stores a finding's example, if that is still needed.
    fn replay(&self, finding: &Finding<'_>) -> Option<String> {
        let FailedSeed { seed, command, .. } = self.seed(finding)?;
        (self.run(finding).is_none() && !command.is_empty())
            .then(|| format!("To replay and store seed {seed}:\n  {}\n\n", escape(command)))
    }

    fn seed(&self, finding: &Finding<'_>) -> Option<&FailedSeed> {
        findings::details(self.sweep).find(|it| it.seed == finding.example)
    }

    /// The run of a finding's example. A row may also link to that of a later seed.
    fn run(&self, finding: &Finding<'_>) -> Option<&Report> {
        let name = finding.run?;
        self.stored.iter().find(|run| run.directory.ends_with(name) && run.seed == finding.example)
    }

    /// Untrusted text after a label, in at most `lines` lines.
    fn clipped(&self, label: &str, text: &str, lines: usize) -> String {
        let indent = " ".repeat(label.len());
        let text = wrap::clip(&escape(text), label, &indent, lines);
        wrap::hang(&text, label, &indent, self.columns) + "\n"
    }
}

fn height(text: &str) -> usize {
    wrap::height(&wrap::fit(text, Some(PAGE_COLUMNS)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A sweep in which each seed has its own group. The first `rows` seeds also have a row.
    fn sweep(seeds: u64, rows: u64, text: &str) -> Sweep {
        let group = |seed| {
            let command = format!("glomers sweep --seed {seed}");
            json!({
                "kinds": ["lost"], "sentence": text, "count": 1, "seeds": [seed],
                "is_in_rows": seed < rows,
                "details": [{
                    "seed": seed, "sentence": text, "variation": text, "faults": [],
                    "command": command,
                }],
            })
        };
        let row = |seed| {
            json!({
                "name": "kdzrwb", "fate": if seed == 0 { "wrong" } else { "review" },
                "cases": ["pay"], "message": text, "fault": "lost reply", "reason": text,
                "seeds": [seed], "entries": [],
            })
        };
        let sweep = json!({
            "title": "", "verdict": "Analysis invalid!", "tried": "Tried 3 of 9 planned faults.",
            "groups": Vec::from_iter((0..seeds).map(group)),
            "cases": { "tallies": [], "rows": Vec::from_iter((0..rows).map(row)) },
        });
        serde_json::from_value(sweep).expect("it is a sweep")
    }

    fn ending(sweep: &Sweep) -> String {
        Ending::new(sweep, &[], Some(PAGE_COLUMNS))
            .for_terminal(Some("sweep.html".to_owned()), Some("glomers accept NAME"))
    }

    #[test]
    fn each_finding_has_one_line_and_failures_come_first() {
        insta::assert_snapshot!(ending(&sweep(3, 2, "got 7")), @r"
        To replay and store seed 2:
          glomers sweep --seed 2

          row  name    result   finding
            1  kdzrwb  wrong    got 7
                       invalid  got 7
            2  kdzrwb  review   got 7

        What happened in seed 0:
          case   pay
          fault  lost reply
          why    got 7

        Tried 3 of 9 planned faults.

        To replay and store seed 0:
          glomers sweep --seed 0

          report       sweep.html
          if harmless  glomers accept NAME

        Analysis invalid!
        ");
    }

    #[test]
    fn the_answer_fits_on_a_screen_with_any_number_of_long_findings() {
        for word in ["word ", "日本", "line\n"] {
            for (seeds, rows) in [(1, 0), (1, 1), (6, 0), (6, 6), (30, 0), (30, 20)] {
                let text = ending(&sweep(seeds, rows, &word.repeat(100)));
                let screen = &text[text.rfind("result   finding").expect(&text)..];
                assert!(wrap::height(screen) <= LINES, "{text}");
                assert!(screen.contains("What happened in seed 0"), "{text}");
                assert!(rows == 0 || text.contains(&format!("{rows}  kdzrwb")), "{text}");
            }
        }
    }
}
