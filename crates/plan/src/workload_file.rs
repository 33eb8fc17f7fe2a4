//! A workload that a file describes.

use serde::{Deserialize, Serialize};

/// A workload as text, in the form that `glomers_workloads::file` describes.
/// `CheckedPlan::new` validates it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WorkloadFile(String);

impl WorkloadFile {
    /// The text of a file, not checked yet.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// The text.
    pub fn text(&self) -> &str {
        &self.0
    }
}
