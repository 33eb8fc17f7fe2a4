//! The cases of a test, with their messages and their times.
//!
//! - `tap`, `go` and `junit`: one reader for each format;
//! - `text`: the text and the summary of a message;
//! - `reports`: what a reader has found;
//! - `selection`: the command that runs one case.

mod go;
mod junit;
mod reports;
mod selection;
mod tap;
mod text;

use glomers_workbench::internal::{GROUP_SEPARATOR, secrets_of};
use glomers_workbench::run::servers::ServerCommand;
use glomers_world::internal::Secrets;

use self::go::Go;
use self::junit::Results;
pub(super) use self::reports::Reports;
pub(super) use self::selection::select;
use self::tap::Tap;

/// Separates a case's class from its name, in JUnit XML.
const CLASS_SEPARATOR: &str = "::";

/// Reads the results of one execution.
pub(super) struct Reader {
    /// The time of the next lines, and finally of the execution's end.
    pub(super) now_us: u64,
    secrets: Secrets,
    /// With these, the output is ignored.
    results: Option<Results>,
    tap: Tap,
    go: Go,
}

impl Reader {
    /// Call it before the command starts. `results` is the path of its JUnit XML.
    pub(super) fn new(command: &ServerCommand, results: Option<String>) -> Self {
        let secrets = secrets_of(command).clone();
        let results = results.map(|path| Results::watch(command.directory.as_deref(), path));
        Self { now_us: 0, secrets, results, tap: Tap::default(), go: Go::default() }
    }

    pub(super) fn read(&mut self, line: &str) {
        if self.results.is_none() {
            let line = text::sanitize(line, &self.secrets);
            self.tap.read(&line, self.now_us);
            self.go.read(&line, self.now_us);
        }
    }

    pub(super) fn finish(self) -> Reports {
        if let Some(results) = self.results {
            return results.read(self.now_us, &self.secrets);
        }
        let mut reports = self.go.finish(self.now_us);
        if self.tap.is_declared() || self.tap.has_first_result() && reports.cases.is_empty() {
            reports.append(self.tap.finish(self.now_us));
        }
        reports
    }
}

#[cfg(test)]
mod tests;
