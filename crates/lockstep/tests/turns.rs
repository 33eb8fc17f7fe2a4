//! The same seed produces the same run, even if threads race. Different seeds produce different
//! runs.

use std::thread;

use glomers_lockstep::Process;

use crate::support::{
    Run, SECOND_NS, behavior, interleaved, race, run, run_with, static_behavior, within_limit,
};

const RUNS: usize = 6;
const INPUTS: [(u64, &str); 2] = [(6 * SECOND_NS, "early\n"), (60 * SECOND_NS, "late\n")];

/// Six runs with one seed are identical; five seeds give several different runs.
fn assert_seed_decides(language: &'static str, expected_lines: &'static [&'static str]) {
    within_limit(move || {
        let Some(program) = race(language) else { return };
        let run = |seed| run_with(&program.clone().seed(seed), &INPUTS);
        let first = run(1);
        assert!(first.status.is_some_and(|status| status.success()), "{first:?}");
        for line in expected_lines {
            assert!(first.stdout.contains(line), "{line:?} is missing from {:?}", first.stdout);
        }
        for number in 2..=RUNS {
            assert_same(language, number, &first, &run(1));
        }
        let is_another = (2..=5).any(|seed| run(seed).stdout != first.stdout);
        assert!(is_another, "five seeds of {language} gave one schedule");
    });
}

fn assert_same(language: &str, number: usize, first: &Run, other: &Run) {
    let lines = first.stdout.lines().zip(other.stdout.lines());
    for (line, (expected, found)) in lines.enumerate() {
        assert_eq!(
            expected, found,
            "run {number} of {language} differs from the first in line {line}"
        );
    }
    assert_eq!(first, other, "run {number} of {language} differs from the first");
}

#[test]
fn racing_c_threads_are_deterministic() {
    assert_seed_decides("c", &[]);
}

#[test]
#[ignore = "needs Go"]
fn racing_goroutines_are_deterministic() {
    assert_seed_decides("go", &["slept 5s\n", "got early\n", "got late\n"]);
}

#[test]
#[ignore = "needs Python"]
fn racing_python_threads_are_deterministic() {
    assert_seed_decides("python", &["slept 5.0\nwaited 8.75\n", "got early\ngot late\n"]);
}

#[test]
#[ignore = "needs Node.js"]
fn timer_chains_in_node_js_are_deterministic() {
    assert_seed_decides("node", &["waited 5000\ngot early\ngot late\n"]);
}

#[test]
#[ignore = "needs Java"]
fn racing_java_threads_are_deterministic() {
    assert_seed_decides("java", &["slept 5000\n", "got early\ngot late\n"]);
}

#[test]
#[ignore = "needs Ruby"]
fn racing_ruby_threads_are_deterministic() {
    assert_seed_decides("ruby", &["slept 5.0\n", "got early\ngot late\n"]);
}

#[test]
fn two_threads_that_print_take_turns() {
    within_limit(|| {
        let first = run(&behavior("two-writers").seed(3));
        assert_eq!(first.stdout.lines().count(), 2000);
        assert_eq!(run(&behavior("two-writers").seed(3)), first);
    });
}

#[test]
fn every_program_sees_the_configured_cpu_count() {
    within_limit(|| {
        assert_eq!(run(&behavior("cpus")).stdout, "4 4\n");
        assert_eq!(run(&static_behavior("cpus").cpu_count(1)).stdout, "1 1\n");
    });
}

#[test]
fn random_numbers_addresses_and_ids_are_deterministic() {
    within_limit(|| {
        let first = run(&behavior("randomness").seed(1));
        assert_eq!(run(&behavior("randomness").seed(1)), first);
        let other = run(&behavior("randomness").seed(2));
        let differing = first
            .stdout
            .split(' ')
            .zip(other.stdout.split(' '))
            .filter(|(one, other)| one != other)
            .count();
        assert_eq!(
            differing, 7,
            "five numbers and two ids differ, addresses do not: {} {}",
            first.stdout, other.stdout
        );
    });
}

#[test]
fn process_ids_are_translated_consistently() {
    within_limit(|| {
        let ids = run(&behavior("ids"));
        assert_eq!(ids.stdout, "1\nchild 2, parent is 1\nwaited 1 4 -1\nkill 0 -1\n");
    });
}

#[test]
fn programs_on_one_thread_and_on_several_do_not_disturb_each_other() {
    within_limit(|| {
        let alone = (0..6)
            .map(|seed| run(&behavior("race").seed(seed)).stdout.into_bytes())
            .collect::<Vec<_>>();
        assert_eq!(interleaved(0..6), alone);
        let threads = [0..2, 2..4, 4..6].map(|seeds| thread::spawn(move || interleaved(seeds)));
        let side_by_side = threads.map(|thread| thread.join().unwrap()).concat();
        assert_eq!(side_by_side, alone);
    });
}

#[test]
fn a_thread_has_all_its_cpus_again_once_its_last_program_is_gone() {
    within_limit(|| {
        let cpu_count = || thread::available_parallelism().unwrap().get();
        let before = cpu_count();
        let start = || Process::start(&behavior("sleeps").share_cpu()).unwrap();
        let (first, second) = (start(), start());
        assert_eq!(cpu_count(), 1);
        drop(first);
        assert_eq!(cpu_count(), 1);
        drop(second);
        assert_eq!(cpu_count(), before);
    });
}
