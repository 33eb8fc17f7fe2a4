//! A thread that spins without system calls does not stop other threads or the clock.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_lockstep::{Notice, Program, StepError};

use crate::support::{compile, run, try_run, within_limit};

fn spinner(name: &str) -> Program {
    Program::new(compile("spins.c", "spins", &[])).arguments([name]).share_cpu()
}

#[test]
fn a_loop_that_polls_a_flag_ends_in_the_same_way_each_time() {
    within_limit(|| {
        for name in ["flag", "signal", "computation"] {
            let first = run(&spinner(name));
            assert_eq!(first.stdout, "done\n");
            assert_eq!(first.notices, []);
            for _ in 0..5 {
                assert_eq!(run(&spinner(name)), first);
            }
        }
    });
}

#[test]
fn the_seed_decides_who_gets_a_spin_lock() {
    within_limit(|| {
        let mut orders = BTreeSet::new();
        for seed in 0..6 {
            let first = run(&spinner("lock").seed(seed));
            assert_eq!(first.stdout.len(), "0123done\n".len(), "{}", first.stdout);
            assert_eq!(run(&spinner("lock").seed(seed)), first);
            orders.insert(first.stdout);
        }
        assert!(orders.len() > 1, "{orders:?}");
    });
}

#[test]
fn a_loop_that_counts_is_preempted_with_a_notice() {
    within_limit(|| {
        let run = run(&spinner("counter"));
        assert_eq!(run.stdout, "done\n");
        assert!(matches!(run.notices[..], [Notice::Preempted { .. }]), "{:?}", run.notices);
    });
}

#[test]
fn a_known_loop_is_preempted_at_once_and_ends_at_the_same_time() {
    within_limit(|| {
        let first = run(&spinner("counter"));
        // An unknown loop would run for hours.
        let second = run(&spinner("counter").budget(Duration::from_secs(100_000)));
        // The flag is set after 2 ms.
        assert_eq!((first.end_ns, second.end_ns), (2_000_000, 2_000_000));
        assert_eq!(first.counters.loop_stops, second.counters.loop_stops);
    });
}

#[test]
fn a_computation_finishes_although_another_thread_is_ready() {
    within_limit(|| {
        let run = run(&spinner("sum").budget(Duration::from_secs(20)));
        assert_eq!((&*run.stdout, run.end_ns), ("done\n", 2_000_000));
        assert_eq!(run.notices, []);
    });
}

#[test]
fn a_loop_that_nothing_can_end_is_an_error() {
    within_limit(|| {
        let error = try_run(&spinner("alone"), &[]).unwrap_err();
        assert!(matches!(error, StepError::EndlessLoop { .. }), "{error}");
    });
}
