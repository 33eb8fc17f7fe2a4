//! A supervising thread that shares the trap on the time-stamp counter works as before.

use std::process::Command;
use std::thread;
use std::time::Instant;

use glomers_lockstep::{Output, Process, Program, share_counter_trap};

use crate::support::{behavior, ran_in_own_process, run};

#[test]
#[expect(clippy::disallowed_methods, reason = "reading the real clock is what would crash")]
fn the_supervisor_reads_clocks_and_starts_processes_afterwards() {
    if ran_in_own_process() {
        return;
    }
    let program = behavior("spin-on-counter");
    let expected = run(&program);
    share_counter_trap();
    assert_eq!(run(&program), expected);

    let mut process = Process::start(&Program::new("cat")).unwrap();
    let mut output = Output::default();
    let before = Instant::now();
    process.step(0, b"a", &mut output).unwrap();
    assert!(Instant::now() >= before);
    process.step(1, b"b", &mut output).unwrap();
    // The new thread inherits the trap.
    assert!(thread::spawn(Instant::now).join().unwrap() >= before);
    process.step(2, b"c", &mut output).unwrap();
    drop(process);
    assert_eq!(output.stdout, b"abc");
    // The dynamic loader reads the counter.
    assert!(Command::new("sh").args(["-c", ":"]).status().unwrap().success());
}
