use glomers_run::test_host::samples::failure;
use glomers_workloads::test_program::completion::Requests::{Answered, LastFailed, SomeFailed};

use super::*;
use crate::cases::Reason::{AfterRecovery, FailedRequest, MustPass, Open};

#[test]
fn a_sweep_excuses_less_than_a_single_run_that_allows_failures() {
    let strict = TestOptions::default();
    let lenient = TestOptions { allows_failure: true, ..TestOptions::default() };
    for (words, requests, in_a_sweep, if_allowed) in [
        ("", Answered, Open, Open),
        ("", SomeFailed, Open, FailedRequest),
        ("", LastFailed, FailedRequest, FailedRequest),
        ("hangs", LastFailed, Open, FailedRequest),
        ("final", Answered, Open, Open),
        ("final", LastFailed, Open, AfterRecovery),
        ("final retried", SomeFailed, FailedRequest, AfterRecovery),
        ("final check", Answered, AfterRecovery, AfterRecovery),
        ("final check second", Answered, Open, AfterRecovery),
    ] {
        let has = |word| words.split(' ').any(|it| it == word);
        let case = if has("check") { case_name::CHECK } else { "pay" };
        let mut failure = failure(case, "got 2", requests);
        failure.hangs = has("hangs");
        failure.is_final = has("final");
        failure.is_retried = has("retried");
        failure.follows_failure = has("second");

        assert_eq!(in_sweep(&failure, &strict), in_a_sweep, "{words} {requests:?}");
        assert_eq!(in_single_run(&failure, &lenient), if_allowed, "{words} {requests:?}");
        assert_eq!(in_single_run(&failure, &strict), MustPass, "{words} {requests:?}");
    }
}
