//! One finding of a service in the terminal: what is wrong, how it happened, and what to change.

use glomers_check::CompactSort;
use glomers_protocol::text::escape;
use glomers_search::sweep::rows::CaseRow;

use crate::cli::terminal::verdict::screen;
use crate::execution::Report;
use crate::text::wrap::{self, PAGE_COLUMNS};

/// The steps of a full account take at most this many lines.
const MAX_STEP_LINES: usize = 16;
/// Its steps leave a short account at least this many lines for facts.
const MIN_FACT_LINES: usize = 2;
/// The lines that a heading, a fact or a hint may take in a short account.
const MAX_WRAPPED_LINES: usize = 3;
/// The labels of the facts that a short account omits last, the most important first.
const IMPORTANT_FACTS: [&str; 7] =
    ["data", "message", "fault", "missing", "why", "case", "repeated"];

/// A row of a sweep, with its number and its stored run. Text from programs is escaped.
pub(super) struct Account<'a> {
    pub(super) number: usize,
    pub(super) row: &'a CaseRow,
    pub(super) run: Option<&'a Report>,
    pub(super) columns: Option<usize>,
}

/// An account that fits a part of the screen.
#[derive(Default)]
pub(super) struct Short {
    pub(super) text: String,
    /// What to print before the screen, if `text` omits a fact or a central step.
    pub(super) overflow: String,
}

/// A label, and escaped text.
type Part = (String, String);

impl Account<'_> {
    /// Paragraphs with all its facts.
    pub(super) fn full(&self) -> String {
        let hint = self.hint().map(|hint| self.hang(&hint)).unwrap_or_default();
        paragraphs([self.head(), self.steps(MAX_STEP_LINES), hint])
    }

    /// Its heading and all its facts.
    fn head(&self) -> String {
        let parts = [self.heading()].into_iter().chain(self.facts());
        parts.map(|part| self.hang(&part)).collect()
    }

    /// Paragraphs of at most `lines` lines at 80 columns, with the empty line after each.
    pub(super) fn short(&self, lines: usize) -> Short {
        let heading = self.heading();
        let facts = self.facts();
        let hint = self.hint().map(|hint| clip(&hint));
        let hint_lines = hint.as_ref().map_or(0, |hint| height(hint) + 1);
        let free = lines.saturating_sub(height(&clip(&heading)) + 1 + hint_lines);
        let central_lines = self.run.map_or(0, screen::central_height);

        // The steps have the lines of code, so they come before most facts.
        let reserved = if central_lines == 0 { 0 } else { central_lines + 1 };
        let fact_lines = free.saturating_sub(reserved).max(MIN_FACT_LINES).min(free);
        let shown = fitting(&facts, fact_lines);
        let step_lines = free.saturating_sub(shown.iter().map(height).sum::<usize>() + 1);
        let overflow = if step_lines < central_lines {
            self.full()
        } else if shown != facts || clip(&heading) != heading {
            self.head() + "\n"
        } else {
            String::new()
        };

        let head = [clip(&heading)].into_iter().chain(shown);
        let head = String::from_iter(head.map(|part| self.hang(&part)));
        let hint = hint.map(|hint| self.hang(&hint)).unwrap_or_default();
        Short { text: paragraphs([head, self.steps(step_lines), hint]), overflow }
    }

    fn heading(&self) -> Part {
        (String::new(), self.row.heading(self.number))
    }

    fn facts(&self) -> Vec<Part> {
        let facts = self.row.facts();
        let width = facts.iter().map(|(label, _)| label.len()).max().unwrap_or(0);
        let part = |(label, text): (&str, String)| {
            (format!("  {label:width$}  "), escape(&text).into_owned())
        };
        facts.into_iter().map(part).collect()
    }

    fn steps(&self, lines: usize) -> String {
        self.run.map(|run| screen::events(run, lines, self.columns)).unwrap_or_default()
    }

    fn hint(&self) -> Option<Part> {
        Some(("hint: ".to_owned(), escape(self.row.hint.as_ref()?).into_owned()))
    }

    fn hang(&self, (label, text): &Part) -> String {
        wrap::hang(text, label, &indent(label), self.columns) + "\n"
    }
}

/// The facts that fit into `lines`, in their order. One of each kind comes before any second one.
fn fitting(facts: &[Part], mut lines: usize) -> Vec<Part> {
    let rank = |index: usize| {
        let label = facts[index].0.trim();
        let is_first = facts[..index].iter().all(|(other, _)| other.trim() != label);
        let rank = IMPORTANT_FACTS.iter().position(|important| *important == label);
        rank.filter(|_| is_first).unwrap_or(IMPORTANT_FACTS.len())
    };
    let mut indices = Vec::from_iter(0..facts.len());
    indices.compact_sort_by_key(|&index| rank(index));

    let mut chosen = Vec::new();
    for index in indices {
        // After a gap, a line without a label would seem to continue another fact.
        let Some(rest) = lines.checked_sub(height(&clip(&facts[index]))) else { break };
        lines = rest;
        chosen.push(index);
    }
    chosen.sort_unstable();
    chosen.into_iter().map(|index| clip(&facts[index])).collect()
}

fn clip((label, text): &Part) -> Part {
    (label.clone(), wrap::clip(text, label, &indent(label), MAX_WRAPPED_LINES))
}

fn height((label, text): &Part) -> usize {
    wrap::height(&wrap::hang(text, label, &indent(label), Some(PAGE_COLUMNS)))
}

fn indent(label: &str) -> String {
    " ".repeat(label.len().max(2))
}

/// The texts that are not empty, each with an empty line after it.
fn paragraphs(texts: [String; 3]) -> String {
    texts.into_iter().filter(|text| !text.is_empty()).map(|text| text + "\n").collect()
}
