//! Why a run failed: the trails of its findings, read from its directory.

use std::path::Path;
use std::{fmt, io};

use glomers_check::{
    CompactSort, Finding, Mode, Operation, OperationKind, Process, RemarkKind, Text, Value,
};
use glomers_diagnosis::additions::{add_usual_rows, is_complete, needs_usual_rows};
use glomers_diagnosis::stall_frames::add_stall_frames;
use glomers_diagnosis::trail::Trail;
use glomers_protocol::text;
use glomers_store::run_directory::journal::{Damage, Journal, Passes};
use glomers_store::run_directory::manifest::RunFile;
use glomers_store::run_directory::timeline::Timeline;
use glomers_store::run_directory::{reading, stacks};
use glomers_verdict::Warning;
use rustc_hash::FxHashMap;

use crate::check::{self, Question, Source, Watch};

/// The finding that the verdict of a run quotes. The first release stored only its sentence, so for
/// those runs this is the first finding of a new check.
pub fn headline(directory: &Path, run: &RunFile) -> Option<Finding> {
    if run.headline.is_some() || run.format > 1 {
        return run.headline.clone();
    }
    let question = Question {
        workload: None,
        checker: None,
        models: Vec::new(),
        version_orders: None,
        initial: None,
        has_initial_transaction: false,
        mode: Mode::Strict,
    };
    let watch = Watch::default();
    let answer = check::check(directory, Source::open(directory, &watch).ok()?, &question, &watch);
    answer.findings.into_iter().find(|finding| finding.kind.is_some())
}

/// The one hint of a report: the headline's, or else the trail's, or else, if the cause is unknown,
/// that of a warning. `findings` are those after the headline.
pub fn hint(findings: &[Finding], trail: Option<&Trail>, warnings: &[Warning]) -> Option<Text> {
    let mut remarks = findings.iter().take_while(|finding| finding.kind.is_none());
    let is_explained = trail.is_some_and(|trail| trail.cause().is_some());
    let mut warnings = warnings.iter().filter(|_| !is_explained);
    (remarks.find(|remark| is_hint(remark)).map(Finding::text))
        .or_else(|| trail?.hint().cloned())
        .or_else(|| warnings.find_map(|warning| warning.hint.clone()).map(Text::from))
}

/// Whether a finding is a hint, which [`hint`] selects from.
pub fn is_hint(finding: &Finding) -> bool {
    finding.remark == Some(RemarkKind::Hint)
}

/// Parses a value from the user, as JSON or else as plain text.
pub fn parse_value(text: &str) -> Value {
    Value::from_json(text).unwrap_or_else(|_| Value::string(text))
}

/// The trail of a value.
pub fn value(directory: &Path, value: &Value) -> io::Result<Trail> {
    let (trail, damage) =
        Journal::open(directory)?.read(|journal| Trail::of_value(journal.records(), value));
    Ok(with_damage(trail, damage.as_ref()))
}

/// The trail of an operation; `None` if it is not in the readable part of the journal.
pub fn operation(directory: &Path, index: u64) -> io::Result<Option<Trail>> {
    trail(directory, |journal| Trail::of_operation(|| journal.records(), index))
}

/// The trail of a finding; `None` if it names nothing in the readable part of the journal.
pub fn finding(directory: &Path, finding: &Finding) -> io::Result<Option<Trail>> {
    trail(directory, |journal| glomers_diagnosis::trail_of_finding(|| journal.records(), finding))
}

/// The trail that a run was stored with, if it has more than [`finding`] can find now.
pub fn stored(directory: &Path) -> Option<Trail> {
    let trail = Trail::from_value(reading::results(directory)?.get("trail")?)?;
    (is_complete(&trail) || trail.needed_values().is_some()).then_some(trail)
}

/// The operations of a finding.
///
/// # Errors
/// If the journal can't be opened.
pub fn excerpt(directory: &Path, finding: &Finding) -> io::Result<Vec<Call>> {
    Ok(Journal::open(directory)?.read(|journal| calls(journal, finding)).0)
}

/// An operation with its invocation and its completion.
#[derive(Debug, Clone, PartialEq)]
pub struct Call {
    /// The index by which the finding refers to it: that of its invocation or its completion.
    index: u64,
    begin: Operation,
    /// `None` if it never completed.
    end: Option<Operation>,
}

/// The operations that a finding names, from the journal.
pub fn calls(journal: &Passes<'_>, finding: &Finding) -> Vec<Call> {
    /// More would be too many to read.
    const MAX_CALLS: usize = 12;
    // Each call has two entries.
    let named = &finding.operations[..finding.operations.len().min(2 * MAX_CALLS)];
    let is_named = |operation: &Operation| named.contains(&operation.index);
    let mut open: FxHashMap<Process, Operation> = FxHashMap::default();
    let mut calls: Vec<Call> = Vec::new();
    let mut seen = 0;
    if named.is_empty() {
        return calls;
    }
    for operation in journal.operations().filter(|operation| operation.process != Process::Nemesis)
    {
        seen += usize::from(is_named(&operation));
        if operation.kind == OperationKind::Invoke {
            open.insert(operation.process, operation);
        } else if let Some(begin) = open.remove(&operation.process)
            && (is_named(&begin) || is_named(&operation))
        {
            let index = if is_named(&begin) { begin.index } else { operation.index };
            calls.push(Call { index, begin, end: Some(operation) });
        }
        // The rest of a long journal need not be read.
        if seen == named.len() && !open.values().any(is_named) {
            break;
        }
    }
    calls.extend(open.into_values().filter(is_named).map(|begin| Call {
        index: begin.index,
        begin,
        end: None,
    }));
    calls.compact_sort_by_key(|call| call.begin.index);
    calls.truncate(MAX_CALLS);
    calls
}

impl Call {
    /// When the operation was invoked.
    pub fn time_ns(&self) -> u64 {
        self.begin.time_ns
    }
}

impl fmt::Display for Call {
    /// The operation's number and client, its request, and its outcome.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        /// How much of a value is shown, in characters.
        const VALUE_CHARS: usize = 60;
        let json = |value: &Value| text::excerpt(value.to_json().as_bytes(), VALUE_CHARS);
        let Operation { process, f, value, time_ns, .. } = &self.begin;
        write!(formatter, "operation {}, client {process}: {}", self.index, text::escape(f))?;
        if *value != Value::Nil {
            write!(formatter, " {}", json(value))?;
        }
        let Some(end) = &self.end else { return formatter.write_str(", never completed") };
        match end.kind {
            OperationKind::Fail => formatter.write_str(", failed")?,
            OperationKind::Ok if end.value == *value && *value != Value::Nil => {
                formatter.write_str(", acknowledged")?;
            }
            OperationKind::Ok => write!(formatter, ", returned {}", json(&end.value))?,
            _ => formatter.write_str(", outcome unknown")?,
        }
        write!(formatter, " after {:.1} ms", end.time_ns.saturating_sub(*time_ns) as f64 / 1e6)?;
        end.error.iter().try_for_each(|error| write!(formatter, ": {}", json(error)))
    }
}

fn trail(
    directory: &Path,
    trace: impl FnOnce(&Passes<'_>) -> Option<Trail>,
) -> io::Result<Option<Trail>> {
    match Journal::open(directory)?.read(trace) {
        (Some(mut trail), damage) => {
            add_rows(&mut trail, directory);
            Ok(Some(with_damage(trail, damage.as_ref())))
        }
        (None, Some(damage)) => Err(io::Error::new(io::ErrorKind::InvalidData, damage)),
        (None, None) => Ok(None),
    }
}

/// Adds rows of a run's timeline to a trail, if the nodes are servers.
pub fn add_rows(trail: &mut Trail, directory: &Path) {
    /// How much of a log is searched.
    const MAX_BYTES: u64 = 64 << 20;
    add_stall_frames(trail, &stacks::read(directory));
    if cfg!(unix) && trail.takes_rows() {
        let mut timeline = Timeline::of(directory);
        timeline.log_bytes = MAX_BYTES;
        // The trail was read from the same journal, and reports its damage. The run without faults
        // only adds to it.
        if needs_usual_rows(trail) {
            let _ = timeline.read_without_faults(&mut |rows| add_usual_rows(trail, rows));
        }
        let _ = timeline.read(&mut |rows| trail.add_rows(rows));
    }
}

/// Adds a note to a trail from a damaged journal, since later events are unknown.
fn with_damage(mut trail: Trail, damage: Option<&Damage>) -> Trail {
    if let Some(damage) = damage {
        trail.conclusions.push(format!("The trail is incomplete: {damage}."));
    }
    trail
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_is_one_line_with_json_values() {
        let begin =
            Operation { index: 7, time_ns: 1_500_000_000, ..Operation::invoke(3, "write", 5) };
        let failed = Operation {
            index: 9,
            time_ns: 1_502_000_000,
            error: Some(Value::keyword("timed-out")),
            ..begin.clone().completed(OperationKind::Info, 5)
        };
        let call = |end| Call { index: 7, begin: begin.clone(), end }.to_string();
        assert_eq!(
            call(Some(failed)),
            r#"operation 7, client 3: write 5, outcome unknown after 2.0 ms: "timed-out""#
        );
        assert_eq!(call(None), "operation 7, client 3: write 5, never completed");
    }
}
