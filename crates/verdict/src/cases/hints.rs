//! What to change, for each kind of failure. These are hints: they come from experience, and no
//! run has tested them.

use glomers_data::effect::Extent;

use super::ruling::Reason;

/// The hint for a difference in the data.
pub(super) fn of_effect(extent: Extent, is_acknowledged: bool) -> &'static str {
    match (extent, is_acknowledged) {
        (Extent::Twice, _) => {
            "make the write idempotent, or do it in the transaction that ends its job."
        }
        (Extent::Part, false) => {
            "put the writes into one transaction, or use an outbox across databases."
        }
        (Extent::Part | Extent::None, _) => {
            "look for an ignored error, or a job that is removed before it is done."
        }
        (Extent::Other, _) => "look for a failed read that is replaced by a default value.",
        (Extent::Unseen, _) => {
            "assert on the request's result in a test, and then accept the finding."
        }
    }
}

/// The hint for any other failure. `None` if it does not count, or if no sweep has examined it.
pub(super) fn of_reason(reason: Reason) -> Option<&'static str> {
    Some(match reason {
        Reason::Arrival | Reason::Transient => {
            "let a retry recognize its first attempt, for example by an idempotency key."
        }
        Reason::Lasting | Reason::AfterRecovery => {
            "look for work that exists only in memory, or for a cached error."
        }
        Reason::Stuck | Reason::NeedsRestart => {
            "reconnect after an error, and release connections and locks on every error path."
        }
        Reason::Race => "guard the shared data with a lock, a transaction or a unique constraint.",
        Reason::Undecided | Reason::InVain => {
            "if the service has ignored an error, return it to the client. If this answer reports \
             that error, accept the finding."
        }
        Reason::Continued => "check the result of the failed request where it is sent.",
        Reason::Hangs => "give each request and each attempt to connect a timeout.",
        Reason::Crash => "look for state that is freed or cleared after an error, and used again.",
        Reason::MaybeLeftovers => "let each case create its own data, or clean up when it starts.",
        Reason::TimeSensitive => "let the case poll for its result, with a long timeout.",
        Reason::Flaky => "fix the flaky case, or remove it from the tests.",
        Reason::Expired => "create tokens and fixtures in the case that uses them.",
        Reason::NoMessage => "let the test print why it has failed.",
        Reason::Overlap => {
            "if the executions share their fixtures, add --concurrency 1. Otherwise guard the \
             shared data with a lock or a transaction."
        }
        _ => return None,
    })
}
