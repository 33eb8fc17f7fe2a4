//! A run does not depend on the processes that other threads start.

use std::process::Command;
use std::thread;

use glomers_lockstep::Program;

use crate::support::{compile, output_of, ran_in_own_process, run};

fn assert_files_close_during(start_process: fn()) {
    if ran_in_own_process() {
        return;
    }
    let program = Program::new(compile("closes.c", "closes", &[]));
    let neighbor = thread::spawn(move || (0..500).for_each(|_| start_process()));
    loop {
        assert_eq!(run(&program).stdout, "0 timers, 0 pipes, 0 sockets\n");
        if neighbor.is_finished() {
            return neighbor.join().expect("its processes start");
        }
    }
}

#[test]
fn files_close_while_another_thread_starts_programs() {
    assert_files_close_during(|| drop(run(&Program::new("true"))));
}

#[test]
fn files_close_while_another_thread_runs_commands() {
    assert_files_close_during(|| drop(output_of(&mut Command::new("true")).unwrap()));
}
