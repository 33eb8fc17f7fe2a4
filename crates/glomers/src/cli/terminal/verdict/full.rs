//! The complete explanation of a run, as `--verbose` and `glomers why` print it.

use anstyle::Style;
use glomers_diagnosis::additions::source_lines;
use glomers_diagnosis::source::SourceLine;
use glomers_diagnosis::trail::{Step, Trail};
use glomers_protocol::text;
use glomers_report::why::{self, Call};
use glomers_verdict::Warning;

use crate::execution::Report;
use crate::text::wrap;

const BOLD: Style = Style::new().bold();
/// The width of the time before a step.
const TIME_COLUMNS: usize = 16;

/// The verdict's sentence after `head`, then the findings, the trail, the operations involved, the
/// warnings and the hint.
pub(crate) fn explanation(report: &Report, head: &str, columns: Option<usize>) -> String {
    let conclusion = &report.conclusion;
    let mut verdict = paragraph(&conclusion.sentence, head, "", columns);
    let findings = conclusion.findings.iter().filter(|finding| !why::is_hint(finding));
    verdict.extend(findings.map(|finding| item(&finding.sentence, columns)));
    sections([
        verdict,
        conclusion.trail.as_ref().map(|found| trail(found, columns)).unwrap_or_default(),
        calls(&report.excerpt, columns),
        warnings(&conclusion.warnings, columns),
        hint_line(hint(report), columns),
    ])
}

/// The one hint of a run's report.
pub(super) fn hint(report: &Report) -> Option<String> {
    let conclusion = &report.conclusion;
    why::hint(&conclusion.findings, conclusion.trail.as_ref(), &conclusion.warnings)
        .map(|hint| hint.to_string())
}

/// A hint with its label. Empty if there is none.
pub(crate) fn hint_line(hint: Option<impl ToString>, columns: Option<usize>) -> String {
    hint.map(|hint| paragraph(&hint.to_string(), "hint: ", "  ", columns)).unwrap_or_default()
}

/// Joins the sections that have text, with an empty line between them.
pub(super) fn sections<const N: usize>(sections: [String; N]) -> String {
    let sections: Vec<String> = sections.into_iter().filter(|text| !text.is_empty()).collect();
    sections.join("\n")
}

/// Untrusted text, escaped and wrapped.
pub(crate) fn paragraph(words: &str, first: &str, next: &str, columns: Option<usize>) -> String {
    wrap::hang(&text::escape_lines(words), first, next, columns) + "\n"
}

/// A sentence as an item of a list.
pub(crate) fn item(sentence: &str, columns: Option<usize>) -> String {
    paragraph(sentence, "  - ", "    ", columns)
}

/// The warnings of a run, under their heading. Empty if there are none.
pub(crate) fn warnings(warnings: &[Warning], columns: Option<usize>) -> String {
    if warnings.is_empty() {
        return String::new();
    }
    let line = |warning: &Warning| paragraph(&warning.sentence, "warning: ", "  ", columns);
    let lines: String = warnings.iter().map(line).collect();
    format!("{BOLD}Warnings do not affect the verdict:{BOLD:#}\n{lines}")
}

/// The operations of a finding, under their heading. Empty if there are none.
pub(crate) fn calls(calls: &[Call], columns: Option<usize>) -> String {
    if calls.is_empty() {
        return String::new();
    }
    let mut text = format!("{BOLD}The operations involved:{BOLD:#}\n");
    text.extend(calls.iter().map(|call| timed(call.time_ns(), &call.to_string(), columns)));
    text
}

/// A trail: its conclusions, then every step.
pub(crate) fn trail(trail: &Trail, columns: Option<usize>) -> String {
    let conclusions = trail.conclusions.iter().cloned();
    let replays = trail.experiment().into_iter().chain(trail.needed_values());
    let conclusions = conclusions.chain(replays.map(ToString::to_string));
    let mut steps = String::new();
    if !trail.steps.is_empty() {
        let heading = text::escape_lines(&format!("What happened to {}:", trail.subject));
        steps = format!("{BOLD}{}{BOLD:#}\n", wrap::hang(&heading, "", "  ", columns));
        let mut quoted = Vec::new();
        for step in &trail.steps {
            steps += &timed(step.time.as_ns(), &step.text, columns);
            for (depth, line) in source_rows(step, &mut quoted) {
                let indent = " ".repeat(TIME_COLUMNS + depth);
                steps += &paragraph(&text::escape(&line), &indent, &indent, columns);
            }
        }
    }
    if trail.left_out > 0 {
        steps +=
            &format!("{:TIME_COLUMNS$}… and {}\n", "", text::count(trail.left_out, "more step"));
    }
    sections([
        conclusions.map(|conclusion| paragraph(&conclusion, "", "", columns)).collect(),
        steps,
    ])
}

/// The lines of the project at which a step happened, each with its indent. Those that an earlier
/// step has `quoted` are omitted. Their text is not escaped.
pub(super) fn source_rows<'a>(
    step: &'a Step,
    quoted: &mut Vec<&'a [SourceLine]>,
) -> Vec<(usize, String)> {
    let lines = source_lines(step);
    if quoted.contains(&lines) {
        return Vec::new();
    }
    // Many requests pass through one wrapper, and only its callers tell them apart.
    let is_in_wrapper = lines.len() > 1 && quoted.iter().any(|it| it.first() == lines.first());
    quoted.push(lines);

    let Some((own, callers)) = lines[usize::from(is_in_wrapper)..].split_first() else {
        return Vec::new();
    };
    let mut rows = vec![(2, own.to_string()), (4, own.text.clone())];
    rows.extend(callers.iter().map(|caller| (2, format!("called by {caller}"))));
    rows
}

/// An event, with its time in a column of its own.
fn timed(time_ns: u64, event: &str, columns: Option<usize>) -> String {
    let time = format!("  {:>10.6} s  ", time_ns as f64 / 1e9);
    paragraph(&text::escape(event), &time, &" ".repeat(time.len()), columns)
}
