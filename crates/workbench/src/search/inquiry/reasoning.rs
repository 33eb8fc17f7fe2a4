//! Which experiments a failed case needs, and what follows from them.
//!
//! A case is interrupted only if an experiment shows a harmless cause, and wrong only if the
//! experiments rule out each such cause. Otherwise it needs review.

use self::Experiment::{
    CutOff, Held, HeldAndCutOff, NeverArrived, OnlyDelayed, OnlyHeld, OnlyInterrupted, Restarted,
    WithoutFaults,
};
use self::Reaction::{Different, Passes, Same, Similar};
use crate::plan::cases::{Fate, Ground};

/// The failed run with one change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Experiment {
    WithoutFaults,
    /// After the case's last failed request, none of the test's requests arrives. A failure that
    /// stays the same does not depend on any later answer.
    CutOff,
    /// The test and its clocks stand still from the fault until the service has recovered.
    Held,
    /// After that, none of its requests arrives.
    HeldAndCutOff,
    /// It stands still for as long, but there are no faults.
    OnlyHeld,
    /// It stands still only for as long as the faults had lasted.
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
    /// It fails with the same message.
    Same,
    /// Only the numbers in the message differ.
    Similar,
    Different,
    /// The run has no place for this change.
    Impossible,
}

/// What has disturbed the case. Stalls and overlaps count only without other faults.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Cause {
    #[default]
    Fault,
    Stall,
    Overlap,
}

/// What the failed run shows. See [`CaseRun`](crate::run::test_host::CaseRun) for the last fields.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Situation {
    /// Why such a failure was wrong when its run was kept.
    pub(super) earlier_ruling: Option<Ground>,
    pub(super) cause: Cause,
    pub(super) is_final: bool,
    pub(super) is_check: bool,
    pub(super) is_concurrent: bool,
    /// Whether an earlier case has failed, or has had a failed request.
    pub(super) follows_trouble: bool,
    /// Whether the test passes although one request of each kind is lost.
    pub(super) retries: bool,
    pub(super) has_failed_request: bool,
    pub(super) has_polled: bool,
    pub(super) has_gone_on: bool,
    pub(super) has_slept: bool,
    pub(super) is_refused: bool,
    pub(super) hangs: bool,
}

/// Runs the experiments on one case.
pub(super) trait Laboratory {
    type Error;

    fn situation(&self) -> Situation;

    /// Leaves out the last faults, for as long as the case fails in the same way without them.
    fn drop_later_faults(&mut self) -> Result<(), Self::Error>;

    fn reaction(&mut self, experiment: Experiment) -> Result<Reaction, Self::Error>;
}

pub(super) fn decide<L: Laboratory>(lab: &mut L) -> Result<Ground, L::Error> {
    let case = lab.situation();
    if let Some(ground) = case.earlier_ruling {
        let may_be_late = matches!(ground, Ground::Arrival | Ground::Lasting);
        if may_be_late {
            lab.drop_later_faults()?;
        }
        return Ok(if may_be_late && lab.reaction(Held)? == Passes {
            Ground::Late
        } else {
            ground
        });
    }
    let ground = match case.cause {
        Cause::Overlap => return Ok(Ground::Race),
        _ if case.is_final => after_recovery(case, lab)?,
        _ => under_faults(case, lab)?,
    };
    let is_wrong = ground.fate() == Fate::Wrong;
    Ok(if !is_wrong && ground != Ground::Delayed {
        ground
    } else if is_wrong && case.follows_trouble && !case.is_final {
        Ground::MaybeLeftovers
    } else if lab.reaction(WithoutFaults)? == Passes {
        ground
    } else if case.is_concurrent {
        Ground::Race
    } else {
        Ground::Flaky
    })
}

fn after_recovery<L: Laboratory>(case: Situation, lab: &mut L) -> Result<Ground, L::Error> {
    if !case.follows_trouble {
        return Ok(Ground::AfterRecovery);
    }
    let has_leftovers = !case.is_check && has_leftovers(lab)?;
    // A server may also get stuck because a client has vanished.
    let may_be_stuck = case.has_failed_request || !has_leftovers;
    Ok(match (has_leftovers, may_be_stuck && lab.reaction(Restarted)? == Passes) {
        (true, false) => Ground::Leftovers,
        (false, true) => Ground::NeedsRestart,
        _ => Ground::MaybeLeftovers,
    })
}

fn has_leftovers<L: Laboratory>(lab: &mut L) -> Result<bool, L::Error> {
    Ok(lab.reaction(OnlyInterrupted { has_arrived: false })? == Same
        || lab.reaction(OnlyInterrupted { has_arrived: true })? == Same)
}

fn under_faults<L: Laboratory>(case: Situation, lab: &mut L) -> Result<Ground, L::Error> {
    // A case that ignores errors until its deadline fails alike whether or not it gets answers.
    let has_ended_soon = !(case.has_gone_on || case.is_refused || case.hangs);
    if case.has_failed_request && has_ended_soon && lab.reaction(CutOff)? == Same {
        return Ok(Ground::FailedRequest);
    }
    if case.follows_trouble && has_leftovers(lab)? {
        return Ok(Ground::Leftovers);
    }
    lab.drop_later_faults()?;
    let case = lab.situation();
    let doubt = match case {
        Situation { hangs: true, .. } => Ground::Hangs,
        Situation { has_failed_request: true, .. } => Ground::Continued,
        Situation { follows_trouble: true, .. } => Ground::MaybeLeftovers,
        Situation { has_slept: true, .. } => Ground::InVain,
        _ => Ground::AnswerDuringFault,
    };
    if case.cause == Cause::Stall && !case.has_failed_request {
        // Holding the test would also prevent a race.
        let may_be_late = case.has_slept && lab.reaction(Held)? == Passes;
        return Ok(if may_be_late { Ground::TimeSensitive } else { Ground::Race });
    }
    let held = lab.reaction(Held)?;
    if held == Passes {
        // A case that was not waiting for anything may merely have avoided a wrong answer.
        return Ok(match case {
            _ if case.has_polled || case.is_refused || case.hangs => Ground::Late,
            Situation { has_failed_request: false, .. } => Ground::AnswerDuringFault,
            _ => match lab.reaction(NeverArrived)? {
                Passes => Ground::Transient,
                Same => Ground::Late,
                _ => doubt,
            },
        });
    }
    if matches!(lab.reaction(OnlyHeld)?, Same | Similar) {
        let is_delayed = matches!(lab.reaction(OnlyDelayed)?, Same | Similar);
        return Ok(if is_delayed { Ground::Delayed } else { Ground::TimeSensitive });
    }
    Ok(if !matches!(held, Same | Similar) {
        doubt
    } else if case.is_refused || case.hangs {
        if case.is_refused || case.retries { Ground::Stuck } else { doubt }
    } else if lab.reaction(NeverArrived)? == Passes {
        Ground::Arrival
    } else if (case.retries || !case.has_failed_request)
        && lab.reaction(HeldAndCutOff)? == Different
    {
        Ground::Lasting
    } else {
        doubt
    })
}

#[cfg(test)]
mod tests;
