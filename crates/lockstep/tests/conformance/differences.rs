//! The cases in which virtual time is known to differ from the kernel. Such a case must differ, so
//! this list can't outlive its reasons. Each run that differs must report that, so no difference
//! here is silent.

use glomers_lockstep::{Impact, Notice, StepError};

use super::environment::Environment;

/// How a run reports its difference.
#[derive(Debug, Clone, Copy)]
pub(super) enum Report {
    /// By a notice with this impact, whose sentence contains this text.
    Notice(Impact, &'static str),
    /// By the error that the supervisor may not access the program.
    NotPermitted,
}

const DIFFERENCES: &[(&str, Impact, &str)] = &[
    ("a_semaphore_counts_its_waiters", Impact::Correctness, "wait for a semaphore"),
    ("a_timer_is_never_writable", Impact::Correctness, "polled a timer descriptor"),
    ("a_large_write_has_its_senders_credentials", Impact::Correctness, "credentials"),
    ("the_owning_process_executes_a_program", Impact::Progress, "shared robust mutex"),
    ("a_waiter_is_requeued_to_an_inheriting_mutex", Impact::Progress, "`futex` (to requeue"),
    ("a_write_waits_for_room_in_an_eventfd", Impact::Repeatability, "blocked in the system call"),
];

/// The report of a case that is known to differ.
pub(super) fn report_of(case: &str, environment: Environment) -> Option<Report> {
    // Without `CAP_SYS_PTRACE`, the supervisor can't access a process of another user.
    if environment == Environment::Container && case.starts_with("a_process_that_changes_its_user")
    {
        return Some(Report::NotPermitted);
    }
    let &(_, impact, text) = DIFFERENCES.iter().find(|difference| difference.0 == case)?;
    Some(Report::Notice(impact, text))
}

impl Report {
    /// Whether a run with these notices, or with this error, has made the report.
    pub(super) fn is_in(self, run: Result<&[Notice], &StepError>) -> bool {
        match (self, run) {
            (Report::Notice(impact, text), Ok(notices)) => {
                let is_it = |it: &Notice| it.impact() == impact && it.to_string().contains(text);
                impact != Impact::None && notices.iter().any(is_it)
            }
            (Report::NotPermitted, Err(StepError::NotPermitted { .. })) => true,
            _ => false,
        }
    }
}
