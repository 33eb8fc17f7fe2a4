//! Which experiments a failed case needs, and what follows from them.
//!
//! A case is interrupted only if an experiment shows a harmless cause, and wrong only if the
//! experiments rule out each such cause. Otherwise it needs review.

use self::Experiment::{
    CutOff, Held, HeldAndCutOff, NeverArrived, OnlyDelayed, OnlyHeld, OnlyInterrupted, Restarted,
    WithoutFaults,
};
use self::Reaction::{Different, Gone, Invalid, Passes, Same, Similar};
use crate::plan::cases::{CaseVerdict, Extent, Reason};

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
/// [`CaseFailure`](crate::run::test_host::CaseFailure) and its traffic.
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

fn under_faults<R: ControlRuns>(case: Situation, runs: &mut R) -> Result<Reason, R::Error> {
    if case.may_be_honest && runs.reaction(CutOff)? == Same {
        return Ok(Reason::FailedRequest);
    }
    if case.follows_trouble && has_leftovers(case, runs)? {
        return Ok(Reason::Leftovers);
    }
    runs.drop_later_faults()?;
    let case = runs.situation();
    let doubt = match case {
        Situation { hangs: true, .. } => Reason::Hangs,
        Situation { lacks_message: true, .. } => Reason::NoMessage,
        Situation { has_failed_request: true, .. } => Reason::Continued,
        Situation { follows_trouble: true, .. } => Reason::MaybeLeftovers,
        _ => Reason::Undecided,
    };
    if case.disturbance == Disturbance::Stall && !case.has_failed_request {
        // Holding the test would also prevent a race.
        let may_be_late =
            case.has_slept && runs.reaction(Held)? == Passes || fails_if_delayed(runs)?;
        return Ok(if may_be_late { Reason::TimeSensitive } else { Reason::Race });
    }
    // This precedes any wait, in which a doubled count might expire.
    if case.is_repeated && runs.reaction(NeverArrived)? == Passes {
        return Ok(Reason::Arrival);
    }
    let held = runs.reaction(Held)?;
    if matches!(held, Passes | Gone) {
        // A case that was not waiting for anything may merely have avoided a wrong answer.
        return Ok(match case {
            _ if case.has_polled || case.is_refused || case.hangs => Reason::Late,
            _ if fails_if_delayed(runs)? => Reason::Delayed,
            Situation { has_failed_request: false, .. } => Reason::Undecided,
            _ => match runs.reaction(NeverArrived)? {
                Passes => Reason::Arrival,
                Same => Reason::Late,
                _ => doubt,
            },
        });
    }
    if matches!(runs.reaction(OnlyHeld)?, Same | Similar) {
        return Ok(if fails_if_delayed(runs)? { Reason::Delayed } else { Reason::TimeSensitive });
    }
    // If the test can't wait for the recovery, the data still shows that waiting would not help.
    if held == Invalid && runs.has_anomaly()? && runs.reaction(NeverArrived)? == Passes {
        return Ok(Reason::Arrival);
    }
    Ok(if !matches!(held, Same | Similar) {
        doubt
    } else if case.is_refused || case.hangs {
        if case.is_refused || case.retries { Reason::Stuck } else { doubt }
    } else if case.has_failed_request && !case.has_slept && fails_if_delayed(runs)? {
        // The test was held only after its timeout, which had already delayed it.
        Reason::Delayed
    } else if runs.reaction(NeverArrived)? == Passes {
        Reason::Arrival
    } else if runs.effect()? == Some(Extent::Twice)
        || (case.retries || !case.has_failed_request || runs.effect()?.is_some())
            && runs.reaction(HeldAndCutOff)? == Different
    {
        Reason::Lasting
    } else {
        doubt
    })
}

fn fails_if_delayed<R: ControlRuns>(runs: &mut R) -> Result<bool, R::Error> {
    Ok(matches!(runs.reaction(OnlyDelayed)?, Same | Similar))
}

#[cfg(test)]
mod tests;
