//! Translates the indices and process numbers of findings into the file's line numbers and process
//! names.

use std::collections::BTreeMap;

use glomers_check::{Finding, Operation, Process, RemarkKind, Value};

/// The most lines and processes that are listed. A cycle of transactions can have any number.
const SHOWN: usize = 8;

/// The file's process names, and the lines on which it has whole operations.
#[derive(Debug, Default)]
pub(super) struct Records {
    names: BTreeMap<u64, String>,
    /// By entry index, for entries with a line number or a process name.
    locations: BTreeMap<u64, Location>,
}

#[derive(Debug)]
struct Location {
    line: Option<i128>,
    /// The number of a process that has a name.
    process: Option<u64>,
}

impl Records {
    /// Adds an entry of the history.
    pub(super) fn observe(&mut self, operation: &Operation) {
        let line = operation.get("recorded-line").and_then(Value::as_int);
        let process = match (operation.process, operation.get("process-name")) {
            (Process::Client(number), Some(name)) => {
                let text = || name.as_keyword().or_else(|| name.as_str()).map(str::to_owned);
                self.names
                    .entry(number)
                    .or_insert_with(|| text().unwrap_or_else(|| name.to_string()));
                Some(number)
            }
            _ => None,
        };
        if line.is_some() || process.is_some() {
            self.locations.insert(operation.index, Location { line, process });
        }
    }

    /// A note with the lines of a finding's operations and the names of their processes.
    pub(super) fn location_of(&self, finding: &Finding) -> Option<Finding> {
        let locations = || finding.operations.iter().filter_map(|index| self.locations.get(index));
        // A file without line breaks has everything on one line.
        let mut lines = self.locations.values().map(|location| location.line);
        let first = lines.next()?;
        let has_lines = lines.any(|line| line != first);
        let lines = listed(locations().filter_map(|location| location.line.filter(|_| has_lines)));
        let lines = lines.into_iter().map(|line| format!("line {line}"));
        let processes = listed(locations().filter_map(|location| location.process));
        let processes = processes
            .into_iter()
            .map(|number| format!("client {number} is {}", self.names[&number]));
        let parts: Vec<String> = lines.chain(processes).collect();
        (!parts.is_empty()).then(|| {
            Finding::new(format!("In the file: {}.", parts.join(", ")), finding.operations.clone())
        })
    }
}

/// A note with the history indices of a finding's operations, which its sentence may not mention.
pub(super) fn indices_of(finding: &Finding) -> Option<Finding> {
    let indices: Vec<String> =
        listed(finding.operations.iter()).iter().map(ToString::to_string).collect();
    let noun = if indices.len() == 1 { "index" } else { "indices" };
    let more = if finding.operations.len() > SHOWN { ", …" } else { "." };
    let sentence = format!("In the history: {noun} {}{more}", indices.join(", "));
    (!indices.is_empty()).then(|| Finding::new(sentence, finding.operations.clone()))
}

/// Inserts a note on the first finding after that finding and its count of further cases.
pub(super) fn annotate_first(findings: &mut Vec<Finding>, note: Finding) {
    let has_count = findings.get(1).is_some_and(|next| next.remark == Some(RemarkKind::More));
    findings.insert(findings.len().min(1 + usize::from(has_count)), note);
}

/// The smallest `SHOWN` distinct values, sorted.
fn listed<T: Ord>(all: impl Iterator<Item = T>) -> Vec<T> {
    let mut all: Vec<T> = all.collect();
    all.sort_unstable();
    all.dedup();
    all.truncate(SHOWN);
    all
}
