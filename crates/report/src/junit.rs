//! Verdicts as JUnit XML, for CI servers that show tests.

use std::fmt::{self, Write as _};
use std::time::Duration;

use glomers_check::{Finding, Validity};
use glomers_protocol::text;

use crate::escape::Escaped;

/// One test of a report: a run, or a history.
#[derive(Debug, Clone, Copy)]
pub struct Case<'a> {
    /// What was checked, such as a path.
    pub name: &'a str,
    /// What it was checked as, such as the workload.
    pub class: &'a str,
    /// The verdict. Invalid is a failure, unknown an error.
    pub validity: Validity,
    /// The verdict in one sentence.
    pub sentence: &'a str,
    /// The findings.
    pub findings: &'a [Finding],
    /// A human-readable explanation of the verdict; empty if it adds nothing to the findings.
    pub output: &'a str,
    /// How long the test took, if that is known.
    pub time: Option<Duration>,
}

/// A report with one suite. It has no dates, so the same cases make the same report.
///
/// # Errors
/// If formatting fails, which does not happen when writing to memory.
pub fn report<'a>(
    suite_name: &str,
    cases: impl IntoIterator<Item = Case<'a>>,
) -> Result<String, fmt::Error> {
    let cases: Vec<Case<'_>> = cases.into_iter().collect();
    let count = |validity| cases.iter().filter(|case| case.validity == validity).count();
    let (tests, failures, errors) =
        (cases.len(), count(Validity::Invalid), count(Validity::Unknown));
    let mut xml = format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="glomers" tests="{tests}" skipped="0" failures="{failures}" errors="{errors}">
    <testsuite name="{}" tests="{tests}" skipped="0" errors="{errors}" failures="{failures}">
"#,
        Escaped(suite_name)
    );
    cases.iter().try_for_each(|case| write_case(&mut xml, case))?;
    xml.push_str("    </testsuite>\n</testsuites>\n");
    Ok(xml)
}

fn write_case(xml: &mut String, case: &Case<'_>) -> fmt::Result {
    // First spell out the characters that XML forbids, then escape the markup.
    let [name, class, sentence, output] =
        [case.name, case.class, case.sentence, case.output].map(text::escape_lines);
    write!(xml, r#"        <testcase name="{}" classname="{}""#, Escaped(&name), Escaped(&class))?;
    if let Some(time) = case.time {
        write!(xml, r#" time="{:.3}""#, time.as_secs_f64())?;
    }
    let tag = match case.validity {
        Validity::Valid if output.is_empty() => return xml.write_str("/>\n"),
        Validity::Valid => None,
        Validity::Invalid => Some("failure"),
        Validity::Unknown => Some("error"),
    };
    xml.push_str(">\n");
    if let Some(tag) = tag {
        let findings: Vec<String> =
            case.findings.iter().map(|finding| text::escape_lines(&finding.sentence)).collect();
        let (sentence, findings) = (Escaped(&sentence), findings.join("\n"));
        let (kind, findings) = (case.validity, Escaped(&findings));
        writeln!(
            xml,
            r#"            <{tag} message="{sentence}" type="{kind}">{findings}</{tag}>"#
        )?;
    }
    if !output.is_empty() {
        writeln!(xml, "            <system-out>{}</system-out>", Escaped(&output))?;
    }
    xml.write_str("        </testcase>\n")
}
