//! The complete explanation of a run, as `--verbose` and `glomers why` print it.

use anstyle::Style;
use glomers_protocol::text;
use glomers_workbench::diagnosis::trail::Trail;
use glomers_workbench::verdict::Warning;

use crate::execution::Report;
use crate::report::why::Call;
use crate::text::wrap;

const BOLD: Style = Style::new().bold();

/// The verdict's sentence after `head`, then the findings, the operations involved, the trail and
/// the warnings.
pub(crate) fn explanation(report: &Report, head: &str, columns: Option<usize>) -> String {
    let conclusion = &report.conclusion;
    let mut verdict = paragraph(&conclusion.sentence, head, "", columns);
    verdict.extend(conclusion.findings.iter().map(|finding| item(&finding.sentence, columns)));
    let has_hint = conclusion.trail.as_ref().is_some_and(|trail| trail.hint().is_some());
    sections([
        verdict,
        conclusion.trail.as_ref().map(|found| trail(found, columns)).unwrap_or_default(),
        calls(&report.excerpt, columns),
        warnings(&conclusion.warnings, has_hint, columns),
    ])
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

/// The warnings of a run, and the first of their hints unless the report `has_hint` already.
pub(crate) fn warnings(warnings: &[Warning], has_hint: bool, columns: Option<usize>) -> String {
    let mut text = String::new();
    let mut has_hint = has_hint;
    for warning in warnings {
        text += &paragraph(&warning.sentence, "warning: ", "  ", columns);
        if let Some(hint) = warning.hint.as_ref().filter(|_| !has_hint) {
            text += &paragraph(hint, "hint: ", "  ", columns);
            has_hint = true;
        }
    }
    text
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

/// A trail: its conclusions, every step, and its hint.
pub(crate) fn trail(trail: &Trail, columns: Option<usize>) -> String {
    let conclusions = trail.conclusions.iter().cloned();
    let conclusions = conclusions.chain(trail.experiment().map(ToString::to_string));
    let mut steps = String::new();
    if !trail.steps.is_empty() {
        let heading = text::escape_lines(&format!("What happened to {}:", trail.subject));
        steps = format!("{BOLD}{}{BOLD:#}\n", wrap::hang(&heading, "", "  ", columns));
        steps.extend(trail.steps.iter().map(|step| timed(step.time.as_ns(), &step.text, columns)));
    }
    if trail.left_out > 0 {
        steps += &format!("{:16}… and {}\n", "", text::count(trail.left_out, "more step"));
    }
    let hint = trail.hint().map(|hint| paragraph(&hint.to_string(), "hint: ", "  ", columns));
    sections([
        conclusions.map(|conclusion| paragraph(&conclusion, "", "", columns)).collect(),
        steps,
        hint.unwrap_or_default(),
    ])
}

/// An event, with its time in a column of its own.
fn timed(time_ns: u64, event: &str, columns: Option<usize>) -> String {
    let time = format!("  {:>10.6} s  ", time_ns as f64 / 1e9);
    paragraph(&text::escape(event), &time, &" ".repeat(time.len()), columns)
}
