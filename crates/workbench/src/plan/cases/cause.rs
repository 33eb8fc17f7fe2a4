//! What a fault did to a request. These types have only names, and never a store's data.

use serde::{Deserialize, Serialize};

/// What the judge has traced a result to. Its names have `*` for the parts that vary with the seed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Cause {
    /// The case fails only if the request with this name arrives before the fault. As far as the
    /// data is known, it is as without faults.
    Request(String),
    Effect(Effect),
}

/// An operation that has changed the data, but neither once nor, if it failed, not at all.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Effect {
    /// The test's request to the application. A write of a worker or a library stands for itself.
    pub(crate) operation: String,
    pub(crate) extent: Extent,
    /// Whether writes are missing although the test got the answer that it gets without faults.
    pub(crate) is_acknowledged: bool,
    /// In their order.
    pub(crate) writes: Vec<Write>,
}

/// How much of an operation has taken effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Extent {
    None,
    Part,
    Twice,
}

/// A request that a store commits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Write {
    pub(crate) name: String,
    pub(crate) outcome: WriteOutcome,
}

/// How a write compares with the run without faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum WriteOutcome {
    Committed,
    Repeated,
    Missing,
    /// It happens only under the fault, as a compensation does.
    Added,
}

impl Cause {
    pub(crate) fn effect(&self) -> Option<&Effect> {
        match self {
            Self::Effect(effect) => Some(effect),
            Self::Request(_) => None,
        }
    }
}

impl Effect {
    /// `POST /transfer is half done`.
    pub(crate) fn headline(&self) -> String {
        let predicate = match (self.extent, self.is_acknowledged) {
            (Extent::None, true) => "is acknowledged, but has no effect",
            (Extent::None, false) => "is missing after the recovery",
            (Extent::Part, true) => "is acknowledged, but half done",
            (Extent::Part, false) => "is half done",
            (Extent::Twice, _) => "takes effect twice",
        };
        format!("{} {predicate}", self.operation)
    }

    /// The names of the writes that are repeated or missing.
    pub(crate) fn wrong_writes(&self) -> impl Iterator<Item = &str> {
        use WriteOutcome::{Missing, Repeated};
        let wrong = self.writes.iter().filter(|write| matches!(write.outcome, Repeated | Missing));
        wrong.map(|write| write.name.as_str())
    }
}

impl Write {
    pub(crate) fn new(name: &str, outcome: WriteOutcome) -> Self {
        Self { name: name.to_owned(), outcome }
    }
}

impl WriteOutcome {
    /// Its name in reports and results.
    pub(crate) fn name(self) -> &'static str {
        ["committed", "repeated", "missing", "added"][self as usize]
    }
}
