//! The steps of a challenge, and the file that records which one has failed.

use std::fs;
use std::path::Path;

use glomers_check::Validity;
use glomers_platform::{atomic_file, shell};
use glomers_verdict::facts::{Check, Part};
use glomers_verdict::{Conclusion, Failure};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::cli::error::CliError;
use crate::execution::Report;

/// The [`FailedStep`] in the directory of its run.
const FILE: &str = "challenge-failure.json";

/// One run of a challenge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Step {
    /// An official test with far fewer operations, and without targets.
    Reduced(Reduction),
    /// The official test with this index.
    Official(usize),
    /// A seed of the search's sweep with the index `stage`.
    Seed { stage: usize, seed: u64 },
}

/// How an official test is made cheaper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Reduction {
    /// Only its start, when correct nodes may still be electing a leader.
    Length,
    /// A light load for its whole length.
    Rate,
}

impl Reduction {
    /// The option that it overrides, with the value.
    pub(super) fn option(self) -> (&'static str, &'static str) {
        match self {
            Self::Length => ("--time-limit", "1"),
            Self::Rate => ("--rate", "10"),
        }
    }
}

/// Why the remaining steps don't run.
pub(super) enum Stop {
    Failed(Box<Failed>),
    Error(CliError),
}

/// A stored run that keeps the challenge from passing.
pub(super) struct Failed {
    pub(super) step: Step,
    pub(super) report: Report,
    /// The conditions without which a replay has passed, each as a phrase to follow "with".
    pub(super) conditions: Vec<&'static str>,
}

impl Failed {
    pub(super) fn new(step: Step, report: Report) -> Self {
        Self { step, report, conditions: Vec::new() }
    }
}

impl From<Failed> for Stop {
    fn from(failed: Failed) -> Self {
        Self::Failed(Box::new(failed))
    }
}

impl<E: Into<CliError>> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Error(error.into())
    }
}

/// Whether a run is invalid for a reason other than the speed of its nodes. If a run is shorter or
/// busier than the official test, requests may fail, as long as the nodes don't hang.
pub(super) fn has_violation(run: &Conclusion) -> bool {
    let is_hang = |it: &Check| (it.part, it.validity) == (Part::Recovery, Validity::Invalid);
    let only_lacks_successes = run.failure.as_ref().is_some_and(Failure::is_about_success)
        && !run.facts.checks.iter().any(is_hang);
    run.validity == Validity::Invalid && !only_lacks_successes
}

/// The step at which a program has failed a challenge.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct FailedStep {
    /// The challenge's number.
    pub(super) challenge: String,
    pub(super) step: Step,
    pub(super) failure: Failure,
}

impl FailedStep {
    pub(super) fn read(directory: &Path) -> Option<Self> {
        read_json(&directory.join(FILE))
    }

    pub(super) fn write(&self, directory: &Path) -> Result<(), CliError> {
        write_json(&directory.join(FILE), self)
    }

    /// Whether a later run fails in the same way.
    pub(super) fn recurs_in(&self, report: &Report) -> bool {
        report.conclusion.failure.as_ref().is_some_and(|later| self.failure.is_shown_by(later))
    }
}

pub(super) fn read_json<T: DeserializeOwned>(path: &Path) -> Option<T> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}

pub(super) fn write_json(path: &Path, value: &impl Serialize) -> Result<(), CliError> {
    let text = serde_json::to_string(value).map_err(std::io::Error::other);
    text.and_then(|text| atomic_file::store(path, &text))
        .map_err(|error| CliError::Arguments(format!("can't write {}: {error}", shell::path(path))))
}
