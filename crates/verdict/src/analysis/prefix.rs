//! Checks the history so far, for runs that end at their first violation. The checkers of
//! transactions, and of objects with unique values, decide only at the end of their input.

use glomers_check::{Checker, Guarded, Interrupt, Mode, Operation, Validity};
use glomers_run::CheckedPlan;

/// The number of entries at the first check. It grows by half each time, so all checks together
/// cost about as much as three of the whole history.
const FIRST_CHECK: usize = 128;
/// Longer histories are checked only at their end.
const MAX_ENTRIES: usize = 20_000;

pub(super) struct PrefixCheck {
    plan: CheckedPlan,
    interrupt: Interrupt,
    history: Vec<Operation>,
    next_check: usize,
    pub(super) has_violation: bool,
}

impl PrefixCheck {
    /// `None` unless the plan fails fast, and an invalid prefix proves that its history is invalid.
    pub(super) fn of(plan: &CheckedPlan, mode: Mode, interrupt: &Interrupt) -> Option<Self> {
        let checker = &plan.definition().checker;
        let is_sound = (checker.takes_models || checker.is_linear()) && !checker.needs_the_end;
        (plan.fail_fast && mode == Mode::Strict && is_sound).then(|| Self {
            plan: plan.clone(),
            interrupt: interrupt.clone(),
            history: Vec::new(),
            next_check: FIRST_CHECK,
            has_violation: false,
        })
    }

    pub(super) fn observe(&mut self, operation: &Operation) {
        if self.has_violation || self.next_check > MAX_ENTRIES || !operation.is_client() {
            return;
        }
        self.history.push(operation.clone());
        if self.history.len() < self.next_check || operation.is_invoke() {
            return;
        }
        self.next_check = self.history.len() * 3 / 2;
        let Self { plan, interrupt, .. } = self;
        let checker =
            plan.definition().build_checker_until(&plan.settings, Mode::Strict, interrupt.clone());
        let mut checker = Box::new(Guarded::new(checker));
        self.history.iter().for_each(|operation| checker.observe(operation));
        self.has_violation = checker.finish().validity == Validity::Invalid;
    }
}
