//! Translates the indices and process numbers of findings into the file's line numbers and process
//! names.

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::{Finding, Operation, Process, RemarkKind, Value};

/// The most lines or indices that are listed. A cycle of transactions can have any number.
pub(super) const SHOWN: usize = 12;

/// The file's process names, and the lines on which it has whole operations.
#[derive(Debug, Default)]
pub(super) struct Records {
    names: BTreeMap<u64, String>,
    /// By entry index.
    lines: BTreeMap<u64, i128>,
}

impl Records {
    /// Adds an entry of the history.
    pub(super) fn observe(&mut self, operation: &Operation) {
        if let Some(line) = operation.get("recorded-line").and_then(Value::as_int) {
            self.lines.insert(operation.index, line);
        }
        if let (Process::Client(number), Some(_)) =
            (operation.process, operation.get("process-name"))
        {
            self.names.entry(number).or_insert_with(|| operation.client_name());
        }
    }

    /// The file's name for a client, if the reader gave it another number.
    pub(super) fn name_of(&self, client: u64) -> Option<&str> {
        self.names.get(&client).map(String::as_str)
    }

    /// A note with the lines of a finding's operations.
    pub(super) fn location_of(&self, finding: &Finding) -> Option<Finding> {
        // A file without line breaks has everything on one line.
        let first = self.lines.values().next()?;
        self.lines.values().find(|line| *line != first)?;
        let lines = finding.operations.iter().filter_map(|index| self.lines.get(index));
        let sentence = format!("In the file: {}.", listed(lines, ["line", "lines"])?);
        Some(Finding::new(sentence, finding.operations.clone()))
    }
}

/// A note with the history indices of a finding's operations, which its sentence may not mention.
pub(super) fn indices_of(finding: &Finding) -> Option<Finding> {
    let indices = listed(finding.operations.iter(), ["index", "indices"])?;
    Some(Finding::new(format!("In the history: {indices}."), finding.operations.clone()))
}

/// Inserts a note on the first finding after that finding and its witness or count of cases.
pub(super) fn annotate_first(findings: &mut Vec<Finding>, note: Finding) {
    let has_remark = findings
        .get(1)
        .is_some_and(|next| matches!(next.remark, Some(RemarkKind::More | RemarkKind::Witness)));
    findings.insert(findings.len().min(1 + usize::from(has_remark)), note);
}

/// `lines 3, 5, 8`. A long list keeps its end, where the violation is.
fn listed<T: Ord + ToString>(
    all: impl Iterator<Item = T>,
    [singular, plural]: [&str; 2],
) -> Option<String> {
    let all: BTreeSet<T> = all.collect();
    let omitted = all.len().saturating_sub(SHOWN);
    let shown: Vec<String> = all.iter().skip(omitted).map(ToString::to_string).collect();
    let noun = if all.len() == 1 { singular } else { plural };
    let more = if omitted > 0 { format!(", and {omitted} earlier") } else { String::new() };
    (!all.is_empty()).then(|| format!("{noun} {}{more}", shown.join(", ")))
}
