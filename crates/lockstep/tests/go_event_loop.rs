//! A Go program that runs as an event loop behaves as it does with several threads.

use glomers_lockstep::Program;

use crate::clock_page::assert_same_either_way;
use crate::support::{SECOND_NS, enter_container, go_program, run_with, within_limit};

const INPUTS: [(u64, &str); 2] = [(SECOND_NS * 5 / 4, "one\n"), (SECOND_NS * 15 / 4, "two\n")];

#[test]
#[ignore = "needs Go"]
fn input_is_handled_on_time_whatever_another_goroutine_does() {
    within_limit(|| {
        let Some(program) = go_program("event_loop") else { return };
        for activity in ["sleep", "system-call", "spin"] {
            for is_enabled in [false, true] {
                let program = program.clone().argument(activity).go_event_loop(is_enabled);
                assert_eq!(
                    run_with(&program, &INPUTS).stdout,
                    "one 1.2s\ntwo 3.7s\n",
                    "{program:?}"
                );
                assert_same_either_way(&program);
            }
        }
    });
}

#[test]
#[cfg(target_arch = "x86_64")]
#[ignore = "needs Go"]
fn a_message_takes_one_trap() {
    within_limit(|| {
        let Some(program) = go_program("event_loop") else { return };
        let inputs: Vec<_> = (1..=1000).map(|index| (index * SECOND_NS / 250, "x\n")).collect();
        let [threads, event_loop] = [false, true].map(|is_enabled| {
            let run =
                run_with(&program.clone().argument("sleep").go_event_loop(is_enabled), &inputs);
            assert_eq!(run.stdout.lines().count(), inputs.len());
            run.counters.traps
        });
        assert!(event_loop < 1200 && threads > 2000, "{event_loop} and {threads} traps");
    });
}

#[test]
#[ignore = "needs Go"]
fn other_programs_keep_a_blocking_input() {
    within_limit(|| {
        let Some(program) = go_program("event_loop") else { return };
        let run = run_with(&program.argument("child").go_event_loop(true), &INPUTS);
        assert_eq!(run.stdout, "one\n<nil>\n", "{}", run.stderr);
        // `nproc` asks for its CPUs, as Go does.
        let program = Program::new("sh").arguments(["-c", "nproc; head -n 1"]).go_event_loop(true);
        assert_eq!(run_with(&program, &INPUTS).stdout, "4\none\n");
    });
}

#[test]
#[ignore = "needs Go"]
fn a_container_changes_nothing() {
    within_limit(|| {
        let Some(program) = go_program("event_loop") else { return };
        let runs = || {
            ["sleep", "system-call", "child"].map(|activity| {
                run_with(&program.clone().argument(activity).go_event_loop(true), &INPUTS)
            })
        };
        let outside = runs();
        enter_container(false);
        assert_eq!(runs(), outside);
    });
}

#[test]
#[ignore = "needs Go"]
fn a_read_that_bypasses_the_poller_behaves_as_usual() {
    within_limit(|| {
        let Some(program) = go_program("event_loop") else { return };
        for (reader, result) in [
            ("raw", "4 <nil>\n"),
            ("raw-copy", "4 <nil>\n"),
            ("raw-nonblocking", "-1 resource temporarily unavailable\n"),
        ] {
            let run = run_with(&program.clone().argument(reader).go_event_loop(true), &INPUTS);
            assert_eq!(run.stdout, result.repeat(2), "{reader}");
        }
    });
}
