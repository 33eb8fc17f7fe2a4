//! The outcome of one expectation.

use glomers_check::Validity;

/// Whether a metric is within its limit.
#[derive(Debug, Clone, PartialEq)]
pub struct Judgement {
    /// The expectation as given.
    pub expectation: String,
    /// The value of the metric, if the run has it.
    pub figure: Option<f64>,
    /// Whether the metric is within the limit. A missing metric is not.
    pub is_met: bool,
    /// See [`Expectation::margin`](glomers_plan::expectation::Expectation::margin).
    pub margin: Option<f64>,
}

impl Judgement {
    /// The verdict on this limit alone: unknown if the run does not have the metric.
    pub fn validity(&self) -> Validity {
        match self.figure {
            None => Validity::Unknown,
            Some(_) if self.is_met => Validity::Valid,
            Some(_) => Validity::Invalid,
        }
    }
}
