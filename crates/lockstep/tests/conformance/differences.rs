//! The cases in which virtual time is known to differ from the kernel. Such a case must fail, so
//! this list can't outlive its reasons.

use super::environment::Environment;

const DIFFERENCES: &[&str] = &[
    // The kernel does not know of waiting threads.
    "a_semaphore_counts_its_waiters",
    "an_empty_queue_rejects_a_short_buffer",
    "one_of_two_processes_detects_a_deadlock",
    // These calls block in the kernel.
    "a_write_waits_for_room_in_an_eventfd",
    "vmsplice",
    // A timerfd is an eventfd, and no timer begins before its program.
    "a_timer_is_never_writable",
    "a_start_in_the_past",
    "a_start_in_the_past_counts_as_overruns",
    // This process id is not translated.
    "a_message_has_its_senders_credentials",
    // Futexes don't follow a change of the address space.
    "an_address_is_mapped_again",
    "the_owning_process_executes_a_program",
    // These ways to a private file are not translated.
    "links_in_proc_self",
    "openat2",
    "the_size_of_a_link_is_the_length_of_its_target",
];

pub(super) fn is_known_to_differ(case: &str, environment: Environment) -> bool {
    // Without `CAP_SYS_PTRACE`, the supervisor can't access a process of another user.
    DIFFERENCES.contains(&case)
        || environment == Environment::Container && case == "a_process_that_changes_its_user"
}
