//! Which experiments a failed case needs, and what follows from them.
//!
//! A case is interrupted only if an experiment shows a harmless cause, and wrong only if the
//! experiments rule out each such cause. Otherwise it needs review.
//!
//! | reason | the experiments that show it |
//! |---|---|
//! | `FailedRequest` | `CutOff` fails in the same way |
//! | `Leftovers` | `OnlyInterrupted` fails in the same way |
//! | `Race` | no request has failed, and `OnlyDelayed` passes |
//! | `Arrival` | `NeverArrived` passes |
//! | `Late` | `Held` passes, and the case was waiting |
//! | `Delayed` | `OnlyDelayed` fails in the same way |
//! | `TimeSensitive` | only `OnlyHeld` fails in the same way |
//! | `Stuck` | `Held` is still refused, or still hangs |
//! | `Lasting` | `Held` fails in the same way, and `HeldAndCutOff` in another |
//! | `NeedsRestart` | `Restarted` passes |
//! | `Flaky`, `Expired` | `WithoutFaults` fails too |

use glomers_data::Extent;
use glomers_verdict::cases::{CaseVerdict, Reason};

use self::Experiment::{
    CutOff, Held, HeldAndCutOff, NeverArrived, OnlyDelayed, OnlyHeld, OnlyInterrupted, Restarted,
    WithoutFaults,
};
use self::Reaction::{Different, Gone, Invalid, Passes, Same, Similar};

/// The failed run with one change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Experiment {
    WithoutFaults,
    /// After a failed request, the test gets no more answers. A failure that stays the same does
    /// not depend on any of them.
    CutOff,
    /// The test and its clocks stand still from the fault until the service has recovered.
    Held,
    /// After that, none of its requests arrives.
    HeldAndCutOff,
    /// It stands still for as long, but there are no faults.
    OnlyHeld,
    /// It stands still only for as long as the faults had lasted, and its clocks keep running.
    OnlyDelayed,
    /// The request that was in flight at the fault never arrives.
    NeverArrived,
    /// The servers have no faults, but the test loses a request where an earlier case had trouble.
    OnlyInterrupted {
        has_arrived: bool,
    },
    /// All hosts restart after the faults.
    Restarted,
}

/// What the case does in an experiment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reaction {
    Passes,
    /// It has only its other failures.
    Gone,
    /// It fails with the same message.
    Same,
    /// Only the numbers in the message differ.
    Similar,
    Different,
    /// The run has no place for this change.
    Impossible,
    /// The experiment did not do what it was meant to.
    Invalid,
}

/// What has disturbed the case. Stalls and overlaps count only without other faults.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Disturbance {
    #[default]
    Fault,
    Stall,
    Overlap,
}

/// What the failed run shows. The last fields are those of the
/// [`CaseFailure`](glomers_run::test_host::CaseFailure) and its traffic.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Situation {
    pub(super) disturbance: Disturbance,
    pub(super) is_final: bool,
    pub(super) is_check: bool,
    pub(super) is_concurrent: bool,
    /// Whether an earlier case has failed, or has had a failed request.
    pub(super) follows_trouble: bool,
    /// Whether the test passes although one request of each kind is lost, and the case has not
    /// reported such an error before.
    pub(super) retries: bool,
    /// Whether the request in flight at the fault was committed, and then committed again.
    pub(super) is_repeated: bool,
    /// Whether that request went from the test straight to the application's store.
    pub(super) is_fixture: bool,
    pub(super) has_failed_request: bool,
    pub(super) may_be_honest: bool,
    pub(super) lacks_message: bool,
    pub(super) is_retried: bool,
    pub(super) is_unfinished: bool,
    pub(super) has_polled: bool,
    pub(super) has_slept: bool,
    pub(super) is_refused: bool,
    pub(super) hangs: bool,
}

/// Runs the experiments on one case.
pub(super) trait ControlRuns {
    type Error;

    fn situation(&self) -> Situation;

    /// Leaves out the last faults, for as long as the case fails in the same way without them.
    fn drop_later_faults(&mut self) -> Result<(), Self::Error>;

    fn reaction(&mut self, experiment: Experiment) -> Result<Reaction, Self::Error>;

    /// What the data proves about the case: a repeated write, or an acknowledged one that is
    /// missing.
    fn effect(&mut self) -> Result<Option<Extent>, Self::Error>;

    /// Whether the data shows any anomaly, including a failed request that is half done.
    fn has_anomaly(&mut self) -> Result<bool, Self::Error>;
}

pub(super) fn decide<R: ControlRuns>(runs: &mut R) -> Result<Reason, R::Error> {
    let case = runs.situation();
    let reason = match case.disturbance {
        Disturbance::Overlap if case.has_failed_request => return Ok(Reason::Undecided),
        Disturbance::Overlap => return Ok(Reason::Race),
        _ if case.is_final => after_recovery(case, runs)?,
        _ => under_faults(case, runs)?,
    };
    let is_wrong = reason.verdict() == CaseVerdict::Wrong;
    Ok(if !is_wrong && reason != Reason::Delayed {
        reason
    } else if reason == Reason::Arrival && runs.situation().is_fixture {
        Reason::Leftovers
    } else if is_wrong && case.follows_trouble && !case.is_final {
        Reason::MaybeLeftovers
    } else {
        match runs.reaction(WithoutFaults)? {
            Passes => reason,
            Invalid => Reason::Undecided,
            _ if case.is_concurrent => Reason::Race,
            _ if case.is_final => Reason::Expired,
            _ => Reason::Flaky,
        }
    })
}

fn after_recovery<R: ControlRuns>(case: Situation, runs: &mut R) -> Result<Reason, R::Error> {
    if !case.follows_trouble {
        return Ok(Reason::AfterRecovery);
    }
    let has_leftovers = !case.is_check && has_leftovers(case, runs)?;
    // A server may also get stuck because a client has vanished.
    if has_leftovers && !case.has_failed_request {
        return Ok(Reason::Leftovers);
    } else if case.is_retried {
        return Ok(Reason::MaybeLeftovers);
    }
    Ok(match (has_leftovers, runs.reaction(Restarted)?) {
        (true, Same | Similar | Different) => Reason::Leftovers,
        (false, Passes) => Reason::NeedsRestart,
        _ => Reason::MaybeLeftovers,
    })
}

/// Leftover data makes a case fail. One that never ends may wait for a lock that an error has
/// leaked, which the experiment would leak as well.
fn has_leftovers<R: ControlRuns>(case: Situation, runs: &mut R) -> Result<bool, R::Error> {
    Ok(!(case.is_unfinished || case.lacks_message)
        && (runs.reaction(OnlyInterrupted { has_arrived: false })? == Same
            || runs.reaction(OnlyInterrupted { has_arrived: true })? == Same))
}

/// Asks the questions of the module's table in their order. The first answer decides.
fn under_faults<R: ControlRuns>(case: Situation, runs: &mut R) -> Result<Reason, R::Error> {
    // Does the case only report its failed request?
    if case.may_be_honest && runs.reaction(CutOff)? == Same {
        return Ok(Reason::FailedRequest);
    }

    // Has an earlier case left it the wrong data?
    if case.follows_trouble && has_leftovers(case, runs)? {
        return Ok(Reason::Leftovers);
    }

    // The other questions are about the last fault that the failure needs.
    runs.drop_later_faults()?;
    let case = runs.situation();

    // Has only the order of work changed? Holding the test would also prevent a race.
    if case.disturbance == Disturbance::Stall && !case.has_failed_request {
        let may_be_late =
            case.has_slept && runs.reaction(Held)? == Passes || fails_if_delayed(runs)?;
        return Ok(if may_be_late { Reason::TimeSensitive } else { Reason::Race });
    }

    // Has a retry repeated a write? This precedes any wait, in which a doubled count might expire.
    if case.is_repeated && passes_without_arrival(runs)? {
        return Ok(Reason::Arrival);
    }

    // Does it help to wait for the recovery?
    let held = runs.reaction(Held)?;
    if matches!(held, Passes | Gone) {
        return if_waiting_helps(case, runs);
    }

    // Does the wait itself fail the case?
    if matches!(runs.reaction(OnlyHeld)?, Same | Similar) {
        return Ok(if fails_if_delayed(runs)? { Reason::Delayed } else { Reason::TimeSensitive });
    }

    // If the test can't wait, does the data show that waiting would not help?
    if held == Invalid && runs.has_anomaly()? && passes_without_arrival(runs)? {
        return Ok(Reason::Arrival);
    }
    if matches!(held, Same | Similar) { if_failure_lasts(case, runs) } else { Ok(doubt(case)) }
}

/// The case passes if it is held until the service has recovered.
fn if_waiting_helps<R: ControlRuns>(case: Situation, runs: &mut R) -> Result<Reason, R::Error> {
    if case.has_polled || case.is_refused || case.hangs {
        return Ok(Reason::Late);
    }
    if fails_if_delayed(runs)? {
        return Ok(Reason::Delayed);
    }

    // A case that was not waiting for anything may merely have avoided a wrong answer.
    if !case.has_failed_request {
        return Ok(Reason::Undecided);
    }
    Ok(match runs.reaction(NeverArrived)? {
        Passes => Reason::Arrival,
        Same => Reason::Late,
        _ => doubt(case),
    })
}

/// The case fails in the same way after the recovery.
fn if_failure_lasts<R: ControlRuns>(case: Situation, runs: &mut R) -> Result<Reason, R::Error> {
    if case.is_refused || case.hangs && case.retries {
        return Ok(Reason::Stuck);
    }
    if case.hangs {
        return Ok(doubt(case));
    }

    // The test was held only after its timeout, which had already delayed it.
    if case.has_failed_request && !case.has_slept && fails_if_delayed(runs)? {
        return Ok(Reason::Delayed);
    }
    if passes_without_arrival(runs)? {
        return Ok(Reason::Arrival);
    }

    // Otherwise the failure must depend on an answer after the recovery, and not on a request that
    // the test has given up.
    let effect = runs.effect()?;
    if effect == Some(Extent::Twice) {
        return Ok(Reason::Lasting);
    }
    let may_expect_result = case.retries || !case.has_failed_request || effect.is_some();
    if may_expect_result && runs.reaction(HeldAndCutOff)? == Different {
        return Ok(Reason::Lasting);
    }
    Ok(doubt(case))
}

/// What the user has to review, if no experiment decides.
fn doubt(case: Situation) -> Reason {
    match case {
        Situation { hangs: true, .. } => Reason::Hangs,
        Situation { lacks_message: true, .. } => Reason::NoMessage,
        Situation { has_failed_request: true, .. } => Reason::Continued,
        Situation { follows_trouble: true, .. } => Reason::MaybeLeftovers,
        _ => Reason::Undecided,
    }
}

fn passes_without_arrival<R: ControlRuns>(runs: &mut R) -> Result<bool, R::Error> {
    Ok(runs.reaction(NeverArrived)? == Passes)
}

fn fails_if_delayed<R: ControlRuns>(runs: &mut R) -> Result<bool, R::Error> {
    Ok(matches!(runs.reaction(OnlyDelayed)?, Same | Similar))
}

#[cfg(test)]
mod tests;
