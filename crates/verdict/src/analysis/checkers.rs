//! The checkers and counters that observe the operations of a run.

use glomers_check::{
    Availability, Checker, Exceptions, Guarded, Interrupt, Mode, Operation, Stats, Verdict,
};
use glomers_node::Time;
use glomers_run::CheckedPlan;

use crate::cases::Ruling;
use crate::cases::checker::{Executions, Rulings};
use crate::challenge::ChallengeChecks;
use crate::final_reads::FinalReads;
use crate::outage::Outages;
use crate::perf::Perf;
use crate::phase::Phase;
use crate::recovery::Recovery;
use crate::run_facts::asks_nothing;
use crate::successes::Successes;
use crate::visibility::Visibility;

/// The checkers of a run, on whichever thread they work.
pub(super) struct Checkers {
    exceptions: Box<dyn Checker>,
    stats: Box<dyn Checker>,
    availability: Box<dyn Checker>,
    workload: Box<dyn Checker>,
    /// The checker of a test program reads them.
    rulings: Rulings,
    challenge: Option<ChallengeChecks>,
    observers: Observers,
    mode: Mode,
}

/// An event that checkers see.
pub(super) enum Input {
    /// The next entry of the history.
    Operation(Operation),
    /// The rulings on the failures of the next entry.
    Rulings(Vec<Ruling>),
    /// A fault begins or ends.
    Fault { at: Time, has_begun: bool },
    /// The final operations begin.
    FinalPhase,
    /// `seq-kv` has returned a stale value at some time in the run.
    StaleReads,
}

/// The results that follow from the operations alone.
pub(super) struct Checked {
    pub(super) exceptions: Verdict,
    pub(super) stats: Verdict,
    pub(super) availability: Verdict,
    pub(super) workload: Verdict,
    pub(super) rulings: Vec<Ruling>,
    pub(super) challenge: Option<Verdict>,
    /// Whether the workload's checker was certain of a violation before the end.
    pub(super) has_violation: bool,
    /// Whether the availability was certain to be too low before the end.
    pub(super) is_unavailable: bool,
    pub(super) observers: Observers,
}

/// The counters that observe a run together with its checkers.
pub(super) struct Observers {
    pub(super) phase: Phase,
    pub(super) perf: Perf,
    pub(super) successes: Successes,
    /// The number of invoked operations, including those that send no request.
    pub(super) invoked: u64,
    pub(super) final_reads: FinalReads,
    pub(super) outages: Option<Outages>,
    pub(super) recovery: Recovery,
    pub(super) visibility: Visibility,
}

impl Checkers {
    pub(super) fn of(plan: &CheckedPlan, mode: Mode, interrupt: Interrupt) -> Self {
        let guarded = |checker: Box<dyn Checker>| Box::new(Guarded::new(checker));
        let rulings = Rulings::default();
        let workload: Box<dyn Checker> = match plan.has_test() {
            true => Box::new(Executions::new(Rulings::clone(&rulings))),
            false => plan.definition().build_checker_until(&plan.settings, mode, interrupt),
        };
        Self {
            exceptions: guarded(Box::<Exceptions>::default()),
            stats: guarded(Box::new(Stats::new(mode))),
            availability: guarded(Box::new(Availability::new(plan.availability))),
            workload: guarded(workload),
            rulings,
            challenge: ChallengeChecks::new(plan, mode),
            observers: Observers {
                phase: Phase::new(plan),
                perf: Perf::default(),
                successes: Successes::default(),
                invoked: 0,
                final_reads: FinalReads::default(),
                outages: Outages::new(plan),
                recovery: Recovery::new(plan),
                visibility: Visibility::new(plan),
            },
            mode,
        }
    }

    pub(super) fn observe(&mut self, operation: &Operation) {
        let Observers {
            phase,
            perf,
            successes,
            invoked,
            final_reads,
            outages,
            recovery,
            visibility,
        } = &mut self.observers;
        phase.observe(operation);
        perf.observe(operation);
        successes.observe(operation);
        *invoked += u64::from(operation.is_client() && operation.is_invoke());
        final_reads.observe(operation, phase);
        if let Some(outages) = outages {
            outages.observe(operation, phase);
        }
        recovery.observe(operation, phase);
        visibility.observe(operation, phase);
        if let Some(challenge) = &mut self.challenge {
            challenge.observe(operation, phase);
        }
        for checker in [&mut self.exceptions, &mut self.stats, &mut self.workload] {
            checker.observe(operation);
        }
        // A client that crashes on purpose says nothing about the nodes.
        if self.mode == Mode::Compat || !asks_nothing(operation) {
            self.availability.observe(operation);
        }
    }

    pub(super) fn observe_input(&mut self, input: &Input) {
        match input {
            Input::Operation(operation) => self.observe(operation),
            Input::Rulings(rulings) => self.rulings.borrow_mut().extend_from_slice(rulings),
            Input::Fault { at, has_begun } => {
                self.observers.recovery.observe_fault(*at, *has_begun, &self.observers.phase);
                self.observers.phase.observe_fault(*at, *has_begun);
            }
            Input::FinalPhase => self.observers.phase.is_final = true,
            Input::StaleReads => {
                self.challenge.iter_mut().for_each(ChallengeChecks::observe_stale_reads);
            }
        }
    }

    /// Whether the run is certain to be invalid.
    pub(super) fn has_violation(&self) -> bool {
        self.workload.has_violation() || self.availability.has_violation()
    }

    pub(super) fn finish(self) -> Checked {
        let has_violation = self.workload.has_violation();
        let mut workload = self.workload.finish();
        let mut challenge = self.challenge.as_ref().map(ChallengeChecks::finish);
        let assignment = &self.observers.phase.assignment;
        for verdict in challenge.iter_mut().chain([&mut workload]) {
            verdict.name_nodes(&|process| assignment.node_of(process).map(ToString::to_string));
        }
        Checked {
            has_violation,
            is_unavailable: self.availability.has_violation(),
            exceptions: self.exceptions.finish(),
            stats: self.stats.finish(),
            availability: self.availability.finish(),
            workload,
            rulings: self.rulings.take(),
            challenge,
            observers: self.observers,
        }
    }
}
