//! Computes the verdict on a finished run.
//!
//! [`Analysis`] holds the checkers and sees every operation as it happens. The failures of a test
//! program first get their [`rulings`], in the terms of [`cases`]. At the end it collects the
//! [`facts`]. From those alone, [`decision`] computes the verdict, with the rules of `model_limits`
//! and `restarts`, and [`results`] renders it. [`Conclusion`] has the outcome and the metrics, and
//! `amendment` adds what control runs show afterward.
//!
//! [`Tally`] has the rule by which any set of runs is valid. [`Sufficiency`] and `effects` say
//! whether a run tested enough to count in one.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

mod amendment;
mod analysis;
pub mod cases;
mod challenge;
pub mod conclusion;
pub mod decision;
pub mod effects;
mod expectations;
pub mod facts;
pub(crate) mod failure;
mod final_reads;
mod findings;
mod judgement;
mod last_errors;
mod model_limits;
mod nodes;
mod ordinary;
mod outage;
mod overload;
pub mod perf;
mod phase;
mod properties;
pub(crate) mod recovery;
mod restarts;
pub mod results;
pub mod rulings;
mod run_facts;
mod sanitizers;
mod sentence;
mod servers;
mod successes;
mod sufficiency;
mod tally;
mod visibility;
mod warnings;

pub use self::analysis::Analysis;
pub use self::conclusion::Conclusion;
pub use self::expectations::figure;
pub use self::failure::Failure;
pub use self::judgement::Judgement;
pub use self::results::Results;
pub use self::run_facts::{OperationCounts, RunFacts};
pub use self::sufficiency::Sufficiency;
pub use self::tally::{Tally, headline};
pub use self::warnings::{Warning, WarningKind};
