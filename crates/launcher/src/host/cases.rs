//! The cases of a test, with their messages and their times.
//!
//! - `tap`, `go`, `libtest` and `junit`: one reader for each format;
//! - `output`: tries the first three on the output of each suite;
//! - `text`: the text and the summary of a message;
//! - `reports`: what a reader has found;
//! - `selection`: the command that runs one case.

mod go;
mod junit;
mod libtest;
mod output;
mod reports;
mod selection;
mod tap;
mod text;

use glomers_world::Secrets;

use self::junit::Results;
use self::output::Output;
pub(super) use self::reports::Reports;
pub(super) use self::selection::{select, select_class};
use crate::suite::CLASS_SEPARATOR;
use crate::{CaseReport, CaseStatus, GROUP_SEPARATOR, NESTED_CLASS_SEPARATOR, ServerCommand};

/// A built-in runner prints this line when a case has failed, and has yet to be torn down.
const FAILURE_NOTICE: &str = "[glomers] a case has failed";

/// Reads the results of one execution.
pub(super) struct Reader {
    /// The time of the next lines, and finally of the execution's end.
    pub(super) now_us: u64,
    secrets: Secrets,
    /// With these, the output is ignored.
    results: Option<Results>,
    output: Output,
    /// When the current line began to arrive, if that was before its end.
    line_start_us: Option<u64>,
    /// The time of each [`FAILURE_NOTICE`].
    notices_us: Vec<u64>,
}

impl Reader {
    /// Call it before the command starts. `results` is the path of its JUnit XML.
    pub(super) fn new(command: &ServerCommand, results: Option<String>) -> Self {
        let secrets = command.secrets.clone();
        let results = results.map(|path| Results::watch(command.directory.as_deref(), path));
        let (output, line_start_us, notices_us) = Default::default();
        Self { now_us: 0, secrets, results, output, line_start_us, notices_us }
    }

    /// Call it if a part of the next line has arrived.
    pub(super) fn begin_line(&mut self) {
        self.line_start_us.get_or_insert(self.now_us);
    }

    pub(super) fn read(&mut self, line: &str) {
        let start_us = self.line_start_us.take().unwrap_or(self.now_us);
        if line.trim_end().ends_with(FAILURE_NOTICE) {
            self.notices_us.push(self.now_us);
        } else if self.results.is_none() {
            self.output.read(&text::sanitize(line, &self.secrets), start_us..self.now_us);
        }
    }

    pub(super) fn finish(self) -> Reports {
        let mut reports = match self.results {
            Some(results) => results.read(self.now_us, &self.secrets),
            None => self.output.finish(self.now_us),
        };
        date_failures(&mut reports.cases, &self.notices_us);
        reports
    }
}

/// Gives the first failure of each case the time of its notice, so that its teardown is no part of
/// it. Spans may overlap, so each notice is used only once.
fn date_failures(cases: &mut [CaseReport], mut notices_us: &[u64]) {
    for case in cases.iter_mut().filter(|case| case.status == CaseStatus::Failed) {
        let is_own = |us: &u64| (case.span_us.start..=case.span_us.end).contains(us);
        let Some(index) = notices_us.iter().position(is_own) else { continue };
        if let Some(first) = case.messages.first_mut() {
            first.at_us.get_or_insert(notices_us[index]);
        }
        notices_us = &notices_us[index + 1..];
    }
}

#[cfg(test)]
mod tests;
