//! A program runs the same whether its frequent calls take shortcuts or are trapped.

use std::fs;
use std::path::PathBuf;
use std::sync::LazyLock;

use glomers_lockstep::{Machine, Program};

use crate::clock_page::assert_same_either_way;
use crate::support::{SECOND_NS, compile, run, within_limit};

/// Both have their own code near the lower area of shortcuts. The C library of the first is near
/// the upper area.
static PROGRAMS: LazyLock<[PathBuf; 2]> = LazyLock::new(|| {
    [
        compile("shortcuts.c", "shortcuts", &["-no-pie"]),
        compile("shortcuts.c", "shortcuts-static", &["-static"]),
    ]
});

fn assert_saves_traps(name: &'static str) {
    within_limit(move || {
        for (seed, path) in (0..).zip(PROGRAMS.iter()) {
            let program = Program::new(path).argument(name).seed(seed);
            let [with, without] = assert_same_either_way(&program);
            assert!(with + 900 < without, "{program:?}: {with} of {without}");
            assert!(run(&program).status.is_some_and(|status| status.success()));
        }
    });
}

#[test]
fn threads_and_children_get_their_own_ids() {
    assert_saves_traps("ids");
}

#[test]
fn futex_waiters_wake_in_the_same_order() {
    assert_saves_traps("wakes");
}

#[test]
fn reads_that_block_or_return_random_bytes_are_still_trapped() {
    assert_saves_traps("reads");
}

#[test]
fn a_loop_of_empty_reads_pauses_at_the_same_read() {
    assert_saves_traps("empty-reads");
}

#[test]
fn only_a_programs_own_files_have_virtual_times() {
    within_limit(|| {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().canonicalize().unwrap().join("n0");
        fs::create_dir(&directory).unwrap();
        let machine = Machine::new(scratch.path().join("machine")).alias(scratch.path(), "/nodes");
        let program = Program::new(&PROGRAMS[1]).argument("stats").argument(&directory);
        let program = program.directory(&directory).machine(machine);
        let [with, without] = assert_same_either_way(&program);
        assert!(with + 1900 < without, "{with} of {without}");
        let virtual_time = format!("0 {}\n", program.unix_start_ns() / SECOND_NS);
        let stdout = run(&program).stdout;
        assert!(stdout.ends_with(&virtual_time.repeat(7)), "{stdout}");
        assert_eq!(stdout.matches(&virtual_time).count(), 7);
    });
}

#[test]
fn a_loop_of_empty_polls_pauses_at_the_same_poll() {
    assert_saves_traps("polls");
}

#[test]
fn the_configured_number_of_polls_after_a_timeout_take_no_time() {
    within_limit(|| {
        for count in [0, 4] {
            let program = Program::new(&PROGRAMS[1]).argument("polls").polls_after_timeout(count);
            assert_same_either_way(&program);
            let ending = format!("{} polls in 1000 ns\n", count + 1).repeat(2);
            assert!(run(&program).stdout.ends_with(&ending), "{count}");
        }
    });
}
