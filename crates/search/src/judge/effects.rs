//! What a fault did to the data: an operation must take effect once, or not at all if it fails.
//!
//! The run is replayed, and its test is held after the operation that the fault has met. Once the
//! service has had time to recover, `state` must print what it prints after that operation without
//! the fault. If the operation has failed, the data from before it is right too.
//!
//! The service first gets two virtual minutes. A difference that remains gets three more, unless
//! its records expire meanwhile. Damage by a worker is reported for the request that gave it the
//! job. Records that expire during the wait are compared while they still exist.
//!
//! - `operation`: where to hold the test; `encounter`: what the test has seen until then;
//! - `readings`: the replays that read the data; `examination`: which ones a fault needs;
//! - [`glomers_data`] compares those readings;
//! - `writes`: the commits behind them, which only explain a row.

mod encounter;
mod examination;
mod operation;
mod readings;
mod writes;

use std::time::Duration;

use glomers_data::{DataCheck, Effect, Gap};
use glomers_plan::Plan;
use glomers_plan::script::Statement;
use glomers_run::account::Account;
use glomers_run::test_host::CaseRun;
use glomers_verdict::cases::Flaw;

pub(super) use self::encounter::case_at;
pub(super) use self::operation::has_embedded_application;
use super::baselines::Baselines;
use super::runs::{Abort, Runs};
use crate::executor::ExecuteError;

/// An effect that a correct service would not have.
#[derive(Debug, Clone)]
pub(super) struct Anomaly {
    pub(super) effect: Effect,
    /// Why it can't make a case wrong.
    pub(super) flaw: Option<Flaw>,
    /// The case that has met the fault.
    pub(super) case: CaseRun,
}

/// A run, and the faults whose effect is in question.
pub(super) struct FaultedRun<'a> {
    pub(super) plan: &'a Plan,
    pub(super) account: &'a Account,
    /// The faults that the run "without the fault" has too.
    pub(super) earlier: &'a [Statement],
    /// There is at least one.
    pub(super) faults: &'a [Statement],
    /// How long the service may take after them.
    pub(super) recovery: Duration,
}

/// What a comparison of the data has shown.
pub(super) struct Examined {
    pub(super) check: DataCheck,
    pub(super) anomaly: Option<Anomaly>,
    /// The operation, if rules for noise have cleared the fault but hide all that it writes.
    pub(super) unseen: Option<Anomaly>,
    /// How long the service takes after the faults. It is longer than that of the run if the data
    /// has still been changing then.
    pub(super) recovery: Duration,
}

/// Why an examination ends without a comparison.
enum Stop {
    NotJudged(Gap),
    Aborted(Abort),
}

/// Compares the data after some faults with the data without them.
pub(super) fn examine(
    run: &FaultedRun<'_>,
    baselines: &Baselines,
    runs: &mut Runs<'_>,
) -> Result<Examined, Abort> {
    match examination::examine(run, baselines, runs) {
        Ok(result) => Ok(result),
        Err(Stop::NotJudged(gap)) => {
            let check = DataCheck::omitted(gap);
            Ok(Examined { check, anomaly: None, unseen: None, recovery: run.recovery })
        }
        Err(Stop::Aborted(abort)) => Err(abort),
    }
}

impl From<Gap> for Stop {
    fn from(gap: Gap) -> Self {
        Self::NotJudged(gap)
    }
}

impl From<Abort> for Stop {
    fn from(abort: Abort) -> Self {
        Self::Aborted(abort)
    }
}

impl From<ExecuteError> for Stop {
    fn from(error: ExecuteError) -> Self {
        Self::Aborted(error.into())
    }
}
