//! A program sees the same whether it reads its clocks from a page or by system calls.

use glomers_lockstep::Program;

use crate::support::{SECOND_NS, behavior, race, run, run_with, static_behavior, within_limit};

const INPUTS: [(u64, &str); 2] = [(6 * SECOND_NS, "early\n"), (60 * SECOND_NS, "late\n")];

/// Runs a program both ways. Returns how many system calls stopped it: with the page, and without.
pub(crate) fn assert_same_either_way(program: &Program) -> [u64; 2] {
    let [with, without] = [true, false].map(|has_page| {
        let mut run = run_with(&program.clone().clock_page(has_page), &INPUTS);
        let traps = std::mem::take(&mut run.counters.traps);
        (run, traps)
    });
    assert_eq!(with.0, without.0, "{program:?}");
    [with.1, without.1]
}

#[test]
#[ignore = "needs other languages"]
fn runtimes_see_the_same_with_fewer_system_calls() {
    within_limit(|| {
        for language in ["c", "go", "python", "node", "java", "ruby"] {
            for seed in 1..=2 {
                let Some(program) = race(language) else { continue };
                let [with, without] = assert_same_either_way(&program.seed(seed));
                assert!(with < without, "{language}: {with} of {without}");
            }
        }
    });
}

#[test]
fn every_clock_is_the_same_with_and_without_the_page() {
    within_limit(|| {
        for program in [behavior("every-clock"), static_behavior("every-clock")] {
            let [with, without] = assert_same_either_way(&program);
            assert!(
                with + 1000 < without,
                "the page answers most of the calls: {with} of {without}"
            );
        }
    });
}

#[test]
fn spinning_loops_pause_at_the_same_read() {
    within_limit(|| {
        for name in ["spin-on-clock", "spin-on-yield", "spins-from-many-call-sites"] {
            assert_same_either_way(&behavior(name));
        }
    });
}

#[test]
#[cfg(target_arch = "x86_64")]
fn frequent_gettid_calls_are_served_from_the_page() {
    within_limit(|| {
        let [with, without] = assert_same_either_way(&behavior("own-ids"));
        assert!(with + 3000 < without, "the page answers most of the calls: {with} of {without}");
        assert_eq!(run(&behavior("own-ids")).stdout, "0 wrong, 0 in a child, 0 differ\n");
    });
}

#[test]
fn children_and_other_programs_read_the_page_too() {
    within_limit(|| {
        for name in ["children", "programs", "exec-with-threads", "timers", "signal-restarts"] {
            assert_same_either_way(&behavior(name));
        }
    });
}

#[test]
fn a_runtime_that_calibrates_loops_finishes_starting() {
    within_limit(|| {
        let [with, without] = assert_same_either_way(&behavior("measures-loops"));
        assert!(with < without);
        assert_eq!(run(&behavior("measures-loops")).notices, []);
    });
}
