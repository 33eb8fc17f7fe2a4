//! The explanation of a failed run, cut to one screen.
//!
//! Parts claim rows in the order of their importance, and are then printed in reading order. Rows
//! are always counted at 80 columns, so a terminal of any size and a pipe get the same words.

use glomers_check::{Finding, FindingKind, RemarkKind};
use glomers_diagnosis::EvidenceKind;
use glomers_diagnosis::additions::is_explained;
use glomers_diagnosis::trail::{Step, Trail};
use glomers_protocol::{NodeId, text};
use glomers_verdict::facts::Policy;

use super::full::{self, sections};
use super::steps::{self, Line, omitted};
use crate::execution::Report;
use crate::text::wrap::{self, PAGE_COLUMNS};

/// A terminal has 24 rows. The command line and the next prompt take two of them.
const ROWS: usize = 22;

/// The maximum number of rows that each part may take.
const HEADLINE_ROWS: usize = 6;
const CAUSE_ROWS: usize = 4;
const STATES_ROWS: usize = 2;
const VALUES_ROWS: usize = 3;
const EXPERIMENT_ROWS: usize = 2;
const HINT_ROWS: usize = 3;
const DETAILS_ROWS: usize = 9;
const CRASH_ROWS: usize = 3;
const STEP_ROWS: usize = 2;
/// Only the witness and its faults may need more steps than this.
const MAX_STEPS: usize = 6;
const MAX_STEPS_OF_TEST: usize = 10;
/// A note is omitted rather than cut to fewer rows than this.
const MIN_NOTE_ROWS: usize = 3;

/// The verdict's sentence after `head`, and as much of its explanation as fits above `footer`.
pub(super) fn explanation(
    report: &Report,
    head: &str,
    footer: &str,
    columns: Option<usize>,
) -> String {
    let conclusion = &report.conclusion;
    let trail = conclusion.trail.as_ref();
    let mut screen = Screen { rows: ROWS.saturating_sub(wrap::height(footer)).max(3), columns };
    let headline =
        screen.section(|screen| screen.clipped(&conclusion.sentence, head, "", HEADLINE_ROWS));
    let timeouts = screen.whole(timeouts(report), "", 1);
    // The findings after the headline begin with the part of it that the sentence omits.
    let is_details = |finding: &&Finding| finding.remark == Some(RemarkKind::Details);
    let details = conclusion.findings.iter().find(is_details).map(|finding| &finding.sentence);
    let mut notes = notes(report);
    // A thread that has died may be why requests went unanswered, so its note always has room.
    let mut trace_rows = 0;
    if let Some(trace) = stack_trace(report).filter(|_| !timeouts.is_empty()) {
        notes.retain(|(_, sentence)| *sentence != trace);
        notes.insert(0, ("note: ", trace));
        trace_rows = (MIN_NOTE_ROWS + 2).min(screen.rows);
    }
    screen.rows -= trace_rows;
    // The proof and its faults come before any explanation, and the steps of a cause before advice.
    let has_cause = trail.is_some_and(|trail| trail.cause().is_some());
    let essential = essential_count(trail);
    let wanted =
        trail.filter(|it| is_explained(it)).map_or(0, |it| it.key_steps(essential + 2).len());
    let wanted =
        trail.filter(|_| has_test(report)).map_or(wanted, |it| it.key_steps(MAX_STEPS + 2).len());
    let rows_for = |steps: usize| match steps {
        0 => 0,
        _ => {
            steps
                + 1
                + usize::from(trail.is_some_and(|it| omitted(it, &it.key_steps(steps)).is_some()))
        }
    };
    let (proof_rows, story_rows) = (rows_for(essential), rows_for(wanted.max(essential)));
    // The lines of a service's code say more than any further step.
    let story_rows = match central_height(report) {
        rows @ 1.. if has_test(report) => story_rows.max(rows + 1),
        _ => story_rows,
    };
    let note_rows = if notes.is_empty() || trace_rows > 0 { 0 } else { 2 };
    let quote = |screen: &mut Screen| screen.excerpt(details, &conclusion.sentence);
    // A stall shows one side of a race, and the line of the crash shows the other.
    let is_crash_first = trail.and_then(Trail::cause_kind) == Some(EvidenceKind::Disruption)
        && details.is_some_and(|text| text.trim().lines().count() <= CRASH_ROWS);
    let mut excerpt = if is_crash_first { quote(&mut screen) } else { String::new() };
    let mut cause = screen.keeping(proof_rows, |screen| screen.section(|it| it.cause(trail)));
    let hint = screen.keeping(story_rows, |screen| {
        screen.section(|screen| screen.whole(full::hint(report), "hint: ", HINT_ROWS))
    });
    // Without a known cause, a node's last output is more useful than the other steps.
    if !has_cause {
        excerpt = screen.keeping(story_rows + note_rows, quote);
    }
    let experiment = |screen: &mut Screen| {
        screen.whole(
            trail.and_then(Trail::experiment).map(ToString::to_string),
            "",
            EXPERIMENT_ROWS,
        )
    };
    cause += &screen.keeping(story_rows + note_rows, |screen| {
        if cause.is_empty() { screen.section(experiment) } else { experiment(screen) }
    });
    let note_rows = if screen.rows >= story_rows + note_rows { note_rows } else { 0 };
    let steps = screen.keeping(note_rows, |screen| screen.section(|it| it.steps(report)));
    if has_cause && !is_crash_first {
        excerpt = screen.keeping(note_rows, quote);
    }
    screen.rows += trace_rows;
    let notes = screen.section(|screen| screen.notes(&notes));
    sections([headline + &excerpt + &timeouts, cause, steps, hint, notes])
}

/// The cause of a run's failure, its key steps and its hint, in at most `rows` rows.
pub(crate) fn story(report: &Report, rows: usize, columns: Option<usize>) -> String {
    let mut screen = Screen { rows, columns };
    screen.events(report) + &screen.whole(full::hint(report), "hint: ", HINT_ROWS)
}

/// The [`story`] without its hint.
pub(crate) fn events(report: &Report, rows: usize, columns: Option<usize>) -> String {
    Screen { rows, columns }.events(report)
}

/// The rows that [`events`] needs for the central steps of a run and their source code.
pub(crate) fn central_height(report: &Report) -> usize {
    report.conclusion.trail.as_ref().map_or(0, steps::central_height)
}

/// An error of several lines that a node has logged without exiting.
fn stack_trace(report: &Report) -> Option<&str> {
    let log = report.conclusion.findings.iter().find(|it| it.remark == Some(RemarkKind::Log))?;
    Some(log.sentence.as_str()).filter(|sentence| sentence.contains('\n'))
}

/// Whether the run executed a test program. Its steps are all that explains its failure.
fn has_test(report: &Report) -> bool {
    report.conclusion.facts.policy == Policy::Test
}

/// The count of unanswered requests. Unlike a warning, it gives way only to the death of a node,
/// which explains it.
fn timeouts(report: &Report) -> Option<String> {
    use FindingKind::{NeverWaits, NodeExited, NodeKilled};
    let findings = report.conclusion.headline.iter().chain(&report.conclusion.findings);
    let mut kinds = findings.filter_map(Finding::kind);
    let has_dead_node = kinds.any(|kind| matches!(kind, NeverWaits | NodeExited | NodeKilled));
    let counts = &report.conclusion.counts;
    (counts.timed_out > 0 && !has_dead_node && !has_test(report)).then(|| {
        let all = text::count(counts.invoked, "operation");
        format!("{} of {all} got no usable reply in time.", text::grouped(counts.timed_out))
    })
}

fn essential_count(trail: Option<&Trail>) -> usize {
    trail.map_or(0, |trail| trail.steps.iter().filter(|step| step.is_essential()).count())
}

/// A sentence of secondary importance, and its label.
type Note<'a> = (&'static str, &'a str);

/// The first finding of each kind that the headline does not cover, then the warnings. A remark
/// belongs to the finding before it, and is omitted with it.
fn notes(report: &Report) -> Vec<Note<'_>> {
    let conclusion = &report.conclusion;
    let mut kinds: Vec<_> = conclusion.headline.iter().map(|headline| &headline.kind).collect();
    let (mut notes, mut is_shown) = (Vec::new(), true);
    for finding in &conclusion.findings {
        if finding.kind.is_some() {
            is_shown = !kinds.contains(&&finding.kind);
            kinds.push(&finding.kind);
        }
        // The steps already list the witness.
        let is_repeated = finding.remark == Some(RemarkKind::Witness) && conclusion.trail.is_some();
        if is_shown
            && !is_repeated
            && !matches!(
                finding.remark,
                Some(RemarkKind::Details | RemarkKind::More | RemarkKind::Hint)
            )
        {
            let label = if finding.kind.is_some() { "also: " } else { "note: " };
            notes.push((label, finding.sentence.as_str()));
        }
    }
    let warnings = conclusion.warnings.iter().map(|warning| ("warning: ", &*warning.sentence));
    notes.extend(warnings.filter(|(_, sentence)| !conclusion.sentence.contains(sentence)));
    // Don't repeat a node's error text, such as a skeleton's "write the handler for …".
    for error in conclusion.headline.iter().flat_map(|headline| &headline.errors) {
        if !error.is_empty() && conclusion.sentence.contains(error) {
            notes.retain(|(_, sentence)| !sentence.contains(&format!("\"{error}\"")));
        }
    }
    notes
}

/// The rows that are still free.
struct Screen {
    rows: usize,
    columns: Option<usize>,
}

impl Screen {
    /// Fills a section. One that has text also takes the empty row after it.
    fn section(&mut self, fill: impl FnOnce(&mut Self) -> String) -> String {
        let before = self.rows;
        self.rows = before.saturating_sub(1);
        let text = fill(self);
        if text.is_empty() {
            self.rows = before;
        }
        text
    }

    /// Fills a part, but leaves `rows` free for more important ones.
    fn keeping(&mut self, rows: usize, fill: impl FnOnce(&mut Self) -> String) -> String {
        let kept = rows.min(self.rows);
        self.rows -= kept;
        let text = fill(self);
        self.rows += kept;
        text
    }

    /// Like [`Self::clipped`], but empty if a lack of free rows would shorten the text.
    fn whole(&mut self, words: Option<String>, label: &str, limit: usize) -> String {
        let next = if label.is_empty() { "" } else { "  " };
        let fits = |words: &String| {
            height(&text::escape_lines(words), label, next).min(limit) <= self.rows
        };
        words.filter(fits).map(|words| self.clipped(&words, label, next, limit)).unwrap_or_default()
    }

    /// Untrusted text in at most `limit` rows. Empty if no row is free.
    fn clipped(&mut self, words: &str, first: &str, next: &str, limit: usize) -> String {
        let limit = limit.min(self.rows);
        if limit == 0 {
            return String::new();
        }
        let words = wrap::clip(&text::escape_lines(words), first, next, limit);
        self.rows = self.rows.saturating_sub(height(&words, first, next));
        wrap::hang(&words, first, next, self.columns) + "\n"
    }

    /// The cause, and then the steps.
    fn events(&mut self, report: &Report) -> String {
        let trail = report.conclusion.trail.as_ref();
        let kept = essential_count(trail).min(self.rows / 2);
        self.keeping(kept, |screen| screen.cause(trail)) + &self.steps(report)
    }

    /// The cause, or else the facts that were established; then the nodes' published states, and
    /// the varied values that the failure needs.
    fn cause(&mut self, trail: Option<&Trail>) -> String {
        let Some(trail) = trail else { return String::new() };
        let states = trail.states().map(ToString::to_string);
        let mut facts = trail.conclusions.clone();
        facts.retain(|fact| Some(fact) != states.as_ref());
        let cause = trail.cause().map_or_else(|| leading_facts(&facts), ToString::to_string);
        let cause = if cause.is_empty() { cause } else { self.clipped(&cause, "", "", CAUSE_ROWS) };
        let values = trail.needed_values().map(ToString::to_string);
        cause + &self.whole(states, "", STATES_ROWS) + &self.whole(values, "", VALUES_ROWS)
    }

    /// The beginning and the end of a long text, such as a node's last output. A stack trace has
    /// its message at one end or the other, depending on the language.
    fn excerpt(&mut self, details: Option<&String>, headline: &str) -> String {
        let limit = self.rows.min(DETAILS_ROWS);
        let Some(details) = details.filter(|_| limit >= 3) else { return String::new() };
        let mut lines: Vec<&str> = details.lines().filter(|line| !line.trim().is_empty()).collect();
        if lines.len() > limit {
            lines.retain(|line| !headline.ends_with(line.trim()));
        }
        let line_rows = if lines.len() * 2 <= limit { limit / lines.len().max(1) } else { 1 };
        if lines.len() > limit {
            lines.splice(limit / 2..lines.len() - (limit - 1) / 2, ["  …"]);
        }
        lines.iter().map(|line| self.clipped(line, "  ", "    ", line_rows)).collect()
    }

    /// As many of the trail's key steps as fit, or else the operations of the headline.
    fn steps(&mut self, report: &Report) -> String {
        let trail = report.conclusion.trail.as_ref().filter(|trail| !trail.steps.is_empty());
        let essential = essential_count(trail);
        let max_steps = if has_test(report) { MAX_STEPS_OF_TEST } else { MAX_STEPS };
        let limits = (1..=max_steps.max(essential + 3)).rev();

        // Several operations without a message between nodes are evidence, not a story.
        let is_operation = |step: &&Step| step.hosts.iter().any(NodeId::is_client);
        let are_operations =
            trail.is_none_or(|trail| trail.key_steps(MAX_STEPS).iter().all(is_operation));

        for limit in limits {
            // Steps are shortened to make room for those of a cause, but not for mere context.
            let has_context = limit > essential.max(1)
                && !has_test(report)
                && trail.is_some_and(|it| !is_explained(it));
            let rows_per_step = if has_context { STEP_ROWS } else { 1 };
            let versions = match trail {
                Some(trail) => steps::versions(trail, limit),
                None => vec![steps::of_calls(&report.excerpt, limit)],
            };
            for lines in versions {
                let needed = |rows| lines.iter().map(|line| line.height().min(rows)).sum::<usize>();
                let mut sizes = (rows_per_step..=STEP_ROWS).rev().map(needed);
                let Some(needed) = sizes.find(|needed| *needed <= self.rows) else { continue };

                let has_heading = are_operations && lines.len() > 1 && needed < self.rows;
                self.rows -= usize::from(has_heading);
                let heading = if has_heading { "The operations that show it:\n" } else { "" };
                return heading.to_owned() + &self.step_rows(&lines);
            }
        }
        String::new()
    }

    /// Every step gets one row, and the first long ones get the rows that remain.
    fn step_rows(&mut self, lines: &[Line]) -> String {
        let mut text = String::new();
        for (index, line) in lines.iter().enumerate() {
            let rows = self.rows.saturating_sub(lines.len() - index - 1).min(STEP_ROWS);
            text += &self.clipped(&line.words, &line.label, &line.indent(), rows);
        }
        text
    }

    /// The notes that fit, and how many don't. Only the first one is ever shortened.
    fn notes(&mut self, notes: &[Note<'_>]) -> String {
        let mut text = String::new();
        for (index, (label, sentence)) in notes.iter().enumerate() {
            let rest = notes.len() - index;
            let free = self.rows.saturating_sub(usize::from(rest > 1));
            let rows = height(&text::escape_lines(sentence), label, "  ");
            if rows > free && (index > 0 || free < MIN_NOTE_ROWS) {
                let rest = match rest {
                    1 => "1 more finding or warning is".to_owned(),
                    _ => format!("{rest} more findings and warnings are"),
                };
                return text + &self.clipped(&format!("{rest} in the details."), "note: ", "", 1);
            }
            text += &self.clipped(sentence, label, "  ", free);
        }
        text
    }
}

/// The first fact, and as many of the next ones as fit in full.
fn leading_facts(facts: &[String]) -> String {
    let joined = (1..=facts.len()).map(|count| facts[..count].join(" "));
    let fitting =
        joined.take_while(|words| height(&text::escape_lines(words), "", "") <= CAUSE_ROWS);
    fitting.last().or_else(|| facts.first().cloned()).unwrap_or_default()
}

fn height(words: &str, first: &str, next: &str) -> usize {
    wrap::height(&wrap::hang(words, first, next, Some(PAGE_COLUMNS)))
}
