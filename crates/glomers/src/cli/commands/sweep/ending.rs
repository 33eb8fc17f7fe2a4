//! The last screen of a sweep: one line per finding, the first one's cause, the coverage, and the
//! next commands. As in the report on a run, lines are counted at 80 columns.

use std::collections::BTreeSet;

use glomers_check::Validity;
use glomers_platform::shell;
use glomers_protocol::text::{escape, grouped};
use glomers_search::regressions::fails;
use glomers_search::sweep::Finding;
use glomers_store::run_directory::files;
use glomers_store::sweep::{NotableSeed, Sweep};
use glomers_verdict::facts::Policy;

use super::account::{Account, Short};
use super::examples::MAX_STORED;
use crate::cli::terminal::results::github::Annotation;
use crate::cli::terminal::verdict::{self, Row, next, screen};
use crate::execution::Report;
use crate::text::wrap::{self, PAGE_COLUMNS};

/// A terminal has 24 lines, and the next prompt takes one.
const LINES: usize = 23;
/// A long list of findings leaves this many lines to the cause of the first.
const MIN_CAUSE_LINES: usize = 7;
/// The same for the account of a row, which has more facts.
const MIN_ACCOUNT_LINES: usize = 13;
const SENTENCE_LINES: usize = 3;

/// The end of a sweep's report. Text from programs is escaped.
pub(super) struct Ending<'a> {
    sweep: &'a Sweep,
    /// Those that keep the sweep from being valid, the most serious first.
    findings: Vec<&'a Finding>,
    stored: &'a [Report],
    columns: Option<usize>,
}

impl<'a> Ending<'a> {
    pub(super) fn new(sweep: &'a Sweep, stored: &'a [Report], columns: Option<usize>) -> Self {
        let mut findings = sweep.findings.ranked();
        findings.retain(|finding| finding.counts());
        Self { sweep, findings, stored, columns }
    }

    /// The last screen, after what does not fit on it. `page` is the path of the sweep's page, and
    /// `accept` says how to accept a row.
    pub(super) fn for_terminal(&self, page: Option<String>, accept: Option<&str>) -> String {
        let footer = self.coverage() + &self.next_steps(page, accept) + &self.sweep.verdict + "\n";
        let Some(first) = self.findings.first() else { return footer };
        let free = LINES.saturating_sub(height(&footer));

        // The table also has a heading and an empty line. The only row needs none.
        let least = if first.row().is_some() { MIN_ACCOUNT_LINES } else { MIN_CAUSE_LINES };
        let fitting = free.saturating_sub(least + 2).max(3);
        let (whole_table, table) = match self.findings.len() {
            1 if first.row().is_some() => (String::new(), String::new()),
            all if all > fitting => (self.table(all), self.table(fitting - 1)),
            all => (String::new(), self.table(all)),
        };

        let lines = free.saturating_sub(height(&table));
        let Short { text: cause, overflow } = match self.account(first) {
            Some(account) => account.short(lines),
            None => Short { text: self.cause(first, lines), ..Short::default() },
        };
        [overflow, self.accounts(1), self.other_examples(), whole_table, table, cause, footer]
            .concat()
    }

    /// All findings, for a CI server.
    pub(super) fn for_sharing(&self) -> String {
        let replays = self.examples().filter_map(|finding| self.replay(finding));
        let table = self.table(self.findings.len());
        table + &self.accounts(0) + &self.coverage() + &String::from_iter(replays)
    }

    /// The full account of each row, after skipping some findings.
    pub(super) fn accounts(&self, skipped: usize) -> String {
        let mut text = String::new();
        for account in self.findings.iter().skip(skipped).filter_map(|it| self.account(it)) {
            text += &account.full();
            if let Some(run) = account.run.filter(|_| self.findings.len() > 1) {
                text += &(verdict::rows(&[("details", command("why", run))]) + "\n");
            }
        }
        text
    }

    /// An annotation for each line of the project that a finding names.
    pub(super) fn annotations(&self) -> Vec<Annotation> {
        let mut annotations = Vec::new();
        for finding in &self.findings {
            let Some(run) = self.run(finding) else { continue };
            annotations.extend(Annotation::of_run(finding.validity(), &finding.sentence(), run));
        }
        annotations
    }

    fn account(&self, finding: &'a Finding) -> Option<Account<'_>> {
        let (number, row) = finding.row()?;
        Some(Account { number, row, run: self.run(finding), columns: self.columns })
    }

    /// A table of the first findings.
    fn table(&self, shown: usize) -> String {
        if self.findings.is_empty() {
            return String::new();
        }
        let key = match (self.sweep.findings.has_rows(), self.sweep.is_of_service) {
            (true, _) => "  #  name  ",
            (false, false) => "seeds",
            (false, true) => " runs",
        };
        let mut lines = vec![format!("  {key}  result   finding")];
        lines.extend(self.findings.iter().take(shown).map(|finding| self.table_line(finding)));
        let rest = self.findings.len() - shown;
        lines.extend((rest > 0).then(|| format!("  … and {rest} more, listed above")));
        lines.join("\n") + "\n\n"
    }

    fn table_line(&self, finding: &Finding) -> String {
        let key = match finding.row() {
            Some((number, row)) => format!("{number:5}  {:6}", row.name),
            None if self.sweep.findings.has_rows() => format!("{:13}", ""),
            None => format!("{:>7}", grouped(finding.count())),
        };
        let start = format!("{key}  {:7}  ", finding.result());
        let title = finding.row().map(|(_, row)| row.title_within(PAGE_COLUMNS - start.len()));
        let title = title.unwrap_or_else(|| finding.sentence());
        self.clipped(&start, &title, 1).trim_end().to_owned()
    }

    /// A paragraph of at most `lines` lines on the example of a finding that is not a row.
    fn cause(&self, finding: &Finding, lines: usize) -> String {
        let mut text = format!("What happened in {}:\n", self.example_name(finding));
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

    fn example_name(&self, finding: &Finding) -> String {
        match finding.row() {
            Some((number, _)) => format!("finding {number}"),
            None if self.sweep.is_of_service => "one such run".to_owned(),
            None => format!("seed {}", finding.example()),
        }
    }

    /// What the table does not say about a finding, and the steps of its run do not show.
    fn facts(&self, finding: &Finding) -> Vec<String> {
        let mut facts = Vec::new();
        let seed = self.seed(finding);
        let sentence = seed.map_or_else(|| finding.sentence(), |seed| seed.sentence.clone());
        if !self.table_line(finding).ends_with(&sentence) {
            facts.push(("result", sentence, SENTENCE_LINES));
        }
        if self.run(finding).is_none() {
            facts.extend(seed.map(|seed| ("options", seed.variation.clone(), 2)));
        }

        facts.retain(|(_, text, _)| !text.is_empty());
        let width = facts.iter().map(|(label, ..)| label.len()).max().unwrap_or(0);
        let facts = facts.into_iter();
        facts
            .map(|(label, text, lines)| self.clipped(&format!("  {label:width$}  "), &text, lines))
            .collect()
    }

    /// Without a finding, the whole coverage is already on the screen. The last line has that of a
    /// service.
    fn coverage(&self) -> String {
        let coverage = &self.sweep.coverage;
        let sentence = coverage.tried.clone().or_else(|| coverage.effects.describe_total());
        let sentence = sentence.filter(|_| !self.findings.is_empty() && !self.sweep.is_of_service);
        sentence.map(|it| self.clipped("", &it, 1) + "\n").unwrap_or_default()
    }

    fn next_steps(&self, page: Option<String>, accept: Option<&str>) -> String {
        let mut rows: Vec<Row> = page.into_iter().map(|path| ("report", path)).collect();
        let first = self.findings.first();
        if let Some(run) = first.and_then(|first| self.run(first)) {
            rows.push(("details", command("why", run)));
            if next::can_shrink(run) {
                rows.push(("smaller", command("shrink", run)));
            }
            if run.conclusion.facts.policy == Policy::Test && fails(&run.conclusion) {
                rows.push(("keep", command("keep", run)));
            }
        }
        if self.findings.iter().any(|it| it.row().is_some() && it.validity() == Validity::Unknown) {
            rows.extend(accept.map(|advice| ("if harmless", advice.to_owned())));
        }
        let replay = first.and_then(|first| self.replay(first)).unwrap_or_default();
        if rows.is_empty() { replay } else { replay + &verdict::rows(&rows) + "\n" }
    }

    /// The steps of the other failed tests, or how to get the runs that are not stored.
    fn other_examples(&self) -> String {
        let describe = |finding: &Finding| match self.run(finding) {
            Some(_) if finding.row().is_some() => None,
            Some(run) if run.directory.join(files::WITHOUT_FAULTS).exists() => {
                Some(self.cause(finding, LINES))
            }
            _ => self.replay(finding),
        };
        self.examples().skip(1).filter_map(describe).collect()
    }

    /// The first failures that have different examples.
    fn examples(&self) -> impl Iterator<Item = &Finding> {
        let mut seen = BTreeSet::new();
        let failures = self.findings.iter().filter(|it| it.validity() == Validity::Invalid);
        failures.copied().filter(move |it| seen.insert(self.example(it))).take(MAX_STORED)
    }

    /// A paragraph with the command that stores a finding's example, if that is still needed.
    fn replay(&self, finding: &Finding) -> Option<String> {
        let NotableSeed { command, .. } = self.seed(finding)?;
        let name = self.example_name(finding);
        (self.run(finding).is_none() && !command.is_empty())
            .then(|| format!("To replay and store {name}:\n  {}\n\n", escape(command)))
    }

    fn seed(&self, finding: &Finding) -> Option<&NotableSeed> {
        self.sweep.seeds.get(&self.example(finding))
    }

    /// The run of a finding's example. A row may also link to that of a later seed.
    fn run(&self, finding: &Finding) -> Option<&Report> {
        let name = self.sweep.findings.illustration(finding).run()?;
        let seed = self.example(finding);
        self.stored.iter().find(|run| run.directory.ends_with(name) && run.seed == seed)
    }

    fn example(&self, finding: &Finding) -> u64 {
        self.sweep.findings.illustration(finding).example()
    }

    /// Untrusted text after a label, in at most `lines` lines.
    fn clipped(&self, label: &str, text: &str, lines: usize) -> String {
        let indent = " ".repeat(label.len());
        let text = wrap::clip(&escape(text), label, &indent, lines);
        wrap::hang(&text, label, &indent, self.columns) + "\n"
    }
}

/// A command of Glomers with a stored run as its argument.
fn command(name: &str, run: &Report) -> String {
    shell::own(&format!("{name} {}", shell::path(&run.directory)))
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
                "hint": text,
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
        Finding 2 (kdzrwb) needs review:
          case     pay
          message  got 7
          fault    lost reply
          why      got 7

        hint: got 7

        To replay and store seed 2:
          glomers sweep --seed 2

            #  name    result   finding
            1  kdzrwb  bug      got 7
                       invalid  got 7
            2  kdzrwb  review   got 7

        Finding 1 (kdzrwb) is a bug:
          case     pay
          message  got 7
          fault    lost reply
          why      got 7

        hint: got 7

        Tried 3 of 9 planned faults.

        To replay and store finding 1:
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
                let start = text.rfind("result   finding").or(text.rfind("Finding 1"));
                let screen = &text[start.expect(&text)..];
                assert!(wrap::height(screen) <= LINES, "{text}");
                let heading = if rows == 0 { "What happened in seed 0" } else { "Finding 1 " };
                assert!(screen.contains(heading), "{text}");
                assert!(rows == 0 || text.contains(&format!("Finding {rows} ")), "{text}");
            }
        }
    }
}
