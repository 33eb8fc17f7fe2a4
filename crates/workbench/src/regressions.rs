//! Regression tests: a folder of replays of failed runs, which pass once the bug is fixed.

use std::path::{Path, PathBuf};
use std::{fs, io};

use glomers_check::Validity;
use glomers_world::Latency;

use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::Plan;
use crate::run::CheckedPlan;
use crate::run::replay::{Replay, ReplayError};
use crate::search::sweep::{is_inconclusive, lacks_final_reads};
use crate::verdict::{Conclusion, recovery};

/// The folder's name in a project.
pub const FOLDER: &str = "regressions";
/// The file extension of replays. Other files in the folder are ignored.
const EXTENSION: &str = "txt";

/// A regression test.
#[derive(Debug, Clone)]
pub struct Regression {
    /// Its file.
    pub path: PathBuf,
    /// Its replay.
    pub replay: Replay,
}

/// The result of a regression test.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RegressionResult {
    /// Valid if the test passed, invalid if the bug is still there, and unknown if the run was
    /// inconclusive.
    pub validity: Validity,
    /// The verdict on the run, in one sentence.
    pub sentence: String,
}

impl Regression {
    /// Runs the test.
    ///
    /// A shrunk run has few operations, and correct nodes may fail all of them because of its
    /// faults. Such a run is replayed without faults or delays, and passes only if the nodes then
    /// serve its operations. Nodes that never reply therefore can't pass.
    ///
    /// # Errors
    /// As [`Executor::run`].
    pub fn run(&self, executor: &Executor<'_>) -> Result<RegressionResult, ExecuteError> {
        let plan = self.replay.checked();
        let run = executor.run(Job::new(plan))?.conclusion;
        let result = |validity, sentence| Ok(RegressionResult { validity, sentence });
        if fails(&run) {
            return result(Validity::Invalid, run.sentence);
        }
        if passes(&run) {
            return result(Validity::Valid, run.sentence);
        }
        // These failures come after the faults, which therefore don't excuse them.
        let is_unrecovered = lacks_final_reads(&run)
            || run.all_findings().any(|finding| finding.kind.as_deref() == Some(recovery::KIND));
        if !plan.has_faults() || !is_inconclusive(&run) || is_unrecovered {
            return result(Validity::Unknown, run.sentence);
        }
        let control = Plan {
            nemesis_script: None,
            delays: None,
            latency: Latency::NONE,
            ..self.replay.plan().clone()
        };
        let control = executor.run(Job::new(&CheckedPlan::new(control)?))?.conclusion;
        match passes(&control) {
            true => result(Validity::Valid, run.sentence),
            false => {
                result(Validity::Unknown, format!("Even without faults: {}", control.sentence))
            }
        }
    }
}

/// Why the regressions in a folder can't be loaded.
#[derive(Debug, thiserror::Error)]
pub enum RegressionError {
    /// The folder or a file can't be read.
    #[error("can't read {}: {source}", path.display())]
    Unreadable {
        /// The folder or file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// A file is not a valid replay.
    #[error("{} is not a regression test: {source}", path.display())]
    NoReplay {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        source: ReplayError,
    },
}

/// Reads the runs in a folder, sorted by file name.
///
/// # Errors
/// If the folder or one of the files can't be read.
pub fn read(folder: &Path) -> Result<Vec<Regression>, RegressionError> {
    let unreadable = |path: &Path| {
        let path = path.to_owned();
        |source| RegressionError::Unreadable { path, source }
    };
    let entries = fs::read_dir(folder).and_then(Iterator::collect::<io::Result<Vec<fs::DirEntry>>>);
    let mut paths: Vec<PathBuf> =
        entries.map_err(unreadable(folder))?.into_iter().map(|entry| entry.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == EXTENSION));
    paths.sort();
    let read = |path: PathBuf| {
        let text = fs::read_to_string(&path).map_err(unreadable(&path))?;
        match text.parse() {
            Ok(replay) => Ok(Regression { path, replay }),
            Err(source) => Err(RegressionError::NoReplay { path, source }),
        }
    };
    paths.into_iter().map(read).collect()
}

/// Whether a replayed run shows that its bug is still there. An inconclusive run does not, because
/// correct nodes may fail it too. That does not make it pass: see [`Regression::run`].
pub fn fails(conclusion: &Conclusion) -> bool {
    conclusion.is_aborted || (conclusion.failure.is_some() && !is_inconclusive(conclusion))
}

/// Whether a run is valid, or served all its operations but is too short for the checker.
fn passes(conclusion: &Conclusion) -> bool {
    let counts = conclusion.counts;
    let is_served = counts.ok + counts.refused == counts.invoked;
    match conclusion.validity {
        Validity::Valid => true,
        Validity::Unknown => is_served && is_inconclusive(conclusion),
        Validity::Invalid => false,
    }
}
