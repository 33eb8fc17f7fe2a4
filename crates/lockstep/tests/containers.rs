//! Programs run deterministically in containers, whose filters forbid some of the supervisor's
//! system calls.

use crate::support::{
    SECOND_NS, behavior, enter_container, race, run, run_with, static_behavior, waiting,
    within_limit,
};

#[test]
fn addresses_are_the_same_as_outside_a_container() {
    let programs = || [behavior("randomness"), static_behavior("randomness")];
    let elsewhere = programs().map(|program| run(&program));
    for has_capability in [true, false] {
        let elsewhere = elsewhere.clone();
        within_limit(move || {
            enter_container(has_capability);
            for (program, expected) in programs().iter().zip(&elsewhere) {
                assert!(expected.status.is_some_and(|status| status.success()), "{expected:?}");
                assert_eq!(expected.notices, []);
                for _ in 0..5 {
                    assert_eq!(run(program), *expected);
                }
            }
        });
    }
}

/// The output of programs that wait for files, signals, locks and each other.
fn outputs() -> Vec<String> {
    let behaviors = [
        "timeouts",
        "timers",
        "pipes",
        "programs",
        "signal-restarts",
        "network",
        "exec-with-threads",
    ];
    let waits = ["sockets", "queues", "locks", "signal-files"];
    let programs = behaviors.map(behavior).into_iter().chain(waits.map(waiting));
    programs.map(|program| run(&program).stdout).collect()
}

#[test]
fn programs_behave_as_outside_a_container() {
    let expected = outputs();
    within_limit(move || {
        enter_container(false);
        for (found, expected) in outputs().iter().zip(&expected) {
            assert_eq!(found, expected);
        }
    });
}

#[test]
#[ignore = "needs other languages"]
fn programs_in_every_language_are_deterministic() {
    for language in ["python", "ruby", "node", "go", "java"] {
        within_limit(move || {
            enter_container(false);
            let Some(program) = race(language) else { return };
            let run =
                || run_with(&program, &[(6 * SECOND_NS, "early\n"), (60 * SECOND_NS, "late\n")]);
            let first = run();
            assert!(first.status.is_some_and(|status| status.success()), "{language}: {first:?}");
            assert_eq!(run(), first, "two runs of {language} differ");
        });
    }
}
