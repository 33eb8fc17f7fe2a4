//! One case of one execution, and what is known about it without control runs.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::plan::cases::{CaseResult, Fate, Ground};
use crate::plan::cluster_file::definition::TestOptions;
use crate::plan::service::TestRule;
use crate::similarity::signature;
use crate::workloads::test_program::completion::Requests;

/// Times count from the first operation.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CaseRun {
    pub(crate) result: CaseResult,
    /// The position of its execution among those that were started, and the time of that start.
    pub(crate) execution: (usize, Duration),
    pub(crate) start: Duration,
    pub(crate) end: Duration,
    /// Whether a fault or another execution has preceded its end.
    pub(crate) is_disturbed: bool,
    /// Whether its execution is tried again.
    pub(crate) is_retried: bool,
    /// This and the following leave out the errors that the case also gets without faults.
    pub(crate) requests: Requests,
    /// The index of the write that began its first failed request.
    pub(crate) failed_write: Option<usize>,
    /// When its last request failed.
    pub(crate) failed_at: Option<Duration>,
    /// Whether it has slept after a later answer.
    pub(crate) has_polled: bool,
    /// Whether it kept polling for long, so that a deadline may have ended it.
    pub(crate) has_gone_on: bool,
    /// Whether its requests kept failing when no fault was active anymore.
    pub(crate) is_refused: bool,
    /// Whether it has reached the test's timeout long after the faults.
    pub(crate) hangs: bool,
    /// Whether it has slept between its requests, as one does that polls.
    pub(crate) has_slept: bool,
    /// The hashes of all its failed requests, and of the positions at which it has logged.
    pub(crate) errors: BTreeSet<u32>,
}

impl CaseRun {
    pub(crate) fn has_failed(&self) -> bool {
        self.result.ground != Ground::Passed
    }

    /// The rule that its message is that of a failed request.
    pub(crate) fn honesty(&self) -> TestRule {
        TestRule::Honest(hash(&signature(&self.result.message)))
    }

    /// Judges a failure. `follows_failure` is about the earlier executions.
    pub(super) fn ground(
        &self,
        rules: &BTreeSet<TestRule>,
        options: &TestOptions,
        follows_failure: bool,
    ) -> Ground {
        let (result, is_in_sweep) = (&self.result, rules.contains(&TestRule::Lenient));
        let is_explained = match self.requests {
            Requests::Answered => false,
            _ if !is_in_sweep => true,
            _ if self.is_refused || self.hangs => false,
            Requests::LastFailed => true,
            Requests::SomeFailed => !self.has_gone_on && rules.contains(&self.honesty()),
        };
        let is_unrecovered = match result.case.as_str() {
            CaseResult::CHECK => options.allows_failure || !follows_failure,
            _ => result.is_final && !is_in_sweep && is_explained,
        };
        let ruling = rules.iter().find_map(|rule| match rule {
            TestRule::Ruled(ruled) if ruled.covers(result) => Some(ruled.ground),
            _ => None,
        });
        let ground = if !self.is_disturbed {
            Ground::Flaky
        } else if !is_in_sweep && !options.allows_failure {
            Ground::MustPass
        } else if is_unrecovered {
            Ground::AfterRecovery
        } else if self.is_retried || is_explained && !result.is_final {
            Ground::FailedRequest
        } else {
            ruling.unwrap_or(Ground::Open)
        };
        // A sweep's control runs may still show that an open case is wrong.
        let fate = match ground {
            Ground::Open if is_in_sweep => Fate::Wrong,
            Ground::MustPass => Fate::Review,
            _ => ground.fate(),
        };
        if options.accepts(result, fate) { Ground::Accepted } else { ground }
    }
}

/// FNV-1a. Plans store these hashes, so the function must never change.
pub(super) fn hash(text: &str) -> u32 {
    text.bytes().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}
